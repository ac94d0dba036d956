#include "tools/squall/commands/run_output.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "core/base/text.h"
#include "reports/playback/playback_json.h"
#include "reports/run/programs_report.h"
#include "reports/run/real_run_report.h"
#include "reports/run/report.h"
#include "reports/run_page/run_page.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/scenario/language/date.h"
#include "sim/serve/served_run_id.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/hosted/hosted_run.h"
#include "tools/squall/commands/program_runs.h"
#include "tools/squall/commands/progress.h"
#include "tools/squall/commands/replay_source.h"
#include "tools/squall/commands/serve.h"
#include "tools/squall/commands/set_option.h"
#include "tools/squall/host/output_paths.h"

namespace squall::tools {
namespace {

class RunOutput {
 public:
  RunOutput(const RunArguments& arguments, const scenarios::Scenario& scenario, const TimedRun& run)
      : arguments_{arguments}, scenario_{scenario}, run_{run} {
    if (run.result.applications) scenarios::add_programs_json(scenario, run.result, {.with_logs = false}, programs_);
    if (run.result.hosted) {
      const auto check_of = [](const scenarios::Finding& one) { return Json::object({{"check", one.check}}); };
      programs_.add({{"server_programs", scenarios::server_programs_json(run.result)},
                     {"findings", Json::array(run.result.findings, check_of)}});
    }
    if (arguments.replayed == nullptr || !arguments.replayed->bundle || !arguments.settings.empty()) return;
    const Bundle& bundle = *arguments.replayed->bundle;
    check_ = (run.result.applications || run.result.hosted) && !bundle.trace.empty() && !whole_trace().empty()
                 ? check_program_replay(bundle, this_build(), whole_trace(), program_record(scenario, programs_))
                 : check_trace(bundle, this_build(), whole_trace());
  }

  [[nodiscard]] bool failed() const {
    return run_.result.verdict != scenarios::Verdict::held && run_.result.verdict != scenarios::Verdict::interrupted;
  }

  void write_files() {
    if (!arguments_.trace.empty()) write(arguments_.trace, scenarios::trace_report(run_.result, *run_.recorder));
    wrote_pcap_ = run_.packets != nullptr && run_.packets->commit();
    if (!wrote_pcap_ && !arguments_.pcap.empty()) unwritten_ = arguments_.pcap;
    wrote_metrics_ = run_.metrics != nullptr && write(arguments_.metrics, run_.metrics->text());
    if (arguments_.bundle.empty() && arguments_.page.empty()) return;
    const Recording* recording = run_.served ? run_.served->recording : nullptr;
    if (run_.served && recording == nullptr) {
      unwritten_ = arguments_.bundle.empty() ? arguments_.page : arguments_.bundle;
      return;
    }
    const std::string bundle =
        bundle_text(scenario_, scenarios::without_served_suffix(run_.result.id), whole_trace(), recording, programs_);
    wrote_bundle_ = !arguments_.bundle.empty() && write(arguments_.bundle, bundle);
    if (arguments_.page.empty()) return;
    const Json playback = playback_json(*run_.recorder, run_.result, answer_of(scenario_, run_.result).focus);
    scenarios::ReportOptions options = report_options();
    options.more_json.emplace_back("playback", playback);
    wrote_page_ = write(arguments_.page, reports::run_page(scenarios::json_report(scenario_, run_.result, options), bundle));
  }

  void print_text() const {
    fmt::print("{}", scenarios::text_report(scenario_, run_.result, report_options()));
    if (arguments_.verify && !failed() && !DeferredInterrupt::is_pending())
      fmt::print("verified: a second run gave the same trace\n");
    if (check_ && !check_->nondeterministic) fmt::print("{}\n", printable(check_->message));
    if (wrote_bundle_) fmt::print("bundle: {}\n", printable(arguments_.bundle));
    // The report has this line for every other verdict.
    if (wrote_bundle_ && run_.result.verdict == scenarios::Verdict::held) {
      fmt::print("replay: {}\n", pasteable_command(arguments_.command, "replay", replay_target()));
    }
    if (wrote_metrics_) fmt::print("metrics: {}\n", printable(arguments_.metrics));
    if (wrote_pcap_) fmt::print("capture: {}\n", printable(arguments_.pcap));
    if (wrote_page_) fmt::print("page: {}\n", printable(arguments_.page));
    if (run_.served && !check_ && arguments_.bundle.empty() && arguments_.page.empty()) {
      fmt::print("this run was not recorded; to replay a served run, pass --bundle FILE to `squall serve`\n");
    }
  }

  // Prints the one JSON object, if requested, or any error. Returns the exit code.
  [[nodiscard]] int finish() const {
    if (check_ && check_->nondeterministic) return fail(check_->message, exit_harness);
    if (!unwritten_.empty()) return fail(unwritten_ + " cannot be written", exit_usage);
    if (wrote_metrics_ && run_.metrics->overflowed()) {
      return fail(
          arguments_.metrics + " has reached the limit of 1 GiB and lacks the end of the run; use a longer --metrics-interval",
          exit_usage);
    }
    if (wrote_pcap_ && run_.packets->is_full())
      return fail(arguments_.pcap + " has reached the limit of 1 GiB and lacks the end of the run; stop earlier with --until",
                  exit_usage);
    if (arguments_.json) {
      scenarios::ReportOptions options = report_options();
      if (wrote_bundle_) options.bundle_file = arguments_.bundle;
      if (wrote_page_) options.page_file = arguments_.page;
      fmt::print("{}", scenarios::json_report(scenario_, run_.result, options));
    }
    return failed() ? exit_failed : exit_held;
  }

 private:
  [[nodiscard]] int fail(const std::string& what, int code) const {
    std::fflush(stdout);
    return complain(what, arguments_.json, code, run_.result.id);
  }

  bool write(const std::string& path, const std::string& text) {
    const bool written = write_whole(path, text);
    if (!written) unwritten_ = path;
    return written;
  }

  // The hash of a run that was stopped early covers only a prefix of the run.
  [[nodiscard]] std::string whole_trace() const {
    return run_.result.verdict == scenarios::Verdict::interrupted ? std::string{} : run_.result.trace;
  }

  [[nodiscard]] std::string replay_target() const {
    std::error_code ignored;
    if (wrote_bundle_ && std::filesystem::is_regular_file(arguments_.bundle, ignored)) return arguments_.bundle;
    if (arguments_.replayed != nullptr && arguments_.replayed->bundle) return arguments_.replayed->file;
    if (arguments_.settings.empty()) return run_.result.id;
    return scenarios::RunId{arguments_.unchanged.name, run_.result.seed, arguments_.unchanged.digest}.to_string();
  }

  [[nodiscard]] scenarios::ReportOptions report_options() const {
    scenarios::ReportOptions options{run_.wall_seconds, arguments_.verbose, arguments_.command,
                                     !arguments_.verbose && !arguments_.details, path_as_operand(replay_target())};
    options.rerun = run_.rerun;
    options.set_options = set_options_text(arguments_.settings);
    options.unchanged_name = arguments_.unchanged.name;
    options.with_answer = arguments_.is_top_level();
    if (!arguments_.json && std::ranges::count(run_.result.differences, scenarios::DifferenceRemedy::run_on_kafka,
                                               &scenarios::KnownDifference::remedy) > 0) {
      if (const auto error = scenarios::find_unsupported_on_kafka(scenario_, run_.result.seed))
        options.not_on_kafka = error->key;
    }
    if (!arguments_.time.empty() && !wrote_bundle_) options.replay_options = "--time " + arguments_.time + " ";
    if (replay_target() != arguments_.bundle) options.replay_options += set_options_text(arguments_.settings);
    const bool lacks_date =
        scenarios::RunId::parse(replay_target()).has_value() || (!arguments_.date.empty() && !wrote_bundle_);
    if (const auto& programs = run_.result.applications; programs && programs->date && lacks_date)
      options.replay_options += "--date " + scenarios::run_date_text(*programs->date) + " ";
    if (!arguments_.directory.empty() && !wrote_bundle_)
      options.replay_options += "--directory " + shell_quoted(path_as_operand(arguments_.directory)) + " ";
    if (run_.result.hosted && !arguments_.target.empty() && replay_target() != arguments_.bundle)
      options.replay_options += "--target " + shell_quoted(arguments_.target) + " ";
    for (const std::string& levels : arguments_.server_log) {
      if (!wrote_bundle_) options.replay_options += "--server-log " + shell_quoted(levels) + " ";
      options.can_shrink = false;
    }
    if (run_.served) {
      options.can_replay = replay_target() != run_.result.id;
      options.can_shrink = false;
      for (const scenarios::ExtensionReport& report : run_.served->reports) {
        if (!report.text.empty()) options.more_text += report.text + "\n";
        if (!report.json_key.empty()) options.more_json.emplace_back(report.json_key, report.json);
      }
    }
    if (check_) {
      const Bundle& bundle = *arguments_.replayed->bundle;
      options.replay = {check_->result, check_->message, bundle.trace, bundle.build.commit, bundle.build == this_build(),
                        check_->changed};
    }
    return options;
  }

  const RunArguments& arguments_;
  const scenarios::Scenario& scenario_;
  const TimedRun& run_;
  std::optional<TraceCheck> check_;  // set when a bundle is replayed
  Json programs_ = Json::object();   // the report's keys about applications and server programs
  bool wrote_bundle_ = false;
  bool wrote_page_ = false;
  bool wrote_metrics_ = false;
  bool wrote_pcap_ = false;
  std::string unwritten_;
};

}  // namespace

void print_server_event(const runtime::ProductEvent& event) {
  // Without a throw, which would end the run: the end tells that it could not be written.
  const std::string line = fmt::format("{:>14}  {}  {}\n", scenarios::show_time(event.at), printable(event.node_name),
                                       printable(runtime::to_string(event)));
  (void)std::fwrite(line.data(), 1, line.size(), stdout);
}

void print_output_line(const scenarios::OutputLine& line) {
  const std::string text =
      fmt::format("{:>14}  {} | {}\n", scenarios::show_time(line.at), printable(line.node), printable(line.text));
  (void)std::fwrite(text.data(), 1, text.size(), stdout);
}

int output_run(const RunArguments& arguments, const scenarios::Scenario& scenario, const TimedRun& run, bool one_of_many) {
  RunOutput output{arguments, scenario, run};
  if (!one_of_many || output.failed()) {
    output.write_files();
    if (!arguments.json) output.print_text();
  }
  return output.finish();
}

}  // namespace squall::tools

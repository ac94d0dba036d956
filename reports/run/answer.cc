#include "reports/run/answer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/chain/event_text.h"
#include "reports/run/answer_limits.h"
#include "reports/run/cause_text.h"
#include "reports/run/cluster_report.h"
#include "reports/run/diagnosis.h"
#include "reports/run/fate_text.h"
#include "reports/run/json.h"
#include "reports/run/recovery_text.h"
#include "reports/run/server_evidence_report.h"
#include "reports/run/wait_report.h"
#include "sim/analysis/harm.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t answer_waits_max = 3;

// The report has the whole text further down.
std::string abridged_finding(std::string_view text) {
  constexpr std::size_t width_max = 560;
  return without_middle(text, width_max);
}

std::string stopped_text(const Outage& outage) {
  const std::string_view what = outage.kind == OutageKind::write ? "writes to" : "reads of";
  return fmt::format("{} {} stopped for {} at {}", what, outage.partition, show_long_time(outage.length()),
                     show_moment(outage.begin));
}

// A server's own error is the most direct evidence that a run has.
std::string fatal_error_text(const RunResult& result) {
  constexpr std::size_t width_max = 600;
  const std::vector<RecordedExit>& exits = result.record.exits;
  if (exits.empty()) return "";
  const RecordedExit& first = exits.front();
  std::int64_t count = 0;
  std::set<RecordIndex> nodes;
  for (const RecordedExit& one : exits) {
    count += one.count;
    nodes.insert(one.node);
  }
  const std::string more =
      count == 1 ? "" : fmt::format(" (the first of {} on {})", counted(count, "exit"), counted(nodes.size(), "server"));
  return fmt::format("{} {} at {}{}: {}", result.nodes.at(first.node), first.is_at_start ? "failed to start" : "exited",
                     show_moment(first.first), more, without_middle(first.error, width_max));
}

std::string_view totals_label(WaitSubject::Kind kind) {
  if (kind == WaitSubject::Kind::commit) return "offset commits";
  return kind == WaitSubject::Kind::lag ? "lagging consumers" : "all slow writes";
}

// Describes the worst harm and its cause.
class HarmDescription {
 public:
  HarmDescription(const Plan& plan, const RunResult& result, std::span<const LongWait> waits, Answer& answer)
      : plan_{plan}, result_{result}, impact_{result.impact}, waits_{waits}, answer_{answer} {}

  void add() {
    std::vector<HarmKind> harms = harm_figures(result_).notable();
    // The loss says more than the bound that it breaches.
    if (harms.size() > 1 && harms.front() == HarmKind::violation && result_.findings.front().check == "lost_max")
      harms.erase(harms.begin());
    const std::optional<HarmKind> worst = harms.empty() ? std::nullopt : std::optional{harms.front()};
    if (const std::string text = link_harm_text(worst); !text.empty()) {
      line("harm", text);
      return add_cause(std::nullopt);
    }
    if (worst) {
      answer_.harm = harm_info(*worst).name;
      line("harm", harm_text(*worst) + (worst == HarmKind::violation ? "" : other_harms_text(harms)));
      add_cause(worst);
      return add_delay();
    }
    const bool has_records = impact_.records_acked > 0 && !result_.applications;
    if (result_.verdict == Verdict::held)
      line("harm", has_records ? "none: no loss, duplicate, failed send or outage of 500ms" : "none that the checks found");
    if (result_.verdict == Verdict::interrupted) line("harm", "none measured up to here; a loss shows only in the final read");
    add_delay();
  }

 private:
  void line(std::string_view label, std::string text) {
    if (!text.empty()) answer_.lines.push_back({label, std::move(text)});
  }

  // The harms to records besides the first. The headline has the outages.
  [[nodiscard]] std::string other_harms_text(const std::vector<HarmKind>& harms) const {
    std::vector<std::string> texts;
    for (const HarmKind kind : harms | std::views::drop(1)) {
      if (kind <= HarmKind::failed_sends)
        texts.push_back(fmt::format("{}: {}", harm_info(kind).label, show_harm(kind, harm_figures(result_)[kind].value_or(0))));
    }
    return texts.empty() ? "" : fmt::format("; also {}", fmt::join(texts, ", "));
  }

  void add_cause(std::optional<HarmKind> kind) {
    const HarmCause cause = cause_of_harm(kind, plan_, result_, waits_);
    const WaitReport report{plan_, result_};
    answer_.focus.at = cause.focus_at;
    if (cause.focus_subject) answer_.focus.subject = subject_text(*cause.focus_subject);
    answer_.cause = cause_json(cause, result_);
    FateText why = kind == HarmKind::violation && result_.applications ? application_cause(cause) : FateText{};
    if (!why.cause.empty() && judges_applications(result_.findings.front().check))
      answer_.cause = Json::object({{"kind", "application"}, {"measured", !why.is_guess}, {"faults", Json::array()}});
    line("likely cause", why.cause.empty() ? cause_text(cause, plan_, result_) : std::move(why.cause));
    line("usual fix", std::move(why.fix));
    line("bottleneck", bottleneck_text(cause, result_, report));
    if (cause.totals.empty()) return;
    line("wait", fmt::format("{}: {}", totals_label(cause.totals_of), report.totals_text(cause.totals)));
    answer_.wait_totals = report.totals_json(cause.totals);
  }

  // A breached limit on time has the cause of the slowest input, unless the clients waited for the cluster.
  FateText application_cause(const HarmCause& cause) {
    const std::string_view check = result_.findings.front().check;
    const bool limits_time = check == "lag_max" || check == "read_outage_max" || check == "commit_gap_max" ||
                             check == "outage_max" || check.ends_with("_p99_max");
    const Duration harm = check == "lag_max" ? impact_.lag.time : check == "read_outage_max" ? impact_.read_outage : Duration{};
    const auto is_on_server = [&](RecordIndex fault) {
      return std::ranges::any_of(result_.record.faults[fault].nodes,
                                 [&](RecordIndex node) { return node < plan_.servers.size(); });
    };
    const bool is_of_cluster = cause.is_measured() && (cause.bottleneck || std::ranges::any_of(cause.faults, is_on_server));
    if (limits_time && delay_ != nullptr && delay_->total >= harm / 2 && !is_of_cluster)
      return delay_text(*std::exchange(delay_, nullptr), result_.timeline);
    return first_finding_cause(result_);
  }

  // The first inputs of a healthy system wait for its groups to form.
  void add_delay() {
    constexpr Duration delay_min = std::chrono::seconds{10};
    if (delay_ != nullptr && delay_->total >= delay_min) line("delay", delay_text(*delay_, result_.timeline).cause);
  }

  std::string harm_text(HarmKind kind) {
    using enum HarmKind;
    if (kind == violation) return violation_text();
    if (kind == loss && impact_.records_lost > 0 && !impact_.losses.empty()) return loss_text();
    if (kind == skipped && !impact_.skipped.empty()) {
      const Skip& first = impact_.skipped.front();
      return fmt::format("\"{}\" skipped {}, first on {} at {}, because {}", first.consumer,
                         counted(impact_.records_skipped.value_or(0), "record"), first.partition, show_moment(first.at),
                         describe(first.cause));
    }
    if (kind == expired && !impact_.expired.empty()) {
      const Expiry& first = impact_.expired.front();
      answer_.focus.subject = first.partition;
      return fmt::format("retention deleted {} before \"{}\" read them, first on {} at {}",
                         counted(impact_.records_expired, "record"), first.consumer, first.partition, show_moment(first.at));
    }
    const OutageKind outage_kind = kind == write_outage ? OutageKind::write : OutageKind::read;
    const auto wait = std::ranges::find(waits_, outage_kind, [](const LongWait& one) { return one.outage.kind; });
    return (kind == write_outage || kind == read_outage) && wait != waits_.end() ? outage_text(wait->outage)
                                                                                 : figure_text(kind);
  }

  [[nodiscard]] std::string violation_text() const {
    if (result_.applications) return abridged_finding(diagnosis_json(result_)["what"].string().value_or(""));
    return fmt::format("at {}, {}", show_moment(result_.findings.front().at), abridged_finding(result_.findings.front().what));
  }

  [[nodiscard]] std::string loss_text() const {
    const Loss& worst = *std::ranges::max_element(impact_.losses, {}, &Loss::records);
    const std::string more =
        impact_.records_lost > worst.records ? fmt::format(", and {} more", impact_.records_lost - worst.records) : "";
    return fmt::format("{}: {}{} ({})", worst.partition, describe(worst), more, describe(worst.cause));
  }

  [[nodiscard]] std::string outage_text(const Outage& outage) const {
    const auto others = std::ranges::count(impact_.outages, outage.kind, &Outage::kind) - 1;
    if (others <= 0) return stopped_text(outage);
    return fmt::format("{}; there {} {} of that kind", stopped_text(outage), others == 1 ? "was" : "were",
                       counted(others, "other outage"));
  }

  std::string figure_text(HarmKind kind) {
    using enum HarmKind;
    std::string text = fmt::format("{}: {}", harm_info(kind).label, show_harm(kind, harm_figures(result_)[kind].value_or(0)));
    const auto on_partition = [&](auto figure) {
      if (impact_.partitions.empty()) return;
      answer_.focus.subject = std::ranges::max_element(impact_.partitions, {}, figure)->partition;
      text += ", most on " + answer_.focus.subject;
    };
    if (kind == lag) on_partition([](const PartitionImpact& one) { return one.lag.time; });
    if (kind == duplicates) on_partition([](const PartitionImpact& one) { return one.duplicated; });
    if (kind == write_outage) on_partition([](const PartitionImpact& one) { return one.write_outage; });
    if (kind == read_outage) on_partition([](const PartitionImpact& one) { return one.read_outage; });
    if (kind == loss && impact_.link) text += ", by the " + impact_.link->cutover;
    const ClientErrorCount* const error = main_send_error(impact_);
    if (kind == failed_sends && impact_.records_unsent > 0)
      text += fmt::format("; a blocked producer never sent {} of them",
                          impact_.records_failed > 0 ? std::to_string(impact_.records_unsent.value_or(0)) : "any");
    if (kind == failed_sends && error != nullptr) text += "; the most frequent error was " + error->name;
    return text;
  }

  // Empty unless the link did more harm than `kind`, which is about the source's clients.
  [[nodiscard]] std::string link_harm_text(std::optional<HarmKind> kind) const {
    if (!impact_.link || (kind && *kind < HarmKind::write_outage)) return "";
    const LinkImpact& link = *impact_.link;
    if (const auto failed = std::ranges::find(link.mirrors, "failed", &MirrorImpact::state); failed != link.mirrors.end())
      return fmt::format("the mirror of {} failed: {}", failed->topic, failed->reason);
    if (link.recovery_time >= std::max({impact_.write_outage, impact_.read_outage, listed_outage_min}))
      return fmt::format("the clients needed {} to recover from the {}", show_rounded(link.recovery_time.value_or(Duration{})),
                         link.cutover);
    if (kind || link.lag_time < Duration{harm_info(HarmKind::lag).notable_min}) return "";
    return fmt::format("the link lagged by up to {}", show_rounded(link.lag_time));
  }

  const Plan& plan_;
  const RunResult& result_;
  const Impact& impact_;
  std::span<const LongWait> waits_;
  Answer& answer_;
  const InputDelay* delay_ = slowest_input_of(result_);  // null once it is shown
};

}  // namespace

Answer answer_of(const Scenario& scenario, const RunResult& result) {
  constexpr std::size_t closing_lines = 2;
  Answer answer;
  const bool needs_plan = result.record.has_waits || !result.impact.outages.empty();
  const Plan plan = needs_plan ? make_plan(scenario, result.seed) : Plan{};
  const std::vector<LongWait> waits = long_waits(plan, result.record, result.impact.outages, answer_waits_max);
  if (const std::string text = fatal_error_text(result); !text.empty()) answer.lines.push_back({"fatal error", text});
  if (const std::string text = unexplained_exception_text(result); !text.empty() && answer.lines.empty())
    answer.lines.push_back({"exception", text});
  if (!result.gates.empty()) answer.lines.push_back({"not proven", abridged_finding(result.gates.front())});
  HarmDescription{plan, result, waits, answer}.add();
  const WaitReport report{plan, result};
  if (const std::optional<Recovery> recovery = recovery_of(plan, result)) {
    answer.recovery = recovery_json(*recovery);
    std::string text = recovery_text(*recovery, report);
    if (!text.empty() && answer.lines.size() + closing_lines < Answer::lines_max)
      answer.lines.push_back({"recovery", std::move(text)});
  }
  for (const LongWait& wait : waits) {
    answer.waits.push_back(report.outage_json(wait));
    if (result.record.has_waits && answer.lines.size() + closing_lines < Answer::lines_max)
      answer.lines.push_back({"wait", report.outage_text(wait)});
  }
  answer.lines.push_back({"not checked", unchecked_text(scenario, result)});
  answer.lines.push_back({"trust", trust_text(scenario, result)});
  return answer;
}

std::string answer_text(const Answer& answer) {
  std::string text;
  for (const AnswerLine& line : answer.lines) text += labelled_line(line.label, line.text);
  return text;
}

Json answer_json(const Answer& answer) {
  const auto line_json = [](const AnswerLine& line) { return Json::object({{"label", line.label}, {"text", line.text}}); };
  return Json::object({{"lines", Json::array(answer.lines, line_json)},
                       {"harm", answer.harm.empty() ? Json{} : Json{answer.harm}},
                       {"cause", answer.cause},
                       {"recovery", answer.recovery},
                       {"waits", answer.waits},
                       {"wait_totals", answer.wait_totals},
                       {"focus", Json::object({{"at_s", seconds_json(answer.focus.at)}, {"subject", answer.focus.subject}})}});
}

}  // namespace squall::scenarios

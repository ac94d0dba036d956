#include "sim/features/applications/outcome/outcomes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "core/base/text.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/outcome/id_detection.h"
#include "sim/features/applications/outcome/inference.h"
#include "sim/features/applications/outcome/outcome_judge.h"
#include "sim/features/applications/outcome/result_wait.h"
#include "sim/features/applications/topics/topic_copies.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view results_phase = "waiting for results";
constexpr Duration hidden_backlog_wait_limit = std::chrono::minutes{2};

bool is_command_source(const OutcomeSource& source) { return !source.command.empty(); }

}  // namespace

class Outcomes::State {
 public:
  State(ClusterRun& run, OutcomeAccess access) : run_{run}, scenario_{run.cluster.scenario}, access_{std::move(access)} {
    for (OutcomeSpec spec : scenario_.outcomes) {
      if (spec.name.empty()) spec.name = spec.inputs.topic.empty() ? describe(spec.inputs) : spec.inputs.topic;
      if (std::ranges::count(specs_, spec.name, &OutcomeSpec::name) > 0) spec.name += fmt::format(" #{}", specs_.size() + 1);
      sources_.push_back(spec.inputs);
      sources_.insert(sources_.end(), spec.results.begin(), spec.results.end());
      specs_.push_back(std::move(spec));
    }
    if (specs_.empty() && !infers_) return;
    run.hooks.on(RunStage::track, [this] { topics_.poll(); });
    run.hooks.on_sample([this] {
      if (is_judged_ || run_.stopped()) return;
      topics_.poll();
      if (scenario_.applications.size() > 1) waypoints_.poll();
    });
    run.hooks.on_event([this](const runtime::ProductEvent& event) {
      topics_.event(event);
      waypoints_.event(event);
    });
    access_.logs.observe([this](NodeIndex leader, const ReplicaStatus& log) {
      topics_.committed(leader, log.topic, log.partition, log.high_watermark);
      waypoints_.committed(leader, log.topic, log.partition, log.high_watermark);
    });
    run.hooks.on(RunStage::writers_stop, [this] { note_last_inputs(); }, Turn::late);
  }

  void started(ObservedProcess process) {
    process.started = now();
    if (specs_.empty() && !infers_ && !has_check_) return;
    const bool is_client = !is_service(*std::ranges::find(scenario_.applications, process.application, &ApplicationSpec::name));
    history_.processes.push_back(std::move(process));
    if (is_client && old_results_.empty()) read_old_results();
    topics_.poll();
  }

  void output(const std::string& replica, bool is_error, std::string_view text) {
    ObservedProcess* const process = current(replica);
    ++write_count_;
    if (process == nullptr || (!infers_ && std::ranges::count(sources_, process->application, &OutcomeSource::output) == 0))
      return;
    output_bytes_ += text.size();
    if (output_bytes_ > outcome_text_bytes_max) return;
    CapturedOutput& into = process->output[is_error ? 1 : 0];
    into.writes.emplace_back(into.text.append(text).size(), now());
  }

  void wrote_file(const std::string& replica, std::string_view path) {
    const ObservedProcess* const process = infers_ || scenario_.applications.size() > 1 ? current(replica) : nullptr;
    if (process != nullptr) ++writes_[process->application][std::string{path}];
    ++write_count_;
  }

  void paused(const std::string& replica) {
    if (ObservedProcess* const process = current(replica)) process->pauses.push_back(now());
  }

  void ended(const std::string& replica, ProcessEnd how) {
    ObservedProcess* const process = current(replica);
    if (process == nullptr) return;
    process->ended = now();
    process->end = how;
    for (const OutcomeSource& source : sources_) {
      if (how != ProcessEnd::completed) files_.note_tears(source);
    }
  }

  bool would_fail(Instant time) {
    update_history();
    return std::ranges::any_of(specs_, [&](const OutcomeSpec& spec) {
      if (is_command_source(spec.inputs) || std::ranges::any_of(spec.results, is_command_source)) return false;
      budget_ = {};
      OutcomeRecords records = read(spec).value_or(OutcomeRecords{});
      if (records.results.empty()) return false;
      fill_in_ids(records);
      const auto is_final = [](const OutcomeProblem& one) { return one.check != "outcome_at_least_once"; };
      if ((spec.at_most_once || spec.ordered_per_key) &&
          std::ranges::any_of(preview_outcome(spec, records, history_).problems, is_final))
        return true;
      for (RecordStream& stream : records.inputs.streams) {
        std::erase_if(stream.records, [&](const StreamRecord& one) { return one.at.value_or(time) >= time; });
        stream.late_from = INT64_MAX;
      }
      return spec.at_least_once &&
             !preview_outcome({.forbid = "nothing", .same_id = spec.same_id}, records, history_).problems.empty();
    });
  }

  void await_results() {
    if (history_.processes.empty()) return;
    update_history();
    for (const OutcomeSpec& spec : specs_) note_listed_inputs(spec);
    if (infers_ || (has_check_ && !history_.offsets.empty()) || std::ranges::any_of(sources_, is_command_source))
      await_silence();
    wait_.begin(now(), idle_limit());
    while (!specs_.empty()) {
      const std::int64_t missing = count_missing();
      const std::optional<Duration> pause = wait_.counted(missing, now());
      if (!pause || !let_programs_run(*pause)) break;
    }
    history_.waited_in_vain = wait_.time_in_vain();
    history_.stopping_at = now();
  }

  OutcomeReport judge() {
    OutcomeReport report;
    if (history_.processes.empty() || (specs_.empty() && !infers_)) return report;
    await_logs();
    update_history();
    if (infers_ && !run_.stopped() && topics_.gap().empty()) report.inferred = infer();
    // The first finding stops the run, and with it the commands.
    std::vector<std::expected<OutcomeRecords, std::string>> all;
    all.reserve(specs_.size());
    budget_ = {};
    for (const OutcomeSpec& spec : specs_) all.push_back(read(spec));
    is_judged_ = true;
    if (run_.stopped()) return report;
    for (std::size_t at = 0; at < specs_.size(); ++at) report.declared.push_back(judge_one(specs_[at], std::move(all[at])));
    return report;
  }

 private:
  [[nodiscard]] Instant now() const { return run_.cluster.now(); }

  // How long missing results may fail to arrive. After a fault, a program may first have to outwait a lease.
  [[nodiscard]] Duration idle_limit() const {
    if (history_.faults.empty()) return ResultWait::idle_limit_min;
    return std::max(scenario_.run.heal,
                    access_.is_virtual_time() ? ResultWait::recovery_idle_limit : ResultWait::idle_limit_min);
  }

  ObservedProcess* current(const std::string& replica) {
    for (ObservedProcess& one : history_.processes | std::views::reverse) {
      if (one.replica == replica) return one.ended == end_of_time ? &one : nullptr;
    }
    return nullptr;
  }

  // A wildcard skips state topics, and the internal topics of Kafka and of Kafka Streams.
  [[nodiscard]] bool names_topic(const OutcomeSource& source, const std::string& topic) const {
    const auto is_owner = [&](const ApplicationSpec& one) { return std::ranges::count(one.state_topics, topic) > 0; };
    const bool is_internal = topic.starts_with("__") || topic.ends_with("-changelog") || topic.ends_with("-repartition") ||
                             std::ranges::any_of(scenario_.applications, is_owner);
    return source.topic == topic || (!is_internal && ::fnmatch(source.topic.c_str(), topic.c_str(), FNM_EXTMATCH) == 0);
  }

  [[nodiscard]] bool is_fed(const std::string& topic) const {
    return std::ranges::count(scenario_.feeds, topic, &FeedSpec::topic) > 0;
  }

  // The other fed topics that the readers of these inputs read.
  [[nodiscard]] std::vector<SourceRecords> other_inputs(const OutcomeSource& inputs) {
    if (!is_fault_free_) return {};
    std::map<std::string, std::set<std::string>> readers;
    for (const OffsetEvent& event : history_.offsets) readers[event.topic].insert(event.replica);
    const std::set<std::string>& own = readers[inputs.topic];
    std::vector<SourceRecords> others;
    for (const auto& [topic, replicas] : readers) {
      if (topic == inputs.topic || !is_fed(topic) || std::ranges::find_first_of(own, replicas) == own.end()) continue;
      others.push_back({{.topic = topic}, read({.topic = topic}, nullptr).value_or(RecordStreams{})});
    }
    return others;
  }

  [[nodiscard]] bool is_preloaded(const std::string& topic) const {
    const auto declared = std::ranges::find(scenario_.topics, topic, &TopicSpec::name);
    return declared != scenario_.topics.end() && declared->is_preloaded();
  }

  [[nodiscard]] bool may_be_on_path(const std::string& topic) const {
    return names_topic({.topic = "*"}, topic) && !is_fed(topic) && !is_preloaded(topic);
  }

  [[nodiscard]] bool copies_topic(const std::string& topic) const {
    if (is_preloaded(topic)) return false;
    if (infers_ || (is_fault_free_ && !specs_.empty() && is_fed(topic))) return !topic.starts_with("__");
    return std::ranges::any_of(sources_, [&](const OutcomeSource& one) { return names_topic(one, topic); });
  }

  // Returns false if none runs.
  bool let_programs_run(Duration time) {
    if (std::ranges::count(history_.processes, end_of_time, &ObservedProcess::ended) == 0) return false;
    run_.driver.run_until(results_phase, now() + time, nullptr);
    return !run_.stopped();
  }

  // A program that commits before it has finished a record must have time to finish. One that commits nothing may still
  // hold its whole backlog.
  void await_silence() {
    const bool hides_progress = !history_.offsets.empty() &&
                                std::ranges::count(history_.offsets, OffsetEvent::Kind::committed, &OffsetEvent::kind) == 0;
    const Instant limit = now() + (hides_progress ? hidden_backlog_wait_limit : ResultWait::idle_limit_min);
    for (std::size_t before = SIZE_MAX; now() < limit;) {
      const std::size_t activity = write_count_ + topics_.bytes() + access_.stub_requests();
      if (std::exchange(before, activity) == activity || !let_programs_run(std::chrono::seconds{2})) return;
    }
  }

  // The markers of a committed transaction follow its response.
  void await_logs() {
    access_.logs.catch_up();
    const Instant limit = now() + settle_limit;
    do {
      run_.driver.run_until(results_phase, now() + 5 * RunDriver::step, nullptr);
    } while (!run_.stopped() && !topics_.gap().empty() && now() < limit);
  }

  // Squall's own folders start empty.
  void read_old_results() {
    for (const OutcomeSpec& spec : specs_) {
      for (const OutcomeSource& source : spec.results) {
        if (!source.file.empty() && !source.file.starts_with("${SQUALL_"))
          old_results_[source.file] = files_.read(source, &budget_).value_or(RecordStreams{});
      }
    }
  }

  // The results of an earlier run would hide a loss, or count as repeats. Empty if there are none.
  [[nodiscard]] std::string complaint_about_old_results(const OutcomeRecords& records) const {
    for (const SourceRecords& results : records.results) {
      const auto old = old_results_.find(results.source.file);
      if (old == old_results_.end() || old->second.empty()) continue;
      if (preview_outcome({}, {records.inputs, {{results.source, old->second}}}, history_).results == 0) continue;
      return printable(results.source.file) +
             " had results of these inputs before the run; delete it, for example in `setup`, or write to $SQUALL_SHARED";
    }
    return {};
  }

  void note_last_inputs() {
    access_.logs.catch_up();  // an input that is copied later would count as written later
    history_.draining_at = history_.stopping_at = now();
    topics_.poll();
    for (const OutcomeSpec& spec : specs_) {
      for (const RecordStream& file : files_.read(spec.inputs).value_or(RecordStreams{}))
        input_lines_[file.name] = file.records.empty() ? 0 : file.records.back().content.offset;
    }
  }

  // The command can fail while a program holds a lock.
  void note_listed_inputs(const OutcomeSpec& spec) {
    constexpr int attempts_max = 5;
    if (!is_command_source(spec.inputs) || listed_inputs_.contains(spec.name)) return;
    for (int attempt = 0; attempt < attempts_max && let_programs_run(std::chrono::milliseconds{130}); ++attempt) {
      budget_ = {};
      auto streams = read(spec.inputs, nullptr);
      listing_errors_[spec.name] = streams ? "" : streams.error();
      if (!streams) continue;
      listed_inputs_[spec.name] = *std::move(streams);
      return;
    }
  }

  // A relay that Squall has stopped would send the newest rows of its outbox after its next start.
  void mark_unlisted_inputs(const std::string& outcome, SourceRecords& inputs) const {
    const auto was_stopped = [this](const ObservedProcess& one) {
      return one.ended >= history_.draining_at && one.end != ProcessEnd::completed && one.end != ProcessEnd::failed &&
             !is_service(*std::ranges::find(scenario_.applications, one.application, &ApplicationSpec::name));
    };
    const auto listed = listed_inputs_.find(outcome);
    if (listed == listed_inputs_.end() || std::ranges::none_of(history_.processes, was_stopped)) return;
    const IdReader reader{inputs.source};
    std::set<std::optional<std::string>> ids;
    for (const StreamRecord& one : listed->second.front().records) ids.insert(reader.id_of(one.content));
    RecordStream& stream = inputs.streams.front();
    for (const StreamRecord& one : stream.records) {
      if (!ids.contains(reader.id_of(one.content))) stream.late_lines.push_back(one.content.offset);
    }
  }

  void update_history() {
    history_.offsets = access_.offset_events();
    history_.topic_writers = access_.topic_writers();
    for (const auto& [application, files] : writes_) {
      if (!files.empty()) history_.file_writers.insert(application);
    }
    history_.timed_out_transactions.clear();
    auto owners = access_.transaction_owners ? access_.transaction_owners() : std::map<std::string, std::string>{};
    for (const TransactionTimeout& one : run_.cluster.record.transaction_timeouts)
      history_.timed_out_transactions.push_back({one.at, one.transactional_id, owners[one.transactional_id]});
    history_.faults.clear();
    for (const TimelineEntry& entry : run_.cluster.timeline.entries()) {
      if (entry.kind == EntryKind::fault && entry.code != EntryCode::no_target) history_.faults.push_back(entry.at);
    }
  }

  [[nodiscard]] bool is_service(const ApplicationSpec& application) const {
    return application.service.value_or(std::ranges::any_of(scenario_.applications, [&](const ApplicationSpec& other) {
      return std::ranges::count(other.after, application.name) > 0;
    }));
  }

  // `inputs` is null when the inputs themselves are read.
  std::expected<RecordStreams, std::string> read(const OutcomeSource& source, const OutcomeSource* inputs) {
    if (!source.file.empty()) return files_.read(source, &budget_);
    if (source.is_http()) return access_.http_records(source);
    if (!source.output.empty()) {
      if (output_bytes_ > outcome_text_bytes_max) return std::unexpected("the output exceeds 256MiB; print less");
      for (const ObservedProcess& process : history_.processes) {
        for (const bool is_error : {false, true}) {
          if (process.application != source.output || (source.stream != "both" && is_error != (source.stream == "stderr")))
            continue;
          const auto fits = budget_.add(describe(source), process.output.at(is_error ? 1 : 0).text, source);
          if (!fits) return std::unexpected(fits.error());
        }
      }
      return lines_of_output(source, history_);
    }
    if (!source.topic.empty()) {
      RecordStreams streams = topics_.streams([&](const std::string& topic) {
        const bool is_input = inputs != nullptr && (names_topic(*inputs, topic) || is_fed(topic));
        return source.topic == topic || (!is_input && names_topic(source, topic));
      });
      access_.decode(streams);
      share_csv_delimiter(streams, source);
      return streams;
    }
    const auto usual =
        std::ranges::min_element(scenario_.applications, {}, [this](const ApplicationSpec& one) { return is_service(one); });
    const auto text = access_.run(source.application.empty() ? usual->name : source.application, source.command);
    if (!text) return std::unexpected(fmt::format("the command {} failed: {}", source.command.front(), text.error()));
    if (const auto fits = budget_.add(describe(source), *text, source); !fits) return std::unexpected(fits.error());
    RecordStreams streams;
    streams.push_back(lines_of_text(source.command.front(), *text, source));
    return streams;
  }

  std::expected<OutcomeRecords, std::string> read(const OutcomeSpec& spec, bool uses_listed_inputs = false) {
    auto inputs = uses_listed_inputs ? listed_inputs_.at(spec.name) : read(spec.inputs, nullptr);
    if (!inputs) return std::unexpected(inputs.error());
    for (RecordStream& stream : *inputs) {
      const auto late =
          std::ranges::find_if(stream.records, [&](const StreamRecord& one) { return one.at > history_.draining_at; });
      if (late != stream.records.end()) stream.late_from = late->content.offset;
      if (!spec.inputs.file.empty()) stream.late_from = input_lines_[stream.name] + 1;
    }
    OutcomeRecords records{{spec.inputs, *std::move(inputs)}};
    for (const OutcomeSource& source : spec.results) {
      auto results = read(source, &spec.inputs);
      if (!results) return std::unexpected(results.error());
      records.results.push_back({source, *std::move(results)});
    }
    return records;
  }

  // A command could disturb a running program, so it is polled only if no commits show the program's progress.
  std::int64_t count_missing() {
    update_history();
    const bool commits = std::ranges::count(history_.offsets, OffsetEvent::Kind::committed, &OffsetEvent::kind) > 0;
    std::int64_t missing = 0;
    for (const OutcomeSpec& spec : specs_) {
      const bool is_listed = listed_inputs_.contains(spec.name);
      const bool needs_command =
          (is_command_source(spec.inputs) && !is_listed) || std::ranges::any_of(spec.results, is_command_source);
      if (!spec.at_least_once || (commits && needs_command)) continue;
      budget_ = {};
      OutcomeRecords records = read(spec, is_listed).value_or(OutcomeRecords{});
      if (records.results.empty()) continue;
      fill_in_ids(records);
      const OutcomeSummary summary = preview_outcome({.forbid = "nothing", .same_id = spec.same_id}, records, history_);
      missing += !summary.not_judged.empty() ? INT32_MAX : summary.problems.empty() ? 0 : summary.problems.front().count;
    }
    return missing;
  }

  // Whether the ids come from values that Squall generates from a schema. The user has not chosen how often those repeat.
  [[nodiscard]] bool has_generated_ids(const OutcomeSource& inputs) const {
    const auto is_generated = [&](const FeedSpec& one) { return one.topic == inputs.topic && one.file.empty() && !one.value; };
    const auto is_of_value = [&](const SchemaSpec& one) { return one.topic == inputs.topic && one.part == "value"; };
    return std::ranges::any_of(scenario_.feeds, is_generated) && std::ranges::any_of(scenario_.schemas, is_of_value) &&
           std::ranges::none_of(inputs.id, [](const std::string& field) { return field.starts_with("key"); });
  }

  // Whether the source reads the file. A command is taken to read each file that it names.
  [[nodiscard]] static bool reads_file(const SourceRecords& results, std::string_view path) {
    const auto file_name = [](std::string_view one) { return one.substr(one.rfind('/') + 1); };
    std::string_view name = file_name(path);
    if (name.ends_with("-wal")) name.remove_suffix(std::string_view{"-wal"}.size());
    if (results.source.file.empty())
      return name.contains('.') &&
             std::ranges::any_of(results.source.command, [name](const auto& one) { return one.contains(name); });
    return std::ranges::any_of(results.streams, [&](const RecordStream& one) { return file_name(one.name) == name; });
  }

  [[nodiscard]] std::set<std::string> result_writers(const OutcomeRecords& records) const {
    std::set<std::string> writers;
    for (const SourceRecords& results : records.results) {
      if (!results.source.output.empty()) writers.insert(results.source.output);
      for (const auto& [application, files] : writes_) {
        if (std::ranges::any_of(files, [&](const auto& file) { return reads_file(results, file.first); }))
          writers.insert(application);
      }
      for (const auto& [topic, applications] : history_.topic_writers) {
        if (!results.source.topic.empty() && std::ranges::count(results.streams, topic, &RecordStream::name) > 0)
          writers.insert(applications.begin(), applications.end());
      }
      for (const RecordStream& callee : results.source.stub.empty() ? RecordStreams{} : access_.calls()) {
        if (std::ranges::count(results.streams, callee.name, &RecordStream::name) == 0) continue;
        for (const ServiceCall& call : callee.calls) writers.insert(history_.application_of(call.caller));
      }
    }
    return writers;
  }

  std::vector<SourceRecords> other_places(const OutcomeSpec& spec) {
    const auto selects = [&](const std::string& topic) {
      const auto names_it = [&](const OutcomeSource& source) { return names_topic(source, topic); };
      return may_be_on_path(topic) && !names_it(spec.inputs) && std::ranges::none_of(spec.results, names_it);
    };
    RecordStreams streams = topics_.streams(selects);
    if (waypoints_.bytes() <= TopicCopies::bytes_max)
      std::ranges::move(waypoints_.streams(selects), std::back_inserter(streams));
    access_.decode(streams);
    std::vector<SourceRecords> topics;
    for (RecordStream& stream : streams) {
      if (topics.empty() || topics.back().source.topic != stream.name) topics.push_back({{.topic = stream.name}});
      topics.back().streams.push_back(std::move(stream));
    }
    for (RecordStream& callee : access_.calls()) {
      if (callee.calls.empty()) continue;
      topics.push_back({{.requests = callee.name}});
      topics.back().streams.push_back(std::move(callee));
    }
    return topics;
  }

  OutcomeSummary judge_one(const OutcomeSpec& spec, std::expected<OutcomeRecords, std::string> records) {
    OutcomeSummary summary{printable(spec.name), fmt::to_string(fmt::join(spec.promises(), ", "))};
    summary.not_judged = printable(records ? topics_.gap() : records.error());
    if (wait_.is_still_working())
      summary.not_judged = "results still arrived 10 minutes after the last input; feed fewer records";
    std::vector<std::string> notes;
    if (summary.not_judged.empty()) {
      notes = fill_in_ids(*records);
      mark_unlisted_inputs(spec.name, records->inputs);
      summary.not_judged = complaint_about_old_results(*records);
      if (const std::string& error = listing_errors_[spec.name]; !error.empty())
        notes.push_back("the newest inputs must have results too, because while the programs ran, " + printable(error));
    }
    if (summary.not_judged.empty()) {
      history_.result_writers = result_writers(*records);
      history_.other_places = [&] { return other_places(spec); };
      summary = judge_outcome(run_.checks, spec, *records, history_);
      history_.other_places = nullptr;
      summary.notes.insert(summary.notes.begin(), notes.begin(), notes.end());
      if (spec.at_least_once && spec.same_id == "either" && summary.with_earlier_id > summary.inputs &&
          summary.problems.empty() && summary.not_judged.empty() && has_generated_ids(records->inputs.source)) {
        summary.not_judged = fmt::format(
            "{} of {} generated inputs repeat an earlier id, so a lost result would go unnoticed; give the feed a `value` with "
            "distinct ids, use another `id`, or set `same_id`",
            summary.with_earlier_id, summary.with_earlier_id + summary.inputs);
      }
      const std::vector<SourceRecords> others = other_inputs(spec.inputs);
      if (const SourceRecords* other = find_shared_ids(records->inputs, others))
        summary.shares_ids_with = printable(other->source.topic);
      summary.detected.inputs = records->inputs.source;
      for (const SourceRecords& results : records->results) summary.detected.results.push_back(results.source);
    }
    if (!summary.not_judged.empty())
      run_.hooks.add_unmet_requirement(fmt::format("the outcome \"{}\" was not judged: {}", summary.name, summary.not_judged));
    return summary;
  }

  std::vector<InferredOutcome> infer() {
    constexpr std::size_t places_max = 30;
    std::map<std::string, std::set<std::string>> readers;  // applications by topic
    for (const OffsetEvent& event : history_.offsets) {
      const ObservedProcess* const process = history_.process_at(event.replica, event.at);
      if (process != nullptr && names_topic({.topic = "*"}, event.topic)) readers[event.topic].insert(process->application);
    }
    std::vector<std::pair<OutcomeSource, std::set<std::string>>> sources;
    for (const ApplicationSpec& one : scenario_.applications) {
      if (std::ranges::count(scenario_.http_feeds, one.name, &HttpFeedSpec::application) > 0)
        sources.emplace_back(OutcomeSource{.requests = one.name}, std::set{one.name});
    }
    for (const auto& [topic, applications] : readers) sources.emplace_back(OutcomeSource{.topic = topic}, applications);
    std::vector<InferredOutcome> inferred;
    for (const auto& [inputs, applications] : sources) {
      ProcessHistory history = history_;
      std::erase_if(history.processes,
                    [&names = applications](const ObservedProcess& one) { return !names.contains(one.application); });
      for (const std::string& name : applications) history.file_writes.insert(writes_[name].begin(), writes_[name].end());
      OutcomeSpec spec{.inputs = inputs, .results = {{.topic = "*"}}};
      if (!scenario_.stubs.empty()) spec.results.push_back({.stub = "*"});
      for (const std::string& pattern : written_file_patterns({history, access_.outer_paths}, history)) {
        if (spec.results.size() < places_max) spec.results.push_back({.file = pattern});
      }
      for (const std::string& name : applications)
        spec.results.insert(spec.results.end(), {{.output = name}, {.output = name, .stream = "stderr"}});
      InferenceInput seen{.inputs = {spec.inputs, read(spec.inputs, nullptr).value_or(RecordStreams{})},
                          .other_inputs = other_inputs(spec.inputs)};
      budget_ = {};
      for (const OutcomeSource& place : spec.results) {
        auto streams = read(place, &spec.inputs);
        if (streams) {
          seen.places.push_back({place, *std::move(streams)});
        } else {
          seen.unread_place = streams.error();
        }
      }
      seen.may_write_elsewhere = !seen.unread_place.empty() || !access_.is_virtual_time() ||
                                 std::ranges::any_of(scenario_.applications, [this](const ApplicationSpec& one) {
                                   return is_service(one) || one.port != 0;
                                 });
      const bool has_other_writer =
          inputs.is_http() || is_fed(inputs.topic) || !run_.cluster.plan.is_outside_topic(inputs.topic) ||
          std::ranges::any_of(scenario_.applications, [&, &names = applications](const ApplicationSpec& one) {
            return !is_service(one) && !names.contains(one.name);
          });
      seen.writes_own_inputs = !has_other_writer;
      inferred.push_back(infer_outcome(seen, history));
    }
    return inferred;
  }

  ClusterRun& run_;
  const Scenario& scenario_;
  OutcomeAccess access_;
  bool is_fault_free_ = scenario_.faults.empty() && !scenario_.swarm;
  bool infers_ = scenario_.outcomes.empty() && is_fault_free_;
  bool has_check_ = std::ranges::any_of(scenario_.applications, [](const ApplicationSpec& one) { return !one.check.empty(); });
  std::vector<OutcomeSpec> specs_;  // with unique names
  std::vector<OutcomeSource> sources_;
  ProcessHistory history_;
  ProgramFiles files_{history_, access_.outer_paths};
  TopicCopies topics_{run_.cluster, access_.logs, [this](const std::string& topic) { return copies_topic(topic); }};
  // The topics between services. They only explain a failure, so no wait and no verdict depends on them.
  TopicCopies waypoints_{run_.cluster, access_.logs,
                         [this](const std::string& topic) { return may_be_on_path(topic) && !copies_topic(topic); }};
  std::map<std::string, std::map<std::string, std::int64_t>> writes_;  // by application and path
  std::map<std::string, std::int64_t> input_lines_;                    // of each file, when the feeds had ended
  std::map<std::string, RecordStreams> old_results_;                   // by file pattern, when the first program started
  std::map<std::string, RecordStreams> listed_inputs_;                 // by outcome: its command's lines when the wait began
  std::map<std::string, std::string> listing_errors_;                  // by outcome: why these lines are missing
  LineBudget budget_;                                                  // of the sources that are in memory together
  std::size_t output_bytes_ = 0;
  std::size_t write_count_ = 0;
  ResultWait wait_;
  bool is_judged_ = false;
};

Outcomes::Outcomes(ClusterRun& run, OutcomeAccess access) : state_{std::make_unique<State>(run, std::move(access))} {}
Outcomes::~Outcomes() = default;

void Outcomes::started(const std::string& application, const std::string& replica, const std::string& directory,
                       const std::map<std::string, std::string>& variables) {
  state_->started({.application = application, .replica = replica, .directory = directory, .variables = variables});
}
void Outcomes::output(const std::string& replica, bool is_error, std::string_view text) {
  state_->output(replica, is_error, text);
}
void Outcomes::wrote_file(const std::string& replica, std::string_view path) { state_->wrote_file(replica, path); }
void Outcomes::paused(const std::string& replica) { state_->paused(replica); }
void Outcomes::ended(const std::string& replica, ProcessEnd how) { state_->ended(replica, how); }
bool Outcomes::would_fail(Instant time) { return state_->would_fail(time); }
void Outcomes::await_results() { state_->await_results(); }
OutcomeReport Outcomes::judge() { return state_->judge(); }

}  // namespace squall::scenarios

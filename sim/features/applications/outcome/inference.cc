#include "sim/features/applications/outcome/inference.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "sim/features/applications/keys/applications_keys.h"
#include "sim/features/applications/outcome/id_detection.h"
#include "sim/features/applications/outcome/matched_records.h"
#include "sim/features/applications/outcome/outcome_judge.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t inferred_inputs_min = 10;

std::string inputs_name(const InferenceInput& seen) {
  return seen.inputs.source.is_http() ? describe(seen.inputs.source) : seen.inputs.source.topic;
}

bool has_any_record(const SourceRecords& place) {
  return std::ranges::any_of(place.streams, [](const RecordStream& one) { return !one.records.empty(); });
}

// A counter rises by one in each line. Ids from several partitions arrive out of order.
bool may_be_counter(const MatchedRecords& matched) {
  const auto falls = [](const MatchedRecord& one, const MatchedRecord& next) {
    const auto number = [](const MatchedRecord& result) { return whole_number(result.group->id).value_or(0); };
    const bool are_inputs = !one.group->inputs.empty() && !next.group->inputs.empty();
    return are_inputs && one.stream == next.stream && one.rank == 1 && next.rank == 1 && number(next) + 5 < number(one);
  };
  return std::ranges::adjacent_find(matched.results, falls) == matched.results.end();
}

bool are_log_lines(const MatchedRecords& matched) {
  static const BytePattern log_words =
      BytePattern::parse(
          R"((\b|\dm)(TRACE|DEBUG|INFO|WARN|INF|DBG|FINE)|(?i:\b(level|severity)\W? ?[=:]|\b(info|debug)[\]:]|commit))")
          .value();
  const auto is_log = [](const PlacedRecord& one) {
    return log_words.find(one.record->content.value.value_or("")).has_value();
  };
  // A result may repeat such a word from its input.
  return std::ranges::any_of(matched.inputs, [&](const MatchedRecord& input) {
    const std::vector<PlacedRecord>& results = input.group->results;
    return input.group->result_count > 0 && !is_log(input) && std::ranges::all_of(results, is_log);
  });
}

// Whether each line had a write of its own, or was written before the commit of its input.
bool is_output_prompt(const MatchedRecords& matched, const ProcessHistory& history) {
  const auto same_write = [](const MatchedRecord& one, const MatchedRecord& next) {
    return one.stream == next.stream && one.group != next.group && one.record->at == next.record->at;
  };
  if (std::ranges::adjacent_find(matched.results, same_write) == matched.results.end()) return true;
  std::map<std::pair<std::int32_t, std::int64_t>, Instant> commits;  // the first of each partition and offset
  for (const OffsetEvent& event : history.offsets) {
    if (event.kind == OffsetEvent::Kind::committed && event.topic == matched.inputs.front().stream->name)
      commits.try_emplace({event.partition, event.to}, event.at);
  }
  // A few commits may follow a periodic flush by chance.
  return commits.size() >= 50 && std::ranges::all_of(matched.inputs, [&](const MatchedRecord& input) {
           const auto commit = commits.upper_bound({input.stream->partition, input.offset()});
           if (commit == commits.end() || commit->first.first != input.stream->partition) return true;
           return !input.group->results.empty() && input.group->results.front().record->at <= commit->second;
         });
}

// Why a kill might remove lines from this place without harm; empty if there is no such doubt.
std::string doubt_about_place(const InferenceInput& seen, const SourceRecords& place, const MatchedRecords& matched,
                              const ProcessHistory& history) {
  const OutcomeSource& source = place.source;
  if (!source.topic.empty()) return {};
  if (source.is_http()) {
    static const RecordField method = RecordField::parse("header::method").value();
    const auto only_reads = [](const PlacedRecord& one) { return method.of(one.record->content) == "GET"; };
    const auto is_only_read = [&](const MatchedRecord& one) {
      return !one.group->results.empty() && std::ranges::all_of(one.group->results, only_reads);
    };
    return std::ranges::any_of(matched.inputs, is_only_read) ? "a GET request may be only a lookup" : "";
  }
  if (are_log_lines(matched) || source.stream == "stderr") return "its lines look like a log, which need not survive a kill";
  if (matched.results.empty() && source.output.empty()) {
    const auto is_sqlite = [](const RecordStream& one) {
      return !one.records.empty() && one.records.front().content.value.value_or("").starts_with("SQLite format 3");
    };
    return std::ranges::any_of(place.streams, is_sqlite) ? "" : "a binary file may store ids in other forms";
  }
  static const BytePattern log_name = BytePattern::parse("(?i)(^|[^a-z])(logs?|debug|trace|audit)($|[^a-z])").value();
  if (source.output.empty() && !log_name.find(source.file)) return {};
  const auto is_other = [&](const SourceRecords& one) {
    return &one != &place && one.source.output.empty() && has_any_record(one);
  };
  if (seen.may_write_elsewhere || std::ranges::any_of(seen.places, is_other))
    return "it may be only a log of results that are stored elsewhere";
  std::int64_t writes = 0;
  for (const RecordStream& file : place.streams)
    writes += history.file_writes.contains(file.name) ? history.file_writes.at(file.name) : 0;
  const bool is_prompt = source.output.empty() ? writes >= std::ssize(matched.results) : is_output_prompt(matched, history);
  return is_prompt ? "" : "it is buffered, so a kill discards its last lines";
}

// Whether the program commits offsets, or has read records from before its start.
bool resumes_after_restart(const MatchedRecords& matched, const ProcessHistory& history) {
  const auto is_commit = [&](const OffsetEvent& event) {
    return event.kind == OffsetEvent::Kind::committed && event.topic == matched.inputs.front().stream->name;
  };
  return std::ranges::any_of(history.offsets, is_commit) || std::ranges::any_of(matched.inputs, [&](const MatchedRecord& one) {
           return one.record->at <= history.processes.front().started;
         });
}

// A program may store most results, and send the other inputs to a dead-letter topic. Adds the output topics if they have all
// inputs that the first place lacks.
bool complete_with_topics(const InferenceInput& seen, OutcomeRecords& records, const ProcessHistory& history) {
  const auto topics = std::ranges::find_if(seen.places, [](const SourceRecords& one) { return !one.source.topic.empty(); });
  const OutcomeSource& first = records.results.front().source;
  if (first.file.empty() || !first.searches_for_ids() || topics == seen.places.end()) return false;
  records.results.emplace_back(*topics).source.id = {"contains"};
  const bool is_complete = preview_outcome({.forbid = "nothing"}, records, history).problems.empty();
  if (!is_complete) records.results.pop_back();
  return is_complete;
}

// Whether the check fails once every other input loses the results that it can have caused. `matched` refers to `records`.
bool notices_a_loss(const OutcomeRecords& records, const MatchedRecords& matched, const ProcessHistory& history) {
  std::set<const StreamRecord*> lost;
  for (std::size_t at = 0; at < matched.inputs.size(); at += 2) {
    const MatchedRecord& input = matched.inputs[at];
    for (const PlacedRecord& result : input.group->results) {
      // The time of a request is that of its response.
      if (input.stream->has_requests || !result.record->at || result.record->at >= input.record->at) lost.insert(result.record);
    }
  }
  OutcomeRecords lossy{records.inputs, {{records.results.front().source, RecordStreams(1)}}};
  std::set<const StreamRecord*> seen = lost;
  for (const MatchedRecord& input : matched.inputs) {
    for (const PlacedRecord& result : input.group->results) {
      if (seen.insert(result.record).second) lossy.results.front().streams.front().records.push_back(*result.record);
    }
  }
  if (seen.size() == lost.size()) return true;  // as with a database file, which is one record
  const OutcomeSummary summary = preview_outcome({.forbid = "nothing"}, lossy, history);
  return !summary.problems.empty() && 8 * summary.problems.front().count >= summary.inputs;
}

std::optional<InferredOutcome> infer_from_place(const InferenceInput& seen, const SourceRecords& place,
                                                const ProcessHistory& history, bool may_add_topics = false) {
  const std::optional<DetectedIds> ids = detect_ids(seen.inputs, place);
  if (!ids) return std::nullopt;
  OutcomeRecords records{seen.inputs};
  records.results.push_back(place);
  records.inputs.source.id = ids->input;
  const SourceRecords* const rival = find_shared_ids(records.inputs, seen.other_inputs);
  // The results name the other topic's records by a better id, so they are not results of these inputs.
  if (rival != nullptr && detect_ids(*rival, place).value_or(*ids).input != ids->input) return std::nullopt;
  // After a fault, a result may have another form, such as "skipped the duplicate ID".
  const bool can_search =
      ids->evidence == IdEvidence::distinctive && (ids->input.front() != "value" || !ids->result.front().starts_with("json:"));
  records.results.front().source.id = can_search ? std::vector<std::string>{"contains"} : ids->result;
  InferredOutcome inferred{{.inputs = records.inputs.source, .results = {records.results.front().source}, .forbid = "nothing"}};
  OutcomeSummary summary = preview_outcome(inferred.spec, records, history);
  std::string places = describe(place.source);
  if (may_add_topics && !summary.problems.empty() && complete_with_topics(seen, records, history)) {
    inferred.spec.results.push_back(records.results.back().source);
    places += " or " + describe(records.results.back().source);
    summary = preview_outcome(inferred.spec, records, history);
    records.results.pop_back();
  }
  const std::int64_t found = summary.inputs - summary.missing;
  if (!summary.not_judged.empty() || (ids->evidence == IdEvidence::number && 2 * found < summary.inputs)) return std::nullopt;
  const MatchedRecords matched{records};
  const bool are_positions = ids->input.size() == 2 && seen.inputs.streams.size() > 1;
  std::string doubt;
  if (rival != nullptr) {
    doubt = fmt::format("the records of {} have the same ids, and would hide a loss; give each record its own id",
                        rival->source.topic);
  } else if (!summary.problems.empty()) {
    doubt = "the others may be filtered out on purpose, or still in a buffer";
    inferred.toml = "# Some inputs have no such result. Leave them out with `where`, or add their place to `results`.\n";
  } else if (found < inferred_inputs_min || 10 * summary.inputs < 8 * std::ssize(matched.inputs)) {
    doubt = "there are too few different ids";
  } else if (ids->evidence == IdEvidence::number && !are_positions && may_be_counter(matched)) {
    doubt = "the number may be a counter";
  } else if (seen.writes_own_inputs) {
    doubt = "the program writes these inputs itself, so that may only show what it has sent";
  } else if (!seen.inputs.source.is_http() && !resumes_after_restart(matched, history)) {
    doubt = "the program commits no offsets, so it may want only new records";
  } else if (!notices_a_loss(records, matched, history)) {
    doubt = "a check would still pass without the program's results, as when an earlier stage writes the same ids";
  } else {
    doubt = doubt_about_place(seen, place, matched, history);
  }
  inferred.is_certain = doubt.empty();
  if (place.source.is_http()) {
    OutcomeSource& calls = inferred.spec.results.front();
    if (inferred.is_certain) calls.unless = {{"header::method", "GET"}};
    // After a failed call, the input may go to a retry or dead-letter topic.
    const auto has_ids = [&](const SourceRecords& one) { return !one.source.topic.empty() && detect_ids(records.inputs, one); };
    if (std::ranges::count(ids->input, "offset") == 0 && std::ranges::none_of(seen.places, has_ids))
      inferred.spec.results.push_back({.topic = "*", .id = can_search ? calls.id : ids->input});
  }
  inferred.reason = fmt::format("{} of {} inputs from {} appear in {}{}{}", found, summary.inputs, inputs_name(seen), places,
                                doubt.empty() ? "" : ", but ", doubt);
  return inferred;
}

// In a pipeline, the topics of the other stages have the same ids. Empty if no stage comes before the input topic.
// The processes in `history` are the readers of that topic.
std::optional<SourceRecords> without_other_stages(const InferenceInput& seen, const SourceRecords& topics,
                                                  const ProcessHistory& history) {
  const std::optional<DetectedIds> ids = detect_ids(seen.inputs, topics);
  if (!ids) return std::nullopt;
  OutcomeRecords records{seen.inputs, {topics}};
  records.inputs.source.id = ids->input;
  records.results.front().source.id =
      ids->evidence == IdEvidence::distinctive ? std::vector<std::string>{"contains"} : ids->result;
  const MatchedRecords matched{records};
  const auto is_written_by_reader = [&](const std::string& topic) {
    const auto writers = history.topic_writers.find(topic);
    return writers != history.topic_writers.end() &&
           std::ranges::any_of(history.processes, [&](const auto& one) { return writers->second.contains(one.application); });
  };
  bool has_earlier_stage = false;
  std::set<std::string> others;
  for (const MatchedRecord& input : matched.inputs) {
    for (const PlacedRecord& result : input.group->results) {
      const bool is_earlier = input.rank == 1 && result.record->at < input.record->at;
      has_earlier_stage = has_earlier_stage || is_earlier;
      if (is_earlier || !is_written_by_reader(result.stream->name)) others.insert(result.stream->name);
    }
  }
  if (!has_earlier_stage) return std::nullopt;
  SourceRecords later = topics;
  later.source.topic = fmt::format("!({})", fmt::join(others, "|"));
  std::erase_if(later.streams, [&](const RecordStream& one) { return others.contains(one.name); });
  return later;
}

// Replaces each word that has a digit, such as a replica's number, a process id or a date.
std::string with_wildcards_for_numbers(std::string pattern) {
  static const BytePattern numbered = BytePattern::parse(R"([-0-9a-f]*[0-9][-0-9a-f]*)").value();
  while (const auto word = numbered.find(pattern)) pattern.replace(pattern.find(*word), word->size(), "*");
  return pattern;
}

}  // namespace

const SourceRecords* find_shared_ids(const SourceRecords& inputs, const std::vector<SourceRecords>& others) {
  for (const SourceRecords& other : others) {
    const OutcomeRecords both{inputs, {{inputs.source, other.streams}}};
    const MatchedRecords matched{both};
    const auto shared =
        std::ranges::count_if(matched.inputs, [](const MatchedRecord& one) { return one.group->result_count > 0; });
    if (10 * shared > std::ssize(matched.inputs)) return &other;
  }
  return nullptr;
}

std::set<std::string> written_file_patterns(const ProgramFiles& files, const ProcessHistory& history) {
  static const BytePattern of_runtime =
      BytePattern::parse(R"(^/(dev|proc|sys)/|/hsperfdata_|/__pycache__/|/go-build|\.(so|pid|lock|lck|class)$)").value();
  static const BytePattern of_sqlite = BytePattern::parse("-(wal|shm|journal)$").value();
  std::set<std::string> written;
  for (const char* const folder : {"${SQUALL_SCRATCH}", "${SQUALL_SHARED}"}) written.merge(files.find({.file = folder}));
  for (const auto& [path, writes] : history.file_writes) written.insert(path);
  std::set<std::string> patterns;
  std::set<std::string> covered;
  for (const std::string& path : written) {
    if (of_runtime.find(path) || of_sqlite.find(path) || covered.contains(path)) continue;
    const std::filesystem::path exact = files.pattern_of(path);
    const std::string folder = with_wildcards_for_numbers(exact.parent_path() / "");
    const std::string name = exact.filename();
    const std::string numbered = with_wildcards_for_numbers(name);
    // A generated name may vary in more than its digits. The last * is for rotated files and a database's log.
    const std::string wide = numbered == name ? name : '*' + with_wildcards_for_numbers(exact.extension());
    for (std::string pattern : {folder + wide + '*', folder + numbered + '*', (exact.parent_path() / numbered).string()}) {
      while (pattern.contains("**")) pattern.erase(pattern.find("**"), 1);
      std::set<std::string> matches = files.find({.file = pattern});
      const auto is_written = [&](const std::string& one) { return written.contains(one) || of_sqlite.find(one); };
      if (pattern.ends_with('*') && pattern != (exact.parent_path() / numbered) && !std::ranges::all_of(matches, is_written))
        continue;
      if (!matches.empty()) patterns.insert(pattern);
      covered.merge(matches);
      break;
    }
  }
  return patterns;
}

InferredOutcome infer_outcome(const InferenceInput& seen, const ProcessHistory& history) {
  std::optional<InferredOutcome> best;
  for (const SourceRecords& place : seen.places) {
    // Any of several files may be the one that counts, so a result in one of them is enough.
    const bool is_settled = best && best->is_certain;
    if (is_settled && (place.source.file.empty() || best->spec.results.front().file.empty())) break;
    std::optional<InferredOutcome> one = infer_from_place(seen, place, history);
    if (one && !one->is_certain && !place.source.topic.empty() && !seen.inputs.source.is_http()) {
      const std::optional<SourceRecords> own = without_other_stages(seen, place, history);
      if (auto narrower = own ? infer_from_place(seen, *own, history) : std::nullopt) one = std::move(narrower);
    }
    if (!one || (best && !one->is_certain)) continue;
    if (!is_settled) {
      best = std::move(one);
    } else if (best && one->spec.inputs.id == best->spec.inputs.id) {
      best->spec.results.push_back(one->spec.results.front());
    }
  }
  for (const SourceRecords& place : seen.places) {
    if (!best || best->is_certain || place.source.file.empty()) continue;
    if (auto split = infer_from_place(seen, place, history, true); split && split->is_certain) best = std::move(split);
  }
  std::size_t inputs = 0;
  for (const RecordStream& stream : seen.inputs.streams) inputs += stream.records.size();
  InferredOutcome inferred = best.value_or(InferredOutcome{
      .spec = {.inputs = seen.inputs.source, .results = {{.command = {"./print-results"}}}},
      .reason =
          !seen.unread_place.empty()
              ? seen.unread_place
              : fmt::format("none of its {} has a result: no topic, file or output names the inputs from {}. If the results "
                            "are elsewhere, a command can print one line for each",
                            counted(inputs, "record"), inputs_name(seen))});
  if (!inferred.is_certain) inferred.spec.forbid = OutcomeSpec{}.forbid;
  inferred.reason = printable(inferred.reason);
  inferred.toml += write_toml(Table{}.append("outcome", schema::keys_of(inferred.spec).write())).substr(1);
  return inferred;
}

}  // namespace squall::scenarios

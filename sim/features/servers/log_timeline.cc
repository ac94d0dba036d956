#include "sim/features/servers/log_timeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "core/base/plural.h"
#include "core/log/topic_partition.h"

namespace squall::scenarios {
namespace {

struct IncidentPhrase {
  std::string_view text;
  std::optional<EventClass> kind;  // empty: the line is routine
  Weight weight = Weight::replica;
};

// The first match counts.
constexpr auto incident_phrases = std::to_array<IncidentPhrase>({
    // Apache Kafka's brokers
    {" starts at leader epoch 0 ", std::nullopt},
    {"] Follower ", std::nullopt},
    {" starts at leader epoch ", EventClass::election},
    {"Truncating to offset ", EventClass::truncation, Weight::node},
    {"Truncate and start at offset", EventClass::truncation, Weight::node},
    {"Shrinking ISR", EventClass::isr},
    {"Expanding ISR", EventClass::isr},
    {"ISR updated to", EventClass::isr},
    {"Recovering unflushed segment", EventClass::node, Weight::routine},
    {"no clean shutdown file was found", EventClass::node},
    {"Found invalid offset during recovery", EventClass::truncation, Weight::node},
    {"largestRecordTimestamp=0)", EventClass::retention, Weight::node},
    {"] Deleting segment LogSegment(", EventClass::retention, Weight::routine},
    {"Incremented log start offset", EventClass::retention, Weight::routine},
    {"Preparing to rebalance group", EventClass::rebalance},
    {"Stabilized group", EventClass::rebalance},
    {"Completed rollback of ongoing transaction", EventClass::transaction},
    {"Couldn't find leader endpoint", EventClass::transaction, Weight::node},
    {"Unable to register broker", EventClass::node, Weight::node},
    {"Kafka Server started", EventClass::node, Weight::node},
    {"] started", EventClass::node, Weight::node},
    // its controllers
    {"Fencing broker ", EventClass::node, Weight::node},
    {"to unfence has been granted", EventClass::node},
    {"granted a controlled shutdown", EventClass::node},
    {"Generating cluster-level min.insync.replicas", EventClass::node, Weight::node},
    {"Removed ELRs", EventClass::node, Weight::node},
    {"UNCLEAN partition change", EventClass::election, Weight::node},
    {"Becoming the active controller", EventClass::election, Weight::node},
    {"Renouncing the leadership", EventClass::election, Weight::node},
    {"Completed transition to Candidate", EventClass::node},
    {"Completed transition to Resigned", EventClass::node},
    {"successfully elected as the controller", EventClass::election, Weight::node},
    {"Broker failure callback", EventClass::node, Weight::node},
    {"Session expired", EventClass::node, Weight::node},
    // ZooKeeper
    {"LEADER ELECTION TOOK", EventClass::election, Weight::node},
    {"Peer state changed: looking", EventClass::node},
    {"Expiring session", EventClass::node, Weight::node},
    {"Truncating log to get in sync", EventClass::truncation, Weight::node},
    // squall-broker
    {" epoch=0 ", std::nullopt},
    {"event=leader-elected", EventClass::election},
    {"event=controller-elected", EventClass::election, Weight::node},
    {"event=log-truncated", EventClass::truncation, Weight::node},
    {"event=isr-", EventClass::isr},
    {"event=log-start-moved", EventClass::retention, Weight::routine},
    {"event=log-recovered", EventClass::node, Weight::routine},
    {"event=log-repaired", EventClass::node},
    {"event=log-dir-failed", EventClass::node, Weight::node},
    {"event=group-", EventClass::rebalance},
    {"event=node-", EventClass::node, Weight::node},
    {"event=quorum-role-changed", EventClass::node},
    {"event=zab-role-changed", EventClass::node},
    {"event=session-expired", EventClass::node, Weight::node},
});

// Null for a routine line.
const IncidentPhrase* find_incident_phrase(std::string_view text) {
  for (const IncidentPhrase& phrase : incident_phrases) {
    if (text.contains(phrase.text)) return phrase.kind ? &phrase : nullptr;
  }
  return nullptr;
}

std::string log_line_shape(std::string_view text) {
  constexpr std::size_t bytes_compared = 120;
  std::string shape;
  for (const char c : text) {
    if (c < '0' || c > '9') shape += c;
    if (shape.size() == bytes_compared) break;
  }
  return shape;
}

// Kafka writes "group NAME", and Squall "group=NAME".
std::string_view group_in_log_line(std::string_view text) {
  constexpr std::string_view label = " group";
  text.remove_prefix(std::min(text.size(), text.find(label) + label.size() + 1));
  return text.substr(0, text.find(' '));
}

}  // namespace

std::vector<EventSubject> LogTimeline::partitions_in(std::string_view text) const {
  constexpr std::size_t partitions_max = 16;
  std::vector<EventSubject> found;
  while (!text.empty() && found.size() < partitions_max) {
    std::string_view word = text.substr(0, text.find_first_of(" =,:;/()[]{}'\""));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (word.ends_with('.')) word.remove_suffix(1);
    const auto name = log::parse_directory_name(word);
    if (!name || !cluster_.view().partition(name->topic, name->partition.value())) continue;
    EventSubject subject = EventSubject::of_partition(name->topic, name->partition.value());
    if (std::ranges::count(found, subject) == 0) found.push_back(std::move(subject));
  }
  return found;
}

bool LogTimeline::admit(NodeIndex node, std::string_view text, Weight weight) {
  constexpr std::size_t similar_max = 4;
  constexpr std::size_t kept_max = 20'000;
  const std::span added = std::span{cluster_.timeline.entries()}.subspan(position_);
  position_ += added.size();
  if (std::ranges::any_of(added, [](const TimelineEntry& one) { return one.kind != EntryKind::event; })) {
    similar_.clear();
    recent_.clear();
  }
  std::pair key{node, log_line_shape(text)};
  const auto known = similar_.find(key);
  if (known != similar_.end() && known->second.count >= (weight == Weight::routine ? 1 : similar_max)) {
    ++kept_[known->second.last_kept].repeats;
    return false;
  }
  if (++recent_[weight] > Timeline::events_kept || kept_.size() >= kept_max) {
    ++kept_.back().left_out;
    return false;
  }
  Similar& similar = similar_[std::move(key)];
  similar = {similar.count + 1, kept_.size()};
  return true;
}

void LogTimeline::add(NodeIndex node, const ServerLogLine& line, bool triggered_fault) {
  using enum ServerLogLine::Level;
  if (line.level == none && !triggered_fault && continued_.contains(node))
    return kept_[continued_[node]].line.add_continuation(line);
  continued_.erase(node);
  const bool is_urgent = triggered_fault || line.level == error || line.reports_dead_thread();
  if (!is_urgent && (only_errors_ || line.level < info)) return;
  const IncidentPhrase* const phrase = find_incident_phrase(line.text);
  if (!is_urgent && phrase == nullptr && line.level == info) return;

  std::vector<EventSubject> subjects = partitions_in(line.text);
  if (phrase != nullptr && phrase->kind == EventClass::rebalance)
    subjects = {EventSubject::of_group(group_in_log_line(line.text))};
  if (subjects.empty() && (is_urgent || phrase != nullptr)) subjects = {EventSubject{}};
  const FoldedLogLine folded{line};
  Weight weight = Weight::routine;
  if (phrase != nullptr) {
    // The journal needs the lines of every partition, also those that the timeline only counts.
    for (EventSubject& subject : std::exchange(subjects, {})) {
      journal_.add({cluster_.now(), cluster_.node_names[node], std::move(subject),
                    recorded::ServerLogged{phrase->kind.value_or(EventClass::node), folded.text()}});
    }
    weight = phrase->weight;
  }
  if (is_urgent) weight = Weight::node;
  if (!triggered_fault && !admit(node, line.text, weight)) return;
  continued_[node] = kept_.size();
  kept_.push_back({cluster_.now(), node, cluster_.timeline.entries().size(), weight, folded, std::move(subjects)});
}

void LogTimeline::finish(std::vector<TimelineEntry>& timeline, bool has_failed) {
  std::vector<TimelineEntry> others = std::exchange(timeline, {});
  std::size_t next = 0;
  const auto take_until = [&](std::size_t end) {
    for (; next < end; ++next) timeline.push_back(std::move(others[next]));
  };
  for (const Kept& kept : std::span{kept_}.first(has_failed ? kept_.size() : std::min(kept_.size(), kept_before_stop_))) {
    take_until(kept.position);
    const std::string repeats = kept.repeats == 0 ? "" : fmt::format(" (and {})", counted(kept.repeats, "similar line"));
    const TimelineEntry entry{.at = kept.at,
                              .kind = EntryKind::event,
                              .text = kept.line.text() + repeats,
                              .node = cluster_.node_names[kept.node],
                              .weight = kept.weight,
                              .left_out = kept.left_out,
                              .code = EntryCode::server_log};
    timeline.push_back(entry);
    for (const EventSubject& subject : kept.subjects)
      journal_.add({entry.at, entry.node, subject, recorded::ServerLogged{EventClass::node, entry.text}});
  }
  take_until(others.size());
}

}  // namespace squall::scenarios

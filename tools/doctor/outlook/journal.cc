#include "tools/doctor/outlook/journal.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "core/base/sort.h"
#include "tools/doctor/model/node_names.h"
#include "tools/doctor/outlook/look_ahead.h"

namespace squall::doctor {
namespace {

constexpr std::string_view incident_key_prefix = "incident:";
constexpr std::string_view setting_key_prefix = "setting:";
// A start time that is computed from the uptime varies a little between scrapes.
constexpr TimeMs start_time_jitter_ms = 1'000;
// Less data cannot rule out a cause.
constexpr TimeMs complete_data_ms_min = 30'000;

// An outage leaves failed scrapes and counter resets in the window for long after it has ended.
bool has_complete_end(const Report& report) {
  return std::ranges::all_of(report.blind_spots, [&report](const BlindSpot& spot) {
    return spot.until_ms && *spot.until_ms + complete_data_ms_min <= report.window.to_ms;
  });
}

void add_setting_states(const std::string& subject, const Settings& settings, JournalState& state) {
  for (const auto& [name, value] : settings) {
    if (name.contains("password") || name.contains("secret") || name.contains("jaas")) continue;
    state[{subject, fmt::format("{}{}", setting_key_prefix, name)}] = value;
  }
}

JournalState observed_state(const Report& report, const std::map<NodeId, TimeMs>& start_times) {
  JournalState state;
  const ClusterInfo& cluster = report.cluster;
  const bool is_complete = has_complete_end(report);
  if (cluster.active_controller) state[{"cluster", "controller"}] = id_or_instance(cluster, *cluster.active_controller);
  for (const auto& [id, node] : cluster.nodes) add_setting_states(broker_subject(cluster, id), node.settings, state);
  for (const auto& [id, time_ms] : start_times) state[{broker_subject(cluster, id), "started"}] = std::to_string(time_ms);
  for (const auto& [name, topic] : cluster.topics) {
    add_setting_states("topic:" + name, topic.settings, state);
    if (is_complete) state[{"topic:" + name, "partitions"}] = std::to_string(topic.partitions.size());
  }
  for (const Finding& finding : report.findings) {
    if (finding.until_ms) continue;
    state[{finding.subject, fmt::format("{}{}", incident_key_prefix, finding.cause)}] = finding.summary;
  }
  if (is_complete) state[{"cluster", "listed"}] = "true";
  if (!report.blind_spots.empty()) {
    const BlindSpot& first = report.blind_spots.front();
    state[{"cluster", fmt::format("{}partial-result", incident_key_prefix)}] = fmt::format("{}: {}", first.what, first.why);
  }
  return state;
}

// Turns `entry`, which has the key as its name, into the journal's entry for a new or changed value. False if there is none.
bool describe_change(JournalEntry& entry, bool is_new, bool topics_were_listed) {
  const std::string key = std::exchange(entry.name, "");
  if (key.starts_with(incident_key_prefix)) {
    entry.name = key.substr(incident_key_prefix.size());
    if (is_new) entry.kind = "incident-started";
  } else if (is_new) {
    if (key == "partitions" && topics_were_listed) entry.kind = "topic-created";
  } else if (key.starts_with(setting_key_prefix)) {
    entry.name = key.substr(setting_key_prefix.size());
    entry.kind = "config-changed";
  } else if (key == "partitions") {
    entry.kind = "partitions-changed";
  } else if (key == "controller") {
    entry.kind = "controller-changed";
  } else if (key == "started") {
    const TimeMs started_ms = std::strtoll(std::exchange(entry.after, "").c_str(), nullptr, 10);
    const TimeMs earlier_ms = std::strtoll(std::exchange(entry.before, "").c_str(), nullptr, 10);
    if (started_ms - start_time_jitter_ms > earlier_ms) entry.kind = "restart";
    entry.time_ms = std::min(entry.time_ms, started_ms);
  }
  return !entry.kind.empty();
}

}  // namespace

JournalUpdate advance_journal(const JournalState& previous, const Report& report, const std::map<NodeId, TimeMs>& start_times) {
  JournalUpdate update{{}, observed_state(report, start_times)};
  const TimeMs now_ms = report.window.to_ms;
  const bool is_complete = has_complete_end(report);
  const bool topics_were_listed = previous.contains({"cluster", "listed"});
  for (auto& [key, value] : update.state) {
    const auto known = previous.find(key);
    const bool is_new = known == previous.end();
    if (!is_new && known->second == value) continue;
    JournalEntry entry{now_ms, "", key.first, key.second, is_new ? "" : known->second, value};
    if (describe_change(entry, is_new, topics_were_listed)) update.entries.push_back(std::move(entry));
  }
  for (const auto& [key, value] : previous) {
    if (update.state.contains(key)) continue;
    const auto& [subject, name] = key;
    bool is_gone = is_complete;
    if (name.starts_with(incident_key_prefix)) {
      const std::string cause = name.substr(incident_key_prefix.size());
      is_gone = is_gone && std::ranges::count(report.not_judged, cause, &SkippedCause::cause) == 0 &&
                !is_too_short_for(report, cause);
      if (is_gone) update.entries.push_back({now_ms, "incident-ended", subject, cause});
    } else if (subject.starts_with("topic:")) {
      is_gone = is_gone && !report.cluster.topics.contains(subject.substr(subject.find(':') + 1));
      if (is_gone && name == "partitions") update.entries.push_back({now_ms, "topic-deleted", subject});
    } else {
      is_gone = false;  // a node may return, and its restart must then be noticed
    }
    if (!is_gone) update.state.emplace(key, value);
  }
  stable_sort_by(update.entries, &JournalEntry::time_ms);
  return update;
}

}  // namespace squall::doctor

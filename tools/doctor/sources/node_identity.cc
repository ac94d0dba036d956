#include "tools/doctor/sources/node_identity.h"

#include <algorithm>
#include <cmath>
#include <deque>

#include "core/base/sort.h"
#include "tools/doctor/model/node_names.h"
#include "tools/doctor/sources/scrape_clock.h"

namespace squall::doctor {
namespace {

constexpr TimeMs endless_ms = std::numeric_limits<TimeMs>::max();

struct ScrapedProcess;

// The series with one set of target labels.
struct NodeTarget {
  Settings labels;
  std::string pod{};  // with its namespace
  const Series* pulse = nullptr;
  const Series* start_time = nullptr;
  std::vector<const Series*> id_series{};
  std::vector<const Series*> logs{};
  std::vector<const Series*> up{};
  std::vector<ScrapedProcess*> processes{};
  TimeMs interval_ms = 0;
};

// One process, as one target saw it.
struct ScrapedProcess {
  const NodeTarget* target = nullptr;
  Window owned{0, endless_ms};  // the target's samples that belong to it, including failed scrapes
  Window seen{};
  std::optional<double> start_seconds{};
  std::string id{};
  std::string cluster{};
  std::size_t node = 0;

  [[nodiscard]] std::string label(std::string_view name) const { return label_in(target->labels, name); }
};

struct UnifiedNode {
  const ScrapedProcess* latest = nullptr;
  std::string id{};
  Settings labels{};
};

bool known_to_differ(std::string_view one, std::string_view other) { return !one.empty() && !other.empty() && one != other; }

std::string qualified_pod(const Settings& labels) {
  const std::string pod = target_label(labels, TargetLabel::pod);
  return pod.empty() ? pod : target_label(labels, TargetLabel::pod_namespace) + "/" + pod;
}

std::string exported_label(const Series& series, const std::string& name) {
  const std::string_view original = series.label("exported_" + name);
  return std::string{original.empty() ? series.label(name) : original};
}

// ZooKeeper servers have ids of their own.
std::string exported_node_id(const Series& info) {
  const std::string id = exported_label(info, "node_id");
  return id.empty() ? exported_label(info, "id") : info.label("roles") == "zookeeper" ? "zookeeper-" + id : id;
}

// A broker that was added while another is down does not have that one's replicas.
bool hold_same_replicas(const ScrapedProcess& one, const ScrapedProcess& other) {
  std::map<std::pair<std::string_view, std::string_view>, std::size_t> holders;
  for (const ScrapedProcess* process : {&one, &other}) {
    for (const Series* log : process->target->logs) {
      if (log->max(process->seen)) ++holders[{log->label("topic"), log->label("partition")}];
    }
  }
  return 5 * std::ranges::count_if(holders, [](const auto& entry) { return entry.second > 1; }) >= 4 * std::ssize(holders);
}

// Reasons to take a process for a known node, weakest first.
enum class NodeMatch : std::uint8_t { none, succession, address, name };

NodeMatch match_node(const UnifiedNode& node, const ScrapedProcess& next) {
  const ScrapedProcess& last = *node.latest;
  if (known_to_differ(node.id, next.id) || known_to_differ(last.cluster, next.cluster)) return NodeMatch::none;
  const std::string& pod = next.target->pod;
  const bool has_name = (!next.id.empty() && next.id == node.id) || (!pod.empty() && pod == last.target->pod);
  if (!has_name && known_to_differ(pod, last.target->pod)) return NodeMatch::none;
  const bool has_address = last.label("instance") == next.label("instance");
  if (next.seen.from_ms <= last.seen.to_ms) {
    const bool is_duplicate = last.start_seconds && next.start_seconds
                                  ? last.start_seconds == next.start_seconds && (has_name || has_address)
                                  : has_address;
    return is_duplicate ? NodeMatch::name : NodeMatch::none;
  }
  if (has_name) return NodeMatch::name;
  if (has_address) return NodeMatch::address;
  // A process that ran at the same time is another node, whose first scrape was late.
  const bool ran_before = next.start_seconds && *next.start_seconds * 1000 < static_cast<double>(last.seen.to_ms);
  return !ran_before && last.label("job") == next.label("job") && hold_same_replicas(last, next) ? NodeMatch::succession
                                                                                                 : NodeMatch::none;
}

class NodeUnifier {
 public:
  NodeUnifier(const RawMetrics& raw, const NodeIds& inferred) {
    for (const SeriesSet* set : {&raw.squall, &raw.jmx}) find_targets(*set);
    for (const Series* up : raw.scrapes.select("up")) {
      if (NodeTarget* target = target_of(*up)) target->up.push_back(up);
    }
    for (auto& [instance, target] : targets_) {
      const auto id = inferred.find(instance);
      find_processes(target, id == inferred.end() ? target_label(target.labels, TargetLabel::node_id)
                                                  : std::to_string(id->second.value()));
    }
    find_nodes();
    name_nodes();
  }

  [[nodiscard]] const NodeTargets& names() const { return names_; }

  [[nodiscard]] bool changes_labels() const {
    return has_exported_labels_ || std::ranges::any_of(processes_, [this](const ScrapedProcess& process) {
             return process.target->labels != nodes_[process.node].labels;
           });
  }

  [[nodiscard]] SeriesSet relabelled(const SeriesSet& set) {
    SeriesSet result;
    for (const std::string_view name : set.names()) {
      std::map<Series*, std::vector<Piece>> pieces;  // each is filled independently of the others
      for (const Series* series : set.select(name)) {
        const NodeTarget* target = target_of(*series);
        if (target == nullptr) {
          copy_series(*series, result, name);
          continue;
        }
        for (const ScrapedProcess* process : target->processes) {
          pieces[&series_with(result, name, unified_labels(*series, *process))].push_back({series, process});
        }
      }
      for (auto& [into, parts] : pieces) {
        for (const Sample& sample : joined(parts, name == "up")) into->append(sample.time_ms, sample.value);
      }
    }
    return result;
  }

 private:
  using Piece = std::pair<const Series*, const ScrapedProcess*>;

  // Returns the target that has the most labels, all of which the series has too; otherwise any of its instance and job.
  [[nodiscard]] NodeTarget* target_of(const Series& series) {
    NodeTarget* best = nullptr;
    std::size_t best_count = 0;
    for (auto [entry, end] = targets_.equal_range(series.label("instance")); entry != end; ++entry) {
      const Settings& labels = entry->second.labels;
      if (known_to_differ(label_in(labels, "job"), series.label("job"))) continue;
      const bool has_all = std::ranges::all_of(labels, [&](const auto& one) { return series.label(one.first) == one.second; });
      if (!has_all && known_to_differ(entry->second.pod, qualified_pod(labels_of(series)))) continue;
      const std::size_t count = has_all ? labels.size() + 1 : 1;
      if (count <= best_count) continue;
      best = &entry->second;
      best_count = count;
    }
    return best;
  }

  NodeTarget& add_target(const Series& series, const Settings& labels) {
    return targets_
        .emplace(series.label("instance"), NodeTarget{.labels = labels, .pod = qualified_pod(labels), .pulse = &series})
        ->second;
  }

  void find_targets(const SeriesSet& set) {
    // These have no labels of their own.
    for (const std::string_view name :
         {"squall_node_start_time_seconds", "kafka.server.replicamanager.partitioncount",
          "kafka.server.replicamanager.underreplicatedpartitions", "kafka.controller.kafkacontroller.activecontrollercount"}) {
      for (const Series* series : set.select(name)) {
        const NodeTarget* known = target_of(*series);
        if (known == nullptr || known->labels != labels_of(*series)) add_target(*series, labels_of(*series));
      }
    }
    for (const std::string_view name : set.names()) {
      for (const Series* series : set.select(name)) {
        NodeTarget* target = target_of(*series);
        if (target == nullptr && (name.starts_with("squall_") || name.starts_with("kafka."))) {
          target = &add_target(
              *series, {{"instance", std::string{series->label("instance")}}, {"job", std::string{series->label("job")}}});
        }
        if (target != nullptr) describe_target(*target, name, *series);
      }
    }
  }

  void describe_target(NodeTarget& target, std::string_view name, const Series& series) {
    if (series.size() > target.pulse->size()) target.pulse = &series;
    if (name == "squall_node_start_time_seconds" || name == "process.start_time_seconds") target.start_time = &series;
    if (name == "squall_node_info" || name == "kafka.server.app_info.start_time_ms") target.id_series.push_back(&series);
    if (name == "kafka.log.log.logendoffset" || name == "squall_partition_log_end_offset") target.logs.push_back(&series);
    for (const StoredLabel& label : series.labels()) has_exported_labels_ |= label.name->starts_with("exported_");
  }

  void find_processes(NodeTarget& target, const std::string& default_id) {
    target.interval_ms = scrape_interval_ms(*target.pulse);
    const TimeMs jitter_ms = target.interval_ms / 3;
    ScrapedProcess* process = nullptr;
    for (const Sample& scrape : target.pulse->samples()) {
      const Window around{scrape.time_ms - jitter_ms, scrape.time_ms + jitter_ms};
      const std::optional<double> start = target.start_time == nullptr ? std::nullopt : target.start_time->max(around);
      const auto info = std::ranges::find_if(target.id_series, [&](const Series* one) { return one->max(around).has_value(); });
      const std::string id = info == target.id_series.end() ? "" : exported_node_id(**info);
      if (process == nullptr || known_to_differ(id, process->id) ||
          (start && process->start_seconds && std::abs(*start - *process->start_seconds) > 1)) {
        if (process != nullptr) process->owned.to_ms = around.from_ms - 1;
        processes_.push_back(
            {.target = &target, .owned = {process == nullptr ? 0 : around.from_ms, endless_ms}, .seen = {scrape.time_ms, 0}});
        process = target.processes.emplace_back(&processes_.back());
      }
      process->seen.to_ms = scrape.time_ms;
      if (start) process->start_seconds = start;
      if (id.empty()) continue;
      process->id = id;
      process->cluster = exported_label(**info, "cluster_id");
    }
    for (ScrapedProcess* one : target.processes) {
      if (one->id.empty()) one->id = default_id;
    }
  }

  void find_nodes() {
    std::vector<ScrapedProcess*> by_start;
    for (ScrapedProcess& process : processes_) by_start.push_back(&process);
    stable_sort_by(by_start, [](const ScrapedProcess* one) { return one->seen.from_ms; });
    for (ScrapedProcess* process : by_start) {
      std::vector<NodeMatch> matches;
      for (const UnifiedNode& node : nodes_) matches.push_back(match_node(node, *process));
      const auto best = std::ranges::max_element(matches);
      const bool is_new = best == matches.end() || *best == NodeMatch::none ||
                          (*best == NodeMatch::succession && std::ranges::count(matches, *best) > 1);
      process->node = is_new ? nodes_.size() : static_cast<std::size_t>(best - matches.begin());
      if (is_new) nodes_.push_back({.latest = process});
      UnifiedNode& node = nodes_[process->node];
      if (process->seen.to_ms > node.latest->seen.to_ms) node.latest = process;
      if (node.id.empty()) node.id = process->id;
    }
  }

  // An address names the node that had it last.
  void name_nodes() {
    std::vector<UnifiedNode*> by_end;
    for (UnifiedNode& node : nodes_) by_end.push_back(&node);
    stable_sort_by(by_end, [](const UnifiedNode* one) { return one->latest->seen.to_ms; }, std::greater{});
    for (UnifiedNode* node : by_end) {
      node->labels = node->latest->target->labels;
      std::string& name = node->labels["instance"];
      for (std::size_t n = 2; names_.contains(name); ++n) name = node->latest->label("instance") + "#" + std::to_string(n);
      names_[name] = node->labels;
    }
  }

  [[nodiscard]] Settings unified_labels(const Series& series, const ScrapedProcess& process) const {
    constexpr std::string_view renamed = "exported_";
    Settings labels = nodes_[process.node].labels;
    for (const StoredLabel& label : series.labels()) {
      if (label.name->starts_with(renamed)) {
        labels[label.name->substr(renamed.size())] = *label.value;
      } else if (process.label(*label.name) != *label.value) {
        labels[*label.name] = *label.value;
      }
    }
    return labels;
  }

  // Whether a failed scrape says nothing about the node, because it has moved or another scraper reaches it.
  [[nodiscard]] bool is_scraped_elsewhere(const ScrapedProcess& process, TimeMs time_ms) const {
    return std::ranges::any_of(processes_, [&](const ScrapedProcess& other) {
      if (other.node != process.node || other.target == process.target || other.seen.from_ms > time_ms) return false;
      if (other.seen.from_ms > process.seen.to_ms && time_ms <= other.seen.to_ms + other.target->interval_ms) return true;
      return time_ms <= other.seen.to_ms + other.target->interval_ms &&
             std::ranges::any_of(other.target->up, [time_ms](const Series* up) { return up->at(time_ms) == 1.0; });
    });
  }

  [[nodiscard]] std::vector<Sample> joined(std::vector<Piece>& parts, bool is_up) const {
    stable_sort_by(parts, [](const Piece& one) { return one.second->target->pulse->size(); }, std::greater{});
    const TimeMs interval_ms = parts.front().second->target->interval_ms;
    std::vector<Sample> samples;
    std::vector<Sample> failures;
    for (const auto& [series, process] : parts) {
      std::vector<Sample> own;
      std::vector<Sample> own_failures;
      for (const Sample& sample : series->samples(process->owned)) {
        if (!is_up || sample.value != 0) {
          own.push_back(sample);
        } else if (!is_scraped_elsewhere(*process, sample.time_ms)) {
          own_failures.push_back(sample);
        }
      }
      fill_sample_gaps(samples, own, interval_ms);
      fill_sample_gaps(failures, own_failures, interval_ms);
    }
    fill_sample_gaps(samples, failures, interval_ms);
    return samples;
  }

  std::multimap<std::string, NodeTarget, std::less<>> targets_;  // by instance
  std::deque<ScrapedProcess> processes_;
  std::vector<UnifiedNode> nodes_;
  NodeTargets names_;
  bool has_exported_labels_ = false;
};

}  // namespace

NodeTargets unify_nodes(RawMetrics& raw, const NodeIds& inferred) {
  NodeUnifier unifier{raw, inferred};
  if (unifier.changes_labels()) {
    // The unifier points into the old sets.
    SeriesSet squall = unifier.relabelled(raw.squall);
    SeriesSet jmx = unifier.relabelled(raw.jmx);
    raw.scrapes = unifier.relabelled(raw.scrapes);
    raw.squall = std::move(squall);
    raw.jmx = std::move(jmx);
  }
  return unifier.names();
}

}  // namespace squall::doctor

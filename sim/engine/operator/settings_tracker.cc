#include "sim/engine/operator/settings_tracker.h"

#include <algorithm>

#include "broker/config/config_keys.h"
#include "raft/metadata/metadata_image.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view min_isr_setting = "min.insync.replicas";
constexpr std::string_view unclean_setting = "unclean.leader.election.enable";

bool is_flush_setting(std::string_view key) { return key.starts_with("flush.") || key.starts_with("log.flush."); }

void set_in_plan(Cluster& cluster, const std::string& topic, const std::string& key, std::string value) {
  DrawnConfig& config =
      topic.empty() ? cluster.plan.broker_config : std::ranges::find(cluster.plan.topics, topic, &TopicPlan::name)->config;
  std::erase_if(config, [&](const auto& entry) { return entry.first == key; });
  config.emplace_back(key, std::move(value));
  cluster.serve_check.reset();  // both cache the min ISR
  cluster.served.reset();
}

// An unclean election that was decided before a change may reach its leader only after it.
bool all_leaders_have_begun(const Cluster& cluster, const std::string& topic) {
  const auto plan = std::ranges::find(cluster.plan.topics, topic, &TopicPlan::name);
  std::int32_t begun = 0;
  for (std::int32_t index = 0; index < plan->partitions; ++index) {
    const auto partition = cluster.view().partition(topic, index);
    // A recovering partition without a leader waits for the replica that an unclean election chose.
    if (partition && partition->leader == no_node && !partition->recovering) ++begun;
  }
  for (const ServerNode& server : cluster.servers) {
    const ServerInspector* process = cluster.inspect(server);
    if (process == nullptr) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (!replica.leads || replica.topic != topic || replica.partition >= plan->partitions) continue;
      const auto partition = cluster.view().partition(topic, replica.partition);
      if (partition && partition->leader == server.plan->id && partition->leader_epoch == replica.leader_epoch) ++begun;
    }
  }
  return begun == plan->partitions;
}

bool has_propagated(const Cluster& cluster, const std::string& topic, const std::string& key, const std::string& value) {
  if (key == unclean_setting && !topic.empty() && !all_leaders_have_begun(cluster, topic)) return false;
  return std::ranges::all_of(cluster.servers, [&](const ServerNode& server) {
    const ServerInspector* process = cluster.inspect(server);
    if (process == nullptr || !cluster.target.has_process(server.node)) return true;
    const auto image = process->image();
    if (image == nullptr) return false;
    const auto& values = image->config_of(topic.empty() ? raft::ConfigResource::broker : raft::ConfigResource::topic, topic);
    const auto found = values.find(key);
    return found != values.end() && found->second == value;
  });
}

}  // namespace

bool enables_unclean_election(const ConfigEntries::value_type& setting) {
  return setting.first == unclean_setting && broker::parse_boolean(setting.second.to_string()).value_or(false);
}

SettingsTracker::Change SettingsTracker::begin(const StepSpec& step) {
  const Change change{&step, ++changes_};
  for (const auto& setting : step.config) {
    const auto& [key, value] = setting;
    for (const auto& observer : cluster_.setting_observers) observer(step.topic, key);
    if (enables_unclean_election(setting)) {
      set_in_plan(cluster_, step.topic, key, "true");
      pending_.erase({step.topic, key});
      continue;
    }
    // Restarting the brokers does not turn unclean elections off on dedicated controllers.
    const bool disables_unclean = key == unclean_setting && !step.topic.empty();
    if (disables_unclean || key == min_isr_setting || is_flush_setting(key)) pending_[{step.topic, key}] = change.number;
    if (key != min_isr_setting) continue;
    const std::string before = cluster_.plan.topic_value(step.topic, key, key).value_or("1");
    if (broker::parse_integer(value.to_string()) > broker::parse_integer(before))
      set_in_plan(cluster_, step.topic, key, value.to_string());
  }
  update_flush_policy(step);
  return change;
}

bool SettingsTracker::is_pending(Change change, const std::string& setting) const {
  const auto found = pending_.find({change.step->topic, setting});
  return found != pending_.end() && found->second == change.number;
}

void SettingsTracker::commit(Change change) {
  for (const auto& [key, value] : change.step->config) {
    if (!is_pending(change, key)) continue;
    pending_.erase({change.step->topic, key});
    set_in_plan(cluster_, change.step->topic, key, value.to_string());
  }
  update_flush_policy(*change.step);
}

void SettingsTracker::commit_when_propagated(Change change) {
  cluster_.target.after(std::chrono::milliseconds{100}, [this, change] {
    const bool propagated = std::ranges::all_of(change.step->config, [&](const auto& setting) {
      return !is_pending(change, setting.first) ||
             has_propagated(cluster_, change.step->topic, setting.first, setting.second.to_string());
    });
    propagated ? commit(change) : commit_when_propagated(change);
  });
}

// A new policy flushes older records only with the next append.
void SettingsTracker::update_flush_policy(const StepSpec& step) const {
  if (std::ranges::none_of(step.config, is_flush_setting, &ConfigEntries::value_type::first)) return;
  std::map<std::pair<std::string, std::int32_t>, std::int64_t> log_ends;
  for (const ServerNode& server : cluster_.servers) {
    const ServerInspector* process = cluster_.inspect(server);
    if (process == nullptr || !server.serving) continue;
    for (const auto& replica : process->replicas()) {
      std::int64_t& end = log_ends[{replica.topic, replica.partition}];
      end = std::max(end, replica.log_end.value());
    }
  }
  for (PartitionId id = 0; id < model_.history.size(); ++id) {
    const PartitionHistory& history = model_.history.partition(id);
    const auto covers = [&](const std::string& topic) { return topic.empty() || topic == history.topic(); };
    if (!covers(step.topic)) continue;
    const bool changing = std::ranges::any_of(
        pending_, [&](const auto& one) { return covers(one.first.first) && is_flush_setting(one.first.second); });
    const std::int64_t end = std::max(history.end(), log_ends[{history.topic(), history.partition()}]);
    model_.atlas.flush_policy_applies_from(history, changing ? INT64_MAX : end);
  }
}

}  // namespace squall::scenarios

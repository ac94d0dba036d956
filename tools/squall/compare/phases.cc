#include "tools/squall/compare/phases.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/log/topic_partition.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"

namespace squall::scenarios {
namespace {

using runtime::EventName;

// What a pause or a restart leads to shows within this after its end, and one thing after the other.
constexpr Duration aftermath = std::chrono::seconds{5};

Offset offset_in(const sim::ProductEvent& event, std::string_view key) { return Offset{event.number(key).value_or(-1)}; }

}  // namespace

void FailoverWatch::event(const sim::ProductEvent& event) {
  switch (event.name) {
    case EventName::quorum_role_changed: return role_changed(event);
    case EventName::zab_role_changed: return ensemble_changed(event);
    case EventName::session_expired:
      if (begun_ && !loaded_) noticed_ = event.at;
      return;
    case EventName::controller_elected: return controller_elected(event);
    case EventName::controller_phase:
      if (event.text("phase") == "loaded" && begun_ && !loaded_) loaded_ = event.at;
      return;
    case EventName::records_appended: return metadata_written(event);
    case EventName::metadata_replayed: return metadata_replayed(event);
    case EventName::leader_elected: return partition_led(event);
    case EventName::records_acknowledged: return acknowledged(event);
    default: return;
  }
}

void FailoverWatch::struck(const std::vector<std::string>& nodes, Instant at, std::optional<Instant> goes_on) {
  const auto is_struck = [&](std::string_view node) { return std::ranges::find(nodes, node) != nodes.end(); };
  begun_ = at;
  goes_on_ = goes_on;
  struck_controller_ = is_struck(controller_);
  struck_quorum_leader_ = is_struck(quorum_leader_);
  leaders_.for_each([&](const std::string& topic, PartitionIndex partition, const std::string& leader) {
    if (is_struck(leader)) leaderless_.insert(log::directory_name({topic, partition}));
  });
}

void FailoverWatch::role_changed(const sim::ProductEvent& event) {
  const std::string_view role = event.text("role").value_or("");
  if (role == "leader") {
    quorum_leader_ = event.node_name;
    // What was not committed by now may be written once more, as something else.
    const Offset safe = committed_.empty() ? Offset{0} : committed_.back().end;
    std::erase_if(written_, [&](const Written& one) { return one.end > safe; });
  }
  if (!begun_ || loaded_) return;
  if (role == "leader") elected_ = event.at;
  if ((role == "prospective" || role == "candidate") && !noticed_) noticed_ = event.at;
}

void FailoverWatch::ensemble_changed(const sim::ProductEvent& event) {
  const std::string_view role = event.text("role").value_or("");
  const bool leads = role == "leading" && event.number("serves") == 1;
  if (leads) quorum_leader_ = event.node_name;
  if (!struck_quorum_leader_ || loaded_) return;
  if (leads) elected_ = event.at;
  if (role == "looking" && !noticed_) noticed_ = event.at;
}

// By then a controller of KRaft has read everything; one in ZooKeeper mode begins to.
void FailoverWatch::controller_elected(const sim::ProductEvent& event) {
  controller_ = event.node_name;
  if (!begun_ || loaded_) return;
  (plane_ == ControlPlane::kraft ? loaded_ : elected_) = event.at;
}

void FailoverWatch::metadata_written(const sim::ProductEvent& event) {
  if (event.text("partition") != raft::metadata_log_name) return;
  const Offset end = offset_in(event, "last") + 1;
  if (written_.empty() || end > written_.back().end) written_.push_back({end, event.at});
}

void FailoverWatch::metadata_replayed(const sim::ProductEvent& event) {
  const Offset end = offset_in(event, "end");
  replayed_.insert_or_assign(std::string{event.node_name}, end);
  if (committed_.empty() || end > committed_.back().end) committed_.push_back({end, event.at});
}

void FailoverWatch::partition_led(const sim::ProductEvent& event) {
  const std::string partition{event.text("partition").value_or("")};
  const auto name = log::parse_directory_name(partition);
  if (!name) return;
  leaders_.set(name->topic, name->partition, std::string{event.node_name});
  if (!begun_ || leaderless_.erase(partition) == 0) return;
  taken_over_.insert(partition);
  led_ = event.at;
  if (plane_ == ControlPlane::zookeeper) {
    // The controller tells brokers what stands in the znodes.
    if (!decided_) decided_ = event.at;
    chosen_ = noticed_;
    return;
  }
  // It leads by the last metadata that it has replayed.
  const auto replayed = replayed_.find(event.node_name);
  if (replayed == replayed_.end()) return;
  const auto when = [&](const std::vector<Written>& log) -> std::optional<Instant> {
    const auto found = std::ranges::lower_bound(log, replayed->second, {}, &Written::end);
    return found == log.end() ? std::nullopt : std::optional{found->at};
  };
  if (!chosen_) chosen_ = when(written_);
  decided_ = std::max(decided_, when(committed_));
}

void FailoverWatch::acknowledged(const sim::ProductEvent& event) {
  if (!begun_ || acknowledged_) return;
  const std::string partition = fmt::format("{}-{}", event.text("topic").value_or(""), event.number("partition").value_or(-1));
  // An answer from before the fault may still have been under way.
  const bool led_as_before = goes_on_ && event.at > *goes_on_ && leaderless_.contains(partition);
  if (taken_over_.contains(partition) || led_as_before) acknowledged_ = event.at;
}

bool FailoverWatch::is_over(Instant now) const {
  if (!begun_) return false;
  const bool is_written_to = acknowledged_ || (leaderless_.empty() && taken_over_.empty());
  const bool has_passed = goes_on_ && now > *std::max({goes_on_, loaded_, led_, acknowledged_}) + aftermath;
  const bool is_led = (loaded_ || !struck_controller_) && (elected_ || !struck_quorum_leader_);
  return is_written_to && (has_passed || (leaderless_.empty() && is_led));
}

Failover FailoverWatch::measured() const {
  Failover failover{.controller_replaced = loaded_.has_value()};
  if (!begun_) return failover;
  Instant last = *begun_;
  const auto add = [&](FailoverPhase phase, std::optional<Instant> until) {
    if (!until || *until <= last) return;
    failover.phases[static_cast<std::size_t>(phase)] += *until - last;
    last = *until;
  };
  if (loaded_ || struck_quorum_leader_) {
    add(FailoverPhase::detect, noticed_);
    add(FailoverPhase::elect, elected_);
    add(FailoverPhase::load, loaded_);
  }
  add(FailoverPhase::detect, chosen_);
  add(FailoverPhase::decide, decided_);
  add(FailoverPhase::propagate, led_);
  add(FailoverPhase::acknowledge, acknowledged_);
  return failover;
}

}  // namespace squall::scenarios

// Before the first term: until every broker can be told by the quorum. What is read for that is read once, not with every
// image.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "broker/zk_mode/migration/migration.h"
#include "broker/zk_mode/migration/migration_znodes.h"

namespace squall::broker {

// Later /controller is the quorum's already, and brokers may be gone.
void Migration::await_brokers() {
  if (has_migrated(*image_)) return claim();
  read_brokers();
  work_.then([this] {
    if (brokers_.empty()) return;
    std::set<NodeId> absent;
    for (const auto& [id, broker] : brokers_) {
      if (!image_->is_active(id)) absent.insert(id);
    }
    if (!absent.empty()) return claim_unless_absent(absent);
    if (std::exchange(topics_are_news_, false)) read_hosts();
    // One that has replicas and is down may come back without knowing of the quorum: nobody would tell it anything.
    work_.then([this] {
      std::set<NodeId> unknown = hosts_;
      std::erase_if(unknown, [this](NodeId id) { return image_->brokers.contains(id); });
      claim_unless_absent(unknown);
    });
  });
}

void Migration::read_hosts() {
  list(zookeeper::topics_path, true, [this](Names names) { read_topics(std::move(names)); });
  work_.then([this] {
    hosts_.clear();
    static_cast<void>(cluster_.partitions_where([this](zookeeper::PartitionRef, const zookeeper::Partition& partition) {
      hosts_.insert(partition.assignment.replicas.begin(), partition.assignment.replicas.end());
      return false;
    }));
    cluster_ = {};
    configs_.clear();
  });
}

void Migration::claim_unless_absent(const std::set<NodeId>& absent) {
  if (absent.empty()) return claim();
  if (!std::ranges::all_of(absent, [this](NodeId id) { return image_->brokers.contains(id); })) return report_absent(absent);
  // An earlier term may have claimed /controller and ended before the copy. No broker can be the controller then, and a broker
  // that restarts stays fenced until a controller sends it its partitions, so waiting for it would deadlock.
  ask(zookeeper::GetDataRequest{.path = std::string{zookeeper::controller_path}},
      [this, absent](zookeeper::ErrorCode, zookeeper::ZnodeResponse& response) {
        const auto* const holder = std::get_if<zookeeper::GetDataResponse>(&response);
        if (holder != nullptr && quorum_epoch_of(holder->data.value_or(ByteBuffer{}))) return claim();
        report_absent(absent);
      });
}

void Migration::report_absent(const std::set<NodeId>& absent) {
  if (absent_ == absent) return;
  absent_ = absent;
  effects_.phases.push_back({.name = "waits",
                             .epoch = zookeeper::ControllerEpoch{-1},
                             .partitions = 0,
                             .why = fmt::format("for brokers to start with zookeeper.metadata.migration.enable and "
                                                "controller.quorum.voters: {}",
                                                fmt::join(absent, ", "))});
}

}  // namespace squall::broker

#include "broker/replication/replica_opener.h"

#include <algorithm>
#include <utility>

#include "core/log/log_manager.h"

namespace squall::broker {
namespace {

// New metadata waits while this many replicas get their roles.
constexpr std::size_t replicas_opened_at_once = 64;

}  // namespace

ReplicaOpener::ReplicaOpener(runtime::World& world, PartitionTable& table, WithTable with_table)
    : table_{table},
      with_table_{std::move(with_table)},
      demanded_{runtime::start_task(world, "replica-opener", [this] { open_demanded(); })},
      remaining_{runtime::start_task(world, "replica-opener", [this] { open_remaining(); })} {}

void ReplicaOpener::stop() {
  table_.closed().stop();
  (void)demanded_.join();
  (void)remaining_.join();
}

void ReplicaOpener::open_demanded() {
  while (!table_.closed().is_stopped() && !table_.closed().empty()) open(table_.closed().next_demands(replicas_opened_at_once));
}

void ReplicaOpener::open_remaining() {
  const auto open_all = [this](const std::vector<log::TopicPartition>& names) {
    for (std::size_t first = 0; first < names.size() && !table_.closed().is_stopped(); first += replicas_opened_at_once) {
      open(std::span{names}.subspan(first, std::min(replicas_opened_at_once, names.size() - first)));
    }
  };
  open_all(table_.logs().unopened_logs());
  open_all(table_.closed().all());  // retention may have opened their logs first
}

void ReplicaOpener::open(std::span<const log::TopicPartition> names) {
  if (names.empty()) return;
  table_.logs().open_logs(names);
  with_table_([&] {
    table_.open_closed(names);
    return true;
  });
}

}  // namespace squall::broker

#include "harness/features/groups/member_events.h"

#include <fmt/format.h>

#include <string>

#include "runtime/events.h"

namespace squall::scenarios {
namespace {

// "orders/0,orders/1"
std::string event_partition_list(std::span<const client::TopicPartition> partitions) {
  std::string list;
  for (const client::TopicPartition& one : partitions) {
    list += fmt::format("{}{}/{}", list.empty() ? "" : ",", one.topic, one.partition.value());
  }
  return list;
}

}  // namespace

void emit_assigned(runtime::World& world, std::string_view group, std::int32_t generation,
                   std::span<const client::TopicPartition> partitions) {
  if (partitions.empty()) return;
  const std::string list = event_partition_list(partitions);
  world.emit(runtime::EventName::partitions_assigned,
             {{"group", group}, {"generation", std::int64_t{generation}}, {"partitions", std::string_view{list}}});
}

void emit_revoked(runtime::World& world, std::string_view group, std::span<const client::TopicPartition> partitions,
                  bool lost) {
  if (partitions.empty()) return;
  const std::string list = event_partition_list(partitions);
  world.emit(runtime::EventName::partitions_revoked,
             {{"group", group}, {"partitions", std::string_view{list}}, {"lost", std::int64_t{lost ? 1 : 0}}});
}

void emit_committed(runtime::World& world, std::string_view group, std::int32_t generation,
                    std::span<const client::GroupOffset> offsets) {
  for (const client::GroupOffset& one : offsets) {
    world.emit(runtime::EventName::offset_committed, {{"group", group},
                                                      {"generation", std::int64_t{generation}},
                                                      {"topic", std::string_view{one.partition.topic}},
                                                      {"partition", std::int64_t{one.partition.partition.value()}},
                                                      {"offset", one.offset.value()}});
  }
}

}  // namespace squall::scenarios

// The broker settings of share groups and of their coordinator. group_keys.cc has the settings of one group.
#pragma once

#include <array>
#include <span>

#include "broker/config/key_effect.h"
#include "broker/config/key_rows.h"

namespace squall::broker {

// A controller needs the bounds too, to validate the settings of a group.
[[nodiscard]] inline std::span<const ConfigKey> share_config_keys() {
  using namespace key_rows;
  static constexpr std::array table{
      number("group.share.session.timeout.ms", int32, "45000", 1, int_max,
             "Session timeout of a share group's members, in ms."),
      number("group.share.min.session.timeout.ms", int32, "45000", 1, int_max,
             "Lower bound of a group's `share.session.timeout.ms`."),
      number("group.share.max.session.timeout.ms", int32, "60000", 1, int_max,
             "Upper bound of a group's `share.session.timeout.ms`."),
      number("group.share.heartbeat.interval.ms", int32, "5000", 1, int_max,
             "Heartbeat interval of a share group's members, in ms."),
      number("group.share.min.heartbeat.interval.ms", int32, "5000", 1, int_max,
             "Lower bound of a group's `share.heartbeat.interval.ms`."),
      number("group.share.max.heartbeat.interval.ms", int32, "15000", 1, int_max,
             "Upper bound of a group's `share.heartbeat.interval.ms`."),
      only(on_kraft_broker, number("group.share.record.lock.duration.ms", int32, "30000", 1000, 3'600'000,
                                   "How long a member may hold a record before it is delivered again, in ms.")),
      number("group.share.min.record.lock.duration.ms", int32, "15000", 1000, 30'000,
             "Lower bound of a group's `share.record.lock.duration.ms`."),
      number("group.share.max.record.lock.duration.ms", int32, "60000", 30'000, 3'600'000,
             "Upper bound of a group's `share.record.lock.duration.ms`."),
      only(on_kraft_broker, number("group.share.delivery.count.limit", int32, "5", 2, 10,
                                   "Deliveries after which a share group gives up a record.")),
      number("group.share.min.delivery.count.limit", int32, "2", 2, 5,
             "Lower bound of a group's `share.delivery.count.limit`."),
      number("group.share.max.delivery.count.limit", int32, "10", 5, 25,
             "Upper bound of a group's `share.delivery.count.limit`."),
      only(on_kraft_broker,
           number("group.share.partition.max.record.locks", int32, "2000", 100, 10'000,
                  "How far a share group may read beyond a partition's oldest unfinished record, in offsets.")),
      number("group.share.min.partition.max.record.locks", int32, "100", 100, 2000,
             "Lower bound of a group's `share.partition.max.record.locks`."),
      number("group.share.max.partition.max.record.locks", int32, "4000", 2000, 10'000,
             "Upper bound of a group's `share.partition.max.record.locks`."),
      only(on_kraft_broker, number("group.share.max.size", int32, "200", 1, 1000, "Maximum members of a share group.")),
      only(on_kraft_broker,
           number("group.share.max.share.sessions", int32, "2000", 1, int_max, "Maximum share sessions on one broker.")),
      only(on_kraft_broker, number("group.share.initialize.retry.interval.ms", int32, "30000", 1, int_max,
                                   "Interval at which a share group checks that each of its partitions has a state, in ms.")),
      only(on_kraft_broker, number("share.coordinator.state.topic.num.partitions", int32, "50", 1, int_max,
                                   "Partitions of `__share_group_state`.")),
      only(on_kraft_broker, number("share.coordinator.state.topic.replication.factor", int16, "3", 1, 32767,
                                   "Its replication factor. Only the default is lowered to the number of brokers.")),
      only(on_kraft_broker, number("share.coordinator.state.topic.min.isr", int16, "2", 1, 32767,
                                   "Its `min.insync.replicas`, at most its replication factor.")),
      only(on_kraft_broker,
           number("share.coordinator.state.topic.segment.bytes", int32, "104857600", 1, int_max, "Its `segment.bytes`.")),
      only(on_kraft_broker, number("share.coordinator.state.topic.compression.codec", int32, "0", 0, 4,
                                   "Its codec: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd).")),
      only(on_kraft_broker, number("share.coordinator.state.topic.prune.interval.ms", int32, "300000", 1, int_max,
                                   "Interval at which its obsolete records are deleted, in ms.")),
      only(on_kraft_broker, number("share.coordinator.snapshot.update.records.per.snapshot", int32, "500", 0, 500,
                                   "Updates of a share partition after which its whole state is written.")),
      only(on_kraft_broker, number("share.coordinator.write.timeout.ms", int32, "5000", 1, int_max,
                                   "How long an acknowledgement waits until it is stored, in ms.")),
      only(on_kraft_broker, flag("errors.deadletterqueue.auto.create.topics.enable", "false",
                                 "Whether a missing dead-letter topic is created.")),
      only(on_kraft_broker,
           text("errors.deadletterqueue.topic.name.prefix", "dlq.", "The prefix that a dead-letter topic's name must have.")),
  };
  return table;
}

}  // namespace squall::broker

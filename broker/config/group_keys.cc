// The dynamic settings of a group, in the order in which Kafka describes them. Those without effect have the ranges of Kafka's
// default broker settings; see passive_keys.h.
#include <algorithm>

#include "broker/config/config_keys.h"
#include "broker/config/key_effect.h"

namespace squall::broker {
namespace group_keys {
namespace {

using Default = std::optional<std::string_view>;

constexpr TopicConfigKey timer(std::string_view name, std::string_view broker_key, Default fallback, std::string_view doc) {
  return {{name, ConfigType::int32, fallback, 1, INT32_MAX, {}, doc}, {{{broker_key}}}};
}
constexpr TopicConfigKey stored_number(std::string_view name, Default fallback, std::int64_t min, std::int64_t max) {
  return {
      no_effect({name, max > INT32_MAX ? ConfigType::int64 : ConfigType::int32, fallback, min, max, {}, "Stored; no effect."}),
      {}};
}
constexpr TopicConfigKey stored(std::string_view name, ConfigType type, Default fallback, std::string_view choices = {}) {
  return {no_effect({.name = name, .type = type, .default_value = fallback, .choices = choices, .doc = "Stored; no effect."}),
          {}};
}

constexpr TopicConfigKey of_share_group(std::string_view name, ConfigType type, std::string_view fallback,
                                        std::string_view choices, std::string_view doc) {
  return {{.name = name, .type = type, .default_value = fallback, .choices = choices, .doc = doc}, {}};
}

constexpr std::array table{
    timer("consumer.session.timeout.ms", "group.consumer.session.timeout.ms", "45000",
          "Session timeout of the consumer protocol, in ms."),
    stored("streams.assignor.name", ConfigType::string, "sticky", "sticky"),
    stored_number("consumer.assignment.interval.ms", "1000", 0, 15'000),
    of_share_group("errors.deadletterqueue.copy.record.enable", ConfigType::boolean, "false", "",
                   "Whether a dead letter has the key and the value of its record."),
    of_share_group("share.auto.offset.reset", ConfigType::string, "latest", "",
                   "Where a share group starts: earliest, latest or by_duration:PT1H."),
    stored("streams.rack.aware.assignment.tags", ConfigType::list, ""),
    of_share_group("share.renew.acknowledge.enable", ConfigType::boolean, "true", "", "Whether members may renew their locks."),
    stored_number("streams.initial.rebalance.delay.ms", "3000", 0, INT32_MAX),
    timer("share.session.timeout.ms", "group.share.session.timeout.ms", "45000", "Session timeout of a share group, in ms."),
    stored_number("streams.assignment.interval.ms", "1000", 0, 15'000),
    timer("share.heartbeat.interval.ms", "group.share.heartbeat.interval.ms", "5000",
          "Heartbeat interval of a share group, in ms."),
    stored_number("streams.heartbeat.interval.ms", "5000", 5'000, 15'000),
    timer("share.delivery.count.limit", "group.share.delivery.count.limit", "5",
          "Deliveries after which a record is given up."),
    of_share_group("errors.deadletterqueue.topic.name", ConfigType::string, "", "",
                   "The topic for records that a share group gives up."),
    timer("consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms", "5000",
          "Heartbeat interval of the consumer protocol, in ms."),
    timer("share.record.lock.duration.ms", "group.share.record.lock.duration.ms", "30000",
          "How long a member may hold a record, in ms."),
    stored_number("share.assignment.interval.ms", "1000", 0, 15'000),
    of_share_group("share.isolation.level", ConfigType::string, "read_uncommitted", "read_committed,read_uncommitted",
                   "Whether a share group reads open and aborted transactions."),
    stored_number("streams.session.timeout.ms", "45000", 45'000, 60'000),
    timer("share.partition.max.record.locks", "group.share.partition.max.record.locks", "2000",
          "How far the group may read beyond its oldest unfinished record, in offsets."),
    stored_number("streams.num.standby.replicas", "0", 0, 2),
    // Kafka's internal keys, which are described only where they are set.
    stored("consumer.assignor.offload.enable", ConfigType::boolean, std::nullopt),
    stored("share.assignor.offload.enable", ConfigType::boolean, std::nullopt),
    stored("streams.assignor.offload.enable", ConfigType::boolean, std::nullopt),
    stored_number("streams.acceptable.recovery.lag", std::nullopt, 0, INT64_MAX),
    stored_number("streams.num.warmup.replicas", std::nullopt, 0, 20),
    stored_number("streams.task.offset.interval.ms", std::nullopt, 15'000, INT32_MAX),
};

}  // namespace
}  // namespace group_keys

std::span<const TopicConfigKey> group_config_keys() { return group_keys::table; }

const TopicConfigKey* find_group_config_key(std::string_view name) {
  const auto keys = group_config_keys();
  const auto found = std::ranges::find(keys, name, [](const TopicConfigKey& row) { return row.key.name; });
  return found == keys.end() ? nullptr : &*found;
}

}  // namespace squall::broker

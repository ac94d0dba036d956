#include "broker/share/share_node.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/config_keys.h"
#include "broker/config/passive_keys.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

GroupSettings read_group_settings(const MetadataImage& image, const BrokerConfig& config, std::string_view group) {
  const ConfigValues& own = image.config_of(ConfigResource::group, group);
  // An invalid stored value is skipped.
  const auto text = [&](std::string_view key) -> std::string {
    const ConfigKey& row = find_group_config_key(key)->key;
    const auto found = own.find(key);
    return std::string{found == own.end() || check_passive_value(row, found->second) ? row.default_value.value_or("")
                                                                                     : trim(found->second)};
  };
  // The bounds may have changed since the value was stored.
  const auto number = [&](std::string_view name) {
    const auto found = own.find(fmt::format("share.{}", name));
    const auto value = found == own.end() ? std::nullopt : parse_integer(found->second);
    if (!value) return config.integer(fmt::format("group.share.{}", name));
    return std::max(std::min(*value, config.integer(fmt::format("group.share.max.{}", name))),
                    config.integer(fmt::format("group.share.min.{}", name)));
  };
  const bool has_dead_letters = image.feature(share_version_feature) >= 2;
  return {.session_timeout = std::chrono::milliseconds{number("session.timeout.ms")},
          .heartbeat_interval = std::chrono::milliseconds{number("heartbeat.interval.ms")},
          .lock_duration = std::chrono::milliseconds{number("record.lock.duration.ms")},
          .delivery_limit = number("delivery.count.limit"),
          .locks_max = number("partition.max.record.locks"),
          .reads_committed = text("share.isolation.level") == "read_committed",
          .may_renew = parse_boolean(text("share.renew.acknowledge.enable")) == true,
          .copies_dead_letters = parse_boolean(text("errors.deadletterqueue.copy.record.enable")) == true,
          .offset_reset = text("share.auto.offset.reset"),
          .dead_letter_topic = has_dead_letters ? text("errors.deadletterqueue.topic.name") : ""};
}

}  // namespace

void ShareNode::spawn(std::string_view name, std::move_only_function<void()> work) {
  // The gate is left before the node is released.
  struct Running {
    std::shared_ptr<void> node;
    runtime::Gate::Inside inside;
    std::move_only_function<void()> work;
  };
  auto inside = gate_.enter();
  if (!inside) return;
  world.spawn(name,
              [running = Running{status.keep_alive(), std::move(*inside), std::move(work)}]() mutable { running.work(); });
}

bool ShareNode::sleep(Duration time) {
  if (!is_stopping()) (void)sleepers_.wait(runtime::deadline_in(world, time));
  return !is_stopping();
}

void ShareNode::begin_stop() {
  gate_.close();
  sleepers_.wake_all();
}

NodeId ShareNode::leader_of(std::string_view topic, std::int32_t partition) const {
  const MetadataImage::Topic found = control.image()->find(topic);
  const PartitionImage* const image = found == nullptr ? nullptr : found->partition(partition);
  return image == nullptr ? no_node : std::max(image->leader, no_node);
}

const GroupSettings& CachedSettings::get(const ShareNode& node, std::string_view group) {
  const ImageRef& image = node.control.image();
  if (image_.owner_before(image) || image.owner_before(image_)) {
    image_ = image;
    settings_ = read_group_settings(*image, node.config, group);
  }
  return settings_;
}

}  // namespace squall::broker::share

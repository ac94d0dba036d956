// How this broker hears that a topic or broker is configured anew: by notes in /config/changes.
#include <algorithm>
#include <mutex>
#include <set>

#include "broker/zk_mode/znode_plane.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/reached.h"

namespace squall::broker {

// Notes stay for a while, and a new session finds those that it has missed; the first finds some that are old news.
void ZnodePlane::follow_configs() {
  std::string last;
  while (!stopped_) {
    configs_changed_ = false;
    auto notes = session_.call(
        zookeeper::GetChildrenRequest{.path = std::string{zookeeper::config_changes_path}, .watch = true}, end_of_time);
    if (notes) {
      std::vector<std::string>& names = notes->response.children;
      std::ranges::sort(names);  // by number
      // Expired notifications are deleted oldest first, and the newest always remains.
      const bool some_missed = !names.empty() && names.front() > last && !names.front().ends_with("_0000000000");
      std::erase_if(names, [&](const std::string& name) { return name <= last; });
      if (!names.empty()) last = names.back();
      take_configs(names, some_missed);
    }
    (void)news_.wait_until(end_of_time, [this] { return stopped_ || configs_changed_; });
  }
}

void ZnodePlane::take_configs(const std::vector<std::string>& notes, bool some_missed) {
  std::vector<std::string> paths;
  for (const std::string& name : notes) paths.push_back(zookeeper::child_path(zookeeper::config_changes_path, name));
  std::set<std::string> topics;
  bool brokers = false;
  for (const auto& note : session_.read_all(paths)) {
    some_missed = some_missed || !note;  // purged since it was listed
    brokers = brokers || (note && zookeeper::decode_config_change(*note, "brokers"));
    if (auto topic = note ? zookeeper::decode_config_change(*note) : std::nullopt) topics.insert(std::move(*topic));
  }
  if (some_missed) {
    if (!image_->topics.empty()) reached<"regression: a config notification was purged unread">();
    for (const auto& [name, topic] : image_->topics) topics.insert(name);
  }
  for (const std::string& topic : topics) take_config(topic, end_of_time);
  if (brokers || some_missed) read_broker_configs(end_of_time);
}

// Reads the settings of every broker, as a KRaft image holds them.
void ZnodePlane::read_broker_configs(Instant deadline) {
  if (!turn_.lock_until(deadline)) return;
  const std::lock_guard turn{turn_, std::adopt_lock};
  publish_broker_configs(deadline);
}

void ZnodePlane::publish_broker_configs(Instant deadline) {
  const std::string parent{zookeeper::broker_configs_path};
  const auto entities = session_.call(zookeeper::GetChildrenRequest{.path = parent}, deadline);
  if (!entities) return;
  for (const std::string& entity : entities->response.children) {
    const auto znode = session_.call(zookeeper::GetDataRequest{.path = zookeeper::child_path(parent, entity)}, deadline);
    const auto config = znode ? zookeeper::decode_config(znode->response.data.value_or(ByteBuffer{})) : std::nullopt;
    if (!config) continue;
    publish(records_of(*image_, entity == zookeeper::default_entity ? "" : entity, *config, raft::ConfigResource::broker),
            false);
  }
}

// That of a topic which is not here yet is read when the topic comes (told.cc): the two take turns. If it is too late, the note
// brings it.
void ZnodePlane::take_config(const std::string& topic, Instant deadline) {
  if (!turn_.lock_until(deadline)) return;
  const std::lock_guard turn{turn_, std::adopt_lock};
  if (image_->find(topic) == nullptr) return;
  const zookeeper::GetDataRequest request{.path = zookeeper::child_path(zookeeper::topic_configs_path, topic)};
  const auto znode = session_.call(request, deadline);
  const auto config = znode ? zookeeper::decode_config(znode->response.data.value_or(ByteBuffer{})) : std::nullopt;
  if (config) publish(records_of(*image_, topic, *config), false);
}

}  // namespace squall::broker

#include "broker/node/setting_warnings.h"

#include <utility>

#include "broker/config/stored_settings.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/events.h"
#include "raft/shell/metadata_loader.h"

namespace squall::broker {

void SettingWarnings::update(const MetadataImage& image, const raft::MetadataDelta& change) {
  if (change.brokers || change.all) {
    update_resource(image, ConfigResource::broker, "");
    update_resource(image, ConfigResource::broker, std::to_string(self_.value()));
  }
  for (const std::string& topic : change.topics) update_resource(image, ConfigResource::topic, topic);
  if (!change.all) return;
  for (const auto& [resource, values] : image.configs) {
    if (resource.first == ConfigResource::topic) update_resource(image, resource.first, resource.second);
  }
}

void SettingWarnings::update_resource(const MetadataImage& image, ConfigResource resource, const std::string& name) {
  const bool is_topic = resource == ConfigResource::topic;
  // The operator did not choose its settings, and cannot act on a warning about them.
  if (is_topic && protocol::is_internal_topic(name)) return;
  ConfigValues reasons;
  for (const auto& [key, value] : image.config_of(resource, name)) {
    if (auto reason = stored_setting_warning(resource, key, value)) reasons.emplace(key, *std::move(reason));
  }
  if (reasons.empty()) {
    logged_.erase({resource, name});
    return;
  }
  ConfigValues& logged = logged_[{resource, name}];
  const std::string_view kind = is_topic ? "topic" : "broker";
  for (const auto& [key, reason] : reasons) {
    if (logged[key] == reason) continue;
    world_.emit(runtime::EventName::setting_ignored, {{"resource", kind}, {"name", name}, {"key", key}, {"reason", reason}});
  }
  logged = std::move(reasons);
}

}  // namespace squall::broker

#include "raft/controller/mirror_states.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace squall::raft {

bool is_legal_transition(MirrorState from, MirrorState to) {
  using enum MirrorState;
  switch (to) {
    case active: return from == paused || from == draining || from == failed;
    case paused: return from == active || from == draining;
    case draining: return from == active || from == paused;
    case promoting: return from == draining;
    case promoted: return from == promoting;
    case failing_over: return from != failing_over && !protocol::is_writable(from);
    case failed_over: return from == failing_over;
    case failed: return protocol::is_fetching(from);
  }
  return false;
}

protocol::ConfigRecord config_record(ConfigResource resource, std::string_view name, std::string_view key,
                                     std::optional<std::string> value) {
  protocol::ConfigRecord record;
  record.resource_type = std::to_underlying(resource);
  record.resource_name = name;
  record.name = key;
  record.value = std::move(value);
  return record;
}

void change_mirror_state(const MetadataImage& image, const std::string& topic, MirrorState to, Records& records,
                         std::string_view reason) {
  const auto mirror = find_mirror(image, topic);
  SQUALL_ASSERT(mirror && is_legal_transition(mirror->state, to), "a mirror makes only legal transitions");
  const auto set = [&](std::string_view key, std::optional<std::string> value) {
    records.emplace_back(config_record(ConfigResource::topic, topic, key, std::move(value)));
  };
  if (!reason.empty()) set(protocol::mirror_reason_key, std::string{reason});
  if (reason.empty() && !mirror->reason.empty()) set(protocol::mirror_reason_key, std::nullopt);
  // The log's offset keeps epochs unique when a mirror is deleted and created again.
  set(protocol::mirror_epoch_key, std::to_string(std::max(mirror->epoch + 1, image.end_offset.value())));
  set(protocol::mirror_state_key, std::string{name_of(to)});
}

}  // namespace squall::raft

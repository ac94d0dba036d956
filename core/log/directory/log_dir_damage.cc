// A log directory's list of damaged logs.
#include <mutex>
#include <utility>

#include "core/log/damage/accepted_losses.h"
#include "core/log/directory/log_dir.h"
#include "core/log/files.h"
#include "core/log/manifest/manifest.h"
#include "core/runtime/events.h"

namespace squall::log {

using runtime::EventName;

std::optional<Damage> LogDir::damage_of(const TopicPartition& partition) const {
  if (damage_.empty()) return std::nullopt;
  const auto found = damage_.find(partition);
  return found == damage_.end() ? std::nullopt : std::optional{found->second};
}

void LogDir::set_damage(const TopicPartition& partition, std::optional<Damage> damage) {
  const std::optional<Damage> known = damage_of(partition);
  if (known == damage && (!known || !damage || known->may_end_later == damage->may_end_later)) return;
  if (!damage) {
    unlisted_damage_.erase(partition);
    accepted_.erase(partition);
  }
  has_damage_changed_ = true;
  damage_.erase(partition);
  if (damage) damage_.emplace(partition, *damage);
}

std::expected<void, LogError> LogDir::store_damage(Shortage shortage) {
  if (!has_damage_changed_ && damage_.empty()) return {};
  const std::lock_guard turn{checkpointing_};  // a write may be in flight, and concurrent calls share the next one
  if (!has_damage_changed_) return {};
  return write_in_turn(recovery_points_, shortage);
}

// The checkpoint that follows makes a removal durable.
runtime::Result<void> LogDir::write_damage_list() {
  if (!std::exchange(has_damage_changed_, false)) return {};
  const std::string path = path_ + "/" + std::string{damage_list_name};
  const std::string text = damage_list_text(damage_);
  const bool is_empty = text == damage_list_text({});
  auto done = is_empty ? remove_if_exists(world_, path) : write_file_atomically(world_, path, as_bytes(text));
  if (done) done = drop_used_acceptances();
  if (!done) has_damage_changed_ = true;
  return done;
}

// They must not cover a later loss of the same offsets.
runtime::Result<void> LogDir::drop_used_acceptances() {
  const std::string path = path_ + "/" + std::string{accepted_losses_name};
  auto accepted = read_damage_file(world_, path);
  if (!accepted || std::erase_if(*accepted, [this](const auto& entry) { return !damage_.contains(entry.first); }) == 0)
    return {};
  return accepted->empty() ? remove_if_exists(world_, path)
                           : write_file_for_sync_dir(world_, path, as_bytes(damage_list_text(*accepted)));
}

const DamageList& LogDir::accepted_losses() {
  if (world_.now() < next_accepted_read_) return accepted_;
  next_accepted_read_ = world_.now() + std::chrono::milliseconds{500};
  accepted_ = read_damage_file(world_, path_ + "/" + std::string{accepted_losses_name}).value_or(DamageList{});
  return accepted_;
}

void LogDir::add_damage(const TopicPartition& partition, const Damage& found) {
  set_damage(partition, merge_damage(damage_of(partition).value_or(found), found));
  if (on_damage) on_damage();
}

std::expected<void, LogError> LogDir::load_damage(const std::optional<DirectoryManifest>& manifest, bool has_list) {
  if (manifest) damage_ = manifest->damage;
  has_damage_changed_ = !damage_.empty();
  if (!has_list) return {};
  const auto bytes = read_file(world_, path_ + "/" + std::string{damage_list_name});
  if (!bytes) return std::unexpected(fail(bytes.error(), damage_list_name));
  const std::string text{as_text(bytes->value_or(ByteBuffer{}))};
  if (const auto list = parse_damage_list(text)) {
    const bool lacks_lines = lacks_damage_lines(text);
    std::erase_if(damage_, [&](const auto& entry) {
      if (lacks_lines && !list->contains(entry.first)) unlisted_damage_.insert(entry.first);
      return !lacks_lines && !list->contains(entry.first);
    });
    for (const auto& [partition, damage] : *list) {
      Damage& known = damage_.try_emplace(partition, damage).first->second;
      known = merge_damage(known, damage);
    }
    return {};
  }
  world_.emit(EventName::checkpoint_ignored, {{"dir", path_}, {"file", damage_list_name}});
  has_damage_changed_ = true;
  return std::unexpected(LogError::corrupt_message);
}

void LogDir::report_damage(const TopicPartition& partition, std::string_view remedy) const {
  const auto damage = damage_of(partition);
  if (!damage) return;
  world_.emit(EventName::log_damaged, {{"partition", directory_name(partition)},
                                       {"from", damage->from.value()},
                                       {"to", damage->reported_end()},
                                       {"reason", to_string(damage->kind)},
                                       {"remedy", remedy}});
}

}  // namespace squall::log

#include "core/log/damage/accepted_losses.h"

#include <fmt/format.h>

#include "core/log/files.h"
#include "core/log/partition/log_state.h"

namespace squall::log {

runtime::Result<DamageList> read_damage_file(runtime::World& world, const std::string& path) {
  const auto bytes = read_file(world, path);
  if (!bytes) return std::unexpected(bytes.error());
  return parse_damage_list(as_text(bytes->value_or(ByteBuffer{}))).value_or(DamageList{});
}

runtime::Result<void> add_accepted_losses(runtime::World& world, const std::string& dir, DamageList losses) {
  const std::string path = dir + "/" + std::string{accepted_losses_name};
  auto earlier = read_damage_file(world, path);
  if (!earlier) return std::unexpected(earlier.error());
  losses.merge(*earlier);
  // The node and other commands write this file too, and must not share a temporary file.
  const std::string own = fmt::format("{}.{}-{}", path, (world.now() - Instant{}).count(), world.current_fiber().slot);
  auto done = write_file_for_sync_dir(world, own, as_bytes(damage_list_text(losses)));
  if (done) done = world.rename(own, path);
  return done ? world.sync_dir(dir) : done;
}

bool is_loss_accepted(const Log& log) {
  LogDir& dir = *log.state().dir;
  if (dir.was_damage_unlisted(log.partition())) return true;
  const DamageList& accepted = dir.accepted_losses();
  const auto entry = accepted.find(log.partition());
  const std::optional<Damage> damage = damage_of(log);
  return damage && entry != accepted.end() && entry->second.from <= damage->from && damage->to <= entry->second.to;
}

}  // namespace squall::log

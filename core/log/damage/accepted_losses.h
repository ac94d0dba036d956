// The file through which an operator tells a node, running or not, to continue without what a log has lost. It has the format
// of the damage list. An entry covers only the loss that was listed when it was written.
#pragma once

#include <string>
#include <string_view>

#include "core/log/damage/damage.h"
#include "core/runtime/world.h"

namespace squall::log {

inline constexpr std::string_view accepted_losses_name = "accepted-losses";

// Empty if the file is missing or corrupt. May wait.
[[nodiscard]] runtime::Result<DamageList> read_damage_file(runtime::World& world, const std::string& path);
// Adds the entries to the directory's file. May wait.
[[nodiscard]] runtime::Result<void> add_accepted_losses(runtime::World& world, const std::string& dir, DamageList losses);
// May wait.
[[nodiscard]] bool is_loss_accepted(const Log& log);

}  // namespace squall::log

// Enumerates damage to whatever files a node has. It knows only that segments end in `.log` and hold record batches.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/types.h"
#include "sim/world/disk.h"

namespace squall::durability {

using Files = std::map<std::string, ByteBuffer>;  // by their paths below the log directory

struct Damage {
  std::string name;
  std::map<std::string, std::optional<ByteBuffer>> changes{};  // the new content of each path; nothing removes it
  bool gets_power_cuts = false;
};

// The files of the log `log`, and those at the top of the log directory.
[[nodiscard]] Files read_files(sim::Disk& disk, const std::string& log);
// A rollback restores the content in `older`. Both files of a pair get the same kind of damage, unless `mixes_pairs` is set.
[[nodiscard]] std::vector<Damage> enumerate_damage(const Files& files, const Files& older, const std::string& log,
                                                   bool mixes_pairs);
// The records of a log that a damage destroys.
enum class Loss : std::uint8_t {
  none,
  oldest_segment,  // its file is gone or empty
  other,
};
[[nodiscard]] Loss loss_of(const Damage& damage, const Files& files, const std::string& log, Offset log_start);
// The changes are durable, and keep the files' modification times.
void apply_damage(const Damage& damage, sim::Disk& disk);

}  // namespace squall::durability

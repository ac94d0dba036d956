// Checks the files of a stopped node's log directories against each other and against the manifests and checkpoints. It never
// writes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/manifest/manifest.h"
#include "core/runtime/world.h"

namespace squall::log {

struct VerifyFinding {
  enum class Severity : std::uint8_t {
    note,        // a crash leaves this, and the next start handles it
    error,       // damage
    unreadable,  // the file was not checked
  };
  Severity severity = Severity::error;
  std::string problem;  // a stable name, such as "bad-crc"
  std::string path;
  std::optional<std::uint64_t> position{};
  std::optional<Offset> from{};
  std::optional<Offset> to{};  // exclusive
  std::string detail{};
  std::string remedy;
};

struct VerifyReport {
  std::vector<VerifyFinding> findings;
  std::uint64_t logs = 0;
  std::uint64_t segments = 0;
  std::uint64_t batches = 0;
  std::uint64_t bytes = 0;

  void add_unreadable(const std::string& path, runtime::IoError error);
  [[nodiscard]] std::size_t count(VerifyFinding::Severity severity) const;
};

// What the checkpoints of its directory say about one log.
struct CheckpointedLog {
  std::string path;
  bool is_clean = false;
  bool has_exact_start = false;  // no segment begins above `log_start`, unless one is lost
  bool was_compacted = false;
  std::optional<Offset> recovery_point{};
  std::optional<Offset> log_start{};
  std::optional<LogManifest> manifest{};
};

// Returns the log end offset, if the log could be read. May wait.
std::optional<Offset> verify_log(runtime::World& world, const CheckpointedLog& log, VerifyReport& report);
// Corrects a directory's recovery points from other evidence. It is called while the directory is locked, and may wait.
using ReviseRecoveryPoints = std::function<void(const std::string& dir, OffsetCheckpoint& points)>;
// May wait.
void verify_log_dirs(runtime::World& world, std::span<const std::string> dirs, VerifyReport& report,
                     const ReviseRecoveryPoints& revise = {});

inline constexpr std::string_view replace_log_remedy =
    "if another replica is complete, start the node, which copies the records; otherwise restore the file from a backup, or "
    "start "
    "the node and run `squall-broker accept-loss`";

}  // namespace squall::log

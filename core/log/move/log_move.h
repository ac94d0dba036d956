// Moves a log to another log directory of the same node while it is in use (KIP-113).
//
// The segment files are copied into `<topic>-<partition>.<id>-future`. Once the copy is nearly complete, writers are blocked,
// the rest is copied, and the same `Log` continues in the new directory. Readers never wait. The switch has these steps, each
// durable before the next:
//
//   1. The copy and the target's checkpoints are complete.
//   2. The marker `<topic>-<partition>.<id>-moving` is written next to the copy.
//   3. The copy gets the log's name.
//   4. The original is renamed to `-delete`.
//   5. The marker is removed, and writers continue.
//
// Invariant: a copy with a marker is complete, and has taken no write. So a start prefers the original, and uses the copy only
// if every directory is online and none has the original (core/log/move/manager_moves.cc).
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "core/log/log.h"
#include "core/runtime/io.h"

namespace squall::log {

class LogDir;
class Segment;

inline constexpr std::string_view move_marker_kind = "moving";

// The marker repeats the log's checkpoints, because a start that cannot use the copy yet drops their entries.
struct MoveMarker {
  TopicPartition partition;
  Offset log_start;
  Offset high_watermark;
  Offset recovery_point;
};

[[nodiscard]] std::string to_text(const MoveMarker& marker);
[[nodiscard]] bool is_move_marker(const runtime::DirectoryEntry& entry);
// May wait. Durable when it returns; an I/O error fails `dir`.
void remove_move_marker(LogDir& dir, const std::string& name);

// Calls that may wait must not overlap, and their fiber must not be cancelled unless the node dies.
class LogMove {
 public:
  enum class State : std::uint8_t {
    copying,
    blocked,  // the copy has caught up, but the log is damaged or busy; try again later
    moved,    // the log is in the target directory, which may have failed since
    failed,   // see `failure`; the log stays where it is
  };

  // By LogManager. Does no I/O.
  LogMove(std::shared_ptr<Log> log, std::shared_ptr<LogDir> target, Uuid id);
  ~LogMove();
  LogMove(const LogMove&) = delete;
  LogMove& operator=(const LogMove&) = delete;

  // May wait. Checks the free space and creates the copy. False if the move has failed.
  [[nodiscard]] bool begin();
  // May wait. Creates the empty copy, durably: from then on a restart resumes the move.
  [[nodiscard]] bool create_copy();
  // May wait. Copies about `bytes` of records, and switches to the copy if that has caught up.
  [[nodiscard]] State step(std::uint64_t bytes);
  // May wait. Deletes the copy of a move that is cancelled or has failed.
  void abandon();
  // May wait. Empties the copy before a clean shutdown, after which Apache Kafka would load it without recovery.
  void suspend();

  [[nodiscard]] const std::shared_ptr<Log>& log() const { return log_; }
  [[nodiscard]] const std::string& target() const;
  // Whether the log belongs to the target directory already.
  [[nodiscard]] bool has_switched() const;
  [[nodiscard]] const std::string& failure() const { return failure_; }
  // All bytes of records that were written, including those that had to be copied again.
  [[nodiscard]] std::uint64_t bytes_written() const { return bytes_written_; }
  [[nodiscard]] std::uint64_t copied_bytes() const;
  // Estimated from the bytes that are left.
  [[nodiscard]] std::int64_t offset_lag() const;

 private:
  struct CopiedSegment {
    std::weak_ptr<Segment> original;
    std::uint64_t revision = 0;
    std::shared_ptr<runtime::File> file{};
    std::uint64_t bytes = 0;
    bool is_synced = false;
    std::set<std::string> side_files{};  // its indexes and snapshot, once they are final and copied
  };
  class Listing;

  // The functions that return bool return false once the move has failed.
  bool fail(std::string reason);
  bool target_failed(runtime::IoError error);
  bool source_failed(runtime::IoError error);
  [[nodiscard]] bool check_usable();

  [[nodiscard]] bool is_current(const CopiedSegment& copy) const;
  [[nodiscard]] std::uint64_t copied_bytes_of(const Segment& segment) const;
  [[nodiscard]] std::uint64_t remaining_bytes() const { return log_->size_bytes() - copied_bytes(); }
  [[nodiscard]] bool drop_outdated_copies();
  [[nodiscard]] bool copy_records(std::uint64_t bytes);
  [[nodiscard]] bool extend_copy(const Segment& segment, CopiedSegment& copy, std::uint64_t bytes);
  [[nodiscard]] bool copy_side_files(const Segment& segment, CopiedSegment& copy);
  [[nodiscard]] bool copy_small_file(const std::string& name);
  [[nodiscard]] bool sync_copies();

  // ---- log_move_switch.cc ----
  [[nodiscard]] State try_switch();
  [[nodiscard]] bool wait_until_idle() const;
  [[nodiscard]] bool complete_copy();
  [[nodiscard]] bool publish_copy();
  void adopt_copy();
  [[nodiscard]] bool retire_original(const std::string& original);
  [[nodiscard]] std::string path_in(const LogDir& dir, std::string_view kind) const;

  std::shared_ptr<Log> log_;
  std::shared_ptr<LogDir> target_;
  Uuid id_;
  std::string future_path_;
  std::map<Offset, CopiedSegment> copies_;  // by base offset
  ByteBuffer buffer_;
  std::uint64_t bytes_written_ = 0;
  std::string failure_;
  bool is_marked_ = false;  // the copy may be the only one, so only a start may delete it
};

}  // namespace squall::log

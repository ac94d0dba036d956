// Keeps a log's manifest in step with the log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>

#include "core/log/directory/log_dir.h"
#include "core/log/segment/segment_record.h"
#include "core/runtime/mutex.h"

namespace squall::log {

struct LogManifest;
struct LogState;

class ManifestWriter {
 public:
  ManifestWriter(runtime::World& world, LogState& log) : log_{log}, turn_{world} {}

  // Continues after the manifest that a start has found.
  void resume(const LogManifest& stored);
  // Later manifests get a higher generation than this one.
  void skip_generations(std::int64_t generation);

  // Describes the log as it is when the call gets its turn, and stores that durably. May wait.
  std::expected<void, LogError> store(Shortage shortage = Shortage::fails);
  // Call before removing anything from the log's end. May wait.
  std::expected<void, LogError> store_if_contradicted(Shortage shortage = Shortage::fails);
  // Stores what the manifest merely lacks. A shortage postpones that. May wait.
  void catch_up();

  // The manifest lacks something, such as a checksum.
  void mark_incomplete() { is_incomplete_ = true; }
  // The manifest must be stored before the next append.
  void mark_contradicted() { ++contradictions_; }
  [[nodiscard]] bool is_behind() const;
  [[nodiscard]] bool is_contradicted() const;
  [[nodiscard]] std::int64_t generation() const { return generation_; }

  // Records below this offset may have been compacted. Unlike the cleaner checkpoint, only a truncation lowers it.
  [[nodiscard]] Offset compacted_end() const;
  void note_compacted(Offset end) { cleaned_ = std::max(cleaned_, std::optional{end}); }

  // Changes in progress. See LogManifest.
  void begin_swap(const SegmentRecord& output);
  void end_swap() { swap_.reset(); }
  void begin_emptying(Offset start) { emptied_at_ = start; }
  void end_emptying() { emptied_at_.reset(); }

 private:
  [[nodiscard]] LogManifest describe();
  [[nodiscard]] runtime::Result<void> write(const LogManifest& manifest);

  LogState& log_;
  runtime::Mutex turn_;
  std::int64_t generation_ = 0;
  Offset claimed_end_{0};  // the stored manifest, and one that is being written, say nothing about later offsets
  LeaderEpoch last_epoch_ = no_epoch;
  std::optional<Offset> cleaned_;
  std::optional<Offset> emptied_at_;
  std::unique_ptr<SegmentRecord> swap_;
  bool is_catching_up_ = false;
  bool is_incomplete_ = false;
  int contradictions_ = 0;
};

}  // namespace squall::log

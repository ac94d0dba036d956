// Every batch that one partition of a link's source has ever committed, and the comparison of a mirror with them.
//
// The batches form a tree: an unclean election or a power cut starts a branch, and a re-created topic starts a new root. A
// correct mirror holds one path from a root, whatever the source holds now.
//
// Preloaded batches form one path from a root. They have indexes, but no entries and no steps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "sim/model/preloaded_records.h"
#include "sim/targets/logged_batch.h"

namespace squall::scenarios {

class CommittedLog {
 public:
  using Index = std::size_t;
  static constexpr Index none = SIZE_MAX;

  struct Entry {
    LoggedBatch batch;
    Index parent = none;
    Instant committed_at{};
    Index chain_start = none;         // from there to here, each entry is the parent of the next
    std::int64_t records_before = 0;  // in the entries on its path, without markers
  };
  // What a read_committed consumer of a path makes of a batch.
  enum class Outcome : std::uint8_t { visible, aborted, open, control };
  struct Step {
    Index index = none;
    Outcome outcome = Outcome::visible;
  };
  struct Comparison {
    Index last = none;                    // the last batch that comes from the source
    std::optional<Offset> first_local{};  // the first batch that does not
    std::optional<std::string> problem{};
  };

  struct Backlog {
    std::int64_t records = 0;
    std::optional<Instant> oldest_commit{};
  };

  // Call before `add`.
  void set_preload(const PreloadedRecords& records) { preload_ = records; }
  [[nodiscard]] const PreloadedRecords& preload() const { return preload_; }
  // The last preloaded batch that ends at or below `offset`.
  [[nodiscard]] Index preloaded_until(Offset offset) const;
  // The end of the preloaded batches on the path to `index`.
  [[nodiscard]] Offset preloaded_end(Index index) const;
  [[nodiscard]] static bool has_entry(Index index) { return index < first_preloaded; }

  // Adds the committed batches that follow `previous` in a replica, unless they are known. Returns the last of them.
  [[nodiscard]] Index add(ByteView batches, Index previous, Instant now);

  // Compares the batches of a mirror's replica with the tree. With `compacted`, it may lack what a cleaner may remove.
  // The replica has the preloaded batches `held` before `batches`. Its own batches start at `own_from`.
  [[nodiscard]] Comparison compare(ByteView batches, Offset log_start, bool compacted, PreloadedRange held = {},
                                   std::optional<Offset> own_from = {}) const;

  // Requires has_entry(index).
  [[nodiscard]] const Entry& operator[](Index index) const { return entries_[index]; }
  // The batch that was committed last.
  [[nodiscard]] Index head() const { return entries_.empty() ? preloaded_until(Offset{preload_.end()}) : entries_.size() - 1; }
  [[nodiscard]] Offset end_of(Index index) const;
  // The batches on the path to the head that end above `offset`. Preloaded ones were committed at time zero.
  [[nodiscard]] Backlog backlog(Offset offset) const;
  // The last batch on the path to `index` that ends at or below `offset`.
  [[nodiscard]] Index cut(Index index, Offset offset) const;
  // Whether the path to `index` contains `ancestor`. Every path contains `none`.
  [[nodiscard]] bool contains(Index index, Index ancestor) const {
    return ancestor == none || cut(index, end_of(ancestor)) == ancestor;
  }
  // From the root to `last`.
  [[nodiscard]] std::vector<Step> path_to(Index last) const;
  // The number of records that are visible on the path to `source`, but not on the path to `mirror`.
  [[nodiscard]] std::int64_t records_missing(Index source, Index mirror) const;

 private:
  static constexpr Index first_preloaded = none / 2;  // a preloaded batch has this index plus its end offset

  // The first entry on the path to `index` that ends above `offset`, or `none`.
  [[nodiscard]] Index first_entry_above(Index index, Offset offset) const;
  [[nodiscard]] std::int64_t records_through(Index index) const;
  [[nodiscard]] Index find_cleaned(const LoggedBatch& batch) const;
  // The first record of the step that `kept` (may be null) lacks, although no cleaner may remove it.
  [[nodiscard]] std::optional<Offset> first_needed_record(const Step& step, const LoggedBatch* kept) const;

  PreloadedRecords preload_;
  std::vector<Entry> entries_;
  std::map<std::uint64_t, Index> by_digest_;
  std::multimap<Offset, Index> by_end_;
  std::map<std::uint64_t, Offset> newest_of_key_;
};

}  // namespace squall::scenarios

// The records that one producer sent to one partition, by sequence. They are stored as ranges, so memory follows the batches.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/run_map.h"
#include "base/time.h"
#include "base/types.h"
#include "harness/verdict/impact/lineage.h"

namespace squall::scenarios {

// Send times, as ranges with a constant interval.
class SendTimes {
 public:
  [[nodiscard]] std::int64_t size() const { return size_; }
  [[nodiscard]] Instant at(std::int64_t sequence) const {
    if (sequence >= runs_.back().first) return runs_.back().at(sequence);
    return std::prev(std::ranges::upper_bound(runs_, sequence, {}, &Run::first))->at(sequence);
  }
  // `at` will return a time within `tolerance` of `time`.
  void push(Instant time, Duration tolerance) {
    if (size_ > 0 && runs_.back().first == size_ - 1) {
      runs_.back().interval = time - runs_.back().time;
    } else if (size_ == 0 || std::chrono::abs(runs_.back().at(size_) - time) > tolerance) {
      runs_.push_back({size_, time, {}});
    }
    ++size_;
  }
  void push_all(Instant time, std::int64_t count) {
    runs_.push_back({size_, time, {}});
    size_ += count;
  }

 private:
  struct Run {
    std::int64_t first = 0;
    Instant time;
    Duration interval;
    [[nodiscard]] Instant at(std::int64_t sequence) const { return time + (sequence - first) * interval; }
  };

  std::vector<Run> runs_;
  std::int64_t size_ = 0;
};

struct SentRecords {
  // An offset, stored as its distance from the sequence so that consecutive records have the same value.
  struct Position {
    std::int64_t distance = INT64_MIN;
    [[nodiscard]] static Position of(std::int64_t sequence, std::int64_t offset) {
      return offset < 0 ? Position{} : Position{offset - sequence};
    }
    [[nodiscard]] std::int64_t offset(std::int64_t sequence) const { return distance == INT64_MIN ? -1 : sequence + distance; }
    bool operator==(const Position&) const = default;
  };
  struct Ack {
    Instant acked = end_of_time;
    Position position{};
    NodeId broker = no_node;
    Lineage::Index writer = Lineage::none;
    bool operator==(const Ack&) const = default;
  };
  struct FirstRead {
    Position position{};
    Lineage::Index writer = Lineage::none;
    bool operator==(const FirstRead&) const = default;
  };
  struct Outcome {
    std::uint64_t holders = 0;  // of an orphan: one bit for each replica that may have it
    Lineage::Index orphaned_by = Lineage::none;
    std::int32_t lost_in = -1;   // index of the detection time
    bool leader_had_it = false;  // the leader that orphaned it had replicated it before
    bool deleted = false;
    bool may_have_copy = false;
    bool operator==(const Outcome&) const = default;
  };
  // Records that differ only in their send times and their consecutive offsets. The members describe the first.
  struct Range : Ack, Outcome {
    std::int64_t count = 1;
    Instant sent{};
    std::int64_t offset = -1;       // as acknowledged
    std::int64_t read_offset = -1;  // where it was first read
    bool in_final_read = false;
  };

  SendTimes sent;
  RunMap<Ack> acks;
  RunMap<FirstRead> first_reads;
  RunMap<bool> in_final_read;
  RunMap<Outcome> outcomes;

  // The longest range that starts at `sequence`.
  [[nodiscard]] Range range_at(std::int64_t sequence) const {
    const std::int64_t end = std::min({sent.size(), acks.run_end(sequence), first_reads.run_end(sequence),
                                       in_final_read.run_end(sequence), outcomes.run_end(sequence)});
    return {acks.at(sequence),
            outcomes.at(sequence),
            end - sequence,
            sent.at(sequence),
            acks.at(sequence).position.offset(sequence),
            first_reads.at(sequence).position.offset(sequence),
            in_final_read.at(sequence)};
  }
  // Lets `update` change the outcome of each range, in order. No range spans one of the sorted offsets in `boundaries`.
  template <class Update>
  void update_outcomes(const std::vector<std::int64_t>& boundaries, const Update& update) {
    RunMap<Outcome> updated;
    for (std::int64_t sequence = 0; sequence < sent.size();) {
      Range range = range_at(sequence);
      const std::int64_t offset = range.offset >= 0 ? range.offset : range.read_offset;
      const auto boundary = std::ranges::upper_bound(boundaries, offset);
      if (offset >= 0 && boundary != boundaries.end()) range.count = std::min(range.count, *boundary - offset);
      update(range);
      updated.set(sequence, sequence + range.count, range);
      sequence += range.count;
    }
    outcomes = std::move(updated);
  }
};

}  // namespace squall::scenarios

// Decides which records of a compacted partition may be missing: those that have a later record with the same key.
// Its memory grows with the number of keys, not of records.
#pragma once

#include <cstdint>
#include <map>

#include "sim/model/offset_ranges.h"

namespace squall::scenarios {

class CompactedKeys {
 public:
  // A write is unresolved from `sent` until `resolved`: the log may hold it at an offset that no client has seen.
  void sent(std::int64_t key) { ++unresolved_[key]; }
  void resolved(std::int64_t key);
  // A record was acknowledged or read. `is_guaranteed`: no permitted loss can give its offset to another record.
  void seen(std::int64_t key, std::int64_t offset, bool is_guaranteed);
  // A permitted loss may reuse the offsets from `floor` on.
  void forget_from(std::int64_t floor);

  // The lowest offset at or after `from` that compaction cannot have removed. After the final read, every write that is in the
  // log has been seen, so an unresolved one counts only if a permitted loss may have taken it.
  [[nodiscard]] std::int64_t first_required(std::int64_t from, bool after_final_read) const;
  // The offsets of replaced records, whether or not they were guaranteed.
  [[nodiscard]] const OffsetRanges& replaced() const { return observed_.replaced; }

 private:
  struct Versions {
    std::map<std::int64_t, std::int64_t> latest;  // offset by key
    std::map<std::int64_t, std::int64_t> keys;    // the inverse
    OffsetRanges replaced;

    void add(std::int64_t key, std::int64_t offset);
  };

  Versions guaranteed_;
  Versions observed_;
  std::map<std::int64_t, std::int64_t> unresolved_;  // writes by key
  bool may_have_lost_ = false;
};

}  // namespace squall::scenarios

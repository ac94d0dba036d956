#include "sim/model/compacted_keys.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::scenarios {

void CompactedKeys::Versions::add(std::int64_t key, std::int64_t offset) {
  std::int64_t& newest = latest.try_emplace(key, offset).first->second;
  if (newest != offset) {
    const std::int64_t older = std::min(newest, offset);
    replaced.add(older, older + 1);
    keys.erase(older);
    newest = std::max(newest, offset);
  }
  keys[newest] = key;
}

void CompactedKeys::resolved(std::int64_t key) {
  const auto found = unresolved_.find(key);
  SQUALL_ASSERT(found != unresolved_.end(), "a write is resolved once, after it was sent");
  if (--found->second == 0) unresolved_.erase(found);
}

void CompactedKeys::seen(std::int64_t key, std::int64_t offset, bool is_guaranteed) {
  observed_.add(key, offset);
  if (is_guaranteed) guaranteed_.add(key, offset);
}

void CompactedKeys::forget_from(std::int64_t floor) {
  may_have_lost_ = true;
  guaranteed_.replaced.remove_from(floor);
  for (auto at = guaranteed_.keys.lower_bound(floor); at != guaranteed_.keys.end(); at = guaranteed_.keys.erase(at)) {
    guaranteed_.latest.erase(at->second);
    sent(at->second);  // it may still be in the log, and replace a record that is seen only later
  }
}

std::int64_t CompactedKeys::first_required(std::int64_t from, bool after_final_read) const {
  for (;; ++from) {
    from = guaranteed_.replaced.first_absent(from);
    if (after_final_read && !may_have_lost_) return from;
    const auto key = guaranteed_.keys.find(from);
    if (key == guaranteed_.keys.end() || !unresolved_.contains(key->second)) return from;
  }
}

}  // namespace squall::scenarios

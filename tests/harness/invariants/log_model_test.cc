// The reference model of the log accepts a higher last stable offset only for records that are really gone.
#include "sim/components/log/log_model.h"

#include <gtest/gtest.h>

namespace squall::components::log_search {
namespace {

// Producer 1 writes at offsets 1 and 2. A truncation removes its marker, after the cleaner has reached `cleaned_end`.
LogModel with_lost_marker(std::int64_t cleaned_end, std::int64_t removed_batches) {
  const Writer writer{.producer = 1, .is_transactional = true};
  LogModel model;
  for (std::int64_t at = 0; at < 4; ++at)
    model.append({.base = at, .last = at, .writer = at % 3 == 0 ? Writer{} : writer}, false);
  model.append({.base = 4, .last = 4, .writer = {.producer = 1, .is_transactional = true, .is_marker = true}}, false);
  model.high_watermark = 5;
  model.cleaned_end = cleaned_end;
  model.batches.erase(model.batches.begin() + 1, model.batches.begin() + 1 + removed_batches);
  model.truncate(4);
  return model;
}

TEST(LogModel, AReopenedTransactionIsUnstableFromItsFirstRemainingBatch) {
  EXPECT_EQ(with_lost_marker(5, 0).last_stable().most, 1);
  EXPECT_EQ(with_lost_marker(5, 1).last_stable().most, 2);
  EXPECT_EQ(with_lost_marker(5, 2).last_stable().most, 4);
  EXPECT_EQ(with_lost_marker(1, 2).last_stable().most, 1) << "the cleaner has not reached the transaction";
}

}  // namespace
}  // namespace squall::components::log_search

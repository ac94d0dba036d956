#include "core/runtime/job.h"

#include "core/base/assert.h"

namespace squall::runtime {

void JobCosts::charge(Cost cost, std::uint64_t count) {
  std::size_t index = 0;
  while (index < size_ && costs_[index] != cost) ++index;
  if (index == size_) {
    SQUALL_ASSERT(size_ < kinds_max, "a job charges few kinds of cost");
    costs_[size_++] = cost;
  }
  counts_[index] += count;
}

void World::run_job(Job& job, Duration /*estimate*/) {
  JobCosts costs;
  job.run(costs);
  costs.for_each([this](Cost cost, std::uint64_t count) { charge(cost, count); });
}

}  // namespace squall::runtime

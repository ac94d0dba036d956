#include "tools/squall/sweep/explorer.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <new>

#include "core/base/assert.h"
#include "tools/squall/host/child_runs.h"

namespace squall::tools {
namespace {

constexpr std::uint64_t rare = 50;  // reached by fewer than one run in so many
// In so many ways a run goes on from a place that is just rare; in twice as many from one that half as many runs reach.
constexpr std::uint64_t ways_min = 4;
constexpr std::uint64_t depth_max = 3;
// A fork costs as much as a small run and covers less, so most runs must be new seeds.
constexpr std::uint64_t runs_per_branch = 20;
constexpr std::uint64_t branches_max = 8;  // of one run, so that it does not hold up the others

}  // namespace

struct Explorer::Shared {
  std::atomic<std::uint64_t> runs;
  std::atomic<std::uint64_t> branches;
  std::array<std::atomic<std::uint64_t>, 4096> reached;  // by how many runs, by the place in `reached_points`
};

Explorer::Explorer() {
  void* memory = ::mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  SQUALL_ASSERT(memory != MAP_FAILED, "there is memory to share with the runs");
  shared_ = new (memory) Shared{};
  SQUALL_ASSERT(reached_points().size() <= shared_->reached.size(), "all points have a place");
}

Explorer::~Explorer() { ::munmap(shared_, sizeof(Shared)); }

void Explorer::begin_run() {
  ++shared_->runs;
  left_ = branches_max;
}

std::uint64_t Explorer::ways_from(const std::vector<const ReachedPoint*>& points) {
  const std::vector<ReachedPoint*>& all = reached_points();
  std::uint64_t ways = 0;
  for (const ReachedPoint* point : points) {
    const auto index = static_cast<std::size_t>(std::ranges::find(all, point) - all.begin());
    ways = std::max(ways, ways_min * (shared_->runs / (++shared_->reached[index] * rare)));
  }
  if (depth_ == depth_max || shared_->branches * runs_per_branch > shared_->runs) return 0;
  return std::min(ways, left_);
}

std::optional<std::uint64_t> Explorer::at(const std::vector<const ReachedPoint*>& points,
                                          const std::function<void(std::uint64_t, int)>& ended) {
  const std::uint64_t ways = ways_from(points);
  for (std::uint64_t seed = 1; seed <= ways; ++seed) {
    std::fflush(nullptr);  // or the branch would write again what this process holds
    const pid_t branch = ::fork();
    if (branch < 0) break;
    if (branch == 0) {
      end_with_parent();
      ++depth_;
      ++shared_->runs;
      ++shared_->branches;
      left_ = branches_max >> depth_;
      return seed;
    }
    int status = 0;
    while (::waitpid(branch, &status, 0) < 0 && errno == EINTR) {
    }
    ended(seed, status);
  }
  left_ -= ways;
  return std::nullopt;
}

}  // namespace squall::tools

#include "core/runtime/linux/descriptor_budget.h"

#include <sys/resource.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

namespace squall::runtime {
namespace {

// For descriptors that nothing counts: the reactor's own, directories that helper threads read or sync, and name look-ups.
constexpr std::size_t uncounted_descriptors = 16;
constexpr std::size_t cached_files_min = 4;

std::size_t open_files_limit() {
  constexpr rlim_t unlimited = rlim_t{1} << 30U;
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? std::min(limit.rlim_cur, unlimited) : unlimited;
}

std::size_t count_open_descriptors() {
  std::size_t count = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator at{"/proc/self/fd", error}, end; !error && at != end; at.increment(error)) ++count;
  return count;
}

}  // namespace

DescriptorBudget::DescriptorBudget() : inherited_{count_open_descriptors()} {}

std::size_t DescriptorBudget::files_max() const {
  const std::size_t limit = open_files_limit();
  // A burst of new connections uses these while evicted files are still being closed.
  const std::size_t headroom = std::clamp<std::size_t>(limit / 32, 4, 256);
  const std::size_t taken = inherited_ + uncounted_descriptors + claimed_ + headroom;
  return std::max(limit - std::min(limit, taken), cached_files_min);
}

bool DescriptorBudget::admits(AcceptPriority priority, std::size_t file_descriptors) const {
  const std::size_t limit = open_files_limit();
  const std::size_t for_files = std::max(limit / 4, std::min<std::size_t>(64, limit / 2));
  std::size_t for_higher = 0;
  if (priority != AcceptPriority::highest) for_higher += std::min<std::size_t>(limit / 32, 256);
  if (priority == AcceptPriority::normal) for_higher += std::min<std::size_t>(limit / 16, 1024);
  const std::size_t sockets = inherited_ + claimed_;
  return sockets + for_files + for_higher < limit && sockets + file_descriptors + uncounted_descriptors < limit;
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace squall::runtime

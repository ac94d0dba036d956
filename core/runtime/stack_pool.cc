#include "core/runtime/stack_pool.h"

#include <sanitizer/asan_interface.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/assert.h"

namespace squall::runtime {
namespace {

// Asked of the system at a time, and given back so: two calls less for each stack.
constexpr std::size_t stacks_in_row = 16;

std::size_t guard_bytes() {
  static const auto bytes = static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
  return bytes;
}

std::size_t row_bytes(std::size_t stack_bytes) { return stacks_in_row * (stack_bytes + guard_bytes()); }

// Of pools that are gone. A process that runs one simulation after the other maps and touches its stacks once.
struct IdleRows {
  ~IdleRows() {
    for (const StackRow& row : rows) munmap(row.base, row_bytes(row.stack_bytes));
  }
  std::vector<StackRow> rows;
};
thread_local IdleRows idle;  // allowed: a pool belongs to the thread of its engine, and nothing reads what a stack held before

StackRow take_row(std::size_t stack_bytes) {
  const auto found = std::ranges::find(idle.rows.rbegin(), idle.rows.rend(), stack_bytes, &StackRow::stack_bytes);
  if (found != idle.rows.rend()) {
    const StackRow row = *found;
    *found = idle.rows.back();
    idle.rows.pop_back();
    return row;
  }
  void* base = mmap(nullptr, row_bytes(stack_bytes), PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (base == MAP_FAILED)
    fatal(ExitCode::internal_error, "no address space left for another fiber's stack; check ulimit -v and vm.max_map_count");
  return {static_cast<std::byte*>(base), stack_bytes, 0};
}

}  // namespace

StackPool::StackPool(std::size_t stack_bytes)
    : stack_bytes_{(stack_bytes + guard_bytes() - 1) / guard_bytes() * guard_bytes()} {}

StackPool::~StackPool() {
  // The bottom frames of a fiber's stack are left without a return, so AddressSanitizer takes them for in use.
  for (const StackRow& row : rows_) ASAN_UNPOISON_MEMORY_REGION(row.base, row_bytes(stack_bytes_));
  // The first on top: the next simulation's fibers go as deep as this one's did in the same places, and touch no new pages.
  idle.rows.insert(idle.rows.end(), rows_.rbegin(), rows_.rend());
}

Stack StackPool::take() {
  const std::size_t place = taken_ % stacks_in_row;
  if (place == 0) rows_.push_back(take_row(stack_bytes_));
  StackRow& row = rows_.back();
  std::byte* low = row.base + place * (stack_bytes_ + guard_bytes()) + guard_bytes();
  if (place == row.usable) {
    if (mprotect(low, stack_bytes_, PROT_READ | PROT_WRITE) != 0)
      fatal(ExitCode::internal_error, "no memory left for another fiber's stack; check free memory and vm.max_map_count");
    ++row.usable;
  }
  // Stacks that all begin at the same place of a page would share the same few cache sets.
  const std::size_t stagger = taken_++ % 8 * 256;
  return Stack{low + stack_bytes_ - stagger, stack_bytes_ - stagger};
}

}  // namespace squall::runtime

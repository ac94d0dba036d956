// Fiber stacks: each with an unmapped guard page below it, so that an overflow faults instead of corrupting.
#pragma once

#include <cstddef>
#include <vector>

namespace squall::runtime {

struct Stack {
  void* top = nullptr;  // one past the highest byte: stacks grow down
  std::size_t size = 0;
};

// Stacks that lie side by side, of which the first `usable` may be written to.
struct StackRow {
  std::byte* base = nullptr;
  std::size_t stack_bytes = 0;  // of each, without its guard page
  std::size_t usable = 0;
};

class StackPool {
 public:
  // `stack_bytes` is rounded up to whole pages. Memory is touched only as deep as a fiber goes.
  explicit StackPool(std::size_t stack_bytes);
  // Its stacks stay with the thread, whose next pool takes them with the pages that they have.
  ~StackPool();
  StackPool(const StackPool&) = delete;
  StackPool& operator=(const StackPool&) = delete;

  // A stack for as long as the pool lives: whoever takes one uses it again and again.
  [[nodiscard]] Stack take();

 private:
  std::size_t stack_bytes_;
  std::size_t taken_ = 0;
  std::vector<StackRow> rows_;
};

}  // namespace squall::runtime

// Threads for system calls that may never return. Unlike with `Offload`, the caller can stop waiting, and the threads are not
// joined. The work must therefore own everything that it uses.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "core/runtime/linux/core.h"

namespace squall::runtime {

class DetachedPool {
 public:
  // Threads start on demand. `name` is a literal of at most 15 characters.
  DetachedPool(Core& core, const char* name, std::size_t threads_max, Duration timeout);
  ~DetachedPool();
  DetachedPool(const DetachedPool&) = delete;
  DetachedPool& operator=(const DetachedPool&) = delete;

  // May wait. Returns the `Result` of `work`, or `timed_out`. After a timeout or a cancellation, work that has not started is
  // dropped. Any thread may destroy the work and its result.
  template <class Work>
  std::invoke_result_t<Work&> run(Work work) {
    using Value = std::invoke_result_t<Work&>;
    const auto value = std::make_shared<Value>();
    if (!run_and_wait([value, owned = std::move(work)]() mutable { *value = owned(); })) {
      return std::unexpected{IoError::timed_out};
    }
    return std::move(*value);
  }

  // Returns a function that queues work without waiting. Any thread may call it, also after the pool was destroyed.
  using Poster = std::function<void(std::move_only_function<void()>)>;
  [[nodiscard]] Poster poster() const;

 private:
  struct Call;
  struct Shared;

  [[nodiscard]] bool run_and_wait(std::move_only_function<void()> work);
  void wake_callers();

  Core& core_;
  Duration timeout_;
  std::shared_ptr<Shared> shared_;
  Watch watch_;
};

}  // namespace squall::runtime

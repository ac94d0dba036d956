// A system call that the Linux runtime hands to a helper thread (core/runtime/linux/offload.h).
//
// Each watched directory has its own threads and queue, so calls that hang on one disk do not delay those on another.
// Other fibers may run before the call takes effect, or between its effect and its return. A call cannot be cancelled: a
// cancelled fiber waits for its end. After a write, the cancellation stays pending until the fiber's next wait.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/fifo.h"
#include "core/runtime/metrics.h"
#include "sim/world/scheduler.h"

namespace squall::sim {

class BlockingCall;

struct HelperThreads {
  std::uint32_t busy = 0;
  Fifo<BlockingCall*> queue;  // only the death of the process removes a call early
};

class BlockingCall {
 public:
  enum class Pool : std::uint8_t { blocking, writes };

  // Runs `work`, which may wait only without cancellation, and returns its result. From a fiber; may wait.
  template <class Work>
  static auto run(NodeWorld& world, std::string_view path, Work work, Pool pool = Pool::blocking) {
    BlockingCall call{world, path, pool};
    call.start();
    auto result = work();
    call.finish();
    return result;
  }

 private:
  BlockingCall(NodeWorld& world, std::string_view path, Pool pool) : world_{world}, path_{path}, pool_{pool} {}
  void start();
  void finish();
  void let_others_run();

  NodeWorld& world_;
  std::string_view path_;
  Pool pool_;
  HelperThreads* helpers_ = nullptr;
  runtime::PoolMetrics* metrics_ = nullptr;
  Instant started_;
  Waiter waiter_;
  bool has_thread_ = false;
  bool effect_first_ = false;  // other fibers run after the effect, not before it
};

}  // namespace squall::sim

// A system call that the Linux runtime hands to a helper thread (runtime/linux/offload.h).
//
// A process has a few such threads and one queue for all its disks, so calls that hang on one disk delay those on the others.
// Other fibers may run before the call takes effect, or between its effect and its return. A call cannot be cancelled: a
// cancelled fiber waits for its end.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/fifo.h"
#include "sim/scheduler.h"

namespace squall::sim {

class BlockingCall;

struct HelperThreads {
  std::uint32_t busy = 0;
  Fifo<BlockingCall*> queue;  // only the death of the process removes a call early
};

class BlockingCall {
 public:
  // Runs `work`, which may wait only without cancellation, and returns its result. From a fiber; may wait.
  template <class Work>
  static auto run(NodeWorld& world, std::string_view path, Work work) {
    BlockingCall call{world, path};
    call.start();
    auto result = work();
    call.finish();
    return result;
  }

 private:
  BlockingCall(NodeWorld& world, std::string_view path) : world_{world}, path_{path} {}
  void start();
  void finish();
  void let_others_run();

  NodeWorld& world_;
  std::string_view path_;
  Waiter waiter_;
  bool has_thread_ = false;
  bool effect_first_ = false;  // other fibers run after the effect, not before it
};

}  // namespace squall::sim

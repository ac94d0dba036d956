// Looks into the processes of a program: collects their stacks, or hands them to a debugger.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "sim/engine/run_driver.h"
#include "sim/features/applications/programs/hosted_program.h"

namespace squall::scenarios {
namespace {

using supervisor::LanguageRuntime;
using supervisor::ThreadStack;

std::vector<ThreadStack> merge_equal_stacks(const std::vector<ThreadStack>& stacks) {
  constexpr std::size_t stacks_max = 100;
  std::vector<ThreadStack> merged;
  for (const ThreadStack& one : stacks) {
    if (merged.size() == stacks_max || std::ranges::count(merged, one.frames, &ThreadStack::frames) > 0) continue;
    merged.push_back(one);
    const auto count = std::ranges::count(stacks, one.frames, &ThreadStack::frames);
    if (count > 1) merged.back().thread += fmt::format(", and {} more with this stack", count - 1);
  }
  return merged;
}

bool waits_in_event_loop(const std::vector<ThreadStack>& native) {
  return !native.empty() && std::ranges::any_of(native.front().frames | std::views::take(2),
                                                [](const std::string& frame) { return frame.starts_with("epoll_"); });
}

constexpr Duration stack_dump_time = std::chrono::seconds{1};

// A clock for one program, which advances while the simulation stands still.
class PrivateTimer final : public supervisor::Timer {
 public:
  explicit PrivateTimer(Instant start) : now_{start} {}

  [[nodiscard]] Instant now() const override { return now_; }
  void after(Duration delay, std::move_only_function<void()> callback) override {
    due_.emplace(now_ + delay, std::move(callback));
  }

  void run_for(Duration time) {
    const Instant end = now_ + time;
    while (!due_.empty() && due_.begin()->first <= end) {
      auto next = due_.extract(due_.begin());
      now_ = next.key();
      next.mapped()();
    }
  }

 private:
  Instant now_;
  std::multimap<Instant, std::move_only_function<void()>> due_;
};

}  // namespace

std::vector<ThreadStack> HostedProgram::take_stacks(RunDriver& driver) {
  return collect_stacks([&] { driver.run_until("reading stacks", site_.cluster.now() + stack_dump_time, nullptr); });
}

std::vector<ThreadStack> HostedProgram::take_stacks_in_private() {
  auto owned = std::make_unique<PrivateTimer>(site_.cluster.now());
  PrivateTimer& timer = *owned;
  private_timer_ = std::move(owned);
  program_->use_timer(timer);
  program_->set_paused(false);
  return collect_stacks([&timer] { timer.run_for(stack_dump_time); });
}

void HostedProgram::lend_to_debugger(const std::function<void(const std::vector<int>&)>& debug) {
  program_->lend_to_debugger([&debug, processes = program_->process_ids()] { debug(processes); });
}

std::vector<ThreadStack> HostedProgram::collect_stacks(const std::function<void()>& wait) {
  constexpr std::size_t processes_max = 16;
  thread_faults_.clear();
  std::vector<int> processes = program_->process_ids();
  processes.resize(std::min(processes.size(), processes_max));
  std::map<int, std::vector<ThreadStack>> native;
  for (const int id : processes)
    native[id] = supervisor::native_stacks(id, site_.host.mode() == supervisor::TimeMode::virtual_time);
  std::vector<ThreadStack> stacks;
  // One at a time, because they share their output. Children come first, because they die with their parent.
  for (const int id : processes | std::views::reverse) {
    if (std::ranges::count(program_->process_ids(), id) == 0) continue;
    const LanguageRuntime runtime = supervisor::runtime_of(id);
    if (runtime == LanguageRuntime::node && waits_in_event_loop(native[id]))
      stacks.push_back(
          {"JavaScript", {"no code runs: the event loop is idle, so look for a promise or callback that never completes"}});
    if (stack_dump_signal(runtime) == 0) continue;
    stack_dump_.emplace();
    program_->signal_process(id, stack_dump_signal(runtime));
    wait();
    const std::vector<ThreadStack> printed = parse_stack_dump(runtime, std::exchange(stack_dump_, std::nullopt).value_or(""));
    stacks.insert(stacks.end(), printed.begin(), printed.end());
    if (!printed.empty() && runtime != LanguageRuntime::python) native[id].clear();  // Python's clients may be native code
  }
  for (const int id : processes | std::views::reverse) stacks.insert(stacks.end(), native[id].begin(), native[id].end());
  return merge_equal_stacks(stacks);
}

}  // namespace squall::scenarios

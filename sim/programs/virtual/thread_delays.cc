#include "sim/programs/virtual/thread_delays.h"

#include <fnmatch.h>

#include <algorithm>
#include <string>
#include <utility>

#include "sim/programs/virtual/clock_page.h"
#include "sim/programs/virtual/switch_points.h"

namespace squall::supervisor {
namespace {

// A delayed thread looks this often whether its fault has ended.
constexpr Duration delay_check_interval = std::chrono::milliseconds{10};
// Each instruction before a delay costs a stop of up to 20 µs, so they are limited to 25,000 in a virtual second.
constexpr std::uint64_t delay_instructions_max = 4'096;
constexpr Duration time_per_instruction = std::chrono::microseconds{40};
constexpr Duration instruction_burst = std::chrono::seconds{1};

// Linux keeps 15 characters of a name. A thread mostly sets its name as it starts, so it is read less often later.
bool may_affect(const ThreadFault& fault, Thread& thread) {
  constexpr std::size_t name_size_max = 15;
  constexpr std::uint64_t steps_per_reading = 32;
  if (fault.threads == "*") return true;
  ThreadDelay& delay = thread.delay;
  if (const std::uint64_t step = delay.steps_with_name++; step < steps_per_reading || step % steps_per_reading == 0)
    delay.name = thread.tracee.name();
  const std::string_view start = std::string_view{fault.threads}.substr(0, fault.threads.find('*'));
  const bool is_cut_name = delay.name.size() == name_size_max && start.starts_with(delay.name);
  return is_cut_name || fnmatch(fault.threads.c_str(), delay.name.c_str(), 0) == 0;
}

}  // namespace

// About half of the threads are chosen at a time, so that the others get ahead of them. The first one always is, and so is one
// that the fault names.
void ThreadDelays::plan_delay(Thread& thread, std::uint64_t key, const ThreadFault& fault, Instant now) {
  constexpr std::uint64_t steps_per_choice = 64;
  const auto [stream, is_first] = streams_.try_emplace(key, random_.fork(std::to_string(fault.seed)));
  Random& random = stream->second;
  ThreadDelay& delay = thread.delay;
  const auto [choice, is_new] = delay.is_chosen_by.try_emplace(key);
  if (is_new || random.chance(1, steps_per_choice)) choice->second = is_first || fault.threads != "*" || random.chance(1, 2);
  // A switch point is a likelier place for a race than a system call.
  const std::optional<std::string> place = switch_point_of(thread);
  if ((!choice->second && !place) || !random.chance(fault.delays_per_million, 1'000'000)) return;
  const Duration longest = fault.delay_max / (std::int64_t{1} << random.below(6));
  delay.fault = key;
  delay.left = random.between(longest / 2, longest);
  if (!place && random.chance(1, 2) && instructions_paid_until_ <= now + instruction_burst) {
    delay.instructions = 1 + random.below(delay_instructions_max);
    instructions_paid_until_ =
        std::max(instructions_paid_until_, now) + time_per_instruction * static_cast<std::int64_t>(delay.instructions);
  }
  if (fault.on_effect) fault.on_effect({thread.tracee.name(), place.value_or(""), delay.left});
}

bool ThreadDelays::holds(Thread& thread, Instant now) {
  ThreadDelay& delay = thread.delay;
  const Duration work = std::max(call_time, thread.cpu_time - std::exchange(delay.seen_cpu_time, thread.cpu_time));
  const bool was_held = std::exchange(delay.is_held, false);
  delay.instructions = 0;
  if (!is_active() || !faults_->contains(delay.fault)) delay.left = {};
  if (!is_active()) return false;
  for (auto one = faults_->begin(); !was_held && delay.left == Duration{} && one != faults_->end(); ++one) {
    const auto& [key, fault] = *one;
    if (fault.delays_per_million > 0 && may_affect(fault, thread)) plan_delay(thread, key, fault, now);
  }
  auto slowest = faults_->end();
  for (auto one = faults_->begin(); !was_held && delay.left == Duration{} && one != faults_->end(); ++one) {
    const std::int64_t most = slowest == faults_->end() ? 100 : slowest->second.slowdown_percent;
    if (one->second.slowdown_percent > most && may_affect(one->second, thread)) slowest = one;
  }
  if (slowest != faults_->end()) {
    delay.fault = slowest->first;
    delay.left = work * (slowest->second.slowdown_percent - 100) / 100;
    if (slowest->second.on_effect) slowest->second.on_effect({});
  }
  if (delay.left == Duration{} || delay.instructions > 0) return false;
  const Duration slice = std::min(delay.left, delay_check_interval);
  delay.left -= slice;
  delay.is_held = true;
  thread.wait = WaitKind::delayed;
  thread.wake_at = now + slice;
  return true;
}

}  // namespace squall::supervisor

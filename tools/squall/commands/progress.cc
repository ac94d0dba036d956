#include "tools/squall/commands/progress.h"

#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <cstdio>

#include "sim/runner/scale/estimate.h"
#include "sim/scenario/plan/freeze.h"
#include "tools/squall/host/freed_memory.h"
#include "tools/squall/host/status_line.h"

namespace squall::tools {
namespace {

constexpr Duration long_run_min = std::chrono::seconds{10};

// On the steady clock; 0: never.
std::atomic<std::int64_t>& interrupted_at_ns() {
  static constinit std::atomic<std::int64_t> time{0};
  return time;
}

// `timeout` and some wrappers deliver one Ctrl-C twice.
void defer_interrupt(int number) {
  const Duration now = std::chrono::steady_clock::now().time_since_epoch();
  if (interrupted_at_ns() == 0) interrupted_at_ns() = now.count();
  if (now - Duration{interrupted_at_ns().load()} < std::chrono::seconds{1}) return;
  (void)std::signal(number, SIG_DFL);
  (void)std::raise(number);
}

// Does not throw: a closed standard error must not end the run.
void write_progress(const std::string& text) { (void)std::fputs(text.c_str(), stderr); }

std::string estimate_text(const scenarios::RunEstimate& estimate, std::int64_t factor) {
  const std::int64_t seconds = std::chrono::ceil<std::chrono::seconds>(estimate.time).count();
  return fmt::format("estimate{}: about {} and {} of memory", factor > 1 ? fmt::format(" at scale {}", factor) : "",
                     seconds < 180 ? fmt::format("{} s", seconds) : fmt::format("{} min", seconds / 60),
                     scenarios::show_memory(estimate.memory_bytes));
}

}  // namespace

std::string estimate_report(const scenarios::Scenario& scenario, std::uint64_t seed, bool as_json) {
  const scenarios::Scenario real = scenarios::freeze(scenario, seed);
  const std::int64_t factor = scenarios::scale_factor_of(real);
  const scenarios::RunEstimate estimate = scenarios::estimate_run(real, factor);
  if (!as_json) return estimate_text(estimate, factor);
  return fmt::format(R"({{"scale": {}, "cpu_s": {:.2f}, "memory_bytes": {}, "events": {}}})", factor,
                     std::chrono::duration<double>{estimate.time}.count(), estimate.memory_bytes, estimate.events);
}

ProgressLine::ProgressLine(bool only_if_long) : shown_{!only_if_long} {}

void ProgressLine::announce(const scenarios::Scenario& scenario, std::uint64_t seed) {
  const scenarios::Scenario real = scenarios::freeze(scenario, seed);
  const std::int64_t factor = scenarios::scale_factor_of(real);
  const scenarios::RunEstimate estimate = scenarios::estimate_run(real, factor);
  factor_ = static_cast<std::uint64_t>(factor);
  if (estimate.time < long_run_min) return;
  use_huge_pages();
  shown_ = true;
  duration_ = real.run.duration;
  write_progress(estimate_text(estimate, factor) + "; Ctrl-C gives a partial report\n");
  if (estimate.time < std::chrono::minutes{10}) return;
  scenarios::Scenario automatic = real;
  automatic.run.scale = 0;
  const bool scaling_helps = scenarios::estimate_run(real, scenarios::scale_factor_of(automatic)).time < estimate.time / 2;
  write_progress(scaling_helps ? "for a faster run, set `scale = \"auto\"` in [run]\n"
                               : "for a faster run, lower run.duration; `preload` gives a topic its earlier data\n");
}

void ProgressLine::show(std::uint64_t seed, const scenarios::Progress& progress) {
  if (!shown_) return;
  if (!is_status_due()) return;
  const Duration at = progress.at.time_since_epoch();
  const std::string share = at < duration_ ? fmt::format(" ({}%)", at / (duration_ / 100 + Duration{1})) : "";
  std::string line = fmt::format("seed {}: {} at {}{}", seed, progress.phase, scenarios::show_time(progress.at), share);
  // The tally counts only the simulated workloads, and not applications.
  if (progress.tally.records_acked + progress.tally.records_read > 0)
    line += fmt::format(", {} acknowledged, {} read", progress.tally.records_acked * factor_,
                        progress.tally.records_read * factor_);
  show_status(line);
}

void ProgressLine::clear() { clear_status(); }

DeferredInterrupt::DeferredInterrupt() {
  interrupted_at_ns() = 0;
  struct sigaction action{};
  action.sa_handler = defer_interrupt;
  action.sa_flags = SA_RESTART;
  sigaction(SIGINT, nullptr, &previous_);
  if (previous_.sa_handler != SIG_IGN) sigaction(SIGINT, &action, nullptr);
}

DeferredInterrupt::~DeferredInterrupt() {
  sigaction(SIGINT, &previous_, nullptr);
  if (!is_pending()) return;
  (void)std::fflush(stdout);
  (void)std::raise(SIGINT);
}

bool DeferredInterrupt::is_pending() { return interrupted_at_ns() != 0; }

}  // namespace squall::tools

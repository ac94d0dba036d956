// The timed faults of a node, and the reasons for which a ready fiber does not run.
#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "sim/node.h"
#include "sim/node_world.h"
#include "sim/simulation.h"

namespace squall::sim {
namespace {

constexpr std::array<std::string_view, timed_fault_kind_count> timed_fault_names{
    "fiber-delay", "disk-delay",       "connection-delay", "connection-stall", "request-delay",
    "short-io",    "descriptor-limit", "dns-slow",         "dns-failure",      "dns-dead-address"};

}  // namespace

FaultId Node::inject(TimedFaultKind kind, const TimedFaultOptions& options) {
  TimedFault& timed = fault(kind);
  timed.id = simulation_.inject(timed_fault_names[static_cast<std::size_t>(kind)], name());
  const auto still_delayed = timed.active(simulation_.now()) ? timed.options.api_keys : std::bitset<128>{};
  timed.until = std::max(timed.until, simulation_.now() + options.duration);
  timed.options = options;
  timed.options.api_keys |= still_delayed;
  timed.random = simulation_.fork_random(fmt::format("timed fault {}", timed.id));
  if (kind == TimedFaultKind::fiber_delay) holds_fibers_ = true;
  if (kind == TimedFaultKind::connection_delay || kind == TimedFaultKind::connection_stall ||
      kind == TimedFaultKind::request_delay) {
    simulation_.network().expect_connection_faults(timed.until);
  }
  return timed.id;
}

FaultId Node::limit_descriptors(std::size_t spare, Duration duration) {
  descriptor_limit_ = (state_ == NodeState::running ? worlds_.back()->open_descriptors() : 0) + spare;
  return inject(TimedFaultKind::descriptor_limit, {.duration = duration});
}

void Node::end_timed_faults() {
  for (TimedFault& timed : timed_faults_) timed.until = {};
  release_delays();
}

void Node::end_timed_fault(TimedFaultKind kind) {
  fault(kind).until = {};
  release_delays();
}

void Node::release_delays() {
  fault_waiters_.release_all(simulation_.scheduler());
  for (const auto& disk : disks_) disk->release_waiters();
  for (DelayedFiber& delayed : delayed_) release(delayed);
  simulation_.network().release_connections(*this);
}

bool Node::sample(TimedFaultKind kind) {
  TimedFault& timed = fault(kind);
  if (!timed.sample(simulation_.now())) return false;
  simulation_.hit(timed.id);
  return true;
}

std::optional<Instant> Node::sample_disk_delay(std::string_view path) {
  TimedFault& timed = fault(TimedFaultKind::disk_delay);
  const Instant now = simulation_.now();
  if (!timed.sample(now)) return std::nullopt;
  simulation_.ledger().hit_file(timed.id, now, path);
  return timed.sample_delay_end(now);
}

// The Linux listener keeps a quarter of the limit for files (runtime/linux/listener.cc).
bool Node::has_descriptor(std::size_t open, DescriptorUse use) {
  const auto allows = [&](std::size_t limit) {
    const std::size_t reserve = std::max(limit / 4, std::min<std::size_t>(64, limit / 2));
    return open < (use == DescriptorUse::accept ? limit - reserve : limit);
  };
  if (!allows(options_.handles_max)) return false;
  const TimedFault& timed = fault(TimedFaultKind::descriptor_limit);
  if (!timed.active(simulation_.now()) || allows(descriptor_limit_)) return true;
  simulation_.hit(timed.id);
  return false;
}

// ---- fibers that are ready and do not run ----

void Node::block_other_fibers() {
  SQUALL_ASSERT(blocking_fiber_ == nullptr, "no other fiber runs while one blocks the thread");
  if (!frozen()) frozen_since_ = simulation_.now();
  blocking_fiber_ = simulation_.scheduler().running();
  holds_fibers_ = true;
}

void Node::unblock_other_fibers() {
  blocking_fiber_ = nullptr;
  if (!paused_) thaw();
}

void Node::thaw() {
  const Duration stall = simulation_.now() - frozen_since_;
  if (!frozen() && stall >= runtime::MachineMetrics::shortest_stall) world().metrics().machine().stalls.observe(stall);
  simulation_.scheduler().thaw(frozen_);
}

bool Node::hold(runtime::Fiber& fiber) {
  if (paused_ || (blocking_fiber_ != nullptr && blocking_fiber_ != &fiber)) {
    frozen_.push_back(&fiber);
    if (paused_) simulation_.hit(pause_fault_);
    return true;
  }
  if (blocking_fiber_ != nullptr) return false;
  const bool was_delayed = std::erase_if(delayed_, [&](const DelayedFiber& one) { return one.fiber == &fiber; }) > 0;
  TimedFault& timed = fault(TimedFaultKind::fiber_delay);
  holds_fibers_ = timed.active(simulation_.now()) || !delayed_.empty();
  if (was_delayed || !sample(TimedFaultKind::fiber_delay)) return false;
  delayed_.push_back({.fiber = &fiber, .serial = ++delay_serial_});
  simulation_.at(timed.sample_delay_end(simulation_.now()), [this, serial = delay_serial_] {
    const auto found = std::ranges::find(delayed_, serial, &DelayedFiber::serial);
    if (found != delayed_.end()) release(*found);
  });
  return true;
}

void Node::release(DelayedFiber& delayed) {
  if (!std::exchange(delayed.released, true)) simulation_.scheduler().requeue(*delayed.fiber);
}

}  // namespace squall::sim

#include "sim/world/node.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "core/base/assert.h"
#include "sim/world/node_world.h"
#include "sim/world/simulation.h"

namespace squall::sim {
namespace {

// How long a process that returns is given to let its fibers end, before what is left counts as leaked.
constexpr Duration exit_grace = std::chrono::milliseconds{1};

// Values are hashed: append only.
enum class NodeChange : std::uint8_t { started = 1, ended = 2, crashed = 3, powered_off = 4, paused = 5, resumed = 6 };

void note(NodeWorld& world, NodeChange change, std::uint32_t incarnation) {
  world.record(Crossing::node, static_cast<std::uint64_t>(change), incarnation);
}

}  // namespace

Node::Node(Simulation& simulation, std::uint32_t index, NodeOptions options)
    : simulation_{simulation},
      index_{index},
      options_{std::move(options)},
      clock_{options_.clock, simulation.options().wall_start},
      cores_{options_.cores != 0 ? options_.cores : options_.profile.cores, options_.shared_cores},
      nic_out_{options_.profile.network.bytes_per_second},
      nic_in_{options_.profile.network.bytes_per_second},
      page_cache_{options_.profile.page_cache_bytes} {
  update_prices();
  const bool has_root = std::ranges::any_of(options_.disks, [](const DiskOptions& disk) { return disk.mount == "/"; });
  if (!has_root) options_.disks.push_back({});
  std::ranges::sort(options_.disks, [](const DiskOptions& left, const DiskOptions& right) {
    return left.mount.size() != right.mount.size() ? left.mount.size() > right.mount.size() : left.mount < right.mount;
  });
  for (const DiskOptions& disk : options_.disks) {
    disks_.push_back(
        std::make_unique<Disk>(*this, disk.mount, options_.profile.disk, disk.capacity_bytes, disk_random(disk.mount)));
  }
}

Random Node::disk_random(std::string_view mount) const {
  return simulation_.fork_random(fmt::format("disks of {}", options_.name)).fork(mount);
}

void Node::reseed_disks() {
  for (const auto& disk : disks_) disk->reseed(disk_random(disk->mount()));
}

Node::~Node() = default;

Instant Node::local_now() const { return clock_.monotonic(simulation_.now()); }

Disk& Node::disk(std::string_view path) {
  for (const auto& disk : disks_) {
    const std::string& mount = disk->mount();
    if (mount == "/") return *disk;
    if (path.starts_with(mount) && (path.size() == mount.size() || path[mount.size()] == '/')) return *disk;
  }
  return *disks_.back();
}

// ---- life-cycle ----

void Node::start(std::string_view process, ProcessFunction function) {
  process_ = process;
  function_ = std::move(function);
  restart();
}

void Node::restart() {
  SQUALL_ASSERT(state_ != NodeState::running, "a machine runs one process");
  SQUALL_ASSERT(function_ != nullptr, "a process is started before it is restarted");
  if (state_ == NodeState::powered_off) {
    state_ = NodeState::off;
    simulation_.network().powered_on(*this);
  }
  launch();
}

void Node::launch() {
  ++incarnation_;
  worlds_.push_back(std::make_unique<NodeWorld>(*this, incarnation_));
  NodeWorld& world = *worlds_.back();
  state_ = NodeState::running;
  stop_handler_ = nullptr;
  stopping_ = false;
  main_state_ = MainState::not_started;
  cores_.clear(simulation_.now());
  note(world, NodeChange::started, incarnation_);
  main_ = world.spawn(process_, [this, &world] {
    if (std::exchange(main_state_, MainState::running) == MainState::stop_pending) {
      world.spawn("stop", [this] { request_stop(); });
    }
    try {
      function_(world);
    } catch (const runtime::FiberCancelled&) {
      if (world.dead()) throw;
    }
    if (!world.dead()) main_state_ = MainState::returned;
    if (!world.dead()) leaks_ = {};  // a kill may come before they are counted
    stop_handler_ = nullptr;         // it may refer to the function's stack
    // A fiber that a fault or a thread's job holds back has not had its chance to end.
    for (bool delayed = true; delayed;) {
      delayed = holds_fibers_ || simulation_.scheduler().has_pending_cancellation(world);
      const auto pause_serial = pause_serial_;  // a whole pause may fall within the wait
      world.wait_full(simulation_.now() + exit_grace);
      delayed = (delayed || holds_fibers_ || pause_serial != pause_serial_) && simulation_.scheduler().fibers_of(world) > 1;
    }
    process_returned(world);
  });
}

void Node::process_returned(NodeWorld& world) {
  if (world.dead()) return;
  leaks_ = count_leaks(world);
  note(world, NodeChange::ended, incarnation_);
  end_process(NodeState::off);
}

LeakReport Node::count_leaks(const NodeWorld& world) const {
  return {.fibers = simulation_.scheduler().fibers_of(world) - 1,  // all but the main one
          .connections = world.open_connections,
          .listeners = world.open_listeners,
          .files = world.open_files,
          .locks = world.locked_paths.size(),
          .fiber_names = simulation_.scheduler().other_fibers_of(world)};
}

void Node::request_stop() {
  if (state_ != NodeState::running) return;
  if (std::exchange(stopping_, stop_handler_ || stopping_)) return;
  if (stop_handler_) {
    // The main function may return before this fiber runs.
    world().spawn("stop", [this] {
      if (auto handler = std::exchange(stop_handler_, nullptr)) handler();
    });
  } else if (main_state_ == MainState::running) {
    world().cancel(main_);
  } else if (main_state_ == MainState::not_started) {
    main_state_ = MainState::stop_pending;  // a fiber that is cancelled before it starts never runs, so it would never exit
  }
}

void Node::end_process(NodeState next) {
  NodeWorld& world = *worlds_.back();
  world.die();
  if (paused_) {
    paused_ = false;
    pauses_.clear();
    ++pause_serial_;
  }
  state_ = next;
  frozen_.clear();
  delayed_.clear();
  blocking_fiber_ = nullptr;
  simulation_.network().process_gone(world, next == NodeState::powered_off);
  simulation_.scheduler().unwind(world);
  simulation_.network().process_ended(*this);
}

FaultId Node::crash() {
  if (state_ != NodeState::running) return 0;
  const FaultId fault = simulation_.inject("crash", name());
  simulation_.hit(fault);
  note(*worlds_.back(), NodeChange::crashed, incarnation_);
  end_process(NodeState::off);
  return fault;
}

FaultId Node::power_cut(PowerCut fates) {
  if (state_ == NodeState::powered_off) return 0;
  const FaultId fault = simulation_.inject("power-cut", name());
  if (state_ == NodeState::running) {
    simulation_.hit(fault);
    note(*worlds_.back(), NodeChange::powered_off, incarnation_);
    end_process(NodeState::powered_off);
  }
  state_ = NodeState::powered_off;
  for (const auto& disk : disks_) disk->power_cut(fates, fault);
  page_cache_.clear();
  cache_fault_ = 0;  // reads are cold anyway
  return fault;
}

FaultId Node::wipe() {
  FaultId fault = power_cut();
  if (fault == 0) fault = simulation_.inject("wiped-disks", name());  // it had no power
  for (const auto& disk : disks_) disk->wipe(fault);
  return fault;
}

FaultId Node::pause() {
  if (state_ != NodeState::running) return 0;
  const FaultId fault = simulation_.inject("pause", name(), [this](FaultId id) {
    if (pauses_.remove(id) && pauses_.empty()) resume();
  });
  pauses_.add(fault);
  if (paused_) {
    simulation_.ledger().hit(fault, simulation_.now(), frozen_.size());
    return fault;
  }
  if (!frozen()) frozen_since_ = simulation_.now();
  paused_ = holds_fibers_ = true;
  ++pause_serial_;
  note(*worlds_.back(), NodeChange::paused, incarnation_);
  return fault;
}

FaultId Node::pause(Duration duration) {
  const FaultId fault = pause();
  if (fault != 0) simulation_.end_fault_at(simulation_.now() + duration, fault);
  return fault;
}

void Node::resume() {
  if (!paused_) return;
  pauses_.clear();
  paused_ = false;
  ++pause_serial_;
  note(*worlds_.back(), NodeChange::resumed, incarnation_);
  thaw();
}

FaultId Node::slow_cpu(std::uint64_t percent) {
  if (percent == 100) return 0;
  const FaultId fault = simulation_.inject("slow-cpu", name(), [this](FaultId id) {
    if (cpu_percents_.remove(id)) update_prices();
  });
  cpu_percents_.add(fault, percent);
  update_prices();
  return fault;
}

void Node::update_prices() {
  const std::uint64_t percent = cpu_percents_.strongest(100);
  for (std::size_t i = 0; i < prices_.size(); ++i) prices_[i] = options_.profile.price_ps[i] * percent / 100;
}

FaultId Node::jump_clock(Duration step) {
  clock_.jump(step);
  clock_fault_ = simulation_.inject("clock-jump", name());
  return clock_fault_;
}

void Node::correct_clock() {
  clock_.correct(simulation_.now());
  clock_fault_ = 0;
}

FaultId Node::limit_page_cache(std::uint64_t bytes) {
  page_cache_bytes_ = bytes;
  update_page_cache();
  cache_fault_ = simulation_.inject("page-cache", name());
  return cache_fault_;
}

FaultId Node::take_memory(std::uint64_t bytes) {
  cache_fault_ = simulation_.inject("memory-hog", name(), [this](FaultId id) {
    if (taken_memory_.remove(id)) update_page_cache();
  });
  taken_memory_.add(cache_fault_, bytes);
  update_page_cache();
  simulation_.hit(cache_fault_);
  return cache_fault_;
}

std::uint64_t Node::taken_memory() const {
  std::uint64_t sum = 0;
  for (const auto& one : taken_memory_) sum += one.effect;
  return sum;
}

void Node::update_page_cache() {
  constexpr std::uint64_t kept_bytes = 4 << 20;  // Linux kills a process before it evicts the last pages
  disk().run_flushers();                         // under the old dirty limits
  page_cache_.set_limit(page_cache_bytes_ -
                        std::min(taken_memory(), page_cache_bytes_ - std::min(page_cache_bytes_, kept_bytes)));
}

FaultId Node::drop_caches() {
  page_cache_.clear();
  cache_fault_ = simulation_.inject("drop-cache", name());
  return cache_fault_;
}

FaultId Node::drift_clock(std::int64_t ppm) {
  if (ppm == 0) return 0;
  const FaultId fault = simulation_.inject("clock-drift", name(), [this](FaultId id) {
    if (drifts_.remove(id)) update_drift();
  });
  drifts_.add(fault, ppm);
  update_drift();
  simulation_.hit(fault);
  return fault;
}

void Node::update_drift() {
  const auto is_weaker = [](std::int64_t one, std::int64_t other) { return std::abs(one) < std::abs(other); };
  clock_.set_drift(drifts_.strongest(options_.clock.drift_ppm, is_weaker), simulation_.now());
}

FaultId Node::limit_nic(std::uint64_t bytes_per_second) {
  if (bytes_per_second == 0) return 0;
  const FaultId fault = simulation_.inject("nic-limit", name(), [this](FaultId id) {
    if (nic_limits_.remove(id)) update_nic_rate();
  });
  nic_limits_.add(fault, bytes_per_second);
  update_nic_rate();
  return fault;
}

void Node::end_nic_limits() {
  nic_limits_.clear();
  update_nic_rate();
}

void Node::update_nic_rate() {
  const std::uint64_t rate = nic_limits_.lowest(options_.profile.network.bytes_per_second);
  for (Channel* channel : {&nic_out_, &nic_in_}) {
    channel->set_rate(rate);
    simulation_.network().rate_changed(*channel);
  }
}

void Node::heal() {
  resume();
  for (const auto& one : disks_) one->heal();
  end_timed_faults();
  cpu_percents_.clear();
  update_prices();
  if (!std::exchange(taken_memory_, {}).empty()) update_page_cache();
  if (!std::exchange(drifts_, {}).empty()) update_drift();
  correct_clock();
}

runtime::World& Node::world() {
  SQUALL_ASSERT(!worlds_.empty(), "a machine has a world once a process was started");
  return *worlds_.back();
}

void Node::spawn(std::string_view name, runtime::FiberFunction function) { world().spawn(name, std::move(function)); }

// ---- dirty pages ----

void Node::note_dirty() {
  if (writeback_armed_) return;
  writeback_armed_ = true;
  simulation_.scheduler().push(simulation_.now() + options_.profile.vm.interval, EventKind::writeback, index_, 0);
}

void Node::write_back() {
  writeback_armed_ = false;
  bool left = false;
  const Instant now = simulation_.now();
  for (const auto& disk : disks_)
    left |= disk->device().stalled_until() > now || disk->write_back(now, now - options_.profile.vm.expire);
  if (left) note_dirty();
}

}  // namespace squall::sim

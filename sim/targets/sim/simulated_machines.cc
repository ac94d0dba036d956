#include "sim/targets/sim/simulated_machines.h"

#include <algorithm>
#include <utility>

namespace squall::scenarios {
namespace {

bool is_mostly_busy(Duration busy, Duration elapsed) { return elapsed > Duration{} && busy >= elapsed / 10 * 9; }

PathState transfer_state(const sim::Stream& stream, std::size_t side) {
  using enum PathState::Kind;
  const sim::Channel* const bottleneck = stream.pipes.at(side).flow.bottleneck;
  sim::Node& from = *stream.sides.at(side).node;
  sim::Node& to = *stream.sides.at(1 - side).node;
  if (stream.pipes.at(side).flow.channels.empty() || bottleneck == nullptr) return {tcp_window};
  if (bottleneck == &from.nic_out())
    return {network_out, from.index(), from.nic_faults().empty() ? 0 : from.nic_faults().begin()->id};
  if (bottleneck == &to.nic_in()) return {network_in, to.index(), to.nic_faults().empty() ? 0 : to.nic_faults().begin()->id};
  return {link_bandwidth, 0, stream.pipes.at(side).link->bandwidth_fault};
}

PathState pipe_state(const sim::Stream& stream, std::size_t side, Instant now) {
  using enum PathState::Kind;
  const sim::Pipe& pipe = stream.pipes.at(side);
  if (pipe.stalled || pipe.delayed_until > now) return {delayed};
  const bool has_bytes = !pipe.segments.empty() || !pipe.transfers.empty();
  if (has_bytes && stream.forgotten != 0) return {silent, 0, stream.forgotten};
  const Duration travel_max = 2 * pipe.link->latency + 20 * pipe.link->jitter + std::chrono::milliseconds{20};
  if (!pipe.segments.empty() && pipe.segments.front().arrival > now + travel_max)
    return {retransmission, 0, pipe.link->losses.empty() ? 0 : pipe.link->losses.begin()->id};
  return pipe.transfers.empty() ? PathState{} : transfer_state(stream, side);
}

PathState stream_state(const sim::Stream& stream, Instant now) {
  if (stream.sides[0].gone) return {};
  const PathState out = pipe_state(stream, 0, now);
  const PathState back = pipe_state(stream, 1, now);
  const PathState worse = out.kind >= back.kind ? out : back;
  // A machine that lost power has sent no reset.
  const bool is_half_open = stream.sides[1].gone && stream.pipes[1].end == sim::PipeEnd::open && !stream.sides[0].reset;
  if (worse.kind == PathState::Kind::free && (is_half_open || stream.forgotten != 0))
    return {PathState::Kind::silent, 0, stream.forgotten};
  return worse;
}

}  // namespace

std::int64_t delayed_accepts_of(runtime::World& world) {
  const auto& counters = world.metrics().counters();
  const auto found = counters.find("squall_quota_delayed_accepts_total");
  return found == counters.end() ? 0 : static_cast<std::int64_t>(found->second.value);
}

void SimulatedMachines::sample() {
  sampled_before_ = std::exchange(sampled_, simulation_.now());
  machines_.resize(simulation_.node_count());
  for (std::size_t at = 0; at < machines_.size(); ++at) sample(simulation_.node(at), machines_[at], sampled_ - sampled_before_);
  paths_.reset();
}

void SimulatedMachines::sample(sim::Node& node, Machine& machine, Duration elapsed) const {
  MachineLoad& load = machine.load;
  node.usage().enable();
  load = {.usage = node.usage().take(), .first_shortage = node.usage().first_shortage};
  const Duration cpu_busy = node.cores().busy_time(sampled_) / static_cast<std::int64_t>(node.cores().count());
  load.is_cpu_saturated = is_mostly_busy(cpu_busy - std::exchange(machine.cpu_busy, cpu_busy), elapsed);
  const auto background = load.usage.find(sim::no_peer);
  load.has_busy_background = background != load.usage.end() &&
                             is_mostly_busy(Duration{background->second.at(std::to_underlying(sim::Usage::cpu))}, elapsed);
  if (node.state() == sim::NodeState::running) {
    const runtime::PoolMetrics& jobs = node.world().metrics().machine().job_pool;
    load.has_queued_jobs = jobs.threads > 0 && jobs.pending > jobs.threads;
    // One delay lasts for at most a quota window, which is a second by default.
    const std::int64_t delayed = delayed_accepts_of(node.world());
    if (delayed > std::exchange(machine.delayed_accepts, delayed))
      machine.delays_accepts_until = sampled_ + std::chrono::seconds{1};
    load.delays_accepts = sampled_ < machine.delays_accepts_until;
  }
  load.has_serial_disk_waits = std::ranges::any_of(load.usage, [elapsed](const auto& one) {
    return one.first != sim::no_peer && Duration{one.second.at(std::to_underlying(sim::Usage::disk_waits))} > elapsed / 2;
  });
  machine.disks_busy.resize(node.disks().size());
  for (std::size_t at = 0; at < node.disks().size(); ++at) {
    sim::Disk& disk = *node.disks()[at];
    const Duration busy = disk.device().busy_time(sampled_);
    const bool is_busy = is_mostly_busy(busy - std::exchange(machine.disks_busy[at], busy), elapsed);
    // A wait that is far from its end shows a stalled disk, or a long queue.
    if ((is_busy && disk.is_awaited(sampled_before_)) || disk.is_awaited(sampled_ + elapsed / 2)) load.is_disk_saturated = true;
  }
}

FaultId SimulatedMachines::cut_by(NodeIndex one, NodeIndex other) const {
  for (const sim::Link* link : {simulation_.network().find_link(one, other), simulation_.network().find_link(other, one)}) {
    if (link != nullptr && link->blocked()) return link->blocks.begin()->id;
  }
  return 0;
}

bool SimulatedMachines::has_late_name(NodeIndex node) const {
  const sim::AddressBook& addresses = simulation_.network().addresses();
  return addresses.look_up(node) != addresses.address_of(node);
}

PathState SimulatedMachines::path(NodeIndex client, NodeIndex server) {
  if (!paths_) {
    paths_.emplace();
    for (const auto& stream : simulation_.network().streams()) {
      const PathState state = stream == nullptr ? PathState{} : stream_state(*stream, simulation_.now());
      if (state.kind == PathState::Kind::free) continue;
      PathState& worst = (*paths_)[{stream->sides[0].node->index(), stream->sides[1].node->index()}];
      if (state.kind > worst.kind) worst = state;
    }
  }
  const auto found = paths_->find({client, server});
  return found == paths_->end() ? PathState{} : found->second;
}

bool SimulatedMachines::is_throttled(NodeIndex client, NodeIndex server) const {
  return simulation_.node(server).usage().throttled_until(client) > sampled_before_;
}

}  // namespace squall::scenarios

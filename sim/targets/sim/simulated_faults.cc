#include "sim/targets/sim/simulated_faults.h"

#include <fmt/format.h>

#include "sim/scenario/language/trigger_words.h"
#include "sim/targets/sim/message_hold.h"

namespace squall::scenarios {
namespace {

std::string bytes_text(std::uint64_t bytes) { return show_quantity(static_cast<std::int64_t>(bytes), Unit::bytes); }

std::optional<AppliedFault> pause_process(const FaultSpec& spec, sim::Node& node, Random& random) {
  if (node.state() != sim::NodeState::running) return std::nullopt;
  const Duration lasts = spec.value("for").draw_duration(random);
  return undone_after(lasts, node, node.pause(), fmt::format("{} paused for {}", node.name(), show(lasts)));
}

AppliedFault slow_cpu(const FaultSpec& spec, sim::Node& node, Random& random) {
  const std::uint64_t factor = sample_count(spec, "factor", random);
  const Duration lasts = spec.value("for").draw_duration(random);
  return undone_after(lasts, node, node.slow_cpu(factor * 100 / factor_one),
                      fmt::format("{} {} slower for {}", node.name(),
                                  show_quantity(static_cast<std::int64_t>(factor), Unit::factor), show(lasts)));
}

AppliedFault limit_bandwidth(const FaultSpec& spec, sim::Node& node, Random& random) {
  const std::uint64_t limit = sample_count(spec, "limit", random);
  const Duration lasts = spec.value("for").draw_duration(random);
  return undone_after(lasts, node, node.limit_nic(limit),
                      fmt::format("{} limited to {}/s for {}", node.name(), bytes_text(limit), show(lasts)));
}

AppliedFault limit_page_cache(const FaultSpec& spec, sim::Node& node, Random& random) {
  const std::uint64_t bytes = sample_count(spec, "bytes", random);
  return {{}, node.limit_page_cache(bytes), fmt::format("{} has its page cache limited to {}", node.name(), bytes_text(bytes))};
}

AppliedFault take_memory(const FaultSpec& spec, sim::Node& node, Random& random) {
  const std::uint64_t bytes = sample_count(spec, "bytes", random);
  const Duration lasts = spec.value("for").draw_duration(random);
  return undone_after(
      lasts, node, node.take_memory(bytes),
      fmt::format("another process takes {} of the memory of {} for {}", bytes_text(bytes), node.name(), show(lasts)));
}

AppliedFault jump_clock(const FaultSpec& spec, sim::Node& node, Random& random) {
  const Duration by = spec.value("by").draw_duration(random);
  return {{}, node.jump_clock(by), fmt::format("the clock of {} jumps by {}", node.name(), show(by))};
}

AppliedFault drift_clock(const FaultSpec& spec, sim::Node& node, Random& random) {
  const std::int64_t ppm = spec.value("ppm").draw(random);
  const Duration lasts = spec.value("for").draw_duration(random);
  return undone_after(lasts, node, node.drift_clock(ppm),
                      fmt::format("the clocks of {} drift by {} ppm for {}", node.name(), ppm, show(lasts)));
}

}  // namespace

sim::PowerCut sample_power_cut(const FaultSpec& spec, Random& random) {
  const auto weight = [&](std::string_view name) { return static_cast<std::uint32_t>(sample_count(spec, name, random)); };
  sim::PowerCut weights;
  weights.keep = weight("kept");
  weights.drop = weight("dropped");
  weights.tear = weight("torn");
  return weights.keep + weights.drop + weights.tear == 0 ? sim::PowerCut{} : weights;
}

std::function<void()> end_of(sim::Node& node, FaultId fault) {
  return [&node, fault] { node.simulation().end_fault(fault); };
}

AppliedFault undone_after(Duration lasts, sim::Node& node, FaultId fault, std::string description) {
  return {.lasts = lasts, .id = fault, .description = std::move(description), .undo = end_of(node, fault)};
}

AppliedFault expiring_after(Duration lasts, sim::Node& node, FaultId fault, std::string description) {
  return {.lasts = lasts, .id = fault, .description = std::move(description), .cancel = end_of(node, fault)};
}

std::optional<AppliedFault> SimulatedFaults::inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) {
  sim::Node& machine = nodes_.machine(node);
  if (auto fault = inject_timed_fault(spec, machine, random)) return fault;
  switch (spec.kind) {
    case FaultKind::pause:
    case FaultKind::zombie_producer: return pause_process(spec, machine, random);
    case FaultKind::slow_cpu: return slow_cpu(spec, machine, random);
    case FaultKind::bandwidth: return limit_bandwidth(spec, machine, random);
    case FaultKind::page_cache: return limit_page_cache(spec, machine, random);
    case FaultKind::memory_hog: return take_memory(spec, machine, random);
    case FaultKind::drop_cache:
      return AppliedFault{{}, machine.drop_caches(), fmt::format("{} drops its page cache", machine.name())};
    case FaultKind::clock_jump:
    case FaultKind::clock_drift: {
      nodes_.clocks();
      AppliedFault fault = (spec.kind == FaultKind::clock_jump ? jump_clock : drift_clock)(spec, machine, random);
      nodes_.clocks();
      return fault;
    }
    default: return inject_disk_fault(spec, machine, random);
  }
}

std::optional<AppliedFault> SimulatedFaults::inject_on_requests(const FaultSpec& spec, const RequestScope& scope,
                                                                Random& random) {
  if (spec.kind == FaultKind::message_hold)
    return nodes_.request_faults().inject(std::make_shared<MessageHold>(spec, scope, nodes_, random));
  return nodes_.request_faults().inject(spec, scope, simulation_, random);
}

FaultId SimulatedFaults::kill(const FaultSpec& spec, NodeIndex node, Random& random) {
  sim::Node& machine = nodes_.machine(node);
  if (spec.kind == FaultKind::power_cut) return machine.power_cut(sample_power_cut(spec, random));
  if (spec.kind == FaultKind::lose_broker) return machine.power_cut();
  return spec.kind == FaultKind::wipe ? wipe(node) : machine.crash();
}

FaultId SimulatedFaults::wipe(NodeIndex node) {
  const FaultId fault = nodes_.machine(node).wipe();
  if (wiped_.insert(node).second) accept_loss_of_disks(simulation_, nodes_[node]);
  return fault;
}

FaultId SimulatedFaults::replace_disks(NodeIndex server) {
  const FaultId fault = wipe(server);
  nodes_[server].server.formatted = false;
  return fault;
}

void SimulatedFaults::observe(TriggerSource source, std::function<void(const NodeActivity&)> observer) {
  if (source == TriggerSource::probe) {
    probe_observer_ = [earlier = std::move(probe_observer_), added = std::move(observer)](const NodeActivity& hit) {
      if (earlier) earlier(hit);
      added(hit);
    };
    return;
  }
  simulation_.on_disk_call([observer = std::move(observer)](sim::Node& node, sim::DiskCall call, std::string_view path) {
    observer({.node = node.index(), .name = disk_call_words[static_cast<std::size_t>(call)], .path = path});
  });
}

void SimulatedFaults::probe_hit(std::string_view name) {
  const sim::Node* node = simulation_.running_node();
  if (probe_observer_ && node != nullptr)
    probe_observer_({.node = node->index(), .source = TriggerSource::probe, .name = name});
}

void SimulatedFaults::heal_node(NodeIndex node) {
  sim::Node& machine = nodes_.machine(node);
  nodes_.clocks();
  machine.heal();
  nodes_.clocks();
  if (watched_.insert(node).second) accept_lasting_losses(simulation_, nodes_[node], 0);
}

void SimulatedFaults::double_disk_sizes(NodeIndex node) {
  for (const auto& disk : nodes_.machine(node).disks()) disk->double_capacity();
}

}  // namespace squall::scenarios

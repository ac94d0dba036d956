#include "sim/targets/process/process_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/deadline.h"
#include "sim/targets/process/process_target.h"

namespace squall::scenarios {
namespace {

constexpr Duration cut_poll_interval = std::chrono::milliseconds{2};
constexpr Duration packet_count_interval = std::chrono::seconds{1};

}  // namespace

bool ProcessFaults::supports(FaultKind kind) const { return has_trait(kind, FaultTrait::on_real_servers); }

FaultId ProcessFaults::record_with_effect(std::string_view kind, NodeIndex node) {
  const FaultId fault = target_.record_fault(kind, target_.name_of(node));
  target_.fault_statistics().hit(fault, target_.now());
  return fault;
}

std::optional<AppliedFault> ProcessFaults::inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) {
  SQUALL_ASSERT(spec.kind == FaultKind::pause || spec.kind == FaultKind::zombie_producer, "other faults were rejected");
  if (!target_.has_process(node)) return std::nullopt;
  const Duration lasts = spec.value("for").draw_duration(random);
  target_.node(node).pause();
  const FaultId fault = record_with_effect("pause", node);
  pauses_[node].insert(fault);
  return AppliedFault{.lasts = lasts,
                      .id = fault,
                      .description = fmt::format("{} paused for {}", target_.name_of(node), show(lasts)),
                      .undo = [this, node, fault] {
                        if (pauses_[node].erase(fault) > 0 && pauses_[node].empty()) heal_node(node);
                      }};
}

FaultId ProcessFaults::kill(const FaultSpec& spec, NodeIndex node, Random& /*random*/) {
  if (spec.kind == FaultKind::wipe) return replace_disks(node);
  target_.node(node).kill();
  return record_with_effect("crash", node);
}

FaultId ProcessFaults::replace_disks(NodeIndex server) {
  target_.node(server).kill();
  target_.node(server).wipe();
  return record_with_effect("wipe", server);
}

FaultId ProcessFaults::cut(NodeIndex from, NodeIndex to, bool both_ways, bool refuses) {
  const FaultId fault =
      target_.record_fault("partition", FaultTarget::link(target_.name_of(from), target_.name_of(to), !both_ways));
  // The first matching rule applies, and a refusal takes precedence as in the simulator.
  cuts_.insert(refuses ? cuts_.begin() : cuts_.end(), {.fault = fault,
                                                       .from = target_.address_of(from),
                                                       .to = target_.address_of(to),
                                                       .both_ways = both_ways,
                                                       .refuses = refuses,
                                                       .between_servers = target_.is_server(from) && target_.is_server(to)});
  cuts_changed_ = true;
  return fault;
}

// The parameters are sampled in the simulator's order, so a seed gives the same values on every target.
AppliedFault ProcessFaults::inject_on_link(const FaultSpec& spec, NodeIndex from, NodeIndex to, Random& random) {
  SQUALL_ASSERT(spec.kind == FaultKind::partition, "other faults were rejected");
  const Duration lasts = spec.value("for").draw_duration(random);
  const bool one_way = spec.value("one_way").draw_word(random) == "true";
  const bool refuses = spec.value("mode").draw_word(random) == "refuse";
  const FaultId fault = cut(from, to, !one_way, refuses);
  return {.lasts = lasts,
          .id = fault,
          .description = fmt::format("{} and {} {} {} for {}", target_.name_of(from), target_.name_of(to),
                                     refuses ? "refuse connections" : "partitioned",
                                     one_way ? fmt::format("(only from {})", target_.name_of(from)) : "both ways", show(lasts)),
          .undo = [this, fault] {
            std::erase_if(cuts_, [fault](const LinkCut& one) { return one.fault == fault; });
            cuts_changed_ = true;
          }};
}

void ProcessFaults::isolate(NodeIndex node) {
  for (NodeIndex other = 0; other < target_.node_count(); ++other) {
    if (other != node) (void)cut(node, other, true, false);
  }
}

bool ProcessFaults::is_cut_from_servers(NodeIndex node) const {
  const std::string& address = target_.address_of(node);
  return std::ranges::any_of(
      cuts_, [&](const LinkCut& one) { return one.between_servers && (one.from == address || one.to == address); });
}

void ProcessFaults::heal_network() {
  cuts_changed_ = cuts_changed_ || !cuts_.empty();
  cuts_.clear();
}

void ProcessFaults::heal_node(NodeIndex node) {
  pauses_.erase(node);
  target_.node(node).resume();
}

bool ProcessFaults::is_stopping(NodeIndex node) const { return target_.node(node).is_stopping(); }

void ProcessFaults::interrupt(std::move_only_function<void()> callback) { target_.after(Duration{}, std::move(callback)); }

void ProcessFaults::reset_connections(NodeIndex /*from*/, NodeIndex /*to*/, FaultId /*fault*/) {
  SQUALL_ASSERT(false, "reconnect_storm was rejected");
}

void ProcessFaults::observe(TriggerSource /*source*/, std::function<void(const NodeActivity&)> /*observer*/) {
  SQUALL_ASSERT(false, "triggers on disk calls and probes were rejected");
}

std::string ProcessFaults::maintain_cuts(runtime::World& world, PrivateNetwork& network) {
  Instant count_at = end_of_time;
  while (true) {
    if (std::exchange(cuts_changed_, false)) {
      if (const auto applied = network.set_cuts(world, cuts_); !applied) return applied.error();
      count_at = world.now();
    } else if (world.now() >= count_at) {
      const auto packets = network.stopped_packets(world);
      if (!packets) return packets.error();
      FaultStatistics& statistics = target_.fault_statistics();
      for (const auto& [fault, count] : *packets) {
        const std::uint64_t known = statistics.entries().at(fault - 1).effects;
        if (count > known) statistics.hit(fault, target_.now(), count - known);
      }
      count_at = cuts_.empty() ? end_of_time : world.now() + packet_count_interval;
    } else {
      runtime::sleep_for(world, cut_poll_interval);
    }
  }
}

}  // namespace squall::scenarios

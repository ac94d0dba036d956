// The effects of faults that delay or fail a share of a node's operations.
#include <fmt/format.h>

#include "sim/scenario/language/client_apis.h"
#include "sim/targets/sim/simulated_faults.h"

namespace squall::scenarios {
namespace {

using sim::TimedFaultKind;

AppliedFault inject_timed(sim::Node& node, TimedFaultKind kind, const sim::TimedFaultOptions& options,
                          std::string description) {
  return expiring_after(options.duration, node, node.inject(kind, options), std::move(description));
}

// `operations` and `effect` complete the description: "5% of its <operations> <effect>".
AppliedFault affect_share(const FaultSpec& spec, sim::Node& node, Random& random, TimedFaultKind kind,
                          std::string_view operations, std::string effect = {}) {
  sim::TimedFaultOptions options{.duration = spec.value("for").draw_duration(random)};
  options.per_million = static_cast<std::uint32_t>(sample_count(spec, "rate", random));
  if (effect.empty()) {
    options.delay_max = spec.value("max").draw_duration(random);
    effect = "delayed by up to " + show(options.delay_max);
  }
  return inject_timed(
      node, kind, options,
      fmt::format("{} has {} of its {} {} for {}", node.name(), show_quantity(options.per_million, Unit::probability),
                  operations, effect, show(options.duration)));
}

AppliedFault disturb_look_ups(const FaultSpec& spec, sim::Node& node, Random& random) {
  sim::TimedFaultOptions options{.duration = spec.value("for").draw_duration(random)};
  options.delay_max = spec.value("max").draw_duration(random);
  const std::string mode = spec.value("mode").draw_word(random);
  const auto inject = [&](TimedFaultKind kind, std::string_view effect) {
    return inject_timed(node, kind, options,
                        fmt::format("the name look-ups of {} {} for {}", node.name(), effect, show(options.duration)));
  };
  if (mode == "slow") return inject(TimedFaultKind::dns_slow, "take up to " + show(options.delay_max));
  if (mode == "fail") return inject(TimedFaultKind::dns_failure, "fail");
  return inject(TimedFaultKind::dns_dead_address, "return a dead address first");
}

AppliedFault delay_requests(const FaultSpec& spec, sim::Node& node, Random& random) {
  sim::TimedFaultOptions options{.duration = spec.value("for").draw_duration(random)};
  options.per_million = static_cast<std::uint32_t>(sample_count(spec, "rate", random));
  options.delay_max = spec.value("by").draw_duration(random);
  const std::string api = spec.value("api").draw_word(random);
  if (const auto key = api_key_named(api)) {
    options.api_keys.set(static_cast<std::size_t>(*key));
  } else {
    for (const std::size_t one : {0U, 22U, 24U, 25U, 26U, 27U, 28U}) options.api_keys.set(one);  // Produce and transactions
  }
  return inject_timed(
      node, TimedFaultKind::request_delay, options,
      fmt::format("{} has {} of its {} requests delayed by {} for {}", node.name(),
                  show_quantity(options.per_million, Unit::probability), api == "any" ? "Produce and transaction" : api,
                  show(options.delay_max), show(options.duration)));
}

AppliedFault limit_descriptors(const FaultSpec& spec, sim::Node& node, Random& random) {
  const Duration lasts = spec.value("for").draw_duration(random);
  const std::uint64_t spare = sample_count(spec, "spare", random);
  return expiring_after(lasts, node, node.limit_descriptors(spare, lasts),
                        fmt::format("{} has {} spare file descriptors for {}", node.name(), spare, show(lasts)));
}

// Every node of a swizzle is clogged in the first half of the duration, and unclogged in the second.
AppliedFault swizzle_node(const FaultSpec& spec, sim::Node& node, Random& random) {
  const Duration lasts = spec.value("for").draw_duration(random);
  const Duration from = random.between(Duration{}, lasts / 2);
  const Duration until = random.between(lasts / 2, lasts);
  const std::uint64_t way = random.below(4);
  const sim::Traffic traffic = way == 0 ? sim::Traffic::incoming : way == 1 ? sim::Traffic::outgoing : sim::Traffic::both;
  const std::string_view which = way == 0 ? "incoming" : way == 1 ? "outgoing" : "all";
  const Instant now = node.simulation().now();
  return {lasts, node.simulation().network().clog_node(node, now + from, now + until, traffic),
          fmt::format("{} has {} traffic clogged from {} to {} after now", node.name(), which, show(from), show(until))};
}

}  // namespace

std::optional<AppliedFault> inject_timed_fault(const FaultSpec& spec, sim::Node& node, Random& random) {
  switch (spec.kind) {
    case FaultKind::fiber_delay: return affect_share(spec, node, random, TimedFaultKind::fiber_delay, "wake-ups");
    case FaultKind::disk_delay: return affect_share(spec, node, random, TimedFaultKind::disk_delay, "disk calls");
    case FaultKind::connection_delay: return affect_share(spec, node, random, TimedFaultKind::connection_delay, "packets");
    case FaultKind::connection_stall:
      return affect_share(spec, node, random, TimedFaultKind::connection_stall, "packets", "stall their connection");
    case FaultKind::short_io:
      return affect_share(spec, node, random, TimedFaultKind::short_io, "reads and writes", "return short counts");
    case FaultKind::request_delay: return delay_requests(spec, node, random);
    case FaultKind::dns: return disturb_look_ups(spec, node, random);
    case FaultKind::fd_limit: return limit_descriptors(spec, node, random);
    case FaultKind::swizzle: return swizzle_node(spec, node, random);
    default: return std::nullopt;
  }
}

}  // namespace squall::scenarios

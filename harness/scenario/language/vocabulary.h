// The vocabulary of faults: each with its parameters, their defaults, and what it may do to data that was acknowledged.
// The parser, `squall list faults`, the swarm and the documentation test all read this one table.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "harness/scenario/language/value.h"

namespace squall::scenarios {

// What a flag may be set to.
inline constexpr std::array<std::string_view, 2> truths{"true", "false"};

enum class FaultKind : std::uint8_t {
  pause,
  crash,
  power_cut,
  restart,
  slow_cpu,
  partition,
  latency,
  loss,
  reset,
  forget,
  clog,
  bandwidth,
  flapping,
  disk_stall,
  disk_slow,
  disk_limit,
  disk_eio,
  disk_full,
  disk_fail_sync,
  disk_capacity,
  bit_rot,
  misdirected_write,
  phantom_write,
  wipe,
  page_cache,
  drop_cache,
  clock_drift,
  clock_jump,
  reconnect_storm,
  zombie_producer,
  kill_client,
  fiber_delay,
  connection_delay,
  connection_stall,
  request_delay,
  swizzle,
  dns,
  disk_delay,
  disk_hang,
  short_io,
  fd_limit,
  lose_file,
  lose_region,
  request_error,
  response_delay,
  response_drop,
  store_outage,
  store_throttle,
  store_slow,
  store_unknown,
  store_damage,
  add_voter,
  remove_voter,
  replace_voter,
  add_broker,
  remove_broker,
  reassign,
  alter_config,
  rolling_restart,
  unregister_broker,
  expire_certificate,
  create_link,
  pause_link,
  resume_link,
  promote,
  fail_over,
  add_partitions,
  recreate_topic,
};
inline constexpr std::size_t fault_kind_count = static_cast<std::size_t>(FaultKind::recreate_topic) + 1;

// What a fault may cost, when no other replica holds what the node that it strikes held. The atlas turns it into what the
// checks may still demand.
enum class Harm : std::uint8_t {
  none,      // nothing acknowledged may be lost
  unsynced,  // what the flush policy had not yet promised may be lost
  stored,    // anything stored may be lost, but must not be served wrong
};

// A `step` parameter is stored in StepSpec, and its help text describes its default.
enum class ParameterKind : std::uint8_t { broker, client, node, value, flag, step };

struct ParameterInfo {
  std::string_view name;
  ParameterKind kind = ParameterKind::value;
  Unit unit = Unit::count;
  std::string_view fallback;  // as a scenario would write it; empty: must be given
  std::string_view help;
  std::span<const std::string_view> words = {};  // for Unit::word
};

// Faults that count the requests from clients to brokers, and affect single ones.
[[nodiscard]] constexpr bool is_request_fault(FaultKind kind) {
  return kind >= FaultKind::request_error && kind <= FaultKind::response_drop;
}
// Faults of the object store of a scenario with a [store] table.
[[nodiscard]] constexpr bool is_store_fault(FaultKind kind) {
  return kind >= FaultKind::store_outage && kind <= FaultKind::store_damage;
}
// Changes of who votes, as an operator makes them; only where the voters are kept in the log.
[[nodiscard]] constexpr bool is_voter_change(FaultKind kind) {
  return kind >= FaultKind::add_voter && kind <= FaultKind::replace_voter;
}
// Operator steps run until they are done, not for a given time: see harness/operator/.
[[nodiscard]] constexpr bool is_operator_step(FaultKind kind) { return kind >= FaultKind::add_broker; }
// The operator steps of a scenario with a cluster link: see harness/link/.
[[nodiscard]] constexpr bool is_link_step(FaultKind kind) { return kind >= FaultKind::create_link; }
// Whether the fault may target the destination of a link. The fault atlas knows only the source, so these lose no data.
[[nodiscard]] constexpr bool applies_to_destination(FaultKind kind) {
  using enum FaultKind;
  const bool of_process_or_network = kind <= disk_limit && kind != power_cut;
  return of_process_or_network || (kind >= fiber_delay && kind <= short_io) || kind == drop_cache || kind == clock_drift;
}

struct FaultInfo {
  FaultKind kind;
  std::string_view name;
  Harm harm;
  std::string_view help;
  std::span<const ParameterInfo> parameters;
};

[[nodiscard]] std::span<const FaultInfo> all_faults();
[[nodiscard]] const FaultInfo& fault_info(FaultKind kind);
[[nodiscard]] const FaultInfo* fault_named(std::string_view name);
[[nodiscard]] std::span<const std::string_view> fault_names();

}  // namespace squall::scenarios

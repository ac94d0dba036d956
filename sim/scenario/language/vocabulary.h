// The vocabulary of faults: each with its parameters, their defaults, and what it may do to data that was acknowledged.
// The parser, `squall list faults`, the swarm and the documentation test all read this one table.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "sim/scenario/language/value_type.h"

namespace squall::scenarios {

// The order has no meaning.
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
  memory_hog,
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
  deploy,
  scale,
  message_hold,
  kafka_error,
  idle_close,
  lose_broker,
  replace_broker,
  http_error,
  drain,
  bad_input,
};

// What a fault may cost, when no other replica holds what the node that it strikes held. The atlas turns it into what the
// checks may still demand.
enum class Harm : std::uint8_t {
  none,      // nothing acknowledged may be lost
  unsynced,  // what the flush policy had not yet promised may be lost
  stored,    // anything stored may be lost, but must not be served wrong
};

// A `step` parameter is stored in StepSpec, and its help text describes its default.
enum class ParameterKind : std::uint8_t { broker, client, node, value, step };

// How `squall fuzz` samples a parameter between `low` and `high`. Probabilities are in percent.
enum class Generated : std::uint8_t {
  never,
  uniform,
  scaled,   // each order of magnitude is equally likely
  timer,    // likewise, in percent of the broker session timeout
  lengths,  // `low` times the length that the schedule sampled for the fault
  any_word,
  any_node,  // a target that is sometimes a client
};

struct ParameterInfo {
  std::string_view name;
  ParameterKind kind = ParameterKind::value;
  ValueType type;
  std::string_view fallback;  // as a scenario would write it; empty: must be given
  std::string_view help;
  Generated generated = Generated::never;
  std::int64_t low = 0;
  std::int64_t high = 0;

  [[nodiscard]] ParameterInfo fuzz(Generated how, std::int64_t least = 0, std::int64_t most = 0) const {
    return {name, kind, type, fallback, help, how, least, most};
  }
};
[[nodiscard]] Value fallback_of(const ParameterInfo& parameter);

// Without traits, a fault may delay anything and drop packets. It disturbs the cluster for its duration, or else until the
// heal.
enum class FaultTrait : std::uint8_t {
  stops_process,   // it only stops a process, and delays nothing else
  instantaneous,   // without a duration, it does not last until the heal
  keeps_packets,   // no packet is lost silently, so no TCP backoff follows
  limits_speed,    // it lowers throughput
  slows_process,   // timers and flushes of the process run late
  on_disk,         // it changes a disk; clients have none
  slows_disk,      // flushes take longer
  fails_disk,      // disk calls can fail or return wrong data
  fails_syncs,     // a flush can fail
  on_requests,     // it counts requests, and affects single ones
  on_store,        // it needs a [store]
  voter_change,    // it needs dynamic voters
  operator_step,   // it runs until it is done, not for a given time
  link_step,       // it needs a [link], except for add_partitions
  on_programs,     // it applies to the program of an application; a step with this trait needs one
  on_connections,  // it targets a node, and affects only its connections
  // The simulator supports every fault. These name the other targets.
  on_hosted_servers,  // server programs in virtual time
  on_real_servers,    // processes in real time
  needs_no_injector,  // every target: the harness stops and starts processes, or sends requests. So does an operator step
};
[[nodiscard]] bool has_trait(FaultKind kind, FaultTrait trait);
[[nodiscard]] inline bool is_request_fault(FaultKind kind) { return has_trait(kind, FaultTrait::on_requests); }
[[nodiscard]] inline bool is_store_fault(FaultKind kind) { return has_trait(kind, FaultTrait::on_store); }
[[nodiscard]] inline bool is_voter_change(FaultKind kind) { return has_trait(kind, FaultTrait::voter_change); }
[[nodiscard]] inline bool is_operator_step(FaultKind kind) { return has_trait(kind, FaultTrait::operator_step); }
[[nodiscard]] inline bool is_link_step(FaultKind kind) { return has_trait(kind, FaultTrait::link_step); }
// Whether the fault's `node` may be a replica of an application.
[[nodiscard]] inline bool can_target_application(FaultKind kind) {
  return has_trait(kind, FaultTrait::on_programs) || has_trait(kind, FaultTrait::on_connections);
}
[[nodiscard]] inline bool is_application_step(FaultKind kind) {
  return is_operator_step(kind) && has_trait(kind, FaultTrait::on_programs);
}

class Section;
struct StepSpec;

struct FaultInfo {
  using StepReader = void (*)(Section& section, StepSpec& step);

  FaultKind kind;
  std::string_view name;
  Harm harm;
  std::vector<FaultTrait> traits;
  std::string_view help;
  std::vector<ParameterInfo> parameters;
  StepReader read_step = nullptr;  // for the `step` parameters of a feature's operator step
};

[[nodiscard]] std::span<const FaultInfo> all_faults();
[[nodiscard]] const FaultInfo& fault_info(FaultKind kind);
[[nodiscard]] const FaultInfo* fault_named(std::string_view name);
[[nodiscard]] std::span<const std::string_view> fault_names();

}  // namespace squall::scenarios

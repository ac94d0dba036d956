// What a client's oldest record waits for at one moment. docs/reference/explain.md describes each state.
#pragma once

#include <cstdint>

#include "core/protocol/error_code.h"

namespace squall::scenarios {

// An index into the run's nodes, faults or exits.
using RecordIndex = std::uint32_t;
inline constexpr RecordIndex not_recorded = UINT32_MAX;

// The end of the chain: why a node does not do its part.
struct Obstacle {
  enum class Kind : std::uint8_t {
    none,
    // The node does nothing for its peer.
    lost,
    down,
    exited,  // by itself, or its start failed
    paused,
    loading_logs,
    starting,
    replica_offline,
    link_cut,
    // The node is slow.
    catching_up,
    silent_connection,
    retransmission,
    cpu,
    threads,
    controller_thread,
    disk,
    network_in,
    network_out,
    link_bandwidth,
    tcp_window,
    connection_quota,  // the listeners wait before they accept
    quota,
    fault,  // another kind of fault, which has just had an effect
  };

  Kind kind = Kind::none;
  RecordIndex node = not_recorded;
  RecordIndex peer = not_recorded;  // the other end of a link
  RecordIndex fault = not_recorded;
  RecordIndex exit = not_recorded;

  explicit operator bool() const { return kind != Kind::none; }
  bool operator==(const Obstacle&) const = default;
  [[nodiscard]] bool is_resource() const { return kind >= Kind::cpu && kind <= Kind::quota; }
};

// The first link of the chain.
enum class Awaited : std::uint8_t {
  unknown,
  client,  // the client's own process
  // The partition cannot serve the request.
  controller,
  ensemble,
  leader,           // that another replica can replace
  only_replica,     // of a partition without others
  any_replica,      // none of several is up
  in_sync_replica,  // only replicas outside the ISR are up
  min_isr,
  election,
  follower,
  // The partition could serve it.
  link,  // to a leader that keeps its role
  old_leader,
  metadata,
  connection,
  backoff,
  fetch_wait,       // the broker holds the client's fetch of other partitions
  in_flight_limit,  // the client's earlier requests, which nothing delays
  error,            // the server keeps rejecting the request, or closing the connection
  server,
  // Groups and transactions.
  silent_member,
  busy_member,
  evicted_member,  // it still works on the records of a poll, and cannot commit them
  heartbeat,
  first_rebalance,
  rebalance,
  application,
  transaction,
  record_lock,   // a member of a share group holds the oldest unfinished record
  expired_lock,  // such a member still works on records whose locks have expired
  assignment,    // no running member of a share group has the partition
};

// What the client's request was doing.
enum class RequestPhase : std::uint8_t { none, connecting, reconnect_backoff, retry_backoff, in_flight, answered };

// The partition that the chain has followed.
enum class AwaitedLog : std::uint8_t { records, offsets, transaction_state, share_state };

struct Wait {
  Awaited awaited = Awaited::unknown;
  Obstacle obstacle{};
  RecordIndex server = not_recorded;  // that is awaited
  RequestPhase phase = RequestPhase::none;
  protocol::ErrorCode error{};
  std::int32_t min_isr = 0;
  AwaitedLog log = AwaitedLog::records;
  bool is_zookeeper_mode = false;

  explicit operator bool() const { return awaited != Awaited::unknown; }
  bool operator==(const Wait&) const = default;
};

// What ended a wait.
enum class WaitEnd : std::uint8_t {
  other,  // the awaited node became ready, or the load fell
  fault_ended,
  broker_session,
  replica_lag,
  leader_moved,
  controller_election,
  request_timeout,
  connect_timeout,
  member_session,
  poll_interval,
  transaction_timeout,
  abandoned,  // the condition remains, but the client has stopped or given up
  run_ended,
};

}  // namespace squall::scenarios

// The optional capability of a target to read the internal state of its nodes. The checks in checks/nodes/ and
// voter changes need it. No method waits, takes virtual time or changes the run.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/zookeeper/wire/types.h"
#include "core/protocol/api.h"
#include "core/runtime/holdings.h"
#include "sim/model/cluster_view.h"
#include "sim/model/node_index.h"
#include "sim/targets/clock_history.h"
#include "sim/targets/logged_batch.h"
#include "sim/targets/messages.h"
#include "sim/targets/replica_content.h"

namespace squall::raft {
struct MetadataImage;
}

namespace squall::scenarios {

class CheckList;
struct InvariantScope;
class TierInspector;

// A server's own view of the metadata quorum and of its metadata log.
struct QuorumStatus {
  LeaderEpoch epoch = no_epoch;
  NodeId leader = no_node;
  bool is_active_controller = false;
  Offset log_start = no_offset;
  Offset committed = no_offset;  // everything below is committed and readable from the local log
  Offset high_watermark = no_offset;
  Offset log_end = no_offset;
};

struct ReplicaStatus {
  std::string topic;
  std::int32_t partition = 0;
  bool leads = false;
  LeaderEpoch leader_epoch = no_epoch;
  Offset log_start = no_offset;
  Offset high_watermark = no_offset;
  Offset log_end = no_offset;
  std::string path;                // the log's directory
  Offset local_start = no_offset;  // the records from `log_start` up to it are only in the object store
  bool awaits_repair = false;
  bool is_coordinator_loading = false;
};

struct LogExtent {
  Offset start{0};
  Offset local_start{0};
  Offset end{0};
  std::int64_t bytes = 0;  // of the local segments
  Offset high_watermark{0};
  Offset last_stable{0};
  bool leads = false;
};

// The first offset that a leader epoch has in a replica's log.
struct EpochBoundary {
  LeaderEpoch epoch = no_epoch;
  Offset start{0};
  bool operator==(const EpochBoundary&) const = default;
};

struct ProducerStateSize {
  std::int64_t replicas = 0;
  std::int64_t entries = 0;  // one for each producer id on each replica
  std::int64_t bytes = 0;
};

// The work that a machine's devices have been given since the start of the run, including what is still queued.
struct MachineWork {
  struct Device {
    std::int64_t bytes = 0;
    Duration time{};
  };
  Device network_in;
  Device network_out;
  std::vector<Device> disks;
  Duration cpu_per_core{};             // may start again from 0 at a restart
  Duration window_wait{};              // in which a TCP window held back a response to this node
  std::vector<Duration> disks_busy{};  // until now, with the waits that faults cause
  // A bucket of burst credits.
  struct Credits {
    std::string_view name;  // a literal, such as "disk IOPS"
    std::int64_t left_share = 0;
    std::optional<Instant> ran_out_at{};
  };
  std::vector<Credits> credits{};
};

struct ProcessWork {
  std::int64_t requests = 0;  // only differences are meaningful, as of the next three
  std::int64_t received_bytes = 0;
  std::int64_t znode_responses = 0;
  std::int64_t partition_updates = 0;  // in the control requests of ZooKeeper mode, sent or received
  std::int64_t taken_memory = 0;       // by other processes of the machine
  std::int64_t delayed_accepts = 0;    // for a connection quota, since the process started
};

struct Leftovers {
  std::size_t fibers = 0;
  std::size_t connections = 0;
  std::size_t listeners = 0;
  std::size_t files = 0;
  std::size_t locks = 0;
  std::vector<std::string_view> fiber_names{};
};

struct DiskUse {
  std::int64_t bytes = 0;
  std::int64_t capacity = 0;
};

// One process of a broker or controller.
class ServerInspector : public NodeInsight {
 public:
  // Whether the process gets its metadata from a ZooKeeper-mode controller.
  [[nodiscard]] virtual bool uses_znodes() const = 0;
  // Null until the process has metadata.
  [[nodiscard]] virtual std::shared_ptr<const raft::MetadataImage> image() const = 0;
  // Empty until the process has joined the quorum.
  [[nodiscard]] virtual std::optional<QuorumStatus> quorum() const = 0;
  [[nodiscard]] virtual LeaderEpoch metadata_epoch_before(Offset offset) const = 0;
  [[nodiscard]] virtual std::string metadata_log_path() const = 0;
  // The online replicas. Costs O(replicas).
  [[nodiscard]] virtual std::vector<ReplicaStatus> replicas() const = 0;
  // Empty unless the replica is online. Costs O(segments).
  [[nodiscard]] virtual std::optional<LogExtent> log_extent(std::string_view topic, std::int32_t index) const = 0;
  // Oldest first. Empty unless the replica is online.
  [[nodiscard]] virtual std::vector<EpochBoundary> leader_epochs(std::string_view /*topic*/, std::int32_t /*index*/) const {
    return {};
  }
  // Costs O(replicas).
  [[nodiscard]] virtual ProducerStateSize producer_state() const = 0;
  [[nodiscard]] virtual bool is_loading_logs() const = 0;
};

struct ZooKeeperStatus {
  enum class Role : std::uint8_t { looking, following, leading };
  Role role = Role::looking;
  bool serves = false;
  std::int64_t leader = 0;  // a server id
  std::int64_t epoch = 0;
  zookeeper::Zxid applied{};
  std::size_t sessions = 0;
  std::size_t connections = 0;
  std::size_t znodes = 0;
};

// One process of a ZooKeeper server.
class ZooKeeperInspector {
 public:
  virtual ~ZooKeeperInspector() = default;
  [[nodiscard]] virtual ZooKeeperStatus status() const = 0;
  // A digest of all znodes and sessions. Costs O(znodes).
  [[nodiscard]] virtual std::uint32_t digest() const = 0;
};

// How far `NodeInspector::read_log` has read a log. Start a new one when the log is truncated.
struct LogCursor {
  Offset next{0};
  Offset segment = no_offset;  // the base offset of the segment that `position` is in
  std::uint64_t position = 0;
};

class NodeInspector {
 public:
  virtual ~NodeInspector() = default;

  // Checks the nodes' decisions from now on. Called once, before the first node is added. `checks` outlives the run.
  virtual void check_invariants(CheckList& checks, const InvariantScope& scope) = 0;
  // The number of client requests that brokers have forwarded to a controller without getting a response.
  [[nodiscard]] virtual std::uint64_t unanswered_forwards() const = 0;
  // Whether the server has not responded to such a request that was sent before `time`.
  [[nodiscard]] virtual bool has_pending_request(NodeIndex server, protocol::ApiKey api, Instant time) const = 0;
  // Notes the present offsets first. Costs O(nodes).
  virtual const ClockHistory& clocks() = 0;

  // Null without an object store.
  [[nodiscard]] virtual TierInspector* tiers() const { return nullptr; }

  // Null while the node has no such process. Do not keep the pointer across a wait.
  [[nodiscard]] virtual const ServerInspector* server(NodeIndex node) const = 0;
  [[nodiscard]] virtual const ZooKeeperInspector* zookeeper_server(NodeIndex node) const = 0;
  // The batches in the segment files of the log in directory `path`.
  [[nodiscard]] virtual std::vector<StoredBatch> stored_batches(NodeIndex node, const std::string& path) = 0;
  // Likewise, with their records.
  [[nodiscard]] virtual std::vector<LoggedBatch> logged_batches(NodeIndex node, const std::string& path,
                                                                PreloadDetail detail) = 0;
  // The bytes of the batches from `cursor` on that end at or below `until`. Advances the cursor.
  [[nodiscard]] virtual ByteBuffer read_log(NodeIndex node, const std::string& path, LogCursor& cursor, Offset until) = 0;
  [[nodiscard]] virtual MachineWork machine_work(NodeIndex node) const = 0;
  // These two need a running process. The first costs O(replicas + groups + topics).
  [[nodiscard]] virtual runtime::Holdings holdings(NodeIndex /*node*/) const { return {}; }
  [[nodiscard]] virtual ProcessWork process_work(NodeIndex /*node*/) const { return {}; }
  // The node's process was refused a descriptor because of `cluster.open_files`.
  virtual void on_descriptor_limit(NodeIndex /*node*/, const std::function<void(bool is_accept)>& /*handler*/) {}
  // One element for each disk. Costs O(files).
  [[nodiscard]] virtual std::vector<DiskUse> disk_use(NodeIndex node) const = 0;
  // The resources that the node's last process still held when it exited.
  [[nodiscard]] virtual Leftovers leftovers(NodeIndex node) const = 0;
  // Oldest first.
  [[nodiscard]] virtual std::vector<Message> recent_messages() const = 0;
  [[nodiscard]] virtual std::vector<OpenRequest> open_requests() const = 0;
};

}  // namespace squall::scenarios

// The optional capability of a target whose servers are unmodified programs on simulated machines.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "sim/targets/replica_content.h"
#include "sim/targets/target.h"

namespace squall::protocol {
enum class ApiKey : std::int16_t;
}

namespace squall::scenarios {

class ClockHistory;
struct ServerLogLine;

// No method waits.
class ServerProgramObserver {
 public:
  // A fault that `FaultInjector::interrupt` starts now hits the server before its next system call.
  virtual void logged(NodeIndex server, const ServerLogLine& line) = 0;
  virtual void exited_by_itself(NodeIndex server, const std::string& reason, bool was_ready) = 0;
  // A server has exited in its first start, before any fault. Returns whether that is a violation, and not an error.
  [[nodiscard]] virtual bool first_start_failed() = 0;
  // The server starts a write to a file of its disks.
  virtual void writes(NodeIndex server, std::string_view path, ByteView bytes) = 0;
  // A file call of the server fails with EIO or ENOSPC.
  virtual void got_disk_error(NodeIndex server) = 0;
  virtual void lost_power(NodeIndex server) = 0;
  virtual void failed_to_sync(NodeIndex server, std::string_view path) = 0;

 protected:
  ~ServerProgramObserver() = default;
};

class ServerPrograms {
 public:
  [[nodiscard]] virtual const ClockHistory& clocks() = 0;
  // What an exact clock shows at the start of the run.
  [[nodiscard]] virtual WallTime wall_start() = 0;
  // The server runs `program`, which the scenario names, from its next start on.
  virtual void replace(NodeIndex server, const std::string& program) = 0;
  // Likewise for a setting that its `BrokerConfig` cannot hold.
  virtual void set_property(NodeIndex server, const std::string& key, const std::string& value) = 0;
  // The label of the program of the server's next start, such as "kafka-4.4.0".
  [[nodiscard]] virtual std::string program_label(NodeIndex server) const = 0;
  [[nodiscard]] virtual bool runs_apache_kafka(NodeIndex server) const = 0;
  // Why its last start failed; empty if it has been ready since.
  [[nodiscard]] virtual std::string start_failure(NodeIndex server) const = 0;
  // Call it before `Target::attach`.
  virtual void observe_servers(ServerProgramObserver& observer) = 0;
  // Whether its process has yet to become ready.
  [[nodiscard]] virtual bool is_starting(NodeIndex server) const = 0;
  // Both take paths as the plan's settings spell them, and are empty after an error. A missing directory has no files.
  [[nodiscard]] virtual std::optional<std::vector<std::string>> list_files(NodeIndex server,
                                                                           const std::string& directory) const = 0;
  [[nodiscard]] virtual std::optional<std::string> read_file(NodeIndex server, const std::string& path) const = 0;
  // The segment files in the directory of tiered storage, by their paths below it.
  [[nodiscard]] virtual std::vector<std::string> list_stored_segments() const = 0;
  [[nodiscard]] virtual std::optional<std::string> read_stored_segment(const std::string& path) const = 0;
  // Tells the view whether the controller is a broker in ZooKeeper mode.
  virtual void set_zookeeper_decides(bool decides) = 0;
  // As `NodeInspector::has_pending_request`. Requests that a server encrypts are not seen.
  [[nodiscard]] virtual bool has_pending_request(NodeIndex server, protocol::ApiKey api, Instant time) = 0;
  // As `NodeInspector::stored_batches`, from the server's simulated disks.
  [[nodiscard]] virtual std::vector<StoredBatch> batches_on_disk(NodeIndex server, const std::string& path) = 0;
  // The base offset of the first batch of that log that waits for a sync.
  [[nodiscard]] virtual std::optional<Offset> first_unsynced_offset(NodeIndex server, const std::string& path) = 0;

 protected:
  ~ServerPrograms() = default;
};

}  // namespace squall::scenarios

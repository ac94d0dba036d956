// Observes one ZooKeeper server, and compares its acknowledgements and commits with what the disks would keep in a power cut.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/zookeeper/observer.h"
#include "sim/features/quorum/nodes/metadata_tracker.h"
#include "sim/features/storage/nodes/storage_claims.h"
#include "sim/features/storage/nodes/storage_invariants.h"
#include "sim/features/zookeeper/nodes/committed_znodes.h"
#include "sim/features/zookeeper/nodes/session_monitor.h"
#include "sim/world/node.h"

namespace squall::scenarios {

class ZabObserver;

struct EnsembleState {
  std::vector<const ZabObserver*> servers;
  zookeeper::Zxid committed{};
  SessionTimeouts session_timeouts{};
};

class ZabObserver final : public zookeeper::Observer {
 public:
  // Adds itself to `ensemble`.
  ZabObserver(MetadataTracker& cluster, CommittedZnodes& znodes, EnsembleState& ensemble, sim::Node& machine);
  virtual ~ZabObserver() = default;
  ZabObserver(const ZabObserver&) = delete;
  ZabObserver& operator=(const ZabObserver&) = delete;

  [[nodiscard]] std::uint32_t node() const { return machine_.index(); }
  void process_started(std::string data_dir);
  // The server has read its files, and goes on from what it found.
  void recovered();
  // The server is about to rename `from` to `to`. `from` is empty for a new file, and `to` for a removal.
  void changing_entry(const std::string& from, const std::string& to);

  void stepped(const zookeeper::Notification* heard, zookeeper::ServerId leader) override;
  void applied(zookeeper::Zxid zxid, ByteView transaction) override;
  void leading(zookeeper::Epoch epoch, zookeeper::Zxid applied) override;
  void sending(const zookeeper::LinkMessage& message) override;
  void log_replaced() override;
  void handled(const zookeeper::SessionStep& step) override;

 private:
  // How far the files are known to be durable.
  struct Scan {
    zookeeper::Zxid zxid{};
    std::string log;  // the name of the file that was read last
    std::uint64_t position = 0;
  };

  [[nodiscard]] bool is_checked() const;
  [[nodiscard]] bool is_damaged() const;
  void lose_znodes(zookeeper::Epoch epoch) const;
  [[nodiscard]] bool is_durable(zookeeper::Zxid zxid);
  void check_last_log(std::string_view moment) const;
  void check_new_epochs(const std::string& from, const std::string& to) const;
  void check_removal(const std::string& path);
  void sample_restart(std::string_view trigger);
  void scan_log(const std::string& name);
  [[nodiscard]] bool are_durable(zookeeper::Epochs epochs);

  MetadataTracker& cluster_;
  CommittedZnodes& znodes_;
  EnsembleState& ensemble_;
  sim::Node& machine_;
  Subject server_{.node = machine_.name()};
  Check zab_commit_{cluster_.checks, zab_commit_durable_check};
  Check durability_{cluster_.checks, durability_claims_true_check};
  StorageClaims claims_{cluster_.checks, machine_.name()};
  std::string data_dir_;
  Scan scan_;
  bool is_electing_ = true;  // after its last step
  // The leader that each other server has last reported to have, during this election.
  std::map<zookeeper::ServerId, zookeeper::ServerId> reported_leaders_;
  std::string installed_snapshot_;    // the path of the last one that this process received from a leader
  std::string removed_last_log_;      // the path of the last log file that was removed from the end, across restarts
  zookeeper::Epochs durable_epochs_;  // as last found on disk
  zookeeper::Epoch promised_{};       // the last epoch that it accepted from a leader
  zookeeper::Zxid acknowledged_{};    // the highest, across restarts
  zookeeper::Zxid applied_{};         // by this process
  zookeeper::Zxid permanent_{};       // this process has applied and acknowledged it, so no truncation removes it
  // Its promises before a start with a wiped or corrupt disk.
  zookeeper::Zxid forgotten_zxid_{};
  zookeeper::Epoch forgotten_epoch_{};
  SessionMonitor sessions_{cluster_.checks, machine_.name(), ensemble_.session_timeouts};
};

}  // namespace squall::scenarios

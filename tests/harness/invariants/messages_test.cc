#include "broker/zookeeper/controller/znodes.h"
#include "sim/features/quorum/nodes/lifecycle_monitor.h"
#include "sim/features/quorum/nodes/quorum_message_monitor.h"
#include "sim/features/zookeeper/nodes/znode_controller_observer.h"
#include "tests/harness/invariants/fixture.h"

namespace squall::scenarios {
namespace {

// The node is in epoch 5, and its log ends at offset 10.
class QuorumMessageInvariants : public InvariantTest {
 protected:
  static constexpr LeaderEpoch epoch{5};

  void serve_fetch(LeaderEpoch requested, raft::ErrorCode error) {
    const raft::RequestToken token{1};
    const QuorumPosition leader{epoch, Offset{10}, true};
    monitor.stepped(raft::RequestReceived{token, raft::FetchRequest{.epoch = requested}}, leader, leader);
    monitor.sending(raft::OutboundResponse{token, raft::FetchResponse{.error = error, .current = {one, epoch}}});
  }
  void apply_fetch_response(LeaderEpoch of_leader) {
    monitor.stepped(raft::ResponseReceived{raft::RequestId{1}, raft::FetchResponse{.current = {two, of_leader}}},
                    {epoch, Offset{10}, false}, {epoch, Offset{11}, false});
  }

  QuorumMessageMonitor monitor{checks, "node-1"};
};

TEST_F(QuorumMessageInvariants, RequestSucceedsOnlyInItsOwnEpoch) {
  serve_fetch(epoch, raft::ErrorCode::none);
  serve_fetch(epoch - 1, raft::ErrorCode::fenced_leader_epoch);
  expect_none();
  serve_fetch(epoch - 1, raft::ErrorCode::none);
  expect_violation("server_messages_valid", "a quorum request of epoch 4");
}

TEST_F(QuorumMessageInvariants, StaleResponseChangesNothing) {
  apply_fetch_response(epoch);
  expect_none();
  apply_fetch_response(epoch - 1);
  expect_violation("server_messages_valid", "applied a Fetch response of epoch 4");
}

using LifecycleInvariants = InvariantTest;

TEST_F(LifecycleInvariants, RegistrationReportsTheCleanShutdown) {
  LifecycleMonitor monitor{checks, "node-1", 7};
  protocol::BrokerRegistrationRequest request;
  request.previous_broker_epoch = 7;
  monitor.sending(request);
  expect_none();
  request.previous_broker_epoch = -1;
  monitor.sending(request);
  expect_violation("server_messages_valid", "markers say 7");
}

TEST_F(LifecycleInvariants, HeartbeatReportsAFailedDirectory) {
  LifecycleMonitor monitor{checks, "node-1", -1};
  protocol::BrokerRegistrationRequest registration;
  registration.previous_broker_epoch = -1;
  monitor.sending(registration);
  monitor.directory_failed(false);
  protocol::BrokerHeartbeatRequest heartbeat;
  monitor.sending(heartbeat);
  expect_none();
  monitor.sending(heartbeat);
  expect_violation("server_messages_valid", "reports 0 offline log directories");
  heartbeat.offline_log_dirs = {Uuid{1, 1}};
  monitor.sending(heartbeat);
  expect_none();
}

// Brokers 1 and 2 are live and hold orders-0. Broker 1 leads it as the only ISR member.
class ZnodeControllerInvariants : public InvariantTest {
 protected:
  ZnodeControllerInvariants() {
    for (const NodeId id : {one, two}) cluster.brokers[id].epoch = zookeeper::Zxid{id.value()};
    state.leader = one;
    state.in_sync = {one};
    const zookeeper::Assignment replicas{.replicas = {one, two}, .adding = {}, .removing = {}};
    cluster.add("orders", {Uuid{5, 5}, {replicas}}).partitions[0].state = state;
  }

  void write_state() {
    zookeeper::MultiRequest multi;
    multi.operations.emplace_back(zookeeper::SetDataRequest{
        .path = zookeeper::state_path("orders", PartitionIndex{0}), .data = zookeeper::encode_state(state), .version = 0});
    zookeeper::Effects effects;
    effects.znodes.push_back({zookeeper::ZnodeTag{1}, multi});
    observer.stepped(cluster, effects, zookeeper::ControllerActivity::busy);
  }
  void become_idle() { observer.stepped(cluster, {}, zookeeper::ControllerActivity::idle); }

  zookeeper::Cluster cluster;
  zookeeper::LeaderAndIsr state;
  ZnodeControllerObserver observer{checks, three, [] { return true; }};
};

TEST_F(ZnodeControllerInvariants, StoppingBrokerDoesNotJoinTheIsr) {
  state.in_sync = {one, two};
  ++state.leader_epoch;
  write_state();
  expect_none();
  cluster.brokers[two].shutting_down = true;
  write_state();
  expect_violation("partition_changes_valid", "adds broker 2 to the ISR of orders-0");
}

TEST_F(ZnodeControllerInvariants, UnrequestedChangeNeedsANewLeaderEpoch) {
  state.in_sync = {one, two};
  write_state();
  expect_violation("controller_decisions_valid", "without a new leader epoch");
}

TEST_F(ZnodeControllerInvariants, FiredWatchIsRead) {
  const std::string path{zookeeper::log_dir_events_path};
  observer.received(zookeeper::WatchFired{.path = path});
  become_idle();
  expect_violation("controller_decisions_valid", "has not read the changed children");
  observer.received(zookeeper::WatchFired{.path = path});
  zookeeper::Effects effects;
  effects.znodes.push_back({zookeeper::ZnodeTag{1}, zookeeper::GetChildrenRequest{.path = path, .watch = true}});
  observer.stepped(cluster, effects, zookeeper::ControllerActivity::busy);
  become_idle();
  expect_none();
}

TEST_F(ZnodeControllerInvariants, DeadBrokerLeadsNothing) {
  become_idle();
  expect_none();
  cluster.brokers.erase(one);
  become_idle();
  expect_violation("partition_changes_valid", "broker 1 leads orders-0 with an offline replica");
}

TEST_F(ZnodeControllerInvariants, DeletionWaitsOnlyForALiveBroker) {
  auto& progress = cluster.find("orders")->deletion.emplace()[{PartitionIndex{0}, two}];
  progress = zookeeper::ReplicaDeletion::asked;
  become_idle();
  expect_none();
  cluster.brokers.erase(two);
  become_idle();
  expect_violation("controller_decisions_valid", "broker 2, which is gone");
  progress = zookeeper::ReplicaDeletion::finished;
  observer.reset();
  become_idle();
  expect_violation("controller_decisions_valid", "all its replicas are deleted");
}

}  // namespace
}  // namespace squall::scenarios

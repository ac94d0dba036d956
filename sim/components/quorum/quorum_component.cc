#include "sim/components/quorum/quorum_component.h"

#include <algorithm>
#include <bitset>

#include "sim/components/quorum/step_rules.h"

namespace squall::components {
namespace quorum_search {
namespace {

using std::chrono::milliseconds;

raft::testing::ClusterOptions options_of(ComponentRun& run) {
  const Operation& settings = run.settings();
  const auto adjust = [&settings](raft::QuorumConfig& config) {
    const std::int32_t nodes = settings.int32("voters") + settings.int32("observers");
    config.auto_join = settings.flag("auto_join");
    config.observer_session = milliseconds{5'000};
    config.fetch_wait_max = milliseconds{900};
    config.retry_backoff = milliseconds{200};
    config.may_vote = !settings.flag("with_broker") || config.local.id != NodeId{nodes};
    if (!config.may_vote) config.kraft_versions = {};
    for (std::int32_t id = 1; id <= nodes && settings.word("kraft_version") != "0"; ++id) {
      if (NodeId{id} != config.local.id) config.bootstrap_servers.emplace_back(-1 - id);
    }
  };
  return {.voters = static_cast<std::size_t>(settings.number("voters")),
          .observers = static_cast<std::size_t>(settings.number("observers")),
          .kraft_version = static_cast<std::int16_t>(settings.word("kraft_version") == "1"),
          .seed = run.seed(),
          .adjust = adjust,
          .torn_installs = 4,
          .observe = [&run](const auto&... step) { check_step(run, step...); }};
}

class Driver {
 public:
  explicit Driver(ComponentRun& run) : run_{run}, cluster_{options_of(run)} { reconnect(); }

  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "run") {
      run_until(operation.word("until"), operation.number("steps"));
    } else if (name == "pause" && operation.flag("one_node")) {
      cluster_.change(target(operation)).now += milliseconds{operation.number("ms")};
    } else if (name == "pause") {
      set_time(now_ + milliseconds{operation.number("ms")});
    } else if (name == "partition") {
      isolated_.reset();
      for (std::size_t at = 0; at < operation.index("size", 4); ++at) isolated_.set((target(operation) + at) % cluster_.size());
      is_one_way_ = operation.flag("one_way");
    } else if (name == "reconnect") {
      reconnect();
    } else if (name == "heal") {
      heal();
      if (operation.flag("then_wipe")) wipe(target(operation));
    } else if (name == "message" && !cluster_.bag().empty()) {
      const std::size_t at = operation.index("message", cluster_.bag().size());
      const std::string_view fate = operation.word("fate");
      fate == "drop" ? cluster_.drop(at) : fate == "fail" ? cluster_.fail(at) : cluster_.deliver(at, fate == "repeat");
    } else if (name != "message" && cluster_.up(target(operation))) {
      apply_to(target(operation), operation);
    } else {
      run_.result("skipped");
    }
    report();
  }

  // The healed cluster must commit a proposal. A timer from before the heal can still cause an election that loses it.
  void finish() {
    if (has_failed()) return;
    run_.result("final heal");
    heal();
    for (int retries = 2; !has_failed(); --retries) {
      const std::size_t offset = cluster_.memory().committed.size();
      const LeaderEpoch epoch = cluster_.quorum(leader()).epoch();
      cluster_.propose(leader());
      heal();
      const auto& committed = cluster_.memory().committed;
      if (has_failed() || (committed.size() > offset && committed[offset].second != 0)) break;  // 0: a control record
      run_.expect(retries > 0 && cluster_.quorum(leader()).epoch() > epoch, "recovery",
                  "the healed cluster does not commit a proposal:\n{}", cluster_.story());
    }
    report();
  }

 private:
  void report() {
    const auto& memory = cluster_.memory();
    if (std::exchange(voter_changes_, memory.voter_changes) < memory.voter_changes) run_.result("changed_voters");
    if (std::exchange(truncations_, memory.truncations) < memory.truncations) run_.result("truncated");
    if (std::exchange(installs_, memory.snapshots_installed) < memory.snapshots_installed) run_.result("installed_snapshot");
    run_.result("last leader {}, {} committed at {} ms", leader() + 1, memory.committed.size(), to_ms(now_ - Instant{}));
    run_.expect(!cluster_.failure(), "raft-safety", "{}", cluster_.failure().value_or(""));
  }

  [[nodiscard]] bool has_failed() const { return cluster_.failure() || run_.mismatch(); }
  [[nodiscard]] std::size_t leader() const {
    return cluster_.memory().leaders.empty() ? 0 : cluster_.memory().leaders.rbegin()->second;
  }
  [[nodiscard]] std::size_t target(const Operation& operation) const {
    return (leader() + operation.index("node", cluster_.size())) % cluster_.size();
  }

  void apply_to(std::size_t at, const Operation& operation) {
    const std::string_view name = operation.name();
    const raft::QuorumConfig& config = cluster_.node(at).config;
    // A controller is active only after a commit. The detection of wiped static voters relies on that.
    if (name == "propose" && !cluster_.memory().committed.empty()) return cluster_.propose(at, operation.int32("records"));
    if (name == "resign")
      return cluster_.step(at, raft::ResignRequested{cluster_.quorum(at).epoch() - operation.int32("stale")});
    if (name == "add_voter") return cluster_.ask(leader(), raft::AddVoterRequest{config.local, config.endpoints});
    if (name == "stall_disk") {
      stalled_.flip(at);
    } else if (name == "snapshot") {
      cluster_.snapshot(at);
      if (!operation.flag("keep_log")) cluster_.clean(at);
    } else if (name == "crash") {
      cluster_.crash(at, operation.index("unflushed_kept", 4));
      if (operation.flag("new_port")) cluster_.change(at).config.endpoints[0].port += 10;
      if (!operation.flag("stay_down")) start(at);
    } else if (name == "upgrade" && run_.settings().word("kraft_version") != "0") {
      cluster_.step(at, raft::UpgradeKRaftVersion{});
    } else if (name == "remove_voter" && cluster_.up(leader()) && are_intact_except(config.local.id)) {
      const raft::Voter* voter = cluster_.quorum(leader()).voters().find(config.local.id);
      cluster_.ask(leader(), raft::RemoveVoterRequest{voter && !operation.flag("wrong_directory")
                                                          ? voter->key
                                                          : raft::ReplicaKey{config.local.id, {9, 9}}});
    } else {
      run_.result("skipped");
    }
  }

  // The loss of another voter could leave no majority while one is wiped or under repair.
  [[nodiscard]] bool are_intact_except(NodeId id) const {
    return std::ranges::all_of(cluster_.quorum(leader()).voters().voters(), [&](const raft::Voter& voter) {
      const auto& node = cluster_.node(static_cast<std::size_t>(voter.key.id.value() - 1));
      const bool needs_repair = node.disk.is_repairing || (node.initial_version == 0 && node.disk.end() == Offset{0});
      return voter.key.id == id || (!needs_repair && cluster_.quorum(leader()).voters().is_voter(node.config.local));
    });
  }

  void wipe(std::size_t at) {
    if (has_failed() || cluster_.quorum(leader()).voters().size() < 3 || !are_intact_except(no_node)) return;
    const bool is_dynamic = cluster_.quorum(at).kraft_version() == 1;
    cluster_.crash(at);
    auto& node = cluster_.change(at);
    node.disk = {};
    ++node.config.local.directory.most_significant;
    if (is_dynamic) node.initial_voters = {};
    start(at);
    run_.result("wiped node {}", at + 1);
  }

  void start(std::size_t at) {
    if (cluster_.up(at) || has_failed()) return;
    const auto stored = cluster_.node(at).disk.election;
    cluster_.start(at);
    const raft::Quorum& quorum = cluster_.quorum(at);
    const bool is_kept = !stored || (quorum.is_leader() ? quorum.epoch() > stored->epoch : quorum.election_state() == stored);
    run_.expect(is_kept, "restart", "node {} restarts with another epoch, leader or vote than it stored", at + 1);
  }

  void reconnect() {
    isolated_ = stalled_ = {};
    for (std::size_t at = 0; at < cluster_.size(); ++at) start(at);
  }

  // Each node keeps its clock skew.
  void set_time(Instant time) {
    for (std::size_t at = 0; at < cluster_.size(); ++at) cluster_.change(at).now += time - now_;
    now_ = time;
  }

  // Delivers a message or waits for a timer, and then runs the disks and timers. A partition holds the newest messages.
  void step() {
    while (cluster_.bag().size() > 30) cluster_.drop(0);
    const auto message = std::ranges::find_if(cluster_.bag(), [&](const auto& one) {
      return isolated_[one->from] == isolated_[one->to] || (is_one_way_ && isolated_[one->request ? one->from : one->to]);
    });
    Instant next = now_ + milliseconds{message == cluster_.bag().end() ? 1'000 : 1};
    if (message != cluster_.bag().end()) cluster_.deliver(static_cast<std::size_t>(message - cluster_.bag().begin()));
    for (std::size_t at = 0; at < cluster_.size(); ++at) {
      if (cluster_.up(at)) next = std::min(next, cluster_.quorum(at).next_deadline() - (cluster_.node(at).now - now_));
      if (stalled_[at] || (cluster_.node(at).flushes.empty() && !cluster_.node(at).finishing)) continue;
      cluster_.flush(at);
      cluster_.snapshot_ready(at);
      next = now_;
    }
    set_time(std::max(now_, next));
    for (std::size_t at = 0; at < cluster_.size(); ++at) {
      const Instant local = cluster_.node(at).now;
      if (cluster_.up(at) && cluster_.quorum(at).next_deadline() <= local) cluster_.tick(at, local);
    }
  }

  void run_until(std::string_view goal, std::int64_t steps) {
    for (; steps > 0 && !has_failed(); --steps) {
      step();
      for (std::size_t at = 0; goal != "end" && at < cluster_.size(); ++at) {
        if (!cluster_.up(at)) continue;
        const raft::Quorum& quorum = cluster_.quorum(at);
        const auto* follower = std::get_if<raft::Follower>(&quorum.role());
        if (follower && follower->download && follower->download->position > 0) return run_.result("download");
        if (goal == "download") continue;
        if (std::holds_alternative<raft::Candidate>(quorum.role())) return run_.result("candidate");
        if (quorum.epoch_start() >= quorum.high_watermark()) return run_.result("elected");
      }
    }
  }

  [[nodiscard]] bool is_settled(std::size_t at) const {
    if (!cluster_.up(at) || !cluster_.up(leader())) return false;
    const raft::Quorum& quorum = cluster_.quorum(at);
    const raft::Quorum& first = cluster_.quorum(leader());
    if (!first.is_leader() || quorum.epoch() != first.epoch() || quorum.high_watermark() != first.log().end() ||
        quorum.is_repairing())
      return false;
    const raft::QuorumConfig& config = quorum.config();
    if (at == leader() && std::get<raft::Leader>(first.role()).operation) return false;
    if (first.kraft_version() == 0) return true;
    return quorum.is_voter() ? first.voters().find(config.local.id)->endpoints == config.endpoints
                             : !config.auto_join || !config.may_vote;
  }

  void heal() {
    const Instant limit = now_ + std::chrono::minutes{3};
    for (std::size_t settled = 0; (settled < cluster_.size() || !cluster_.bag().empty()) && !has_failed();) {
      if (now_ > limit)
        run_.expect(false, "recovery", "node {} has not caught up, joined or updated its endpoint:\n{}", settled + 1,
                    cluster_.story());
      reconnect();
      step();
      for (settled = 0; settled < cluster_.size() && is_settled(settled);) ++settled;
    }
  }

  ComponentRun& run_;
  raft::testing::Cluster cluster_;
  Instant now_{};
  std::bitset<8> isolated_, stalled_;
  bool is_one_way_ = false;
  std::uint64_t voter_changes_ = 0, truncations_ = 0, installs_ = 0;  // already reported
};

std::vector<OperationKind> operation_table() {
  const Parameter any = number("node", 0, 6);
  const Parameter leader = number("node", 0, 6, 25);
  return {
      {"run",
       30,
       "Deliver messages, flush and fire timers",
       {number("steps", 1, 30), word("until", {"end", "download", "download_or_election"})}},
      {"propose", 12, "Append a batch", {leader, number("records", 1, 3)}},
      {"message",
       8,
       "Deliver a message out of order, or lose it",
       {number("message", 0, 29), word("fate", {"deliver", "repeat", "drop", "fail"})}},
      {"pause", 3, "Advance all clocks, or one node's, without firing timers", {number("ms", 1, 8'000), flag("one_node"), any}},
      {"partition", 4, "Isolate consecutive nodes", {number("node", 0, 6, 50), number("size", 1, 3, 40), flag("one_way", 25)}},
      {"stall_disk", 2, "Stall or resume a node's flushes", {any}},
      {"crash",
       3,
       "Crash and restart a node",
       {any, number("unflushed_kept", 0, 3), flag("stay_down", 30), flag("new_port", 20)}},
      {"reconnect", 5, "End partitions and stalls, and start all nodes", {}},
      {"heal", 1, "Reconnect, and require that all nodes catch up", {flag("then_wipe", 40), any}},
      {"snapshot", 7, "Write a snapshot and delete the log before it", {leader, flag("keep_log", 25)}},
      {"resign", 1, "Ask a leader to resign", {leader, flag("stale", 20)}},
      {"add_voter", 5, "Send AddRaftVoter to the leader", {any}},
      {"remove_voter", 2, "Send RemoveRaftVoter to the leader", {any, flag("wrong_directory", 10)}},
      {"upgrade", 2, "Raise kraft.version to 1", {leader}},
  };
}

}  // namespace
}  // namespace quorum_search

const Component& quorum_component() {
  static const Component component{
      "quorum",
      "The Raft core: elections, replication, snapshots and voter changes",
      {"settings",
       1,
       "Operations count `node` from the latest leader",
       {number("voters", 1, 5), number("observers", 1, 2), word("kraft_version", {"1", "0", "upgradable"}, 45),
        flag("auto_join", 25), flag("with_broker", 30)}},
      quorum_search::operation_table(),
      [](ComponentRun& run) {
        quorum_search::Driver driver{run};
        while (const Operation* operation = run.next()) driver.apply(*operation);
        driver.finish();
      }};
  return component;
}

}  // namespace squall::components

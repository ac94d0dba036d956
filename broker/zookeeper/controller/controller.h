// Kafka's controller in ZooKeeper mode, as of 3.9: one broker at a time holds /controller, reads what the cluster is from the
// znodes, decides who leads each partition, writes that down, and tells the brokers.
//
// Pure: `step(now, event) -> effects`. Every broker has one; all but one wait for /controller to go. What is asked of it is
// done one job after the other, as Kafka's event thread does; each job reads and writes znodes in rounds (work.h). Split by
// family:
//
//   candidacy.cc  who is the controller; becoming it; ceasing to be it
//   takeover.cc   what a new controller reads, and the first it does
//   rewrite.cc    many `state` znodes read, decided and written: elections, and brokers leaving the ISR
//   creation.cc   topics and partitions that come
//   deletion.cc   topics that go
//   brokers.cc    brokers that come and go, that shut down in order, and that lose a log directory
//   isr.cc        ISR changes: asked for by leaders, or written by them
//   preferred.cc  elections that are asked for, and the balance of leaders
//   moving.cc     partitions that get other replicas
//
// Two things keep a controller that is no longer one from doing harm. Every write is a multi that first checks the version of
// /controller_epoch, which the next controller has changed by becoming it (KAFKA-6082); the epoch is never read again later
// (KAFKA-1096). And what it sends to brokers carries its epoch, which they refuse once they have heard of a newer one.
//
// Invariant: nothing of a term outlives it: no request, no answer, no job, no copy of the cluster.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "broker/zookeeper/controller/cluster.h"
#include "broker/zookeeper/controller/control_batch.h"
#include "broker/zookeeper/controller/effects.h"
#include "broker/zookeeper/controller/elections.h"
#include "broker/zookeeper/controller/work.h"
#include "core/base/time.h"
#include "core/protocol/error_code.h"

namespace squall::zookeeper {

struct ControllerSettings {
  NodeId node_id;
  std::string listener = "PLAINTEXT";  // on which brokers speak to each other
  // Requests in flight on the session: zookeeper.max.in.flight.requests. With 1, as before Kafka 1.1 (KAFKA-5642).
  std::size_t in_flight_max = 10;
  bool unclean_elections = false;  // unclean.leader.election.enable, where a topic does not say
  bool auto_rebalance = true;      // auto.leader.rebalance.enable
  Duration rebalance_interval = std::chrono::seconds{300};
  std::uint64_t imbalance_percentage = 10;  // leader.imbalance.per.broker.percentage
};

class Controller {
 public:
  explicit Controller(ControllerSettings settings) : settings_{std::move(settings)}, work_{settings_.in_flight_max} {}

  [[nodiscard]] Effects step(Instant now, const SessionEstablished& event);
  [[nodiscard]] Effects step(Instant now, const SessionExpired& event);
  [[nodiscard]] Effects step(Instant now, ZnodeAnswered event);
  [[nodiscard]] Effects step(Instant now, const WatchFired& event);
  [[nodiscard]] Effects step(Instant now, BrokerAnswered event);
  [[nodiscard]] Effects step(Instant now, AlterPartitionAsked event);
  [[nodiscard]] Effects step(Instant now, ControlledShutdownAsked event);
  [[nodiscard]] Effects step(Instant now, ElectLeadersAsked event);
  [[nodiscard]] Effects step(Instant now, AlterReassignmentsAsked event);
  [[nodiscard]] Effects step(Instant now, ListReassignmentsAsked event);
  [[nodiscard]] Effects step(Instant now, const Tick& event);
  // When `Tick` is due; end_of_time on a broker that is not the controller.
  [[nodiscard]] Instant next_deadline() const { return balance_at_; }

  [[nodiscard]] bool is_active() const { return term_.has_value(); }
  // Whether it has finished all its jobs.
  [[nodiscard]] bool is_idle() const { return work_.idle() && jobs_.empty(); }
  [[nodiscard]] std::optional<ControllerEpoch> epoch() const { return term_ ? std::optional{term_->epoch} : std::nullopt; }
  // Who stood in /controller when this node looked last; no_node if nobody did.
  [[nodiscard]] NodeId seen_controller() const { return seen_controller_; }
  // Empty unless this is the controller.
  [[nodiscard]] const Cluster& cluster() const { return cluster_; }
  void check_invariants() const;

 private:
  // ---- jobs: one at a time, each from the state of the cluster that it finds ----
  struct FindController {
    bool operator==(const FindController&) const = default;
  };
  struct FindBrokers {
    bool operator==(const FindBrokers&) const = default;
  };
  struct FindTopics {
    bool operator==(const FindTopics&) const = default;
  };
  struct FindPartitions {
    std::string topic;
    bool operator==(const FindPartitions&) const = default;
  };
  struct FindDeletions {
    bool operator==(const FindDeletions&) const = default;
  };
  struct FindIsrChanges {
    bool operator==(const FindIsrChanges&) const = default;
  };
  struct FindLogDirEvents {
    bool operator==(const FindLogDirEvents&) const = default;
  };
  struct Balance {
    bool operator==(const Balance&) const = default;
  };
  struct RolesTaken {
    NodeId broker;
    Zxid broker_epoch;
    protocol::LeaderAndIsrResponse response;
  };
  struct ReplicasStopped {
    NodeId broker;
    protocol::StopReplicaResponse response;
  };
  using Job = std::variant<FindController, FindBrokers, FindTopics, FindPartitions, FindDeletions, FindIsrChanges,
                           FindLogDirEvents, Balance, RolesTaken, ReplicasStopped, AlterPartitionAsked, ControlledShutdownAsked,
                           ElectLeadersAsked, AlterReassignmentsAsked, ListReassignmentsAsked>;

  // What stands behind every write.
  struct Term {
    ControllerEpoch epoch;
    std::int32_t guard = 0;  // the version of /controller_epoch
  };

  template <class Signal>
  void add_signal(Signal signal);  // unless the same is waiting
  template <class Asked, class Response>
  [[nodiscard]] Effects take(Instant now, Asked event, Response refusal);
  [[nodiscard]] Effects run();
  void begin(FindController);
  void begin(FindBrokers);
  void begin(FindTopics);
  void begin(const FindPartitions& job);
  void begin(FindDeletions);
  void begin(FindIsrChanges);
  void begin(FindLogDirEvents);
  void begin(Balance);
  void begin(const RolesTaken& job);
  void begin(const ReplicasStopped& job);
  void begin(const AlterPartitionAsked& job);
  void begin(const ControlledShutdownAsked& job);
  void begin(const ElectLeadersAsked& job);
  void begin(const AlterReassignmentsAsked& job);
  void begin(const ListReassignmentsAsked& job);

  // ---- asking the ensemble ----
  using OnAnswer = std::function<void(ErrorCode, ZnodeResponse&)>;
  using OnChildren = std::function<void(std::vector<std::string> names)>;
  using OnWritten = std::function<void(std::size_t i, ErrorCode error, const MultiResult& result)>;
  void ask(ZnodeRequest request, OnAnswer answer);
  // In order; none if the znode is not there. Watches it.
  void list(std::string_view path, OnChildren found);
  // Each write by itself, together with the check that this is the controller still; `operation(i)` makes it. If it is not,
  // the term is over, and nothing of what was to come happens.
  void write(std::size_t count, std::function<MultiOperation(std::size_t)> operation, OnWritten written);
  // The same, of writes that happen all at once or not at all.
  void write_together(std::vector<MultiOperation> operations, std::function<void(ErrorCode error)> written);
  [[nodiscard]] CheckRequest guard() const;
  // Each by itself; what is not there needs no removing.
  void remove_children(std::string_view parent, std::vector<std::string> names);
  // The znode and all below it.
  void remove_tree(std::string root);
  void find_below(const std::shared_ptr<std::vector<std::string>>& paths, std::size_t from);
  [[nodiscard]] std::string state_path_of(PartitionRef ref) const;

  // ---- telling brokers ----
  // What the batch has collected.
  void flush();
  void send(std::vector<ControlRequest> requests);
  // Who is live, and these partitions, to these brokers alone.
  void publish_to(const Nodes& brokers, const std::vector<PartitionRef>& partitions, MetadataScope scope);
  template <class Response>
  void answer(AskTag tag, Response response) {
    open_asks_.erase(tag);
    effects_.answers.push_back({tag, std::move(response)});
  }

  // ---- candidacy.cc ----
  void stand();
  void prepare_ensemble();  // what is there before the first controller
  void claim(ControllerEpoch epoch, std::int32_t version);
  void confirm(ControllerEpoch epoch);
  void begin_term(ControllerEpoch epoch, std::int32_t guard);
  void resign();  // and stand again
  void forget();  // all that belongs to the term, or to the session
  void reach(Phase phase);

  // ---- takeover.cc ----
  using FoundBrokers = std::map<NodeId, LiveBroker>;
  void take_over();
  [[nodiscard]] std::shared_ptr<FoundBrokers> read_brokers();
  void read_topics(std::vector<std::string> names);
  void read_states(std::vector<PartitionRef> partitions);
  void begin_work();
  void tell_everything();
  void replace_returned(const std::map<PartitionRef, Nodes>& returned);
  void note_propagated();

  // ---- rewrite.cc ----
  struct Rewrite {
    std::vector<PartitionRef> partitions;
    // What is to stand there; nothing: it stays as it is.
    std::function<std::optional<LeaderAndIsr>(PartitionRef, const Partition&)> decide;
    std::function<void(PartitionRef)> written;  // each may be empty
    std::function<void(PartitionRef)> left;
    NodeId untold = no_node;     // this replica is not told its role
    bool reads_configs = false;  // whether topics allow unclean elections
  };
  void rewrite(Rewrite change);
  void read_unclean(const std::vector<PartitionRef>& partitions);
  void write_states(const std::shared_ptr<const Rewrite>& change);
  // Elects leaders; who has one that will do keeps it, unless another is asked for.
  void hold_elections(std::vector<PartitionRef> partitions, Election election, std::function<void(PartitionRef)> written = {},
                      std::function<void(PartitionRef)> left = {});
  // All partitions that have no online leader, new ones among them.
  void elect_missing();
  void leave_isrs(NodeId broker, std::vector<PartitionRef> partitions);
  [[nodiscard]] std::vector<PartitionRef> replicas_on(NodeId broker) const;

  // ---- creation.cc ----
  void create_states(std::vector<PartitionRef> partitions);

  // ---- deletion.cc ----
  void begin_deletions(const std::vector<std::string>& names);
  void resume_deletions();
  void fail_deletions(NodeId broker);
  void finish_deletions();
  void remove_topic(TopicNumber number);

  // ---- moving.cc ----
  // What the znodes are to say of a partition; nothing: it stays as it is.
  using DecideMove = std::function<std::optional<Partition>(PartitionRef, const Partition&)>;
  void reassign(const std::vector<PartitionRef>& partitions, const DecideMove& decide);  // in order
  void reassign_some(const std::vector<PartitionRef>& partitions, const DecideMove& decide);
  void write_moves(const std::vector<PartitionRef>& partitions, const DecideMove& decide, TopicAssignment topic,
                   std::int32_t version);
  void take_assignment(PartitionRef ref, Assignment next);
  void stop_moving(const std::vector<PartitionRef>& partitions);
  [[nodiscard]] bool finish_moves();  // false: none can be

  // ---- brokers.cc ----
  void compare_brokers(const FoundBrokers& found);
  void lose(const Nodes& brokers);
  void welcome(const FoundBrokers& brokers);

  ControllerSettings settings_;
  SessionId session_ = no_session;
  WallTime session_wall_{};
  Instant session_began_{};
  Instant now_{};
  NodeId seen_controller_ = no_node;
  std::optional<Term> term_;
  Instant balance_at_ = end_of_time;
  Work work_;
  std::deque<Job> jobs_;
  std::map<AskTag, Answer> open_asks_;  // what each is answered if the term ends before

  Cluster cluster_;
  std::set<PartitionRef> moving_;  // partitions that are being reassigned
  std::set<TopicNumber> unclean_;  // topics that allow it, of those that the rewrite is about
  ControlBatch batch_;
  struct Awaited {
    NodeId broker;
    Zxid broker_epoch;
  };
  std::map<ControlTag, Awaited> awaited_;
  ControlTag next_control_{1};
  std::optional<ControlTag> takeover_ends_;  // the first request that is not a part of the take-over

  Effects effects_;  // of this step
};

}  // namespace squall::zookeeper

// One cluster of a run: its plan, its nodes and their present state. It knows no check, model or feature.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/uuid.h"
#include "core/client/cluster.h"
#include "sim/engine/added_partitions.h"
#include "sim/engine/start_holds.h"
#include "sim/model/cluster_view.h"
#include "sim/record/run_record.h"
#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/plan.h"
#include "sim/scenario/plan/zookeeper_mode.h"
#include "sim/targets/target.h"
#include "sim/verdict/timeline.h"

namespace squall::raft {
struct MetadataImage;
}
namespace squall::client {
class GroupConsumer;
class Producer;
}  // namespace squall::client

namespace squall::scenarios {

class ServeCheck;
class ServerInspector;
class ZooKeeperInspector;

// A member as it sees itself.
struct OtherMembership {
  std::int32_t epoch = 0;                 // 0: it joins
  std::vector<std::string> partitions{};  // such as "orders/0"
};

// A client node and what runs on it.
struct ClientNode {
  NodeIndex node = 0;
  std::string name;
  std::size_t workload = 0;  // index in the plan
  std::size_t number = 0;    // within its workload, from 0
  std::uint32_t incarnations = 0;
  bool finished = false;                 // its process has ended by itself, as asked
  bool keep_down = false;                // it was killed and has not been started again
  bool lacks_partitions = false;         // it consumes a topic, and its metadata lacks partitions that a step has added
  bool goes_on = false;                  // it got an acknowledgement after the heal
  std::function<std::int64_t()> behind;  // how many records it has yet to read; null while it does not consume
  std::function<void()> settle;          // reports acknowledgements that it still holds back; null while nothing runs
  const client::GroupConsumer* member = nullptr;  // while it is in a group, or about to be
  std::optional<OtherMembership> other_member;    // likewise, for `WorkloadPlan::other_group`
  Duration stopped{};                             // before the heal: as a member that had let everything go, in all
  Duration stopped_longest{};
  Instant unsteady_until{};             // when it last joined or left a group, was slow to poll, or misbehaved
  std::optional<Instant> first_served;  // its first acknowledgement, commit or assignment

  std::vector<const client::Producer*> producers;  // see `WatchedProducer`
  std::optional<Instant> abandoned_group;          // when it last stopped without leaving its group

  void served(Instant now) { first_served = first_served.value_or(now); }
};

// Lets the waits of a producer be measured while it exists. Declare it after the producer.
class WatchedProducer {
 public:
  WatchedProducer(ClientNode& node, const client::Producer& producer) : node_{node}, producer_{producer} {
    node_.producers.push_back(&producer_);
  }
  ~WatchedProducer() { std::erase(node_.producers, &producer_); }
  WatchedProducer(const WatchedProducer&) = delete;
  WatchedProducer(WatchedProducer&&) = delete;
  WatchedProducer& operator=(const WatchedProducer&) = delete;
  WatchedProducer& operator=(WatchedProducer&&) = delete;

 private:
  ClientNode& node_;
  const client::Producer& producer_;
};

// A broker, a controller, or both, and its process.
struct ServerNode {
  NodeIndex node = 0;
  std::string name;
  const ServerPlan* plan = nullptr;
  std::shared_ptr<const broker::BrokerConfig> config;  // of its next start
  MetadataMode mode = MetadataMode::quorum;            // as that says
  MetadataMode runs_in = MetadataMode::quorum;         // as that of its last start said
  bool absent = false;                                 // it is no part of the cluster: not yet, or no more
  bool serving = false;                                // started and not ended
  bool wanted = true;                                  // the supervisor starts it again when its process ends
  bool dir_failed = false;                             // a log directory is offline since its last start
  bool has_stopped_part = false;                       // a known bug has stopped one of its threads or replicas since then
  bool metadata_damaged = false;                       // its last start was refused for that
  bool repairs_metadata = false;       // from the operator's decision until a start succeeds or is refused again
  bool leaving = false;                // a remove_broker step has begun: it gets no new replicas
  std::vector<FaultId> sync_faults{};  // injected faults that make its syncs fail
  std::uint64_t failed_syncs = 0;      // their effects until its last start
  // Set by the step expire_certificate.
  std::optional<Instant> certificate_expires{};
  int certificate_steps = 0;  // those that have yet to renew it
  bool lost = false;          // by lose_broker, until replace_broker; it is also `absent`

  [[nodiscard]] bool is_current_broker() const { return plan->is_broker && !absent; }
};

// A server of the ZooKeeper ensemble, and its process.
struct EnsembleNode {
  NodeIndex node = 0;
  std::string name;
  bool wanted = true;  // the supervisor starts it again when its process ends
};

// The state that all clusters of a run share.
struct RunState {
  std::uint64_t seed = 1;
  Timeline timeline{false};
  RunRecord record{};
  std::vector<std::string> node_names{};  // by index
  bool stopped = false;
  bool interrupted = false;
  const std::optional<Duration>* until = nullptr;  // the run is interrupted there; the value may change at any time
  std::function<void(std::string_view phase, Instant limit)> after_step{};
  std::function<void(const runtime::ProductEvent&)> after_event{};
};

struct Cluster {
  Cluster(Target& the_target, const Scenario& the_scenario, Plan the_plan, RunState& state);

  Target& target;
  const Scenario& scenario;
  Plan plan;
  std::uint64_t seed;
  Timeline& timeline;
  RunRecord& record;
  StartHolds start_holds{target};
  AddedPartitions added_partitions{*this};
  std::shared_ptr<const raft::MetadataImage> image_at_loss;  // before the last lose_broker, which may leave no server with one
  std::vector<std::size_t> entries_before_added_faults;      // the timeline's size when each of the plan's added faults came
  std::vector<ServerNode> servers;                           // as in the plan: brokers first
  std::vector<EnsembleNode> ensemble;
  NodeIndex first_node = 0;  // its nodes are [first_node, end_node): the servers, the clients, then the others
  NodeIndex end_node = UINT32_MAX;
  // A standby gets its topics from another cluster. Its clients have not started, and count as finished.
  bool is_standby = !plan.is_first_cluster();
  std::optional<Instant> region_lost_at;
  bool stays_off = false;                        // from the loss of its region until the heal
  bool znodes_decide = in_zookeeper_mode(plan);  // a broker is the controller, and each is told on its own
  std::string cluster_id =
      Uuid{0x53'5155'414c, is_standby ? 0x44U : 0x4cU}.to_string();  // as its nodes tell it, or are to be formatted with
  std::vector<std::unique_ptr<ClientNode>> clients;
  // The replicas of applications, or under `squall serve` a node for each `client.id`. `client_at` finds them; they have no
  // workload.
  std::vector<std::unique_ptr<ClientNode>> outside_clients;
  // Adds the outside clients that a selector names to the nodes that it has resolved to. Empty without outside clients.
  std::function<void(const Selector&, Random&, std::vector<std::size_t>& nodes)> select_outside;
  // Called before any broker can see a setting that an operator changes. `topic` is empty for a broker setting.
  std::vector<std::function<void(std::string_view topic, std::string_view key)>> setting_observers;
  NodeIndex control = 0;                 // the run's own client, which all clusters share
  std::vector<std::string>& node_names;  // of all clusters, by index
  NodeInspector* inspector;              // null if the target has none, and after a failed assert
  Instant begun{};                       // when the topics were there: faults and workloads count from here
  bool has_apache_kafka = false;         // among its servers
  bool sending = true;                   // workloads go on
  int voter_changes = 0;                 // asked for, and not done
  bool faults_ended = false;             // the heal has started
  bool healed = false;                   // members of groups neither come and go any more, nor take their time
  bool stopping = false;                 // clients end
  std::optional<Instant> saturated_at;   // when data last kept a server's hardware busy (saturation.h)
  std::optional<Instant> busy_at;        // likewise, with any amount of data
  std::optional<Instant> load_shed_at;   // since then, each producer stops once it has had an acknowledgement after the heal
  // Call when a default time limit after the heal has expired. If saturated hardware explains that, this sheds the load and
  // returns true, and the limit starts again. A cluster that is stuck becomes idle, and so misses a later limit.
  [[nodiscard]] bool extend_for_overload();
  // Whether the partitions had enough in-sync replicas, when these servers were up and the metadata ended there.
  struct Served {
    std::vector<bool> up;
    Offset metadata_end = no_offset;
    bool by_all = false;
  };
  std::optional<Served> served;
  std::shared_ptr<ServeCheck> serve_check;  // shared, so that this header needs no definition
  // Whether these images, of all brokers, say the same.
  struct Told {
    std::vector<std::shared_ptr<const raft::MetadataImage>> images;
    bool alike = false;
  };
  mutable Told told;
  // Whether a client was promised more partitions of a topic than `announced` returns for it. May be empty.
  std::function<bool(const std::function<std::int32_t(const std::string& topic)>& announced)> lacks_partitions;
  // Called when a fault wipes or corrupts the disk of a ZooKeeper server.
  std::function<void(NodeIndex, bool is_corrupt)> on_ensemble_damage;
  // Called when a server or its machine is about to be restarted, and not only its process. May be empty.
  std::function<void(NodeIndex)> on_pod_deletion;

  [[nodiscard]] Instant now() const { return target.now(); }
  [[nodiscard]] const ClusterView& view() const { return target.view(); }
  [[nodiscard]] runtime::World& control_world() const { return target.world(control); }
  [[nodiscard]] std::vector<runtime::Endpoint> ensemble_endpoints() const;
  [[nodiscard]] static runtime::Endpoint controller_endpoint(const ServerPlan& controller);
  // For the run's own client, or for a workload's `client`.
  [[nodiscard]] client::ClusterOptions cluster_options(std::string client_id, Duration request_timeout,
                                                       const ClientNode* client = nullptr) const;

  [[nodiscard]] bool has_node(NodeIndex node) const { return node >= first_node && node < end_node; }
  // Each is null if the node has another role, or belongs to another cluster.
  [[nodiscard]] ServerNode* server_at(NodeIndex node) {
    return node >= first_node && node - first_node < servers.size() ? &servers[node - first_node] : nullptr;
  }
  [[nodiscard]] ClientNode* client_at(NodeIndex node);
  [[nodiscard]] EnsembleNode* ensemble_at(NodeIndex node);
  // The brokers that are gone for good, but may still be listed as replicas.
  [[nodiscard]] std::set<NodeId> departed_brokers() const;
  // Null while the server has no process, or if nodes cannot be inspected.
  [[nodiscard]] const ServerInspector* inspect(const ServerNode& server) const;
  [[nodiscard]] const ZooKeeperInspector* inspect(const EnsembleNode& server) const;

  // Up and not frozen.
  [[nodiscard]] bool is_up(const ServerNode& server) const { return target.state(server.node) == ProcessState::running; }
  [[nodiscard]] bool is_up(const EnsembleNode& server) const;
  [[nodiscard]] ZooKeeperView status_of(const EnsembleNode& server) const;
  // The live leader of the newest epoch that has a majority. Null if there is none.
  [[nodiscard]] const EnsembleNode* ensemble_leader() const;
  // The newest metadata image of the servers that are up, or that `counts` accepts. Null if none has one.
  // Without an inspector it is `ClusterView::polled_image`.
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> newest_image() const;
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> newest_image(
      const std::function<bool(const ServerNode&)>& counts) const;
  // The epoch of the broker's registration in the newest image; nothing if it is not registered.
  [[nodiscard]] std::optional<std::int64_t> broker_epoch(NodeId broker) const;
  // Whether a majority of the voters is up, and so many in-sync replicas of each declared partition as it wants.
  [[nodiscard]] bool could_serve();
  // The server's id and directory id. Empty while it has no process; the directory id is zero until it is known.
  [[nodiscard]] std::optional<VoterView> as_voter(const ServerNode& server) const;
  // Whether the server runs, and is one of the voters.
  [[nodiscard]] bool is_voter(const ServerNode& server, const std::vector<VoterView>& voters) const;
  [[nodiscard]] bool controllers_suffice() const;    // a majority of them is up
  [[nodiscard]] bool has_active_controller() const;  // and it is up
  // One past the last metadata record that the active controller has written; nothing while there is none.
  [[nodiscard]] std::optional<Offset> metadata_written() const;
  // Whether every broker that serves has replayed metadata up to `end`; in ZooKeeper mode, where each is told on its own,
  // whether all have been told the same.
  [[nodiscard]] bool brokers_have_heard(Offset end) const;
  [[nodiscard]] bool brokers_told_alike() const;
  // Records a fault that the harness carries out itself, and that always has an effect.
  [[nodiscard]] FaultId record_effective_fault(std::string_view kind, std::string subject);
  // For a fault that a workload's own `key` asks for, such as `poison`.
  void record_client_fault(const ClientNode& client, const std::string& key, std::string text, bool is_crash);
  void settle_clients() {
    for (const auto& one : clients) {
      if (one->settle) one->settle();
    }
  }
};

// A copy of the image without its offset. ZooKeeper-mode brokers receive metadata in different steps, so their offsets differ.
[[nodiscard]] std::shared_ptr<const raft::MetadataImage> at_no_offset(const raft::MetadataImage& image);

}  // namespace squall::scenarios

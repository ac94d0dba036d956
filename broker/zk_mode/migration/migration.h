// The migration from ZooKeeper mode to KRaft (KIP-866), as of Kafka 3.9: what the active controller of the quorum does with the
// ensemble while the cluster serves. A pure core: `step(now, event) -> effects`.
//
//   waiting.cc    waits until every broker in the znodes is registered with the quorum, and active
//   migration.cc  then takes /controller and the next epoch of /controller_epoch, so that no broker's controller can write any
//                 more
//   copying.cc    reads the znodes, and has what they say put into the metadata log, whole or not at all
//   mirroring.cc  from then on writes each committed change of the metadata into the znodes
//   greeting.cc   and tells the brokers that are still in ZooKeeper mode, as a controller of that mode does
//
// A quorum's next controller, and this one in a new session, begins with /controller; what was copied is not copied again. The
// cluster can go back for as long as this goes on: a broker's controller finds in the znodes all that brokers have heard of.
//
// Invariant: the version of a `state` znode is the partition epoch, in the log as well: a state that has changed twice in
// between is written twice. So leaders of either mode go on with what they know.
// Invariant: brokers in ZooKeeper mode hear of nothing that is not in the znodes.
// Invariant: a restarted broker never receives the roles of its previous incarnation, whose unflushed records it may have lost.
// Invariant: the znodes are not reported as up to date while a controller in ZooKeeper mode would overlook such a restart.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/zookeeper/controller/cluster.h"
#include "broker/zookeeper/controller/control_batch.h"
#include "broker/zookeeper/controller/effects.h"
#include "broker/zookeeper/controller/work.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/time.h"
#include "raft/controller/migration.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

// ---- events; those of the ensemble are broker/zookeeper/controller/effects.h's ----

// This node's controller decides. What images say that end before `from` may be older than what is in the znodes.
struct QuorumLed {
  LeaderEpoch epoch;
  Offset from;
};
struct QuorumLost {};
// Committed metadata: what has changed since the last one.
struct ImagePublished {
  std::shared_ptr<const raft::MetadataImage> image;
  std::vector<std::string> topics;
  bool brokers = false;
  bool all = false;  // anything may have changed
};
// `copy` was decided on, or refused; the image tells.
struct MetadataCopied {
  std::string refused;  // why; empty: it was not
};

// ---- effects ----

struct MigrationPhase {
  std::string_view name;             // waits, claimed, refused, copied, mirrored, ended
  zookeeper::ControllerEpoch epoch;  // -1 while it waits
  std::size_t partitions = 0;
  std::string why;  // it waits, or the copy was refused; with what to do
};

struct MigrationEffects {
  std::vector<zookeeper::ZnodeAsk> znodes;
  std::vector<zookeeper::BrokerGone> gone;  // before the requests below
  std::vector<zookeeper::ControlRequest> controls;
  std::optional<raft::Records> copy;  // for this node's controller: raft::MigrationRequest
  std::vector<MigrationPhase> phases;
};

struct MigrationSettings {
  NodeId node_id;
  std::string listener = "PLAINTEXT";  // on which brokers speak to each other
  std::size_t in_flight_max = 10;
};

class Migration {
 public:
  explicit Migration(MigrationSettings settings) : settings_{std::move(settings)}, work_{settings_.in_flight_max} {}

  [[nodiscard]] MigrationEffects step(Instant now, const QuorumLed& event);
  [[nodiscard]] MigrationEffects step(Instant now, const QuorumLost& event);
  [[nodiscard]] MigrationEffects step(Instant now, ImagePublished event);
  [[nodiscard]] MigrationEffects step(Instant now, const MetadataCopied& event);
  [[nodiscard]] MigrationEffects step(Instant now, const zookeeper::SessionEstablished& event);
  [[nodiscard]] MigrationEffects step(Instant now, const zookeeper::SessionExpired& event);
  [[nodiscard]] MigrationEffects step(Instant now, zookeeper::ZnodeAnswered event);
  [[nodiscard]] MigrationEffects step(Instant now, const zookeeper::WatchFired& event);

  // Whether the znodes say all that the last image did; or nobody wants them to.
  [[nodiscard]] bool is_up_to_date() const {
    if (!led_ || image_ == nullptr || !has_migrated(*image_)) return true;
    return mirrored_ && work_.idle() && !all_ && changed_.empty() && later_.empty() && !hides_restart();
  }
  // The brokers in ZooKeeper mode, by the znodes that they registered in.
  [[nodiscard]] const std::map<NodeId, zookeeper::LiveBroker>& brokers() const { return brokers_; }
  // The znodes, as far as they were read or written; empty unless /controller is this node's.
  [[nodiscard]] const zookeeper::Cluster& cluster() const { return cluster_; }

 private:
  using Image = std::shared_ptr<const raft::MetadataImage>;
  using Names = std::vector<std::string>;
  // What stands behind every write.
  struct Term {
    zookeeper::ControllerEpoch epoch;
    std::int32_t guard = 0;  // the version of /controller_epoch
  };

  // ---- waiting.cc ----
  void await_brokers();
  void read_hosts();
  void claim_unless_absent(const std::set<NodeId>& absent);
  void report_absent(const std::set<NodeId>& absent);

  // ---- migration.cc ----
  [[nodiscard]] MigrationEffects run();
  [[nodiscard]] bool begin_next();  // false: there is nothing to do
  void claim();
  void claim_from(std::int32_t version, zookeeper::ControllerEpoch epoch);
  void begin_term(zookeeper::ControllerEpoch epoch, std::int32_t guard);
  void end_term();
  void reach(std::string_view phase, std::string why = {});

  // ---- asking the ensemble ----
  using OnAnswer = std::function<void(zookeeper::ErrorCode, zookeeper::ZnodeResponse&)>;
  using Operations = std::vector<zookeeper::MultiOperation>;
  // `zxid` is that of the write, if its last operation set a znode's data.
  using OnWritten = std::function<void(std::size_t i, zookeeper::ErrorCode error, std::optional<zookeeper::Zxid> zxid)>;
  void ask(zookeeper::ZnodeRequest request, OnAnswer answer);
  void list(std::string_view path, bool watch, std::function<void(Names)> found);
  // Each at once or not at all, together with the check that /controller is this node's still. If it is not, the term is over,
  // and nothing of what was to come happens.
  void write(std::size_t count, std::function<Operations(std::size_t)> operations, OnWritten written);
  void remove(Names paths);  // each by itself, in order; what is not there needs no removing
  struct Put {
    std::string path;
    ByteBuffer data;
    bool is_new = false;  // as far as is known
  };
  void put(std::vector<Put> puts);

  // ---- copying.cc ----
  void read_znodes();
  void read_topics(Names names);
  void read_broker_config(const std::string& entity);
  void read_states(std::vector<zookeeper::PartitionRef> partitions);
  [[nodiscard]] raft::Records records() const;

  // ---- mirroring.cc ----
  struct StateChange {
    zookeeper::PartitionRef partition;
    std::string topic;
    zookeeper::LeaderAndIsr state;
    std::int32_t version = -1;  // that stands there; -1: there is no such znode
    bool is_role = false;       // replicas must hear of it, and not only who looks for the leader
  };
  using StateChanges = std::vector<StateChange>;
  void mirror();
  // The dynamic broker settings of the image that the znodes lack.
  [[nodiscard]] std::map<std::string, zookeeper::ConfigMap> stale_broker_configs() const;
  void put_broker_configs();
  void remove_topic(zookeeper::TopicNumber number);
  void put_topics(const raft::MetadataImage& image, const std::set<std::string>& names);
  void compare_states(const raft::TopicImage& wanted, zookeeper::Topic& known, StateChanges& changes);
  void write_states(std::shared_ptr<StateChanges> changes);
  void note_written(const StateChanges& changes);

  // ---- greeting.cc ----
  void read_brokers();
  void greet(const raft::MetadataImage& mirrored);  // who has come, and who has gone
  [[nodiscard]] bool has_current_roles(NodeId id, const raft::MetadataImage& mirrored) const;
  [[nodiscard]] bool hides_restart() const;
  void flush();
  void send(std::vector<zookeeper::ControlRequest> requests);
  [[nodiscard]] zookeeper::ControlSender sender() const;

  MigrationSettings settings_;
  zookeeper::SessionId session_ = zookeeper::no_session;
  WallTime session_wall_{};
  Instant session_began_{};
  Instant now_{};
  std::optional<QuorumLed> led_;
  Image image_;
  std::optional<Term> term_;
  zookeeper::Work work_;

  // ---- while it waits for the first term ----
  bool topics_are_news_ = true;             // there may be others than `hosts_` was made of
  std::set<NodeId> hosts_;                  // brokers that have replicas
  std::optional<std::set<NodeId>> absent_;  // for whom it waits, as it was told last

  // ---- what is to be done ----
  bool news_ = false;                // an image has come since the last look at what only images change
  bool brokers_are_news_ = false;    // znodes of brokers have changed
  bool registered_is_news_ = false;  // what the image says of brokers has changed
  bool read_ = false;                // the znodes, in this term
  bool copying_ = false;             // the controller is deciding on the copy
  bool copied_ = false;              // in this term: it is to be told
  bool all_ = false;                 // every topic is to be compared
  std::set<std::string> changed_;    // topics that are to be compared
  std::set<std::string> later_;      // with the next image

  // ---- of the term ----
  zookeeper::Cluster cluster_;
  std::map<std::string, zookeeper::ConfigMap, std::less<>> configs_;  // of topics
  std::map<std::string, zookeeper::ConfigMap> broker_configs_;        // by broker id; empty name: the cluster default
  std::set<std::string, std::less<>> deleted_;                        // topics that were to go when the quorum took over
  std::int64_t next_producer_id_ = 0;
  std::map<NodeId, zookeeper::LiveBroker> brokers_;
  std::map<NodeId, zookeeper::Zxid> greeted_;
  bool mirrored_ = false;
  std::string refused_;  // why the last copy was
  zookeeper::ControlBatch batch_;
  zookeeper::ControlTag next_control_{1};

  MigrationEffects effects_;  // of this step
};

}  // namespace squall::broker

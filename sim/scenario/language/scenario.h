// A scenario as it was written: distributions not yet drawn, roles not yet resolved. docs/reference/scenarios.md is its
// reference. The rows in *_keys.cc describe the members, and the constructors take the defaults from them (keys.h).
// The large structs define their special members out of line, because hundreds of files include this header.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/runtime/event_fields.h"
#include "sim/scenario/language/application_spec.h"
#include "sim/scenario/language/error.h"
#include "sim/scenario/language/feature_parts.h"
#include "sim/scenario/language/feed_spec.h"
#include "sim/scenario/language/http_spec.h"
#include "sim/scenario/language/impact_bounds.h"
#include "sim/scenario/language/link_spec.h"
#include "sim/scenario/language/machine_limits.h"
#include "sim/scenario/language/outcome_spec.h"
#include "sim/scenario/language/schema_spec.h"
#include "sim/scenario/language/selector.h"
#include "sim/scenario/language/value.h"
#include "sim/scenario/language/vocabulary.h"

namespace squall::scenarios {

using ConfigEntries = std::vector<std::pair<std::string, Value>>;  // in the order of the file; Unit::word

// The positions of a table's keys in the file.
using KeyPlaces = std::vector<std::pair<std::string, Place>>;
[[nodiscard]] Place find_place(const KeyPlaces& places, std::string_view key, Place fallback);

// `[cluster]` describes nodes: without controllers the one broker is a controller too; else the controllers are nodes of their
// own, or, if `combined`, the first of the brokers. Beside an ensemble there may be no broker.
// The software that servers run in place of the simulated broker.
struct ProgramChoice {
  std::string nodes;    // a server's name, "brokers", "controllers" or "zookeeper"; empty: all others
  std::string program;  // "kafka:PATH", "squall" or "squall:PATH"
  Place place{};
};

struct ClusterSpec {
  ClusterSpec();
  std::string name;  // empty for the scenario's first cluster
  std::int64_t brokers{};
  std::int64_t controllers = 0;
  bool combined = false;
  bool dynamic_voters = false;      // the voters are kept in the log (KIP-853), not in the configuration
  std::int64_t initial_voters = 0;  // of the controllers, the first ones; 0: all. The others can be added
  std::int64_t first_broker_id{};   // of broker-1 only: 0 or 1
  std::int64_t racks = 0;           // over which nodes are spread; 0: they have none
  std::int64_t ensemble = 0;        // servers of a ZooKeeper ensemble, nodes of their own
  // Where one of these is there, its number above is the least that it draws: what a scenario can rely on.
  std::optional<Value> drawn_brokers;
  std::optional<Value> drawn_controllers;
  std::optional<Value> drawn_ensemble;
  std::string emulate;  // "none" or "kafka"
  std::string hardware;
  ConfigEntries costs;              // prices that differ from those of `hardware`; fixed times
  ConfigEntries hardware_settings;  // such as "disk.iops", sorted; see hardware_keys.h
  MachineLimits limits;
  std::int64_t shared_cores = 0;    // of one host that runs all servers; 0: each has its own machine
  ConfigEntries config;             // of every node
  ConfigEntries broker_config;      // of those with the broker role; wins over `config`
  ConfigEntries controller_config;  // of those with the controller role
  ConfigEntries ensemble_config;    // keys of zoo.cfg, of every server of the ensemble
  Value disks;                      // log directories of each broker, each on a disk of its own
  std::int64_t log_dir_depth = 0;   // levels between a disk's mount point and its log directory
  std::optional<Value> page_cache;
  std::optional<Value> transaction_version;  // the level that a KRaft cluster is formatted with
  std::optional<Value> clock_skew;           // of each broker's wall clock
  std::optional<Value> disk_size;            // else as the hardware profile says
  std::vector<ProgramChoice> programs;       // empty: all servers are simulated
  std::string release_version;  // the Kafka release whose feature levels `programs` are formatted with; empty: their own
  Place release_version_place;
  ConfigEntries features;  // the levels that differ from those of `release_version`
  KeyPlaces features_places;
  // Where each key of `config`, `broker_config` and `controller_config` stands.
  KeyPlaces config_places;
  KeyPlaces broker_config_places;
  KeyPlaces controller_config_places;
  KeyPlaces ensemble_config_places;

  [[nodiscard]] bool dedicated_controllers() const { return controllers > 0 && !combined; }
  // Nodes with the controller role.
  [[nodiscard]] std::int64_t controller_count() const { return controllers > 0 || brokers == 0 ? controllers : 1; }
};

struct TopicSpec {
  TopicSpec();
  std::string name;
  Value partitions;
  std::int64_t replication{};
  Place replication_place;
  ConfigEntries config;
  KeyPlaces config_places;  // where each key of `config` stands
  // Data that the topic starts with: one copy's bytes, or what its producers write in this time. At most one is not zero.
  std::int64_t preload_bytes = 0;
  Duration preload_time{};
  Place preload_place;
  Place place;

  [[nodiscard]] bool is_preloaded() const { return preload_bytes > 0 || preload_time > Duration{}; }
};

enum class WorkloadKind : std::uint8_t { produce, consume, admin, znodes, table, transactions };
struct WorkloadKindInfo {
  WorkloadKind kind;
  std::string_view name;  // the key that selects the kind, and names its topic
  std::string_view help;
};
[[nodiscard]] std::span<const WorkloadKindInfo> all_workload_kinds();

// The client library whose defaults and behaviour a workload has. `squall` has short timeouts, for short runs.
enum class ClientProfile : std::uint8_t { squall, java, librdkafka };

enum class AdminOperation : std::uint8_t {
  create_topic,
  delete_topic,
  add_partitions,
  delete_records,
  alter_config,
  describe,
  list_offsets,
  reassign,
  elect_leader,
  recreate_topic,
  widen_topic,
  replace_topic,
  repeat_fetch,
  wrong_epoch,
  large_assignment,
  move_replica,
  test_records,
  test_topics,
  test_cluster,
  test_groups,
  test_access,
  test_pipelining,
  test_lifecycle,
  test_transactions,
  test_admin,
};
// Whether the operation is a round of boundary and invalid requests.
[[nodiscard]] bool is_conformance_round(AdminOperation operation);

// What a client of an ensemble does.
enum class ZnodeOperation : std::uint8_t {
  create,
  set,
  remove,
  multi,
  read,
  sync,
  watch,
  list,
  sequential,
  ephemeral,
  test_znodes
};

// A change of a producer's rate: a step, or a linear ramp if `over` is not zero.
struct RateChange {
  Duration at{};  // since the workloads began
  Duration over{};
  std::int64_t to = 1;  // Unit::rate
};

// Processing time per record, by partition index.
using PartitionWork = std::map<std::int32_t, Value>;

// The parser applies the client's defaults, then the properties file, then the workload's keys.
struct ClientSpec {
  ClientProfile client = ClientProfile::squall;
  Value retry_backoff, retry_backoff_max, reconnect_backoff, reconnect_backoff_max, connect_timeout, metadata_max_age;
  std::string user;     // empty: the super user
  ConfigEntries quota;  // of `user`; fixed values
  Value send_buffer, receive_buffer;
  Value connect_timeout_max, max_idle, metadata_recovery, rebootstrap_after;
};

struct ProduceSpec {
  std::optional<Value> churn;
  std::int64_t fleet = 0;                // the most short-lived clients at a time; 0: none
  std::vector<RateChange> rate_changes;  // in time order, not overlapping
  Value records, record_size, keys, headers, partition;
  Value acks, idempotence, first_sequence, in_flight, retries, ack_timeout, delivery_timeout;
  Value compression, batch_size, linger, sticky_linger, request_size, buffer_size, buffer_records, max_block;
  std::int64_t unscaled_batch_records = 1;  // in a scaled run: the records that fill a real batch
};

struct ConsumeSpec {
  std::vector<std::string> more_topics;  // those after `topic`
  Value from, max_wait, min_bytes, max_bytes, fetch_size, fetch_backoff, think, rewind, isolation, reader_isolation;
  Value client_rack;
};

struct GroupMemberSpec {
  std::string group;  // empty: the partitions are divided among the clients
  Place group_place;
  Value assignor = Value::word("");  // empty: the protocol's default
  Value protocol, instance_ids, regex, commit, commit_interval, session_timeout, heartbeat_interval, max_poll_interval;
  Value poll_records, work, work_start, rewind_at, stay, away, assign_time, poll_timeout;
  PartitionWork partition_work;
  Value poison, abandon, lose_response, zombie_commit, resubscribe, stray_request;
};

struct TableSpec {
  Value table_keys, deletes, restore_interval, table_transaction_size, table_abort, table_transaction_timeout;
};

struct AdminSpec {
  std::vector<AdminOperation> operations;
  Value topics, topic_replication;
};

struct ZnodesSpec {
  std::vector<ZnodeOperation> znode_operations;
  Value znodes, data_size, znode_requests, znode_session;
};

struct TransactionsSpec {
  Value transaction_size, transaction_timeout, transaction_protocol, abort, zombie, hold, readers;
  std::string input;  // the topic that a pipeline consumes; empty: the workload only produces
  Value pipeline_session, pipeline_poll_interval;
};

// One `[[workload]]`. Tables and transactions also produce and consume. The parts that a kind does not use keep their defaults.
struct WorkloadSpec : ClientSpec,
                      ProduceSpec,
                      ConsumeSpec,
                      GroupMemberSpec,
                      TableSpec,
                      AdminSpec,
                      ZnodesSpec,
                      TransactionsSpec {
  WorkloadSpec();
  WorkloadSpec(const WorkloadSpec&);
  WorkloadSpec(WorkloadSpec&&) noexcept;
  WorkloadSpec& operator=(const WorkloadSpec&);
  WorkloadSpec& operator=(WorkloadSpec&&) noexcept;
  ~WorkloadSpec();

  WorkloadKind kind = WorkloadKind::produce;
  std::string name;   // given, or its kind and topic
  std::string topic;  // admin: the prefix of its topics; znodes: a path
  Value clients, start, request_timeout, api_versions;
  std::optional<Value> stop;
  std::optional<Value> rate;                         // of all clients together
  std::int64_t rack = 0;                             // from 1; 0: none
  Place place, name_place, start_place, stop_place;  // line 0: not given
  KeyPlaces places;

  std::int64_t first_client = 0;  // the number of its first client, if that does not follow from the earlier workloads
  FeatureParts parts;

  [[nodiscard]] bool uses(std::string_view name_of_topic) const;
};

enum class TriggerKind : std::uint8_t { at_time, on_event, after_fault };
// What an `on` trigger counts. The names are its keys.
enum class TriggerSource : std::uint8_t { event, disk, probe, request, response, output, write, log, http };
[[nodiscard]] constexpr bool observes_applications(TriggerSource source) {
  return source != TriggerSource::event && source != TriggerSource::disk && source != TriggerSource::probe &&
         source != TriggerSource::log;
}
// The part of a server's life to which an `on` trigger is limited.
enum class ProcessPhase : std::uint8_t { any, start_up, shutdown };

// A partition, or all partitions of a topic.
struct PartitionChoice {
  std::string topic;
  std::optional<std::int32_t> index;
};

// The parameters of an operator step that are neither values nor selectors (ParameterKind::step).
struct StepSpec {
  std::int64_t rack = 0;                         // add_broker; 0: the next in turn
  std::vector<PartitionChoice> partitions;       // reassign
  std::vector<std::int32_t> replicas;            // reassign: broker ids
  std::string topic;                             // alter_config; with neither topic nor broker, the cluster default
  std::int32_t broker = 0;                       // alter_config
  ConfigEntries config;                          // alter_config, rolling_restart
  std::string application;                       // deploy, scale; empty: a random one
  std::string program;                           // rolling_restart: as in `ProgramChoice`; empty: it stays
  CommandWords command;                          // deploy
  Variables env;                                 // deploy
  std::optional<ConfigEntries> unscaled_config;  // in a scaled run: as the user wrote it
  KeyPlaces config_places;
  KeyPlaces places;
};

struct FaultSpec {
  FaultSpec();
  FaultSpec(const FaultSpec&);
  FaultSpec(FaultSpec&&) noexcept;
  FaultSpec& operator=(const FaultSpec&);
  FaultSpec& operator=(FaultSpec&&) noexcept;
  ~FaultSpec();

  std::string name;  // given, or `pause#1`
  TriggerKind trigger = TriggerKind::at_time;
  Value at = Value::fixed(0, Unit::duration);
  // on_event
  TriggerSource source = TriggerSource::event;
  runtime::EventName event{};
  std::string subject;     // the disk call or the API; a part of the probe's name, the output line or the path; or "any"
  bool at_launch = false;  // injected before the applications start
  Duration since{};        // earlier occurrences do not count
  ProcessPhase during = ProcessPhase::any;
  std::vector<std::pair<std::string, std::string>> where;  // fields that must be equal, as text
  Value event_count = Value::fixed(1, Unit::count);        // the how-manieth such event, counted anew after each firing
  // after_fault
  std::string after;             // the name of another fault
  bool after_end = false;        // after it ended instead of after it began
  Value delay;                   // between trigger and fault
  std::optional<Value> every;    // fires again this long after each firing
  std::optional<Value> times;    // at most so often; absent: once, or with `every` without end
  Value chance;                  // of being in the run at all
  bool spare_last_copy = false;  // it does not strike where the atlas knows of no other good copy
  bool in_destination = false;   // `cluster`
  bool of_swarm = false;         // drawn by [swarm]: it might have come at any other time
  bool loses_region = false;     // in a plan: the power cut that stands for a lose_region

  FaultKind kind{};
  std::optional<Selector> node;  // `node`
  std::optional<Selector> from;
  std::optional<Selector> to;
  Place at_place;
  std::vector<std::pair<std::string_view, Place>> selector_places;  // of `node`, `from` and `to`, where they are given
  std::vector<std::pair<std::string_view, Value>> values;           // all other parameters of the vocabulary, defaults included
  StepSpec step;
  Place place;

  [[nodiscard]] const Value& value(std::string_view parameter) const;
  [[nodiscard]] bool targets_destination() const {
    return in_destination || (node && node->in_destination) || (from && from->in_destination) || (to && to->in_destination);
  }
};

// Leaves out the faults that target the destination of a link.
[[nodiscard]] std::int64_t count_own_faults(std::span<const FaultSpec> faults, FaultKind kind);

// The highest number of replicas that the application can have.
[[nodiscard]] std::int64_t most_replicas(const ApplicationSpec& application, std::span<const FaultSpec> faults);

// Faults drawn for the run: `count` of them, of kinds drawn from `faults`, each at a drawn time with default parameters.
struct SwarmSpec {
  SwarmSpec();
  Value count;
  Value between;  // the pause before each next one
  std::vector<FaultKind> kinds;
  // So many of the kinds are on in a run, and the others never come: kinds that hide each other's bugs are kept apart, and one
  // kind comes many times in a row (swarm testing). Nothing: all.
  std::optional<Value> kinds_on;
  std::optional<Value> lasts;  // in place of the default `for` of each
  bool spare_last_copy{};
  Value application_share;  // of the faults that can target an application
  Value moment_share;       // of those: they wait for a request or a response
};

// How often an event is to happen between the begin of the workloads and the heal.
struct EventExpectation {
  runtime::EventName event{};
  std::int64_t least = 0;  // else the run has not shown what it is for
  std::int64_t most = INT64_MAX;
};

struct ExpectSpec {
  ExpectSpec();
  std::optional<Value> available_after_heal;  // the first write and read after the heal, within this
  std::optional<Value> produce_latency_max;   // acknowledged within this, from send to answer
  std::optional<Value> unavailable_max;       // the longest time between two acknowledgements of a produce workload
  std::optional<Value> controller_failover;   // the longest time without an active controller
  std::optional<Value> produce_latency_min;   // gates: the faults must have been felt
  std::optional<Value> unavailable_min;
  std::vector<EventExpectation> events;
  std::optional<Value> full_isr_after_heal;       // every partition led and with all replicas in sync, within this
  std::optional<Value> groups_settle_after_heal;  // every consumer group is at rest, within this
  std::optional<Value> migrated_after_heal;       // the migration is over, or undone, within this
  std::int64_t acked_min{};                       // gates: an empty run cannot pass
  std::int64_t read_min{};
  std::int64_t faults_min = -1;     // that hit; -1: one, if the run has any
  std::int64_t operations_min = 0;  // admin operations that succeeded
  std::int64_t committed_min{};     // transactions
  std::int64_t uploads_min{};       // segments; this and the next apply only with a [store]
  std::int64_t remote_reads_min{};
  bool enforces_all = false;          // no safety check may be wholly waived
  std::vector<std::string> enforced;  // checks that must enforce a comparison
  std::vector<std::string> waivers;   // ids of the waiver rules that must be opened
  std::vector<std::string> reached;   // coverage probes that must be hit
  ImpactBounds impact;
  KeyPlaces places;
};

// `[migration]`: the brokers begin in ZooKeeper mode, and an operator moves them to the controllers while they serve
// (docs/reference/migration.md). Times count from the beginning of the workloads.
struct MigrationSpec {
  MigrationSpec();
  Value at;
  std::optional<Value> back_at;  // he turns back then, however far he has come, and never takes the last step
  Place place;
  Place at_place;  // line 0: not given
  Place back_place;
};

// In a secured cluster, the nodes, the harness and workloads without a `user` are this user.
inline constexpr std::string_view super_user = "admin";

// `[[security.user]]`: a principal of real clients.
struct UserSpec {
  std::string name;
  std::string password{};                          // empty: the default
  std::optional<std::vector<std::string>> acls{};  // unset: it may do everything
  std::vector<std::string> applications{};
  Place place{};
};

// `[security]`: every listener has this protocol, and the authorizer is on.
struct SecuritySpec {
  SecuritySpec();
  std::string protocol;
  std::string mechanism;      // of all users but the super user
  Duration token_lifetime{};  // of the OAuth tokens of applications; 0: their libraries' default
  std::vector<UserSpec> users;
  Place place;

  [[nodiscard]] bool uses_tls() const { return protocol.ends_with("SSL"); }
  [[nodiscard]] bool uses_sasl() const { return protocol.starts_with("SASL"); }
  [[nodiscard]] bool uses_scram() const { return uses_sasl() && mechanism.starts_with("SCRAM"); }
};

// `[store]`: the object store of a cluster with tiered storage.
struct StoreSpec {
  StoreSpec();
  Value latency;    // sampled for each request
  Value bandwidth;  // per second and request
  Value page_size;
  Place place;
};

struct RunSpec {
  RunSpec();
  Duration duration{};
  Duration heal{};  // how long the liveness phase after `duration` may take
  Value core;       // of a run in which a core must work first: run/liveness_core.h
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1;
  std::int64_t scale{};  // one simulated record or byte stands for this many; 0: "auto"
  Place scale_place;
  std::string time;  // of applications: "auto", "virtual" or "real"
  Place time_place;
  std::optional<WallTime> date;
};

// `outside`: the scenario is for `squall serve`. Its selectors may name clients, topics and groups that it does not define.
// The parser chooses between the other two. `applications` may also name topics and groups that it does not define.
enum class Clients : std::uint8_t { simulated, outside, applications };

struct ComponentSpec {
  struct Line {
    std::string text;
    Place place;
  };
  Line name;
  Line settings;
  std::vector<Line> operations;  // empty: generated from the seed
};

struct Scenario {
  Scenario();
  Scenario(const Scenario&);
  Scenario(Scenario&&) noexcept;
  Scenario& operator=(const Scenario&);
  Scenario& operator=(Scenario&&) noexcept;
  ~Scenario();

  std::string file;    // as it was named to the parser
  std::string name;    // `broker/gc_pause`: what ids call it
  std::string digest;  // 8 hexadecimal digits of its text
  std::string text;    // self-contained: parsing it anywhere gives this scenario and this digest
  std::string title;
  std::string directory;        // absolute; the base of relative paths in applications and feeds. Empty: that of `file`
  std::string properties_file;  // the server.properties that was embedded in `text`, if any
  std::vector<std::string> client_files;  // likewise, the workloads' properties
  std::string profile_file;               // likewise, the hardware profile
  ClusterSpec cluster;
  std::vector<TopicSpec> topics;
  std::vector<WorkloadSpec> workloads;
  std::vector<ApplicationSpec> applications;
  std::vector<SchemaSpec> schemas;
  std::vector<FeedSpec> feeds;  // the workloads with `feed`
  std::vector<OutcomeSpec> outcomes;
  std::vector<FaultSpec> faults;
  std::optional<SwarmSpec> swarm;
  std::optional<LinkSpec> link;
  std::optional<MigrationSpec> migration;
  std::optional<SecuritySpec> security;
  std::optional<StoreSpec> store;
  std::optional<KubernetesSpec> kubernetes;
  std::optional<ComponentSpec> component;  // it replaces the cluster
  ExpectSpec expect;
  RunSpec run;
  Clients clients = Clients::simulated;
  std::vector<HttpFeedSpec> http_feeds;  // the workloads with `http`
  std::vector<StubSpec> stubs;

  // Whether real programs use the cluster, so that the harness does not know all traffic.
  [[nodiscard]] bool has_real_clients() const { return clients != Clients::simulated; }
};

struct SeedRange {
  std::uint64_t first = 1;
  std::uint64_t last = 1;
};
// "1..200" or one number; nothing if it is neither, or ends before it begins.
[[nodiscard]] std::optional<SeedRange> parse_seed_range(std::string_view text);

// Parses `text`. `file` and `name` are used for errors and ids.
[[nodiscard]] std::expected<Scenario, LanguageError> parse_scenario(std::string_view text, std::string file, std::string name,
                                                                    Clients clients = Clients::simulated);

// The hardware profiles that `cluster.hardware` may name.
[[nodiscard]] std::span<const std::string_view> hardware_profile_names();

}  // namespace squall::scenarios

// A scenario as it was written: distributions not yet drawn, roles not yet resolved. docs/reference/scenarios.md is its
// reference.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "harness/scenario/language/error.h"
#include "harness/scenario/language/impact_bounds.h"
#include "harness/scenario/language/link_spec.h"
#include "harness/scenario/language/selector.h"
#include "harness/scenario/language/store_spec.h"
#include "harness/scenario/language/value.h"
#include "harness/scenario/language/vocabulary.h"
#include "runtime/event_fields.h"

namespace squall::scenarios {

using ConfigEntries = std::vector<std::pair<std::string, Value>>;  // in the order of the file; Unit::word

// The positions of a table's keys in the file.
using KeyPlaces = std::vector<std::pair<std::string, Place>>;
[[nodiscard]] Place find_place(const KeyPlaces& places, std::string_view key, Place fallback);

// `[cluster]` describes nodes: without controllers the one broker is a controller too; else the controllers are nodes of their
// own, or, if `combined`, the first of the brokers. Beside an ensemble there may be no broker.
struct ClusterSpec {
  std::int64_t brokers = 1;
  std::int64_t controllers = 0;
  bool combined = false;
  bool dynamic_voters = false;       // the voters are kept in the log (KIP-853), not in the configuration
  std::int64_t initial_voters = 0;   // of the controllers, the first ones; 0: all. The others can be added
  std::int64_t first_broker_id = 1;  // of broker-1 only: 0 or 1
  std::int64_t racks = 0;            // over which nodes are spread; 0: they have none
  std::int64_t ensemble = 0;         // servers of a ZooKeeper ensemble, nodes of their own
  // Where one of these is there, its number above is the least that it draws: what a scenario can rely on.
  std::optional<Value> drawn_brokers;
  std::optional<Value> drawn_controllers;
  std::optional<Value> drawn_ensemble;
  std::string hardware = "nvme-10g";
  ConfigEntries costs;                         // prices that differ from those of `hardware`; fixed times
  std::int64_t shared_cores = 0;               // of one host that runs all servers; 0: each has its own machine
  ConfigEntries config;                        // of every node
  ConfigEntries broker_config;                 // of those with the broker role; wins over `config`
  ConfigEntries controller_config;             // of those with the controller role
  ConfigEntries ensemble_config;               // keys of zoo.cfg, of every server of the ensemble
  Value disks = Value::fixed(1, Unit::count);  // log directories of each broker, each on a disk of its own
  std::int64_t log_dir_depth = 0;              // levels between a disk's mount point and its log directory
  std::optional<Value> page_cache;
  std::optional<Value> transaction_version;  // the level that a KRaft cluster is formatted with
  std::optional<Value> clock_skew;           // of each broker's wall clock
  std::optional<Value> disk_size;            // else as the hardware profile says
  // Where each key of `config`, `broker_config` and `controller_config` stands.
  std::vector<std::pair<std::string, Place>> config_places;
  std::vector<std::pair<std::string, Place>> broker_config_places;
  std::vector<std::pair<std::string, Place>> controller_config_places;
  std::vector<std::pair<std::string, Place>> ensemble_config_places;

  [[nodiscard]] bool dedicated_controllers() const { return controllers > 0 && !combined; }
  // Nodes with the controller role.
  [[nodiscard]] std::int64_t controller_count() const { return controllers > 0 || brokers == 0 ? controllers : 1; }
};

struct TopicSpec {
  std::string name;
  Value partitions = Value::fixed(1, Unit::count);
  std::int64_t replication = 1;
  Place replication_place;
  ConfigEntries config;
  std::vector<std::pair<std::string, Place>> config_places;  // where each key of `config` stands
  // Data that the topic starts with: one copy's bytes, or what its producers write in this time. At most one is not zero.
  std::int64_t preload_bytes = 0;
  Duration preload_time{};
  Place preload_place;
  Place place;

  [[nodiscard]] bool is_preloaded() const { return preload_bytes > 0 || preload_time > Duration{}; }
};

enum class WorkloadKind : std::uint8_t { produce, consume, admin, znodes, table, transactions };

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
  // From here on: harness/conformance/
  test_records,
  test_topics,
  test_cluster,
  test_groups,
  test_access,
};
inline constexpr std::size_t admin_operation_count = 21;
[[nodiscard]] std::span<const std::string_view> admin_operation_names();  // by their values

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
inline constexpr std::size_t znode_operation_count = 11;
// All but test_znodes.
[[nodiscard]] std::vector<ZnodeOperation> default_znode_operations();
[[nodiscard]] std::span<const std::string_view> znode_operation_names();  // by their values

// A change of a producer's rate: a step, or a linear ramp if `over` is not zero.
struct RateChange {
  Duration at{};  // since the workloads began
  Duration over{};
  std::int64_t to = 1;  // Unit::rate
};

// Processing time per record, by partition index.
using PartitionWork = std::map<std::int32_t, Value>;

// One `[[workload]]`. Members that the kind does not use keep their defaults.
struct WorkloadSpec {
  WorkloadKind kind = WorkloadKind::produce;
  std::string name;   // given, or made of its kind and topic
  Place name_place;   // line 0: not given
  std::string topic;  // produce, consume: the topic; admin: the prefix of the topics that it makes; znodes: a path
  Value clients = Value::fixed(1, Unit::count);
  Value start = Value::fixed(0, Unit::duration);
  std::optional<Value> stop;
  Place start_place;  // of `start` and `stop`; line 0: not given
  Place stop_place;
  std::int64_t rack = 0;  // from 1; 0: none
  Value api_versions = Value::word("latest");
  std::string user;     // empty: the super user
  ConfigEntries quota;  // of `user`; fixed values
  KeyPlaces places;
  std::vector<std::string> more_topics;  // consume: those after `topic`

  [[nodiscard]] bool uses(std::string_view name_of_topic) const {
    return topic == name_of_topic || std::ranges::count(more_topics, name_of_topic) > 0;
  }

  // Client settings. The parser applies the profile, then the properties file, then the workload's keys.
  ClientProfile client = ClientProfile::squall;
  Value retry_backoff = Value::fixed(100'000'000, Unit::duration);
  Value reconnect_backoff = Value::fixed(50'000'000, Unit::duration);
  Value reconnect_backoff_max = Value::fixed(1'000'000'000, Unit::duration);
  Value connect_timeout = Value::fixed(10'000'000'000, Unit::duration);
  Value buffer_size = Value::fixed(32 << 20, Unit::bytes);
  Value buffer_records = Value::fixed(0, Unit::count);  // 0: no limit
  Value request_size = Value::fixed(1 << 20, Unit::bytes);
  Value max_block = Value::fixed(2'000'000'000, Unit::duration);
  Value retries = Value::fixed(INT32_MAX, Unit::count);
  Value ack_timeout = Value::fixed(0, Unit::duration);  // 0: request_timeout
  Value sticky_linger = Value::fixed(10'000'000, Unit::duration);
  Value fetch_size = Value::fixed(50 << 20, Unit::bytes);
  Value fetch_backoff = Value::fixed(0, Unit::duration);  // 0: the retry backoff

  // produce
  std::optional<Value> churn;  // new producer ids of the whole workload; Unit::rate
  std::optional<Value> rate;   // records (admin: operations) a second of the whole workload; absent: as fast as it goes
  std::vector<RateChange> rate_changes;  // in time order, not overlapping
  Value acks = Value::word("all");
  Value idempotence = Value::word("true");  // as Kafka: only with acks = "all" and at most 5 in flight
  Value compression = Value::word("none");
  Value record_size = Value::fixed(128, Unit::bytes);
  Value keys = Value::fixed(0, Unit::count);  // drawn for each record; 0: no key
  Value partition = Value::word("round-robin");
  Value batch_size = Value::fixed(16384, Unit::bytes);
  Value linger = Value::fixed(0, Unit::duration);
  Value in_flight = Value::fixed(5, Unit::count);
  Value first_sequence = Value::fixed(0, Unit::count);
  Value headers = Value::fixed(0, Unit::count);
  Value request_timeout = Value::fixed(5'000'000'000, Unit::duration);
  Value delivery_timeout = Value::fixed(30'000'000'000, Unit::duration);
  Value retry_backoff_max = Value::fixed(1'000'000'000, Unit::duration);
  Value records = Value::fixed(0, Unit::count);  // stops after this many; 0: never

  // consume
  Value from = Value::word("start");
  Value max_wait = Value::fixed(500'000'000, Unit::duration);
  Value min_bytes = Value::fixed(1, Unit::bytes);
  Value max_bytes = Value::fixed(1'048'576, Unit::bytes);
  Value think = Value::fixed(0, Unit::duration);      // between two polls
  Value rewind = Value::fixed(0, Unit::probability);  // chance, at each poll, of starting again at the log start

  // consume, as members of a group
  std::string group;  // empty: each client has its share of the partitions to itself
  Place group_place;
  Value protocol = Value::word("eager");
  Value assignor = Value::word("");           // the one that a member likes best; none: its protocol's default
  Value instance_ids = Value::word("false");  // static members (KIP-345)
  Value regex = Value::word("false");         // KIP-848 members subscribe by regular expression
  Value commit = Value::word("auto");         // or after each poll
  Value commit_interval = Value::fixed(5'000'000'000, Unit::duration);
  Value session_timeout = Value::fixed(45'000'000'000, Unit::duration);
  Value heartbeat_interval = Value::fixed(3'000'000'000, Unit::duration);
  Value max_poll_interval = Value::fixed(300'000'000'000, Unit::duration);
  Value metadata_max_age = Value::fixed(300'000'000'000, Unit::duration);
  Value poll_records = Value::fixed(500, Unit::count);
  Value work = Value::fixed(0, Unit::duration);              // to process a record
  Value poison = Value::fixed(0, Unit::probability);         // of a record to kill who processes it, until it is skipped
  Value stay = Value::fixed(0, Unit::duration);              // leaves after so long; 0: never
  Value away = Value::fixed(1'000'000'000, Unit::duration);  // and comes back after that
  PartitionWork partition_work;                              // overrides `work`
  Value work_start = Value::fixed(0, Unit::duration);        // records take no time before it
  Value rewind_at = Value::fixed(0, Unit::duration);         // 0: never
  Value abandon = Value::fixed(0, Unit::probability);
  Value lose_response = Value::fixed(0, Unit::probability);
  Value zombie_commit = Value::fixed(0, Unit::probability);
  Value resubscribe = Value::fixed(0, Unit::probability);
  Value stray_request = Value::fixed(0, Unit::probability);
  Value assign_time = Value::fixed(0, Unit::duration);

  // table; it also uses settings of producers and consumers
  Value table_keys = *Value::parse("uniform(1, 30)", Unit::count);
  Value deletes = Value::fixed(probability_certain / 5, Unit::probability);
  Value restore_interval = Value::fixed(1'000'000'000, Unit::duration);
  Value table_transaction_size = Value::fixed(0, Unit::count);  // 0: no transactions
  Value table_abort = Value::fixed(probability_certain / 4, Unit::probability);
  Value table_transaction_timeout = Value::fixed(10'000'000'000, Unit::duration);

  // admin
  std::vector<AdminOperation> operations;
  Value topics = Value::fixed(4, Unit::count);  // how many topics of its own it keeps at most
  Value topic_replication = Value::fixed(3, Unit::count);

  // znodes
  std::vector<ZnodeOperation> znode_operations;
  Value znodes = Value::fixed(8, Unit::count);  // that its clients change, all of them the same
  Value data_size = Value::fixed(64, Unit::bytes);
  Value znode_requests = Value::fixed(10, Unit::count);  // under way at once, of each client
  Value znode_session = Value::fixed(6'000'000'000, Unit::duration);

  // transactions; also some members of produce and consume
  Value transaction_size = Value::fixed(4, Unit::count);
  Value transaction_timeout = Value::fixed(10'000'000'000, Unit::duration);
  Value transaction_protocol = Value::word("latest");
  Value abort = Value::fixed(0, Unit::probability);
  Value zombie = Value::fixed(0, Unit::probability);
  Value hold = Value::fixed(0, Unit::probability);
  Value readers = Value::fixed(1, Unit::count);
  std::string input;  // the topic that a pipeline consumes; empty: the workload only produces
  Value pipeline_session = Value::fixed(10'000'000'000, Unit::duration);
  Value pipeline_poll_interval = Value::fixed(15'000'000'000, Unit::duration);

  Place place;
};

enum class TriggerKind : std::uint8_t { at_time, on_event, after_fault };
// What an `on` trigger counts. The names are its keys.
enum class TriggerSource : std::uint8_t { event, disk, probe };
// The part of a server's life to which an `on` trigger is limited.
enum class ProcessPhase : std::uint8_t { any, start_up, shutdown };

// A partition, or all partitions of a topic.
struct PartitionChoice {
  std::string topic;
  std::optional<std::int32_t> index;
};

// The parameters of an operator step that are neither values nor selectors (ParameterKind::step).
struct StepSpec {
  std::int64_t rack = 0;                    // add_broker; 0: the next in turn
  std::vector<PartitionChoice> partitions;  // reassign
  std::vector<std::int32_t> replicas;       // reassign: broker ids
  std::string topic;                        // alter_config; with neither topic nor broker, the cluster default
  std::int32_t broker = 0;                  // alter_config
  ConfigEntries config;                     // alter_config, rolling_restart
  KeyPlaces config_places;
  KeyPlaces places;
};

struct FaultSpec {
  std::string name;  // given, or `pause#1`
  TriggerKind trigger = TriggerKind::at_time;
  Value at = Value::fixed(0, Unit::duration);
  // on_event
  TriggerSource source = TriggerSource::event;
  runtime::EventName event{};
  std::string subject;  // the disk call, or a part of the probe's name; or "any"
  ProcessPhase during = ProcessPhase::any;
  std::vector<std::pair<std::string, std::string>> where;  // fields that must be equal, as text
  Value event_count = Value::fixed(1, Unit::count);        // the how-manieth such event, counted anew after each firing
  // after_fault
  std::string after;                              // the name of another fault
  bool after_end = false;                         // after it ended instead of after it began
  Value delay = Value::fixed(0, Unit::duration);  // between trigger and fault
  std::optional<Value> every;                     // fires again this long after each firing
  std::optional<Value> times;                     // at most so often; absent: once, or with `every` without end
  Value chance = Value::fixed(probability_certain, Unit::probability);  // of being in the run at all
  bool spare_last_copy = false;  // it does not strike where the atlas knows of no other good copy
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
};

// Faults drawn for the run: `count` of them, of kinds drawn from `faults`, each at a drawn time with default parameters.
struct SwarmSpec {
  Value count = Value::fixed(0, Unit::count);
  Value between = Value::fixed(0, Unit::duration);  // the pause before each next one
  std::vector<FaultKind> kinds;
  // So many of the kinds are on in a run, and the others never come: kinds that hide each other's bugs are kept apart, and one
  // kind comes many times in a row (swarm testing). Nothing: all.
  std::optional<Value> kinds_on;
  std::optional<Value> lasts;  // in place of the default `for` of each
  bool spare_last_copy = true;
};

// How often an event is to happen between the begin of the workloads and the heal.
struct EventExpectation {
  runtime::EventName event{};
  std::int64_t least = 0;  // else the run has not shown what it is for
  std::int64_t most = INT64_MAX;
};

struct ExpectSpec {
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
  std::int64_t acked_min = 1;                     // gates: an empty run cannot pass
  std::int64_t read_min = 1;
  std::int64_t faults_min = -1;     // that hit; -1: one, if the run has any
  std::int64_t operations_min = 0;  // admin operations that succeeded
  std::int64_t committed_min = 1;   // transactions
  std::int64_t uploads_min = 1;     // segments; this and the next apply only with a [store]
  std::int64_t remote_reads_min = 1;
  bool enforces_all = false;          // no safety check may be wholly waived
  std::vector<std::string> enforced;  // checks that must enforce a comparison
  std::vector<std::string> waivers;   // ids of the waiver rules that must be opened
  ImpactBounds impact;
  KeyPlaces places;
};

// `[migration]`: the brokers begin in ZooKeeper mode, and an operator moves them to the controllers while they serve
// (docs/reference/migration.md). Times count from the beginning of the workloads.
struct MigrationSpec {
  Value at = Value::fixed(0, Unit::duration);
  std::optional<Value> back_at;  // he turns back then, however far he has come, and never takes the last step
  Place place;
  Place at_place;  // line 0: not given
  Place back_place;
};

// In a secured cluster, the nodes, the harness and workloads without a `user` are this user.
inline constexpr std::string_view super_user = "admin";

// `[security]`: every listener has this protocol, and the authorizer is on.
struct SecuritySpec {
  std::string protocol = "SASL_SSL";
  std::string mechanism = "SCRAM-SHA-256";  // of all users but the super user
  Place place;

  [[nodiscard]] bool uses_tls() const { return protocol.ends_with("SSL"); }
  [[nodiscard]] bool uses_sasl() const { return protocol.starts_with("SASL"); }
  [[nodiscard]] bool uses_scram() const { return uses_sasl() && mechanism.starts_with("SCRAM"); }
};

struct RunSpec {
  Duration duration{60'000'000'000};
  Duration heal{30'000'000'000};                    // how long the liveness phase after `duration` may take
  Value core = Value::fixed(0, Unit::probability);  // of a run in which a core must work first: run/liveness_core.h
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1;
  std::int64_t scale = 1;  // one simulated record or byte stands for this many; 0: "auto"
  Place scale_place;
};

// `outside`: the scenario is for `squall serve`. Its selectors may name clients, topics and groups that it does not define.
enum class Clients : std::uint8_t { simulated, outside };

struct Scenario {
  std::string file;    // as it was named to the parser
  std::string name;    // `broker/gc_pause`: what ids call it
  std::string digest;  // 8 hexadecimal digits of its text
  std::string text;    // self-contained: parsing it anywhere gives this scenario and this digest
  std::string title;
  std::string properties_file;            // the server.properties that was embedded in `text`, if any
  std::vector<std::string> client_files;  // likewise, the workloads' properties
  std::string profile_file;               // likewise, the hardware profile
  ClusterSpec cluster;
  std::vector<TopicSpec> topics;
  std::vector<WorkloadSpec> workloads;
  std::vector<FaultSpec> faults;
  std::optional<SwarmSpec> swarm;
  std::optional<LinkSpec> link;
  std::optional<MigrationSpec> migration;
  std::optional<SecuritySpec> security;
  std::optional<StoreSpec> store;
  ExpectSpec expect;
  RunSpec run;
  Clients clients = Clients::simulated;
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

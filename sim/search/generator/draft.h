// A generated scenario while the features fill it in. Each adds its settings and workloads, and registers the actions, roles,
// state transitions and timeouts for the faults.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/table.h"
#include "sim/search/generator/choices.h"

namespace squall::generator {

using scenarios::Table;
using scenarios::time_text;

enum class Mode : std::uint8_t { single_node, kraft, zookeeper_mode, migration, ensemble };

// The subsystem that a scenario concentrates its load and faults on. The others still get a share.
enum class Focus : std::uint8_t { storage, replication, metadata, groups, znodes, compaction, transactions };

struct Topic {
  std::string name;
  std::int64_t partitions = 1;
  std::int64_t replication = 1;
  Table config{};
  std::int64_t preload_bytes = 0;
};

// A state transition that faults may fire at.
struct Transition {
  std::string subject;  // an event, a kind of disk call or a prefix of coverage probes
  Table where{};
  std::int64_t count_max = 3;         // the fault waits for at most so many of them
  std::string_view source = "event";  // or "disk" or "probe"
  std::string_view during{};          // a phase of the node's process; empty: any
};

enum class Range : std::uint8_t {
  number,  // `low` to `high`
  bytes,   // likewise, of batches
  timer,   // `low` to `high` percent of the draft's time unit
  flag,
};

// A setting that depends on no other.
struct Setting {
  std::string_view key;
  std::int64_t percent;  // of scenarios that change it
  Range range;
  std::int64_t low = 0;
  std::int64_t high = 0;
};

struct Draft;

struct ActionContext {
  const Draft& draft;
  Choices choices;
  std::string server;  // a selector of the server to aim at
  Duration lasts;      // about one of the draft's timeouts, or much less
};

struct Action {
  std::string_view name;                                   // in the fault table
  std::int64_t (*weight)(const Draft& draft);              // its relative frequency; 0 if it does not apply
  void (*adjust)(const ActionContext&, Table&) = nullptr;  // for choices that a range cannot express

  // Samples the targets, and the ranges in the fault table.
  [[nodiscard]] Table parameters(const ActionContext& context) const;
};

template <std::int64_t weight>
std::int64_t always(const Draft& /*draft*/) {
  return weight;
}

struct Draft {
  std::string_view required;  // from the recipe
  // Set by the topology.
  Mode mode = Mode::kraft;
  Focus focus = Focus::replication;
  std::int64_t brokers = 0;
  std::int64_t controllers = 0;
  std::int64_t ensemble = 0;
  std::int64_t racks = 0;
  std::int64_t disks = 1;  // of each broker
  std::string_view hardware;
  bool combined = false;
  bool dynamic_voters = false;
  bool can_inspect_servers = true;
  bool has_new_protocols = true;  // KIP-848 groups and transaction versions, on KRaft
  bool voters_join = false;       // by themselves; set by the quorum
  // Some checks apply only while the cluster is healthy and its timeouts leave room. A calm scenario has such settings, and
  // few faults that are far apart.
  bool calm = false;
  // In some calm scenarios, faults only stop servers. No request is then delayed for long, and no disk loses data.
  bool only_stops = false;
  // A delayed request matters only if it arrives in a later transaction. Such a scenario is long, and its senders retry early.
  bool has_late_requests = false;
  bool damages_storage = false;  // faults corrupt or remove data, so topics have at least three replicas
  bool producer_ids_expire = false;
  bool followers_wait_for_bytes = false;  // replica.fetch.min.bytes is set
  bool creates_single_replicas = false;   // set by the admin clients
  bool removes_zookeeper_broker = false;  // set by the operator
  bool has_transactions = false;          // set by the table and the transactions
  bool offsets_age = false;               // the coordinator's clock jumps; set by the groups
  bool limits_group_records = false;      // to a few KB; set by the groups
  // If not 0, every batch has one record of this size, and limits are multiples of the batch size, so they are met exactly.
  std::int64_t record_bytes = 0;
  std::int64_t produced_bytes = 0;  // per `unit`, to the first topic, roughly; set by the producers
  // The broker session timeout. Other timers, rates and fault durations are multiples of it, so the cost of a run hardly
  // depends on it.
  Duration unit{};
  Duration duration{};              // of the fault phase
  Duration check_quorum_timeout{};  // set by the quorum

  // The scenario's tables.
  Table cluster;
  Table config;
  Table ensemble_config;
  std::map<std::string_view, Table> tables;  // of the features, by name
  Table expect;
  Table run;
  std::vector<Topic> topics;
  std::vector<Table> workloads;
  std::vector<Table> faults;

  // What features register for the faults.
  std::vector<Action> actions;
  std::int64_t wipe_weight = 2;
  std::int64_t sampled_faults_min = 3;
  std::vector<Weighted<std::string>> servers;  // selectors
  std::vector<Weighted<std::string>> clients;  // selectors
  std::vector<Weighted<Transition>> transitions;
  std::vector<Duration> timeouts;  // faults last about as long as one of these

  [[nodiscard]] bool has_brokers() const { return brokers > 0; }
  [[nodiscard]] bool has_quorum() const { return mode != Mode::zookeeper_mode && mode != Mode::ensemble; }
  // A share of `unit`, in percent.
  [[nodiscard]] Duration share(std::int64_t percent) const { return unit * percent / 100; }
  // Samples a time between two shares of `unit`.
  [[nodiscard]] Duration timer(const Choices& choices, std::string_view name, std::int64_t low, std::int64_t high) const {
    return share(choices.scaled(name, low, high));
  }
  // Likewise, and registers it in `timeouts`.
  [[nodiscard]] Duration timeout(const Choices& choices, std::string_view name, std::int64_t low, std::int64_t high) {
    return timeouts.emplace_back(timer(choices, name, low, high));
  }
  // The batch header and the record's own fields take 70 bytes, for values of 64 bytes to 8 KB.
  [[nodiscard]] std::int64_t batch_bytes() const { return record_bytes + 70; }
  // Samples a limit on the bytes of batches. It is at least `low`.
  [[nodiscard]] std::int64_t size(const Choices& choices, std::string_view name, std::int64_t low, std::int64_t high) const {
    const std::int64_t bytes = choices.scaled(name, low, high);
    return record_bytes == 0 ? bytes : (bytes + batch_bytes() - 1) / batch_bytes() * batch_bytes();
  }
  // The weight of a target or transition of this subsystem.
  [[nodiscard]] std::int64_t weight(Focus subsystem, std::int64_t base) const { return focus == subsystem ? 6 * base : base; }
  [[nodiscard]] std::string rate(std::int64_t per_unit) const { return std::to_string(per_unit) + "/" + time_text(unit); }
  void sample(std::span<const Setting> settings, const Choices& all, Table& into) const;
  // Some workloads behave like a real client. Their timers still follow `unit`.
  void sample_profile(Table& workload, const Choices& choices) const;
  // Adds a workload whose clients are targets of faults.
  void add_clients(Table workload, const std::string& name, const Choices& choices);
  [[nodiscard]] Table document(std::string_view title) const;
};

}  // namespace squall::generator

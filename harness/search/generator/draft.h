// A generated scenario while the features (features.h) fill it in.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "harness/search/generator/choices.h"
#include "harness/search/generator/table.h"

namespace squall::generator {

enum class Mode : std::uint8_t { single_node, kraft, zookeeper_mode, migration, ensemble };

// The subsystem that a scenario concentrates its load and faults on. The others still get a share.
enum class Focus : std::uint8_t { storage, replication, metadata, groups, znodes, compaction, transactions };

struct Topic {
  std::string name;
  std::int64_t partitions = 1;
  std::int64_t replication = 1;
  Table config{};
};

// A state transition that faults may fire at.
struct Transition {
  std::string subject;  // an event, a kind of disk call or a prefix of coverage probes
  Table where{};
  std::int64_t count_max = 3;         // the fault waits for at most so many of them
  std::string_view source = "event";  // or "disk" or "probe"
  std::string_view during{};          // a phase of the node's process; empty: any
};

struct Draft {
  RequiredFeature required = RequiredFeature::none;  // from the recipe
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
  bool voters_join = false;  // by themselves; set by the quorum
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
  bool has_store = false;                 // set by tiered storage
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
  Table link;
  Table destination;
  Table wan;
  Table migration;
  Table security;
  Table store;
  Table expect;
  Table run;
  std::vector<Topic> topics;
  std::vector<Table> workloads;
  std::vector<Table> faults;

  // What features register for the faults.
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
};

}  // namespace squall::generator

// A reference model of Kafka's controller (KIP-455, KIP-631, KIP-704, KIP-841, KIP-858, KIP-903, KIP-966).
// Comments that start with "Squall:" mark rules from docs/internals/controller.md or raft/controller/ that differ from Kafka's.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/uuid.h"
#include "core/protocol/error_code.h"

namespace squall::components::controller_search {

using protocol::ErrorCode;
using Id = std::int32_t;
using Ids = std::vector<Id>;

inline constexpr Id nobody = -1;
inline constexpr Id unassigned_directory = 0;  // each broker numbers its directories from 1
inline constexpr Id lost_directory = -1;
inline constexpr std::int64_t session_ms = 9'000;
inline constexpr std::int64_t election_interval_ms = 30'000;
inline constexpr const char* min_isr_key = "min.insync.replicas";
inline constexpr const char* unclean_key = "unclean.leader.election.enable";

[[nodiscard]] bool has(const Ids& ids, Id id);
[[nodiscard]] Ids minus(Ids ids, const Ids& others);
[[nodiscard]] Ids plus(Ids ids, const Ids& others);
[[nodiscard]] Ids sorted(Ids ids);

struct Partition {
  Ids replicas;
  Ids isr, elr, adding, removing;  // sorted
  Ids last_leader;                 // at most one
  Ids directories;                 // by position in `replicas`; empty before KIP-858
  Id leader = nobody;
  std::int32_t leader_epoch = 0;
  std::int32_t epoch = 0;
  bool recovering = false;

  [[nodiscard]] bool is_reassigning() const { return !adding.empty() || !removing.empty(); }
  [[nodiscard]] Id directory_of(Id broker) const;
  bool operator==(const Partition&) const = default;
};

struct Broker {
  std::int64_t epoch = -1;
  std::uint64_t incarnation = 0;
  Ids directories;  // online
  bool fenced = true;
  bool shutting_down = false;
  bool outdated = false;  // see `features_of`
  bool operator==(const Broker&) const = default;
};

struct Key {
  std::string topic;
  std::int32_t index = 0;
  auto operator<=>(const Key&) const = default;
};

inline constexpr std::int8_t topic_resource = 2;
inline constexpr std::int8_t broker_resource = 4;

struct ConfigKey {
  std::int8_t type = 0;
  std::string resource;  // empty for the cluster default
  std::string name;
  auto operator<=>(const ConfigKey&) const = default;
};

// The state that survives a failover.
struct Metadata {
  std::map<Id, Broker> brokers;
  std::map<std::string, Uuid> topics;
  std::map<Key, Partition> partitions;
  std::map<ConfigKey, std::string> configs;
  std::map<Id, bool> controllers;  // true if outdated
  std::int16_t version = 0;
  std::int16_t transaction_version = 0;
  bool elr = false;
  std::int64_t next_producer_id = 0;

  [[nodiscard]] std::map<Key, Partition> reassigning() const;
  [[nodiscard]] bool accepts(bool outdated) const { return !outdated || (version <= 29 && transaction_version <= 1); }
  [[nodiscard]] bool has_directories() const { return version >= 17; }
  [[nodiscard]] bool supports_elr() const { return version >= 23; }
};

struct Session {
  std::int64_t contact_ms = 0;
  std::int64_t offset = -1;           // the last record that the broker has replayed
  std::int64_t shutdown_offset = -1;  // the record that all active brokers must replay before this one stops
};

struct Heartbeat {
  Id broker = nobody;
  bool want_fence = false;
  bool want_shutdown = false;
  std::int64_t lag = 0;  // in records
  Ids failed_directories{};
};

struct IsrProposal {
  Key key;
  Ids isr;
  std::int32_t leader_epoch = 0;
  std::int32_t epoch = 0;
  bool recovering = false;
  std::map<Id, std::int64_t> broker_epochs{};  // empty in version 2
};

enum class Election : std::uint8_t { clean, preferred, unclean };

class Model {
 public:
  Metadata metadata;
  std::map<Id, Session> sessions;
  std::map<std::string, std::string, std::less<>> static_configs;
  std::int64_t now_ms = 0;

  [[nodiscard]] std::int64_t epoch_of(Id broker) const;
  [[nodiscard]] ErrorCode check_epoch(Id broker, std::int64_t epoch) const;
  [[nodiscard]] bool is_unfenced(Id broker) const;
  [[nodiscard]] bool is_active(Id broker) const;
  [[nodiscard]] bool can_serve(const Partition& partition, Id broker) const;
  [[nodiscard]] bool has_session(Id broker, std::int64_t grace_ms = 0) const;
  [[nodiscard]] std::size_t min_isr(const Key& key) const;
  [[nodiscard]] Election default_election(const Key& key) const;
  [[nodiscard]] ErrorCode check_assignment(const Ids& replicas) const;
  // The partition after a change towards `target`. The `crashed` broker may have lost records.
  [[nodiscard]] Partition changed(const Key& key, Partition target, Election election, Id crashed = nobody) const;

  void activate(std::int64_t last_offset);
  ErrorCode register_broker(Id id, Broker broker, std::int64_t previous_epoch);
  ErrorCode unregister(Id id);
  enum class Shutdown : std::uint8_t { unchanged, started, permitted };
  Shutdown heartbeat(const Heartbeat& request, std::int64_t offset);
  void fence(Id id);
  ErrorCode alter_partition(Id sender, const IsrProposal& proposal);
  ErrorCode elect(const Key& key, Election election);
  ErrorCode reassign(const Key& key, const Ids& replicas, bool keep_factor);
  ErrorCode cancel_reassignment(const Key& key);
  ErrorCode assign_directory(const Key& key, Id broker, Id directory);
  // These two leave a lower bound in each partition epoch.
  ErrorCode set_config(const ConfigKey& key, const std::optional<std::string>& value);
  ErrorCode set_elr(bool enabled);
  void add_partition(const Key& key, const Ids& replicas);
  void delete_topic(const std::string& name);

 private:
  [[nodiscard]] const std::string& config(const std::string& topic, const char* name) const;
  [[nodiscard]] bool is_online(Id broker, Id directory) const;
  void set_replicas(Partition& partition, const Ids& replicas) const;
  void choose_leader(Partition& partition, Election election) const;
  void leave(const Key& key, Id broker, bool crashed = false);
  void leave_all(Id broker, bool crashed = false);
};

}  // namespace squall::components::controller_search

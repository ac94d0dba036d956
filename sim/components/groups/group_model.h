// A reference model of Kafka's group coordinator. Responses and descriptions are text, so that a mismatch explains itself.
// A comment that starts with "Squall:" marks a harmless difference from Kafka 4.4.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/protocol/error_code.h"

namespace squall::components::groups_search {

using Error = protocol::ErrorCode;
// A topic is one letter, and a regular expression is a character class. "a-0" is a partition, and "a-0#7" adds the topic id.
using Names = std::set<std::string>;
using Micros = std::int64_t;
inline constexpr Micros never = std::numeric_limits<Micros>::max();
inline constexpr Micros millisecond = 1000;
inline constexpr Micros second = 1000 * millisecond;
inline constexpr Micros session_min = 6 * second;
inline constexpr Micros session_max = 1800 * second;
inline constexpr Micros retention_interval = 37 * second + 500;
inline constexpr std::size_t metadata_bytes_max = 4;

[[nodiscard]] std::string text(const Names& names);
[[nodiscard]] inline std::string topic_of(const std::string& partition) { return partition.substr(0, 1); }
[[nodiscard]] inline std::string without_id(const std::string& partition) { return partition.substr(0, 3); }

enum class Api { join, sync, heartbeat, leave, consumer_heartbeat, commit, fetch, delete_offsets, delete_group, marker };

// The fields of all APIs. An empty string stands for null.
struct Request {
  Api api = Api::join;
  std::uint64_t id = 0;
  std::int16_t version = 9;
  std::string group, member, instance, client, protocol, assignor, metadata;
  std::string new_member;     // the name for a member id that the coordinator generates
  std::string second_member;  // of LeaveGroup
  std::string type = "consumer";
  std::int32_t epoch = -1;
  std::vector<std::string> protocols;
  std::optional<Names> topics, owned;
  std::optional<std::string> regex;
  Micros session = 0, rebalance = -millisecond, retention = -millisecond;
  std::map<std::string, Names> assignments;
  Names partitions;
  std::int64_t offset = 0, producer = 0, connection = 1;
  bool oversized = false, require_stable = false, commits = false;
};

struct Response {
  Error error = Error::none;
  std::string body{};
  std::string optional_suffix{};
  bool needs_commit = false;  // it must wait for the group's records
};
using Responses = std::map<std::uint64_t, Response>;

struct Member {
  std::string instance, client, regex, assignor;
  std::vector<std::string> protocols;  // empty for a KIP-848 member
  Names topics, reported, assigned, revoking, target;
  std::map<std::string, std::int32_t> owned_since;
  std::int32_t epoch = 0, previous_epoch = -1;
  bool awaits_release = false, is_new = false, owes_sync = false;
  std::uint64_t join = 0, sync = 0;  // waiting requests
  std::int64_t connection = 0;
  Micros session = 0, rebalance = 0;
  Micros session_ends = never, rebalance_ends = never, sync_ends = never;

  [[nodiscard]] bool is_classic() const { return !protocols.empty(); }
  [[nodiscard]] Micros deadline() const;
};

enum class Phase { empty, preparing, completing, stable };

struct Membership {
  bool is_consumer = false;  // KIP-848
  std::int32_t epoch = 0, target_epoch = 0;
  std::map<std::string, Member> members;
  std::map<std::string, Names> regexes;
  Names subscribed_partitions;  // when the epoch started
  // Classic groups only.
  Phase phase = Phase::empty;
  std::string type, protocol, leader;
  std::map<std::string, Micros> pending;
  Micros empty_since = 0, join_ends = never, sync_ends = never;
  std::optional<Micros> initial_delay_left;
  bool has_newcomer = false, lacks_assignment = false;

  [[nodiscard]] std::string holder(const std::string& instance) const;
  [[nodiscard]] Error identify(const Request& request) const;
  [[nodiscard]] bool all_support(const std::string& name) const;
  [[nodiscard]] std::string vote() const;
  [[nodiscard]] Names subscription(const Member& member) const;
  [[nodiscard]] bool subscribes(const std::string& topic) const;
  [[nodiscard]] bool is_owned(const std::string& partition) const;
  [[nodiscard]] Micros rebalance_timeout() const;
  [[nodiscard]] Micros deadline() const;
  [[nodiscard]] std::string state() const;
};

struct StoredOffset {
  std::string value;
  std::uint64_t request = 0;  // gives the log order
  Micros committed = 0, expires = never;
  std::int32_t epoch = 0;
  std::int32_t epoch_after_load = 0;
};

// The server's decisions in the current step, where Kafka allows several. The model checks that they are legal.
struct Choices {
  std::string leader, assignor;
  std::int32_t epoch = 0;
  std::map<std::string, Names> targets;
  bool accepts_commit = false;
};

struct Group : Membership {
  std::optional<Membership> stored;  // of a classic group
  std::map<std::string, StoredOffset> offsets;
  std::map<std::string, std::map<std::int64_t, StoredOffset>> transactional;  // by partition and producer
  Choices chosen;
  bool was_loaded = false;

  void reset(const Membership& membership = {}) { Membership::operator=(membership); }
  // Kafka removes an unused group at the next retention check. Squall does so at once if the group has no record.
  [[nodiscard]] bool exists() const {
    return is_consumer || stored || !members.empty() || !pending.empty() || !offsets.empty() || !transactional.empty() ||
           phase != Phase::empty;
  }
};

class Model {
 public:
  struct Topic {
    std::uint64_t id = 0;
    std::int32_t partitions = 0;
  };

  void apply(const Request& request);
  void run_timers();
  void resume();

  void fail_over();
  void drop_offsets(const std::string& topic);
  [[nodiscard]] Micros member_deadline() const;
  [[nodiscard]] std::string describe(const Group& group) const;
  [[nodiscard]] Names matching(const std::string& regex) const;
  // These three leave out deleted topics.
  [[nodiscard]] Names partitions_of(const Names& names) const;
  [[nodiscard]] Names with_ids(const Names& partitions) const;
  [[nodiscard]] Names without_ids(const Names& partitions) const;

  [[nodiscard]] Micros consumer_session(std::string_view group) const {
    return group == "g0" && g0_session > 0 ? g0_session : 45 * second;
  }

  Micros g0_session = 0;     // a dynamic setting; the heartbeat interval is a ninth of it
  std::string denied_topic;  // regular expressions do not match it
  std::uint64_t acl_version = 0;
  Micros initial_delay = 0, retention = 0;
  std::size_t classic_size_max = 0, consumer_size_max = 0;
  bool upgrades = true, downgrades = true;

  Micros now = 0, retention_check = never;
  std::map<std::string, Topic> topics;
  std::map<std::string, Group> groups;
  Responses responses;
  std::string illegal_choice;

 private:
  // classic_model.cc
  void join(Group& group, const Request& request);
  void join_member(Group& group, const Request& request, const std::string& id);
  void sync(Group& group, const Request& request);
  Error heartbeat(Group& group, const Request& request) const;
  Response leave(Group& group, const Request& request);
  void respond(std::uint64_t& request, Response response);
  void remove(Group& group, const std::string& id);
  void finish_syncs(Group& group, Error error);
  void rebalance(Group& group);
  void complete_join(Group& group);
  void classic_timers(Group& group);

  // consumer_model.cc
  Response consumer_heartbeat(Group& group, const Request& request);
  Response join_mixed(Group& group, const Request& request);
  Response sync_or_heartbeat_mixed(Group& group, const Request& request);
  void upgrade(Group& group);
  void downgrade(Group& group);
  void fence(Group& group, const Names& ids);
  bool refresh_topics(Group& group) const;
  void update_target(Group& group, bool must_bump, bool may_bump);
  void reconcile(Group& group, Member& member, const std::optional<Names>& owned) const;

  // group_model.cc
  [[nodiscard]] Error check_commit(const Group& group, const Request& request) const;
  Response commit(Group& group, const Request& request);
  void expire_offsets(Group& group) const;
};

}  // namespace squall::components::groups_search

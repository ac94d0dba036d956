#include "sim/components/groups/groups_component.h"

namespace squall::components {
namespace groups_search {
namespace {

std::vector<OperationKind> operation_table() {
  const Parameter group = number("group", 0, 1, 8);
  const Parameter member = number("member", 0, 5);
  const Parameter sender = word("sender", {"member", "removed_member", "no_member_id", "wrong_instance"}, 15);
  const Parameter epoch = word("epoch", {"current", "previous", "minus_one", "future", "none"}, 20);
  const Parameter topics = word("topics", {"same", "a", "b", "ab", "bc", "abc", "none"}, 25);
  const Parameter regex = word("regex", {"same", "a", "bc", "none", "invalid"}, 10);
  const Parameter assignors = word("assignors", {"same", "range", "uniform", "range_first", "uniform_first", "unknown"}, 15);
  const Parameter session = word("session", {"same", "minimum", "long", "too_short", "too_long"}, 12);
  const Parameter timeout = word("rebalance_timeout", {"same", "short", "long"}, 25);
  const Parameter owns = word("owns", {"assigned", "also_revoked", "one_revoked", "nothing", "unreported"}, 45);
  const Parameter old_version = flag("old_version", 15);
  const Parameter version_zero = flag("version_zero", 30);  // with `old_version`
  const Parameter other_type = flag("other_protocol_type", 4);
  const Parameter partitions = word("partitions", {"owned", "a-0", "a-1", "b-0", "all"}, 50);
  const Parameter topic = word("topic", {"a", "b", "c"});
  return {
      {"join",
       10,
       "a new client joins, or restarts as a static instance",
       {group, flag("kip848_if_mixed", 35), number("instance", 0, 3, 40), flag("only_get_id", 15), topics, regex, assignors,
        session, timeout, old_version, version_zero, other_type}},
      {"rejoin",
       10,
       "a member sends JoinGroup, or a KIP-848 heartbeat with all fields",
       {group, member, sender, flag("epoch_zero", 25), topics, regex, assignors, session, timeout, owns, old_version,
        version_zero, other_type}},
      {"restart",
       4,
       "a static member restarts; a copy of the log is then loaded",
       {group, member, topics, regex, assignors, session, timeout, old_version, version_zero, other_type}},
      {"sync",
       8,
       "a classic member sends SyncGroup",
       {group, member, sender, epoch, word("flaw", {"none", "oversized", "wrong_protocol", "wrong_type"}, 10)}},
      {"heartbeat", 14, "a member sends a heartbeat", {group, member, sender, epoch, owns, flag("other_connection", 10)}},
      {"rebalance",
       10,
       "all members rejoin and sync, or send KIP-848 heartbeats",
       {group, member, owns, number("grow_to", 0, 3),
        word("until", {"stable", "joined", "all_but_one_synced", "followers_synced"}, 45)}},
      {"leave",
       7,
       "a member leaves, or an administrator removes it",
       {group, member, sender, flag("temporarily", 45), flag("by_admin", 15), flag("with_next_member", 15)}},
      {"commit",
       12,
       "commit offsets; with a producer, in its transaction",
       {group, member, sender, epoch, partitions, number("producer", 0, 3, 35), number("offset", 0, 30),
        number("metadata_bytes", 0, 5, 20), number("retention_s", 0, 200, 6), old_version}},
      {"end_transaction", 5, "write a producer's marker", {number("producer", 1, 3), flag("abort", 30)}},
      {"fetch_offsets", 3, "fetch committed offsets", {group, member, sender, epoch, partitions, flag("require_stable")}},
      {"delete_offsets", 2, "send OffsetDelete", {group, partitions}},
      {"delete_group", 1, "send DeleteGroups", {group}},
      {"add_partitions", 4, "create a topic, or add partitions to it", {topic, number("count", 1, 3)}},
      {"delete_topic", 3, "delete a topic", {topic, flag("during_failover", 25), flag("create_again"), flag("same_size")}},
      {"wait",
       10,
       "advance the clock",
       {word("to", {"one_second", "next_deadline", "before_deadline", "retention_check"}), flag("with_heartbeats", 35)}},
      {"set_session", 1, "set the KIP-848 heartbeat interval and session timeout of group 0", {number("interval_s", 0, 9)}},
      {"deny_topic", 1, "an ACL hides one topic from regular expressions", {word("topic", {"none", "a", "b", "c"})}},
      {"outage", 1, "the coordinator cannot write for a while, and suspends its timers", {number("seconds", 1, 200)}},
      {"compact", 2, "compact the start of the log", {number("dirty_percent", 0, 90, 50), flag("drop_tombstones")}},
      {"failover", 3, "a new coordinator loads the log", {number("new_max_size", 0, 4, 8)}},
      {"check_load", 3, "load a copy of the log, and keep the running coordinator", {flag("compacted")}},
      {"check_repair",
       1,
       "load a compacted copy that has lost its end, as after an unclean election",
       {number("lost_percent", 5, 60)}},
  };
}

}  // namespace
}  // namespace groups_search

const Component& groups_component() {
  static const Component component{
      "groups",
      "the group coordinator: membership, timeouts, offsets and failover",
      {"settings",
       1,
       "",
       {word("protocol", {"mixed", "classic", "consumer"}, 60),
        word("migration", {"bidirectional", "upgrade", "downgrade", "disabled"}, 25), number("partitions", 1, 6),
        number("initial_delay_s", 0, 3, 40), number("retention_s", 20, 300), number("max_size", 2, 7),
        number("consumer_max_size", 2, 7), flag("regex_only", 15), flag("all_static", 25)}},
      groups_search::operation_table(),
      groups_search::run_groups};
  return component;
}

}  // namespace squall::components

#include <array>
#include <utility>

#include "harness/search/generator/faults.h"

namespace squall::generator {
namespace {

// `focused` is the weight in scenarios with that focus.
template <Focus focus, std::int64_t focused, std::int64_t other>
std::int64_t by_focus(const Draft& draft) {
  return draft.focus == focus ? focused : other;
}

template <std::int64_t weight>
std::int64_t with_brokers(const Draft& draft) {
  return draft.has_brokers() ? weight : 0;
}

// With several disks, a broker outlives the failure of one.
std::int64_t disk_error_weight(const Draft& draft) { return draft.disks > 1 ? 20 : by_focus<Focus::storage, 10, 4>(draft); }

// A controller that loses its disk forgets its votes, which Raft does not tolerate.
std::int64_t wipe_weight(const Draft& draft) { return draft.brokers > 1 && !draft.combined ? draft.wipe_weight : 0; }

Table on_server(const ActionContext& context) { return Table{}.word("node", context.server); }

Table on_server_for(const ActionContext& context) { return on_server(context).time("for", context.lasts); }

std::string some_client(const ActionContext& context) { return context.choices.weighted("client", context.draft.clients); }

Table on_client_for(const ActionContext& context) {
  return Table{}.word("node", some_client(context)).time("for", context.lasts);
}

Table on_node_for(const ActionContext& context) {
  return context.choices.percent("on client", context.draft.focus == Focus::groups ? 45 : 8) ? on_client_for(context)
                                                                                             : on_server_for(context);
}

// Isolates the target from a class of nodes, or from another role, or a client from the target.
Table on_links(const ActionContext& context) {
  const Draft& draft = context.draft;
  const Choices& choices = context.choices;
  const bool has_peers = draft.mode != Mode::single_node && draft.brokers + draft.ensemble + draft.controllers > 1;
  const std::int64_t peers = has_peers ? 1 : 0;
  const bool clients_matter = draft.focus == Focus::groups || draft.focus == Focus::znodes;
  std::string from = context.server;
  std::string to = choices.weighted<std::string>("other end", {{"all.nodes", 3},
                                                               {"all.servers", 7 * peers},
                                                               {"all.brokers", draft.brokers > 1 ? 3 : 0},
                                                               {"all.controllers", draft.controllers > 0 ? 3 : 0},
                                                               {"all.zookeepers", draft.ensemble > 0 ? 3 * peers : 0},
                                                               {choices.weighted("other role", draft.servers), 4 * peers},
                                                               {"all.clients", 1},
                                                               {some_client(context), clients_matter ? 7 : 1}});
  // A set that contains the other end has no links to it.
  if (from == to) to = "any.server";
  if (choices.percent("reversed", 50)) std::swap(from, to);
  return Table{}.word("from", from).word("to", to);
}

Table on_links_for(const ActionContext& context) {
  Table parameters = on_links(context).time("for", context.lasts);
  if (context.choices.percent("one way", 30)) parameters.flag("one_way", true);
  return parameters;
}

Table partition_parameters(const ActionContext& context) {
  Table parameters = on_links_for(context);
  if (context.choices.percent("refuse", 25)) parameters.word("mode", "refuse");
  return parameters;
}

Table latency_parameters(const ActionContext& context) {
  const Duration add = context.draft.timer(context.choices, "add", 3, 120);
  return on_links_for(context)
      .time("for", context.lasts * 3)
      .time("add", add)
      .time("jitter", add * context.choices.between("jitter", 0, 1));
}

Table loss_parameters(const ActionContext& context) {
  return on_links_for(context).percent("rate", context.choices.scaled("rate", 2, 50));
}

Table flapping_parameters(const ActionContext& context) {
  Table parameters = on_links_for(context).time("for", context.lasts * 3);
  for (const std::string_view key : {"up", "down"}) parameters.time(key, context.draft.timer(context.choices, key, 10, 150));
  return parameters;
}

Table power_cut_parameters(const ActionContext& context) {
  Table parameters = on_server_for(context);
  const std::int64_t mostly = context.choices.between("mostly", 0, 3);
  if (mostly < 2) parameters.number("kept", 0).number("torn", 0);
  if (mostly == 2) parameters.number("torn", 8);
  return parameters;
}

Table slowed_by_factor(const ActionContext& context) {
  return on_server(context).time("for", context.lasts * 2).number("factor", context.choices.scaled("factor", 5, 500));
}

Table bandwidth_parameters(const ActionContext& context) {
  return on_server_for(context).number("limit", context.choices.scaled("limit", 2048, 1 << 18));
}

Table disk_limit_parameters(const ActionContext& context) {
  return on_server_for(context).number("iops", context.choices.scaled("iops", 2, 200));
}

Table disk_error_parameters(const ActionContext& context) {
  const Choices& choices = context.choices;
  Table parameters =
      on_server(context).word("op", choices.one_of("op", {"write", "write", "sync", "name", "read", "truncate", "open"}));
  return parameters.number("one_in", choices.scaled("one in", 1, 6)).number("times", choices.between("times", 1, 3));
}

Table failed_sync_parameters(const ActionContext& context) {
  return on_server(context).number("syncs", context.choices.between("syncs", 1, 3));
}

Table wipe_parameters(const ActionContext& context) { return Table{}.word("node", "any.broker").time("for", context.lasts); }

Table page_cache_parameters(const ActionContext& context) {
  return on_server(context).number("bytes", context.choices.scaled("bytes", 64 << 10, 1 << 20));
}

Table drift_parameters(const ActionContext& context) {
  return on_node_for(context).time("for", context.lasts * 4).number("ppm", context.choices.between("ppm", -100'000, 100'000));
}

Table jump_parameters(const ActionContext& context) {
  // Records more than an hour in a broker's future are rejected.
  const Duration size = context.choices.scaled("size", std::chrono::milliseconds{10}, std::chrono::minutes{2});
  return on_server(context).time("by", context.choices.percent("backwards", 35) ? -size : size);
}

Table storm_parameters(const ActionContext& context) {
  return Table{}.number("rounds", context.choices.between("rounds", 1, 3));
}

Table with_rate(const ActionContext& context, std::int64_t low, std::int64_t high) {
  return on_node_for(context).time("for", context.lasts * 3).percent("rate", context.choices.scaled("rate", low, high));
}

Table delay_parameters(const ActionContext& context) {
  return with_rate(context, 1, 30).time("max", context.draft.timer(context.choices, "max", 2, 300));
}

Table disk_delay_parameters(const ActionContext& context) { return delay_parameters(context).word("node", context.server); }

Table stall_parameters(const ActionContext& context) { return with_rate(context, 1, 20).time("for", context.lasts); }

Table short_io_parameters(const ActionContext& context) { return with_rate(context, 20, 80); }

Table swizzle_parameters(const ActionContext& context) {
  return Table{}.word("node", context.choices.one_of("nodes", {"all.servers", "all.nodes"})).time("for", context.lasts * 2);
}

Table descriptor_parameters(const ActionContext& context) {
  return on_server_for(context).number("spare", context.choices.between("spare", 0, 8));
}

Table dns_parameters(const ActionContext& context) {
  return on_node_for(context).time("for", context.lasts * 3).time("max", context.draft.timer(context.choices, "max", 10, 300));
}

constexpr auto common_action_rows = std::to_array<Action>({
    {"crash", always<22>, on_server_for},
    {"power_cut", by_focus<Focus::groups, 10, 24>, power_cut_parameters},
    {"restart", always<14>, on_server_for},
    {"pause", always<20>, on_node_for},
    {"slow_cpu", always<3>, slowed_by_factor},
    {"wipe", wipe_weight, wipe_parameters},
    {"partition", by_focus<Focus::storage, 8, 34>, partition_parameters},
    {"clog", always<14>, on_links_for},
    {"latency", always<8>, latency_parameters},
    {"loss", always<2>, loss_parameters},
    {"flapping", always<3>, flapping_parameters},
    {"reset", always<7>, on_links},
    {"forget", always<2>, on_links},
    {"bandwidth", always<2>, bandwidth_parameters},
    {"swizzle", always<6>, swizzle_parameters},
    {"connection_delay", always<12>, delay_parameters},
    {"connection_stall", always<5>, stall_parameters},
    {"dns", always<2>, dns_parameters},
    {"fiber_delay", always<12>, delay_parameters},
    {"short_io", always<2>, short_io_parameters},
    {"fd_limit", always<2>, descriptor_parameters},
    {"disk_delay", always<7>, disk_delay_parameters},
    {"disk_hang", always<2>, on_server_for},
    {"disk_stall", always<12>, on_server_for},
    {"disk_slow", always<4>, slowed_by_factor},
    {"disk_limit", always<1>, disk_limit_parameters},
    {"disk_eio", disk_error_weight, disk_error_parameters},
    {"disk_fail_sync", by_focus<Focus::storage, 14, 5>, failed_sync_parameters},
    {"disk_full", by_focus<Focus::storage, 6, 2>, on_server_for},
    {"page_cache", with_brokers<1>, page_cache_parameters},
    {"drop_cache", by_focus<Focus::storage, 5, 1>, on_server},
    {"clock_drift", always<1>, drift_parameters},
    {"clock_jump", by_focus<Focus::groups, 5, 2>, jump_parameters},
    {"reconnect_storm", always<2>, storm_parameters},
    {"zombie_producer", by_focus<Focus::groups, 8, 2>, on_client_for},
    {"kill_client", by_focus<Focus::groups, 26, 5>, on_client_for},
});

}  // namespace

std::span<const Action> common_actions() { return common_action_rows; }

}  // namespace squall::generator

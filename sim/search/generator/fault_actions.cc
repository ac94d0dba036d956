#include <algorithm>
#include <array>
#include <utility>

#include "sim/scenario/language/vocabulary.h"
#include "sim/search/generator/faults.h"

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

std::string some_client(const ActionContext& context) { return context.choices.weighted("client", context.draft.clients); }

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

Table sample_targets(const scenarios::FaultInfo& fault, const ActionContext& context) {
  for (const scenarios::ParameterInfo& parameter : fault.parameters) {
    if (parameter.name == "from") return on_links(context);
    if (parameter.name != "node") continue;
    const bool needs_client = parameter.kind == scenarios::ParameterKind::client;
    if (needs_client && parameter.fallback == "all.clients") break;
    const bool takes_client = parameter.generated == scenarios::Generated::any_node &&
                              context.choices.percent("on client", context.draft.focus == Focus::groups ? 45 : 8);
    return Table{}.word("node", needs_client || takes_client ? some_client(context) : context.server);
  }
  return {};
}

void sample_parameter(const scenarios::ParameterInfo& parameter, const ActionContext& context, Table& into) {
  using enum scenarios::Generated;
  const Choices& choices = context.choices;
  const std::string_view name = parameter.name;
  const scenarios::Generated how = parameter.generated;
  if (name == "for" || how == lengths) into.time(name, context.lasts * (how == lengths ? parameter.low : 1));
  if (name == "one_way" && choices.percent("one way", 30)) into.flag(name, true);
  if (how == timer) into.time(name, context.draft.timer(choices, name, parameter.low, parameter.high));
  if (how == any_word) into.word(name, choices.one_of(name, parameter.type.words));
  if (how != uniform && how != scaled) return;
  const std::int64_t number = how == uniform ? choices.between(name, parameter.low, parameter.high)
                                             : choices.scaled(name, parameter.low, parameter.high);
  parameter.type.unit == scenarios::Unit::probability ? into.percent(name, number) : into.number(name, number);
}

void adjust_partition(const ActionContext& context, Table& parameters) {
  if (context.choices.percent("refuse", 25)) parameters.word("mode", "refuse");
}

void adjust_latency(const ActionContext& context, Table& parameters) {
  parameters.time("jitter", {});
  if (context.choices.between("jitter", 0, 1) == 1) parameters.raw("jitter", parameters.find("add")->scalar);
}

void adjust_power_cut(const ActionContext& context, Table& parameters) {
  const std::int64_t mostly = context.choices.between("mostly", 0, 3);
  if (mostly < 2) parameters.number("kept", 0).number("torn", 0);
  if (mostly == 2) parameters.number("torn", 8).number("dropped", context.choices.between("dropped", 0, 2));
}

void adjust_disk_eio(const ActionContext& context, Table& parameters) {
  const Choices& choices = context.choices;
  parameters.word("op", choices.one_of("op", {"write", "write", "sync", "name", "read", "truncate", "open"}));
  parameters.number("one_in", choices.scaled("one in", 1, 6)).number("times", choices.between("times", 1, 3));
}

void adjust_wipe(const ActionContext& /*context*/, Table& parameters) { parameters.word("node", "any.broker"); }

void adjust_clock_jump(const ActionContext& context, Table& parameters) {
  // Records more than an hour in a broker's future are rejected.
  const Duration size = context.choices.scaled("size", std::chrono::milliseconds{10}, std::chrono::minutes{2});
  parameters.time("by", context.choices.percent("backwards", 35) ? -size : size);
}

void adjust_swizzle(const ActionContext& context, Table& parameters) {
  parameters.word("node", context.choices.one_of("nodes", {"all.servers", "all.nodes"}));
}

void adjust_reconnect_storm(const ActionContext& context, Table& parameters) {
  if (context.choices.percent("few clients", 25)) parameters.word("node", some_client(context));
}

void adjust_disk_limit(const ActionContext& context, Table& parameters) {
  if (context.choices.percent("by bytes", 50))
    parameters.number("iops", 0).number("limit", context.choices.scaled("limit", 16 << 10, 1 << 20));
}

// The disk then fills up in the middle of some write.
void adjust_disk_capacity(const ActionContext& context, Table& parameters) {
  parameters.number("bytes", context.choices.scaled("bytes", 8 << 10, 256 << 10));
}

// An API that the scenario's clients use.
std::string_view sample_client_api(const ActionContext& context) {
  const Choices& choices = context.choices;
  if (context.draft.has_transactions && choices.percent("of transactions", 60))
    return choices.one_of("api",
                          {"InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "EndTxn"});
  if (context.draft.config.has("offsets.topic.num.partitions") && choices.percent("of groups", 70))
    return choices.one_of("api",
                          {"JoinGroup", "SyncGroup", "Heartbeat", "ConsumerGroupHeartbeat", "OffsetCommit", "OffsetFetch"});
  return choices.one_of("api", {"Produce", "Produce", "Produce", "Fetch", "any"});
}

// The client repeats a request that the broker has applied, or later requests overtake one that it has not.
void adjust_request_fault(const ActionContext& context, Table& parameters) {
  const Choices& choices = context.choices;
  parameters.word("from", "all.clients").word("to", choices.one_of("to", {"all.brokers", "all.brokers", "any.broker"}));
  parameters.word("api", sample_client_api(context)).time("for", 3 * context.lasts);
  parameters.number("nth", choices.scaled("nth", 1, 4)).number("count", choices.scaled("count", 0, 6));
}

void adjust_request_error(const ActionContext& context, Table& parameters) {
  adjust_request_fault(context, parameters);
  // The clients that test the API would report the injected error.
  parameters.word("from", some_client(context));
  if (!context.choices.percent("named error", 30)) return;
  parameters.word("api", "Produce")
      .word("error", context.choices.one_of("error", {"NOT_ENOUGH_REPLICAS", "REQUEST_TIMED_OUT", "KAFKA_STORAGE_ERROR"}));
}

void adjust_response_delay(const ActionContext& context, Table& parameters) {
  adjust_request_fault(context, parameters.time("by", context.lasts));
}

void adjust_response_drop(const ActionContext& context, Table& parameters) {
  adjust_request_fault(context, parameters);
  if (context.choices.percent("silent", 40)) parameters.time("close_after", context.lasts);
}

constexpr auto common_action_rows = std::to_array<Action>({
    {"crash", always<22>},
    {"power_cut", by_focus<Focus::groups, 10, 24>, adjust_power_cut},
    {"restart", always<14>},
    {"pause", always<20>},
    {"slow_cpu", always<3>},
    {"wipe", wipe_weight, adjust_wipe},
    {"partition", by_focus<Focus::storage, 8, 34>, adjust_partition},
    {"clog", always<14>},
    {"latency", always<8>, adjust_latency},
    {"loss", always<2>},
    {"flapping", always<3>},
    {"reset", always<7>},
    {"forget", always<2>},
    {"bandwidth", always<2>},
    {"swizzle", always<6>, adjust_swizzle},
    {"connection_delay", always<12>},
    {"connection_stall", always<5>},
    {"dns", always<2>},
    {"fiber_delay", always<12>},
    {"short_io", always<2>},
    {"fd_limit", always<2>},
    {"disk_delay", always<7>},
    {"disk_hang", always<2>},
    {"disk_stall", always<12>},
    {"disk_slow", always<4>},
    {"disk_limit", always<1>, adjust_disk_limit},
    {"disk_eio", disk_error_weight, adjust_disk_eio},
    {"disk_fail_sync", by_focus<Focus::storage, 14, 5>},
    {"disk_full", by_focus<Focus::storage, 6, 2>},
    {"disk_capacity", by_focus<Focus::storage, 4, 1>, adjust_disk_capacity},
    {"request_error", with_brokers<4>, adjust_request_error},
    {"response_delay", with_brokers<3>, adjust_response_delay},
    {"response_drop", with_brokers<9>, adjust_response_drop},
    {"page_cache", with_brokers<1>},
    {"drop_cache", by_focus<Focus::storage, 5, 1>},
    {"clock_drift", always<1>},
    {"clock_jump", by_focus<Focus::groups, 5, 2>, adjust_clock_jump},
    {"reconnect_storm", always<2>, adjust_reconnect_storm},
    {"zombie_producer", by_focus<Focus::groups, 8, 2>},
    {"kill_client", by_focus<Focus::groups, 26, 5>},
});

}  // namespace

std::span<const Action> common_actions() {
  static const std::vector<Action> all = [] {
    std::vector<Action> list{common_action_rows.begin(), common_action_rows.end()};
    const auto has_range = [](const scenarios::ParameterInfo& one) { return one.generated != scenarios::Generated::never; };
    for (const scenarios::FaultInfo& fault : scenarios::all_faults()) {
      if (scenarios::is_store_fault(fault.kind) || std::ranges::count(list, fault.name, &Action::name) > 0) continue;
      if (std::ranges::any_of(fault.parameters, has_range)) list.push_back({fault.name, always<2>});
    }
    return list;
  }();
  return all;
}

Table Action::parameters(const ActionContext& context) const {
  const scenarios::FaultInfo& fault = *scenarios::fault_named(name);
  Table table = sample_targets(fault, context);
  // Reserves the position after the targets.
  if (!table.empty() && std::ranges::count(fault.parameters, "for", &scenarios::ParameterInfo::name) > 0) table.time("for", {});
  for (const scenarios::ParameterInfo& parameter : fault.parameters) sample_parameter(parameter, context, table);
  if (adjust != nullptr) adjust(context, table);
  return table;
}

}  // namespace squall::generator

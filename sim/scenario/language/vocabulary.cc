#include "sim/scenario/language/vocabulary.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "core/base/assert.h"
#include "core/protocol/api.h"
#include "sim/scenario/language/api_errors.h"
#include "sim/scenario/language/client_apis.h"
#include "sim/scenario/language/fault_rows.h"
#include "sim/scenario/language/feature_keys.h"
#include "sim/scenario/language/hold_words.h"

namespace squall::scenarios {
namespace schema::fault_rows {
namespace {

ParameterInfo process() { return server("any.broker", "target server or application"); }
ParameterInfo one_way() { return value("one_way", flag(), "false", "affect only traffic from `from` to `to`"); }
ParameterInfo slowdown() { return value("factor", {Unit::factor, factor_one, 10'000 * factor_one}, "10x", "slowdown factor"); }
ParameterInfo longest_delay(Text fallback) {
  return value("max", duration(), fallback, "longest delay; delays range from 1/64 of it");
}
ParameterInfo threads() {
  return value("threads", any_text(), "*", "only for programs: a shell pattern for the names of the affected threads");
}
ParameterInfo copy_throttle() {
  return value("throttle", bytes_per_second(), "0", "replication throttle per broker, in bytes per second; 0: none");
}

ValueType delayed_apis() {
  ValueType type = one_of(client_api_names);
  type.words.emplace_back("WriteTxnMarkers");
  return type;
}

ValueType held_apis() {
  ValueType type = words({"any", metadata_fetch_word});
  for (const protocol::ApiInfo& api : protocol::all_apis()) type.words.push_back(api.name);
  return type;
}

ParameterInfo client_id() {
  return value("client_id", any_text(), "*", "the `client.id` of the requests; `*` matches any characters");
}

std::vector<ParameterInfo> on_nth_request(ParameterInfo effect) {
  return {target("from", ParameterKind::client, "all.clients", "the clients that send the requests"),
          target("to", ParameterKind::broker, "all.brokers", "the brokers that receive them"),
          client_id(),
          value("api", one_of(client_api_names), "Produce", "a client API such as Fetch or OffsetCommit, or any"),
          value("nth", count(1), "1", "the first affected request, counting the matching ones from the injection"),
          value("count", count(), "1", "number of affected requests; 0: all from the nth on"),
          std::move(effect),
          value("for", duration(), "0s", "time limit of the fault and its delays; 0s: none")};
}

// "any", and each word that `word_of` returns for a row.
ValueType api_error_words(Text (*word_of)(const ApiError&)) {
  ValueType type = words({"any"});
  for (const ApiError& row : all_api_errors()) {
    if (std::ranges::count(type.words, word_of(row)) == 0) type.words.push_back(word_of(row));
  }
  return type;
}

std::vector<ParameterInfo> kafka_error_parameters() {
  std::vector<ParameterInfo> all =
      on_nth_request(value("error", api_error_words([](const ApiError& row) { return protocol::to_string(row.code); }), "any",
                           "Kafka's name of the error; any: a random one of the API"));
  std::ranges::find(all, "api", &ParameterInfo::name)->type =
      api_error_words([](const ApiError& row) { return protocol::to_string(row.api); });
  all.push_back(value("effect", api_error_words([](const ApiError& row) { return row.effect_word(); }), "any",
                      "such as rejected or applied; any: a random one that the error can have"));
  all.push_back(value("partitions", words({"all", "one"}), "all",
                      "the partitions of a request that get a per-partition error: all or one"));
  return all;
}

void add_process_and_network_faults(Faults& faults) {
  faults.add(FaultKind::pause, "pause", Harm::none, {on_programs, on_hosted_servers, on_real_servers},
             "the node freezes, as in a long GC pause; its sockets keep accepting bytes", {node().fuzz(any_node), lasts("1s")});
  faults.add(FaultKind::crash, "crash", Harm::none,
             {stops_process, instantaneous, keeps_packets, on_programs, on_hosted_servers, on_real_servers},
             "the process is killed and restarted; the page cache survives", {process(), down("1s")});
  faults.add(FaultKind::power_cut, "power_cut", Harm::unsynced, {stops_process, instantaneous, on_hosted_servers},
             "power is lost: unsynced writes and directory entries are kept, dropped or torn",
             {server(), down("1s"), value("kept", count(), "1", "weight of unsynced changes that survive"),
              value("dropped", count(), "1", "weight of unsynced changes that are lost"),
              value("torn", count(), "1", "weight of torn writes, of which only some sectors survive")});
  faults.add(FaultKind::restart, "restart", Harm::none,
             {stops_process, instantaneous, keeps_packets, on_programs, needs_no_injector},
             "the process restarts after a controlled shutdown", {process(), down("1s")});
  faults.add(FaultKind::slow_cpu, "slow_cpu", Harm::none,
             {keeps_packets, limits_speed, slows_process, on_programs, on_hosted_servers}, "all CPU work takes longer",
             {node(), slowdown().fuzz(scaled, 5, 500), threads(), lasts("2s").fuzz(lengths, 2)});
  faults.add(FaultKind::partition, "partition", Harm::none, {on_hosted_servers, on_real_servers},
             "no traffic passes between two sets of nodes",
             {from(), to(), one_way(),
              value("mode", words({"black_hole", "refuse"}), "black_hole",
                    "black_hole drops traffic silently; refuse rejects connections"),
              lasts("2s")});
  faults.add(FaultKind::latency, "latency", Harm::none, {keeps_packets, limits_speed, on_hosted_servers}, "packets are delayed",
             {from(), to(), one_way(), value("add", duration(), "50ms", "extra latency in each direction").fuzz(timer, 3, 120),
              value("jitter", duration(), "0s", "maximum random extra latency"), lasts("2s").fuzz(lengths, 3)});
  faults.add(
      FaultKind::loss, "loss", Harm::none, {limits_speed, on_hosted_servers}, "packets are lost and retransmitted",
      {from(), to(), one_way(), value("rate", probability(), "5%", "share of packets lost").fuzz(scaled, 2, 50), lasts("2s")});
  faults.add(FaultKind::reset, "reset", Harm::none, {instantaneous, keeps_packets, on_hosted_servers},
             "all connections between two nodes are reset", {from(), to()});
  faults.add(FaultKind::idle_close, "idle_close", Harm::none, {instantaneous, keeps_packets, on_hosted_servers},
             "brokers close idle connections without a reset, as after connections.max.idle.ms",
             {target("from", ParameterKind::client, "all.clients", "the clients"),
              target("to", ParameterKind::broker, "all.brokers", "the brokers"),
              value("idle", duration(), "10ms", "minimum time since a connection's last response")});
  faults.add(FaultKind::forget, "forget", Harm::none, {on_hosted_servers},
             "existing connections go silent until the heal, as if a firewall lost its state; new ones work", {from(), to()});
  faults.add(FaultKind::clog, "clog", Harm::none, {on_hosted_servers},
             "bytes between two nodes are held, then delivered together", {from(), to(), one_way(), lasts("1s")});
  faults.add(FaultKind::bandwidth, "bandwidth", Harm::none, {limits_speed, on_connections, on_hosted_servers},
             "the node's network bandwidth is limited",
             {node(), value("limit", bytes_per_second(), "1MB", "bytes per second").fuzz(scaled, 2048, 1 << 18), lasts("2s")});
  faults.add(FaultKind::flapping, "flapping", Harm::none, {on_hosted_servers}, "the link repeatedly goes down and up",
             {from(), to(), one_way(), value("up", duration(1ms), "200ms", "time up per cycle").fuzz(timer, 10, 150),
              value("down", duration(1ms), "200ms", "time down per cycle").fuzz(timer, 10, 150), lasts("3s").fuzz(lengths, 3)});
}

void add_disk_faults(Faults& faults) {
  faults.add(FaultKind::disk_stall, "disk_stall", Harm::none, {keeps_packets, on_disk, slows_disk, on_hosted_servers},
             "all disk requests block", {server(), lasts("1s")});
  faults.add(FaultKind::disk_slow, "disk_slow", Harm::none,
             {keeps_packets, limits_speed, on_disk, slows_disk, on_hosted_servers}, "every disk request takes longer",
             {server(), slowdown().fuzz(scaled, 5, 500), lasts("2s").fuzz(lengths, 2)});
  faults.add(FaultKind::disk_limit, "disk_limit", Harm::none,
             {keeps_packets, limits_speed, on_disk, slows_disk, on_hosted_servers},
             "the disk's IOPS and throughput are limited",
             {server(), value("iops", count(), "0", "requests per second; 0: the profile's limit").fuzz(scaled, 2, 200),
              value("limit", bytes_per_second(), "0", "bytes per second; 0: the profile's limit"), lasts("2s")});
  faults.add(
      FaultKind::disk_eio, "disk_eio", Harm::unsynced, {on_disk, fails_disk, fails_syncs, on_hosted_servers},
      "disk requests fail with EIO",
      {server(), value("one_in", count(), "1", "one in this many requests fails"),
       value("times", count(), "1", "number of failures"),
       value("op", words({"read", "write", "sync", "name", "truncate", "open"}), "write",
             "failing operation: read, write, sync, truncate, name (create, rename, delete) or open (also list and lock)")});
  faults.add(FaultKind::disk_full, "disk_full", Harm::none, {on_disk, fails_disk, on_hosted_servers},
             "writes that need space fail with ENOSPC", {server(), lasts("2s")});
  faults.add(FaultKind::disk_fail_sync, "disk_fail_sync", Harm::unsynced, {on_disk, fails_disk, fails_syncs, on_hosted_servers},
             "fsync fails; the data survives only in the page cache",
             {server(), value("syncs", count(), "1", "number of failing syncs").fuzz(uniform, 1, 3)});
  faults.add(FaultKind::disk_capacity, "disk_capacity", Harm::none, {on_disk, fails_disk, on_hosted_servers},
             "the disk is resized", {server(), value("bytes", bytes(), "", "new size")});
  faults.add(
      FaultKind::bit_rot, "bit_rot", Harm::stored, {on_disk, fails_disk, on_hosted_servers}, "stored bits flip",
      {server(), value("flips", count(1, 1'000'000), "1", "number of flipped bits"),
       value("file", words({"any", "segment", "metadata_log", "metadata_snapshot"}), "any",
             "any, segment (of a partition), metadata_log or metadata_snapshot"),
       value(
           "field", words({"any", "records", "offset", "length", "epoch", "magic"}), "any",
           "part of the batch, unless `file` is any: any, records (all that the CRC covers), offset, length, epoch or magic")});
  faults.add(FaultKind::misdirected_write, "misdirected_write", Harm::stored, {on_disk, fails_disk},
             "writes land at the wrong position in the file", {server(), value("writes", count(), "1", "number of writes")});
  faults.add(FaultKind::phantom_write, "phantom_write", Harm::stored, {on_disk, fails_disk},
             "writes report success but are not stored", {server(), value("writes", count(), "1", "number of writes")});
  faults.add(
      FaultKind::wipe, "wipe", Harm::stored, {stops_process, instantaneous, on_programs, on_hosted_servers, on_real_servers},
      "the node loses power and restarts with empty disks; an application loses its scratch folder", {process(), down("1s")});
  faults.add(FaultKind::lose_broker, "lose_broker", Harm::stored,
             {stops_process, instantaneous, on_hosted_servers, on_real_servers},
             "a broker or controller is lost for good, with its disks; the heal does not bring it back",
             {server("any.broker", "the brokers or controllers to lose")});
  faults.add(FaultKind::page_cache, "page_cache", Harm::none, {instantaneous, keeps_packets, on_hosted_servers},
             "the page cache is resized", {server(), value("bytes", bytes(), "", "new size").fuzz(scaled, 64 << 10, 1 << 20)});
  faults.add(FaultKind::drop_cache, "drop_cache", Harm::none, {instantaneous, keeps_packets, on_hosted_servers},
             "clean pages are evicted from the page cache", {server()});
}

void add_clock_and_client_faults(Faults& faults) {
  faults.add(FaultKind::clock_drift, "clock_drift", Harm::none, {keeps_packets, on_hosted_servers},
             "the node's clocks run too fast or too slow",
             {node().fuzz(any_node),
              value("ppm", limited(count(-999'999), "1000000000"), "", "drift in parts per million; negative is slower")
                  .fuzz(uniform, -100'000, 100'000),
              lasts("10s").fuzz(lengths, 4)});
  faults.add(FaultKind::clock_jump, "clock_jump", Harm::none, {keeps_packets, on_programs, on_hosted_servers},
             "the wall clock jumps", {node(), value("by", signed_duration(), "", "size of the step; may be negative")});
  faults.add(FaultKind::reconnect_storm, "reconnect_storm", Harm::none,
             {instantaneous, keeps_packets, on_connections, on_hosted_servers},
             "clients drop all connections and reconnect simultaneously",
             {clients("all.clients", "target clients"),
              value("rounds", count(1, 1'000), "1", "number of reconnects, 100 ms apart").fuzz(uniform, 1, 3)});
  faults.add(FaultKind::zombie_producer, "zombie_producer", Harm::none, {on_programs, on_hosted_servers, on_real_servers},
             "a client freezes with requests in flight, and wakes after its timeouts have expired", {clients(), lasts("3s")});
  faults.add(FaultKind::kill_client, "kill_client", Harm::none,
             {stops_process, instantaneous, keeps_packets, on_programs, on_hosted_servers, on_real_servers},
             "a client is killed with requests in flight, and restarted", {clients(), down("1s")});
}

void add_fine_grained_faults(Faults& faults) {
  faults.add(FaultKind::fiber_delay, "fiber_delay", Harm::none, {slows_process, on_programs, on_hosted_servers},
             "single fibers or threads run late while the rest of the node continues; fibers also wake spuriously",
             {node().fuzz(any_node), share("2%", "share of wake-ups and I/O calls that are delayed").fuzz(scaled, 1, 30),
              longest_delay("1s").fuzz(timer, 2, 300), threads(), lasts("3s").fuzz(lengths, 3)});
  faults.add(FaultKind::connection_delay, "connection_delay", Harm::none, {on_connections, on_hosted_servers},
             "single connections of the node are delayed in one direction, possibly in the middle of a frame",
             {node().fuzz(any_node), share("5%", "share of writes that are delayed, in either direction").fuzz(scaled, 1, 30),
              longest_delay("2s").fuzz(timer, 2, 300), lasts("3s").fuzz(lengths, 3)});
  faults.add(
      FaultKind::connection_stall, "connection_stall", Harm::none, {on_connections, on_hosted_servers},
      "single connections of the node stop in one direction: a sender stops in the middle of a frame, or a receiver "
      "stops reading",
      {node().fuzz(any_node), share("2%", "share of writes that stall, in either direction").fuzz(scaled, 1, 20), lasts("2s")});
  faults.add(
      FaultKind::request_delay, "request_delay", Harm::none, {on_connections, on_hosted_servers},
      "single requests are held in the network with the rest of their connection, and arrive even if the sender has closed it",
      {node("any.node", "the nodes that send the requests"),
       value("api", delayed_apis(), "any",
             "a client API such as Fetch, or WriteTxnMarkers; any: Produce, InitProducerId, AddPartitionsToTxn, "
             "AddOffsetsToTxn, TxnOffsetCommit, EndTxn and WriteTxnMarkers"),
       share("20%", "share of those requests that are delayed"),
       value("by", signed_duration(), "6s", "the delay; choose more than the sender's request timeout"), lasts("10s")});
  faults.add(FaultKind::swizzle, "swizzle", Harm::none, {on_connections, on_hosted_servers},
             "a random subset of nodes is clogged one by one, then unclogged in random order",
             {node("all.servers", "the nodes from which the subset is sampled"), lasts("3s").fuzz(lengths, 2)});
  faults.add(FaultKind::dns, "dns", Harm::none, {}, "the node's name look-ups are slow, fail or return a dead address",
             {node().fuzz(any_node),
              value("mode", words({"slow", "fail", "dead_address"}), "choice(slow, fail, dead_address)",
                    "slow; fail; or dead_address, where the first of two addresses does not respond"),
              longest_delay("5s").fuzz(timer, 10, 300), lasts("5s").fuzz(lengths, 3)});
  faults.add(FaultKind::disk_delay, "disk_delay", Harm::none, {limits_speed, slows_disk, on_hosted_servers},
             "single disk calls take long and complete out of order; a delayed write can freeze the node",
             {server(), share("10%", "share of disk calls that are delayed").fuzz(scaled, 1, 30),
              longest_delay("1s").fuzz(timer, 2, 300), lasts("3s").fuzz(lengths, 3)});
  faults.add(
      FaultKind::disk_hang, "disk_hang", Harm::none, {on_disk, slows_disk, on_hosted_servers},
      "like disk_stall, but writes to the page cache block too, and the first one freezes a node that has only one directory",
      {server(), lasts("1s")});
  faults.add(FaultKind::short_io, "short_io", Harm::none, {},
             "reads and writes of files and sockets transfer only part of the bytes",
             {node().fuzz(any_node), share("50%", "share of reads and writes that are short").fuzz(scaled, 20, 80),
              lasts("3s").fuzz(lengths, 3)});
  faults.add(
      FaultKind::fd_limit, "fd_limit", Harm::none, {fails_disk, fails_syncs},
      "open and connect fail with EMFILE at the descriptor limit; accept fails before it is reached",
      {node(), value("spare", count(), "0", "descriptors allowed in addition to those that are open").fuzz(uniform, 0, 8),
       lasts("2s")});
  faults.add(FaultKind::lose_file, "lose_file", Harm::stored, {on_disk, fails_disk, on_hosted_servers},
             "a random file is deleted; a process that has it open can still use it",
             {server(), value("file", words({"segment", "partition", "metadata_log", "metadata_snapshot"}), "segment",
                              "segment, partition (its whole directory), metadata_log (one segment) or metadata_snapshot")});
}

void add_request_faults(Faults& faults) {
  faults.add(FaultKind::request_error, "request_error", Harm::none, {on_requests, on_hosted_servers},
             "the nth request of an API is not applied and gets an error",
             on_nth_request(
                 value("error", one_of(injectable_error_names()), retriable_error_word,
                       "Kafka's name of the error, such as NOT_ENOUGH_REPLICAS; retriable: the API's usual transient error")));
  faults.add(FaultKind::kafka_error, "kafka_error", Harm::none, {on_requests, on_hosted_servers},
             "a real client gets an error from `squall list errors`, with its effect; only requests that can get it count",
             kafka_error_parameters());
  faults.add(FaultKind::response_delay, "response_delay", Harm::none, {on_requests, on_hosted_servers},
             "the nth request of an API is applied, and its response is delayed with the rest of its connection",
             on_nth_request(value("by", duration(), "1s", "the delay")));
  faults.add(
      FaultKind::response_drop, "response_drop", Harm::none, {on_requests, on_hosted_servers},
      "the nth request of an API is applied, and its connection is closed without a response",
      on_nth_request(value("close_after", duration(), "0s", "how long the connection is silent before the broker closes it")));
  faults.add(
      FaultKind::message_hold, "message_hold", Harm::none, {on_requests, on_hosted_servers},
      "one request or response is held in the network with the rest of its connection, until a related state change",
      {target("from", ParameterKind::node, "all.nodes", "the clients or servers that send the request"),
       target("to", ParameterKind::broker, "all.servers", "the servers that receive it"), client_id(),
       value("api", held_apis(), "Produce", "a Kafka API such as AlterPartition, MetadataFetch (of the metadata log), or any"),
       value("message", words({"request", "response"}), "request", "request or response"),
       value("nth", count(1), "1", "the held message, counting the matching ones from the injection"),
       value("until", one_of(hold_until_words), "related",
             "the change: related (by the API), leader, isr, registration, fencing, quorum_epoch, controller, transaction, "
             "group or coordinator"),
       value("changes", count(1), "1", "number of such changes to wait for"),
       value("lag", duration(), "0s", "time from the last change to the release"),
       value("for", duration(), "10s", "time limit, from the injection; 0s: none")});
}

void add_operator_faults(Faults& faults) {
  faults.add(FaultKind::add_broker, "add_broker", Harm::none, {operator_step},
             "an operator starts a new, empty broker with the next free id",
             {own_syntax("rack", "its rack (default: the next in turn)")});
  faults.add(FaultKind::remove_broker, "remove_broker", Harm::none, {operator_step},
             "an operator moves a broker's replicas away, then stops and unregisters it",
             {server("any.broker", "the brokers to remove"), copy_throttle()});
  faults.add(FaultKind::replace_broker, "replace_broker", Harm::none, {operator_step},
             "an operator starts an empty machine with the id and address of a lost broker or controller",
             {server("lost.brokers", "the lost servers to replace")});
  faults.add(
      FaultKind::reassign, "reassign", Harm::none, {operator_step}, "an operator moves partitions to other brokers",
      {own_syntax("partition", "a partition (orders/0), a topic, or an array of these"),
       own_syntax("to", "the new replicas as broker ids, preferred leader first; their number is the new replication factor"),
       copy_throttle()});
  faults.add(FaultKind::alter_config, "alter_config", Harm::none, {operator_step},
             "an operator changes settings of a topic, a broker or the cluster",
             {own_syntax("topic", "the topic to configure"),
              own_syntax("broker", "or the id of a broker; with neither, the cluster default"),
              own_syntax("config", "the settings to change")});
  faults.add(FaultKind::rolling_restart, "rolling_restart", Harm::none, {operator_step},
             "an operator restarts servers one by one",
             {server("all.brokers", "the servers to restart"), down("1s"),
              value("wait", words({"isr", "started", "none", "strimzi"}), "isr",
                    "when the next server stops: isr (the previous one serves and no partition is under-replicated), started "
                    "(its process has started), none (its process has exited) or strimzi (the order and the conditions of "
                    "Strimzi's operator)"),
              value("pause", duration(), "0s", "extra delay after that condition holds"),
              own_syntax("config", "server.properties settings to restart with (default: unchanged)"),
              own_syntax("program", "the server program to restart with, as in [cluster] (default: unchanged)"),
              value("finalize", any_text(), "none",
                    "a Kafka release, such as \"4.4\": after the last restart, the feature levels of server programs are "
                    "raised to its defaults")});
  faults.add(FaultKind::unregister_broker, "unregister_broker", Harm::none, {operator_step},
             "an operator unregisters a running KRaft broker by mistake, and the broker registers again",
             {server("any.broker", "the brokers to unregister")});
}

struct FaultTable {
  std::vector<FaultInfo> rows;
  std::vector<Text> names;
  std::array<std::uint8_t, 256> row_of_kind{};
};

FaultTable build_table() {
  FaultTable all;
  Faults faults{all.rows};
  add_process_and_network_faults(faults);
  add_disk_faults(faults);
  add_clock_and_client_faults(faults);
  add_fine_grained_faults(faults);
  add_request_faults(faults);
  add_operator_faults(faults);
  for (const FeatureKeys* feature : all_feature_keys()) {
    Faults of_feature{all.rows};
    if (feature->add_faults != nullptr) feature->add_faults(of_feature);
  }
  for (const FaultInfo& row : all.rows) {
    all.row_of_kind[std::to_underlying(row.kind)] = static_cast<std::uint8_t>(all.names.size());
    all.names.push_back(row.name);
  }
  return all;
}

const FaultTable& table() {
  static const FaultTable all = build_table();
  return all;
}

}  // namespace

void Faults::add(FaultKind kind, Text name, Harm harm, std::initializer_list<FaultTrait> traits, Text help,
                 std::vector<ParameterInfo> parameters, FaultInfo::StepReader read_step) {
  next_ = rows_.insert(next_, FaultInfo{kind, name, harm, traits, help, std::move(parameters), read_step}) + 1;
}

void Faults::list_after(FaultKind kind) {
  next_ = std::ranges::find(rows_, kind, &FaultInfo::kind);
  SQUALL_ASSERT(next_ != rows_.end(), "the earlier fault already has its row");
  ++next_;
}

}  // namespace schema::fault_rows

std::span<const FaultInfo> all_faults() { return schema::fault_rows::table().rows; }
std::span<const std::string_view> fault_names() { return schema::fault_rows::table().names; }

const FaultInfo& fault_info(FaultKind kind) {
  const FaultInfo& info = all_faults()[schema::fault_rows::table().row_of_kind[std::to_underlying(kind)]];
  SQUALL_ASSERT(info.kind == kind, "every kind of fault has a row");
  return info;
}

const FaultInfo* fault_named(std::string_view name) {
  const auto found = std::ranges::find(all_faults(), name, &FaultInfo::name);
  return found == all_faults().end() ? nullptr : &*found;
}

bool has_trait(FaultKind kind, FaultTrait trait) { return std::ranges::count(fault_info(kind).traits, trait) > 0; }

Value fallback_of(const ParameterInfo& parameter) {
  auto value = Value::parse(parameter.fallback, parameter.type.unit, parameter.type.words);
  SQUALL_ASSERT(value.has_value(), "the defaults in the table of faults are valid");
  return *std::move(value);
}

}  // namespace squall::scenarios

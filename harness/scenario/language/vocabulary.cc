#include "harness/scenario/language/vocabulary.h"

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "harness/scenario/language/client_apis.h"

namespace squall::scenarios {
namespace {

constexpr ParameterInfo broker{"node", ParameterKind::broker, Unit::word, "any.broker", "target server"};
constexpr ParameterInfo node{"node", ParameterKind::node, Unit::word, "any.broker", "target nodes"};
constexpr ParameterInfo client{"node", ParameterKind::client, Unit::word, "any.client", "target client"};
constexpr ParameterInfo from{"from", ParameterKind::node, Unit::word, "any.client", "nodes at one end of the links"};
constexpr ParameterInfo to{"to", ParameterKind::node, Unit::word, "any.broker", "nodes at the other end"};
constexpr ParameterInfo one_way{"one_way", ParameterKind::flag, Unit::word, "false", "affect only traffic from `from` to `to`"};

constexpr ParameterInfo lasts(std::string_view fallback) {
  return {"for", ParameterKind::value, Unit::duration, fallback, "duration of the fault"};
}
constexpr ParameterInfo down(std::string_view fallback) {
  return {"for", ParameterKind::value, Unit::duration, fallback, "downtime"};
}

constexpr std::array<std::string_view, 2> partition_modes{"black_hole", "refuse"};
constexpr std::array<std::string_view, 6> disk_operations{"read", "write", "sync", "name", "truncate", "open"};
constexpr std::array<std::string_view, 3> dns_modes{"slow", "fail", "dead_address"};

constexpr std::array pause{node, lasts("1s")};
constexpr std::array crash{broker, down("1s")};
constexpr ParameterInfo weight(std::string_view name, std::string_view fallback, std::string_view help) {
  return {name, ParameterKind::value, Unit::count, fallback, help};
}
constexpr std::array power_cut{broker, down("1s"), weight("kept", "1", "weight of unsynced changes that survive"),
                               weight("dropped", "1", "weight of unsynced changes that are lost"),
                               weight("torn", "1", "weight of torn writes, of which only some sectors survive")};
constexpr std::array slow_cpu{node, ParameterInfo{"factor", ParameterKind::value, Unit::factor, "10x", "slowdown factor"},
                              lasts("2s")};
constexpr std::array partition{from, to, one_way,
                               ParameterInfo{"mode", ParameterKind::value, Unit::word, "black_hole",
                                             "black_hole drops traffic silently; refuse rejects connections", partition_modes},
                               lasts("2s")};
constexpr std::array latency{
    from,
    to,
    one_way,
    ParameterInfo{"add", ParameterKind::value, Unit::duration, "50ms", "extra latency in each direction"},
    ParameterInfo{"jitter", ParameterKind::value, Unit::duration, "0s", "maximum random extra latency"},
    lasts("2s")};
constexpr std::array loss{from, to, one_way,
                          ParameterInfo{"rate", ParameterKind::value, Unit::probability, "5%", "share of packets lost"},
                          lasts("2s")};
constexpr std::array link{from, to};
constexpr std::array clog{from, to, one_way, lasts("1s")};
constexpr std::array bandwidth{node, ParameterInfo{"limit", ParameterKind::value, Unit::bytes, "1MB", "bytes per second"},
                               lasts("2s")};
constexpr std::array flapping{from,
                              to,
                              one_way,
                              ParameterInfo{"up", ParameterKind::value, Unit::duration, "200ms", "time up per cycle"},
                              ParameterInfo{"down", ParameterKind::value, Unit::duration, "200ms", "time down per cycle"},
                              lasts("3s")};
constexpr std::array disk_stall{broker, lasts("1s")};
constexpr std::array disk_slow{broker, ParameterInfo{"factor", ParameterKind::value, Unit::factor, "10x", "slowdown factor"},
                               lasts("2s")};
constexpr std::array disk_limit{
    broker, ParameterInfo{"iops", ParameterKind::value, Unit::count, "0", "requests per second; 0: the profile's limit"},
    ParameterInfo{"limit", ParameterKind::value, Unit::bytes, "0", "bytes per second; 0: the profile's limit"}, lasts("2s")};
constexpr std::array disk_eio{
    broker, weight("one_in", "1", "one in this many requests fails"), weight("times", "1", "number of failures"),
    ParameterInfo{"op", ParameterKind::value, Unit::word, "write",
                  "failing operation: read, write, sync, truncate, name (create, rename, delete) or open (also list and lock)",
                  disk_operations}};
constexpr std::array disk_full{broker, lasts("2s")};
constexpr std::array disk_fail_sync{broker, weight("syncs", "1", "number of failing syncs")};
constexpr std::array disk_capacity{broker, ParameterInfo{"bytes", ParameterKind::value, Unit::bytes, "", "new size"}};
constexpr std::array<std::string_view, 4> rotting_files{"any", "segment", "metadata_log", "metadata_snapshot"};
constexpr std::array<std::string_view, 6> batch_fields{"any", "records", "offset", "length", "epoch", "magic"};
constexpr std::array bit_rot{
    broker, ParameterInfo{"flips", ParameterKind::value, Unit::count, "1", "number of flipped bits"},
    ParameterInfo{"file", ParameterKind::value, Unit::word, "any",
                  "any, segment (of a partition), metadata_log or metadata_snapshot", rotting_files},
    ParameterInfo{
        "field", ParameterKind::value, Unit::word, "any",
        "part of the batch, unless `file` is any: any, records (all that the CRC covers), offset, length, epoch or magic",
        batch_fields}};
constexpr std::array<std::string_view, 4> losable_files{"segment", "partition", "metadata_log", "metadata_snapshot"};
constexpr std::array lose_file_parameters{
    broker,
    ParameterInfo{"file", ParameterKind::value, Unit::word, "segment",
                  "segment, partition (its whole directory), metadata_log (one segment) or metadata_snapshot", losable_files}};
constexpr std::array bad_write{broker, weight("writes", "1", "number of writes")};
constexpr std::array page_cache{broker, ParameterInfo{"bytes", ParameterKind::value, Unit::bytes, "", "new size"}};
constexpr std::array only_broker{broker};
constexpr std::array clock_drift{
    node, ParameterInfo{"ppm", ParameterKind::value, Unit::count, "", "drift in parts per million; negative is slower"},
    lasts("10s")};
constexpr std::array clock_jump{
    node, ParameterInfo{"by", ParameterKind::value, Unit::duration, "", "size of the step; may be negative"}};
constexpr std::array storm{
    ParameterInfo{"node", ParameterKind::client, Unit::word, "all.clients", "target clients"},
    ParameterInfo{"rounds", ParameterKind::value, Unit::count, "1", "number of reconnects, 100 ms apart"}};
constexpr std::array zombie{client, lasts("3s")};
constexpr std::array kill{client, down("1s")};

constexpr ParameterInfo affected_share(std::string_view fallback, std::string_view help) {
  return {"rate", ParameterKind::value, Unit::probability, fallback, help};
}
constexpr ParameterInfo longest_delay(std::string_view fallback) {
  return {"max", ParameterKind::value, Unit::duration, fallback, "longest delay; delays range from 1/64 of it"};
}
constexpr std::array fiber_delay{node, affected_share("2%", "share of wake-ups and I/O calls that are delayed"),
                                 longest_delay("1s"), lasts("3s")};
constexpr std::array connection_delay{node, affected_share("5%", "share of writes that are delayed, in either direction"),
                                      longest_delay("2s"), lasts("3s")};
constexpr std::array connection_stall{node, affected_share("2%", "share of writes that stall, in either direction"),
                                      lasts("2s")};
constexpr auto delayed_api_names = [] {
  std::array<std::string_view, client_api_names.size() + 1> apis{};
  std::ranges::copy(client_api_names, apis.begin());
  apis.back() = "WriteTxnMarkers";
  return apis;
}();
constexpr std::array request_delay{
    ParameterInfo{"node", ParameterKind::node, Unit::word, "any.node", "the nodes that send the requests"},
    ParameterInfo{
        "api", ParameterKind::value, Unit::word, "any",
        "a client API such as Fetch, or WriteTxnMarkers; any: Produce, InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, "
        "TxnOffsetCommit, EndTxn and WriteTxnMarkers",
        delayed_api_names},
    affected_share("20%", "share of those requests that are delayed"),
    ParameterInfo{"by", ParameterKind::value, Unit::duration, "6s", "the delay; choose more than the sender's request timeout"},
    lasts("10s")};
constexpr auto request_fault_parameters(ParameterInfo effect) {
  return std::array{
      ParameterInfo{"from", ParameterKind::client, Unit::word, "all.clients", "the clients that send the requests"},
      ParameterInfo{"to", ParameterKind::broker, Unit::word, "all.brokers", "the brokers that receive them"},
      ParameterInfo{"client_id", ParameterKind::value, Unit::word, "*",
                    "the `client.id` of the requests; `*` matches any characters"},
      ParameterInfo{"api", ParameterKind::value, Unit::word, "Produce", "a client API such as Fetch or OffsetCommit, or any",
                    client_api_names},
      weight("nth", "1", "the first affected request, counting the matching ones from the injection"),
      weight("count", "1", "number of affected requests; 0: all from the nth on"),
      effect,
      ParameterInfo{"for", ParameterKind::value, Unit::duration, "0s", "time limit of the fault and its delays; 0s: none"}};
}
constexpr std::array request_error_parameters = request_fault_parameters(
    {"error", ParameterKind::value, Unit::word, retriable_error_word,
     "Kafka's name of the error, such as NOT_ENOUGH_REPLICAS; retriable: the API's usual transient error"});
constexpr std::array response_delay_parameters =
    request_fault_parameters({"by", ParameterKind::value, Unit::duration, "1s", "the delay"});
constexpr std::array response_drop_parameters =
    request_fault_parameters({"close_after", ParameterKind::value, Unit::duration, "0s",
                              "how long the connection is silent before the broker closes it"});
constexpr std::array swizzle{
    ParameterInfo{"node", ParameterKind::node, Unit::word, "all.servers", "the nodes from which the subset is sampled"},
    lasts("3s")};
constexpr std::array dns{
    node,
    ParameterInfo{"mode", ParameterKind::value, Unit::word, "choice(slow, fail, dead_address)",
                  "slow; fail; or dead_address, where the first of two addresses does not respond", dns_modes},
    longest_delay("5s"), lasts("5s")};
constexpr std::array disk_delay{broker, affected_share("10%", "share of disk calls that are delayed"), longest_delay("1s"),
                                lasts("3s")};
constexpr std::array short_io{node, affected_share("50%", "share of reads and writes that are short"), lasts("3s")};
constexpr std::array fd_limit{node, weight("spare", "0", "descriptors allowed in addition to those that are open"),
                              lasts("2s")};

constexpr ParameterInfo store_users{"node", ParameterKind::broker, Unit::word, "all.brokers",
                                    "the brokers whose requests are affected"};
constexpr auto store_outage_modes = std::to_array<std::string_view>({"refuse", "timeout", "error", "denied", "no_bucket"});
constexpr auto store_unknown_modes = std::to_array<std::string_view>({"any", "applied", "lost", "late", "corrupt"});
constexpr auto store_damage_modes = std::to_array<std::string_view>({"missing", "corrupt"});
constexpr std::array store_outage_parameters{
    store_users,
    ParameterInfo{"mode", ParameterKind::value, Unit::word, "choice(refuse, timeout, error)",
                  "refuse (connections), timeout, error (500), denied (wrong credentials) or no_bucket", store_outage_modes},
    lasts("5s")};
constexpr std::array store_throttle_parameters{store_users, affected_share("50%", "share of requests that are throttled"),
                                               lasts("5s")};
constexpr std::array store_slow_parameters{
    store_users, ParameterInfo{"add", ParameterKind::value, Unit::duration, "500ms", "extra time for each request"},
    ParameterInfo{"limit", ParameterKind::value, Unit::bytes, "0",
                  "bytes per second of each request; 0: the store's bandwidth"},
    lasts("5s")};
constexpr std::array store_unknown_parameters{
    store_users, affected_share("50%", "share of writes and deletes that are affected"),
    ParameterInfo{"mode", ParameterKind::value, Unit::word, "any",
                  "applied, lost, late (applied after the failure, even if the broker has crashed), any of these three, or "
                  "corrupt (an upload succeeds with one flipped bit)",
                  store_unknown_modes},
    ParameterInfo{"max", ParameterKind::value, Unit::duration, "3s", "longest delay of a late write"}, lasts("5s")};
constexpr std::array store_damage_parameters{
    ParameterInfo{"mode", ParameterKind::value, Unit::word, "choice(missing, corrupt)", "missing, or corrupt (one flipped bit)",
                  store_damage_modes},
    weight("objects", "1", "number of objects"),
    ParameterInfo{"for", ParameterKind::value, Unit::duration, "5s", "time until an operator restores them"}};

constexpr ParameterInfo standby{"node", ParameterKind::broker, Unit::word, "controller.standby", "target controller"};
constexpr ParameterInfo direct_request{
    "direct", ParameterKind::flag, Unit::word, "false",
    "send the request to the quorum's leader, not through a broker (--bootstrap-controller)"};
constexpr std::array newcomer{ParameterInfo{"node", ParameterKind::broker, Unit::word, "any.controller", "target controller"},
                              direct_request};
constexpr std::array voter{standby, direct_request};
constexpr std::array lost_voter{standby, down("1s")};

constexpr ParameterInfo step_parameter(std::string_view name, std::string_view help) {
  return {name, ParameterKind::step, Unit::word, "", help};
}
constexpr ParameterInfo copy_throttle{"throttle", ParameterKind::value, Unit::bytes, "0",
                                      "replication throttle per broker, in bytes per second; 0: none"};
constexpr std::array<std::string_view, 3> restart_waits{"isr", "started", "none"};
constexpr std::array add_broker_parameters{step_parameter("rack", "its rack (default: the next in turn)")};
constexpr std::array remove_broker_parameters{
    ParameterInfo{"node", ParameterKind::broker, Unit::word, "any.broker", "the brokers to remove"}, copy_throttle};
constexpr std::array unregister_broker_parameters{
    ParameterInfo{"node", ParameterKind::broker, Unit::word, "any.broker", "the brokers to unregister"}};
constexpr std::array expire_certificate_parameters{
    ParameterInfo{"node", ParameterKind::broker, Unit::word, "all.brokers", "the servers whose certificate expires"},
    ParameterInfo{"for", ParameterKind::value, Unit::duration, "5s", "time from the expiry to the renewal"}};
constexpr std::array add_partitions_parameters{step_parameter("topic", "a mirrored topic that no workload uses"),
                                               weight("count", "1", "number of new partitions"),
                                               weight("records", "5", "records that the step then writes to each partition")};
constexpr std::array recreate_topic_parameters{
    step_parameter("topic", "a mirrored topic that no workload uses"),
    weight("records", "5", "records that the step writes to each partition of the old topic; the new one gets twice as many"),
    ParameterInfo{"pause", ParameterKind::value, Unit::duration, "2s", "time between the first writes and the deletion"}};
constexpr std::array reassign_parameters{
    step_parameter("partition", "a partition (orders/0), a topic, or an array of these"),
    step_parameter("to", "the new replicas as broker ids, preferred leader first; their number is the new replication factor"),
    copy_throttle};
constexpr std::array alter_config_parameters{
    step_parameter("topic", "the topic to configure"),
    step_parameter("broker", "or the id of a broker; with neither, the cluster default"),
    step_parameter("config", "the settings to change")};
constexpr std::array rolling_restart_parameters{
    ParameterInfo{"node", ParameterKind::broker, Unit::word, "all.brokers", "the servers to restart"}, down("1s"),
    ParameterInfo{"wait", ParameterKind::value, Unit::word, "isr",
                  "when the next server stops: isr (the previous one serves and no partition is under-replicated), started "
                  "(its process has started) or none (its process has exited)",
                  restart_waits},
    ParameterInfo{"pause", ParameterKind::value, Unit::duration, "0s", "extra delay after that condition holds"},
    step_parameter("config", "server.properties settings to restart with (default: unchanged)")};

constexpr std::array<FaultInfo, fault_kind_count> faults{{
    {FaultKind::pause, "pause", Harm::none, "the node freezes, as in a long GC pause; its sockets keep accepting bytes", pause},
    {FaultKind::crash, "crash", Harm::none, "the process is killed and restarted; the page cache survives", crash},
    {FaultKind::power_cut, "power_cut", Harm::unsynced,
     "power is lost: unsynced writes and directory entries are kept, dropped or torn", power_cut},
    {FaultKind::restart, "restart", Harm::none, "the server restarts after a controlled shutdown", crash},
    {FaultKind::slow_cpu, "slow_cpu", Harm::none, "all CPU work takes longer", slow_cpu},
    {FaultKind::partition, "partition", Harm::none, "no traffic passes between two sets of nodes", partition},
    {FaultKind::latency, "latency", Harm::none, "packets are delayed", latency},
    {FaultKind::loss, "loss", Harm::none, "packets are lost and retransmitted", loss},
    {FaultKind::reset, "reset", Harm::none, "all connections between two nodes are reset", link},
    {FaultKind::forget, "forget", Harm::none,
     "existing connections go silent until the heal, as if a firewall lost its state; new ones work", link},
    {FaultKind::clog, "clog", Harm::none, "bytes between two nodes are held, then delivered together", clog},
    {FaultKind::bandwidth, "bandwidth", Harm::none, "the node's network bandwidth is limited", bandwidth},
    {FaultKind::flapping, "flapping", Harm::none, "the link repeatedly goes down and up", flapping},
    {FaultKind::disk_stall, "disk_stall", Harm::none, "all disk requests block", disk_stall},
    {FaultKind::disk_slow, "disk_slow", Harm::none, "every disk request takes longer", disk_slow},
    {FaultKind::disk_limit, "disk_limit", Harm::none, "the disk's IOPS and throughput are limited", disk_limit},
    {FaultKind::disk_eio, "disk_eio", Harm::unsynced, "disk requests fail with EIO", disk_eio},
    {FaultKind::disk_full, "disk_full", Harm::none, "writes that need space fail with ENOSPC", disk_full},
    {FaultKind::disk_fail_sync, "disk_fail_sync", Harm::unsynced, "fsync fails; the data survives only in the page cache",
     disk_fail_sync},
    {FaultKind::disk_capacity, "disk_capacity", Harm::none, "the disk is resized", disk_capacity},
    {FaultKind::bit_rot, "bit_rot", Harm::stored, "stored bits flip", bit_rot},
    {FaultKind::misdirected_write, "misdirected_write", Harm::stored, "writes land at the wrong position in the file",
     bad_write},
    {FaultKind::phantom_write, "phantom_write", Harm::stored, "writes report success but are not stored", bad_write},
    {FaultKind::wipe, "wipe", Harm::stored, "the node loses power and restarts with empty disks", crash},
    {FaultKind::page_cache, "page_cache", Harm::none, "the page cache is resized", page_cache},
    {FaultKind::drop_cache, "drop_cache", Harm::none, "clean pages are evicted from the page cache", only_broker},
    {FaultKind::clock_drift, "clock_drift", Harm::none, "the node's clocks run too fast or too slow", clock_drift},
    {FaultKind::clock_jump, "clock_jump", Harm::none, "the wall clock jumps", clock_jump},
    {FaultKind::reconnect_storm, "reconnect_storm", Harm::none, "clients drop all connections and reconnect simultaneously",
     storm},
    {FaultKind::zombie_producer, "zombie_producer", Harm::none,
     "a client freezes with requests in flight, and wakes after its timeouts have expired", zombie},
    {FaultKind::kill_client, "kill_client", Harm::none, "a client is killed with requests in flight, and restarted", kill},
    {FaultKind::fiber_delay, "fiber_delay", Harm::none,
     "single fibers run late, or wake spuriously, while the rest of the node continues", fiber_delay},
    {FaultKind::connection_delay, "connection_delay", Harm::none,
     "single connections of the node are delayed in one direction, possibly in the middle of a frame", connection_delay},
    {FaultKind::connection_stall, "connection_stall", Harm::none,
     "single connections of the node stop in one direction: a sender stops in the middle of a frame, or a receiver stops "
     "reading",
     connection_stall},
    {FaultKind::request_delay, "request_delay", Harm::none,
     "single requests are held in the network with the rest of their connection, and arrive even if the sender has closed it",
     request_delay},
    {FaultKind::swizzle, "swizzle", Harm::none,
     "a random subset of nodes is clogged one by one, then unclogged in random order", swizzle},
    {FaultKind::dns, "dns", Harm::none, "the node's name look-ups are slow, fail or return a dead address", dns},
    {FaultKind::disk_delay, "disk_delay", Harm::none,
     "single disk calls take long and complete out of order; a delayed write can freeze the node", disk_delay},
    {FaultKind::disk_hang, "disk_hang", Harm::none,
     "like disk_stall, but writes to the page cache block too, and the first one freezes a node that has only one directory",
     disk_stall},
    {FaultKind::short_io, "short_io", Harm::none, "reads and writes of files and sockets transfer only part of the bytes",
     short_io},
    {FaultKind::fd_limit, "fd_limit", Harm::none,
     "open and connect fail with EMFILE at the descriptor limit; accept fails before it is reached", fd_limit},
    {FaultKind::lose_file, "lose_file", Harm::stored, "a random file is deleted; a process that has it open can still use it",
     lose_file_parameters},
    {FaultKind::lose_region,
     "lose_region",
     Harm::unsynced,
     "all servers of a link's source cluster lose power, and stay off until the heal",
     {}},
    {FaultKind::request_error, "request_error", Harm::none, "the nth request of an API is not applied and gets an error",
     request_error_parameters},
    {FaultKind::response_delay, "response_delay", Harm::none,
     "the nth request of an API is applied, and its response is delayed with the rest of its connection",
     response_delay_parameters},
    {FaultKind::response_drop, "response_drop", Harm::none,
     "the nth request of an API is applied, and its connection is closed without a response", response_drop_parameters},
    {FaultKind::store_outage, "store_outage", Harm::none, "every request to the object store fails", store_outage_parameters},
    {FaultKind::store_throttle, "store_throttle", Harm::none, "the object store rejects some requests with 503 SlowDown",
     store_throttle_parameters},
    {FaultKind::store_slow, "store_slow", Harm::none, "requests to the object store take longer", store_slow_parameters},
    {FaultKind::store_unknown, "store_unknown", Harm::none,
     "writes and deletes in the object store fail with a reset connection, so their outcome is unknown",
     store_unknown_parameters},
    {FaultKind::store_damage, "store_damage", Harm::none, "random objects are missing or corrupt until they are restored",
     store_damage_parameters},
    {FaultKind::add_voter, "add_voter", Harm::none, "an operator adds a controller to the voters", newcomer},
    {FaultKind::remove_voter, "remove_voter", Harm::none, "an operator removes a voter, which may be the leader", voter},
    {FaultKind::replace_voter, "replace_voter", Harm::stored,
     "a controller is wiped and reformatted; an operator removes the old voter and adds the new one", lost_voter},
    {FaultKind::add_broker, "add_broker", Harm::none, "an operator starts a new, empty broker with the next free id",
     add_broker_parameters},
    {FaultKind::remove_broker, "remove_broker", Harm::none,
     "an operator moves a broker's replicas away, then stops and unregisters it", remove_broker_parameters},
    {FaultKind::reassign, "reassign", Harm::none, "an operator moves partitions to other brokers", reassign_parameters},
    {FaultKind::alter_config, "alter_config", Harm::none, "an operator changes settings of a topic, a broker or the cluster",
     alter_config_parameters},
    {FaultKind::rolling_restart, "rolling_restart", Harm::none, "an operator restarts servers one by one",
     rolling_restart_parameters},
    {FaultKind::unregister_broker, "unregister_broker", Harm::none,
     "an operator unregisters a running KRaft broker by mistake, and the broker registers again", unregister_broker_parameters},
    {FaultKind::expire_certificate, "expire_certificate", Harm::none,
     "the TLS certificate of servers expires 1 s later, and an operator renews it; open connections keep working",
     expire_certificate_parameters},
    {FaultKind::create_link,
     "create_link",
     Harm::none,
     "an operator creates the cluster link; without this step it exists from the start",
     {}},
    {FaultKind::pause_link, "pause_link", Harm::none, "an operator pauses the cluster link", {}},
    {FaultKind::resume_link, "resume_link", Harm::none, "an operator resumes the cluster link", {}},
    {FaultKind::promote,
     "promote",
     Harm::none,
     "an operator stops the source's clients, drains and promotes the mirrors, and starts the clients at the destination",
     {}},
    {FaultKind::fail_over,
     "fail_over",
     Harm::none,
     "an operator makes the mirrors writable at once, and moves the clients to the destination",
     {}},
    {FaultKind::add_partitions, "add_partitions", Harm::none, "an operator adds partitions to a topic of a link's source",
     add_partitions_parameters},
    {FaultKind::recreate_topic, "recreate_topic", Harm::none,
     "an operator deletes a topic of a link's source, and creates it again", recreate_topic_parameters},
}};

constexpr auto names = [] {
  std::array<std::string_view, fault_kind_count> result{};
  for (std::size_t at = 0; at < fault_kind_count; ++at) result[at] = faults[at].name;
  return result;
}();

}  // namespace

std::span<const FaultInfo> all_faults() { return faults; }

const FaultInfo& fault_info(FaultKind kind) {
  const FaultInfo& info = faults[static_cast<std::size_t>(kind)];
  SQUALL_ASSERT(info.kind == kind, "the table of faults is in the order of its enumeration");
  return info;
}

const FaultInfo* fault_named(std::string_view name) {
  for (const FaultInfo& info : faults) {
    if (info.name == name) return &info;
  }
  return nullptr;
}

std::span<const std::string_view> fault_names() { return names; }

}  // namespace squall::scenarios

// The table of known differences. To add one, add a row and run tools/docs/generate.py.
// A condition should rest on what happened in the run, so that a report names only what may have changed its figures.
#include "sim/runner/differences.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/programs/gaps.h"
#include "sim/runner/difference_conditions.h"
#include "sim/runner/runner.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {
namespace known_differences {

// The model that differs. It decides on which targets a row holds.
enum class Part : std::uint8_t {
  broker,    // the simulator
  hardware,  // the simulator, and server programs in virtual time
  programs,  // only server programs in virtual time
  clients,   // every target
};

struct Row {
  KnownDifference difference;
  Part part;
  bool (*is_touched)(const RunFacts& run);
};

constexpr Row rows[] = {
    {{"start-time", "Kafka",
      "An outage lasted until a server had started again. Log recovery is simulated, but not the several seconds in which a "
      "JVM "
      "starts, so the outage is too short. Set cluster.start_time, or with server programs add that time to the fault's "
      "`for`."},
     Part::hardware,
     [](const RunFacts& run) {
       return (run.scenario.cluster.limits.start_time == Duration{} || !run.scenario.cluster.programs.empty()) &&
              waited_for_start(run);
     }},
    {{"name-cache", "Kafka",
      "A server got a new address. Simulated servers and clients look a name up for each connection, but a JVM keeps an "
      "address "
      "for 30 s and a failed look-up for 10 s, so the outage may be too short. Add that time to kubernetes.dns_delay, or use "
      "server programs and applications."},
     Part::clients,
     [](const RunFacts& run) {
       return run.hit("kubernetes: a server gets a new address") &&
              (run.scenario.cluster.programs.empty() || !run.plan.workloads.empty());
     }},
    {{"heap-model", "Kafka",
      "A heap was more than 80% full, or a server had a long collection or ran out of memory. The heap's sizes are measured on "
      "Kafka, but the JVM's other memory and pause lengths are "
      "estimates for G1. Kafka also has no exit at an OutOfMemoryError unless the JVM has -XX:+ExitOnOutOfMemoryError."},
     Part::broker,
     [](const RunFacts& run) {
       return std::ranges::any_of(run.result.impact.cluster.memory, [](const MemoryUse& one) {
         return one.last_harm || (one.heap_bytes > 0 && one.live_bytes > one.heap_bytes / 5 * 4);
       });
     }},
    {{"restart-within-session", "Kafka",
      "A broker restarted before its old session had expired, and did not replicate until then. Kafka starts its fetchers at "
      "once, so the write outage of the partitions that the broker follows is too long, by at most a session timeout. "
      "Emulation of Kafka removes this difference only for intact logs, without tiered storage."},
     Part::broker,
     [](const RunFacts& run) {
       const bool waited = !run.plan.disables("squall.replica.registration.wait.enable") || run.scenario.store ||
                           run.hit("regression: own: a follower waits for its broker's registration");
       return waited && run.hit("regression: a broker waits for its old session") && !run.result.impact.outages.empty();
     }},
    {{"controller-election", "Kafka",
      "A voter lost contact with the active controller, and clients had an outage. A split vote adds a second or more, and "
      "changes read outages in both directions. Without cluster.emulate = \"kafka\", votes split less often than on Kafka. Run "
      "several seeds, and rely on their range."},
     Part::broker,
     [](const RunFacts& run) {
       return run.hit("regression: a voter stands because its leader is silent") && run.result.faults_that_hit > 0 &&
              !run.result.impact.outages.empty();
     }},
    {{"silent-old-controller", "Kafka",
      "An ISR changed in an outage, after the active controller had fallen silent. Kafka first sends the change to the old "
      "controller, and "
      "waits 10 to 60 s for it, so the outage may be too short, also under emulation. Check it on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     changed_isr_after_silent_failover},
    {{"resignation-on-disk-error", "Kafka",
      "A server stopped after a disk error, in a quorum of several voters. As the active controller, Squall resigns first and "
      "Kafka just exits, so the failover is too short by up to controller.quorum.fetch.timeout.ms. Set cluster.emulate = "
      "\"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.scenario.cluster.combined && !run.plan.disables("squall.resign.on.failure.enable") &&
              run.scenario.cluster.controllers > 1 && run.saw(runtime::EventName::log_dir_failed) &&
              std::ranges::count(run.result.timeline, EntryCode::fatal_error, &TimelineEntry::code) > 0;
     }},
    {{"own-heartbeat-grace", "Kafka",
      "A broker waited longer than broker.heartbeat.interval.ms for a heartbeat's response. Kafka reconnects instead, so a "
      "slow link gets its broker fenced and replaced. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       using enum FaultKind;
       return run.hit("regression: own: a heartbeat takes longer than its interval") &&
              run.had(latency, loss, bandwidth, flapping, connection_delay);
     }},
    {{"marginal-link", "Kafka",
      "A flapping or saturated link caused an outage. The size and timing of single messages decide whether a broker keeps its "
      "session and its ISRs, so Kafka may fail over where Squall does not, or the reverse. Vary the fault's time and strength, "
      "and rely on the range."},
     Part::broker,
     [](const RunFacts& run) {
       return run.had(FaultKind::flapping, FaultKind::bandwidth) && !run.result.impact.outages.empty();
     }},
    {{"syncs-per-flush", "Kafka",
      "Writes waited for flushes on a slow disk. Kafka also syncs two indexes and shares no flush, so outages are too low "
      "without cluster.emulate = \"kafka\". With it, the order of single syncs can still change an outage by seconds. Check it "
      "on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) {
       const auto flushes = [&](const TopicPlan& topic) {
         return run.plan.topic_value(topic.name, "flush.messages", "log.flush.interval.messages").has_value();
       };
       return run.had(FaultKind::disk_slow, FaultKind::disk_limit, FaultKind::disk_delay) &&
              std::ranges::any_of(run.plan.topics, flushes);
     }},
    {{"wall-clock-timers", "Kafka",
      "A server's wall clock jumped. Squall's timeouts use the monotonic clock, and many of Kafka's do not: after a jump "
      "forward its fetchers pause and its controller resigns, so the outage is too short. Emulation covers only the fetchers. "
      "Check it on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) {
       return std::ranges::any_of(run.result.faults, [&](const FaultEntry& one) {
         return RunFacts::is_effective(one, FaultKind::clock_jump) &&
                std::ranges::count(run.plan.servers, one.target.node, &ServerPlan::name) > 0;
       });
     }},
    {{"random-delays", "Kafka",
      "A fault delayed random packets, threads or disk calls, and caused an outage. Kafka makes other calls, and one unlucky "
      "delay can "
      "decide a failover, so its outage may be longer or shorter. Run several seeds, and rely on their range."},
     Part::broker,
     [](const RunFacts& run) {
       using enum FaultKind;
       return run.had(loss, connection_delay, connection_stall, swizzle, disk_delay, fiber_delay) &&
              !run.result.impact.outages.empty();
     }},
    {{"recovery-on-bad-disk", "Kafka",
      "A server failed to start on a full or failing disk, or exited on a full one, and kept its data. Kafka may fail in log "
      "recovery and stay down where Squall serves again for a moment. Kafka 4.4 can also delete intact segments there, so the "
      "loss may be too low. Check it on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) {
       using enum FaultKind;
       const auto happened = [&](EntryCode code) {
         return std::ranges::count(run.result.timeline, code, &TimelineEntry::code) > 0;
       };
       const bool was_full = run.had(disk_full, disk_capacity) || !run.result.impact.full_disks.empty();
       if (was_full && happened(EntryCode::fatal_error)) return true;
       return (was_full || run.had(disk_eio, disk_fail_sync)) && happened(EntryCode::start_failed);
     }},
    {{"snapshot-retention", "Kafka",
      "A metadata snapshot was deleted during its download. Squall applies retention after each snapshot and Kafka every 60 s, "
      "so the node caught up too slowly. Set metadata.max.retention.bytes to hold two snapshots and the log between them."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("quorum: a snapshot vanishes while it is fetched"); }},
    {{"join-below-min-isr", "Kafka",
      "A coordinator below min.insync.replicas rejects every JoinGroup. Kafka fails only the later write, so members get other "
      "errors, and the count of rebalances may be too low. Check it on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) {
       const auto& times = run.result.impact.cluster.replication;
       return !run.result.groups.empty() && run.got("COORDINATOR_NOT_AVAILABLE") && times &&
              times->below_min_isr.longest > Duration{};
     }},
    {{"recovery-rereads", "arithmetic",
      "Squall's log recovery reads a segment twice, and the page cache was smaller than one segment for each recovery thread. "
      "The start may have taken twice as long as with Kafka's single pass. Raise cluster.page_cache to compare."},
     Part::broker,
     recovery_overflows_cache},
    {{"disk-sharing", "Linux",
      "Cold reads competed with write-back. On Linux, the readers' share of a saturated disk varies with the device, and is "
      "much smaller without write-back throttling; disk.write_queue = 128 shows that case. Linux also protects dirty and "
      "reread pages from eviction, and the simulator does not."},
     Part::hardware,
     [](const RunFacts& run) { return run.hit("regression: write-back competes with reads"); }},
    {{"young-dirty-pages", "Linux",
      "A disk with at most 1 MiB of dirty data always keeps its last 30 s unwritten. Linux writes whole files every "
      "30 to 35 s, so its power cut loses half as much on average. Read the loss as the worst case."},
     Part::hardware,
     [](const RunFacts& run) {
       return run.had(FaultKind::power_cut) && run.result.impact.records_lost > 0 &&
              run.hit("regression: write-back keeps the young pages of a file");
     }},
    {{"failed-sync-size", "Linux",
      "A sync failed in a run with a power cut. If the lost bytes were the end of a file, the simulated file becomes shorter. "
      "On ext4 it can keep its size, with zeros in their place."},
     Part::hardware,
     [](const RunFacts& run) { return run.had(FaultKind::disk_fail_sync) && run.had(FaultKind::power_cut); }},
    {{"mapped-pages", "Linux",
      "A simulated full disk never faults a mapped page. On Linux, an index page without a block can stop Kafka with an "
      "InternalError before any write fails. Confirm the outcome on your own file system."},
     Part::programs,
     [](const RunFacts& run) {
       return run.had(FaultKind::disk_full, FaultKind::disk_capacity) || !run.result.impact.full_disks.empty();
     }},
    {{"scaled-cold-reads", "the exact run",
      "A scaled cold read blocked its network thread for a partition's whole share of a fetch, so other connections wait too "
      "long. Use a lower scale."},
     Part::broker,
     [](const RunFacts& run) { return run.plan.scale > 1 && run.hit("regression: a request waits for its network thread"); }},
    {{"own-hung-disk", "Kafka",
      "A hung disk can freeze Squall's broker, which is then replaced. That recovery is Squall's own: Kafka keeps leading "
      "until the disk returns. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.had(FaultKind::disk_hang) && run.plan.disks == 1 && !run.plan.disables("squall.io.inline.writes.enable");
     }},
    {{"own-threads", "Kafka",
      "A request that waits for a disk blocks no thread in Squall. On Kafka it does, so requests for healthy partitions wait "
      "too. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return (is_loaded(run, &ResourcePeaks::disk_busy_share) ||
               run.had(FaultKind::disk_hang, FaultKind::disk_stall, FaultKind::disk_slow, FaultKind::disk_limit,
                       FaultKind::disk_delay, FaultKind::drop_cache, FaultKind::page_cache)) &&
              !run.plan.disables("squall.nonblocking.requests.enable");
     }},
    {{"own-pipelining", "Kafka",
      "Squall handled several Produce requests of a connection at once. Kafka handles one at a time, so its latency is higher "
      "with slow disks or distant replicas. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.hit("broker: a Produce request is handled while an earlier one waits for replicas") &&
              (run.had(FaultKind::disk_slow, FaultKind::disk_limit, FaultKind::disk_delay, FaultKind::latency,
                       FaultKind::loss) ||
               is_loaded(run, &ResourcePeaks::disk_busy_share) || is_loaded(run, &ResourcePeaks::network_busy_share) ||
               may_fill_window(run));
     }},
    {{"own-election", "Kafka",
      "The controller compared the replicas' logs after a total crash. That recovery is Squall's own: Kafka elects the last "
      "leader sooner, and may lose more records. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.saw(runtime::EventName::logs_compared); }},
    {{"own-log-repair", "Kafka",
      "A broker tried to repair a damaged log from other replicas. That recovery is Squall's own: Kafka keeps corrupt batches, "
      "and leads without missing records. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.hit("regression: own: a replica copies damaged records") && !run.plan.disables("squall.log.repair.enable");
     }},
    {{"own-tombstone-hold", "Kafka",
      "A cleaner kept expired tombstones or markers for another replica, as it does under emulation too. Kafka removes them, "
      "so a replica that was absent can keep deleted keys."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("cleaner: holds a tombstone or marker for another replica"); }},
    {{"own-disk-reserve", "Kafka",
      "Squall sets space aside to restart on a full disk. That recovery is Squall's own: Kafka may stay down until there is "
      "space. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.saw(runtime::EventName::disk_full) && run.plan.broker_value("squall.log.reserve.bytes") != "0";
     }},
    {{"own-follower-retry", "Kafka",
      "A follower reached its new leader too early, and retried after 20 ms. Kafka waits replica.fetch.backoff.ms, which stops "
      "acks=all writes for 1 s. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("regression: own: a follower retries early"); }},
    {{"own-throttle-grace", "Kafka",
      "A replica that had nearly caught up was exempt from its throttle. On Kafka it may join the ISR later. Set "
      "cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("regression: own: a caught-up replica is not throttled"); }},
    {{"own-deposed-leader-error", "Kafka",
      "A write got REQUEST_TIMED_OUT when its leader was replaced. Kafka returns NOT_LEADER_OR_FOLLOWER, which can be fatal to "
      "librdkafka. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("regression: own: a deposed leader times out a write"); }},
    {{"own-leader-confirmation", "Kafka",
      "A stale replica withheld OFFSET_OUT_OF_RANGE or OUT_OF_ORDER_SEQUENCE_NUMBER. Kafka returns them, which can reset a "
      "consumer or stop a producer. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("regression: own: an unconfirmed error is withheld"); }},
    {{"own-first-sequence", "Kafka",
      "An empty log rejected a producer's sequence. Kafka accepts it after the loss of a log, so fewer sends fail. Set "
      "cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.hit("log: a first sequence above 0 on a partition that was never written") &&
              run.had(FaultKind::power_cut, FaultKind::wipe) && !run.plan.disables("squall.restart.sequence.check.enable");
     }},
    {{"own-log-opening", "Kafka",
      "A broker opened logs on demand. Kafka opens all of them before it serves, so its start takes longer. Set "
      "cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("log: a log is opened after the start"); }},
    {{"own-recovery-checkpoint", "Kafka",
      "A broker flushed a log for a recovery checkpoint before a crash or power cut. Kafka can lose more records and recovers "
      "more slowly. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.hit("log: a log is flushed for a recovery checkpoint") && run.had(FaultKind::crash, FaultKind::power_cut);
     }},
    {{"own-transaction-hold", "Kafka",
      "A request waited for the previous transaction's markers. Kafka returns CONCURRENT_TRANSACTIONS, and the retry makes "
      "transactions slower. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("transactions: a request waits for the previous transaction's markers"); }},
    {{"own-pause-grace", "Kafka",
      "A paused server read the waiting heartbeats before it expired sessions. That recovery is Squall's own: Kafka may fence "
      "healthy brokers or evict group members. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       return run.hit("regression: own: timers wait after a pause") ||
              run.hit("controller: after a pause, brokers are heard before sessions end");
     }},
    {{"own-first-request", "Kafka",
      "A request waited for the creation of a topic, or for a broker's first producer ids. Kafka returns a retriable error, so "
      "a client starts at least one backoff later. Set cluster.emulate = \"kafka\" to predict Kafka."},
     Part::broker,
     [](const RunFacts& run) {
       const bool has_real_client =
           run.uses(ClientProfile::java) || run.uses(ClientProfile::librdkafka) || run.plan.outside_clients;
       return has_real_client && run.hit("regression: own: a first request waits instead of failing") &&
              !run.plan.disables("squall.first.request.wait.enable");
     }},
    {{"kept-eligible-replicas", "Kafka",
      "A partition relied on its eligible leader replicas (ELR) when a reassignment was cancelled, min.insync.replicas changed "
      "or ELR was disabled. Kafka needs an unclean election there, so the outage or the loss may be too low. Check it on "
      "Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) { return run.hit("regression: own: the ELR avoids an unclean election"); }},
    {{"repeated-registration", "Kafka",
      "The controller no longer knew a running broker, which registered again. Kafka's broker stays out of the cluster until "
      "it is restarted, so the recovery is too fast."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("broker: the controller does not know this registration"); }},
    {{"log-dir-failure-timeout", "Kafka",
      "A broker could not report a failed log directory within log.dir.failure.timeout.ms, and kept running. Kafka shuts down, "
      "so its healthy directories go offline too. Add a `crash` at that time."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("regression: own: a broker outlives log.dir.failure.timeout.ms"); }},
    {{"zookeeper-unseen-restart", "Kafka",
      "In ZooKeeper mode, a new controller took a broker out of its ISRs because it had restarted. Kafka misses a restart "
      "while there is no controller, so that broker can lead without its unflushed records, and the loss may be too low. Check "
      "it on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) {
       // A preload restarts the brokers too.
       return run.result.faults_that_hit > 0 && run.hit("regression: own: a new controller notices a restart");
     }},
    {{"zookeeper-sync-limit", "ZooKeeper",
      "A ZooKeeper server had a slow disk. ZooKeeper's leader drops a follower that takes longer than syncLimit to acknowledge "
      "a "
      "write, and Squall's only a silent one. A real ensemble may therefore hold elections, and be unavailable for longer."},
     Part::broker,
     [](const RunFacts& run) {
       using enum FaultKind;
       return run.plan.ensemble > 1 && std::ranges::any_of(run.result.faults, [](const FaultEntry& fault) {
                const auto is_kind = [&](FaultKind kind) { return RunFacts::is_effective(fault, kind); };
                return fault.target.node.starts_with("zookeeper-") &&
                       std::ranges::any_of(std::array{disk_stall, disk_hang, disk_slow, disk_limit, disk_delay}, is_kind);
              });
     }},
    {{"zookeeper-failover", "Kafka",
      "A fault caused an outage in ZooKeeper mode. Squall's controller writes each change in one transaction, and a leader in "
      "controlled shutdown may still extend its ISR, so Kafka may recover later. Check it on Kafka.",
      DifferenceRemedy::run_on_kafka},
     Part::broker,
     [](const RunFacts& run) {
       const auto follows_fault = [&](const Outage& one) { return one.end > run.result.faults.front().injected_at; };
       return run.plan.ensemble > 0 && run.result.faults_that_hit > 0 && !run.result.faults.empty() &&
              std::ranges::any_of(run.result.impact.outages, follows_fault);
     }},
    {{"corrupt-batch-error", "Kafka",
      "A broker returned KAFKA_STORAGE_ERROR for a corrupt batch. Kafka sends the bytes, so the consumer gets a checksum "
      "error, or wrong data if check.crcs is false."},
     Part::broker,
     [](const RunFacts& run) { return run.hit("log: a read of a damaged range is rejected"); }},
    {{"socket-buffer-defaults", "Kafka",
      "Squall lets the kernel tune the socket buffers that are not set. Kafka fixes them at 64 to 100 KiB, so its connections "
      "are slower over long round trips. Set cluster.emulate = \"kafka\"."},
     Part::broker,
     [](const RunFacts& run) { return !run.plan.emulates_kafka && may_fill_window(run); }},
    {{"first-read-check", "Kafka",
      "Squall reads and checks preloaded data before it first sends it, so one fetcher uses the disk and the network in turn. "
      "Kafka overlaps them, and is up to twice as fast if both have a similar speed. Set cluster.emulate = \"kafka\"."},
     Part::broker,
     [](const RunFacts& run) {
       return !run.plan.disables("squall.log.repair.enable") &&
              std::ranges::any_of(run.plan.topics, &TopicPlan::is_preloaded) &&
              std::ranges::any_of(run.result.impact.cluster.resources, [](const ResourcePeaks& one) {
                return std::min(one.disk_busy_share, one.network_busy_share) > 150'000;
              });
     }},
    {{"send-buffer-overshoot", "Linux",
      "Linux can exceed a send buffer several times during a large write. If a send buffer is the limit here, the real "
      "throughput may be higher, up to the limit of the receive buffer."},
     Part::hardware,
     may_fill_window},
    {{"heavy-packet-loss", "Linux",
      "TCP is modelled as CUBIC. Above 10% packet loss, or from 5% at round trips of 10 ms or less, Linux had a lower "
      "throughput, by up to three times at 20% loss. BBR is not modelled."},
     Part::hardware,
     [](const RunFacts& run) {
       std::int64_t stated = 0;  // faults may overlap
       for (const FaultSpec& one : run.scenario.faults)
         stated += one.kind == FaultKind::loss ? one.value("rate").greatest() : 0;
       return run.had(FaultKind::loss) && (stated == 0 || stated >= probability_certain / 20 || run.scenario.swarm.has_value());
     }},
    {{"full-link-queue", "Linux",
      "A full link is shared as with fair queueing, and drops nothing. Behind a first-in, first-out queue, small requests also "
      "wait for that queue, so real latencies may be higher."},
     Part::hardware,
     [](const RunFacts& run) { return network_peak(run, &ResourcePeaks::network_busy_share) > 900'000; }},
    {{"librdkafka-prefetch", "librdkafka",
      "librdkafka fetches up to 64 MiB ahead of a slow application, and the profile only one response. The real consumer works "
      "on during a short outage, and loses fewer records to retention. Run your own program to measure that."},
     Part::clients,
     [](const RunFacts& run) {
       return run.result.impact.lag.time >= std::chrono::seconds{1} &&
              std::ranges::any_of(run.plan.workloads, [](const WorkloadPlan& one) {
                return one.kind == WorkloadKind::consume && one.client.profile == ClientProfile::librdkafka &&
                       (one.group ? one.group->work : one.think).greatest() > 0;
              });
     }},
    {{"librdkafka-rejoin", "librdkafka",
      "A classic group could not commit for a whole session. The real member's return then depends on a race between its old "
      "commits and its new join, and can take a session less or several minutes more. Run your own program with several "
      "seeds."},
     Part::clients,
     [](const RunFacts& run) {
       return std::ranges::any_of(run.plan.workloads, [&](const WorkloadPlan& one) {
         return one.client.profile == ClientProfile::librdkafka && one.group && one.group->protocol != "consumer" &&
                longest_commit_gap(run.result.impact) >= one.group->session_timeout;
       });
     }},
    {{"schema-registry", "Confluent's registry",
      "A program used Squall's schema registry, which checks no compatibility, credentials, rules or JSON Schema keywords. A "
      "real registry may reject a schema or a client that it accepts. Check schema changes against your own registry."},
     Part::clients,
     [](const RunFacts& run) { return run.result.applications && run.result.applications->registry.requests > 0; }},
    {{"application-memory", "Linux",
      "An application had a memory limit. Its anonymous and shared memory is read every 100 ms, so a shorter peak is missed. "
      "Linux also counts kernel memory and dirty pages. Near the limit, a replay may kill the program at another time."},
     Part::clients,
     [](const RunFacts& run) {
       return std::ranges::any_of(run.plan.applications, [](const ApplicationSpec& one) { return one.memory > 0; });
     }},
    {{"application-recovery", "the Java client and librdkafka",
      "A transaction failed. The simulated application aborts it, and restarts within a second after a fatal error. A real one "
      "may stop for longer or for good, so the outage may be too short. Run your own program."},
     Part::clients,
     [](const RunFacts& run) {
       return (run.uses(ClientProfile::java) || run.uses(ClientProfile::librdkafka)) &&
              std::ranges::any_of(run.result.impact.operations, [](const OperationImpact& one) {
                return one.operation == Operation::transaction && one.failed > 0;
              });
     }},
    {{"client-timing", "the Java client and librdkafka",
      "A client's connection failed or timed out. Its recovery depends on its timers and on which broker it asks next, so one "
      "real outage can differ by a backoff, a commit interval or a request timeout. Sweep over seeds and fault times."},
     Part::clients,
     [](const RunFacts& run) {
       const bool waited = std::max(run.result.impact.write_outage, run.result.impact.read_outage) >= std::chrono::seconds{1};
       return waited && (run.uses(ClientProfile::java) || run.uses(ClientProfile::librdkafka)) &&
              (run.got("REQUEST_TIMED_OUT") || run.got("NETWORK_EXCEPTION"));
     }},
    {{"short-interruptions", "the Java client and librdkafka",
      "After short stalls, errors and leader moves, real outages differed from the profiles' by up to 3 s, and the time "
      "without "
      "commits by up to two commit intervals. Sweep over seeds and fault times, or run your own program."},
     Part::clients,
     [](const RunFacts& run) {
       using enum FaultKind;
       return (run.uses(ClientProfile::java) || run.uses(ClientProfile::librdkafka)) &&
              run.had(pause, connection_stall, flapping, rolling_restart, reassign, unregister_broker, latency, response_delay,
                      request_error, reconnect_storm);
     }},
    {{"injected-errors", "Kafka",
      "A kafka_error about a leader, a coordinator or a rebalance came without its cause: the leader epoch, the coordinator "
      "and the "
      "other members stayed as they were. A throttled connection was not muted. Use reassign, crash or scale for the whole "
      "event."},
     Part::clients,
     [](const RunFacts& run) { return run.had(FaultKind::kafka_error); }},
    {{"sends-in-doubt", "the Java client and librdkafka",
      "A broker rejected a producer's sequence, and the producer failed the records that may already have been appended. The "
      "Java client sends them again, and librdkafka may stop with a fatal error, so the count of failed sends differs. Use a "
      "produce workload with client = \"java\", or run your own program."},
     Part::clients,
     [](const RunFacts& run) { return run.hit("client: records are given up that may have been appended"); }},
    {{"scaled-requests", "the exact run",
      "A scaled run sends fewer and larger requests, and a fleet opens fewer connections. So it understates CPU load, request "
      "quotas and IOPS limits. The report "
      "marks the other figures that scaling distorts. Lower run.scale to confirm them."},
     Part::hardware,
     [](const RunFacts& run) { return run.plan.scale > 1; }},
};

constexpr bool holds_on(Part part, ServerKind servers) {
  switch (part) {
    case Part::broker: return servers.is_inspected;
    case Part::hardware: return servers.is_inspected || servers.is_hosted;
    case Part::programs: return servers.is_hosted;
    case Part::clients: return true;
  }
  return false;
}

}  // namespace known_differences

std::vector<KnownDifference> all_known_differences() {
  std::vector<KnownDifference> all;
  for (const known_differences::Row& row : known_differences::rows) {
    SQUALL_ASSERT(std::ranges::count(all, row.difference.name, &KnownDifference::name) == 0, "each row has its own name");
    all.push_back(row.difference);
  }
  for (const supervisor::EmulationGap& gap : supervisor::emulation_gaps) all.push_back({gap.name, "Linux", gap.text});
  return all;
}

std::vector<KnownDifference> differences_touched(const Scenario& scenario, const Plan& plan, const RunResult& result,
                                                 ServerKind servers) {
  const known_differences::RunFacts run{scenario, plan, result};
  std::vector<KnownDifference> touched;
  for (const known_differences::Row& row : known_differences::rows) {
    if (holds_on(row.part, servers) && row.is_touched(run)) touched.push_back(row.difference);
  }
  for (const supervisor::EmulationGap& gap : supervisor::emulation_gaps) {
    if (run.hit(std::string{supervisor::gap_probe_prefix}.append(gap.name))) touched.push_back({gap.name, "Linux", gap.text});
  }
  return touched;
}

}  // namespace squall::scenarios

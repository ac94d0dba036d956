#include "sim/features/memory/memory_feature.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/config/config.h"
#include "core/base/reached.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/memory/jvm_heap.h"
#include "sim/features/memory/keys/memory_keys.h"
#include "sim/features/replication/resource_meter.h"
#include "sim/scenario/language/feature_row.h"
#include "sim/scenario/language/hardware_keys.h"
#include "sim/scenario/language/machine_limits.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

// A shorter pause only delays requests. A longer one may let a timeout expire, so it counts as a fault.
constexpr Duration long_collection = std::chrono::milliseconds{200};
constexpr Duration noticed_collection = std::chrono::milliseconds{25};  // half of the shortest `Allowances::response`
constexpr Duration downtime_after_exit = std::chrono::seconds{1};

std::int64_t cleaner_buffer_bytes(const broker::BrokerConfig& config) {
  if (!config.is_broker || !config.boolean("log.cleaner.enable")) return 0;
  // Each of Kafka's cleaner threads has one Java array.
  return std::min(config.integer("log.cleaner.dedupe.buffer.size"), config.integer("log.cleaner.threads") * INT32_MAX);
}

// A quota alone adds no cores to the usual machine.
std::int64_t collector_cores(MachineLimits limits) {
  const std::int64_t permitted = limits.usable_cores().value_or(MachineLimits::usual_cores);
  limits.cpu_quota = 0;
  return std::min(permitted, limits.usable_cores().value_or(MachineLimits::usual_cores));
}

// The largest is often the cleaner's buffer, which the load does not change.
std::string largest_holders_text(const std::vector<HeapShare>& holders) {
  const auto text = [](const HeapShare& one) { return fmt::format("{} for {}", show_size(one.bytes), one.holder); };
  const auto next =
      std::ranges::find_if(holders.begin() + 1, holders.end(), [](const HeapShare& one) { return one.holder != idle_holder; });
  const bool names_next = next != holders.end() && 20 * next->bytes >= holders.front().bytes;
  return "with " + text(holders.front()) + (names_next ? " and " + text(*next) : "");
}

}  // namespace

class MemoryFeature::State {
 public:
  State(ClusterRun& run, ImpactMeter& impact) : run_{run}, impact_{impact} {}

  void sample() {
    if (cluster_.stopping || run_.stopped()) return;
    // Servers are added to the cluster after its features.
    while (servers_.size() < cluster_.servers.size()) add(cluster_.servers[servers_.size()]);
    for (std::size_t at = 0; at < servers_.size(); ++at) {
      if (cluster_.target.state(cluster_.servers[at].node) == ProcessState::running) sample(cluster_.servers[at], servers_[at]);
    }
  }

  // A server that has loaded too much must not serve until the next sample.
  void note_start() {
    for (Server& server : servers_) {
      if (server.process) server.process->next_count = {};
    }
    cluster_.target.after({}, [this] { sample(); });
  }

  [[nodiscard]] std::vector<MemoryUse> uses() const {
    std::vector<MemoryUse> all;
    for (const Server& server : servers_) {
      if (server.process && (limits_.heap > 0 || server.use.exits > 0)) all.push_back(server.use);
    }
    return all;
  }

 private:
  // The state of one process.
  struct Process {
    std::uint32_t incarnation = 0;
    JvmHeap heap;
    ProcessWork work{};
    Instant started{};
    Instant next_count{};
    runtime::Holdings held{};
  };
  struct Server {
    MemoryUse use;
    std::optional<Process> process{};
  };

  void add(const ServerNode& node) {
    servers_.push_back({.use = {.node = node.name, .heap_bytes = limits_.heap}});
    if (limits_.open_files == 0) return;
    cluster_.inspector->on_descriptor_limit(node.node, [this, index = node.node](bool is_accept) {
      if (is_accept) return run_.model.quiet.disturb(cluster_.now(), false);
      run_.model.quiet.fault(FaultKind::fd_limit, cluster_.now(), RunDriver::step);
      run_.model.quiet.fault_target(FaultKind::fd_limit, index);
    });
  }

  [[nodiscard]] ServerRoles roles_of(const ServerNode& node) const {
    return {.is_broker = node.plan->is_broker,
            .is_controller = node.plan->is_controller,
            .is_zookeeper_controller = cluster_.znodes_decide && cluster_.view().active_controller() == node.plan->id,
            .uses_tls = cluster_.plan.security && cluster_.plan.security->uses_tls(),
            .cleaner_bytes = cleaner_buffer_bytes(*node.config)};
  }

  // Counting visits every replica and group, so it is rarer in a large cluster.
  void count_holdings(const ServerNode& node, Process& process) const {
    using enum runtime::Held;
    if (cluster_.now() < process.next_count) return;
    runtime::Holdings& held = process.held = cluster_.inspector->holdings(node.node);
    process.next_count = cluster_.now() + (held[replica] + held[group]) * std::chrono::microseconds{100};
    const ServerInspector* const inspected = cluster_.inspect(node);
    if (cluster_.plan.scale == 1 || inspected == nullptr) return;
    held[producer] = real_producer_state(cluster_, *inspected).entries;
    held[request_byte] *= cluster_.plan.scale;
  }

  void sample(const ServerNode& node, Server& server) {
    const ProcessWork work = cluster_.inspector->process_work(node.node);
    if (const std::uint32_t incarnation = cluster_.target.incarnation(node.node);
        !server.process || server.process->incarnation != incarnation) {
      server.process = Process{incarnation, JvmHeap{limits_.heap_or_default(), cores_}, work, cluster_.now()};
    }
    Process& process = *server.process;
    if (process.incarnation > 1 && cluster_.now() < process.started + limits_.start_time)
      return run_.model.quiet.disturb(cluster_.now(), false);
    count_holdings(node, process);
    const std::vector<HeapShare> holders = live_heap(process.held, roles_of(node));
    std::int64_t live = 0;
    for (const HeapShare& one : holders) live += one.bytes;
    if (live > server.use.live_bytes) {
      server.use.live_bytes = live;
      server.use.holders = holders;
      check_bound(server.use);
    }
    if ((limits_.heap > 0 || memory_ > 0) && !process.heap.can_hold(live)) {
      reached<"memory: a server runs out of heap">();
      return exit(
          node, server, "OutOfMemoryError: Java heap space",
          fmt::format("ran out of its heap of {}, {}", show_size(limits_.heap_or_default()), largest_holders_text(holders)));
    }
    // Kafka maps the two indexes of each segment.
    if (const std::int64_t segments = process.held[runtime::Held::segment]; maps_max_ > 0 && 2 * segments > maps_max_) {
      return exit(node, server, "OutOfMemoryError: Map failed",
                  fmt::format("has {} segments, whose indexes exceed vm.max_map_count = {}", segments, maps_max_));
    }
    const ProcessWork before = std::exchange(process.work, work);
    const std::int64_t garbage = garbage_bytes({.requests = work.requests - before.requests,
                                                .received_bytes = work.received_bytes - before.received_bytes,
                                                .znode_responses = work.znode_responses - before.znode_responses,
                                                .partition_updates = work.partition_updates - before.partition_updates});
    const std::int64_t arrays = cleaner_buffer_bytes(*node.config) + process.held[runtime::Held::request_byte];
    const JvmHeap::Collections collections =
        process.heap.can_hold(live) ? process.heap.allocate(live, arrays, garbage) : JvmHeap::Collections{};
    if (const std::int64_t size = process.heap.touched_bytes() + MachineLimits::outside_heap;
        memory_ > 0 && size + work.taken_memory > memory_) {
      return exit(node, server, "killed for lack of memory",
                  fmt::format("was killed: with a heap of {}, it used {} of the machine's {}{}",
                              show_size(limits_.heap_or_default()), show_size(size), show_size(memory_),
                              work.taken_memory == 0 ? "" : ", and another process " + show_size(work.taken_memory)));
    }
    if (limits_.heap > 0 && collections.count > 0)
      collect(node, server, collections,
              fmt::format("{} of its heap is live, {}", show_size(live), largest_holders_text(holders)));
  }

  void check_bound(const MemoryUse& use) const {
    const std::optional<Value>& bound = cluster_.scenario.expect.impact.heap_max;
    if (!bound) return;
    const bool is_share = bound->unit() == Unit::probability;
    if (use.live_bytes <= (is_share ? in_proportion(limits_.heap, bound->least(), probability_certain) : bound->least()))
      return;
    impact_.breach("heap_max", fmt::format("the live heap of {} reached {} of {}, {}, but heap_max is {}", use.node,
                                           show_size(use.live_bytes), show_size(limits_.heap),
                                           largest_holders_text(use.holders), bound->to_string()));
  }

  void collect(const ServerNode& node, Server& server, const JvmHeap::Collections& collections, const std::string& why) {
    const Duration pause = std::chrono::ceil<std::chrono::milliseconds>(collections.count * collections.pause);
    MemoryUse& use = server.use;
    use.collections += collections.count;
    use.full_collections += collections.are_full ? collections.count : 0;
    use.paused += pause;
    use.longest_pause = std::max(use.longest_pause, pause);
    use.longest_collection = std::max(use.longest_collection, collections.pause);
    if (pause < long_collection) {
      if (pause >= noticed_collection) run_.model.quiet.disturb(cluster_.now(), true);
      return cluster_.target.fault_injector()->hold_cores(node.node, pause);
    }
    reached<"memory: a long collection pauses a server">();
    use.last_harm = cluster_.now() + pause;
    run_.faults.inject_by_load({.kind = FaultKind::pause,
                                .node = node.node,
                                .lasts = pause,
                                .name = "garbage-collection",
                                .description = fmt::format("{} paused for {}: {}", node.name, show(pause), why)});
  }

  void exit(const ServerNode& node, Server& server, const std::string& error, const std::string& what) {
    ++server.use.exits;
    server.use.last_harm = cluster_.now() + downtime_after_exit + limits_.start_time;
    cluster_.record.add_exit(node.node, cluster_.now(), error, !node.serving);
    run_.faults.inject_by_load({.kind = FaultKind::crash,
                                .node = node.node,
                                .lasts = downtime_after_exit,
                                .name = "out-of-memory",
                                .description = fmt::format("{} {}", node.name, what)});
  }

  ClusterRun& run_;
  ImpactMeter& impact_;
  Cluster& cluster_ = run_.cluster;
  const MachineLimits& limits_ = cluster_.scenario.cluster.limits;
  std::int64_t memory_ = limits_.machine_memory();
  std::int64_t cores_ = collector_cores(limits_);
  std::int64_t maps_max_ = static_cast<std::int64_t>(configured_profile(cluster_.scenario.cluster).vm.max_map_count);
  std::vector<Server> servers_;
};

MemoryFeature::MemoryFeature(ClusterRun& run, ImpactMeter& impact) {
  Cluster& cluster = run.cluster;
  const ClusterSpec& spec = cluster.scenario.cluster;
  if (cluster.inspector == nullptr) return;
  // The time limits of the recovery assume a quick start.
  if (spec.limits.start_time > Duration{}) {
    const auto steps = std::ranges::count_if(cluster.plan.faults, is_operator_step, &FaultSpec::kind);
    run.faults.steps().extend_time_limit(steps * std::ssize(cluster.plan.servers) * spec.limits.start_time);
    run.hooks.on(
        RunStage::before_recovery,
        [&run, &cluster] {
          const auto serves = [](const ServerNode& one) { return one.absent || one.serving; };
          run.driver.run_until("recovering", cluster.now() + cluster.scenario.cluster.limits.start_time,
                               [&] { return std::ranges::all_of(cluster.servers, serves); });
        },
        Turn::early);
  }
  if (spec.limits.given_keys().empty() && configured_profile(spec).vm.max_map_count == 0) return;
  if (const std::int64_t memory = spec.limits.machine_memory();
      memory > 0 && spec.limits.heap_or_default() + MachineLimits::outside_heap > memory) {
    impact.add_note(
        fmt::format("a heap of {} and {} for the rest of the JVM exceed the machine's {}: Linux may kill a server that has "
                    "touched its whole heap, but Squall counts only the live objects and the young generation",
                    show_size(spec.limits.heap_or_default()), show_size(MachineLimits::outside_heap), show_size(memory)));
  }
  state_ = std::make_unique<State>(run, impact);
  run.hooks.on_sample([this] { state_->sample(); });
  run.hooks.on_event([this](const runtime::ProductEvent& event) {
    if (event.name == runtime::EventName::node_started) state_->note_start();
  });
  impact.measure_memory_with([this] { return state_->uses(); });
}

MemoryFeature::~MemoryFeature() = default;

extern constinit const FeatureRow memory_feature{
    .name = "memory",
    .keys = &schema::memory_feature_keys,
    .start = [](const FeatureSetup& setup) -> std::shared_ptr<void> {
      return std::make_shared<MemoryFeature>(setup.run, setup.impact);
    },
};

}  // namespace squall::scenarios

#include "doctor/sources/jmx_translation.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <set>

#include "doctor/sources/jmx_names.h"

namespace squall::doctor {
namespace {

using ScrapeValues = std::vector<double>;  // one for each scrape of a node
using TargetLabels = std::vector<std::pair<std::string_view, std::string_view>>;
constexpr double not_scraped = std::numeric_limits<double>::quiet_NaN();
constexpr double running_broker_state = 3;
constexpr double fenced_registration_state = 10;
constexpr double stall_seconds_min = 0.05;  // as in squall_event_loop_stall_seconds

// Replaces the values of an enumeration by 1 where it has this one, and otherwise by 0.
void mark_state(ScrapeValues& states, double wanted) {
  for (double& state : states) {
    if (!std::isnan(state)) state = state == wanted ? 1 : 0;
  }
}

// The first sample counts as growth from zero, and a decrease is a reset.
ScrapeValues growth_per_scrape(ScrapeValues counter) {
  double previous = 0;
  for (double& value : counter) {
    if (std::isnan(value)) continue;
    const double now = value;
    value = now >= previous ? now - previous : now;
    previous = now;
  }
  return counter;
}

// Returns the labels of the translated series, or nothing if the rule does not apply.
std::optional<TargetLabels> translate_jmx_labels(const JmxRule& rule, const Series& source) {
  const std::string_view topic = source.label("topic");
  if ((rule.scope == JmxScope::per_topic && topic.empty()) || (rule.scope == JmxScope::all_topics && !topic.empty())) return {};
  if (topic == "__cluster_metadata" || source.label("error") == "NONE" || source.label("isfuture") == "true") return {};
  // Kafka counts each fetch twice: as Fetch, and as FetchConsumer or FetchFollower.
  const std::string_view api = source.label("request");
  if (rule.kind == JmxKind::timer ? api == "Fetch" : api == "FetchConsumer" || api == "FetchFollower") return {};
  std::string_view directory = source.label("logdirectory");
  if (directory.size() >= 2 && directory.starts_with('"') && directory.ends_with('"'))
    directory = directory.substr(1, directory.size() - 2);
  TargetLabels labels{{"api", api},
                      {"error", source.label("error")},
                      {"topic", topic},
                      {"dir", directory},
                      {"partition", source.label("partition")},
                      {"broker", source.label("broker")},
                      {rule.label_name, rule.label_value}};
  std::erase_if(labels, [](const auto& label) { return label.second.empty(); });
  return labels;
}

class KafkaNodeTranslator {
 public:
  using Sources = std::map<std::string_view, std::vector<const Series*>>;  // by canonical name

  KafkaNodeTranslator(Sources sources, SeriesSet& into) : sources_{std::move(sources)}, into_{into} {
    // The CPU time changes with every scrape, so its times are exact. A Series evens out the times of equal values.
    const auto cpu_time = sources_.find("process.cpu_seconds");
    const Series* clock = (cpu_time != sources_.end() ? cpu_time : sources_.begin())->second.front();
    for (const auto& [name, all] : sources_) {
      if (all.front()->size() > clock->size()) clock = all.front();
    }
    instance_ = clock->label("instance");
    job_ = clock->label("job");
    for (const Sample& sample : clock->samples()) times_ms_.push_back(sample.time_ms);
  }

  void translate(std::optional<NodeId> id) {
    find_led_partitions();
    for (const JmxRule& rule : jmx_rules()) {
      if (!rule.target.empty()) apply(rule);
    }
    translate_busy_time();
    translate_gc_pauses();
    for (const auto& [target, values] : totals_) store(target.first, target.second, values, !gauges_.contains(target.first));
    store_identity(id);
  }

 private:
  using PartitionLabels = std::pair<std::string_view, std::string_view>;

  [[nodiscard]] std::span<const Series* const> sources(std::string_view name) const {
    const auto found = sources_.find(name);
    return found == sources_.end() ? std::span<const Series* const>{} : found->second;
  }

  [[nodiscard]] ScrapeValues values_of(const Series& series) const {
    ScrapeValues values(times_ms_.size(), not_scraped);
    for (const Sample& sample : series.samples()) {
      auto nearest = std::ranges::lower_bound(times_ms_, sample.time_ms);
      if (nearest == times_ms_.end() ||
          (nearest != times_ms_.begin() && sample.time_ms - nearest[-1] < *nearest - sample.time_ms)) {
        --nearest;
      }
      values[static_cast<std::size_t>(nearest - times_ms_.begin())] = sample.value;
    }
    return values;
  }

  // Returns the values of the series of `name` that has the labels of `like`.
  [[nodiscard]] std::optional<ScrapeValues> sibling(std::string_view name, const Series& like) const {
    const auto all = sources(name);
    const auto found = std::ranges::find(all, like.labels(), &Series::labels);
    return found == all.end() ? std::nullopt : std::optional{values_of(**found)};
  }

  [[nodiscard]] ScrapeValues single(std::string_view name) const {
    return sources(name).empty() ? ScrapeValues(times_ms_.size(), not_scraped) : values_of(*sources(name).front());
  }

  void add_to_total(std::string name, const TargetLabels& labels, const ScrapeValues& values) {
    ScrapeValues& total = totals_.try_emplace({std::move(name), labels}, values.size(), not_scraped).first->second;
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (!std::isnan(values[i])) total[i] = std::isnan(total[i]) ? values[i] : total[i] + values[i];
    }
  }

  void store(std::string_view name, const TargetLabels& own_labels, const ScrapeValues& values, bool accumulate = false) {
    std::vector<Label> labels{{"instance", instance_}, {"job", job_}};
    for (const auto& [key, value] : own_labels) labels.push_back({key, value});
    double sum = 0;
    Series* series = nullptr;
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (std::isnan(values[i])) continue;
      if (series == nullptr) series = &into_.series(name, labels);
      sum += values[i];
      series->append(times_ms_[i], accumulate ? sum : values[i]);
    }
  }

  // ReplicasCount is 0 on a follower.
  void find_led_partitions() {
    for (const Series* series : sources("kafka.cluster.partition.replicascount")) {
      replica_counts_[{series->label("topic"), series->label("partition")}] = series;
    }
  }

  // Removes the values of scrapes at which the node did not have the role that the rule needs.
  void restrict_to_scope(const JmxRule& rule, const Series& source, ScrapeValues& values) const {
    ScrapeValues role(values.size(), 0);
    if (rule.scope == JmxScope::active_controller) {
      role = single("kafka.controller.kafkacontroller.activecontrollercount");
    } else if (rule.scope != JmxScope::led_partitions) {
      return;
    } else if (const auto found = replica_counts_.find({source.label("topic"), source.label("partition")});
               found != replica_counts_.end()) {
      role = values_of(*found->second);
    }
    const bool omits_zero = rule.target == "squall_partition_last_stable_offset_lag_records";
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (!(role[i] > 0) || (omits_zero && values[i] == 0)) values[i] = not_scraped;
    }
  }

  void apply(const JmxRule& rule) {
    const std::string target{rule.target};
    const std::string name = std::string{rule.source} + (rule.kind == JmxKind::timer ? ":count" : "");
    for (const Series* source : sources(name)) {
      const std::optional<TargetLabels> labels = translate_jmx_labels(rule, *source);
      if (!labels) continue;
      ScrapeValues values = values_of(*source);
      if (rule.kind == JmxKind::timer) {
        apply_timer(rule, *source, *labels, values);
      } else if (rule.kind != JmxKind::gauge) {
        add_to_total(target, *labels, growth_per_scrape(std::move(values)));
      } else {
        restrict_to_scope(rule, *source, values);
        if (rule.target == "squall_controller_broker_fenced") mark_state(values, fenced_registration_state);
        if (source->label("partition").empty()) {
          gauges_.insert(target);
          add_to_total(target, *labels, values);
        } else {
          store(target, *labels, values);
        }
      }
    }
  }

  // Mean covers the life of the process, so Mean * Count is the exact sum. The median is only an estimate of recent requests.
  void apply_timer(const JmxRule& rule, const Series& source, const TargetLabels& labels, const ScrapeValues& counts) {
    if (source.is_constant() && source.last().value == 0) return;
    const ScrapeValues requests = growth_per_scrape(counts);
    const std::optional<ScrapeValues> mean = sibling(std::string{rule.source} + ":mean", source);
    const std::optional<ScrapeValues> typical = mean ? mean : sibling(std::string{rule.source} + ":median", source);
    if (!typical) return;
    ScrapeValues seconds = *typical;
    double previous_sum = 0;
    for (std::size_t i = 0; i < seconds.size(); ++i) {
      const double sum = seconds[i] * (mean ? counts[i] : requests[i]) / 1000;
      if (std::isnan(sum)) {
        seconds[i] = not_scraped;
        continue;
      }
      // The two attributes are read at different moments, so the product can fall a little without a restart.
      if (!mean || requests[i] == counts[i]) previous_sum = 0;
      seconds[i] = std::max(sum - previous_sum, 0.0);
      previous_sum += seconds[i];
    }
    add_to_total(std::string{rule.target} + "_count", labels, requests);
    add_to_total(std::string{rule.target} + "_sum", labels, seconds);
  }

  // The meter counts the idle nanoseconds of an average request handler thread.
  void translate_busy_time() {
    const ScrapeValues idle_ns = single("kafka.server.kafkarequesthandlerpool.requesthandleravgidlepercent");
    ScrapeValues busy(idle_ns.size(), not_scraped);
    ScrapeValues threads = busy;
    std::optional<std::size_t> previous;
    double balance = 0;  // idle time is reported late, when a thread wakes up
    for (std::size_t i = 0; i < idle_ns.size(); ++i) {
      if (std::isnan(idle_ns[i])) continue;
      if (previous && idle_ns[i] >= idle_ns[*previous]) {
        balance += Window{times_ms_[*previous], times_ms_[i]}.seconds() - (idle_ns[i] - idle_ns[*previous]) / 1e9;
      }
      busy[i] = std::max(balance, 0.0);
      balance = std::max(balance - busy[i], -1.0);
      threads[i] = 1;
      previous = i;
    }
    add_to_total("squall_event_loop_busy_seconds_total", {}, busy);
    store("squall_event_loop_threads", {}, threads);
  }

  void translate_gc_pauses() {
    for (const Series* source : sources("jvm.gc_collection_seconds_sum")) {
      const std::optional<ScrapeValues> counts = sibling("jvm.gc_collection_seconds_count", *source);
      if (!counts || source->label("gc").ends_with("Cycles")) continue;  // concurrent work of ZGC and Shenandoah
      ScrapeValues seconds = growth_per_scrape(values_of(*source));
      ScrapeValues pauses = growth_per_scrape(*counts);
      for (std::size_t i = 0; i < seconds.size(); ++i) {
        if (seconds[i] < stall_seconds_min * pauses[i]) seconds[i] = pauses[i] = 0;
      }
      add_to_total("squall_event_loop_stall_seconds_sum", {}, seconds);
      add_to_total("squall_event_loop_stall_seconds_count", {}, pauses);
    }
  }

  void store_identity(std::optional<NodeId> id) {
    ScrapeValues ready = single("kafka.server.kafkaserver.brokerstate");
    mark_state(ready, running_broker_state);
    store("squall_node_ready", {}, ready);
    if (!id) return;
    const bool is_broker = sources_.contains("kafka.server.replicamanager.partitioncount");
    // In ZooKeeper mode every broker has the controller's MBeans, and only in KRaft mode they include this one.
    const bool is_voter = !is_broker || sources_.contains("kafka.controller.kafkacontroller.newactivecontrollerscount");
    const std::string_view roles = !is_broker ? "controller" : is_voter ? "broker,controller" : "broker";
    store("squall_node_info", {{"node_id", std::to_string(id->value())}, {"roles", roles}}, ScrapeValues(times_ms_.size(), 1));
  }

  Sources sources_;
  SeriesSet& into_;
  std::string_view instance_;
  std::string_view job_;
  std::vector<TimeMs> times_ms_;
  std::map<PartitionLabels, const Series*> replica_counts_;
  std::map<std::pair<std::string, TargetLabels>, ScrapeValues> totals_;  // of a counter: its growth per scrape
  std::set<std::string> gauges_;                                         // the names in `totals_` that are not counters
};

// A follower does not know who leads. This gives every replica the id of the broker that reports itself as the leader.
void add_partition_leaders(const SeriesSet& jmx, const NodeIds& ids, SeriesSet& into) {
  std::map<std::array<std::string_view, 2>, std::vector<const Series*>> partitions;
  for (const Series* series : jmx.select("kafka.cluster.partition.replicascount")) {
    partitions[{series->label("topic"), series->label("partition")}].push_back(series);
  }
  for (const auto& [key, replicas] : partitions) {
    for (const Series* replica : replicas) {
      const std::array<Label, 4> labels{
          {{"instance", replica->label("instance")}, {"job", replica->label("job")}, {"topic", key[0]}, {"partition", key[1]}}};
      for (const Sample& sample : replica->samples()) {
        // A dead leader's last claim stays in its series, so the most recently scraped claim wins.
        const Series* leader = sample.value > 0 ? replica : nullptr;
        for (const Series* other : replicas) {
          if (sample.value > 0 || !(other->at(std::max(sample.time_ms, other->first().time_ms)) > 0.0)) continue;
          if (leader == nullptr || other->last().time_ms > leader->last().time_ms) leader = other;
        }
        const auto id = leader == nullptr ? ids.end() : ids.find(leader->label("instance"));
        if (id != ids.end()) into.add("squall_partition_leader", labels, sample.time_ms, id->second.value());
      }
    }
  }
}

}  // namespace

void translate_jmx_metrics(const SeriesSet& jmx, const NodeIds& ids, Observation& observation) {
  std::map<std::string_view, KafkaNodeTranslator::Sources> nodes;
  for (const std::string_view instance : kafka_instances(jmx)) nodes[instance];
  for (const std::string_view name : jmx.names()) {
    for (const Series* series : jmx.select(name)) {
      const auto node = nodes.find(series->label("instance"));
      if (node != nodes.end()) node->second[name].push_back(series);
    }
  }
  for (auto& [instance, sources] : nodes) {
    const auto id = ids.find(instance);
    KafkaNodeTranslator{std::move(sources), observation.metrics}.translate(id == ids.end() ? std::nullopt
                                                                                           : std::optional{id->second});
  }
  // The admin API knows the leaders better.
  if (observation.cluster.topics.empty()) add_partition_leaders(jmx, ids, observation.metrics);
}

}  // namespace squall::doctor

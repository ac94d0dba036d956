#include "tools/doctor/sources/jmx_translation.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <set>

#include "tools/doctor/sources/jmx_names.h"
#include "tools/doctor/sources/scrape_clock.h"

namespace squall::doctor {
namespace {

using TargetLabels = std::vector<std::pair<std::string_view, std::string_view>>;
constexpr double running_broker_state = 3;
constexpr double saturated_idle_share = 0.2;
constexpr double fenced_registration_state = 10;
constexpr double stall_seconds_min = 0.05;  // as in squall_event_loop_stall_seconds

// Replaces the values of an enumeration by 1 where it has this one, and otherwise by 0.
void mark_state(ScrapeValues& states, double wanted) {
  for (double& state : states) {
    if (!std::isnan(state)) state = state == wanted ? 1 : 0;
  }
}

// Estimates the mean from quantiles. Each stands for the requests up to the next one, and the lowest also for all faster ones.
ScrapeValues mean_of_quantiles(const std::map<double, ScrapeValues>& quantiles) {
  ScrapeValues mean;
  for (auto one = quantiles.begin(); one != quantiles.end(); ++one) {
    const double share =
        (std::next(one) == quantiles.end() ? 1 : std::next(one)->first) - (one == quantiles.begin() ? 0 : one->first);
    ScrapeValues part = one->second;
    for (double& value : part) value *= share;
    add_scrape_values(mean, part);
  }
  return mean;
}

// Returns the labels of the translated series, or nothing if the rule does not apply.
std::optional<TargetLabels> translate_jmx_labels(const JmxRule& rule, const Series& source) {
  const std::string_view topic = source.label("topic");
  if ((rule.scope == JmxScope::per_topic && topic.empty()) || (rule.scope == JmxScope::all_topics && !topic.empty())) return {};
  if (topic == "__cluster_metadata" || source.label("error") == "NONE" || source.label("isfuture") == "true") return {};
  // Kafka counts each fetch twice: as Fetch, and as FetchConsumer or FetchFollower.
  const std::string_view api = source.label("request");
  if (rule.kind == JmxKind::timer ? api == "Fetch" : api == "FetchConsumer" || api == "FetchFollower") return {};
  if (rule.scope == JmxScope::heap && source.label("area") != "heap") return {};
  if (rule.scope == JmxScope::fetches && source.label("delayedoperation") != "Fetch") return {};
  if (rule.scope == JmxScope::summed) return TargetLabels{};
  const bool lacks_error = rule.target == "squall_broker_request_errors_total" && source.label("error").empty();
  std::string_view directory = source.label("logdirectory");
  if (directory.size() >= 2 && directory.starts_with('"') && directory.ends_with('"'))
    directory = directory.substr(1, directory.size() - 2);
  TargetLabels labels{{"api", api},
                      {"error", lacks_error ? "UNSPECIFIED" : source.label("error")},
                      {"topic", topic},
                      {"dir", directory},
                      {"partition", source.label("partition")},
                      {"broker", rule.target == "squall_controller_broker_fenced" ? source.label("broker") : ""},
                      {"listener", rule.scope == JmxScope::by_listener ? source.label("listener") : ""},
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
    for (const Sample& sample : clock->samples()) clock_.times_ms.push_back(sample.time_ms);
  }

  void translate(const Settings& identity) {
    find_led_partitions();
    for (const JmxRule& rule : jmx_rules()) {
      if (rule.label_name == "quota") {
        translate_throttling(rule);
      } else if (rule.kind == JmxKind::timer) {
        apply_timer(rule);
      } else if (!rule.target.empty() && sources(rule.unless).empty() && sources(std::string{rule.unless} + ":rate").empty()) {
        apply(rule);
      }
    }
    translate_busy_time();
    translate_gc_pauses();
    for (const auto& [target, values] : totals_) store(target.first, target.second, values, !gauges_.contains(target.first));
    store_identity(identity);
  }

 private:
  using PartitionLabels = std::pair<std::string_view, std::string_view>;

  [[nodiscard]] std::span<const Series* const> sources(std::string_view name) const {
    const auto found = sources_.find(name);
    return found == sources_.end() ? std::span<const Series* const>{} : found->second;
  }

  // Returns the values of the series of `name` that has the labels of `like`.
  [[nodiscard]] std::optional<ScrapeValues> sibling(std::string_view name, const Series& like) const {
    const auto all = sources(name);
    const auto found = std::ranges::find(all, like.labels(), &Series::labels);
    return found == all.end() ? std::nullopt : std::optional{clock_.values_of(**found)};
  }

  [[nodiscard]] ScrapeValues single(std::string_view name) const {
    return sources(name).empty() ? clock_.filled() : clock_.values_of(*sources(name).front());
  }

  void add_to_total(std::string name, const TargetLabels& labels, const ScrapeValues& values) {
    add_scrape_values(totals_[{std::move(name), labels}], values);
  }

  void store(std::string_view name, const TargetLabels& own_labels, const ScrapeValues& values, bool accumulate = false) {
    Settings labels{{"instance", std::string{instance_}}, {"job", std::string{job_}}};
    for (const auto& [key, value] : own_labels) labels.emplace(key, value);
    clock_.store(into_, name, labels, accumulate ? running_total(values) : values);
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
      role = clock_.values_of(*found->second);
    }
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (!(role[i] > 0)) values[i] = not_scraped;
    }
  }

  void apply(const JmxRule& rule) {
    const std::string target{rule.target};
    const bool has_only_rates = sources(rule.source).empty();
    for (const Series* source : sources(std::string{rule.source} + (has_only_rates ? ":rate" : ""))) {
      const std::optional<TargetLabels> labels = translate_jmx_labels(rule, *source);
      if (!labels) continue;
      ScrapeValues values = clock_.values_of(*source);
      if (rule.kind == JmxKind::meter || rule.kind == JmxKind::counter) {
        add_to_total(
            target, *labels,
            rule.kind == JmxKind::meter ? meter_growth(*source, has_only_rates) : growth_per_scrape(std::move(values)));
      } else {
        for (double& value : values) value /= rule.kind == JmxKind::milliseconds ? 1000 : 1;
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

  // Some rules export a rate under the name that others give to the count, which is always a whole number.
  [[nodiscard]] ScrapeValues meter_growth(const Series& meter, bool is_rate) const {
    const ScrapeValues values = clock_.values_of(meter);
    is_rate = is_rate || std::ranges::any_of(values, [](double value) { return value > std::floor(value); });
    return is_rate ? clock_.growth_at(values) : growth_per_scrape(values);
  }

  // Returns the requests per scrape of a timer without a count. Flushes have no other counter, and weigh one per scrape.
  [[nodiscard]] ScrapeValues requests_of(std::string_view api) const {
    if (api.empty()) return clock_.filled(1);
    const std::string name = "kafka.network.requestmetrics.requests";
    const bool has_only_rates = sources(name).empty();
    ScrapeValues requests;
    for (const Series* meter : sources(has_only_rates ? name + ":rate" : name)) {
      if (meter->label("request") == api) add_scrape_values(requests, meter_growth(*meter, has_only_rates));
    }
    if (!requests.empty() || api != "Produce") return requests;
    for (const Series* meter : sources("kafka.server.brokertopicmetrics.totalproducerequests")) {
      if (meter->label("topic").empty()) add_scrape_values(requests, meter_growth(*meter, false));
    }
    return requests;
  }

  struct Timer {
    std::string_view api;
    ScrapeValues counts;
    ScrapeValues mean;
    std::map<double, ScrapeValues> quantiles;
  };

  void apply_timer(const JmxRule& rule) {
    std::map<TargetLabels, Timer> timers;
    for (const std::string_view attribute : {":count", ":mean", ":quantile"}) {
      for (const Series* source : sources(std::string{rule.source}.append(attribute))) {
        const std::optional<TargetLabels> labels = translate_jmx_labels(rule, *source);
        if (!labels) continue;
        Timer& timer = timers[*labels];
        timer.api = source->label("request");
        const std::string_view text = source->label("quantile");
        double quantile = -1;
        std::from_chars(text.data(), text.data() + text.size(), quantile);
        if (quantile >= 0 && quantile <= 1) timer.quantiles[quantile] = clock_.values_of(*source);
        if (attribute != ":quantile") (attribute == ":count" ? timer.counts : timer.mean) = clock_.values_of(*source);
      }
    }
    for (const auto& [labels, timer] : timers) add_timer(rule, labels, timer);
  }

  // Mean covers the life of the process, so Mean * Count is the exact sum. Quantiles describe a sample of recent requests.
  void add_timer(const JmxRule& rule, TargetLabels labels, const Timer& timer) {
    const ScrapeValues& counts = timer.counts;
    const ScrapeValues requests = counts.empty() ? requests_of(timer.api) : growth_per_scrape(counts);
    const bool mean = !timer.mean.empty() && !counts.empty();
    ScrapeValues seconds = mean ? timer.mean : mean_of_quantiles(timer.quantiles);
    if (seconds.empty() || std::ranges::none_of(requests, [](double count) { return count > 0; })) return;
    if (!mean && timer.api == "Produce" && rule.target == "squall_broker_request_seconds") {
      ScrapeValues tail = timer.quantiles.rbegin()->second;
      for (double& value : tail) value /= 1000;
      store("squall_broker_produce_tail_seconds", {}, tail);
    }
    if (!mean) labels.emplace_back("estimated_from", "quantiles");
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

  // Kafka reports only the mean delay of recently throttled responses. This assumes one such response per second.
  void translate_throttling(const JmxRule& rule) {
    for (const Series* source : sources(rule.source)) {
      ScrapeValues shares = clock_.values_of(*source);
      for (double& share : shares) share = share > 0 ? std::min(share / 1000, 1.0) : 0;
      const ScrapeValues seconds = clock_.growth_at(std::move(shares));
      add_to_total("squall_quota_throttle_seconds_total", {{"quota", rule.label_value}}, seconds);
      add_to_total("squall_quota_client_throttle_seconds_total",
                   {{"quota", rule.label_value}, {"user", source->label("user")}, {"client", source->label("clientid")}},
                   seconds);
    }
  }

  // Returns the idle nanoseconds of an average request handler thread; on a combined node, of the broker's pool if possible.
  [[nodiscard]] ScrapeValues idle_time() const {
    for (const char* meter :
         {"brokerrequesthandleravgidlepercent", "requesthandleravgidlepercent", "requesthandleravgidlepercent:rate"}) {
      const std::string name = std::string{"kafka.server.kafkarequesthandlerpool."} + meter;
      if (sources(name).empty()) continue;
      ScrapeValues values = single(name);
      if (std::ranges::any_of(values, [](double value) { return value > 100; })) return values;
      for (double& share : values) share *= 1e9;
      return running_total(clock_.growth_at(std::move(values)));
    }
    return clock_.filled();
  }

  // Either pool can be the bottleneck. This gauge is too low while its first window fills, so only lasting saturation counts.
  void add_saturated_network_threads(ScrapeValues& busy) const {
    const ScrapeValues idle = single("kafka.network.socketserver.networkprocessoravgidlepercent");
    for (std::size_t i = 1; i < busy.size(); ++i) {
      if (!(idle[i - 1] <= saturated_idle_share && idle[i] <= saturated_idle_share)) continue;
      busy[i] = std::fmax(busy[i], (1 - idle[i]) * Window{clock_.times_ms[i - 1], clock_.times_ms[i]}.seconds());
    }
  }

  void translate_busy_time() {
    const ScrapeValues idle_ns = idle_time();
    ScrapeValues busy(idle_ns.size(), not_scraped);
    ScrapeValues threads = busy;
    std::optional<std::size_t> previous;
    double balance = 0;  // idle time is reported late, when a thread wakes up
    for (std::size_t i = 0; i < idle_ns.size(); ++i) {
      if (std::isnan(idle_ns[i])) continue;
      if (previous && idle_ns[i] >= idle_ns[*previous]) {
        balance += Window{clock_.times_ms[*previous], clock_.times_ms[i]}.seconds() - (idle_ns[i] - idle_ns[*previous]) / 1e9;
      }
      busy[i] = std::max(balance, 0.0);
      balance = std::max(balance - busy[i], -1.0);
      threads[i] = 1;
      previous = i;
    }
    add_saturated_network_threads(busy);
    add_to_total("squall_event_loop_busy_seconds_total", {}, busy);
    store("squall_event_loop_threads", {}, threads);
  }

  void translate_gc_pauses() {
    for (const Series* source : sources("jvm.gc_collection_seconds_sum")) {
      const std::optional<ScrapeValues> counts = sibling("jvm.gc_collection_seconds_count", *source);
      if (!counts || source->label("gc").ends_with("Cycles")) continue;  // concurrent work of ZGC and Shenandoah
      ScrapeValues seconds = growth_per_scrape(clock_.values_of(*source));
      ScrapeValues pauses = growth_per_scrape(*counts);
      for (std::size_t i = 0; i < seconds.size(); ++i) {
        if (seconds[i] < stall_seconds_min * pauses[i]) seconds[i] = pauses[i] = 0;
      }
      add_to_total("squall_event_loop_stall_seconds_sum", {}, seconds);
      add_to_total("squall_event_loop_stall_seconds_count", {}, pauses);
    }
  }

  void store_identity(Settings labels) {
    ScrapeValues ready = single("kafka.server.kafkaserver.brokerstate");
    mark_state(ready, running_broker_state);
    store("squall_node_ready", {}, ready);
    const auto has = [this](std::string_view prefix) {
      return std::ranges::any_of(sources_, [prefix](const auto& source) { return source.first.starts_with(prefix); });
    };
    const bool is_broker = has("kafka.server.replicamanager.") || !has("kafka.controller.");
    // In ZooKeeper mode every broker has the controller's MBeans, and only in KRaft mode they include this one.
    const bool is_voter = !is_broker || sources_.contains("kafka.controller.kafkacontroller.newactivecontrollerscount");
    labels["roles"] = !is_broker ? "controller" : is_voter ? "broker,controller" : "broker";
    clock_.store(into_, "squall_node_info", labels, clock_.filled(1));
  }

  Sources sources_;
  SeriesSet& into_;
  std::string_view instance_;
  std::string_view job_;
  ScrapeClock clock_;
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

void translate_jmx_metrics(const SeriesSet& jmx, const NodeTargets& nodes, const NodeIds& ids, Observation& observation) {
  std::map<std::string, KafkaNodeTranslator::Sources> all;
  for (const std::string_view name : jmx.names()) {
    for (const Series* series : jmx.select(name)) {
      // Another exporter of the same instance has process metrics too.
      const auto node = nodes.find(series->label("instance"));
      if (node != nodes.end() && series->label("job") == label_in(node->second, "job"))
        all[node->first][name].push_back(series);
    }
  }
  for (auto& [instance, sources] : all)
    KafkaNodeTranslator{std::move(sources), observation.metrics}.translate(nodes.at(instance));
  // The admin API knows the leaders better.
  if (observation.cluster.topics.empty()) add_partition_leaders(jmx, ids, observation.metrics);
}

}  // namespace squall::doctor

// Writes that stop. Brokers do not see what a producer wants to send, so an outage needs a second sign.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/error_remedies.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/diagnosis/symptoms/symptoms.h"
#include "tools/doctor/diagnosis/symptoms/write_flows.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr const char* silent_writers_remedy =
    "Read the producers' logs for errors. From one of their hosts, test DNS, each broker's advertised.listeners and the "
    "login with `kafka-broker-api-versions.sh`. Look for a deployment or a network change at that time.";
// A flow that has run for less may be one burst of a periodic job.
constexpr double established_flow_seconds = 175;
// Each is compared with all earlier ones, and far fewer are listed.
constexpr std::size_t write_symptoms_max = 500;

// A state of the cluster in which some writes cannot succeed.
struct WriteObstacle {
  Signal count;
  const char* text;
  const char* metric;
};

std::vector<WriteObstacle> write_obstacles(const ClusterView& view) {
  constexpr const char* offline = "squall_controller_offline_partitions";
  constexpr const char* short_isr = "squall_broker_under_min_isr_partitions";
  // Failed scrapes may be a fault of the monitoring, unless every broker has a new process afterwards.
  Signal scraped = view.time.blank();
  Signal restarts = view.time.blank();
  for (const NodeView& node : view.nodes) {
    if (!node.info->is_broker) continue;
    scraped.add(node.scraped);
    restarts.add(node.restarts);
  }
  const auto brokers = static_cast<double>(view.broker_count());
  Signal stopped = points_where(scraped, [](double) { return false; });
  for (const Points points : episodes_of(points_where(scraped, [](double count) { return count == 0; }), 1)) {
    if (!(restarts.sum({points.end, view.time.all().end}) >= brokers) || points.begin == 0) continue;
    for (std::size_t i = points.begin; i < points.end; ++i) stopped.values[i] = brokers;
  }
  return {{stopped, "Stopped brokers", "up"},
          {view.time.max(view.metrics.select(offline)), "Partitions without a leader", offline},
          {view.time.sum(view.metrics.select(short_isr)), "Partitions below min.insync.replicas", short_isr}};
}

class WriteJudge {
 public:
  WriteJudge(const ClusterView& view, Symptoms& symptoms)
      : view_{view},
        time_{view.time},
        symptoms_{symptoms},
        flows_{write_flows(view)},
        obstacles_{write_obstacles(view)},
        errors_{view.metrics.select("squall_broker_request_errors_total", {{"api", "Produce"}})},
        requests_{time_.growth(view.metrics.select("squall_broker_request_seconds_count", {{"api", "Produce"}}))},
        connections_{by_label(view.metrics.select("squall_client_connections"), "client")} {}

  void judge() {
    judge_rejection_of_all_writes();
    for (const WriteFlow& flow : flows_) {
      if (symptoms_.found.size() >= write_symptoms_max) break;
      const std::vector<WriteStop> stops = stops_of(time_, flow.records_per_second);
      for (const WriteStop& stop : stops) {
        if (!is_covered(flow, stop.points)) judge_stop(flow, stop, stops.size() > 1);
      }
    }
    judge_past_obstacles();
    if (judged_.empty()) doubt_lulls();
  }

 private:
  // Without a steady flow before it, a lull of the whole cluster can be neither blamed nor excused.
  void doubt_lulls() {
    if (flows_.front().topics.empty() && has_records() && time_.window().seconds() >= 300) {
      symptoms_.doubts.push_back({"write-outage", "nothing was written in the whole window; try a longer --range"});
    }
    const Signal& rate = flows_.front().records_per_second;
    const double mean = rate.mean(time_.all());
    const double limit = std::fmax(0.02 * mean, 0.2 * rate.min(time_.earlier()));
    for (const Points points : episodes_of(points_where(rate, [limit](double value) { return value < limit; }), 1)) {
      if (time_.seconds(points) < 57 || mean * time_.seconds(points) < 25) continue;
      symptoms_.doubts.push_back(
          {"traffic-drop", fmt::format("few or no writes to the cluster {}; only the producers know if that was planned",
                                       episode_text(time_, points))});
    }
  }

  [[nodiscard]] bool has_records() const {
    return std::ranges::any_of(view_.partitions, [](const auto& entry) {
      return !is_internal_topic(entry.first.first) && entry.second.end_offset.latest() > 0;
    });
  }

  // Whether wider flows have stopped at the same time, and account for this one.
  [[nodiscard]] bool is_covered(const WriteFlow& flow, Points points) const {
    std::vector<PartitionKey> left = flow.partitions;
    for (const auto& [wider, when] : judged_) {
      if (!episodes_overlap(when, points) || (points.size() > 2 * when.size() + 2 && wider != &flow)) continue;
      if (wider->kind == WriteFlow::Kind::cluster) return true;
      const bool shares_topic = std::ranges::find_first_of(flow.topics, wider->topics) != flow.topics.end();
      if (!flow.client.empty() && wider->client.empty() && shares_topic) return true;
      const std::vector<PartitionKey>& stopped = wider->partitions;
      std::erase_if(left, [&stopped](const PartitionKey& key) { return std::ranges::binary_search(stopped, key); });
    }
    return left.empty() && !flow.partitions.empty();
  }

  // Adds the Produce errors of that time, unless they were as frequent before it.
  void add_errors(Points points, Finding& finding) const {
    double most = 0;
    for (const auto& [error, series] : by_label(errors_, "error")) {
      const Signal errors = time_.growth(series);
      const double count = errors.sum(points);
      if (errors.share_at_least(0.01, points) < 0.4 || errors.mean(points) < 3 * errors.median({0, points.begin})) continue;
      finding.evidence.push_back({.text = fmt::format("Produce requests got {} {} errors.", number_text(count), error),
                                  .metric = "squall_broker_request_errors_total",
                                  .value = count,
                                  .reference = if_known(requests_.sum(points))});
      if (count > most) finding.remedy = remedy_for_error(error);
      most = std::max(most, count);
    }
  }

  void add_obstacles(Points points, Finding& finding) const {
    for (const WriteObstacle& one : obstacles_) {
      const double count = one.count.max(points);
      if (one.count.share_at_least(1, points) < 0.5 || count <= one.count.median({0, points.begin})) continue;
      finding.evidence.push_back(
          {.text = fmt::format("{}: up to {}.", one.text, number_text(count)), .metric = one.metric, .value = count});
    }
  }

  // Whether the flow's producers closed their connections when it stopped, as a job does when it ends.
  [[nodiscard]] bool have_writers_left(const WriteFlow& flow, Points points) const {
    Signal open = time_.blank();
    for (const WriteFlow& writer : flows_) {
      const auto series = connections_.find(writer.client);
      if (writer.client.empty() || series == connections_.end() || (!flow.client.empty() && &writer != &flow)) continue;
      if (std::ranges::find_first_of(writer.topics, flow.topics) != writer.topics.end()) open.add(time_.sum(series->second));
    }
    return open.values[points.begin] == 0;
  }

  // Whether the flow's topics got as many records as before: other clients or partitions have taken over.
  [[nodiscard]] bool has_moved(const WriteFlow& flow, const WriteStop& stop) const {
    double fall = 0;
    for (const WriteFlow& topic : flows_) {
      if (topic.kind != WriteFlow::Kind::topic || std::ranges::count(flow.topics, topic.topics.front()) == 0) continue;
      fall += or_zero(topic.records_per_second.median({1, stop.points.begin}) - topic.records_per_second.median(stop.points));
    }
    return fall < stop.usual_per_second / 2;
  }

  void judge_stop(const WriteFlow& flow, const WriteStop& stop, bool is_repeated) {
    using enum WriteFlow::Kind;
    const double rate = flow.records_per_second.mean(stop.points);
    Finding finding{.evidence = {{.text = fmt::format("{} records/s were written {}, against {} before.", number_text(rate),
                                                      episode_text(time_, stop.points), number_text(stop.usual_per_second)),
                                  .metric = flow.kind == client ? "squall_client_produced_records_total"
                                                                : "squall_partition_high_watermark",
                                  .value = rate,
                                  .reference = stop.usual_per_second}},
                    .remedy = silent_writers_remedy};
    add_errors(stop.points, finding);
    add_obstacles(stop.points, finding);
    const bool is_established = time_.seconds({1, stop.points.begin}) >= established_flow_seconds;
    // Independent applications do not stop together, and no application stops for just one broker.
    const bool is_joint = flow.kind == node || (flow.kind == cluster && flow.topics.size() > 1);
    const bool is_outage = finding.evidence.size() > 1 || is_joint || (stop.has_caught_up && is_established);
    if (!is_outage && flow.kind == client && has_moved(flow, stop)) return;
    if (is_outage) {
      finding.summary = fmt::format("Writes {} stopped.", flow.title);
    } else if (is_established && !is_repeated && lasts_for(time_, stop.points, 60) &&
               (flow.kind == cluster || !have_writers_left(flow, stop.points))) {
      const bool counts_errors =
          view_.metrics.has("squall_broker_request_errors_total") || view_.metrics.has("squall_broker_errors_total");
      finding.summary = fmt::format(
          "A steady flow of writes {} stopped{}.", flow.title,
          counts_errors ? ", without errors on the brokers" : ". These metrics do not show whether the brokers reject them");
    } else {
      judged_.emplace_back(&flow, stop.points);
      symptoms_.doubts.push_back({"traffic-drop", fmt::format("no writes {} {}; only the producers know if that was planned",
                                                              flow.title, episode_text(time_, stop.points))});
      return;
    }
    report(flow, stop.points, std::move(finding), is_outage);
  }

  // This needs no time with writes to compare with.
  void judge_rejection_of_all_writes() {
    const Points last = time_.last(std::min(std::max(30.0, 2 * time_.step_seconds()), time_.seconds(time_.recent())));
    const Signal errors = time_.growth(errors_);
    // The errors of a failover end within seconds.
    const std::size_t middle = last.begin + last.size() / 2;
    if (time_.seconds(last) < 10 || !(errors.sum({last.begin, middle}) > 0) || !(errors.sum({middle, last.end}) > 0)) return;
    if (errors.sum(last) < 3 || !(errors.sum(last) >= 0.9 * requests_.sum(last))) return;
    // A request has an error for each of its partitions, so the retries of one client can outnumber all requests.
    const Signal& written = flows_.front().records_per_second;
    if (written.mean(last) > 0.01 * or_zero(written.median(time_.earlier()))) return;
    const std::optional<TimeMs> since_ms = time_.onset(errors, 0.01);
    const Points points{since_ms ? time_.point_of(*since_ms) + 1 : 0, last.end};
    Finding finding{.summary = "The cluster rejects all writes."};
    add_errors(points, finding);
    if (!finding.evidence.empty()) report(flows_.front(), points, std::move(finding), true);
  }

  // Quiet partitions show no stop. An obstacle that lasts to the end is a finding of its own.
  void judge_past_obstacles() {
    for (const WriteObstacle& one : obstacles_) {
      for (const Points points : episodes_of(one.count, 1)) {
        const auto is_same_outage = [&](const Candidate& other) {
          return other.finding.cause == "write-outage" && !other.finding.subject.starts_with("client:") &&
                 episodes_overlap(episode_of(time_, other.finding), points);
        };
        if (points.end == time_.all().end || !lasts_for(time_, {points.begin + 1, points.end}, 30)) continue;
        if (std::ranges::any_of(symptoms_.found, is_same_outage)) continue;
        Finding finding{.cause = "write-outage",
                        .subject = "cluster",
                        .summary = fmt::format("Some partitions could not be written {}.", episode_text(time_, points)),
                        .remedy = "Check the producers' logs for records that expired meanwhile, and send those again."};
        add_obstacles(points, finding);
        if (!finding.evidence.empty()) symptoms_.found.push_back(symptom_during(time_, points, std::move(finding)));
      }
    }
  }

  void report(const WriteFlow& flow, Points points, Finding finding, bool is_outage) {
    finding.cause = is_outage ? "write-outage" : "traffic-drop";
    finding.severity = is_outage ? Severity::critical : Severity::warning;
    finding.subject = flow.subject;
    Candidate one = symptom_during(time_, points, std::move(finding));
    one.node = flow.node;
    one.topics = flow.topics;
    symptoms_.found.push_back(std::move(one));
    judged_.emplace_back(&flow, points);
  }

  const ClusterView& view_;
  const Timeline& time_;
  Symptoms& symptoms_;
  const std::vector<WriteFlow> flows_;
  const std::vector<WriteObstacle> obstacles_;
  const std::vector<const Series*> errors_;
  const Signal requests_;
  const std::map<std::string_view, std::vector<const Series*>> connections_;
  std::vector<std::pair<const WriteFlow*, Points>> judged_;
};

}  // namespace

void find_write_symptoms(const ClusterView& view, Symptoms& symptoms) { WriteJudge{view, symptoms}.judge(); }

}  // namespace squall::doctor

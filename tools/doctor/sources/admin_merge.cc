#include "tools/doctor/sources/admin_merge.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <set>

#include "tools/doctor/sources/raw_metrics.h"
#include "tools/doctor/sources/sample_grid.h"

namespace squall::doctor {
namespace {

constexpr std::string_view admin_end_offset_family = "squall_partition_high_watermark";

using MeasuredEntity = std::array<std::string_view, 3>;

MeasuredEntity entity_of_series(const Series& series) {
  return {series.label("group"), series.label("topic"), series.label("partition")};
}

// Whether the family has one series per group or partition in the whole cluster, whichever instance exports it.
bool is_family_of_entities(std::string_view name) {
  return name.starts_with("squall_group_") ||
         (name.starts_with("squall_partition_") && name != "squall_partition_size_bytes" && name != "squall_partition_leader");
}

class AdminMerger {
 public:
  AdminMerger(const SeriesSet& admin, Observation& observation)
      : admin_{admin},
        metrics_{observation.metrics},
        scraped_{metrics_.window()},
        step_ms_{usual_scrape_interval_ms(metrics_)} {
    for (auto& [id, node] : observation.cluster.nodes) {
      if (node.instance.empty()) unscraped_.insert(node.instance = fmt::format("node-{}", id.value()));
      instances_[std::to_string(id.value())] = node.instance;
    }
    for (const Series* info : metrics_.select("squall_node_info", {{"placeholder_id", "true"}}))
      unidentified_.insert(info->label("instance"));
  }

  void merge() {
    if (!choose_grid()) return;
    for (const std::string_view name : admin_.names()) merge_family(name);
  }

 private:
  // Returns false if the samples of the admin API are so much newer that every scraped series would seem to have ended.
  bool choose_grid() {
    const std::optional<Window> sampled = admin_.window();
    if (!sampled || !scraped_ || step_ms_ == 0) return true;
    if (sampled->from_ms > scraped_->to_ms + step_ms_ * 3 / 2) return false;
    const bool has_same_pace = step_ms_ <= usual_scrape_interval_ms(admin_) * 3 / 2;
    if (has_same_pace && sampled->to_ms <= scraped_->to_ms + step_ms_ && sampled->from_ms >= scraped_->from_ms - step_ms_)
      return true;
    std::vector<TimeMs> times_ms;
    const TimeMs first_ms = std::max(sampled->from_ms, scraped_->from_ms) - step_ms_ / 8;
    for (TimeMs time_ms = std::max(scraped_->to_ms, sampled->from_ms); time_ms >= first_ms; time_ms -= step_ms_)
      times_ms.push_back(time_ms);
    std::ranges::reverse(times_ms);
    grid_.emplace(times_ms, step_ms_);
    return true;
  }

  void merge_family(std::string_view name) {
    std::set<std::string_view> exporters;
    std::set<MeasuredEntity> covered;
    for (const Series* series : metrics_.select(name)) {
      exporters.insert(series->label("instance"));
      // An exporter without an id may be any of the nodes that seem to have none.
      if (unidentified_.contains(series->label("instance"))) exporters.insert(unscraped_.begin(), unscraped_.end());
      if (is_family_of_entities(name) && (step_ms_ == 0 || series->last().time_ms >= scraped_->to_ms - 2 * step_ms_))
        covered.insert(entity_of_series(*series));
    }
    std::map<MeasuredEntity, std::vector<const Series*>> log_ends;
    if (name == admin_end_offset_family && step_ms_ != 0) {
      for (const Series* series : metrics_.select("squall_partition_log_end_offset"))
        log_ends[entity_of_series(*series)].push_back(series);
    }
    for (const Series* series : admin_.select(name)) {
      const auto instance = instances_.find(series->label("instance"));
      if (instance == instances_.end() || exporters.contains(instance->second) || covered.contains(entity_of_series(*series)))
        continue;
      Series kept = grid_ ? Series{std::vector<StoredLabel>{}} : *series;
      if (grid_) grid_->copy(*series, kept);
      if (kept.empty()) continue;
      Series& target = series_like(*series, metrics_, name, instance->second);
      // The first series of a partition is that of its first leader.
      if (const auto replicas = log_ends.extract(entity_of_series(*series)))
        add_earlier_end_offsets(replicas.mapped(), kept.first(), target);
      for (const Sample& sample : kept.samples()) target.append(sample.time_ms, sample.value);
    }
  }

  // Kafka exports only log end offsets. The diagnosis prefers high watermarks, so those must reach as far back.
  void add_earlier_end_offsets(const std::vector<const Series*>& log_ends, Sample first, Series& into) const {
    std::map<TimeMs, Sample> longest;  // by the number of scrapes before `first`
    for (const Series* log_end : log_ends) {
      for (const Sample& sample : log_end->samples({0, first.time_ms - step_ms_ / 4})) {
        Sample& known = longest.emplace((first.time_ms - step_ms_ / 4 - sample.time_ms) / step_ms_, sample).first->second;
        if (sample.value >= known.value) known = sample;
      }
    }
    std::vector<Sample> earlier;
    Sample later = first;
    TimeMs time_ms = first.time_ms - step_ms_;
    for (auto& [age, sample] : longest) {
      // Records that were never committed must not look lost. The metrics alone show a real loss.
      sample.value = std::min(sample.value, later.value);
      // The sources are out of phase, and a shorter last interval would look like a drop in traffic.
      const TimeMs gap_ms = later.time_ms - sample.time_ms;
      for (; time_ms >= sample.time_ms; time_ms -= step_ms_) {
        const double share = static_cast<double>(time_ms - sample.time_ms) / static_cast<double>(gap_ms);
        if (gap_ms <= 2 * step_ms_) earlier.push_back({time_ms, std::round(std::lerp(sample.value, later.value, share))});
      }
      later = sample;
    }
    std::ranges::reverse(earlier);
    for (const Sample& sample : earlier) into.append(sample.time_ms, sample.value);
  }

  const SeriesSet& admin_;
  SeriesSet& metrics_;
  std::optional<Window> scraped_;
  TimeMs step_ms_;
  std::optional<SampleGrid> grid_;
  std::map<std::string, std::string, std::less<>> instances_;  // by node id
  std::set<std::string> unscraped_;
  std::set<std::string_view> unidentified_;
};

}  // namespace

void add_admin_series(const AdminHistory& history, Observation& observation) {
  AdminMerger{history.series(), observation}.merge();
}

}  // namespace squall::doctor

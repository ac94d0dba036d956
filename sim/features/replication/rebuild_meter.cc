#include "sim/features/replication/rebuild_meter.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/config.h"
#include "core/base/sort.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t rebuilds_listed_max = 500;  // then the shorter half is dropped
constexpr Duration false_start_max = std::chrono::seconds{10};
constexpr std::size_t rebuild_samples_min = 20;
constexpr std::int64_t rebuild_windows_kept = 8;

bool have_same_throttles(const std::map<NodeId, BrokerWork>& before, const std::map<NodeId, BrokerWork>& after) {
  return std::ranges::equal(before, after, [](const auto& one, const auto& other) {
    return one.second.as_follower.rate == other.second.as_follower.rate &&
           one.second.as_leader.rate == other.second.as_leader.rate;
  });
}

bool is_assigned(const raft::MetadataImage& image, const LaggingReplicas::Name& name, NodeId broker) {
  const auto topic = image.find(name.first);
  const raft::PartitionImage* const partition = topic == nullptr ? nullptr : topic->partition(name.second);
  return partition != nullptr && partition->replicas.contains(broker);
}

}  // namespace

RebuildMeter::RebuildMeter(const Cluster& cluster) : cluster_{cluster}, throttles_{cluster} {
  served_in_.resize(cluster.first_node);
  for (const ServerNode& server : cluster.servers) served_in_.push_back(cluster.target.incarnation(server.node));
  const broker::BrokerConfig& config = *cluster.servers.front().config;
  const std::int64_t seconds =
      config.integer("replication.quota.window.num") * config.integer("replication.quota.window.size.seconds");
  window_ = std::max<Duration>(window_, 3 * std::chrono::seconds{std::min<std::int64_t>(seconds, 3'600)});
}

// A broker fetches while it starts, before it is unfenced. One that is fenced later is cut off or shutting down.
bool RebuildMeter::can_copy(const ServerNode& server, const std::set<Name>& lagging) const {
  const NodeId id = server.plan->id;
  const bool is_starting = served_in_[server.node] != cluster_.target.incarnation(server.node);
  if (!cluster_.is_up(server) || !(is_starting || (server.serving && lagging_.image().is_active(id)))) return false;
  return std::ranges::any_of(lagging, [&](const Name& name) {
    return throttles_.log_of(id, name.first, name.second) && lagging_.leader_of(name) != no_node;
  });
}

void RebuildMeter::begin(const ServerNode& server) {
  const Duration round_trip = cluster_.target.hardware_costs().value_or(HardwareCosts{}).round_trip;
  const std::int64_t fetch_bytes = server.config->integer("replica.fetch.max.bytes") * cluster_.plan.scale;
  open_.emplace(server.plan->id,
                Open{{.broker = server.plan->id.value(), .begin = cluster_.now()},
                     {.follower = server.plan->id, .round_trip_rate = rate_per_second(fetch_bytes, round_trip)}});
}

void RebuildMeter::sample(std::shared_ptr<const raft::MetadataImage> image, SeriesSet& series) {
  lagging_.update(std::move(image));
  bool is_due = cluster_.now() >= next_measurement_;
  for (const ServerNode& server : cluster_.servers) {
    if (server.serving) served_in_[server.node] = cluster_.target.incarnation(server.node);
    const auto lagging = lagging_.by_broker().find(server.plan->id);
    const bool lags = lagging != lagging_.by_broker().end();
    // A rebuild has not really started if it loses its disk or all its leaders at once, as when the disks are full.
    const auto has_leader = [this](const Name& name) { return lagging_.leader_of(name) != no_node; };
    if (lags && ((server.dir_failed && !server.serving) || std::ranges::none_of(lagging->second, has_leader))) {
      const auto open = open_.find(server.plan->id);
      if (open != open_.end() && cluster_.now() - open->second.figures.begin < false_start_max) open_.erase(open);
      continue;
    }
    if (lags == open_.contains(server.plan->id) || (lags && !can_copy(server, lagging->second))) continue;
    if (lags) begin(server);
    is_due = true;
  }
  if (is_due) measure();
  std::int64_t bytes_left = 0;
  for (const auto& [id, open] : open_) bytes_left += open.figures.bytes_left;
  series.tell("rebuild backlog MB", "", Joined::highest, bytes_left / 1'000'000, cluster_.now());
}

void RebuildMeter::watch_closely() {
  watched_since_ = cluster_.now();
  measure();
}

void RebuildMeter::measure() {
  if (open_.empty()) return;
  const Instant now = cluster_.now();
  std::int64_t logs_read = throttles_.measure(lagging_.image());
  const auto brokers = std::make_shared<const std::map<NodeId, BrokerWork>>(throttles_.brokers());
  Instant newest = watched_since_;
  for (auto& [id, open] : open_) {
    const auto is_still_assigned = [this, broker = id](const auto& one) {
      return is_assigned(lagging_.image(), one.first, broker);
    };
    const bool is_cancelled = std::ranges::none_of(open.replicas, is_still_assigned);
    measure_replicas(open);
    logs_read += std::ssize(open.replicas);
    newest = std::max(newest, open.figures.begin);
    std::vector<RebuildSample>& samples = open.samples;
    if (open.figures.is_finished() && !is_cancelled) keep_finished(figures_of(open));
    if (!samples.empty() && !have_same_throttles(*samples.back().brokers, *brokers)) samples.clear();
    if (!samples.empty() && samples.back().at == now) samples.pop_back();
    samples.push_back({now, open.figures.bytes_copied, open.figures.bytes_left, brokers});
    const std::size_t kept = std::max(rebuild_samples_min, samples_since(samples, now - rebuild_windows_kept * window_).size());
    if (samples.size() > kept) samples.erase(samples.begin(), samples.end() - static_cast<std::ptrdiff_t>(kept));
  }
  std::erase_if(open_, [](const auto& one) { return one.second.figures.is_finished(); });
  next_measurement_ =
      now + std::max<Duration>({std::chrono::seconds{1}, logs_read * std::chrono::microseconds{200}, (now - newest) / 200});
}

void RebuildMeter::measure_replicas(Open& open) {
  const auto found = lagging_.by_broker().find(open.route.follower);
  const std::set<Name> none;
  const std::set<Name>& lagging = found == lagging_.by_broker().end() ? none : found->second;
  for (const Name& name : lagging) open.replicas.try_emplace(name);
  // A reassignment may have removed its throttle by now, so a finished rebuild keeps the route that it had.
  if (!lagging.empty()) open.route = {.follower = open.route.follower, .round_trip_rate = open.route.round_trip_rate};
  for (auto& [name, replica] : open.replicas) measure_replica(open, name, replica);
  Rebuild& figures = open.figures;
  figures.replicas = std::max<std::int64_t>(figures.replicas, std::ssize(open.replicas));
  std::erase_if(open.replicas, [&](const auto& one) { return !lagging.contains(one.first); });
  figures.replicas_left = std::ssize(open.replicas);
  figures.until = cluster_.now();
  figures.bytes_left = 0;
  for (const auto& [name, replica] : open.replicas) figures.bytes_left += replica.bytes_left;
}

void RebuildMeter::measure_replica(Open& open, const Name& name, Replica& replica) {
  RebuildRoute& route = open.route;
  const std::optional<Offset> leader_end_before = std::exchange(replica.leader_end, std::nullopt);
  const std::optional<LogExtent> log = throttles_.log_of(route.follower, name.first, name.second);
  if (!log) return;
  const std::int64_t copied = bytes_between(std::exchange(replica.log, log).value_or(*log), *log);
  open.figures.bytes_copied += copied;
  if (copied > 0) replica.advanced = cluster_.now();
  const NodeId leader = lagging_.leader_of(name);
  const std::optional<LogExtent> source = throttles_.log_of(leader, name.first, name.second);
  if (!source) return;
  replica.leader_end = source->end;
  replica.bytes_left = bytes_between(*log, *source);
  if (!leader_end_before || log->end < *leader_end_before) replica.behind = cluster_.now();
  const bool as_follower = throttles_.throttles_follower(name, route.follower);
  const bool as_leader = throttles_.throttles_leader(name, leader);
  replica.is_throttled = as_follower || as_leader;
  route.leaders.insert(leader);
  if (as_follower) route.is_follower_throttled = true;
  if (as_leader) route.throttled_leaders.insert(leader);
}

Rebuild RebuildMeter::figures_of(const Open& open) const {
  Rebuild figures = open.figures;
  RebuildPace pace = pace_of(open.samples, open.route);
  if (figures.is_finished()) {
    pace.bytes_per_second = rate_per_second(figures.bytes_copied, figures.until - figures.begin);
  } else {
    // The older samples mislead if the rate has changed, as it does when a fault ends.
    const RebuildPace recent = pace_of(samples_since(open.samples, figures.until - window_), open.route);
    const auto [low, high] = std::minmax(pace.bytes_per_second, recent.bytes_per_second);
    if (high - low > low / 2) pace = recent;
    if (pace.time_left) figures.expected_end = figures.until + *pace.time_left;
  }
  figures.bytes_per_second = pace.bytes_per_second;
  figures.limit = pace.limit;
  figures.throttle = pace.throttle;
  return figures;
}

void RebuildMeter::keep_finished(const Rebuild& rebuild) {
  longest_finished_ = std::max(longest_finished_, std::pair{rebuild.until - rebuild.begin, NodeId{rebuild.broker}});
  if (finished_.size() == rebuilds_listed_max) {
    stable_sort_by(finished_, [](const Rebuild& one) { return one.begin - one.until; });
    finished_.resize(rebuilds_listed_max / 2);
  }
  finished_.push_back(rebuild);
}

LimitedRebuilds RebuildMeter::limited() {
  measure();
  const Instant from = cluster_.now() - window_;
  LimitedRebuilds result;
  std::set<std::pair<NodeId, Name>> covered;
  for (const auto& [id, open] : open_) {
    const RebuildPace pace = pace_of(samples_since(open.samples, from), open.route);
    const bool is_young = open.samples.front().at > from || (watched_since_ > from && pace.limit == RebuildLimit::unknown);
    if (pace.limit == RebuildLimit::unknown && !(is_young && open.route.is_throttled())) continue;
    if (is_young || pace.bytes_per_second == 0) result.are_advancing = false;
    if (!figures_of(open).expected_end) result.are_converging = false;
    const bool waits_for_hardware = pace.limit >= RebuildLimit::disk;
    for (const auto& [name, replica] : open.replicas) {
      // No limit explains a replica that is offline, that has caught up, or that stands still without being subject to it.
      if (!replica.leader_end || replica.behind < from) continue;
      if (replica.advanced < from && !replica.is_throttled && !waits_for_hardware) continue;
      if (replica.advanced <= watched_since_) ++result.replicas_waiting;
      // Only a throttle can keep a replica from its turn for long.
      if (replica.advanced <= watched_since_ && !replica.is_throttled) result.are_advancing = false;
      covered.emplace(id, name);
      result.partitions.insert(fmt::format("{}-{}", name.first, name.second));
    }
  }
  for (const auto& [id, names] : lagging_.by_broker()) {
    for (const Name& name : names) {
      if (covered.contains({id, name})) continue;
      result.covers_all = false;
      result.partitions.erase(fmt::format("{}-{}", name.first, name.second));
    }
  }
  return result;
}

std::pair<Duration, NodeId> RebuildMeter::longest() const {
  std::pair<Duration, NodeId> longest = longest_finished_;
  for (const auto& [id, open] : open_) longest = std::max(longest, std::pair{cluster_.now() - open.figures.begin, id});
  return longest;
}

std::vector<Rebuild> RebuildMeter::rebuilds() const {
  std::vector<Rebuild> all = finished_;
  for (const auto& [id, open] : open_) all.push_back(figures_of(open));
  stable_sort_by(all, &Rebuild::begin);
  return all;
}

}  // namespace squall::scenarios

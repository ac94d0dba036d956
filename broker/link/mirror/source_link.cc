#include "broker/link/mirror/source_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/config/link_settings.h"
#include "broker/link/mirror/source_fetcher.h"
#include "broker/link/source.h"
#include "core/base/quote.h"
#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {
namespace {

// A source leader that is isolated returns no error, so only the metadata shows its successor.
constexpr Duration source_metadata_max_age = std::chrono::seconds{5};
constexpr Duration source_refresh_min = std::chrono::milliseconds{50};
constexpr Duration source_refresh_max = std::chrono::seconds{1};
constexpr Duration source_message_interval = std::chrono::seconds{10};

runtime::Counter& counter_of_link(runtime::World& world, std::string_view name, const std::string& link) {
  return world.metrics().counter(fmt::format("{}{{{}}}", name, runtime::Labels{}.with("link", link).text()));
}

}  // namespace

SourceLimits source_limits(const raft::LinkImage& link) {
  return {.response_bytes = static_cast<std::int32_t>(link_integer(link.settings, "fetch.max.bytes")),
          .partition_bytes = static_cast<std::int32_t>(link_integer(link.settings, "max.partition.fetch.bytes")),
          .wait = std::chrono::milliseconds{link_integer(link.settings, "fetch.max.wait.ms")},
          .fetchers = static_cast<std::uint32_t>(link_integer(link.settings, "num.fetchers"))};
}

SourceLink::SourceLink(std::shared_ptr<MirrorContext> context, raft::LinkImage link)
    : context_{std::move(context)},
      world_{context_->world},
      link_{std::move(link)},
      limits_{source_limits(link_)},
      bytes_{counter_of_link(world_, "squall_mirror_bytes_total", link_.name)},
      errors_{counter_of_link(world_, "squall_mirror_fetch_errors_total", link_.name)},
      changed_{world_} {}

runtime::FiberId SourceLink::spawn(std::string_view name, std::function<void()> work) {
  // The gate is left before the context can go.
  struct Life {
    std::shared_ptr<SourceLink> self;
    std::optional<runtime::Gate::Inside> inside;
  };
  return world_.spawn(
      name, [life = Life{.self = shared_from_this(), .inside = context_->fibers.enter()}, work = std::move(work)] { work(); });
}

void SourceLink::start() {
  fiber_ = spawn("mirror-metadata", [this] { run(); });
}

void SourceLink::stop() {
  is_stopped_ = true;
  world_.cancel(fiber_);
  for (const auto& [key, fetcher] : std::exchange(fetchers_, {})) fetcher->stop();
  replicas_.clear();
}

void SourceLink::set_replicas(std::vector<MirrorReplicaRef> replicas) {
  if (replicas == replicas_) return;
  replicas_ = std::move(replicas);
  assign();
}

void SourceLink::refresh_metadata() {
  is_stale_ = true;
  changed_.notify_all();
}

void SourceLink::note_problem(const std::string& reason) {
  if (is_stopped_) return;
  errors_.add();
  const Instant now = world_.now();
  if (now < next_message_) return;
  next_message_ = now + source_message_interval;
  world_.emit(runtime::EventName::mirror_fetch_failed, {{"link", link_.name}, {"reason", reason}});
}

void SourceLink::note_failure(const runtime::Endpoint& peer, const client::Error& error) {
  reached<"mirror: a request to the source fails">();
  note_problem(fmt::format("source broker {}:{}: {}", quote(peer.host), peer.port, explain_source_error(options_, error)));
}

void SourceLink::run() {
  Duration pause = source_refresh_min;
  while (!is_stopped_) {
    is_stale_ = false;
    if (!load_options() || !connect() || !fetch_metadata()) is_stale_ = true;
    const Instant refreshed = world_.now();
    (void)changed_.wait_until(refreshed + source_metadata_max_age, [this] { return is_stale_; });
    const bool was_short_lived = world_.now() - refreshed < 2 * source_refresh_max;
    // The broker that responded may itself have old metadata.
    if (was_short_lived && pause > source_refresh_min) connection_.reset();
    pause = was_short_lived ? std::min(pause * 2, source_refresh_max) : source_refresh_min;
    world_.sleep_until(refreshed + pause);
  }
}

bool SourceLink::load_options() {
  if (!options_.bootstrap.empty()) return true;
  auto options = source_options(world_, link_, "mirror");
  if (!options) {
    note_problem(options.error());
    return false;
  }
  options_ = std::move(*options);
  return true;
}

bool SourceLink::connect() {
  if (connection_ != nullptr && !connection_->broken()) return true;
  std::vector<runtime::Endpoint> candidates = options_.bootstrap;
  for (const auto& [id, endpoint] : brokers_) candidates.push_back(endpoint);
  const runtime::Endpoint& endpoint = candidates[turn_++ % candidates.size()];
  auto opened = client::Connection::open(world_, endpoint, options_.connection);
  if (!opened) {
    note_failure(endpoint, opened.error());
    return false;
  }
  connection_ = std::move(*opened);
  return true;
}

bool SourceLink::fetch_metadata() {
  std::set<std::string> names;
  for (const MirrorReplicaRef& replica : replicas_) names.insert(replica->topic());
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  auto& topics = request.topics.emplace();
  for (const std::string& name : names) topics.emplace_back().name = name;
  const auto response = connection_->call(request, world_.now() + 2 * source_metadata_max_age);
  if (!response) {
    note_failure(connection_->endpoint(), response.error());
    connection_.reset();
    return false;
  }
  const std::string cluster_id = response->cluster_id.value_or("");
  if (!link_.source_cluster_id.empty() && cluster_id != link_.source_cluster_id) {
    note_problem(fmt::format("the source has cluster id {}, but the link mirrors {}; correct bootstrap.servers",
                             quote(cluster_id), quote(link_.source_cluster_id)));
    connection_.reset();
    topics_.clear();
    assign();
    return false;
  }
  take_metadata(*response);
  assign();
  return true;
}

void SourceLink::take_metadata(const protocol::MetadataResponse& response) {
  if (!response.brokers.empty()) brokers_.clear();
  for (const auto& broker : response.brokers) {
    brokers_[NodeId{broker.node_id}] = {.host = broker.host, .port = static_cast<std::uint16_t>(broker.port)};
  }
  topics_.clear();
  for (const auto& topic : response.topics) {
    const std::string name = topic.name.value_or("");
    if (const protocol::ErrorCode error = protocol::error_from_wire(topic.error_code); error != protocol::ErrorCode::none) {
      note_problem(fmt::format("topic {}: the source returned {}", quote(name), to_string(error)));
      continue;
    }
    SourceTopic& known = topics_[name];
    known.id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      known.leaders[partition.partition_index] = {.id = NodeId{partition.leader_id},
                                                  .epoch = LeaderEpoch{partition.leader_epoch}};
    }
  }
}

NodeId SourceLink::leader_of(MirrorReplica& replica) {
  const auto topic = topics_.find(replica.topic());
  if (topic == topics_.end() || !replica.is_live()) return no_node;
  // A re-created topic may have fewer partitions.
  const auto at = topic->second.leaders.find(replica.index());
  const SourceLeader leader = at == topic->second.leaders.end() ? SourceLeader{} : at->second;
  const bool is_usable = replica.core.source_described(topic->second.id, leader.epoch, replica.log());
  replica.announce(*context_);
  if (is_usable && brokers_.contains(leader.id)) return leader.id;
  if (replica.core.failure().empty()) {
    note_problem(fmt::format(
        "partition {}: {}", log::directory_name(replica.partition->name()),
        brokers_.contains(leader.id) ? "the source reports an older leader epoch than before" : "the source has no leader"));
  }
  return no_node;
}

// A partition that moves to another fetcher may be in two requests at once. Its core drops the second response.
void SourceLink::assign() {
  std::map<FetcherKey, std::vector<MirrorReplicaRef>> wanted;
  std::map<NodeId, std::uint32_t> turns;
  for (const MirrorReplicaRef& replica : replicas_) {
    const NodeId leader = leader_of(*replica);
    if (leader != no_node) {
      // A request cannot name a partition twice, so staged copies have their own fetchers.
      const std::uint32_t first = replica->core.setup().is_staged ? limits_.fetchers : 0;
      wanted[{leader, first + (turns[leader]++ % limits_.fetchers)}].push_back(replica);
    } else if (replica->is_live() && replica->core.failure().empty()) {
      refresh_metadata();
    }
  }
  std::erase_if(fetchers_, [&](const auto& entry) {
    const auto& [key, fetcher] = entry;
    const bool is_needed = wanted.contains(key) && fetcher->endpoint() == brokers_.at(key.first);
    if (!is_needed) fetcher->stop();
    return !is_needed;
  });
  for (auto& [key, replicas] : wanted) {
    std::shared_ptr<SourceFetcher>& fetcher = fetchers_[key];
    if (fetcher == nullptr) {
      fetcher = std::make_shared<SourceFetcher>(*this, brokers_.at(key.first));
      fetcher->start();
    }
    fetcher->set_replicas(std::move(replicas));
  }
}

}  // namespace squall::broker

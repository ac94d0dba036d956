#include "core/client/cluster.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/metadata.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"

namespace squall::client {

using protocol::ErrorCode;

namespace {

// How often librdkafka looks for the successor of a leader or coordinator to which it has no connection.
constexpr Duration successor_query_interval = std::chrono::seconds{1};

[[nodiscard]] Error closed_error() { return {.failure = Failure::closed}; }

// A call waits for a reconnect backoff only until this time. Otherwise a caller that retries often would always connect just
// before its deadline, time out, and start the next backoff.
[[nodiscard]] Instant backoff_wait_limit(Instant now, Instant deadline) {
  return deadline <= now ? deadline : now + (deadline - now) / 2;
}

}  // namespace

Cluster::Cluster(runtime::World& world, ClusterOptions options)
    : world_{world},
      options_{std::move(options)},
      random_{world.fork_random("client/cluster")},
      changed_{world},
      bootstrap_links_(options_.bootstrap.size()) {
  SQUALL_ASSERT(!options_.bootstrap.empty(), "a client knows at least one server");
}

Cluster::~Cluster() { close(); }

void Cluster::close() {
  closed_ = true;
  for (auto& [node, link] : links_) {
    if (link.connection != nullptr) link.connection->close();
  }
  for (Link& link : bootstrap_links_) {
    if (link.connection != nullptr) link.connection->close();
  }
  changed_.notify_all();
}

void Cluster::defer_timeouts(Instant until) {
  for (auto& [node, link] : links_) {
    if (link.up()) link.connection->defer_timeouts(until);
  }
}

// ---- what is known ----

const TopicInfo* Cluster::find_topic(std::string_view name) const {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

const TopicInfo* Cluster::find_topic(const Uuid& id) const {
  const auto found = std::ranges::find_if(topics_, [&id](const auto& entry) { return entry.second.id == id; });
  return found == topics_.end() ? nullptr : &found->second;
}

const PartitionInfo* Cluster::find_partition(std::string_view topic, PartitionIndex partition) const {
  const TopicInfo* const known = find_topic(topic);
  if (known == nullptr || partition.value() < 0) return nullptr;
  const auto index = static_cast<std::size_t>(partition.value());
  return index < known->partitions.size() ? &known->partitions[index] : nullptr;
}

// ---- getting to know ----

bool Cluster::wait_before_retry(std::uint32_t attempts, Instant deadline) {
  const Instant until = runtime::deadline_in(world_, options_.retry.after(attempts, random_));
  if (until >= deadline || closed_) return false;
  while (!closed_ && changed_.wait_until(until) == runtime::Wake::unparked && world_.now() < until) {
  }
  return !closed_;
}

Result<const TopicInfo*> Cluster::topic(std::string_view name, Instant deadline) {
  const auto wanted = wanted_.try_emplace(std::string{name}, ErrorCode::none).first;
  for (std::uint32_t attempts = 1;; ++attempts) {
    if (const TopicInfo* known = find_topic(name)) return known;
    Error last = closed_error();
    if (const auto refreshed = refresh(deadline); !refreshed) {
      last = refreshed.error();
    } else if (const TopicInfo* known = find_topic(name)) {
      return known;
    } else {
      // An answer to a fetch that had begun before this topic was asked for says nothing of it.
      last =
          wanted->second == ErrorCode::none ? Error{.failure = Failure::timed_out} : refused_with(wanted->second, "Metadata");
    }
    if (!is_retriable(last) || !wait_before_retry(attempts, deadline)) return std::unexpected{last};
  }
}

Result<const PartitionInfo*> Cluster::led_partition(std::string_view topic_name, PartitionIndex partition, Instant deadline) {
  for (std::uint32_t attempts = 1;; ++attempts) {
    if (auto known = topic(topic_name, deadline); !known) return std::unexpected{known.error()};
    const PartitionInfo* const info = find_partition(topic_name, partition);
    if (info != nullptr && info->leader != no_node && nodes_.contains(info->leader)) return info;
    if (info == nullptr && attempts > 1) {
      return std::unexpected{Error{.failure = Failure::invalid, .detail = "the topic has no such partition"}};
    }
    invalidate();
    if (!wait_before_retry(attempts, deadline)) return std::unexpected{refused_with(ErrorCode::leader_not_available)};
    (void)refresh(deadline);
  }
}

void Cluster::invalidate() {
  if (stale_) return;
  stale_ = true;
  ask_another();
  ++invalidations_;
  refresh_not_before_ = runtime::later(fetched_at_, options_.retry.after(invalidations_, random_));
  on_change_();
}

Instant Cluster::next_refresh() const {
  if (!known_) return Instant{};
  if (!stale_ && polls_for_leader_) return fetched_at_ + std::min(successor_query_interval, options_.metadata_max_age);
  return stale_ ? refresh_not_before_ : runtime::later(fetched_at_, options_.metadata_max_age);
}

Result<void> Cluster::refresh_if_needed(Instant deadline) {
  const Instant due = next_refresh();
  if (due >= deadline) return {};
  while (world_.now() < due && !closed_) (void)changed_.wait_until(due);
  return refresh(deadline);
}

Result<void> Cluster::refresh(Instant deadline) {
  if (fetching_) {
    const std::uint64_t before = version_;
    if (!changed_.wait_until(deadline, [this] { return !fetching_ || closed_; })) {
      return std::unexpected{Error{.failure = Failure::timed_out, .detail = "metadata"}};
    }
    if (closed_) return std::unexpected{closed_error()};
    if (version_ != before) return {};
    return std::unexpected{Error{.failure = Failure::disconnected, .detail = "metadata"}};
  }
  fetching_ = true;
  struct Ended {
    Cluster& cluster;
    ~Ended() {
      cluster.fetching_ = false;
      cluster.changed_.notify_all();
    }
  } const ended{*this};
  return fetch_metadata(deadline);
}

void Cluster::rebootstrap_if_due() {
  if (!options_.rebootstraps || options_.rebootstrap_after == Duration{}) return;
  if (!lacks_metadata_since_) lacks_metadata_since_ = world_.now();
  if (world_.now() - *lacks_metadata_since_ < options_.rebootstrap_after) return;
  lacks_metadata_since_ = world_.now();
  nodes_.clear();
  for (auto& [node, link] : links_) {
    if (link.connection != nullptr) link.connection->close();
  }
}

bool Cluster::has_disconnected_leader() const {
  const auto is_disconnected = [this](const PartitionInfo& partition) {
    const auto link = links_.find(partition.leader);
    return link != links_.end() && link->second.used && !link->second.up();
  };
  return std::ranges::any_of(topics_,
                             [&](const auto& topic) { return std::ranges::any_of(topic.second.partitions, is_disconnected); });
}

Result<void> Cluster::fetch_metadata(Instant deadline) {
  rebootstrap_if_due();
  metadata_source_.reset();
  const auto connection = any_connection(deadline);
  if (!connection) return std::unexpected{connection.error()};
  metadata_source_ = (*connection)->endpoint();
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = options_.create_topics;
  auto& topics = request.topics.emplace();
  for (const auto& [name, code] : wanted_) topics.emplace_back().name = name;
  const auto response = (*connection)->call(request, deadline);
  if (closed_) return std::unexpected{closed_error()};
  if (!response) {
    note_failure(metadata_source(), response.error());
    ask_another();
    return std::unexpected{response.error()};
  }
  take_over(*response, (*connection)->endpoint());
  return {};
}

void Cluster::take_over(const protocol::MetadataResponse& response, const runtime::Endpoint& source) {
  take_over_nodes(response);
  bool better = !known_;
  bool complete = true;
  for (const auto& topic : response.topics) {
    if (!topic.name) continue;
    const auto code = static_cast<ErrorCode>(topic.error_code);
    if (const auto wanted = wanted_.find(*topic.name); wanted != wanted_.end()) wanted->second = code;
    if (code == ErrorCode::none) {
      forget_if_recreated(topic, source);
      better |= take_over_topic(topic);
      // By what is known now: a node that is behind names a leader that is not taken over.
      complete &=
          std::ranges::none_of(topics_[*topic.name].partitions, [](const PartitionInfo& one) { return one.leader == no_node; });
    } else if (code == ErrorCode::unknown_topic_or_partition) {
      better |= topics_.erase(*topic.name) > 0;
    } else if (code == ErrorCode::leader_not_available) {
      complete = false;
    }
  }
  known_ = true;
  stale_ = false;
  fetched_at_ = world_.now();
  ++version_;
  if (better) invalidations_ = 0;
  if (!complete) invalidate();
  polls_for_leader_ = is(Library::librdkafka) && has_disconnected_leader();
  on_change_();
}

// Without topic ids, a re-created topic looks like stale metadata, because its epochs start again. The client takes it for a
// new topic if a partition's own leader keeps reporting an older epoch and no node confirms the known one. If the
// known leader is not listed, only a node that reports itself as the leader counts: any other may just be lagging.
void Cluster::forget_if_recreated(const protocol::MetadataResponse::MetadataResponseTopic& from,
                                  const runtime::Endpoint& source) {
  constexpr int reports_needed = 4;
  const auto topic = topics_.find(*from.name);
  if (!from.topic_id.is_zero() || topic == topics_.end()) return;
  std::vector<PartitionInfo>& partitions = topic->second.partitions;
  for (const auto& reported : from.partitions) {
    if (reported.partition_index < 0 || reported.partition_index >= std::ssize(partitions)) continue;
    PartitionInfo& known = partitions[static_cast<std::size_t>(reported.partition_index)];
    const LeaderEpoch epoch{reported.leader_epoch};
    const auto leader = nodes_.find(nodes_.contains(known.leader) ? known.leader : NodeId{reported.leader_id});
    if (epoch == no_epoch || epoch >= known.leader_epoch) {
      known.older_epoch_reports = 0;
    } else if (leader != nodes_.end() && leader->second.endpoint == source && ++known.older_epoch_reports >= reports_needed) {
      return partitions.clear();
    }
  }
}

void Cluster::take_over_nodes(const protocol::MetadataResponse& response) {
  if (response.brokers.empty()) return;  // a broker that does not know the cluster yet
  lacks_metadata_since_.reset();
  std::map<NodeId, NodeInfo> nodes;
  for (const auto& broker : response.brokers) {
    const NodeId id{broker.node_id};
    NodeInfo info{.id = id,
                  .endpoint = {.host = broker.host, .port = static_cast<std::uint16_t>(broker.port)},
                  .rack = broker.rack.value_or("")};
    Link& link = links_[id];
    if (link.connection != nullptr && link.connection->endpoint() != info.endpoint) link.connection->close();
    for (std::size_t index = 0; index < bootstrap_links_.size() && !link.up() && !link.opening; ++index) {
      if (options_.bootstrap[index] == info.endpoint && bootstrap_links_[index].up()) {
        link.connection = std::move(bootstrap_links_[index].connection);
        bootstrap_links_[index].connection = nullptr;
      }
    }
    nodes.emplace(id, std::move(info));
  }
  for (auto& [id, link] : links_) {
    // The Java client keeps the connection, so its requests run into their timeout.
    if (!is(Library::java) && !nodes.contains(id) && link.connection != nullptr) link.connection->close();
  }
  nodes_ = std::move(nodes);
  controller_ = NodeId{response.controller_id};
  cluster_id_ = response.cluster_id.value_or("");
}

bool Cluster::take_over_topic(const protocol::MetadataResponse::MetadataResponseTopic& from) {
  TopicInfo& topic = topics_[*from.name];
  const bool same_topic = topic.name == *from.name && topic.id == from.topic_id;
  bool changed = !same_topic;
  topic.name = *from.name;
  topic.id = from.topic_id;
  topic.internal = from.is_internal;
  if (!same_topic) topic.partitions.clear();
  if (topic.partitions.size() < from.partitions.size()) changed = true;
  if (topic.partitions.size() < from.partitions.size()) topic.partitions.reserve(from.partitions.size());
  for (const auto& partition : from.partitions) {
    if (partition.partition_index < 0 || static_cast<std::size_t>(partition.partition_index) >= from.partitions.size())
      continue;
    const auto index = static_cast<std::size_t>(partition.partition_index);
    if (topic.partitions.size() <= index) topic.partitions.resize(index + 1);
    PartitionInfo& known = topic.partitions[index];
    known.index = PartitionIndex{partition.partition_index};
    const LeaderEpoch epoch{partition.leader_epoch};
    if (epoch != no_epoch && epoch < known.leader_epoch) {
      reached<"client: metadata comes from a node that is behind">();
      continue;  // an answer from a node that is behind (KIP-320)
    }
    const NodeId leader{partition.leader_id};
    changed |= known.leader != leader || known.leader_epoch != epoch;
    known.leader = leader;
    known.leader_epoch = epoch;
    known.replicas.clear();
    known.in_sync_replicas.clear();
    known.replicas.reserve(partition.replica_nodes.size());
    known.in_sync_replicas.reserve(partition.isr_nodes.size());
    for (const std::int32_t node : partition.replica_nodes) known.replicas.emplace_back(node);
    for (const std::int32_t node : partition.isr_nodes) known.in_sync_replicas.emplace_back(node);
  }
  return changed;
}

bool Cluster::learn_leader(std::string_view topic, PartitionIndex partition, NodeId leader, LeaderEpoch epoch) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || find_partition(topic, partition) == nullptr || !nodes_.contains(leader)) return false;
  PartitionInfo& known = found->second.partitions[static_cast<std::size_t>(partition.value())];
  if (epoch <= known.leader_epoch) return false;
  known.leader = leader;
  known.leader_epoch = epoch;
  known.older_epoch_reports = 0;
  ++version_;
  changed_.notify_all();
  return true;
}

// ---- connections ----

Result<std::shared_ptr<Connection>> Cluster::dial(Link& link, const runtime::Endpoint& endpoint, Duration request_timeout,
                                                  Instant deadline) {
  // Counted before it is known how it ends: a connection that breaks at once is not made again at once either.
  ++link.failures;
  const std::uint32_t doublings = is(Library::librdkafka) ? 2 : 1;  // for each attempt
  link.not_before = runtime::deadline_in(world_, options_.reconnect.after(doublings * link.failures, random_));
  ConnectionOptions options = options_.connection;
  options.request_timeout = request_timeout;
  if (options_.setup_timeout_max > options.setup_timeout)
    options.setup_timeout = Backoff{options.setup_timeout, options_.setup_timeout_max}.after(link.failures, random_);
  // Java checks from 4.4 on (metadata.cluster.check.enable).
  const auto node = std::ranges::find_if(nodes_, [&](const auto& one) { return one.second.endpoint == endpoint; });
  if (is(Library::java) && options_.rebootstraps && options.version_limits.empty() && node != nodes_.end())
    options.expected = {std::make_shared<const std::string>(cluster_id_), node->first};
  auto connection = Connection::open(world_, endpoint, options, deadline);
  if (connection) {
    link.failures = 0;
  } else if (!is(Library::librdkafka)) {  // whose backoff counts from the start of an attempt
    link.not_before = runtime::deadline_in(world_, options_.reconnect.after(link.failures, random_));
  }
  return connection;
}

Result<std::shared_ptr<Connection>> Cluster::connect_coordinator(const runtime::Endpoint& endpoint, Duration request_timeout,
                                                                 const std::function<bool()>& has_moved, Instant deadline) {
  if (is(Library::squall)) {
    ConnectionOptions options = options_.connection;
    options.request_timeout = request_timeout;
    return Connection::open(world_, endpoint, options, deadline);
  }
  Link& link = coordinator_links_[{endpoint.host, endpoint.port}];
  if (is(Library::java)) return dial(link, endpoint, request_timeout, deadline);
  std::optional<Result<std::shared_ptr<Connection>>> result;
  runtime::Condition done{world_};
  const auto attempt = runtime::start_task(world_, "coordinator connection", [&] {
    if (link.failures > 0) world_.sleep_until(std::min(link.not_before, backoff_wait_limit(world_.now(), deadline)));
    result = dial(link, endpoint, request_timeout, deadline);
    done.notify_all();
  });
  const auto query = runtime::start_task(world_, "coordinator query", [&] {
    for (bool moved = false; !moved; moved = has_moved()) world_.sleep_until(world_.now() + successor_query_interval);
    result = std::unexpected{Error{.failure = Failure::disconnected, .detail = "the coordinator has moved"}};
    done.notify_all();
  });
  while (!result) (void)done.wait_until(end_of_time);
  return *result;
}

Result<std::shared_ptr<Connection>> Cluster::open_link(Link& link, runtime::Endpoint endpoint, Instant deadline) {
  link.opening = true;
  struct Opened {
    Cluster& cluster;
    Link& its_link;
    ~Opened() {
      its_link.opening = false;
      cluster.changed_.notify_all();
    }
  } const opened{*this, link};
  auto connection = dial(link, endpoint, options_.connection.request_timeout, deadline);
  if (!connection) {
    ++(connection.error().failure == Failure::timed_out ? link.counts.connect_timeouts : link.counts.failures);
    return connection;
  }
  if (closed_) {
    (*connection)->close();
    return std::unexpected{closed_error()};
  }
  link.connection = *connection;
  return connection;
}

Result<std::shared_ptr<Connection>> Cluster::connection_to(NodeId node, Instant deadline) {
  if (!is(Library::squall) || options_.idle_max > Duration{}) {
    Link& link = links_[node];
    const Duration idle = world_.now() - std::exchange(link.used, world_.now()).value_or(world_.now());
    if (options_.idle_max > Duration{} && idle > options_.idle_max && link.up() && link.connection->pending() == 0)
      link.connection->close();
  }
  const Instant wait_limit = backoff_wait_limit(world_.now(), deadline);
  for (;;) {
    if (closed_) return std::unexpected{closed_error()};
    Link& link = links_[node];
    if (link.up()) return link.connection;
    const auto info = nodes_.find(node);
    if (info == nodes_.end()) {
      return std::unexpected{Error{.failure = Failure::disconnected, .detail = "the node is not in the cluster metadata"}};
    }
    if (link.opening) {
      if (changed_.wait_until(deadline) == runtime::Wake::deadline) {
        return std::unexpected{Error{.failure = Failure::timed_out, .detail = "no connection before the deadline"}};
      }
    } else if (world_.now() >= link.not_before) {
      return open_link(link, info->second.endpoint, deadline);
    } else if (link.not_before >= wait_limit) {
      return std::unexpected{Error{.failure = Failure::disconnected, .detail = "waiting for the node's reconnect backoff"}};
    } else {
      (void)changed_.wait_until(link.not_before);
    }
  }
}

Cluster::Link* Cluster::connected_link() {
  std::vector<Link*> up;
  for (const auto& [id, info] : nodes_) {
    if (Link& link = links_[id]; link.up()) up.push_back(&link);
  }
  if (!is(Library::squall) && !up.empty()) {
    // The Java client prefers the fewest requests in flight, and librdkafka the fewest seconds since its last request.
    const auto rank = [this, now = world_.now()](const Link* link) -> std::int64_t {
      if (is(Library::java)) return static_cast<std::int64_t>(link->connection->pending());
      return link->used ? (now - *link->used) / std::chrono::seconds{1} : INT64_MAX;
    };
    const std::int64_t best = rank(std::ranges::min(up, {}, rank));
    std::erase_if(up, [&](const Link* link) { return rank(link) > best; });
    return up[random_.below(up.size())];
  }
  if (!up.empty()) return up[turn_ % up.size()];
  if (!may_bootstrap()) return nullptr;
  const auto server = std::ranges::find_if(bootstrap_links_, [](const Link& link) { return link.up(); });
  return server == bootstrap_links_.end() ? nullptr : &*server;
}

// Known nodes, then bootstrap servers, each from a place drawn at random.
std::vector<std::pair<Cluster::Link*, runtime::Endpoint>> Cluster::candidates() {
  std::vector<std::pair<Link*, runtime::Endpoint>> found;
  for (const auto& [id, info] : nodes_) found.emplace_back(&links_[id], info.endpoint);
  if (found.size() > 1) std::ranges::rotate(found, found.begin() + static_cast<std::ptrdiff_t>(random_.below(found.size())));
  const std::size_t servers = may_bootstrap() ? bootstrap_links_.size() : 0;
  const std::size_t first = servers > 1 ? static_cast<std::size_t>(random_.below(servers)) : 0;
  for (std::size_t count = 0; count < servers; ++count) {
    const std::size_t index = (first + count) % servers;
    found.emplace_back(&bootstrap_links_[index], options_.bootstrap[index]);
  }
  return found;
}

Result<std::shared_ptr<Connection>> Cluster::any_connection(Instant deadline) {
  const Instant wait_limit = backoff_wait_limit(world_.now(), deadline);
  std::vector<runtime::Task<void>> attempts;
  for (;;) {
    if (closed_) return std::unexpected{closed_error()};
    if (Link* const link = connected_link()) return link->connection;
    Instant soonest = end_of_time;
    bool opening = false;
    for (const auto& [link, endpoint] : candidates()) {
      if (link->up()) return link->connection;
      if (link->opening) {
        opening = true;
        continue;
      }
      if (world_.now() >= link->not_before && is(Library::librdkafka)) {
        // It does not wait for a silent server, but tries one more after half of its first reconnect backoff.
        const auto interval =
            std::clamp<Duration>(options_.reconnect.least / 2, std::chrono::milliseconds{11}, std::chrono::seconds{1});
        attempts.push_back(runtime::start_task(world_, "cluster connection", [this, one = link, to = endpoint, deadline] {
          if (!one->opening && !one->up()) (void)open_link(*one, to, deadline);
        }));
        if (attempts.back().wait_until(std::min(deadline, world_.now() + interval))) attempts.pop_back();
        if (closed_) return std::unexpected{closed_error()};
        if (Link* const connected = connected_link()) return connected->connection;
        if (world_.now() >= deadline) break;
        opening |= link->opening;
      } else if (world_.now() >= link->not_before) {
        const Instant begun = world_.now();
        if (auto connection = open_link(*link, endpoint, deadline)) return connection;
        if (closed_) return std::unexpected{closed_error()};
        // A silent server has used up the time of the others, so the caller's retry must not choose it again.
        if (begun < deadline && world_.now() >= deadline && nodes_.size() > 1)
          link->not_before = std::max(link->not_before, world_.now() + std::chrono::seconds{1});
      }
      soonest = std::min(soonest, link->not_before);
    }
    // When all brokers are down, librdkafka starts again with its bootstrap servers, so its backoffs stay short.
    if (is(Library::librdkafka) && options_.rebootstraps) {
      const auto reset_backoff = [](Link& link) { link.failures = std::min(link.failures, 1U); };
      std::ranges::for_each(bootstrap_links_, reset_backoff);
      for (auto& [node, link] : links_) reset_backoff(link);
      for (auto& [endpoint, link] : coordinator_links_) reset_backoff(link);
    }
    if (world_.now() >= deadline || (!opening && soonest >= wait_limit)) {
      return std::unexpected{Error{.failure = Failure::disconnected, .detail = "no server can be reached"}};
    }
    (void)changed_.wait_until(std::min(soonest, deadline));
  }
}

Result<std::shared_ptr<Connection>> Cluster::controller_connection(Instant deadline) {
  const NodeId controller = controller_;
  if (!nodes_.contains(controller)) return any_connection(deadline);
  auto connection = connection_to(controller, deadline);
  // The attempt has left no time to refresh the metadata, so every later call would try the same node.
  if (!connection && world_.now() >= deadline && controller_ == controller) controller_ = no_node;
  return connection;
}

}  // namespace squall::client

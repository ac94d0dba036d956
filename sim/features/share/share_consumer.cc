// The application's calls, the membership and the metadata.
#include "sim/features/share/share_consumer.h"

#include <algorithm>

#include "core/client/coordinator_link.h"
#include "core/protocol/messages/share_group_heartbeat.h"
#include "sim/engine/client_versions.h"

namespace squall::scenarios::share {

ShareConsumer::ShareConsumer(Cluster& cluster, ShareGroup& group, ClientNode& node, runtime::World& world, Callbacks callbacks)
    : cluster_{cluster},
      group_{group},
      node_{node},
      world_{world},
      plan_{cluster.plan.workloads[node.workload]},
      callbacks_{std::move(callbacks)},
      brokers_{world, client_options(cluster, node)} {
  // A process may create several consumers, and each needs another id.
  Random ids{world.fork_random("share-member").next() ^ static_cast<std::uint64_t>(cluster.now().time_since_epoch().count())};
  member_id_ = Uuid::random(ids).to_string();
  node_.other_member.emplace();
  brokers_.on_change([this] { changed_.wake_all(); });
  heartbeats_ = runtime::start_task(world, "share-heartbeats", [this] { heartbeat(); });
  metadata_ = runtime::start_task(world, "share-metadata", [this] { follow_metadata(); });
}

ShareConsumer::~ShareConsumer() {
  metadata_ = {};
  heartbeats_ = {};
  link_tasks_.clear();
  for (auto& [broker, link] : links_) end_session(link);
  brokers_.on_change([] {});
  node_.other_member.reset();
}

void ShareConsumer::heartbeat() {
  using enum protocol::ErrorCode;
  client::CoordinatorLink coordinator{
      brokers_, client::CoordinatorType::group, group_.name(),
      [this](protocol::ApiKey /*api*/, const client::Error& error) { callbacks_.on_error(error); }};
  const auto code_of = [](const protocol::ShareGroupHeartbeatResponse& one) {
    return protocol::error_from_wire(one.error_code);
  };
  for (bool states_all = true; member_epoch_ != -1;) {
    protocol::ShareGroupHeartbeatRequest request;
    request.group_id = group_.name();
    request.member_id = member_id_;
    request.member_epoch = is_closing_ ? member_epoch_ = -1 : member_epoch_;
    if (states_all) request.subscribed_topic_names = plan_.all_topics();
    const auto response = coordinator.call(request, INT16_MAX, code_of, world_.now() + (2 * plan_.request_timeout));
    if (request.member_epoch == -1) return;
    states_all = !response || callbacks_.loses_response();
    if (!response) callbacks_.on_error(response.error());
    const protocol::ErrorCode code = response ? none : response.error().code;
    if (code == fenced_member_epoch || code == unknown_member_id || code == group_id_not_found) {
      member_epoch_ = 0;
      target_.clear();
    } else if (!states_all) {
      member_epoch_ = response->member_epoch;
      if (response->assignment) target_.clear();
      for (const auto& topic :
           response->assignment.value_or(protocol::ShareGroupHeartbeatResponse::Assignment{}).topic_partitions) {
        for (const std::int32_t index : topic.partitions) target_.emplace_back(topic.topic_id, index);
      }
    }
    resolve_assignment();
    if (assigned_.size() < target_.size()) brokers_.invalidate();
    const Instant next =
        world_.now() + (states_all ? plan_.client.retry_backoff : std::chrono::milliseconds{response->heartbeat_interval_ms});
    while (!is_closing_ && world_.now() < next) (void)changed_.wait(next);
  }
}

void ShareConsumer::follow_metadata() {
  const std::vector<std::string> topics = plan_.all_topics();
  while (true) {
    const Instant deadline = world_.now() + plan_.request_timeout;
    for (const std::string& topic : topics) {
      if (brokers_.find_topic(topic) == nullptr) (void)brokers_.topic(topic, deadline);
    }
    (void)brokers_.refresh_if_needed(deadline);
    resolve_assignment();
    const bool lacks_leader =
        std::ranges::any_of(assigned_, [&](const auto& one) { return leader_of(one.second.name) == no_node; });
    if (lacks_leader || assigned_.size() < target_.size()) brokers_.invalidate();
    world_.sleep_until(world_.now() + plan_.client.retry_backoff);
    while (world_.now() < brokers_.next_refresh()) (void)changed_.wait(brokers_.next_refresh());
  }
}

NodeId ShareConsumer::leader_of(const client::TopicPartition& partition) const {
  const client::PartitionInfo* const info = brokers_.find_partition(partition.topic, partition.partition);
  return info == nullptr ? no_node : info->leader;
}

void ShareConsumer::resolve_assignment() {
  std::map<WirePartition, Assigned> assigned;
  OtherMembership membership{std::max(member_epoch_, 0)};
  for (const WirePartition& one : target_) {
    const client::TopicInfo* const topic = brokers_.find_topic(one.first);
    if (topic == nullptr || std::cmp_greater_equal(one.second, topic->partitions.size())) continue;
    const auto known = assigned_.find(one);
    assigned.emplace(one, known != assigned_.end() ? known->second : Assigned{{topic->name, PartitionIndex{one.second}}});
    membership.partitions.push_back(assigned.at(one).name.to_string());
  }
  assigned_ = std::move(assigned);
  if (!assigned_.empty()) node_.served(cluster_.now());
  node_.other_member = std::move(membership);
  for (const auto& [id, info] : brokers_.nodes()) {
    const auto [link, is_new] = links_.try_emplace(id, Link{id});
    if (is_new)
      link_tasks_.push_back(runtime::start_task(world_, "share-session", [this, &own = link->second] { run_link(own); }));
  }
  changed_.wake_all();
}

std::vector<Delivery> ShareConsumer::poll(Instant deadline) {
  for (auto& [broker, link] : links_) link.must_flush = !link.queued.empty();
  is_polling_ = true;
  changed_.wake_all();
  while (buffer_.empty() && world_.now() < deadline) (void)changed_.wait(deadline);
  is_polling_ = false;
  std::vector<Delivery> polled;
  for (std::int64_t left = plan_.any_group().value_or(GroupPlan{}).poll_records; left > 0 && !buffer_.empty();
       buffer_.pop_front()) {
    left -= std::ssize(buffer_.front().records);
    polled.push_back(std::move(buffer_.front()));
  }
  return polled;
}

void ShareConsumer::acknowledge(const Delivery& delivery, std::vector<Verdict> verdicts) {
  Acquisition acquisition = delivery.acquisition;
  acquisition.records.clear();
  links_.at(acquisition.hold->session->broker)
      .queued.push_back({delivery.partition, delivery.topic_id, acquisition, std::move(verdicts), delivery.lock_duration});
}

void ShareConsumer::commit(Instant deadline) {
  for (auto& [broker, link] : links_) link.must_flush = !link.queued.empty();
  changed_.wake_all();
  const auto is_pending = [](const auto& one) { return one.second.must_flush || one.second.is_acknowledging; };
  while (std::ranges::any_of(links_, is_pending) && world_.now() < deadline) (void)changed_.wait(deadline);
}

void ShareConsumer::close(Instant deadline) {
  metadata_ = {};
  is_closing_ = true;
  changed_.wake_all();
  (void)heartbeats_.wait_until(deadline);
  heartbeats_ = {};
  for (runtime::Task<void>& task : link_tasks_) (void)task.wait_until(deadline);
}

void ShareConsumer::visit_fetch_states(const client::FetchStateVisitor& visit) const {
  for (const auto& [key, one] : assigned_) visit(one.name, {one.responses, !is_polling_});
}

std::optional<client::RequestState> ShareConsumer::request_state(const client::TopicPartition& partition) const {
  using Stage = client::RequestState::Stage;
  const auto found = std::ranges::find(assigned_, partition, [](const auto& one) { return one.second.name; });
  if (found == assigned_.end()) return std::nullopt;
  const auto link = links_.find(leader_of(partition));
  Stage stage = link == links_.end() ? Stage::no_leader : link->second.stage;
  if (stage == Stage::ready && !is_polling_) stage = Stage::awaits_poll;
  return client::RequestState{
      .stage = stage, .node = leader_of(partition), .error = found->second.error, .errors = found->second.errors};
}

}  // namespace squall::scenarios::share

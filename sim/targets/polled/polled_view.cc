#include "sim/targets/polled/polled_view.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "core/base/config_text.h"
#include "core/client/connection.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/runtime/deadline.h"
#include "sim/targets/polled/merged_metadata.h"

namespace squall::scenarios {
namespace {

constexpr Duration view_poll_interval = std::chrono::milliseconds{100};
// Polling must not become the cluster's main load.
constexpr Duration view_poll_interval_per_partition = std::chrono::microseconds{200};
constexpr Duration view_config_interval = std::chrono::milliseconds{500};
constexpr Duration view_idle_interval = std::chrono::milliseconds{450};
constexpr Duration view_request_timeout = std::chrono::seconds{5};

// Empty if the server does not respond.
std::string request_srvr(runtime::World& world, const runtime::Endpoint& address) {
  constexpr std::array<std::uint8_t, 4> command{'s', 'r', 'v', 'r'};
  constexpr std::size_t response_bytes_max = 4096;
  const Instant deadline = runtime::deadline_in(world, view_request_timeout);
  const auto connection = world.connect(address, deadline);
  if (!connection) return {};
  (*connection)->set_deadline(deadline);
  if (!runtime::write_all(**connection, ByteView{command})) return {};
  std::string response;
  std::array<std::uint8_t, 512> buffer{};
  while (response.size() < response_bytes_max) {
    const auto count = (*connection)->read(buffer);
    if (!count || *count == 0) break;
    response.append(buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(*count));
  }
  return response;
}

ZooKeeperView parse_srvr(std::string_view response) {
  constexpr std::string_view label = "Zxid: 0x";
  const std::size_t at = response.find(label);
  if (at == std::string_view::npos) return {};
  const std::string_view digits = response.substr(at + label.size());
  std::uint64_t zxid = 0;
  std::from_chars(digits.begin(), digits.end(), zxid, 16);
  const bool leads = response.contains("Mode: leader") || response.contains("Mode: standalone");
  return {
      .serves = leads || response.contains("Mode: follower"), .leads = leads, .epoch = static_cast<std::int64_t>(zxid >> 32U)};
}

}  // namespace

PolledView::PolledView(runtime::World& world) : PolledView{[&world]() -> runtime::World& { return world; }} {}

PolledView::PolledView(std::function<runtime::World&()> world)
    : world_{std::move(world)}, metadata_{std::make_unique<MergedMetadata>()} {}

PolledView::~PolledView() = default;

void PolledView::stop() { tasks_.clear(); }

void PolledView::poll(const runtime::Endpoint& address, const std::function<bool(client::Connection&)>& request,
                      const std::function<void()>& disconnected) {
  // A paused node keeps its role until another takes over, so a request to it waits as long as the pause lasts.
  const client::ConnectionOptions options{.client_id = "squall-view",
                                          .setup_timeout = view_request_timeout,
                                          .request_timeout = std::chrono::hours{24},
                                          .security = credentials_ ? credentials_(world_()) : nullptr};
  while (true) {
    if (const auto connection = client::Connection::open(world_(), address, options)) {
      while (request(**connection)) {
        runtime::sleep_for(world_(), view_poll_interval + view_poll_interval_per_partition * static_cast<int>(partitions_));
      }
    }
    disconnected();
    runtime::sleep_for(world_(), view_poll_interval / 2);
  }
}

void PolledView::logged(NodeIndex node, std::string_view text) {
  const auto found = nodes_.find(node);
  if (found == nodes_.end()) return;
  const Instant until = world_().now() + 2 * view_poll_interval;
  const auto is_in_text = [text](std::string_view word) { return text.contains(word); };
  if (std::ranges::any_of(std::array{"ransition", "ISR", "eader", "fence"}, is_in_text))
    found->second.metadata_pace.full_until = until;
  if (is_in_text("Completed transition to")) found->second.quorum_pace.full_until = until;
}

bool PolledView::Pace::take_turn(Instant now, Duration idle_interval) {
  if (now > full_until && now < last_request + idle_interval) return false;
  last_request = now;
  return true;
}

bool PolledView::request_metadata(Node& node, client::Connection& connection) {
  if (node.ready && !node.metadata_pace.take_turn(world_().now(), view_idle_interval)) return true;
  protocol::MetadataRequest request;
  request.topics.reset();  // all
  request.allow_auto_topic_creation = false;
  const auto response = connection.call(request);
  if (!response) return false;
  metadata_->add(node.id, *response);
  partitions_ = 0;
  for (const auto& topic : response->topics) partitions_ += topic.partitions.size();
  for (const auto& broker : response->brokers) node.ready = node.ready || NodeId{broker.node_id} == node.id;
  return world_().now() < node.next_min_isr_poll || request_min_isr(node, connection);
}

bool PolledView::request_min_isr(Node& node, client::Connection& connection) {
  node.next_min_isr_poll =
      runtime::deadline_in(world_(), view_config_interval * (node.metadata_pace.full_until == end_of_time ? 1 : 4));
  protocol::DescribeConfigsRequest request;
  auto& defaults = request.resources.emplace_back();
  defaults.resource_type = static_cast<std::int8_t>(raft::ConfigResource::broker);
  defaults.configuration_keys.emplace().emplace_back("min.insync.replicas");
  const auto response = connection.call(request);
  if (!response) return !connection.broken();
  if (response->results.empty() || response->results.front().error_code != 0) return true;
  const auto& configs = response->results.front().configs;
  const auto value = configs.empty() ? std::nullopt : config_text::parse_integer(configs.front().value.value_or(""));
  // An isolated broker repeats its old value.
  if (std::exchange(node.min_isr, value) != value) min_isr_ = value;
  return true;
}

bool PolledView::request_quorum(Node& node, client::Connection& connection) {
  if (node.ready && !node.quorum_pace.take_turn(world_().now(), 2 * view_idle_interval)) return true;
  protocol::DescribeQuorumRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = "__cluster_metadata";
  topic.partitions.emplace_back().partition_index = 0;
  const auto response = connection.call(request);
  if (!response) return false;
  if (!node.is_broker) node.ready = true;
  node.leads_quorum_in = no_epoch;
  if (response->topics.empty() || response->topics.front().partitions.empty()) return true;
  const auto& quorum = response->topics.front().partitions.front();
  if (quorum.error_code != 0 || NodeId{quorum.leader_id} != node.id) return true;
  node.leads_quorum_in = LeaderEpoch{quorum.leader_epoch};
  quorum_epoch_ = std::max(quorum_epoch_, node.leads_quorum_in);
  if (node.leads_quorum_in < quorum_epoch_) return true;
  quorum_ = {.leader = node.id, .epoch = quorum_epoch_, .high_watermark = Offset{quorum.high_watermark}};
  const std::vector<VoterView> before = std::exchange(voters_, {});
  for (const auto& voter : quorum.current_voters) voters_.push_back({NodeId{voter.replica_id}, voter.replica_directory_id});
  std::ranges::sort(voters_, {}, &VoterView::id);
  if (quorum.current_voters.empty()) return true;
  const auto [least, most] = std::ranges::minmax(
      quorum.current_voters | std::views::transform([](const auto& voter) { return Offset{voter.log_end_offset}; }));
  if (!std::ranges::equal(before, voters_, {}, &VoterView::id, &VoterView::id)) voters_changed_below_ = most;
  quorum_.voters_know_each_other = least >= voters_changed_below_;
  return true;
}

void PolledView::watch_server(NodeIndex node, NodeId id, std::optional<runtime::Endpoint> broker,
                              std::optional<runtime::Endpoint> controller) {
  Node& state = nodes_[node];
  state.id = id;
  state.is_broker = broker.has_value();
  if (broker) {
    tasks_.emplace(node, runtime::start_task(world_(), "view-metadata", [this, &state, address = std::move(*broker)] {
                     poll(
                         address, [&](client::Connection& connection) { return request_metadata(state, connection); },
                         [&] { metadata_->disconnected(state.id); });
                   }));
  }
  if (controller) {
    has_quorum_ = true;
    tasks_.emplace(node, runtime::start_task(world_(), "view-quorum", [this, &state, address = std::move(*controller)] {
                     poll(
                         address, [&](client::Connection& connection) { return request_quorum(state, connection); },
                         [&] { state.leads_quorum_in = no_epoch; });
                   }));
  }
}

void PolledView::watch_zookeeper(NodeIndex node, runtime::Endpoint address) {
  tasks_.emplace(node,
                 runtime::start_task(world_(), "view-zookeeper", [this, &state = nodes_[node], address = std::move(address)] {
                   while (true) {
                     state.zookeeper = parse_srvr(request_srvr(world_(), address));
                     state.ready = state.ready || state.zookeeper.serves;
                     runtime::sleep_for(world_(), view_poll_interval);
                   }
                 }));
}

void PolledView::forget(NodeIndex node) {
  Node& state = nodes_[node];
  state.ready = false;
  state.leads_quorum_in = no_epoch;
  state.zookeeper = {};
  // A quorum that is wiped counts its epochs from the start again.
  const auto leads = [](const auto& one) { return one.second.leads_quorum_in != no_epoch; };
  if (std::ranges::none_of(nodes_, leads)) quorum_epoch_ = no_epoch;
}

void PolledView::unwatch(NodeIndex node) {
  std::erase_if(tasks_, [](const auto& one) { return one.second.done(); });
  for (auto [at, end] = tasks_.equal_range(node); at != end; ++at) at->second.cancel();
  if (nodes_[node].is_broker) metadata_->disconnected(nodes_[node].id);
  forget(node);
}

bool PolledView::is_ready(NodeIndex node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.ready;
}

NodeId PolledView::active_controller() const {
  if (!has_quorum_ || zookeeper_decides_) {
    // The brokers name a crashed controller until its session expires, even if its process has started again.
    const NodeId named = metadata_->controller();
    const auto serves = [named](const auto& one) { return one.second.id == named && one.second.ready; };
    return std::ranges::any_of(nodes_, serves) ? named : no_node;
  }
  for (const auto& [index, node] : nodes_) {
    if (node.leads_quorum_in != no_epoch && node.leads_quorum_in == quorum_epoch_) return node.id;
  }
  return no_node;
}

std::vector<VoterView> PolledView::voters() const {
  return active_controller() == quorum_.leader ? voters_ : std::vector<VoterView>{};
}

Offset PolledView::metadata_end() const { return metadata_->image() == nullptr ? no_offset : metadata_->image()->end_offset; }

std::optional<PartitionView> PolledView::partition(std::string_view topic, std::int32_t index) const {
  const auto found = metadata_->image() == nullptr ? nullptr : metadata_->image()->find(topic);
  const raft::PartitionImage* partition = found == nullptr ? nullptr : found->partition(index);
  if (partition == nullptr) return std::nullopt;
  return PartitionView{.leader = partition->leader,
                       .replicas = {partition->replicas.begin(), partition->replicas.end()},
                       .in_sync = {partition->in_sync_replicas.begin(), partition->in_sync_replicas.end()},
                       .leader_epoch = partition->leader_epoch};
}

std::shared_ptr<const raft::MetadataImage> PolledView::polled_image() const { return metadata_->image(); }

ZooKeeperView PolledView::polled_zookeeper(NodeIndex node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? ZooKeeperView{} : found->second.zookeeper;
}

}  // namespace squall::scenarios

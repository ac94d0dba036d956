#include "sim/features/api/conformance/api_client.h"

#include "broker/config/config.h"
#include "core/base/assert.h"
#include "core/protocol/api.h"
#include "core/protocol/internal_topics.h"
#include "raft/metadata/metadata_image.h"
#include "sim/features/api/history/api_waivers.h"

namespace squall::scenarios::conformance {

ApiClient::ApiClient(Cluster& its_cluster, ClusterModel& its_model, CheckList& checks, const ClientNode& node,
                     runtime::World& its_world)
    : cluster{its_cluster},
      model{its_model},
      world{its_world},
      plan{its_cluster.plan.workloads[node.workload]},
      random{its_world.fork_random("conformance")},
      check_{checks, api_conforms_check},
      node_{node},
      name_{node.name},
      prefix_{fmt::format("api-{}-{}-{}", node.workload + 1, node.number + 1, node.incarnations)} {}

std::vector<std::int32_t> ApiClient::broker_ids() {
  std::vector<std::int32_t> ids;
  for (const ServerNode& server : cluster.servers) {
    if (server.is_current_broker() && !server.leaving) ids.push_back(server.plan->id.value());
  }
  for (std::size_t left = ids.size(); left > 1; --left) std::swap(ids[left - 1], ids[random.below(left)]);
  return ids;
}

bool ApiClient::connect_to_any() {
  const std::vector<std::int32_t> ids = broker_ids();
  return !ids.empty() && connect_to(NodeId{ids.front()});
}

bool ApiClient::connect_to(NodeId broker) {
  disconnect();
  const auto server = std::ranges::find(cluster.servers, broker, [](const ServerNode& one) { return one.plan->id; });
  if (server == cluster.servers.end() || !server->plan->is_broker) return false;
  broker_ = &*server;
  round_start_ = cluster.now();
  damage_at_start_ = count_damage();
  has_damaged_log() ? waive_round() : check_.list().waivers().close(damaged_test_log_waiver, {.node = name_}, cluster.now());
  auto opened = client::Connection::open(world, cluster.target.endpoint(server->node, ListenerKind::client),
                                         cluster.cluster_options(name_, plan.request_timeout, &node_).connection);
  if (!opened) return false;
  connection_ = std::move(*opened);
  ended_ = false;
  return true;
}

ApiClient::Channel ApiClient::open_channel(NodeId server, ListenerKind listener) {
  const auto found = std::ranges::find(cluster.servers, server, [](const ServerNode& one) { return one.plan->id; });
  if (is_active() && found != cluster.servers.end()) {
    auto opened = client::Connection::open(world, cluster.target.endpoint(found->node, listener),
                                           cluster.cluster_options(name_, plan.request_timeout, &node_).connection);
    if (opened) return {std::move(*opened), &*found};
  }
  ended_ = true;
  return {};
}

void ApiClient::use(const Channel& other) {
  if (connection_ == nullptr || other.connection == nullptr) return end_round();
  const bool may_be_idle = cluster.now() - round_start_ > broker_->config->milliseconds("connections.max.idle.ms") / 2;
  if (other.connection != connection_ && may_be_idle) return disconnect();
  connection_ = other.connection;
  broker_ = other.server;
}

void ApiClient::disconnect() { connection_.reset(); }

// A round can take minutes if each write waits for a follower's long poll, but a workload must exit when the run ends.
bool ApiClient::is_out_of_time() {
  if (cluster.sending) return false;
  if (!stop_by_) stop_by_ = cluster.now() + std::chrono::seconds{10};
  return cluster.now() > *stop_by_;
}

void ApiClient::await_metadata() {
  if (is_active() && is_quiet()) world.sleep_until(world.now() + model.quiet.allowances().response);
}

void ApiClient::note_failure(const client::Error& error) {
  SQUALL_ASSERT(error.failure != client::Failure::unsupported, "a request has only fields that its version can carry");
  expect(error.failure != client::Failure::malformed, "has a response that cannot be decoded");
  // A coordinator that is not available closes the connection of an OffsetFetch.
  const bool may_close = !is_quiet() || static_cast<protocol::ApiKey>(api_) == protocol::ApiKey::offset_fetch;
  expect(error.failure != client::Failure::disconnected || may_close, "made the broker close the connection");
  disconnect();
}

bool ApiClient::may_be_transient(Code code) const {
  switch (code) {
    // The request's timeout may be short, and the first request for a group creates the offsets topic.
    case Code::request_timed_out:
    case Code::coordinator_load_in_progress:
    case Code::coordinator_not_available:
    case Code::not_coordinator: return true;
    case Code::kafka_storage_error: return model.quiet.had_disk_errors() || model.quiet.had_data_destroyed();
    case Code::not_controller:
    case Code::not_leader_or_follower:
    case Code::leader_not_available:
    case Code::not_enough_replicas:
    case Code::not_enough_replicas_after_append:
    case Code::unknown_topic_or_partition:
    case Code::unknown_topic_id: return !is_quiet();
    default: return false;
  }
}

bool ApiClient::expect_code(std::int16_t code, Code expected, std::string_view subject, std::initializer_list<Code> if_stale) {
  const auto got = static_cast<Code>(code);
  if (got == expected) return passed();
  ended_ = true;
  // A leader returns these errors only after the controller has confirmed it, which may take two long polls of the metadata
  // log.
  const bool is_unconfirmed = got == Code::not_leader_or_follower &&
                              (expected == Code::out_of_order_sequence_number || expected == Code::offset_out_of_range) &&
                              broker_->config->milliseconds("controller.quorum.request.timeout.ms") <
                                  std::chrono::seconds{1} + model.quiet.allowances().response;
  const bool is_explained = is_unconfirmed || may_be_transient(got) || (std::ranges::count(if_stale, got) > 0 && !is_quiet());
  expect(is_explained, "for {} returned {} instead of {}", subject, protocol::to_string(got), protocol::to_string(expected));
  return false;
}

bool ApiClient::may_use_log(std::string_view log) const {
  return log.contains(prefix_ + "-") || (uses_groups_ && log.starts_with(protocol::offsets_topic_name));
}

// The atlas does not follow the repair of this client's topics, so their damage lasts until they are deleted.
bool ApiClient::has_damaged_log() const {
  return !model.atlas.unlocated_damage().empty() ||
         std::ranges::any_of(model.atlas.damaged_replicas(), [this](const auto& replica) {
           const auto& [log, server] = replica;
           if (!may_use_log(log) || !model.atlas.is_unrepaired(server, log)) return false;
           const auto image = cluster.newest_image();
           return image == nullptr || image->find(std::string_view{log}.substr(0, log.rfind('-'))) != nullptr;
         });
}

std::size_t ApiClient::count_damage() const {
  return model.atlas.unlocated_damage().size() +
         static_cast<std::size_t>(std::ranges::count_if(model.atlas.damaged_replicas(),
                                                        [this](const auto& replica) { return may_use_log(replica.first); }));
}

void ApiClient::waive_round() {
  check_.list().waivers().open(damaged_test_log_waiver, {.node = name_},
                               {cluster.now(), "a fault damaged a log that its test requests use"});
}

bool ApiClient::passed() {
  check_.pass({}, round_subject());
  return true;
}

void ApiClient::violated(std::string_view problem) {
  ended_ = true;
  const std::string_view api = protocol::to_string(static_cast<protocol::ApiKey>(api_));
  if (!held_)
    held_ = {api_finding_code(api), fmt::format("{} v{} from {} to {} {}", api, version_, name_, broker_->name, problem)};
  if (!holding_) release_violations(true);
}

void ApiClient::release_violations(bool confirmed) {
  if (count_damage() != damage_at_start_) waive_round();
  if (held_ && confirmed) check_.fail(held_->first, round_subject(), held_->second);
  held_.reset();
  holding_ = false;
}

}  // namespace squall::scenarios::conformance

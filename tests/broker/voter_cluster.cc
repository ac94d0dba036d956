#include "tests/broker/voter_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/deadline.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

VoterCluster::Member& VoterCluster::add_member(std::int32_t id, const std::string& name, ConfigValues values) {
  values["controller.listener.names"] = "CONTROLLER";
  values["controller.quorum.bootstrap.servers"] = "c1:9093,c2:9093,c3:9093";
  return add(id, {.name = name}, std::move(values));
}

VoterCluster::Member& VoterCluster::add_controller(std::int32_t id, FirstVoters first_voters) {
  const std::string name = fmt::format("c{}", id);
  Member& made =
      add_member(id, name, {{"process.roles", "controller"}, {"listeners", fmt::format("CONTROLLER://{}:9093", name)}});
  made.format.first_voters = first_voters;
  return made;
}

VoterCluster::Member& VoterCluster::add_broker() { return add_member(broker_id, "b", {{"process.roles", "broker"}}); }

void VoterCluster::add_first_voters(std::int32_t count) {
  std::string named;
  for (std::int32_t id = 1; id <= count; ++id) {
    named += fmt::format("{}{}@c{}:9093:{}", named.empty() ? "" : ",", id, id, first_directory(id).to_string());
  }
  for (std::int32_t id = 1; id <= count; ++id) add_controller(id, FirstVoters::named).format.initial_controllers = named;
}

void VoterCluster::wipe(std::int32_t id) {
  Member& one = member(id);
  one.node->wipe();
  one.needs_format = true;
  one.format.first_voters = FirstVoters::none;
  one.format.initial_controllers.clear();
}

std::int32_t VoterCluster::leader() const {
  std::int32_t best = 0;
  LeaderEpoch epoch = no_epoch;
  for (const auto& [id, one] : members_) {
    if (one.process == nullptr || one.node->state() != sim::NodeState::running) continue;
    const auto standing = one.process->standing();
    if (!standing || standing->leader != NodeId{id} || !standing->is_active_controller || standing->epoch <= epoch) continue;
    best = id;
    epoch = standing->epoch;
  }
  return best;
}

raft::ReplicaKey VoterCluster::key(std::int32_t id) const {
  const Member& one = members_.at(id);
  return {NodeId{id}, one.process == nullptr ? Uuid{} : one.process->metadata_directory()};
}

bool VoterCluster::agree_on(const std::set<std::int32_t>& ids) const {
  bool agreed = true;
  for (const auto& [id, one] : members_) {
    if (one.process == nullptr) continue;
    const auto voters = one.process->voters();
    const auto standing = one.process->standing();
    agreed = agreed && voters != nullptr && voters->size() == ids.size() && standing && standing->leader != no_node &&
             ids.contains(standing->leader.value());
    if (!agreed) return false;
    for (const std::int32_t voter : ids) agreed = agreed && voters->is_voter(key(voter));
  }
  return agreed;
}

protocol::AddRaftVoterRequest VoterCluster::add_request(std::int32_t id) {
  protocol::AddRaftVoterRequest request;
  request.cluster_id = std::nullopt;
  request.timeout_ms = 5000;
  request.voter_id = id;
  request.voter_directory_id = key(id).directory;
  auto& listener = request.listeners.emplace_back();
  listener.name = "CONTROLLER";
  listener.host = node(id).host();
  listener.port = controller_endpoint(id).port;
  return request;
}

protocol::RemoveRaftVoterRequest VoterCluster::remove_request(const raft::ReplicaKey& key) {
  protocol::RemoveRaftVoterRequest request;
  request.cluster_id = std::nullopt;
  request.voter_id = key.id.value();
  request.voter_directory_id = key.directory;
  return request;
}

bool VoterCluster::create_next_topic(runtime::World& world) {
  const std::string name = fmt::format("t{}", ++topics_);
  protocol::CreateTopicsRequest request;
  request.timeout_ms = 3000;
  auto& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  const auto answer = ask(world, broker_endpoint(), request, 4s);
  const bool done = answer && answer->topics.size() == 1 && answer->topics[0].error_code == 0;
  if (done) promised.push_back(name);
  return done;
}

void VoterCluster::keep_creating_topics() {
  meanwhile([this](runtime::World& world) {
    while (creating) {
      (void)create_next_topic(world);
      runtime::sleep_for(world, 100ms);
    }
  });
}

void VoterCluster::expect_service() {
  creating = false;
  bool done = false;
  const Instant begun = simulation.now();
  talk([&](runtime::World& world) {
    while (!done && simulation.now() < begun + 60s) {
      done = create_next_topic(world);
      if (!done) runtime::sleep_for(world, 100ms);
    }
  });
  EXPECT_TRUE(done) << "no topic is created any more";
  EXPECT_LT(simulation.now() - begun, 30s);
  run_for(3s);
  for (const auto& [id, one] : members_) {
    if (one.process == nullptr) continue;
    const auto image = one.process->image();
    ASSERT_NE(image, nullptr);
    for (const std::string& name : promised) EXPECT_NE(image->find(name), nullptr) << "node " << id << " lost " << name;
  }
  EXPECT_THAT(failures, testing::IsEmpty());
}

}  // namespace squall::broker

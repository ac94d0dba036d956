// Controllers and a broker in the virtual world, whose voters are kept in the log (KIP-853); and what must hold of them
// whatever happens: one leader an epoch, nothing lost that was acknowledged, one voter set in the end.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/storage/format.h"
#include "core/protocol/messages/add_raft_voter.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/protocol/messages/remove_raft_voter.h"
#include "core/protocol/messages/update_features.h"
#include "raft/quorum/voter_set.h"
#include "tests/support/broker_cluster.h"

namespace squall::broker {

using namespace std::chrono_literals;

inline constexpr std::int32_t broker_id = 9;

class VoterCluster : public tests::BrokerCluster {
 public:
  using BrokerCluster::BrokerCluster;
  ~VoterCluster() { crash_all(); }

  // Nodes, not started. Controllers are "c1", ..., and not among the first voters unless `format` says so.
  Member& add_controller(std::int32_t id, FirstVoters first_voters = FirstVoters::none);
  Member& add_broker();
  // Controllers 1 to `count`, who vote first.
  void add_first_voters(std::int32_t count);
  [[nodiscard]] static Uuid first_directory(std::int32_t id) {
    return {0x4000, 0x8000'0000'0000'0000U + static_cast<std::uint64_t>(id)};
  }

  // Power off, and an empty disk: it is formatted as a node that is to be added when it starts again.
  void wipe(std::int32_t id);

  // The node that leads the highest epoch among those that run; 0: none.
  [[nodiscard]] std::int32_t leader() const;
  // The replica that runs on that node.
  [[nodiscard]] raft::ReplicaKey key(std::int32_t id) const;
  // Whether each node that runs knows of these voters and no others, each under its present directory, and of a leader.
  [[nodiscard]] bool agree_on(const std::set<std::int32_t>& ids) const;

  [[nodiscard]] runtime::Endpoint controller_endpoint(std::int32_t id) { return {member(id).node->host(), 9093}; }
  [[nodiscard]] static runtime::Endpoint broker_endpoint() { return {"b", 9092}; }

  [[nodiscard]] protocol::AddRaftVoterRequest add_request(std::int32_t id);
  [[nodiscard]] static protocol::RemoveRaftVoterRequest remove_request(const raft::ReplicaKey& key);
  // Creates topics through the broker, and remembers those that were acknowledged.
  void keep_creating_topics();
  // A topic is created within 30 s, and everything that was ever acknowledged is known everywhere.
  void expect_service();

  std::vector<std::string> promised;
  bool creating = true;

 private:
  Member& add_member(std::int32_t id, const std::string& name, ConfigValues values);
  bool create_next_topic(runtime::World& world);

  std::int64_t topics_ = 0;
};

}  // namespace squall::broker

// The addresses of the metadata quorum in server.properties, and of the ensemble in its place.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace squall::broker {

// Which of them says that the voters are static.
inline constexpr std::string_view voters_key = "controller.quorum.voters";

// controller.quorum.voters: "1@host:9093,2@[::1]:9093"; ordered by id. Ids and addresses are unique.
[[nodiscard]] std::expected<std::vector<QuorumVoter>, std::string> parse_quorum_voters(std::string_view text);
// controller.quorum.bootstrap.servers: "host:9093,host2:9093", in this order.
[[nodiscard]] std::expected<std::vector<runtime::Endpoint>, std::string> parse_bootstrap_servers(std::string_view text);

// zookeeper.connect: "host:2181,host2:2181/kafka/a", with the path of a znode behind the last server, below which the cluster
// keeps its own; empty if there is none, or "/".
struct EnsembleAddress {
  std::vector<runtime::Endpoint> servers;
  std::string chroot;
};
[[nodiscard]] std::expected<EnsembleAddress, std::string> parse_ensemble(std::string_view text);

// What the roles of a node demand of both, as Kafka does: the key that is wrong, and how.
struct QuorumProblem {
  std::string_view key;
  std::string message;
};
[[nodiscard]] std::expected<void, QuorumProblem> check_quorum(const BrokerConfig& config);

}  // namespace squall::broker

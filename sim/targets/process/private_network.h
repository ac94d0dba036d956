// A network of its own for a real cluster, in which links can be cut.
//
// Each server has a network namespace. The harness moves into another one, where each client has its own address. A router
// namespace joins them, and its nftables rules are the partitions. The namespaces have no names and no link to the host's
// network, so the kernel removes them, with all rules, when the harness and its servers are gone.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/linux/unique_fd.h"
#include "core/runtime/world.h"
#include "sim/model/node_index.h"
#include "sim/verdict/fault_statistics.h"

namespace squall::scenarios {

// Drops or rejects the TCP packets from one address to another.
struct LinkCut {
  FaultId fault = 0;
  std::string from;
  std::string to;
  bool both_ways = true;
  bool refuses = false;  // responds with a reset
  bool between_servers = false;
};

class PrivateNetwork {
 public:
  // Moves the calling process, which must have no other threads. Without CAP_SYS_ADMIN it enters a new user namespace first,
  // and cannot return. `directory` takes the scripts and output of `ip` and `nft`.
  [[nodiscard]] static std::expected<std::unique_ptr<PrivateNetwork>, std::string> create(std::size_t servers,
                                                                                          std::string directory);
  explicit PrivateNetwork(std::string directory) : directory_{std::move(directory)} {}
  ~PrivateNetwork();
  PrivateNetwork(const PrivateNetwork&) = delete;
  PrivateNetwork& operator=(const PrivateNetwork&) = delete;

  // `server` is the index in `ClusterLayout::nodes`.
  [[nodiscard]] static std::string server_address(std::size_t server);
  [[nodiscard]] static std::string client_address(NodeIndex client);
  [[nodiscard]] int namespace_of(std::size_t server) const { return servers_[server].get(); }

  // These three may wait, and only one fiber may call them.
  // Creates the links and routes.
  [[nodiscard]] std::expected<void, std::string> connect_nodes(runtime::World& world);
  // Replaces all cuts in one step.
  [[nodiscard]] std::expected<void, std::string> set_cuts(runtime::World& world, const std::vector<LinkCut>& cuts);
  // The number of packets that each fault has stopped so far, including faults that have ended.
  [[nodiscard]] std::expected<std::map<FaultId, std::uint64_t>, std::string> stopped_packets(runtime::World& world);

 private:
  [[nodiscard]] std::expected<void, std::string> create_namespaces(std::size_t servers);
  // Runs `ip` or `nft` on a script, in a namespace.
  [[nodiscard]] std::expected<void, std::string> run_script(runtime::World& world, const std::string& tool, int where,
                                                            const std::string& script);
  [[nodiscard]] std::string output_file() const { return directory_ + "/network.log"; }

  std::string directory_;
  runtime::UniqueFd original_;
  runtime::UniqueFd router_;
  runtime::UniqueFd clients_;
  std::vector<runtime::UniqueFd> servers_;
};

}  // namespace squall::scenarios

// The addresses and names that programs see in a scenario with [kubernetes], in virtual time.
//
// `kafka`, the bootstrap addresses and an application's name stand for services, and never change. The name of a broker or a
// replica leads to its pod.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "sim/programs/host.h"
#include "sim/world/address_book.h"

namespace squall::scenarios {

struct Cluster;

class PodAddresses {
 public:
  // Both must outlive it.
  PodAddresses(Cluster& cluster, supervisor::Host& host);

  [[nodiscard]] std::uint32_t ip_of(std::size_t application, std::size_t replica) const;
  // The replica's pod is deleted, and its process has ended.
  void replace(std::size_t application, std::size_t replica);
  void started(std::size_t application, std::size_t replica);
  // Every name leads to its pod.
  void heal();

  struct Destination {
    std::optional<supervisor::Address> fixed;  // as `RouteTable` knows it; empty if no pod has the address
    bool is_reassigned = false;                // a pod has left the address, or has moved to it
  };
  [[nodiscard]] Destination destination_of(supervisor::Address to) const;

 private:
  void copy_broker_name(std::uint32_t node);
  void copy_replica_name(std::size_t application, std::size_t replica);

  Cluster& cluster_;
  supervisor::Host& host_;
  Random random_;
  std::vector<sim::AddressBook> books_;                                 // by application
  std::map<std::pair<std::size_t, std::size_t>, std::uint64_t> moves_;  // by application and replica
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();              // timers and the network outlive this object
};

}  // namespace squall::scenarios

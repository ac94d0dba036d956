#include "sim/features/applications/network/pod_addresses.h"

#include "sim/engine/cluster.h"
#include "sim/features/applications/network/routes.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

// The rest of an application's /24 network, apart from the kubelet's address.
constexpr auto first_new_replica_address = static_cast<sim::AddressBook::Address>(application_replicas_max);
constexpr sim::AddressBook::Address new_replica_addresses = kubelet_member - 1 - first_new_replica_address;

}  // namespace

PodAddresses::PodAddresses(Cluster& cluster, supervisor::Host& host)
    : cluster_{cluster},
      host_{host},
      random_{Random{cluster.seed}.fork("application pods")},
      books_(cluster.plan.applications.size(), sim::AddressBook{first_new_replica_address, new_replica_addresses}) {
  for (const ServerNode& server : cluster.servers) copy_broker_name(server.node);
  for (std::size_t application = 0; application < books_.size(); ++application) {
    for (std::size_t replica = 0; replica < first_new_replica_address; ++replica) copy_replica_name(application, replica);
  }
  cluster.target.simulated_world()->network().on_name_change([this, alive = std::weak_ptr{alive_}](const sim::Node& node) {
    if (!alive.expired()) copy_broker_name(node.index());
  });
}

void PodAddresses::copy_broker_name(std::uint32_t node) {
  const ServerNode* const server = cluster_.server_at(node);
  if (server == nullptr || !server->plan->is_broker) return;
  host_.set_dns_record(server->name,
                       cluster_.target.simulated_world()->network().addresses().look_up(node).transform(sim::ip_of));
}

void PodAddresses::copy_replica_name(std::size_t application, std::size_t replica) {
  const auto address = books_[application].look_up(static_cast<sim::AddressBook::Holder>(replica));
  host_.set_dns_record(replica_name(cluster_.plan.applications[application].name, static_cast<std::int64_t>(replica) + 1),
                       address.transform([application](std::size_t one) { return routed_ip(application + 1, one + 1); }));
}

std::uint32_t PodAddresses::ip_of(std::size_t application, std::size_t replica) const {
  return routed_ip(application + 1, books_[application].address_of(static_cast<sim::AddressBook::Holder>(replica)) + 1);
}

void PodAddresses::replace(std::size_t application, std::size_t replica) {
  const KubernetesSpec& spec = *cluster_.scenario.kubernetes;
  ++moves_[{application, replica}];
  books_[application].move(static_cast<sim::AddressBook::Holder>(replica),
                           {.reuses_address = spec.old_address == "reused", .keeps_old_name = spec.dns == "stale"});
  copy_replica_name(application, replica);
}

void PodAddresses::started(std::size_t application, std::size_t replica) {
  const std::uint64_t moves = moves_[{application, replica}];
  if (moves == 0) return;
  const Duration delay = cluster_.faults_ended ? Duration{} : cluster_.scenario.kubernetes->dns_delay.draw_duration(random_);
  cluster_.target.after(delay, [this, application, replica, moves, alive = std::weak_ptr{alive_}] {
    if (alive.expired() || moves_[{application, replica}] != moves) return;
    books_[application].publish(static_cast<sim::AddressBook::Holder>(replica));
    copy_replica_name(application, replica);
  });
}

void PodAddresses::heal() {
  for (const auto& [pod, moves] : moves_) {
    books_[pod.first].publish(static_cast<sim::AddressBook::Holder>(pod.second));
    copy_replica_name(pod.first, pod.second);
  }
}

PodAddresses::Destination PodAddresses::destination_of(supervisor::Address to) const {
  if (const auto address = sim::address_with_ip(to.ip)) {
    sim::Network& network = cluster_.target.simulated_world()->network();
    const auto holder = network.addresses().holder_of(*address);
    if (network.host_at(*address) == sim::silent_host) return {std::nullopt, true};
    const ServerNode* const server = cluster_.server_at(holder.value_or(0));
    if (server != nullptr && server->plan->is_broker) to.ip = routed_ip(0, server->node - cluster_.first_node + 1);
    return {to, holder != address};
  }
  if (to.ip < routed_ip(1, 0) || to.ip >= routed_ip(books_.size() + 1, 0)) return {to};
  const std::size_t group = (to.ip - routed_ip(0, 0)) >> 8U;
  const std::uint32_t member = to.ip - routed_ip(group, 0);
  if (member == 0) return {to};
  const auto holder = books_[group - 1].holder_of(member - 1);
  if (!holder) return {std::nullopt, true};
  to.ip = routed_ip(group, *holder + 1);
  return {to, *holder != member - 1};
}

}  // namespace squall::scenarios

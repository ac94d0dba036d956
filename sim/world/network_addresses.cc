// Nodes that move to another address, and the names that lead to them.
#include "core/base/assert.h"
#include "sim/world/network.h"
#include "sim/world/simulation.h"

namespace squall::sim {

void Network::move(Node& node, AddressBook::MoveOptions options, FaultId fault) {
  SQUALL_ASSERT(node.state() != NodeState::running, "a process keeps its address");
  addresses_.move(node.index(), options);
  last_moves_[node.index()] = fault;
  // A machine without power has not closed its connections, and will not be there to reset them.
  for (const auto& stream : streams_) {
    if (!node.powered() && stream && (stream->sides[0].node == &node || stream->sides[1].node == &node))
      stream->forgotten = fault;
  }
  for (const auto& observer : name_observers_) observer(node);
}

void Network::publish(const Node& node) {
  addresses_.publish(node.index());
  for (const auto& observer : name_observers_) observer(node);
}

void Network::hit_move_of(std::optional<std::uint32_t> node) {
  if (node) simulation_.hit(last_moves_.at(*node));
}

std::optional<AddressBook::Address> Network::look_up(const Node& client, const Node& server) {
  const AddressBook::Address present = addresses_.address_of(server.index());
  if (&client == &server || bypassing_names_.contains(client.index())) return present;
  const std::optional<AddressBook::Address> found = addresses_.look_up(server.index());
  if (found != present) hit_move_of(server.index());
  return found;
}

Node* Network::holder_of(AddressBook::Address address) {
  const std::optional<AddressBook::Holder> holder = addresses_.holder_of(address);
  if (holder && *holder < simulation_.node_count()) return &simulation_.node(*holder);
  hit_move_of(addresses_.last_to_leave(address));
  return nullptr;
}

std::string Network::host_at(AddressBook::Address address) {
  const Node* const holder = holder_of(address);
  return holder == nullptr ? std::string{silent_host} : holder->host();
}

}  // namespace squall::sim

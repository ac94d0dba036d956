#include "sim/world/address_book.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::sim {

AddressBook::Address AddressBook::take_address(Holder node, bool reuses_address) {
  const auto reused = std::ranges::find_if(free_, [&](Address one) { return left_by_.at(one) != node; });
  if (reuses_address && reused != free_.end()) return *reused;
  SQUALL_ASSERT(holders_.size() < count_, "there are more addresses than nodes");
  while (holders_.contains(first_ + next_)) next_ = (next_ + 1) % count_;
  const Address address = first_ + next_;
  next_ = (next_ + 1) % count_;
  return address;
}

void AddressBook::move(Holder node, MoveOptions options) {
  SQUALL_ASSERT(node < first_, "a node's first address is its index");
  names_[node] = options.keeps_old_name ? look_up(node) : std::nullopt;
  const Address left = address_of(node);
  const Address taken = take_address(node, options.reuses_address);
  SQUALL_ASSERT(taken != left && !holder_of(taken), "a node moves to a free address");
  std::erase(free_, taken);
  free_.push_back(left);
  left_by_[left] = node;
  holders_.erase(left);
  holders_[taken] = node;
  addresses_[node] = taken;
}

AddressBook::Address AddressBook::address_of(Holder node) const {
  const auto found = addresses_.find(node);
  return found == addresses_.end() ? node : found->second;
}

std::optional<AddressBook::Holder> AddressBook::holder_of(Address address) const {
  if (const auto found = holders_.find(address); found != holders_.end()) return found->second;
  return address < first_ && !addresses_.contains(address) ? std::optional{address} : std::nullopt;
}

std::optional<AddressBook::Address> AddressBook::look_up(Holder node) const {
  const auto found = names_.find(node);
  return found == names_.end() ? address_of(node) : found->second;
}

std::optional<AddressBook::Holder> AddressBook::last_to_leave(Address address) const {
  const auto found = left_by_.find(address);
  return found == left_by_.end() ? std::nullopt : std::optional{found->second};
}

}  // namespace squall::sim

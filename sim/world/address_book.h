// The addresses of a set of nodes, and what their names resolve to. A node keeps the address with its own index until it moves.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

namespace squall::sim {

class AddressBook {
 public:
  using Address = std::uint32_t;
  using Holder = std::uint32_t;

  struct MoveOptions {
    bool reuses_address = false;  // it takes the oldest address that another node has left, if there is one
    bool keeps_old_name = false;  // until `publish`, its name resolves as before; otherwise it does not resolve
  };

  // New addresses come in turn from [first, first + count). The nodes' indexes are below `first`.
  AddressBook(Address first, Address count) : first_{first}, count_{count} {}

  void move(Holder node, MoveOptions options);
  // From now on, the node's name resolves to its address.
  void publish(Holder node) { names_.erase(node); }

  [[nodiscard]] Address address_of(Holder node) const;
  // Empty if no node has the address now.
  [[nodiscard]] std::optional<Holder> holder_of(Address address) const;
  // Empty while the node's name does not resolve.
  [[nodiscard]] std::optional<Address> look_up(Holder node) const;
  // The node that had the address before its present holder. Empty if no node has left it.
  [[nodiscard]] std::optional<Holder> last_to_leave(Address address) const;

 private:
  [[nodiscard]] Address take_address(Holder node, bool reuses_address);

  Address first_;
  Address count_;
  Address next_ = 0;
  std::map<Holder, Address> addresses_;             // of the nodes that have moved
  std::map<Address, Holder> holders_;               // Invariant: the inverse of `addresses_`
  std::map<Holder, std::optional<Address>> names_;  // those that are not published yet
  std::map<Address, Holder> left_by_;
  std::deque<Address> free_;  // Invariant: each was left by a node, and has no holder
};

}  // namespace squall::sim

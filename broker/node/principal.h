// The identity that a connection has authenticated as. Authorization and quotas use it.
#pragma once

#include <string>

namespace squall::broker {

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";
  bool token_authenticated = false;  // with a delegation token; only a Kafka broker's Envelope can set it

  // "User:alice", as in ACLs and `super.users`.
  [[nodiscard]] std::string to_string() const { return type + ':' + name; }
  bool operator==(const Principal&) const = default;
};

}  // namespace squall::broker

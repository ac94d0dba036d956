// The names and addresses of compose services in the simulated network.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/squall/import/compose.h"

namespace squall::imports {

// The names in a scenario are stricter.
[[nodiscard]] std::string application_name(const std::string& service);

class AddressMap {
 public:
  // The services must outlive it.
  explicit AddressMap(const std::vector<ComposeService>& services);

  // Changes the addresses in its variables and commands.
  void rewrite(ComposeService& service);
  [[nodiscard]] bool uses_kafka(const ComposeService& service) const { return kafka_clients_.contains(service.name); }
  // The port at which others reach it, or 0.
  [[nodiscard]] std::int64_t used_port(const ComposeService& service) const {
    return used_ports_.contains(service.name) ? used_ports_.at(service.name) : 0;
  }
  // Its key `hosts`: its own further names, and with `has_brokers` those of the brokers.
  [[nodiscard]] Variables aliases(const ComposeService& service, bool has_brokers) const;

 private:
  void add_broker_ports(const ComposeService& broker);
  [[nodiscard]] std::string address(const std::string& host, std::int64_t port, const ComposeService& user);
  [[nodiscard]] std::string rewritten(const std::string& text, const ComposeService& user);

  std::map<std::string, const ComposeService*> by_host_;
  std::map<std::int64_t, const ComposeService*> by_published_port_;
  std::map<std::string, std::int64_t> used_ports_;
  std::set<std::string> kafka_clients_;
  std::set<std::string> broker_ports_;
};

}  // namespace squall::imports

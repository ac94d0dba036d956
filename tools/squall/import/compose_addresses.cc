#include "tools/squall/import/compose_addresses.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

namespace squall::imports {
namespace {

std::string host_of(const ComposeService& service) {
  if (service.role == ServiceRole::broker) return "kafka";
  return service.role == ServiceRole::schema_registry ? "schema-registry" : application_name(service.name);
}

}  // namespace

std::string application_name(const std::string& service) {
  constexpr std::size_t length_max = 48;
  std::string name = service;
  RE2::GlobalReplace(&name, "[^A-Za-z0-9_-]", "-");
  return (RE2::PartialMatch(name, "^[A-Za-z]") ? name : "service-" + name).substr(0, length_max);
}

AddressMap::AddressMap(const std::vector<ComposeService>& services) {
  for (const ComposeService& service : services) {
    by_host_[service.name] = &service;
    if (service.role == ServiceRole::broker) add_broker_ports(service);
    for (const auto& [outer, inner] : service.published) by_published_port_[outer] = &service;
  }
  for (const ComposeService& service : services) {
    for (const std::string& host : service.host_names) by_host_.try_emplace(host, &service);
  }
}

void AddressMap::rewrite(ComposeService& service) {
  for (auto& [name, value] : service.env) {
    const bool is_host = RE2::PartialMatch(name, "(?i)host|addr|server|broker");
    value = is_host && value == "host.docker.internal" ? "localhost"
            : is_host && by_host_.contains(value)      ? host_of(*by_host_.at(value))
                                                       : rewritten(value, service);
    if (RE2::FullMatch(name, "(?i).*(kafka|broker).*_port") && broker_ports_.contains(value)) value = "9092";
  }
  for (std::string& word : service.command) word = rewritten(word, service);
  for (std::string& word : service.health_command) word = rewritten(word, service);
}

Variables AddressMap::aliases(const ComposeService& service, bool has_brokers) const {
  Variables hosts;
  for (const auto& [host, owner] : by_host_) {
    const bool is_broker = owner->role == ServiceRole::broker;
    const bool is_squalls = is_broker || owner->role == ServiceRole::schema_registry;
    if ((is_squalls ? !has_brokers : owner != &service) || !RE2::FullMatch(host, R"([\w.-]{1,253})")) continue;
    // Squall has these names itself, such as db-1 for a replica of db.
    std::string stem = host;
    RE2::Replace(&stem, "-[0-9]+$", "");
    const bool is_replica = stem != host && by_host_.contains(stem) && by_host_.at(stem)->role == ServiceRole::application;
    if (host == "localhost" || host == "kafka" || is_replica || (stem == "broker" && !is_broker)) continue;
    if (host != host_of(*owner)) hosts[host] = host_of(*owner);
  }
  return hosts;
}

void AddressMap::add_broker_ports(const ComposeService& broker) {
  std::string listeners = fmt::to_string(fmt::join(broker.command, " "));
  for (const auto& [name, value] : broker.env) listeners += name.ends_with("LISTENERS") ? " " + value : "";
  re2::StringPiece rest{listeners};
  for (std::string port; RE2::FindAndConsume(&rest, ":([0-9]+)", &port);) broker_ports_.insert(port);
}

std::string AddressMap::address(const std::string& host, std::int64_t port, const ComposeService& user) {
  const ComposeService* target = by_host_.contains(host) ? by_host_.at(host) : nullptr;
  if (host == "host.docker.internal" && by_published_port_.contains(port)) {
    target = by_published_port_.at(port);
    port = target->published.at(port);
  }
  if (target == nullptr) return fmt::format("{}:{}", host, port);
  if (target->role == ServiceRole::broker) kafka_clients_.insert(user.name);
  used_ports_.try_emplace(target->name, port);
  return fmt::format("{}:{}", host_of(*target),
                     target->role == ServiceRole::broker            ? 9092
                     : target->role == ServiceRole::schema_registry ? 8081
                                                                    : port);
}

std::string AddressMap::rewritten(const std::string& text, const ComposeService& user) {
  static const RE2 host_and_port{R"(((?s).*?)([A-Za-z][\w.-]*):([1-9][0-9]{0,4})\b)"};
  std::string result;
  re2::StringPiece rest{text};
  std::int64_t port = 0;
  for (std::string before, host; RE2::Consume(&rest, host_and_port, &before, &host, &port);)
    result += before + address(host, port, user);
  result.append(rest.data(), rest.size());
  RE2::GlobalReplace(&result, R"(kafka:9092(?:, ?kafka:9092)+)", "kafka:9092");
  return result;
}

}  // namespace squall::imports

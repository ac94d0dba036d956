#include "broker/config/listener_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "broker/config/config_keys.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

struct Address {
  std::string name;
  std::string host;
  std::uint16_t port = 0;
};

std::expected<Address, std::string> parse_address(const std::string& text) {
  const auto bad = [&](std::string_view why) {
    return std::unexpected(fmt::format("'{}' {}; write it as PLAINTEXT://host:port", text, why));
  };
  const std::size_t scheme = text.find("://");
  if (scheme == std::string::npos || scheme == 0) return bad("has no listener name");
  const std::size_t colon = text.rfind(':');
  if (colon < scheme + 3) return bad("has no port");
  const auto port = parse_integer(std::string_view{text}.substr(colon + 1));
  if (!port || *port < 0 || *port > 65535) return bad("has no valid port");
  std::string host = text.substr(scheme + 3, colon - scheme - 3);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return Address{text.substr(0, scheme), std::move(host), static_cast<std::uint16_t>(*port)};
}

std::map<std::string, std::string> protocols(std::string_view text) {
  std::map<std::string, std::string> map;
  for (const std::string& pair : parse_list(text)) {
    const std::size_t colon = pair.find(':');
    if (colon != std::string::npos) map[std::string{trim(pair.substr(0, colon))}] = trim(pair.substr(colon + 1));
  }
  return map;
}

std::unexpected<ListenerProblem> wrong(std::string_view key, std::string message) {
  return std::unexpected(ListenerProblem{key, std::move(message)});
}

bool contains(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ",") + name;
  return text;
}

struct ListenerParser {
  const ListenerText& text;
  std::vector<std::string> controllers;            // names of the controller role
  std::map<std::string, std::string> protocol_of;  // by name
  std::vector<ListenerConfig> listeners;           // of both roles
  std::vector<std::string> advertised;             // names

  using Done = std::expected<void, ListenerProblem>;

  bool is_controllers(const ListenerConfig& listener) const { return contains(controllers, listener.name); }

  // PLAINTEXT for a name that `check_protocol` has not accepted.
  runtime::SecurityProtocol protocol(const std::string& name) const {
    const auto at = protocol_of.find(name);
    return runtime::security_protocol_named(at == protocol_of.end() ? "" : at->second)
        .value_or(runtime::SecurityProtocol::plaintext);
  }

  Done check_protocol(std::string_view key, const std::string& name) const {
    const auto at = protocol_of.find(name);
    if (at == protocol_of.end()) {
      return wrong(
          key,
          fmt::format("listener '{0}' has no security protocol; add {0}:PLAINTEXT or {0}:SSL to listener.security.protocol.map",
                      name));
    }
    // Another spelling fails here, so that `parse_listeners` converts all names to upper case.
    if (to_string(protocol(name)) != at->second) {
      return wrong(
          "listener.security.protocol.map",
          fmt::format("'{}' of listener '{}' must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", quote(at->second), name));
    }
    return {};
  }

  // As in Kafka, a node with a secured listener does not assume that the controllers are reached in plaintext.
  Done check_controller_default() const {
    const auto is_secured = [](const ListenerConfig& one) { return one.protocol != runtime::SecurityProtocol::plaintext; };
    if (text.protocol_map_given || std::ranges::none_of(listeners, is_secured)) return {};
    for (const std::string& name : controllers) {
      const bool is_used = !text.is_alone || std::ranges::count(listeners, name, &ListenerConfig::name) > 0;
      if (!is_used || runtime::security_protocol_named(name)) continue;
      return wrong(
          "listener.security.protocol.map",
          fmt::format("must be set when a listener uses TLS or SASL, to give the protocol of the controller listener '{}'",
                      name));
    }
    return {};
  }

  Done read_names() {
    controllers = parse_list(text.controller_names);
    protocol_of = protocols(text.protocol_map);
    for (const std::string& name : controllers) {
      if (!text.protocol_map_given) protocol_of.try_emplace(name, "PLAINTEXT");
      if (text.is_alone) continue;  // perhaps it is not even there
      if (auto served = check_protocol("controller.listener.names", name); !served) return served;
    }
    if (controllers.empty() && !text.is_alone) {
      return wrong("controller.listener.names",
                   "is empty; list at least one listener, because brokers use the first to reach the controllers");
    }
    return {};
  }

  Done read_listeners() {
    for (const std::string& part : parse_list(text.listeners)) {
      auto address = parse_address(part);
      if (!address) return wrong("listeners", address.error());
      if (auto served = check_protocol("listeners", address->name); !served) return served;
      const bool twice = std::ranges::any_of(listeners, [&](const ListenerConfig& other) {
        return other.name == address->name || (other.port == address->port && other.port != 0 && other.host == address->host);
      });
      if (twice) return wrong("listeners", fmt::format("'{}' repeats a name or an address; give each listener its own", part));
      advertised.push_back(address->name);
      const runtime::SecurityProtocol security = protocol(address->name);
      listeners.push_back({std::move(address->name), std::move(address->host), address->port, {}, 0, security});
    }
    return {};
  }

  Done read_advertised() {
    if (!text.advertised) return {};
    advertised.clear();
    for (const std::string& part : parse_list(*text.advertised)) {
      const auto address = parse_address(part);
      if (!address) return wrong("advertised.listeners", address.error());
      const auto at = std::ranges::find(listeners, address->name, &ListenerConfig::name);
      if (at == listeners.end()) {
        return wrong("advertised.listeners",
                     fmt::format("'{}' is not one of the listeners; add it there or remove it", address->name));
      }
      if (address->host == "0.0.0.0" || address->host == "::") {
        return wrong("advertised.listeners",
                     fmt::format("'{}' has no host that clients can connect to; give a host name or address", part));
      }
      if (contains(advertised, address->name)) {
        return wrong("advertised.listeners", fmt::format("lists '{}' twice; advertise each listener once", address->name));
      }
      at->advertised_host = address->host;
      at->advertised_port = address->port;
      advertised.push_back(address->name);
    }
    return {};
  }

  // What each role demands.
  Done check_roles() const {
    const auto of_controller = [&](const ListenerConfig& listener) { return is_controllers(listener); };
    if (text.is_broker && std::ranges::all_of(listeners, of_controller)) {
      return wrong("listeners", fmt::format("has no broker listener; add one such as PLAINTEXT://:9092{}",
                                            listeners.empty() ? "" : " (perhaps all appear in controller.listener.names?)"));
    }
    if (!text.is_controller && std::ranges::any_of(listeners, of_controller)) {
      return wrong("listeners",
                   fmt::format("must not contain a listener of controller.listener.names ({}) when process.roles is just "
                               "'broker'; remove it",
                               joined(controllers)));
    }
    if (!text.is_broker && !std::ranges::all_of(listeners, of_controller)) {
      return wrong("listeners",
                   fmt::format("must only contain listeners of controller.listener.names ({}) when process.roles is "
                               "just 'controller'; try {}://:9093",
                               joined(controllers), controllers.front()));
    }
    if (!text.is_controller || text.is_alone) return {};
    for (const std::string& name : controllers) {
      if (std::ranges::find(listeners, name, &ListenerConfig::name) == listeners.end()) {
        return wrong("controller.listener.names",
                     fmt::format("'{}' must appear in listeners, so that other nodes can reach this controller; add {}://:9093",
                                 name, name));
      }
    }
    return {};
  }

  std::expected<std::string, ListenerProblem> inter_broker_name() const {
    const std::string_view key = "security.inter.broker.protocol";
    if (text.inter_broker_protocol.value_or("").empty()) return text.inter_broker.value_or("PLAINTEXT");
    const auto wanted = runtime::security_protocol_named(text.inter_broker_protocol.value_or(""));
    if (!wanted) return wrong(key, "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    // Kafka rejects both keys together. Release a6a95d1 accepted that for PLAINTEXT.
    if (text.inter_broker && (*wanted != runtime::SecurityProtocol::plaintext || protocol(*text.inter_broker) != *wanted)) {
      return wrong(key, "cannot be set together with inter.broker.listener.name; remove one of them");
    }
    const std::string name = text.inter_broker.value_or(std::string{to_string(*wanted)});
    if (text.is_broker && *wanted != runtime::SecurityProtocol::plaintext && !contains(advertised, name)) {
      return wrong(key, fmt::format("needs an advertised listener named {}; add one, or use inter.broker.listener.name", name));
    }
    if (text.is_broker && protocol(name) != *wanted) {
      return wrong(key, fmt::format("is {0}, but listener.security.protocol.map gives listener {0} another protocol", name));
    }
    return name;
  }

  std::expected<std::string, ListenerProblem> inter_broker() const {
    auto chosen = inter_broker_name();
    if (!chosen) return chosen;
    const std::string& name = *chosen;
    if (!text.is_broker) return std::string{};
    if (contains(controllers, name)) {
      return wrong("inter.broker.listener.name", fmt::format("'{}' is a controller listener; use a broker listener", name));
    }
    if (contains(advertised, name)) return name;
    std::vector<std::string> valid;
    for (const std::string& one : advertised) {
      if (!contains(controllers, one)) valid.push_back(one);
    }
    return wrong(
        "inter.broker.listener.name",
        fmt::format("'{}' must be a listener name defined in advertised.listeners; the valid options based on currently "
                    "configured listeners are {}",
                    name, joined(valid)));
  }

  std::expected<NodeListeners, ListenerProblem> parse() {
    if (auto done = read_names(); !done) return std::unexpected(done.error());
    if (auto done = read_listeners(); !done) return std::unexpected(done.error());
    if (auto done = check_controller_default(); !done) return std::unexpected(done.error());
    if (auto done = read_advertised(); !done) return std::unexpected(done.error());
    if (auto done = check_roles(); !done) return std::unexpected(done.error());
    auto name = inter_broker();
    if (!name) return std::unexpected(name.error());
    NodeListeners result;
    result.inter_broker = std::move(*name);
    if (!controllers.empty()) result.controller_name = controllers.front();
    result.inter_broker_protocol = protocol(text.is_broker ? result.inter_broker : inter_broker_name().value_or(""));
    if (!text.is_alone) result.controller_protocol = protocol(result.controller_name);
    for (ListenerConfig& listener : listeners) {
      (is_controllers(listener) ? result.controller : result.broker).push_back(std::move(listener));
    }
    return result;
  }
};

std::string upper_case(std::string text) {
  for (char& c : text) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return text;
}

// Hosts keep their case.
std::string with_upper_case_names(std::string_view listeners) {
  std::vector<std::string> parts = parse_list(listeners);
  for (std::string& part : parts) {
    const std::size_t scheme = part.find("://");
    if (scheme != std::string::npos) part = upper_case(part.substr(0, scheme)) + part.substr(scheme);
  }
  return joined(parts);
}

std::expected<NodeListeners, ListenerProblem> parse_exact_listeners(const ListenerText& text) {
  ListenerParser parser{.text = text, .controllers = {}, .protocol_of = {}, .listeners = {}, .advertised = {}};
  return parser.parse();
}

}  // namespace

// Names that are spelt alike everywhere keep their case, because existing clusters have registered them that way.
std::expected<NodeListeners, ListenerProblem> parse_listeners(const ListenerText& text) {
  if (auto exact = parse_exact_listeners(text)) return exact;
  ListenerText upper = text;
  upper.listeners = with_upper_case_names(text.listeners);
  if (text.advertised) upper.advertised = with_upper_case_names(*text.advertised);
  upper.protocol_map = upper_case(text.protocol_map);
  upper.controller_names = upper_case(text.controller_names);
  if (text.inter_broker) upper.inter_broker = upper_case(*text.inter_broker);
  return parse_exact_listeners(upper);
}

std::optional<ConnectionOverrides> parse_connection_overrides(std::string_view text) {
  ConnectionOverrides overrides;
  for (const std::string& entry : parse_list(text)) {
    const std::size_t colon = entry.rfind(':');
    if (colon == std::string::npos) return std::nullopt;
    const auto count = parse_integer(std::string_view{entry}.substr(colon + 1));
    std::string_view address = trim(std::string_view{entry}.substr(0, colon));
    if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
    if (!count || *count < 0 || address.empty()) return std::nullopt;
    overrides[std::string{address}] = static_cast<std::size_t>(*count);
  }
  return overrides;
}

}  // namespace squall::broker

// A broker's registration: the one znode whose form has changed with Kafka's versions.
//
// Version 1 has a host and a port; 2 adds endpoints, whose listeners are named after security protocols; 3 a rack; 4 listeners
// of any name, and a map from them to protocols; 5 features, which nobody here has.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/zookeeper/controller/json.h"
#include "broker/zookeeper/controller/znodes.h"

namespace squall::zookeeper {
namespace {

constexpr std::array security_protocols = std::to_array<std::string_view>({"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"});

std::optional<std::int16_t> security_protocol_named(std::string_view name) {
  const auto found = std::ranges::find(security_protocols, name);
  if (found == security_protocols.end()) return std::nullopt;
  return static_cast<std::int16_t>(found - security_protocols.begin());
}

std::string_view security_protocol_name(std::int16_t id) { return security_protocols.at(static_cast<std::size_t>(id)); }

// LISTENER://host:port, where an IPv6 host stands in brackets.
std::optional<Endpoint> parse_endpoint(std::string_view text) {
  const std::size_t scheme = text.find("://");
  const std::size_t colon = text.rfind(':');
  if (scheme == std::string_view::npos || colon <= scheme + 2) return std::nullopt;
  std::string_view host = text.substr(scheme + 3, colon - scheme - 3);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::optional<std::int32_t> port = parse_number(text.substr(colon + 1));
  if (!port || !std::in_range<std::uint16_t>(*port)) return std::nullopt;
  return Endpoint{
      .listener = std::string{text.substr(0, scheme)}, .host = std::string{host}, .port = static_cast<std::uint16_t>(*port)};
}

std::string endpoint_text(const Endpoint& endpoint) {
  const bool literal = endpoint.host.find(':') != std::string::npos;
  return fmt::format("{}://{}{}{}:{}", endpoint.listener, literal ? "[" : "", endpoint.host, literal ? "]" : "", endpoint.port);
}

struct Fields {
  std::int64_t version = 0;
  std::string host;
  std::int64_t port = -1;
  std::vector<std::string> endpoints;
  std::optional<ConfigMap> protocols;
  std::optional<std::string> rack;
  Uuid incarnation;
};

Fields read_fields(ZnodeReader& reader) {
  Fields fields;
  fields.version = reader.integer<std::int64_t>(reader["version"]);
  if (!reader["host"].is_null()) fields.host = reader.string(reader["host"]);
  if (reader["port"].exists()) fields.port = reader.integer<std::int64_t>(reader["port"]);
  for (const JsonView endpoint : reader.elements(reader["endpoints"])) fields.endpoints.push_back(reader.string(endpoint));
  if (const JsonView protocols = reader["listener_security_protocol_map"]; protocols.exists()) {
    fields.protocols.emplace();
    for (const auto& [listener, protocol] : reader.members(protocols)) {
      fields.protocols->insert_or_assign(std::string{listener}, reader.string(protocol));
    }
  }
  if (!reader["rack"].is_null()) fields.rack = reader.string(reader["rack"]);
  if (reader["incarnation_id"].exists()) {
    fields.incarnation = Uuid::parse(reader.string(reader["incarnation_id"])).value_or(Uuid{});
  }
  return fields;
}

}  // namespace

ByteBuffer encode_broker(const BrokerRegistration& broker, WallTime now) {
  // For clients older than endpoints, which speak plain text alone.
  const auto plain = std::ranges::find(broker.endpoints, std::int16_t{0}, &Endpoint::security_protocol);
  const bool has_plain = plain != broker.endpoints.end();
  Json json = Json::object({{"version", 5},
                            {"host", has_plain ? Json{plain->host} : Json{}},
                            {"port", has_plain ? plain->port : -1},
                            {"endpoints", Json::array(broker.endpoints, endpoint_text)},
                            {"jmx_port", -1},
                            {"timestamp", std::to_string(to_ms(now))}});
  if (broker.rack) json.add("rack", *broker.rack);
  if (!broker.incarnation.is_zero()) json.add("incarnation_id", broker.incarnation.to_string());
  Json protocols = Json::object();
  for (const Endpoint& endpoint : broker.endpoints) {
    protocols.add(endpoint.listener, security_protocol_name(endpoint.security_protocol));
  }
  json.add({{"listener_security_protocol_map", std::move(protocols)}, {"features", Json::object()}});
  return znode_bytes(json);
}

std::optional<BrokerRegistration> decode_broker(ByteView bytes) {
  ZnodeReader reader{bytes};
  Fields fields = read_fields(reader);
  if (!reader.ok() || fields.version < 1) return std::nullopt;
  BrokerRegistration broker{.endpoints = {}, .rack = std::move(fields.rack), .incarnation = fields.incarnation};
  if (fields.version == 1) {
    if (!std::in_range<std::uint16_t>(fields.port)) return std::nullopt;
    broker.endpoints.push_back({"PLAINTEXT", std::move(fields.host), static_cast<std::uint16_t>(fields.port), 0});
    return broker;
  }
  for (const std::string& text : fields.endpoints) {
    std::optional<Endpoint> endpoint = parse_endpoint(text);
    if (!endpoint) return std::nullopt;
    std::string_view protocol = endpoint->listener;
    if (fields.protocols) {
      const auto named = fields.protocols->find(protocol);
      if (named == fields.protocols->end()) return std::nullopt;
      protocol = named->second;
    }
    const std::optional<std::int16_t> id = security_protocol_named(protocol);
    if (!id) return std::nullopt;
    endpoint->security_protocol = *id;
    broker.endpoints.push_back(std::move(*endpoint));
  }
  return broker;
}

}  // namespace squall::zookeeper

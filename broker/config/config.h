// The configuration of a node: server.properties, checked and resolved.
//
// Every value is checked when the configuration is made, so that the accessors cannot fail; asking for a key that is not in
// the table, or by the wrong type, is a bug (asserts).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/base/types.h"
#include "core/runtime/io.h"
#include "core/runtime/security_protocol.h"

namespace squall::client {
class Security;
}

namespace squall::broker {

struct SaslSettings;   // sasl_settings.h
struct StoreSettings;  // broker/tiered/store/store_settings.h

using ConfigValues = std::map<std::string, std::string, std::less<>>;
using ConnectionOverrides = std::map<std::string, std::size_t, std::less<>>;

struct ListenerConfig {
  std::string name;  // "PLAINTEXT"
  std::string host;  // empty: all interfaces
  std::uint16_t port = 0;
  std::string advertised_host;        // empty: the host clients reach it by
  std::uint16_t advertised_port = 0;  // 0: the port it listens on
  runtime::SecurityProtocol protocol = runtime::SecurityProtocol::plaintext;
};

// Of a static quorum, as controller.quorum.voters names it.
struct QuorumVoter {
  NodeId id;
  runtime::Endpoint endpoint;
  bool operator==(const QuorumVoter&) const = default;
};

class BrokerConfig {
 public:
  // The keys that were set, as they were written. Default values are not in it.
  [[nodiscard]] const ConfigValues& given() const { return given_; }
  // The value as text: what was set, else the default, else nothing.
  [[nodiscard]] std::optional<std::string> text(std::string_view key) const;
  // The value of `listener.name.LISTENER.KEY` if that is set, else `text(key)`.
  [[nodiscard]] std::optional<std::string> listener_text(std::string_view listener, std::string_view key) const;
  [[nodiscard]] std::int64_t integer(std::string_view key) const;
  [[nodiscard]] std::optional<std::int64_t> optional_integer(std::string_view key) const;
  [[nodiscard]] bool boolean(std::string_view key) const;
  [[nodiscard]] Duration milliseconds(std::string_view key) const;
  // Whether it was told of no quorum, and is one by itself: such a node has both roles.
  [[nodiscard]] bool is_alone() const { return quorum_voters.empty() && bootstrap_servers.empty(); }
  // Whether `uses` is true of the protocol of any listener that this node serves or connects to.
  [[nodiscard]] bool any_protocol(bool (*uses)(runtime::SecurityProtocol)) const;
  // ZooKeeper mode: a broker without a quorum (docs/internals/zookeeper-mode.md).
  [[nodiscard]] bool uses_znodes() const { return !ensemble.empty(); }

  // Resolved from several keys, or read often.
  NodeId node_id;
  std::optional<std::string> rack;
  bool is_broker = true;
  bool is_controller = true;
  std::vector<ListenerConfig> listeners;             // of the broker role; at least one if it has that role
  std::vector<ListenerConfig> controller_listeners;  // of the controller role; at least one unless `is_alone`
  std::string inter_broker_listener;                 // the name of one of `listeners`; empty without the broker role
  std::string controller_listener_name;              // by which brokers reach the controllers
  runtime::SecurityProtocol inter_broker_protocol = runtime::SecurityProtocol::plaintext;
  runtime::SecurityProtocol controller_protocol = runtime::SecurityProtocol::plaintext;  // of `controller_listener_name`
  std::vector<QuorumVoter> quorum_voters;                                                // by id; a static quorum
  std::vector<runtime::Endpoint> bootstrap_servers;  // of a quorum that keeps its voters in its log
  std::vector<runtime::Endpoint> ensemble;           // zookeeper.connect
  std::vector<std::string> log_dirs;                 // absolute, at least one, without doubles
  std::string metadata_log_dir;
  std::size_t socket_request_max_bytes = 0;
  // These five follow the dynamic settings while the node runs, so do not cache them.
  std::uint32_t network_threads = 3;
  std::uint32_t io_threads = 8;
  std::size_t max_connections = 0;
  std::size_t max_connections_per_ip = 0;
  ConnectionOverrides max_connections_by_address;  // replaces `max_connections_per_ip` for its addresses
  Duration connections_max_idle{};
  std::size_t queued_max_requests = 0;
  std::int64_t queued_max_request_bytes = -1;
  std::size_t max_pipelined_requests = 1;
  std::int64_t fetch_max_bytes = 0;
  std::int32_t num_partitions = 1;
  std::int16_t default_replication_factor = 1;
  bool auto_create_topics = true;
  std::shared_ptr<const SaslSettings> sasl;  // null if the node uses no SASL
  // remote.log.storage.system.enable. The store is null without it, and on a node without the broker role.
  bool tiered_storage = false;
  std::shared_ptr<const StoreSettings> object_store;
  // Have no key. The node sets them for its outgoing connections: to `inter_broker_listener` and to
  // `controller_listener_name`. Null means plaintext.
  std::shared_ptr<client::Security> inter_broker_security;
  std::shared_ptr<client::Security> controller_security;
  // Likewise, so that a peer can reject a misrouted connection. Empty until the node has opened its storage.
  std::shared_ptr<std::string> cluster_id;

 private:
  friend struct ConfigBuilder;
  ConfigValues given_;
};

struct ParsedConfig {
  BrokerConfig config;
  std::vector<std::string> warnings;  // one line each: unknown keys with the nearest known one, keys set twice
  // Doubtful values. They are separate because a scenario may use them, and treats warnings as errors.
  std::vector<std::string> advice;
};

// `text` is the content of `file` (named in errors: "server.properties:12: log.segment.bytes: must be ..., not 'x'").
// `overrides` win over `KAFKA_*` variables, and those over the file. A relative directory is taken from `working_dir`.
struct ConfigSource {
  std::string file;
  std::string text;
  std::vector<std::pair<std::string, std::string>> overrides;
  std::string working_dir = "/";
  ConfigValues environment{};
  bool reads_kafka_variables = false;  // otherwise they only cause a warning
  // For the file and directory config providers. Returns the content, or why it cannot be read.
  std::function<std::expected<std::string, std::string>(const std::string& path)> read_file{};
};
[[nodiscard]] std::expected<ParsedConfig, std::string> parse_broker_config(const ConfigSource& source);
// The same from values alone.
[[nodiscard]] std::expected<ParsedConfig, std::string> broker_config_from(const ConfigValues& values);

// The help of all keys, as Boost.Program_options lays it out; and the reference page docs/reference/configuration.md.
[[nodiscard]] std::string config_help();
[[nodiscard]] std::string config_reference_page();

}  // namespace squall::broker

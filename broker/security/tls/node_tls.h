// The TLS state of a node: one context for each listener name that uses TLS. A context serves both the listener and this node's
// connections to the listener of that name on other nodes, as in Kafka.
//
// New credentials come from dynamic settings (KIP-226) or from changed files. They replace the old ones only if they pass every
// check, and open connections keep the old ones.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/node/node_status.h"
#include "broker/node/principal.h"
#include "core/runtime/gate.h"
#include "core/runtime/mutex.h"
#include "core/runtime/tls.h"
#include "core/runtime/world.h"

namespace squall::broker {

class PrincipalMapper;

class NodeTls {
 public:
  struct Listener {
    std::string name;
    runtime::SecurityProtocol protocol = runtime::SecurityProtocol::ssl;
    bool accepts = false;  // false for the controller listener on a node that is only a broker
    std::shared_ptr<runtime::TlsContext> context = std::make_shared<runtime::TlsContext>();
    std::shared_ptr<const PrincipalMapper> mapper{};
    runtime::TlsSettings settings{};  // of the credentials in use
    std::string reload_error{};       // of the last attempt; empty if it succeeded
    std::uint64_t reloads = 0;
    std::uint64_t kernel_connections = 0;
    std::uint64_t unmapped_subjects = 0;
  };
  // Returns this node's dynamic settings, or nothing while they are unknown.
  using DynamicSettings = std::function<std::optional<ConfigValues>()>;

  // At start, stored settings may be several valid rotations ahead of server.properties, so they need only be valid themselves.
  enum class Rules : std::uint8_t { start, replacement };

  // `config` outlives this.
  NodeTls(runtime::World& world, const BrokerConfig& config);

  // Null if that listener does not use TLS. Valid from construction on; its handshakes fail until `load` has run.
  [[nodiscard]] std::shared_ptr<runtime::TlsContext> context_of(std::string_view listener) const;
  [[nodiscard]] const std::vector<Listener>& listeners() const { return listeners_; }
  [[nodiscard]] std::uint64_t reloads() const;  // of all listeners

  // May wait. Loads the stores that server.properties names. The error is one line.
  [[nodiscard]] std::expected<void, std::string> load();
  // Starts a fiber that follows the files and the dynamic settings until `stop`.
  void watch(const NodeStatus& status, DynamicSettings dynamic_settings);
  // May wait, for that fiber to end.
  void stop();
  // May wait. Reads the stores again with these dynamic settings, and switches to those that changed and are valid.
  void reload(const ConfigValues& dynamic, Rules rules);
  // May wait. Returns why `reload` would reject these dynamic settings, for a listener that one of `keys` belongs to.
  [[nodiscard]] std::optional<std::string> check(const ConfigValues& dynamic, const std::vector<std::string>& keys);

  // May wait. Runs the server's handshake, after which `connection` encrypts. Logs a failure and returns nothing.
  [[nodiscard]] std::optional<Principal> accept(std::string_view listener, std::unique_ptr<runtime::Connection>& connection);

 private:
  struct Loaded {
    runtime::TlsSettings settings;
    std::shared_ptr<const runtime::TlsCredentials> credentials;  // null if the settings are those in use
  };

  void add(const std::string& name, runtime::SecurityProtocol protocol, bool accepts);
  [[nodiscard]] std::expected<Loaded, std::string> read(const Listener& listener, const ConfigValues& dynamic, Rules rules);
  [[nodiscard]] std::optional<std::string> check_replacement(const Listener& listener,
                                                             const runtime::TlsCredentials& credentials) const;
  void use(Listener& listener, Loaded loaded);
  void follow(const NodeStatus& status, const DynamicSettings& dynamic_settings);
  void collect(runtime::MetricPage& page) const;

  runtime::World& world_;
  const BrokerConfig& config_;
  std::vector<Listener> listeners_;
  runtime::FiberId watcher_;
  runtime::Gate watching_{world_};
  runtime::Mutex reloading_{world_};
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
};

}  // namespace squall::broker

#include "broker/security/tls/node_tls.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/sasl_settings.h"
#include "broker/config/security_keys.h"
#include "broker/security/tls/principal_mapper.h"
#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/client/tls_properties.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace {

runtime::ClientAuth client_auth_of(const NodeTls::Listener& listener, const BrokerConfig& config) {
  const std::string_view key = "ssl.client.auth";
  // A SASL_SSL listener ignores the value without a prefix (KIP-684).
  if (uses_sasl(listener.protocol) && !config.given().contains(listener_prefix(listener.name).append(key))) {
    return runtime::ClientAuth::none;
  }
  const std::string value = lower_case(config.listener_text(listener.name, key).value_or(""));
  if (value == "required") return runtime::ClientAuth::required;
  return value == "requested" ? runtime::ClientAuth::requested : runtime::ClientAuth::none;
}

ConfigValues dynamic_tls_settings(ConfigValues settings) {
  std::erase_if(settings, [](const auto& entry) { return !is_reloadable_tls_key(entry.first); });
  return settings;
}

}  // namespace

NodeTls::NodeTls(runtime::World& world, const BrokerConfig& config)
    : world_{world},
      config_{config},
      collector_{world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); })} {
  for (const auto* role : {&config.listeners, &config.controller_listeners}) {
    for (const ListenerConfig& listener : *role) add(listener.name, listener.protocol, true);
  }
  add(config.controller_listener_name, config.controller_protocol, false);
  if (const std::string name = listener_to_brokers(config); !name.empty()) add(name, config.inter_broker_protocol, false);
}

void NodeTls::add(const std::string& name, runtime::SecurityProtocol protocol, bool accepts) {
  if (uses_tls(protocol) && !context_of(name)) listeners_.push_back({.name = name, .protocol = protocol, .accepts = accepts});
}

std::shared_ptr<runtime::TlsContext> NodeTls::context_of(std::string_view listener) const {
  const auto found = std::ranges::find(listeners_, listener, &Listener::name);
  return found == listeners_.end() ? nullptr : found->context;
}

std::expected<NodeTls::Loaded, std::string> NodeTls::read(const Listener& listener, const ConfigValues& dynamic, Rules rules) {
  auto settings = client::read_tls_settings(world_, [&](std::string_view key) -> std::optional<std::string> {
    const auto at = dynamic.find(listener_prefix(listener.name).append(key));
    return at == dynamic.end() ? config_.listener_text(listener.name, key) : at->second;
  });
  if (!settings) return std::unexpected{settings.error()};
  if (listener.accepts && !settings->key_store) {
    return std::unexpected{"ssl.keystore.location: is not set; a TLS listener needs a private key and its certificate"};
  }
  settings->client_auth = client_auth_of(listener, config_);
  settings->use_kernel = config_.boolean("squall.ssl.kernel.enable");
  const auto current = listener.context->credentials();
  if (current && *settings == listener.settings) return Loaded{std::move(*settings), nullptr};

  auto credentials = world_.load_tls(*settings);
  if (!credentials) return std::unexpected{credentials.error()};
  if (listener.name == config_.inter_broker_listener) {
    if (const auto error = (*credentials)->check_against(**credentials)) {
      return std::unexpected{"brokers with these settings could not connect to each other: " + error->message};
    }
  }
  if (auto wrong = rules == Rules::replacement ? check_replacement(listener, **credentials) : std::nullopt)
    return std::unexpected{*std::move(wrong)};
  return Loaded{std::move(*settings), std::move(*credentials)};
}

// Kafka's rules for a dynamic update, and one more: an expired certificate does not replace another.
std::optional<std::string> NodeTls::check_replacement(const Listener& listener,
                                                      const runtime::TlsCredentials& credentials) const {
  const auto current = listener.context->credentials();
  const auto& before = current->certificate();
  const auto& after = credentials.certificate();
  if (before.has_value() != after.has_value()) return "a key store cannot be added or removed without a restart";
  if (listener.settings.trust_store.has_value() != credentials.has_trust_store()) {
    return "a trust store cannot be added or removed without a restart";
  }
  if (!before || !after) return std::nullopt;
  const auto allows = [&](std::string_view key) {
    return parse_boolean(config_.listener_text(listener.name, key).value_or("")).value_or(false);
  };
  if (before->subject != after->subject && !allows("ssl.allow.dn.changes")) {
    return fmt::format(
        "the certificate's subject would change from '{}' to '{}'; restart the node, or set ssl.allow.dn.changes",
        printable(before->subject), printable(after->subject));
  }
  for (const std::string& name : before->alternative_names) {
    if (std::ranges::count(after->alternative_names, name) > 0 || allows("ssl.allow.san.changes")) continue;
    return fmt::format("the new certificate lacks the name {}; restart the node, or set ssl.allow.san.changes",
                       printable(name));
  }
  const WallTime now = world_.wall_now();
  if (after->not_after != before->not_after && after->not_after < now) return "the new certificate has expired";
  if (after->not_before != before->not_before && after->not_before > now) return "the new certificate is not valid yet";
  // Other brokers still have the old stores. An expired certificate already fails there, and must be replaceable.
  if (listener.name != config_.inter_broker_listener || before->not_after < now) return std::nullopt;
  auto error = current->check_against(credentials);
  if (!error) error = credentials.check_against(*current);
  if (error) return "brokers with the old and the new stores could not connect to each other: " + error->message;
  return std::nullopt;
}

std::expected<void, std::string> NodeTls::load() {
  for (Listener& listener : listeners_) {
    SQUALL_ASSERT(!listener.mapper, "the stores are loaded once, and then reloaded");
    const auto failed = [&](std::string_view why) {
      return std::unexpected{fmt::format("listener {}: {}", listener.name, why)};
    };
    auto mapper = PrincipalMapper::parse(config_.listener_text(listener.name, "ssl.principal.mapping.rules").value_or(""));
    if (!mapper) return failed("ssl.principal.mapping.rules: " + mapper.error());
    listener.mapper = std::make_shared<const PrincipalMapper>(std::move(*mapper));
    auto loaded = read(listener, {}, Rules::start);
    if (!loaded) return failed(loaded.error());
    use(listener, std::move(*loaded));
  }
  return {};
}

void NodeTls::use(Listener& listener, Loaded loaded) {
  listener.settings = std::move(loaded.settings);
  listener.context->replace(std::move(loaded.credentials));
  const auto certificate = listener.context->credentials()->certificate().value_or(runtime::TlsCertificate{});
  world_.emit(runtime::EventName::tls_loaded, {{"listener", listener.name},
                                               {"subject", certificate.subject},
                                               {"expires_ms", certificate.not_after.time_since_epoch().count()}});
}

std::optional<std::string> NodeTls::check(const ConfigValues& dynamic, const std::vector<std::string>& keys) {
  const std::scoped_lock one_at_a_time{reloading_};
  for (const Listener& listener : listeners_) {
    const std::string prefix = listener_prefix(listener.name);
    if (std::ranges::none_of(keys, [&](const std::string& key) { return key.starts_with(prefix); })) continue;
    const auto loaded = read(listener, dynamic, Rules::replacement);
    if (!loaded) return fmt::format("listener {}: {}", listener.name, loaded.error());
  }
  return std::nullopt;
}

void NodeTls::reload(const ConfigValues& dynamic, Rules rules) {
  const std::scoped_lock one_at_a_time{reloading_};
  for (Listener& listener : listeners_) {
    auto loaded = read(listener, dynamic, rules);
    const std::string previous_error = std::exchange(listener.reload_error, loaded ? "" : loaded.error());
    if (loaded && loaded->credentials) {
      ++listener.reloads;
      use(listener, std::move(*loaded));
    } else if (!loaded && listener.reload_error != previous_error) {
      world_.emit(runtime::EventName::tls_reload_failed, {{"listener", listener.name}, {"reason", listener.reload_error}});
    }
  }
}

std::uint64_t NodeTls::reloads() const {
  std::uint64_t sum = 0;
  for (const Listener& listener : listeners_) sum += listener.reloads;
  return sum;
}

void NodeTls::watch(const NodeStatus& status, DynamicSettings dynamic_settings) {
  if (listeners_.empty()) return;
  // The gate is left before the node goes.
  struct Life {
    std::shared_ptr<void> node;
    std::optional<runtime::Gate::Inside> inside;
  };
  watcher_ = world_.spawn("tls reload", [this, &status, life = Life{status.keep_alive(), watching_.enter()},
                                         dynamic_settings = std::move(dynamic_settings)] { follow(status, dynamic_settings); });
}

void NodeTls::stop() {
  if (watching_.inside() > 0) world_.cancel(watcher_);
  watching_.close_and_wait();
}

// Polls the settings, because a node that is only a controller applies no metadata images.
void NodeTls::follow(const NodeStatus& status, const DynamicSettings& dynamic_settings) {
  const Duration interval = config_.milliseconds("squall.ssl.reload.interval.ms");
  const Duration poll = std::chrono::milliseconds{250};
  ConfigValues applied;
  Instant files_read_at = world_.now();
  bool had_started = false;
  while (true) {
    runtime::sleep_for(world_, poll);
    const Rules rules = std::exchange(had_started, status.has_started()) ? Rules::replacement : Rules::start;
    ConfigValues dynamic = dynamic_tls_settings(dynamic_settings().value_or(applied));
    const bool files_are_due = interval > Duration{} && world_.now() - files_read_at >= interval;
    if (dynamic == applied && !files_are_due) continue;
    applied = std::move(dynamic);
    files_read_at = world_.now();
    reload(applied, rules);
  }
}

std::optional<Principal> NodeTls::accept(std::string_view listener, std::unique_ptr<runtime::Connection>& connection) {
  const auto found = std::ranges::find(listeners_, listener, &Listener::name);
  SQUALL_ASSERT(found != listeners_.end() && found->mapper, "a TLS listener is loaded before it accepts");
  const auto reject = [&](std::string_view reason, std::string_view detail) {
    world_.emit(runtime::EventName::tls_handshake_failed,
                {{"listener", listener}, {"peer", connection->peer().host}, {"reason", reason}, {"detail", detail}});
    return std::nullopt;
  };
  const Instant deadline = runtime::deadline_in(world_, config_.milliseconds("squall.ssl.handshake.timeout.ms"));
  const runtime::TlsHandshake peer = found->context->accept(connection, deadline);
  // Load balancers check a port by connecting and closing, so that is counted but not logged.
  if (!peer && peer.error().failure == runtime::TlsFailure::closed) return std::nullopt;
  if (!peer) return reject(to_string(peer.error().failure), peer.error().message);
  if (peer->kernel_encrypts) ++found->kernel_connections;
  if (!peer->subject || uses_sasl(found->protocol)) return Principal{};
  auto name = found->mapper->map(*peer->subject);
  if (name) return Principal{.type = "User", .name = std::move(*name)};
  ++found->unmapped_subjects;
  return reject("no-mapping-rule",
                fmt::format("no rule in ssl.principal.mapping.rules matches '{}'", printable(*peer->subject)));
}

}  // namespace squall::broker

#include "broker/security/sasl/node_sasl.h"

#include <fmt/format.h>

#include <algorithm>
#include <list>
#include <utility>

#include "broker/security/sasl/sasl_gate.h"
#include "core/base/assert.h"
#include "core/client/security.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {
namespace {

std::shared_ptr<client::Security> outgoing_security(std::shared_ptr<runtime::TlsContext> tls,
                                                    std::optional<client::SaslLogin> login) {
  if (!tls && !login) return nullptr;
  return std::make_shared<client::Security>(std::move(tls), std::move(login));
}

std::optional<protocol::sasl::ScramCredential> stored_scram_credential(const MetadataImage& image, const std::string& user,
                                                                       protocol::sasl::Mechanism mechanism) {
  const auto* const found = image.scram.get(std::pair{user, protocol::sasl::scram_type(mechanism)});
  if (found == nullptr) return std::nullopt;
  const protocol::UserScramCredentialRecord& record = **found;
  return protocol::sasl::ScramCredential{.parameters = {.salt = record.salt, .iterations = record.iterations},
                                         .stored_key = record.stored_key,
                                         .server_key = record.server_key};
}

}  // namespace

struct NodeSasl::State {
  std::shared_ptr<const SaslSettings> settings;
  ScramLookup scram;
  std::list<SaslListener> listeners;
  std::shared_ptr<const runtime::Metrics::Collector> collector;
};

NodeSasl::NodeSasl(runtime::World& world, BrokerConfig& config, const NodeTls& tls, CredentialImage credentials)
    : world_{world} {
  const SaslSettings* const settings = config.sasl.get();
  config.inter_broker_security =
      outgoing_security(tls.context_of(listener_to_brokers(config)), settings != nullptr ? settings->to_brokers : std::nullopt);
  config.controller_security = outgoing_security(tls.context_of(config.controller_listener_name),
                                                 settings != nullptr ? settings->to_controllers : std::nullopt);
  if (settings == nullptr) return;
  state_ = std::make_unique<State>();
  state_->settings = config.sasl;
  state_->scram = [image_of = std::move(credentials)](const std::string& user, protocol::sasl::Mechanism mechanism) {
    const ImageRef image = image_of();
    return image ? stored_scram_credential(*image, user, mechanism) : std::nullopt;
  };
  for (const ListenerSasl& configured : settings->listeners) {
    state_->listeners.push_back({.node = *settings, .settings = configured, .scram = state_->scram});
    SaslListener& listener = state_->listeners.back();
    for (const MechanismSettings& mechanism : configured.mechanisms) {
      listener.logins.try_emplace(to_string(mechanism.mechanism));
      if (const auto* rules = std::get_if<SignedTokenRules>(&mechanism.check)) {
        listener.keys = std::make_unique<KeySource>(world, configured.name, *rules);
      }
    }
  }
  state_->collector = world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); });
}

NodeSasl::~NodeSasl() = default;

std::expected<void, std::string> NodeSasl::load(const NodeStatus& status) {
  if (!state_) return {};
  for (const SaslListener& listener : state_->listeners) {
    if (!listener.keys) continue;
    if (const auto loaded = listener.keys->load(status); !loaded) {
      return std::unexpected(fmt::format("listener {}: sasl.oauthbearer.jwks.endpoint.url: {}; check the URL and its source",
                                         listener.settings.name, loaded.error()));
    }
  }
  return {};
}

void NodeSasl::stop() {
  if (!state_) return;
  for (const SaslListener& listener : state_->listeners) {
    if (listener.keys) listener.keys->stop();
  }
}

std::unique_ptr<ConnectionGate> NodeSasl::gate_for(ConnectionInfo& connection) {
  const ListenerConfig& config = connection.listener->config;
  if (!uses_sasl(config.protocol)) return nullptr;
  SQUALL_ASSERT(state_ != nullptr, "a node with a SASL listener has SASL settings");
  const auto found =
      std::ranges::find_if(state_->listeners, [&](const SaslListener& one) { return one.settings.name == config.name; });
  SQUALL_ASSERT(found != state_->listeners.end(), "every SASL listener has settings");
  return create_sasl_gate(world_, *found, connection);
}

void NodeSasl::collect(runtime::MetricPage& page) const {
  for (const SaslListener& listener : state_->listeners) {
    const auto labels = runtime::Labels{}.with("listener", listener.settings.name);
    for (const auto& [mechanism, logins] : listener.logins) {
      const auto of_mechanism = labels.with("mechanism", mechanism);
      runtime::MetricPage::Family& family = page.family("squall_broker_sasl_logins_total");
      family.add(of_mechanism.with("result", "authenticated"), logins.succeeded);
      family.add(of_mechanism.with("result", "reauthenticated"), logins.reauthenticated);
      family.add(of_mechanism.with("result", "failed"), logins.failed);
    }
    page.family("squall_broker_sasl_expired_sessions_total").add(labels, listener.expired_sessions);
    page.family("squall_broker_sasl_unauthenticated_connections").add(labels, listener.unauthenticated_connections);
    if (!listener.keys) continue;
    page.family("squall_broker_jwks_keys").add(labels, listener.keys->key_count());
    page.family("squall_broker_jwks_loads_total").add(labels.with("result", "loaded"), listener.keys->loads());
    page.family("squall_broker_jwks_loads_total").add(labels.with("result", "failed"), listener.keys->failed_loads());
  }
}

}  // namespace squall::broker

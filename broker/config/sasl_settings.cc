#include "broker/config/sasl_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/java_options.h"
#include "broker/config/security_keys.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace sasl_config {
namespace {

using client::PropertyProblem;
using protocol::sasl::JaasSections;
using protocol::sasl::LoginModule;
using protocol::sasl::Mechanism;
template <class T>
using Checked = std::expected<T, PropertyProblem>;

constexpr std::string_view jaas_key = "sasl.jaas.config";
constexpr std::string_view jaas_file_key = jaas_file_property;
constexpr std::string_view server_handler_key = "sasl.server.callback.handler.class";

std::unexpected<PropertyProblem> problem(std::string_view key, std::string message) {
  return std::unexpected(PropertyProblem{.key = std::string{key}, .message = std::move(message)});
}

// As in Kafka, a problem with the file matters only to a listener that needs it.
Checked<JaasSections> read_jaas_file(const BrokerConfig& config, const JavaOptions& java) {
  if (const auto& error = java.error()) return problem(jaas_file_key, *error);
  std::string location = config.text(jaas_file_key).value_or("");
  if (const JavaProperty* const option = java.system(jaas_file_key); location.empty() && option != nullptr)
    location = option->value;
  if (location.empty()) return {};
  auto sections = java.read_jaas_file(location);
  if (!sections) return problem(jaas_file_key, sections.error());
  return *std::move(sections);
}

// The settings of one mechanism on one listener. The most specific form of a key wins.
class MechanismReader {
 public:
  MechanismReader(const BrokerConfig& config, const Checked<JaasSections>& jaas_file, std::string listener, Mechanism mechanism)
      : config_{config},
        jaas_file_{jaas_file},
        listener_{std::move(listener)},
        mechanism_{mechanism},
        prefix_{listener_prefix(listener_) + lower_case(to_string(mechanism)) + "."} {}

  [[nodiscard]] Checked<client::SaslLogin> login() const {
    const auto modules = login_modules();
    if (!modules) return std::unexpected(modules.error());
    return located(client::read_sasl_login(mechanism_, modules->front(), lookup()));
  }

  [[nodiscard]] Checked<MechanismSettings> server(std::vector<PropertyProblem>& warnings) const {
    if (auto known = located(check_server_classes()); !known) return std::unexpected(known.error());
    const auto modules = login_modules();
    if (!modules) return std::unexpected(modules.error());
    MechanismSettings settings{.mechanism = mechanism_, .session_max = milliseconds("connections.max.reauth.ms")};
    if (mechanism_ == Mechanism::plain) settings.check = passwords_in(*modules);
    if (mechanism_ != Mechanism::oauthbearer) return settings;
    if (value(server_handler_key).value_or("").ends_with(".OAuthBearerValidatorCallbackHandler")) {
      auto rules = located(signed_rules(modules->front()));
      if (!rules) return std::unexpected(rules.error());
      settings.check = *std::move(rules);
      return settings;
    }
    auto rules = located(unsigned_rules(modules->front()));
    if (!rules) return std::unexpected(rules.error());
    settings.check = *std::move(rules);
    warnings.push_back({.key = prefix_ + std::string{server_handler_key},
                        .message =
                            "the listener accepts unsigned tokens, so anyone can log in as any user; to verify tokens, "
                            "set this to org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"});
    return settings;
  }

  [[nodiscard]] std::string full_key(std::string_view key) const {
    for (const std::string& name : {prefix_ + std::string{key}, listener_prefix(listener_).append(key), std::string{key}}) {
      if (key != jaas_key && config_.given().contains(name)) return name;
    }
    return prefix_ + std::string{key};
  }

 private:
  [[nodiscard]] std::optional<std::string> value(std::string_view key) const {
    if (find_broker_config_key(key) == nullptr) return std::nullopt;
    const auto given = config_.given().find(full_key(key));
    auto text = given != config_.given().end() ? std::optional{given->second}
                : key == jaas_key              ? std::nullopt
                                               : config_.text(key);
    return text && text->empty() ? std::nullopt : text;
  }

  [[nodiscard]] client::PropertyLookup lookup() const {
    return [this](std::string_view key) { return value(key); };
  }

  [[nodiscard]] Duration milliseconds(std::string_view key) const {
    constexpr std::int64_t longest = Duration::max().count() / 4'000'000;
    return std::chrono::milliseconds{std::clamp<std::int64_t>(parse_integer(value(key).value_or("")).value_or(0), 0, longest)};
  }

  template <class T>
  [[nodiscard]] Checked<T> located(Checked<T> result) const {
    if (!result) result.error().key = full_key(result.error().key);
    return result;
  }

  // Not empty. As in Kafka, `sasl.jaas.config` counts only with both prefixes, and a listener's section hides the general one.
  [[nodiscard]] Checked<std::vector<LoginModule>> login_modules() const {
    const std::string_view wanted = login_module_of(mechanism_);
    if (const auto text = value(jaas_key)) {
      auto module = protocol::sasl::parse_jaas_config(*text);
      if (!module) return problem(full_key(jaas_key), module.error());
      if (module->class_name == wanted) return std::vector{*std::move(module)};
      return problem(full_key(jaas_key), fmt::format("the login module must be {}; Squall cannot run Java plug-ins", wanted));
    }
    if (!jaas_file_) return std::unexpected(jaas_file_.error());
    auto section = jaas_file_->find(lower_case(listener_) + ".KafkaServer");
    if (section == jaas_file_->end()) section = jaas_file_->find("KafkaServer");
    if (section == jaas_file_->end()) {
      return problem(full_key(jaas_key),
                     fmt::format("is not set, and no JAAS file has a KafkaServer section; set it to '{} required;' with the "
                                 "options that it needs",
                                 wanted));
    }
    std::vector<LoginModule> modules;
    for (const LoginModule& module : section->second) {
      const auto is_of = [&](Mechanism known) { return module.class_name == login_module_of(known); };
      if (std::ranges::none_of(protocol::sasl::all_mechanisms, is_of)) {
        return problem(jaas_file_key, fmt::format("section {}: Squall cannot run the login module '{}'; remove it",
                                                  quote(section->first), quote(module.class_name)));
      }
      if (module.class_name == wanted) modules.push_back(module);
    }
    if (modules.empty()) modules.push_back({.class_name = std::string{wanted}, .options = {}});
    return modules;
  }

  [[nodiscard]] Checked<void> check_server_classes() const {
    // A class without a mechanism prefix may be meant for another mechanism.
    const std::string_view names = mechanism_ == Mechanism::oauthbearer
                                       ? "OAuthBearerValidatorCallbackHandler,OAuthBearerUnsecuredValidatorCallbackHandler"
                                   : mechanism_ == Mechanism::plain
                                       ? "PlainServerCallbackHandler,OAuthBearerValidatorCallbackHandler"
                                       : "ScramServerCallbackHandler,OAuthBearerValidatorCallbackHandler";
    if (auto known = client::check_java_class(lookup(), server_handler_key, names); !known) return known;
    return client::check_login_classes(mechanism_, lookup());
  }

  static protocol::sasl::Passwords passwords_in(const std::vector<LoginModule>& modules) {
    constexpr std::string_view prefix = "user_";
    protocol::sasl::Passwords passwords;
    for (const LoginModule& module : modules) {
      for (const auto& [name, password] : module.options) {
        if (name.starts_with(prefix)) passwords.emplace(name.substr(prefix.size()), password);
      }
    }
    return passwords;
  }

  [[nodiscard]] Checked<SignedTokenRules> signed_rules(const LoginModule& module) const {
    const auto known =
        client::check_java_class(lookup(), "sasl.oauthbearer.jwt.validator.class", "DefaultJwtValidator,BrokerJwtValidator");
    if (!known) return std::unexpected(known.error());
    auto keys = client::read_url_source(lookup(), "sasl.oauthbearer.jwks.endpoint.url", module);
    if (!keys) return std::unexpected(keys.error());
    for (const std::string_view claim : {"audience", "issuer"}) {
      const std::string expected = fmt::format("sasl.oauthbearer.expected.{}", claim);
      const std::string waiver = fmt::format("sasl.oauthbearer.allow.unverified.{}", claim);
      const bool is_waived = parse_boolean(value(waiver).value_or("")).value_or(false);
      if (parse_list(value(expected).value_or("")).empty() && !is_waived) {
        return problem(expected, fmt::format("is not set; set it, or set {}=true to accept tokens of any {}", waiver, claim));
      }
    }
    return SignedTokenRules{.keys = *std::move(keys),
                            .refresh_interval = milliseconds("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
                            .retry_backoff = milliseconds("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
                            .retry_backoff_max = milliseconds("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
                            .audiences = parse_list(value("sasl.oauthbearer.expected.audience").value_or("")),
                            .issuer = value("sasl.oauthbearer.expected.issuer"),
                            .clock_skew = milliseconds("sasl.oauthbearer.clock.skew.seconds") * 1000,
                            .user_claim = value("sasl.oauthbearer.sub.claim.name").value_or("sub"),
                            .scope_claim = value("sasl.oauthbearer.scope.claim.name").value_or("scope")};
  }

  static Checked<UnsignedTokenRules> unsigned_rules(const LoginModule& module) {
    const auto skew_ms = parse_integer(module.option("unsecuredValidatorAllowableClockSkewMs").value_or("0"));
    if (!skew_ms || *skew_ms < 0 || *skew_ms > INT32_MAX) {
      return problem(jaas_key, "unsecuredValidatorAllowableClockSkewMs must be a whole number of milliseconds");
    }
    std::string scopes = module.option("unsecuredValidatorRequiredScope").value_or("");
    std::ranges::replace(scopes, ' ', ',');
    return UnsignedTokenRules{.clock_skew = std::chrono::milliseconds{*skew_ms},
                              .user_claim = module.option("unsecuredValidatorPrincipalClaimName").value_or("sub"),
                              .scope_claim = module.option("unsecuredValidatorScopeClaimName").value_or("scope"),
                              .required_scopes = parse_list(scopes)};
  }

  const BrokerConfig& config_;
  const Checked<JaasSections>& jaas_file_;
  std::string listener_;
  Mechanism mechanism_;
  std::string prefix_;
};

class NodeReader {
 public:
  NodeReader(const BrokerConfig& config, const ConfigSource& source)
      : config_{config}, java_{source}, jaas_file_{read_jaas_file(config, java_)} {}

  Checked<SaslSettings> read() {
    settings_.failure_delay = config_.milliseconds("connection.failed.authentication.delay.ms");
    settings_.authentication_timeout = config_.milliseconds("squall.sasl.authentication.timeout.ms");
    for (const auto* role : {&config_.listeners, &config_.controller_listeners}) {
      for (const ListenerConfig& listener : *role) {
        if (!uses_sasl(listener.protocol)) continue;
        if (auto added = add_listener(listener.name); !added) return std::unexpected(added.error());
      }
    }
    if (const std::string listener = listener_to_brokers(config_);
        !listener.empty() && uses_sasl(config_.inter_broker_protocol)) {
      auto login = own_login(listener, "sasl.mechanism.inter.broker.protocol");
      if (!login) return std::unexpected(login.error());
      settings_.to_brokers = *std::move(login);
    }
    if (uses_sasl(config_.controller_protocol)) {
      auto login = own_login(config_.controller_listener_name, "sasl.mechanism.controller.protocol");
      if (!login) return std::unexpected(login.error());
      settings_.to_controllers = *std::move(login);
    }
    return std::move(settings_);
  }

 private:
  [[nodiscard]] Checked<Mechanism> supported(std::string_view key, std::string_view name) const {
    const auto mechanism = protocol::sasl::mechanism_named(name);
    if (!mechanism) {
      return problem(key, fmt::format("'{}'{} is not supported; use {}", quote(name),
                                      config_.given().contains(key) ? "" : ", the default,", protocol::sasl::mechanism_names));
    }
    if (is_scram(*mechanism) && (config_.uses_znodes() || config_.boolean("zookeeper.metadata.migration.enable"))) {
      return problem(key, "SCRAM credentials in ZooKeeper are not supported; use PLAIN or OAUTHBEARER, or KRaft mode");
    }
    return *mechanism;
  }

  // Loading a login module registers its mechanism for the whole JVM.
  [[nodiscard]] bool has_module_for(Mechanism mechanism) const {
    const std::string_view wanted = login_module_of(mechanism);
    const auto in_setting = [&](const auto& entry) {
      return entry.first.ends_with(".sasl.jaas.config") && entry.second.contains(wanted);
    };
    const auto in_section = [&](const auto& entry) {
      return entry.first.ends_with("KafkaServer") && std::ranges::count(entry.second, wanted, &LoginModule::class_name) > 0;
    };
    return std::ranges::any_of(config_.given(), in_setting) || (jaas_file_ && std::ranges::any_of(*jaas_file_, in_section));
  }

  Checked<void> add_default_trust(client::UrlSource& source) {
    if (!source.url.starts_with("https:") || source.options.contains("ssl.truststore.location") ||
        source.options.contains("ssl.truststore.certificates"))
      return {};
    const auto store = java_.default_trust_store();
    if (!store) return problem("OAUTHBEARER", store.error());
    source.options.insert(store->begin(), store->end());
    return {};
  }

  Checked<void> add_listener(const std::string& name) {
    std::string key = listener_prefix(name) + "sasl.enabled.mechanisms";
    if (!config_.given().contains(key)) key = "sasl.enabled.mechanisms";
    const auto size = parse_integer(config_.listener_text(name, "sasl.server.max.receive.size").value_or("")).value_or(0);
    ListenerSasl listener{.name = name, .frame_bytes_max = static_cast<std::size_t>(size)};
    for (const std::string& text : parse_list(config_.text(key).value_or(""))) {
      const auto mechanism = supported(key, text);
      if (!mechanism) return std::unexpected(mechanism.error());
      if (std::ranges::count(listener.mechanisms, *mechanism, &MechanismSettings::mechanism) > 0) continue;
      auto settings = MechanismReader{config_, jaas_file_, name, *mechanism}.server(settings_.warnings);
      if (!settings) return std::unexpected(settings.error());
      if (*mechanism != Mechanism::plain && !has_module_for(*mechanism)) {
        return problem(
            key,
            fmt::format(
                "no JAAS configuration names {}, so Kafka would reject every {} login; add the module, or remove the mechanism",
                login_module_of(*mechanism), text));
      }
      if (auto* const rules = std::get_if<SignedTokenRules>(&settings->check)) {
        if (const auto added = add_default_trust(rules->keys); !added) return std::unexpected(added.error());
      }
      listener.mechanisms.push_back(*std::move(settings));
    }
    if (listener.mechanisms.empty()) return problem(key, fmt::format("is empty; list {}", protocol::sasl::mechanism_names));
    settings_.listeners.push_back(std::move(listener));
    return {};
  }

  Checked<client::SaslLogin> own_login(const std::string& listener, std::string_view key) {
    const auto mechanism = supported(key, config_.text(key).value_or(""));
    if (!mechanism) return std::unexpected(mechanism.error());
    const auto served = std::ranges::find(settings_.listeners, listener, &ListenerSasl::name);
    if (served != settings_.listeners.end() &&
        std::ranges::count(served->mechanisms, *mechanism, &MechanismSettings::mechanism) == 0) {
      return problem(key, fmt::format("listener {} does not offer {}; add it to sasl.enabled.mechanisms", listener,
                                      to_string(*mechanism)));
    }
    const MechanismReader reader{config_, jaas_file_, listener, *mechanism};
    auto login = reader.login();
    if (auto* const endpoint = login ? std::get_if<client::TokenEndpoint>(&login->token) : nullptr) {
      // The token endpoint does not decide which clients this node admits.
      if (const auto added = add_default_trust(endpoint->source); !added) {
        settings_.warnings.push_back(
            {.key = "OAUTHBEARER",
             .message = "the system's certificate authorities verify the provider: " + added.error().message});
      }
    }
    if (login && !login->has_credentials() && !config_.is_alone()) {
      settings_.warnings.push_back(
          {.key = reader.full_key(jaas_key),
           .message = fmt::format("this node cannot log in to other nodes; add {}", client::missing_credentials(*mechanism))});
    }
    return login;
  }

  const BrokerConfig& config_;
  JavaOptions java_;
  Checked<JaasSections> jaas_file_;
  SaslSettings settings_;
};

}  // namespace
}  // namespace sasl_config

std::expected<SaslSettings, client::PropertyProblem> read_sasl_settings(const BrokerConfig& config,
                                                                        const ConfigSource& source) {
  return sasl_config::NodeReader{config, source}.read();
}

std::string listener_to_brokers(const BrokerConfig& config) {
  if (config.is_broker || !config.boolean("zookeeper.metadata.migration.enable")) return config.inter_broker_listener;
  return config.text("inter.broker.listener.name").value_or(std::string{to_string(config.inter_broker_protocol)});
}

bool controllers_use_scram(const BrokerConfig& config) {
  if (!config.sasl) return false;
  return std::ranges::any_of(config.sasl->listeners, [&](const ListenerSasl& listener) {
    return std::ranges::count(config.controller_listeners, listener.name, &ListenerConfig::name) > 0 &&
           std::ranges::any_of(listener.mechanisms, protocol::sasl::is_scram, &MechanismSettings::mechanism);
  });
}

}  // namespace squall::broker

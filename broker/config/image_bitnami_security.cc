// The TLS and SASL settings that Bitnami's image generates. Explicit settings win over them.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/image.h"
#include "broker/config/java_options.h"
#include "broker/config/security_keys.h"

namespace squall::broker::image {
namespace {

std::string certificate_path(const Container& container, const std::string& name) {
  const std::string found = find_bitnami_file(container, "certs/" + name);
  return found.empty() ? container.path("/opt/bitnami/kafka/config/certs/" + name) : found;
}

void apply_certificate_folder(Container& container, bool is_pem) {
  SettingList& settings = container.settings;
  const auto set = [&](std::string_view key, std::string_view value) { settings.set_default(key, value, default_origin); };
  const auto content = [&](const char* name) {
    return container.read_required(certificate_path(container, name), "KAFKA_TLS_TYPE");
  };
  if (!settings.has("ssl.keystore.location") && !settings.has("ssl.keystore.key")) {
    if (is_pem) {
      set("ssl.keystore.key", content("kafka.keystore.key"));
      set("ssl.keystore.certificate.chain", content("kafka.keystore.pem"));
    } else {
      set("ssl.keystore.location", certificate_path(container, "kafka.keystore.jks"));
    }
  }
  if (!settings.has("ssl.truststore.certificates")) {
    const std::string mounted = certificate_path(container, is_pem ? "kafka.truststore.pem" : "kafka.truststore.jks");
    set("ssl.truststore.location", container.variable("KAFKA_TLS_TRUSTSTORE_FILE", mounted));
  }
  const std::string password = container.variable("KAFKA_CERTIFICATE_PASSWORD");
  if (!password.empty()) set("ssl.key.password", password);
  for (const std::string store : {"ssl.keystore", "ssl.truststore"}) {
    set(store + ".type", is_pem ? "PEM" : "JKS");
    if (!password.empty() && lower_case(settings.value(store + ".type")) != "pem") set(store + ".password", password);
  }
}

struct Account {
  std::string user;
  std::string password;
  std::string variable;  // of the password
};

class SaslGenerator {
 public:
  explicit SaslGenerator(Container& container) : container_{container}, settings_{container.settings} {}

  void run() {
    read_clients();
    const bool generates = !find_jaas_file() && !container_.has_file();
    for (const auto& [listener, protocol] : container_.listener_protocols()) {
      if (!protocol.starts_with("sasl_") || container_.has_file()) continue;
      settings_.set_default(mechanisms_key, default_mechanisms_, default_origin);
      if (generates) add_listener(listener);
    }
    const std::string requested = lower_case(container_.variable("KAFKA_KRAFT_BOOTSTRAP_SCRAM_USERS"));
    if (!container_.has_file() || requested == "true" || requested == "yes" || requested == "1") add_scram_users();
    for (const std::string& variable : defaulted_) {
      settings_.warnings.push_back(variable + ": is not set, so anyone can log in with the image's default password; set it");
    }
  }

 private:
  static constexpr std::string_view mechanisms_key = "sasl.enabled.mechanisms";

  [[nodiscard]] std::vector<std::string> words(std::string_view variable, std::string_view fallback) const {
    std::string text = container_.variable(variable, fallback);
    std::ranges::replace_if(text, [](char letter) { return letter == ';' || letter == ' ' || letter == '\t'; }, ',');
    return parse_list(text);
  }

  void read_clients() {
    const auto users = words("KAFKA_CLIENT_USERS", "user");
    const auto passwords = words("KAFKA_CLIENT_PASSWORDS", "bitnami");
    if (users.size() != passwords.size()) {
      settings_.errors.emplace_back(
          "KAFKA_CLIENT_PASSWORDS: must have one password for each of KAFKA_CLIENT_USERS; commas, semicolons and spaces "
          "separate them");
      return;
    }
    for (std::size_t at = 0; at < users.size(); ++at) clients_.push_back({users[at], passwords[at], "KAFKA_CLIENT_PASSWORDS"});
  }

  // Returns whether a JAAS file replaces the generated settings.
  bool find_jaas_file() {
    const JavaOptions java{container_.source};
    const JavaProperty* const option = java.system(jaas_file_property);
    const std::string mounted = find_bitnami_file(container_, "kafka_jaas.conf");
    std::string file = settings_.value(jaas_file_property);
    if (file.empty() && option != nullptr) file = option->value;
    // The image copies the mounted file to this folder, and older images generate it there.
    if (file.empty() || (file.ends_with("/bitnami/kafka/config/kafka_jaas.conf") && !container_.exists(file))) {
      if (mounted.empty()) return false;
      file = mounted;
      settings_.set(jaas_file_property, file, default_origin);
    }
    if (!container_.read(file).value_or("").contains("ScramLoginModule")) default_mechanisms_ = "PLAIN";
    return true;
  }

  [[nodiscard]] Account node_account(bool is_controller) const {
    const std::string prefix = is_controller ? "KAFKA_CONTROLLER_" : "KAFKA_INTER_BROKER_";
    Account account{container_.variable(prefix + "USER", is_controller ? "controller_user" : "user"),
                    container_.variable(prefix + "PASSWORD", "bitnami"), prefix + "PASSWORD"};
    // The default must not replace the password of a client with the same name.
    const auto client = std::ranges::find(clients_, account.user, &Account::user);
    return client != clients_.end() && !container_.has(account.variable) ? *client : account;
  }

  const std::string& use(const Account& account) {
    if (!container_.has(account.variable)) defaulted_.insert(account.variable);
    return account.password;
  }

  void add_listener(const std::string& listener) {
    const std::string controllers =
        settings_.has("controller.listener.names") ? settings_.value("controller.listener.names") : "controller";
    const bool is_controller = std::ranges::count(parse_list(lower_case(controllers)), listener) > 0;
    const bool is_dialled = is_controller || listener == lower_case(settings_.value("inter.broker.listener.name")) ||
                            listener == lower_case(settings_.value("security.inter.broker.protocol"));
    const std::string own_key = listener_prefix(listener).append(mechanisms_key);
    if (is_controller && settings_.has("sasl.mechanism.controller.protocol")) {
      settings_.set_default(own_key, settings_.value("sasl.mechanism.controller.protocol"), default_origin);
    }
    for (const std::string& name :
         parse_list(settings_.has(own_key) ? settings_.value(own_key) : settings_.value(mechanisms_key))) {
      const auto mechanism = protocol::sasl::mechanism_named(name);
      const std::string key = listener_prefix(listener) + lower_case(name) + ".sasl.jaas.config";
      if (!mechanism || *mechanism == protocol::sasl::Mechanism::oauthbearer || settings_.has(key)) continue;
      protocol::sasl::LoginModule module{.class_name = std::string{login_module_of(*mechanism)}, .options = {}};
      std::vector<Account> accounts = is_controller ? std::vector<Account>{} : clients_;
      if (is_dialled) {
        accounts.push_back(node_account(is_controller));
        module.options = {{"username", accounts.back().user}, {"password", accounts.back().password}};
      }
      for (const Account& account : accounts) {
        if (!is_scram(*mechanism) && (container_.has(account.variable) || !has_own_jaas_))
          module.options["user_" + account.user] = use(account);
      }
      settings_.set(key, jaas_text(module), default_origin);
      has_generated_jaas_ = true;
    }
  }

  void add_scram_users() {
    if (!settings_.format || settings_.has("zookeeper.connect")) return;
    for (const std::string_view mechanism : {"SCRAM-SHA-256", "SCRAM-SHA-512"}) {
      std::vector<Account> accounts = settings_.value(mechanisms_key).contains(mechanism) ? clients_ : std::vector<Account>{};
      if (settings_.value("sasl.mechanism.inter.broker.protocol") == mechanism) accounts.push_back(node_account(false));
      if (settings_.value("sasl.mechanism.controller.protocol") == mechanism) accounts.push_back(node_account(true));
      ConfigValues passwords;
      for (const Account& account : accounts) {
        // A node with its own JAAS configuration gets no user with a default password.
        if (container_.has(account.variable) || (has_generated_jaas_ && !has_own_jaas_)) passwords[account.user] = use(account);
      }
      for (const auto& [user, password] : passwords) {
        settings_.format->scram_users.push_back(fmt::format(R"({}=[name="{}",password="{}"])", mechanism, user, password));
      }
    }
  }

  Container& container_;
  SettingList& settings_;
  std::vector<Account> clients_;
  std::set<std::string> defaulted_;
  std::string_view default_mechanisms_ = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";
  bool has_generated_jaas_ = false;
  bool has_own_jaas_ =
      std::ranges::any_of(settings_.entries, [](const Property& one) { return one.key.ends_with(".sasl.jaas.config"); });
};

}  // namespace

void apply_bitnami_tls(Container& container) {
  SettingList& settings = container.settings;
  // The image copies the mounted folder to this one, and settings name the copies.
  constexpr std::string_view copies = "/opt/bitnami/kafka/config/";
  for (Property& one : settings.entries) {
    if (!one.key.ends_with(".location") || !one.value.starts_with(copies)) continue;
    if (std::string found = find_bitnami_file(container, one.value.substr(copies.size())); !found.empty())
      one.value = std::move(found);
  }
  if (container.has_file() || !container.uses_tls()) return;
  const auto rename = [&](const std::string& from, const std::string& to) {
    if (!settings.value(from).empty()) settings.set_default(to, settings.value(from), settings.find(from)->variable);
    // The access audit rejects a setting that is weaker than the variable.
    if (lower_case(settings.value(to)) != "required" && settings.value(from) != settings.value(to)) return;
    if (settings.value(from) != settings.value(to)) settings.ignore(from, to + " is set too");
    settings.erase(from);
  };
  rename("tls.client.auth", "ssl.client.auth");
  for (const auto& [listener, protocol] : container.listener_protocols()) {
    std::string key = "tls." + listener + ".client.auth";
    if (!settings.has(key)) std::ranges::replace(key, '_', '.');
    rename(key, listener_prefix(listener) + "ssl.client.auth");
  }
  const std::string type = lower_case(container.variable("KAFKA_TLS_TYPE", container.variable("KAFKA_CFG_TLS_TYPE", "JKS")));
  if (type != "jks" && type != "pem")
    settings.errors.emplace_back("KAFKA_TLS_TYPE: must be JKS or PEM; JKS also opens PKCS#12");
  const bool has_own_store = std::ranges::any_of(settings.entries, [](const Property& one) {
    return one.key.ends_with("ssl.keystore.location") || one.key.ends_with("ssl.keystore.key");
  });
  if (!has_own_store || container.is_dialect_named || container.has("KAFKA_CERTIFICATE_PASSWORD") ||
      container.has("KAFKA_TLS_TRUSTSTORE_FILE") || container.exists(certificate_path(container, "kafka.keystore." + type))) {
    apply_certificate_folder(container, type == "pem");
    settings.set_default("ssl.client.auth", "required", default_origin);
  } else if (!settings.has("ssl.client.auth")) {
    settings.warnings.emplace_back(
        "KAFKA_TLS_CLIENT_AUTH: is not set and Bitnami's certificate folder is unused, so clients need no certificate; set it");
  }
}

void apply_bitnami_sasl(Container& container) { SaslGenerator{container}.run(); }

}  // namespace squall::broker::image

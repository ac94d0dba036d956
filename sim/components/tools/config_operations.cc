#include "sim/components/tools/config_operations.h"

#include <array>

#include "broker/config/config_check.h"
#include "broker/config/sasl_settings.h"

namespace squall::components::tools_search {
namespace {

// A JVM property that makes Kafka reject clients. Squall must enforce it as `key`=`effect`, or else fail to start.
struct JvmRestriction {
  enum class Scope : std::uint8_t { node, tls, client_certificates };
  Scope scope;
  bool is_in_security_file;
  std::string_view property;
  std::string_view key{};
  std::string_view effect{};
};
using enum JvmRestriction::Scope;
constexpr auto jvm_restrictions = std::to_array<JvmRestriction>({
    {node, false, "java.security.manager=default"},
    {tls, false, "jdk.tls.server.cipherSuites=TLS_AES_128_GCM_SHA256", "ssl.cipher.suites", "TLS_AES_128_GCM_SHA256"},
    {tls, false, "jdk.tls.namedGroups=x25519"},
    {tls, false, "jdk.tls.allowLegacyMasterSecret=false"},
    {tls, true, "jdk.tls.disabledAlgorithms=SSLv3, TLSv1.2, RSA keySize < 2048", "ssl.enabled.protocols", "TLSv1.3"},
    {tls, true, "jdk.tls.disabledAlgorithms=TLS_*_WITH_*, GCM", "ssl.cipher.suites", "TLS_CHACHA20_POLY1305_SHA256"},
    {tls, true, "jdk.tls.disabledAlgorithms=TLSv1.2, TLSv1.3"},
    {client_certificates, false, "javax.net.ssl.trustStore=/trust", "ssl.truststore.location", "/trust"},
    {client_certificates, false, "com.sun.net.ssl.checkRevocation=true"},
    {client_certificates, true, "jdk.certpath.disabledAlgorithms=MD5, RSA keySize <= 2048"},
    {client_certificates, true, "security.provider.1=com.example.Provider"},
});

class ConfigCase {
 public:
  ConfigCase(ComponentRun& run, const Operation& operation) : run_{run}, operation_{operation} {}

  void precedence() {
    const std::string given{operation_.word("value")};
    std::string expected = "1";
    if (has("duplicate")) add_line("num.partitions", expected = "2");
    add_line(has("misspelt") ? "num.partitons" : "num.partitions", given);
    if (!has("misspelt")) expected = given;
    if (!is("variable", "unset")) source_.environment["KAFKA_NUM_PARTITIONS"] = "4";
    source_.reads_kafka_variables = is("variable", "read");
    if (source_.reads_kafka_variables) expected = "4";
    if (has("override")) source_.overrides.emplace_back("num.partitions", expected = "5");
    if (!parse(expected != "0" && expected != "2147483648" && expected != "3x")) return;
    compare(std::to_string(config().num_partitions), expected, "num.partitions");
    const int warnings = int{has("duplicate") || has("misspelt")} + int{is("variable", "unread")};
    compare(std::to_string(parsed_.warnings.size()), std::to_string(warnings), "the number of warnings");
  }

  // KIP-421: a placeholder that its provider cannot resolve stays as text.
  void placeholder() {
    const std::string_view kind = operation_.word("provider");
    const std::string name = has("missing") ? "OTHER" : "RACK";
    const std::string directory = has("forbidden") ? "/open/../opener" : "/open";
    if (!has("undeclared")) add_line("config.providers", "p");
    add_line("config.providers.p.class", fmt::format("org.apache.kafka.common.config.provider.{}ConfigProvider", kind));
    add_line("config.providers.p.param.allowed.paths", "/open");
    add_line("config.providers.p.param.allowlist.pattern", has("forbidden") ? "RAC" : "R.*");
    source_.environment["RACK"] = files_[directory + "/RACK"] = "\u00e9\t\u20ac";
    files_[directory + "/file"] = "RACK=old\nRACK=\\u00E9\\t\\u20ac";
    const std::string path = kind == "EnvVar" ? "" : directory + (kind == "File" ? "/file:" : ":");
    const std::string text = fmt::format("${{p:{}{}}}", path, name);
    add_line("broker.rack", fmt::format("<{}>", text));
    if (!parse(kind != "Custom" || has("undeclared"))) return;
    const bool stays = has("undeclared") || has("missing") || has("forbidden");
    compare(config().rack.value_or(""), fmt::format("<{}>", stays ? text : source_.environment["RACK"]), "broker.rack");
  }

  void listeners() {
    const bool is_broker = !is("roles", "controller");
    const bool is_controller = !is("roles", "broker");
    const std::string protocol = has("tls") ? "SSL" : "PLAINTEXT";
    const auto errs = [&](std::string_view mistake) { return is("mistake", mistake); };
    add_line("node.id", "1");
    add_line("process.roles", is("roles", "both") ? "broker,controller" : operation_.word("roles"));
    add_line("controller.quorum.voters",
             fmt::format("{}@a:1,3@b:1,{}@c:1", is_controller != errs("membership") ? 1 : 2, errs("voter_twice") ? 3 : 4));
    add_line("controller.listener.names", has("lower_case") ? "quorum" : "QUORUM");
    if (!errs("no_protocols")) add_line("listener.security.protocol.map", fmt::format("QUORUM:PLAINTEXT,{0}:{0}", protocol));
    std::string served = is_controller != errs("controller_listener") ? "QUORUM://:9093," : "";
    if (is_broker != errs("broker_listener")) served += protocol + (errs("port") ? "://:65536" : "://[::1]:9092");
    add_line("listeners", served);
    if (is_broker) add_line("advertised.listeners", protocol + (errs("wildcard") ? "://0.0.0.0:7" : "://Public:7"));
    add_line(has("by_protocol") ? "security.inter.broker.protocol" : "inter.broker.listener.name",
             errs("inter_broker") ? "SASL_SSL" : protocol);
    const bool matters_to_brokers = errs("port") || errs("wildcard") || errs("inter_broker") || errs("no_protocols");
    if (!parse(errs("none") || (matters_to_brokers && !is_broker) || (errs("no_protocols") && !has("tls")))) return;
    std::string found;
    for (const broker::ListenerConfig& one : config().listeners)
      found +=
          fmt::format("{} {} {} {} {}", to_string(one.protocol), one.host, one.port, one.advertised_host, one.advertised_port);
    compare(found, is_broker ? protocol + " ::1 9092 Public 7" : "", "the broker listeners");
    compare(config().inter_broker_listener, is_broker ? protocol : "", "the inter-broker listener");
    compare(std::to_string(config().controller_listeners.size()), is_controller ? "1" : "0", "the controller listeners");
  }

  void jvm_restriction() {
    const JvmRestriction& rule = jvm_restrictions[operation_.index("rule", jvm_restrictions.size())];
    add_listener(is("listener", "plaintext") ? "PLAINTEXT" : "SSL");
    if (is("listener", "client_certificates")) add_line("ssl.client.auth", "required");
    files_ = {{"/security", std::string{rule.property}}, {"/trust", "certificates"}};
    add_jvm_property(rule.is_in_security_file ? "java.security.properties=${file.separator}security" : rule.property);
    const bool applies = operation_.number("listener") >= static_cast<std::int64_t>(rule.scope);
    if (!parse(!applies || !rule.key.empty()) || rule.key.empty()) return;
    compare(config().listener_text("CLIENT", rule.key).value_or(""),
            applies ? std::string{rule.effect} : config().text(rule.key).value_or(""), rule.key);
  }

  // A TLS listener must not start without a protection that its operator tried to enable.
  void client_auth() {
    add_listener(has("tls") ? "SSL" : "PLAINTEXT");
    const std::string key{operation_.word("key")};
    if (key.starts_with("KAFKA_")) {
      source_.environment[key] = "required";
    } else {
      add_line(key == "after_byte_order_mark" ? "\ufeffssl.client.auth" : key, "required");
    }
    const bool is_read = key == "ssl.client.auth" || key == "listener.name.client.ssl.client.auth";
    if (!parse(is_read || !has("tls"))) return;
    compare(config().listener_text("CLIENT", "ssl.client.auth").value_or(""), is_read ? "required" : "none", key);
  }

  // KIP-103 and KIP-226: the property wins over the listener's section, and that over the shared section.
  void jaas() {
    const auto module = [](std::string_view user) {
      return fmt::format("org.apache.kafka.common.security.plain.PlainLoginModule required user_{}=\"p\";", user);
    };
    add_listener("SASL_PLAINTEXT");
    add_line("sasl.enabled.mechanisms", "PLAIN");
    add_jvm_property("java.security.auth.login.config=/jaas");
    std::string& file = files_["/jaas"] = fmt::format("KafkaClient {{ {} }};\n", module("other"));
    std::string user;
    if (has("shared")) file += fmt::format("KafkaServer {{ {} }};\n", module(user = "shared"));
    if (has("own")) file += fmt::format("client.KafkaServer {{ {} }};\n", module(user = "own"));
    if (has("property")) add_line("listener.name.client.plain.sasl.jaas.config", module(user = "property"));
    if (!parse(!user.empty())) return;
    std::string users;
    for (const auto& entry : std::get<protocol::sasl::Passwords>(config().sasl->listeners.at(0).mechanisms.at(0).check))
      users += entry.first;
    compare(users, user, "the users");
  }

 private:
  [[nodiscard]] bool has(std::string_view name) const { return operation_.flag(name); }
  [[nodiscard]] bool is(std::string_view name, std::string_view value) const { return operation_.word(name) == value; }
  [[nodiscard]] const broker::BrokerConfig& config() const { return parsed_.config; }

  // All of these forms mean the same to java.util.Properties.
  void add_line(std::string_view key, std::string_view value) {
    constexpr std::array forms{"{}={}\n", " {} : {} \r\n", "# comment \\\n{}\t{}\r", "!\n\n{}=\\\r\n  {}\n"};
    source_.text += fmt::format(fmt::runtime(forms[operation_.index("syntax", forms.size())]), key, value);
  }

  void add_listener(const std::string& protocol) {
    add_line("listeners", "PLAINTEXT://:9092,CLIENT://:9094");
    add_line("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CLIENT:" + protocol);
  }

  void add_jvm_property(std::string_view property) {
    const std::string overridden = fmt::format("-D{}=overridden", property.substr(0, property.find('=')));
    source_.environment["JAVA_TOOL_OPTIONS"] = overridden;
    files_["/arguments"] = fmt::format("\"-D\\\n  {}\" # {}\n", property, overridden);
    files_["/options"] = fmt::format("-D'{}'", property);
    const std::array<std::string, 3> options{fmt::format("-Xmx1g -D{}", property), "@/arguments", "-XX:VMOptionsFile=/options"};
    source_.environment["KAFKA_OPTS"] = options[operation_.index("from", options.size())];
  }

  // Returns whether there is a configuration to compare.
  bool parse(bool is_valid) {
    source_.file = "server.properties";
    source_.read_file = [this](const std::string& path) -> std::expected<std::string, std::string> {
      if (!files_.contains(path)) return std::unexpected("no such file");
      return files_[path];
    };
    auto parsed = broker::parse_broker_config(source_);
    run_.result("{}", parsed ? "accepted" : "rejected: " + parsed.error());
    if (!run_.expect_equal(parsed.has_value(), is_valid, "config-validity", "the configuration is valid")) return false;
    if (parsed) {
      parsed_ = *std::move(parsed);
    } else {
      const std::vector<std::string> errors = broker::check_broker_config(source_).errors;
      compare(errors.empty() ? "" : errors.front(), parsed.error(), "the first error of --check-config");
    }
    return is_valid;
  }

  void compare(std::string_view server, std::string_view model, std::string_view subject) {
    run_.expect_equal(server, model, "config-value", subject);
  }

  ComponentRun& run_;
  const Operation& operation_;
  broker::ConfigSource source_;
  broker::ConfigValues files_;
  broker::ParsedConfig parsed_;
};

}  // namespace

std::vector<OperationKind> config_operations() {
  const Parameter syntax = word("syntax", {"equals", "colon", "blank", "continued"});
  const Parameter from = word("from", {"variable", "argument_file", "options_file"});
  return {
      {"precedence",
       2,
       "set one key in the file, a variable and an override",
       {syntax, word("value", {"3", "1", "0", "2147483647", "2147483648", "3x"}), flag("duplicate"), flag("misspelt", 10),
        word("variable", {"unset", "unread", "read"}), flag("override", 25)}},
      {"placeholder",
       2,
       "read a value from a config provider",
       {syntax, word("provider", {"EnvVar", "File", "Directory", "Custom"}), flag("undeclared", 15), flag("missing", 15),
        flag("forbidden", 25)}},
      {"listeners",
       3,
       "configure roles, voters and listeners, with at most one mistake",
       {syntax, word("roles", {"both", "broker", "controller"}), flag("tls"), flag("lower_case"), flag("by_protocol"),
        word("mistake", {"none", "membership", "voter_twice", "no_protocols", "controller_listener", "broker_listener", "port",
                         "wildcard", "inter_broker"})}},
      {"jvm_restriction",
       3,
       "restrict clients with a JVM property",
       {syntax, from, number("rule", 0, std::ssize(jvm_restrictions) - 1),
        word("listener", {"plaintext", "tls", "client_certificates"})}},
      {"client_auth",
       2,
       "require client certificates with a correct or an ineffective key",
       {syntax, flag("tls"),
        word("key", {"ssl.client.auth", "listener.name.client.ssl.client.auth", "ssl.clent.auth",
                     "listener.name.clent.ssl.client.auth", "listener.name.client.ssl.clientauth", "after_byte_order_mark",
                     "KAFKA_SSL_CLIENT_AUTH"})}},
      {"jaas",
       1,
       "define users in the sections of a JAAS file and in a property",
       {syntax, from, flag("shared"), flag("own"), flag("property")}},
  };
}

void apply_config_operation(ComponentRun& run, const Operation& operation) {
  ConfigCase one{run, operation};
  if (operation.name() == "precedence") return one.precedence();
  if (operation.name() == "placeholder") return one.placeholder();
  if (operation.name() == "listeners") return one.listeners();
  if (operation.name() == "jvm_restriction") return one.jvm_restriction();
  if (operation.name() == "client_auth") return one.client_auth();
  one.jaas();
}

}  // namespace squall::components::tools_search

// Translates the JVM's TLS properties into the settings of a listener.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <utility>

#include "broker/config/access_audit.h"
#include "broker/config/security_keys.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace java_tls {
namespace {

// What an empty ssl.cipher.suites selects.
constexpr std::string_view default_suites =
    "TLS_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256,TLS_CHACHA20_POLY1305_SHA256,"
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,"
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,"
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,"
    "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384,TLS_DHE_RSA_WITH_AES_128_GCM_SHA256,TLS_DHE_RSA_WITH_CHACHA20_POLY1305_SHA256";

bool matches(const std::string& text, const std::string& pattern) { return re2::RE2::FullMatch(text, "(?i)" + pattern); }

// Java accepts double quotes around a list.
std::vector<std::string> list_of(const JavaProperty* property) {
  std::string text = property == nullptr ? "" : property->value;
  std::erase(text, '"');
  return parse_list(text);
}

// Whether an entry of a disabledAlgorithms list excludes only what OpenSSL rejects at security level 2.
bool is_always_disabled(const std::string& entry) {
  std::string algorithm;
  std::string or_equal;
  int bits = 0;
  if (re2::RE2::FullMatch(entry, R"((?i)(RSA|DSA|DH|EC)\s+keySize\s*<(=?)\s*(\d{1,6}))", &algorithm, &or_equal, &bits)) {
    return bits + (or_equal.empty() ? 0 : 1) <= (lower_case(algorithm) == "ec" ? 224 : 2048);
  }
  return matches(entry, R"((SSLv\w+|TLSv1|TLSv1\.1|DTLS\S+|(MD[245]|SHA-?1)(with\w+)?|\w+_sha1|HmacMD5|RC[24]\w*|3?DES\w*|)"
                        R"(\w*anon|\w*NULL|\w+_EXPORT|ECDH)(\s.*)?|include\s+jdk\.disabled\.namedCurves)");
}

// A pattern for the cipher suites that the entry disables, if it is about cipher suites.
std::optional<std::string> suite_pattern(std::string entry) {
  if (matches(entry, "(Hmac)?SHA-?1")) return ".*_SHA";
  if (matches(entry, R"((TLS|SSL)_[\w*]+)")) {
    (void)re2::RE2::GlobalReplace(&entry, R"(\*)", ".*");
    return entry;
  }
  std::ranges::replace(entry, '-', '_');
  if (matches(entry, R"(CBC|GCM|AES_\w+|CAMELLIA\w*|CHACHA20_POLY1305|DHE|(EC)?DHE?_\w+)")) return ".*_" + entry + "_.*";
  return std::nullopt;
}

class ListenerAudit {
 public:
  ListenerAudit(const BrokerConfig& config, const ListenerConfig& listener, const JavaOptions& java, AccessAudit& audit)
      : config_{config},
        listener_{listener},
        java_{java},
        audit_{audit},
        verifies_clients_{verifies_client_certificates(config, listener)} {}

  void run() {
    use_as_default("jdk.tls.server.protocols", "ssl.enabled.protocols");
    use_as_default("jdk.tls.server.cipherSuites", "ssl.cipher.suites");
    apply_disabled_algorithms();
    check_handshake_rules();
    if (!verifies_clients_) return;
    apply_trust_store();
    check_revocation_sources();
    check_certificate_rules();
  }

 private:
  [[nodiscard]] std::string value(std::string_view key) const {
    const auto found = audit_.settings.find(listener_prefix(listener_.name).append(key));
    return found == audit_.settings.end() ? config_.listener_text(listener_.name, key).value_or("") : found->second;
  }
  void set(std::string_view key, std::string text) {
    audit_.settings[listener_prefix(listener_.name).append(key)] = std::move(text);
  }
  void reject(const JavaProperty& property, std::string_view what) {
    audit_.errors.push_back(unsupported_restriction(property, what));
  }

  void use_as_default(std::string_view property, std::string_view key) {
    const std::vector<std::string> names = list_of(java_.system(property));
    if (!names.empty() && value(key).empty()) set(key, fmt::format("{}", fmt::join(names, ",")));
  }

  void remove_from(std::string_view key, std::string_view defaults, const std::string& pattern, const JavaProperty& cause) {
    std::vector<std::string> names = parse_list(value(key));
    if (names.empty()) names = parse_list(defaults);
    if (std::erase_if(names, [&](const std::string& name) { return matches(name, pattern); }) == 0) return;
    if (names.empty()) {
      audit_.errors.push_back(
          fmt::format("{}: disables all of {} on listener {}; change either list", cause.place, key, listener_.name));
    }
    set(key, fmt::format("{}", fmt::join(names, ",")));
  }

  void apply_disabled_algorithms() {
    const JavaProperty* const disabled = java_.security("jdk.tls.disabledAlgorithms");
    if (disabled == nullptr) return;
    for (const std::string& entry : list_of(disabled)) {
      const bool is_about_certificates = matches(entry, R"(DSA|[RD]SA\s+keySize.*)");
      if (matches(entry, R"(TLSv1\.[23])")) {
        remove_from("ssl.enabled.protocols", value("ssl.protocol") == "TLSv1.2" ? "TLSv1.2" : "TLSv1.2,TLSv1.3", entry,
                    *disabled);
      } else if (const auto pattern = suite_pattern(entry)) {
        remove_from("ssl.cipher.suites", default_suites, *pattern, *disabled);
      } else if (!is_always_disabled(entry) && (verifies_clients_ || !is_about_certificates)) {
        reject(*disabled, fmt::format("the entry '{}'", quote(entry)));
      }
    }
  }

  void reject_below(std::string_view name, std::int64_t java_default) {
    const JavaProperty* const limit = java_.system(name);
    if (limit != nullptr && parse_integer(limit->value).value_or(java_default) < java_default) reject(*limit, "a lower limit");
  }

  void check_handshake_rules() {
    for (const std::string_view name :
         {"jdk.tls.namedGroups", "jdk.tls.server.SignatureSchemes", "jdk.tls.server.disableExtensions"}) {
      const JavaProperty* const list = java_.system(name);
      if (list != nullptr && !list->value.empty()) reject(*list, "this list");
    }
    const std::string versions = value("ssl.enabled.protocols");
    for (const std::string_view name : {"jdk.tls.allowLegacyMasterSecret", "sun.security.ssl.allowLegacyHelloMessages"}) {
      const JavaProperty* const allows = java_.system(name);
      if (allows != nullptr && !is_java_true(allows) && (versions.empty() || versions.contains("TLSv1.2"))) {
        reject(*allows, "this restriction of TLSv1.2");
      }
    }
    reject_below("jdk.tls.maxHandshakeMessageSize", 32768);
    const JavaProperty* const curves = java_.security("jdk.disabled.namedCurves");
    if (curves != nullptr && matches(curves->value, ".*(secp(256|384|521)r1|25519|448|ffdhe).*")) reject(*curves, "this list");
  }

  void apply_trust_store() {
    if (has_trust_store(config_, listener_)) return;
    const auto store = java_.default_trust_store();
    if (!store) return audit_.errors.push_back(store.error());
    for (const auto& [key, text] : *store) set(key, text);
  }

  void check_revocation_sources() {
    const JavaProperty* const checks = java_.system("com.sun.net.ssl.checkRevocation");
    if (!is_java_true(checks)) return;
    if (const JavaProperty* const ocsp = java_.security("ocsp.enable"); is_java_true(ocsp)) return reject(*ocsp, "OCSP");
    constexpr std::string_view key = "ssl.crl.fetch.enable";
    const bool is_implied =
        audit_.settings.contains(key) && !config_.given().contains(listener_prefix(listener_.name).append(key));
    if (is_implied || parse_boolean(value(key)).value_or(false) || !value("ssl.crl.location").empty()) return;
    audit_.errors.push_back(fmt::format(
        "{}: listener {} has no source of revocation lists, and OCSP is not supported; set ssl.crl.location, or {}=true",
        checks->place, listener_.name, key));
  }

  void check_certificate_rules() {
    reject_below("jdk.tls.maxCertificateChainLength", 10);
    reject_below("jdk.tls.server.maxInboundCertificateChainLength", 8);
    const JavaProperty* const disabled = java_.security("jdk.certpath.disabledAlgorithms");
    if (disabled == nullptr) return;
    for (const std::string& entry : list_of(disabled)) {
      const bool spares_clients = matches(entry, R"(.*\susage\s.*)") && !matches(entry, ".*TLSClient.*");
      if (!spares_clients && !is_always_disabled(entry)) reject(*disabled, fmt::format("the entry '{}'", quote(entry)));
    }
  }

  const BrokerConfig& config_;
  const ListenerConfig& listener_;
  const JavaOptions& java_;
  AccessAudit& audit_;
  bool verifies_clients_;
};

}  // namespace
}  // namespace java_tls

void audit_java_tls(const BrokerConfig& config, const ListenerConfig& listener, const JavaOptions& java, AccessAudit& audit) {
  java_tls::ListenerAudit{config, listener, java, audit}.run();
}

}  // namespace squall::broker

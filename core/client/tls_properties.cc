#include "core/client/tls_properties.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/config_text.h"
#include "core/base/quote.h"
#include "core/base/text.h"

namespace squall::client {
namespace {

using OptionalStore = std::expected<std::optional<runtime::TlsStore>, std::string>;

// Far more than the system's whole list of certificate authorities.
constexpr std::uint64_t tls_store_bytes_max = std::uint64_t{8} << 20U;

bool is_tls_word(std::string_view text, std::string_view upper_case) {
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; };
  return std::ranges::equal(text, upper_case, {}, upper);
}

class TlsPropertyReader {
 public:
  TlsPropertyReader(runtime::World& world, const TlsPropertyLookup& lookup) : world_{world}, lookup_{lookup} {}

  // An empty value counts as unset.
  [[nodiscard]] std::optional<std::string> value(std::string_view key) const {
    const auto text = lookup_(key);
    if (!text || config_text::trim(*text).empty()) return std::nullopt;
    return std::string{config_text::trim(*text)};
  }

  [[nodiscard]] OptionalStore key_store() const {
    const auto key = value("ssl.keystore.key");
    const auto chain = value("ssl.keystore.certificate.chain");
    if (!key && !chain) return file_store("ssl.keystore");
    if (!key) return std::unexpected{"ssl.keystore.key: is not set, but ssl.keystore.certificate.chain is; set both"};
    if (!chain) return std::unexpected{"ssl.keystore.certificate.chain: is not set, but ssl.keystore.key is; set both"};
    return inline_store("ssl.keystore", "ssl.keystore.key", *key + "\n" + *chain);
  }

  [[nodiscard]] OptionalStore trust_store() const {
    const auto certificates = value("ssl.truststore.certificates");
    if (!certificates) return file_store("ssl.truststore");
    return inline_store("ssl.truststore", "ssl.truststore.certificates", *certificates);
  }

  [[nodiscard]] std::expected<void, std::string> read_protocols(runtime::TlsSettings& settings) const {
    const auto enabled = config_text::parse_list(value("ssl.enabled.protocols").value_or(""));
    if (enabled.empty()) {
      // Java takes the versions from ssl.protocol only if none are listed.
      settings.tls_1_3 = value("ssl.protocol") != "TLSv1.2";
      return {};
    }
    for (const std::string& name : enabled) {
      constexpr auto known = std::to_array<std::string_view>({"TLSv1.3", "TLSv1.2", "TLSv1.1", "TLSv1", "SSLv3", "SSLv2Hello"});
      if (std::ranges::count(known, name) == 0) {
        return std::unexpected{
            fmt::format("ssl.enabled.protocols: '{}' is unknown; use TLSv1.2, TLSv1.3 or both", quote(name))};
      }
    }
    settings.tls_1_2 = std::ranges::count(enabled, "TLSv1.2") > 0;
    settings.tls_1_3 = std::ranges::count(enabled, "TLSv1.3") > 0;
    if (settings.tls_1_2 || settings.tls_1_3) return {};
    return std::unexpected{"ssl.enabled.protocols: versions before TLSv1.2 are not supported; add TLSv1.2 or TLSv1.3"};
  }

  [[nodiscard]] std::expected<void, std::string> read_revocation(runtime::TlsSettings& settings) const {
    const auto fetches = config_text::parse_boolean(value("ssl.crl.fetch.enable").value_or("false"));
    if (!fetches) return std::unexpected{"ssl.crl.fetch.enable: must be true or false"};
    settings.fetch_revocation_lists = *fetches;
    const std::string scope = value("ssl.crl.scope").value_or("chain");
    settings.revocation_leaf_only = is_tls_word(scope, "LEAF");
    if (!settings.revocation_leaf_only && !is_tls_word(scope, "CHAIN"))
      return std::unexpected{"ssl.crl.scope: must be chain or leaf"};
    const auto path = value("ssl.crl.location");
    if (!path) return {};
    const std::string origin = fmt::format("ssl.crl.location: '{}'", printable(*path));
    auto content = read(*path);
    if (!content) return std::unexpected{fmt::format("{} cannot be read: {}", origin, content.error())};
    settings.revocation_lists = runtime::TlsStore{.origin = origin, .content = std::move(*content)};
    return {};
  }

 private:
  [[nodiscard]] OptionalStore inline_store(const std::string& store, std::string_view key, std::string content) const {
    if (!is_tls_word(value(store + ".type").value_or("JKS"), "PEM")) {
      return std::unexpected{fmt::format("{}: needs {}.type=PEM", key, store)};
    }
    for (const std::string& other : {store + ".location", store + ".password"}) {
      if (value(other)) return std::unexpected{fmt::format("{}: cannot be used with {}; remove one of them", other, key)};
    }
    return runtime::TlsStore{.origin = std::string{key}, .content = std::move(content)};
  }

  [[nodiscard]] OptionalStore file_store(const std::string& store) const {
    const auto path = value(store + ".location");
    const auto password = value(store + ".password");
    const std::string type = value(store + ".type").value_or("JKS");
    if (!path) {
      if (!password) return std::nullopt;
      return std::unexpected{fmt::format("{0}.location: is not set, but {0}.password is; set the location", store)};
    }
    const bool is_pem = is_tls_word(type, "PEM");
    if (is_pem && password) {
      return std::unexpected{fmt::format("{}.password: a PEM file has no store password; remove it{}", store,
                                         store == "ssl.keystore" ? ", and use ssl.key.password for an encrypted key" : "")};
    }
    const std::string origin = fmt::format("{}.location: '{}'", store, printable(*path));
    auto content = read(*path);
    if (!content) return std::unexpected{fmt::format("{} cannot be read: {}", origin, content.error())};
    if (content->starts_with("\xCE\xCE\xCE\xCE")) {
      return std::unexpected{fmt::format(
          "{0} is a {1} store, which is not supported; convert it to PKCS#12 and set {2}.location to the new file: keytool "
          "-importkeystore -srckeystore {3} -srcstoretype {1} -destkeystore {4} -deststoretype PKCS12",
          origin, "JCEKS", store, shell_quoted(*path), shell_quoted(*path + ".p12"))};
    }
    // Java opens a PKCS#12 file under the type JKS too.
    if (!is_pem && !is_tls_word(type, "JKS") && !is_tls_word(type, "PKCS12")) {
      return std::unexpected{fmt::format("{}.type: '{}' is not supported; use JKS, PKCS12 or PEM", store, quote(type))};
    }
    return runtime::TlsStore{.origin = origin, .content = std::move(*content), .password = password};
  }

  [[nodiscard]] std::expected<std::string, std::string_view> read(const std::string& path) const {
    const auto file = world_.open(path, runtime::OpenMode::read);
    if (!file) return std::unexpected{to_string(file.error())};
    const auto size = (*file)->size();
    if (!size) return std::unexpected{to_string(size.error())};
    if (*size > tls_store_bytes_max) return std::unexpected{"it is larger than 8 MiB"};
    std::vector<std::uint8_t> bytes(*size);
    const auto count = runtime::pread_full(**file, bytes, 0);
    if (!count) return std::unexpected{to_string(count.error())};
    return std::string{as_text(ByteView{bytes}.first(*count))};
  }

  runtime::World& world_;
  const TlsPropertyLookup& lookup_;
};

}  // namespace

std::expected<runtime::TlsSettings, std::string> read_tls_settings(runtime::World& world, const TlsPropertyLookup& lookup) {
  const TlsPropertyReader reader{world, lookup};
  runtime::TlsSettings settings;
  if (auto read = reader.read_protocols(settings); !read) return std::unexpected{read.error()};
  if (auto read = reader.read_revocation(settings); !read) return std::unexpected{read.error()};
  settings.cipher_suites = config_text::parse_list(reader.value("ssl.cipher.suites").value_or(""));
  // Here an empty value differs from an unset one: it turns the check off.
  const std::string algorithm{config_text::trim(lookup("ssl.endpoint.identification.algorithm").value_or("https"))};
  settings.verify_host_name = !algorithm.empty();
  if (settings.verify_host_name && !is_tls_word(algorithm, "HTTPS")) {
    return std::unexpected{
        fmt::format("ssl.endpoint.identification.algorithm: must be https, or empty to skip the host name check, not '{}'",
                    quote(algorithm))};
  }
  auto key_store = reader.key_store();
  if (!key_store) return std::unexpected{key_store.error()};
  settings.key_store = std::move(*key_store);
  settings.key_password = reader.value("ssl.key.password");
  auto trust_store = reader.trust_store();
  if (!trust_store) return std::unexpected{trust_store.error()};
  settings.trust_store = std::move(*trust_store);
  return settings;
}

std::expected<std::shared_ptr<runtime::TlsContext>, std::string> create_tls_context(runtime::World& world,
                                                                                    const TlsPropertyLookup& lookup) {
  const auto settings = read_tls_settings(world, lookup);
  if (!settings) return std::unexpected{settings.error()};
  auto credentials = world.load_tls(*settings);
  if (!credentials) return std::unexpected{credentials.error()};
  return std::make_shared<runtime::TlsContext>(std::move(*credentials));
}

}  // namespace squall::client

#include "core/client/url_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/text.h"
#include "core/client/tls_properties.h"
#include "core/protocol/sasl/crypto.h"
#include "core/runtime/jks.h"

namespace squall::client {

std::string path_of_file_url(std::string_view url) {
  url.remove_prefix(url.starts_with("file://") ? std::string_view{"file://"}.size() : std::string_view{"file:"}.size());
  std::string path;
  while (!url.empty()) {
    unsigned code = 0;
    const bool escaped =
        url.size() >= 3 && url.front() == '%' && std::from_chars(&url[1], &url[1] + 2, code, 16).ptr == &url[1] + 2;
    path += escaped ? static_cast<char>(code) : url.front();
    url.remove_prefix(escaped ? 3 : 1);
  }
  return path;
}

namespace {

std::expected<std::string, std::string> read_url_file(runtime::World& world, const std::string& path, std::size_t bytes_max) {
  const auto failure = [&](std::string_view why) {
    return std::unexpected(fmt::format("cannot read {}: {}", printable(path), why));
  };
  const auto file = world.open(path, runtime::OpenMode::read);
  if (!file) return failure(to_string(file.error()));
  const auto size = (*file)->size();
  if (!size) return failure(to_string(size.error()));
  if (*size > bytes_max) return failure("it is too large");
  ByteBuffer bytes(*size);
  const auto count = runtime::pread_full(**file, bytes, 0);
  if (!count) return failure(to_string(count.error()));
  return std::string{as_text(bytes).substr(0, *count)};
}

// An option of a login module has spaces in place of line breaks, or nothing. libcurl needs the lines.
std::string with_restored_pem_lines(std::string_view text) {
  constexpr std::string_view begin = "-----BEGIN ";
  constexpr std::string_view dashes = "-----";
  constexpr std::size_t line_length = 64;
  std::string pem;
  for (std::size_t at = text.find(begin); at != std::string_view::npos; at = text.find(begin)) {
    text.remove_prefix(at + begin.size());
    const std::string_view label = text.substr(0, text.find(dashes));
    text.remove_prefix(std::min(text.size(), label.size() + dashes.size()));
    std::string body{text.substr(0, text.find(dashes))};
    if (label.ends_with("PRIVATE KEY")) body.clear();
    std::erase_if(body, [](char one) { return std::string_view{" \t\r\n"}.contains(one); });
    if (body.empty()) continue;
    pem += fmt::format("-----BEGIN {}-----\n", label);
    for (std::size_t done = 0; done < body.size(); done += line_length) pem.append(body, done, line_length).append("\n");
    pem += fmt::format("-----END {}-----\n", label);
  }
  return pem;
}

std::optional<std::string> jks_certificates(const runtime::TlsStore& store) {
  const auto entries = runtime::jks::read_entries(store.content, store.password);
  if (!entries) return std::nullopt;
  std::string pem;
  for (const runtime::jks::Entry& entry : *entries) {
    if (entry.certificates.empty()) continue;
    pem += fmt::format("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n",
                       protocol::sasl::to_base64(as_bytes(entry.certificates.front())));
  }
  return pem;
}

std::expected<void, std::string> add_url_trust(runtime::World& world, const UrlSource& source, runtime::HttpRequest& request) {
  const auto settings = read_tls_settings(world, [&](std::string_view key) {
    const auto found = source.options.find(key);
    return found == source.options.end() ? std::nullopt : std::optional{found->second};
  });
  if (!settings) return std::unexpected(settings.error());
  if (settings->key_store) return std::unexpected("ssl.keystore.*: client certificates for OAuth endpoints are not supported");
  if (settings->checks_revocation())
    return std::unexpected("ssl.crl.*: revocation lists for OAuth endpoints are not supported");
  request.verify_host_name = settings->verify_host_name;
  if (!settings->trust_store) return {};
  const runtime::TlsStore& store = *settings->trust_store;
  auto pem = store.content.starts_with(runtime::jks::magic) ? jks_certificates(store)
             : store.content.contains("-----BEGIN ")
                 ? std::optional{with_restored_pem_lines(store.content)}
                 : protocol::sasl::pkcs12_certificates(as_bytes(store.content), store.password.value_or(""));
  if (!pem || pem->empty()) return std::unexpected(store.origin + " has no certificates, or ssl.truststore.password is wrong");
  request.trusted_certificates = *std::move(pem);
  return {};
}

}  // namespace

std::optional<std::string> check_source_url(std::string_view url) {
  if (url.starts_with("http://") || url.starts_with("https://")) return std::nullopt;
  if (url.starts_with("file:") && path_of_file_url(url).starts_with('/')) return std::nullopt;
  return "must start with https://, http:// or file:/";
}

std::expected<std::string, std::string> read_url(runtime::World& world, const UrlSource& source, runtime::HttpRequest request) {
  if (source.is_file()) return read_url_file(world, path_of_file_url(source.url), request.response_bytes_max);
  if (source.url.starts_with("https:")) {
    if (const auto added = add_url_trust(world, source, request); !added) return std::unexpected(added.error());
  }
  request.url = source.url;
  request.follows_redirects = request.method == "GET";  // a token request carries the client's secret
  request.connect_timeout = source.connect_timeout;
  request.timeout = source.connect_timeout + source.read_timeout;
  request.headers.emplace_back("Accept", "application/json");
  auto response = world.http(request);
  if (!response) return std::unexpected(std::move(response.error()));
  if (response->status / 100 != 2) return std::unexpected(fmt::format("the server returned HTTP status {}", response->status));
  return std::move(response->body);
}

std::string form_encoded(std::string_view text) {
  constexpr std::string_view kept = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.*";
  std::string encoded;
  for (const char letter : text) {
    if (kept.contains(letter)) {
      encoded += letter;
    } else {
      encoded += letter == ' ' ? "+" : fmt::format("%{:02X}", static_cast<unsigned char>(letter));
    }
  }
  return encoded;
}

}  // namespace squall::client

#include "tools/doctor/sources/http.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>

namespace squall::doctor {
namespace {

std::string percent_decode(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const char* digits = text.data() + i + 1;
    if (text[i] == '%' && i + 2 < text.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      decoded += static_cast<char>(byte);
      i += 2;
    } else {
      decoded += text[i];
    }
  }
  return decoded;
}

}  // namespace

std::expected<HttpUrl, std::string> HttpUrl::parse(std::string_view text) {
  HttpUrl url;
  if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c > '~'; })) {
    return std::unexpected{"a URL must be ASCII without spaces; percent-encode other characters"};
  }
  url.tls = text.starts_with("https://");
  if (url.tls || text.starts_with("http://")) {
    text.remove_prefix(text.find("//") + 2);
  } else if (text.substr(0, text.find('?')).contains("://")) {
    return std::unexpected{"a URL must start with http:// or https://"};
  }
  text = text.substr(0, text.find('#'));
  std::string_view host = text.substr(0, text.find_first_of("/?"));
  url.target = text.substr(host.size());
  // The rest of such a password would be shown as a path.
  if (host.contains(':') && !host.contains('@') && url.target.substr(0, url.target.find('?')).contains('@')) {
    return std::unexpected{"write / in a password as %2F, and @ in a path as %40"};
  }
  if (url.target.starts_with('?')) url.target.insert(0, 1, '/');
  if (const std::size_t at = host.rfind('@'); at != std::string_view::npos) {
    const std::string_view credentials = host.substr(0, at);
    const std::size_t colon = credentials.find(':');
    url.user = percent_decode(credentials.substr(0, colon));
    if (colon != std::string_view::npos) url.password = percent_decode(credentials.substr(colon + 1));
    host.remove_prefix(at + 1);
  }
  url.port = url.tls ? 443 : 80;
  if (const std::size_t colon = host.rfind(':'); colon != std::string_view::npos && !host.ends_with(']')) {
    const char* end = host.data() + host.size();
    const auto parsed = std::from_chars(host.data() + colon + 1, end, url.port);
    if (parsed.ec != std::errc{} || parsed.ptr != end || url.port == 0)
      return std::unexpected{"the port must be from 1 to 65535"};
    host = host.substr(0, colon);
  }
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.contains(':')) {
    return std::unexpected{"an IPv6 address needs brackets, as in [::1]:9404"};
  }
  if (host.empty()) return std::unexpected{"the host is missing"};
  url.host = host;
  return url;
}

std::string HttpUrl::authority() const {
  return host.contains(':') ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

std::string HttpUrl::shown() const {
  return fmt::format("{}://{}{}", tls ? "https" : "http", authority(), target.substr(0, target.find('?')));
}

std::string percent_encode(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    encoded +=
        std::isalnum(byte) != 0 || std::string_view{"-._~"}.contains(c) ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return encoded;
}

}  // namespace squall::doctor

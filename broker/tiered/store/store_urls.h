// Parses the URLs in an object store's settings, and matches their hosts. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace squall::broker {

struct StoreUrl {
  bool is_tls = false;
  std::string host{};  // an IPv6 address has no brackets
  std::int64_t port = 0;
  std::string path{};  // with the query; empty, or starts with `/`

  // Accepts `http[s]://HOST[:PORT][/PATH]`, without a user.
  [[nodiscard]] static std::optional<StoreUrl> parse(std::string_view url);
  // Returns `scheme://host[:port]` without a default port, which an HTTP client would omit from the signed Host header.
  [[nodiscard]] std::string origin() const;
  // `list` has the syntax of NO_PROXY: domains, addresses, either with a port, CIDR networks, or `*`. No name is resolved.
  [[nodiscard]] bool is_in(std::string_view list) const;
  [[nodiscard]] bool is_loopback() const { return host == "localhost" || is_in("127.0.0.0/8,::1"); }
};

// Whether `text` is not empty, and has only letters, digits, `._-` and `also_allowed`.
[[nodiscard]] bool is_store_name(std::string_view text, std::string_view also_allowed = {});
// Whether `text` is printable ASCII without spaces, and so is safe in a URL or a header.
[[nodiscard]] bool is_visible_ascii(std::string_view text);

// `use_fips` is the value of AWS_USE_FIPS_ENDPOINT.
[[nodiscard]] std::string aws_service_endpoint(std::string_view service, std::string_view region, std::string_view use_fips);

}  // namespace squall::broker

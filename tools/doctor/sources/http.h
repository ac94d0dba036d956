// HTTP and HTTPS URLs.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace squall::doctor {

struct HttpUrl {
  bool tls = false;
  std::string host;
  std::uint16_t port = 0;
  std::string user;  // for basic authentication
  std::string password;
  std::string target;  // path and query; may be empty

  // Parses [http[s]://][USER:PASSWORD@]HOST[:PORT][/PATH]. An error never repeats the password.
  [[nodiscard]] static std::expected<HttpUrl, std::string> parse(std::string_view text);
  [[nodiscard]] std::string authority() const;  // HOST:PORT
  [[nodiscard]] std::string shown() const;      // without credentials and query
};

// Keeps only the unreserved characters of RFC 3986, as SigV4 requires.
[[nodiscard]] std::string percent_encode(std::string_view text);

}  // namespace squall::doctor

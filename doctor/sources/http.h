// HTTP GET requests with a deadline and a size limit. Redirects are not followed, and proxy variables are ignored.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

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

struct HttpLimits {
  std::chrono::milliseconds timeout{};  // for a whole request, except the DNS lookup
  std::size_t body_bytes_max = 0;       // after decompression
};

struct HttpResponse {
  int status = 0;
  std::string body;
  std::int64_t time_ms = 0;  // the Unix time at which the headers arrived
};

struct HttpError {
  std::string message;
  bool too_large = false;
};

using HttpResult = std::expected<HttpResponse, HttpError>;

// Sends all requests at once, each from a thread of its own. A redirect is an error.
[[nodiscard]] std::vector<HttpResult> http_get_all(std::span<const HttpUrl> urls, const HttpLimits& limits);

[[nodiscard]] std::string describe_http_status(int status);
[[nodiscard]] std::string percent_encode(std::string_view text);

}  // namespace squall::doctor

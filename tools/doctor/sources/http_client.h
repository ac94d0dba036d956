// HTTP GET requests with a deadline and a size limit. Redirects are not followed, and proxy variables are ignored.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <stop_token>
#include <string>

#include "tools/doctor/sources/http.h"
#include "tools/doctor/sources/http_access.h"

namespace squall::runtime {
class BlockingHttpClient;
}

namespace squall::doctor {

struct HttpLimits {
  std::chrono::milliseconds connect_timeout{};  // includes the DNS lookup and the TLS handshake
  std::chrono::milliseconds timeout{};          // for the whole request
  std::size_t body_bytes_max = 0;               // after decompression
};

struct HttpResponse {
  int status = 0;
  std::string body{};
  std::int64_t time_ms = 0;  // the Unix time at which the headers arrived
  std::chrono::seconds retry_after{};
};

struct HttpError {
  enum class Kind : std::uint8_t { other, too_large, broken };
  std::string message;
  Kind kind = Kind::other;
};

using HttpResult = std::expected<HttpResponse, HttpError>;

// A client of one server. It reads the TLS files once. One thread at a time may use it.
class HttpServerClient {
 public:
  // Blocks. A stop request cancels the request.
  [[nodiscard]] HttpResult get(const HttpUrl& url, const HttpCredentials& credentials, const HttpLimits& limits,
                               const std::stop_token& stop = {});

 private:
  std::shared_ptr<runtime::BlockingHttpClient> client_;
  std::string authorities_;  // PEM
};

// Call it on each thread that sends requests. A write may raise SIGPIPE, and the main thread defers Ctrl-C at times.
void block_signals_of_thread();

}  // namespace squall::doctor

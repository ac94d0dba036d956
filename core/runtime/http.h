// One HTTP or HTTPS request and its response (`World::http`).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::runtime {

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

// Proxy settings in the environment are ignored.
struct HttpRequest {
  std::string method = "GET";
  std::string url{};
  HttpHeaders headers{};
  std::string body{};
  Duration connect_timeout = std::chrono::seconds{10};
  Duration timeout = std::chrono::seconds{30};  // of the whole request; Duration::max() for none
  Duration stall_timeout = Duration::max();     // the longest time in which no byte is sent or received
  std::size_t response_bytes_max = std::size_t{1} << 20;
  std::string trusted_certificates{};  // PEM; if empty, the system's certificate authorities
  bool verify_host_name = true;
  // Saves a copy: a World may store the body of a 2xx response here if all of it fits, and then sets `body_bytes_in_place`.
  // The content is undefined after any other result.
  MutableBytes response_buffer{};
  std::string proxy{};                // a URL, which may contain a password; if empty, the connection is direct
  bool follows_redirects = false;     // never from HTTPS to HTTP; only for a request without secrets
  const char* user_agent = "Squall";  // unless `headers` has one
};

struct HttpResponse {
  std::int32_t status = 0;
  HttpHeaders headers{};  // names in lower case
  std::string body{};
  std::size_t body_bytes_in_place = 0;  // if not 0, `body` is empty; see `HttpRequest::response_buffer`
};

}  // namespace squall::runtime

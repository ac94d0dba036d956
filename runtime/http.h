// One HTTP or HTTPS request and its response (`World::http`).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"

namespace squall::runtime {

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

// Redirects are not followed, and proxy settings in the environment are ignored.
struct HttpRequest {
  std::string method = "GET";
  std::string url{};
  HttpHeaders headers{};
  std::string body{};
  Duration connect_timeout = std::chrono::seconds{10};
  Duration timeout = std::chrono::seconds{30};  // of the whole request
  std::size_t response_bytes_max = std::size_t{1} << 20;
  std::string trusted_certificates{};  // PEM; if empty, the system's certificate authorities
  bool verify_host_name = true;
};

struct HttpResponse {
  std::int32_t status = 0;
  HttpHeaders headers{};  // names in lower case
  std::string body{};
};

}  // namespace squall::runtime

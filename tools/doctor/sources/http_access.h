// The credentials of an HTTP request: basic authentication, a bearer token, headers, SigV4 keys and TLS files.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/http.h"
#include "tools/doctor/sources/http.h"
#include "tools/doctor/sources/observe.h"

namespace squall::doctor {

class RequestSigner {
 public:
  virtual ~RequestSigner() = default;
  // Returns the SigV4 headers of a GET request, with lower-case names. The query must be sorted by name. May block.
  [[nodiscard]] virtual std::expected<runtime::HttpHeaders, std::string> sign(const HttpUrl& url) = 0;
};

struct HttpCredentials {
  std::string option{};  // --prometheus or --metrics-endpoint, for messages
  runtime::HttpHeaders headers{};
  std::string sigv4_region{};
  std::string ca_file{};
  std::string certificate_file{};
  std::string key_file{};
  std::string identity{};  // for messages, such as "the token"; empty if there is none
  std::vector<std::string> secrets{};

  // A server may repeat the request in its response.
  [[nodiscard]] std::string without_secrets(std::string text) const;
  // Explains a status other than 200, with the remedy. Repeats nothing of the body.
  [[nodiscard]] std::string describe_status(int status, std::string_view body) const;
};

// Reads the token and header files, so call it for each request. A pipe is read only once. An error repeats no secret.
[[nodiscard]] std::expected<HttpCredentials, std::string> load_http_credentials(const HttpAccessOptions& options,
                                                                                std::string_view option, const HttpUrl& url);

}  // namespace squall::doctor

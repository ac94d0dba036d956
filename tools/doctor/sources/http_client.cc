#include "tools/doctor/sources/http_client.h"

#include <fmt/format.h>

#include <charconv>
#include <csignal>
#include <fstream>
#include <future>
#include <sstream>

#include "core/runtime/linux/http_client.h"

namespace squall::doctor {
namespace {

using HttpFailure = runtime::HttpOutcome::Failure;

// The added line break makes an empty or unreadable file invalid PEM. Empty text would select the default.
std::string read_pem_option(const std::string& path) {
  if (path.empty()) return {};
  std::ostringstream text;
  text << std::ifstream{path}.rdbuf();
  return text.str() + "\n";
}

HttpError describe_http_failure(const runtime::HttpOutcome& outcome, const HttpUrl& url, std::string_view option,
                                const HttpLimits& limits) {
  const std::string client_hint = fmt::format("; if the server requires a client certificate, check {}-cert-file", option);
  switch (outcome.failure) {
    case HttpFailure::connect: return {"cannot connect"};
    case HttpFailure::connect_timeout: return {fmt::format("cannot connect within {} ms", limits.connect_timeout.count())};
    case HttpFailure::timeout:
      return {fmt::format("no complete response within {} ms; if it is only slow, raise --timeout", limits.timeout.count())};
    case HttpFailure::broken:
      // TLS 1.3 rejects a client only after the handshake.
      return {
          "the connection broke" + (url.tls && outcome.response.status == 0 ? client_hint : ", or the response is not HTTP"),
          HttpError::Kind::broken};
    case HttpFailure::too_large:
      return {fmt::format("the response is larger than {} MiB", limits.body_bytes_max >> 20U), HttpError::Kind::too_large};
    case HttpFailure::handshake: return {"the TLS handshake failed" + client_hint};
    case HttpFailure::bad_authorities:
      return {fmt::format("the CA file has no PEM certificates; check {}-ca-file and SSL_CERT_FILE", option)};
    case HttpFailure::bad_certificate:
      return {fmt::format("{0}-cert-file and {0}-key-file must be a PEM certificate and its unencrypted key", option)};
    case HttpFailure::untrusted:
      return {fmt::format("the TLS certificate is not trusted ({}); give its CA with {}-ca-file", outcome.reason, option)};
    case HttpFailure::wrong_host: return {"the TLS certificate is not for the host " + url.host};
    default: return {outcome.reason};
  }
}

std::chrono::seconds retry_after_of(const runtime::HttpHeaders& headers) {
  std::uint32_t seconds = 0;
  for (const auto& [name, value] : headers) {
    if (name == "retry-after") (void)std::from_chars(value.data(), value.data() + value.size(), seconds);
  }
  return std::chrono::seconds{seconds};
}

}  // namespace

void block_signals_of_thread() {
  sigset_t blocked;
  sigemptyset(&blocked);
  for (const int number : {SIGPIPE, SIGINT, SIGTERM, SIGHUP}) sigaddset(&blocked, number);
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
}

HttpResult HttpServerClient::get(const HttpUrl& url, const HttpCredentials& credentials, const HttpLimits& limits,
                                 const std::stop_token& stop) {
  constexpr std::size_t header_bytes_max = std::size_t{1} << 20U;
  if (!client_) {
    authorities_ = read_pem_option(credentials.ca_file);
    const std::string chain = read_pem_option(credentials.certificate_file);
    const std::string key = credentials.key_file.empty() ? chain : read_pem_option(credentials.key_file);
    client_ = std::make_shared<runtime::BlockingHttpClient>(chain, key);
  }
  const runtime::HttpRequest request{.url = fmt::format("{}://{}{}", url.tls ? "https" : "http", url.authority(), url.target),
                                     .headers = credentials.headers,
                                     .connect_timeout = limits.connect_timeout,
                                     .timeout = limits.timeout,
                                     .response_bytes_max = limits.body_bytes_max + header_bytes_max,
                                     .trusted_certificates = authorities_,
                                     .user_agent = "squall-doctor"};
  const auto perform = [&] {
    block_signals_of_thread();  // libcurl's resolver threads inherit the mask
    return client_->perform(request, stop);
  };
  runtime::HttpOutcome outcome = std::async(std::launch::async, perform).get();
  // The files may have been half written, so the next request reads them again.
  if (outcome.failure == HttpFailure::bad_certificate || outcome.failure == HttpFailure::bad_authorities) client_.reset();
  runtime::HttpResponse& response = outcome.response;
  if (response.status / 100 == 3) return std::unexpected{HttpError{credentials.describe_status(response.status, "")}};
  if (response.body.size() > limits.body_bytes_max) outcome.failure = HttpFailure::too_large;
  if (outcome.failure != HttpFailure::none)
    return std::unexpected{describe_http_failure(outcome, url, credentials.option, limits)};
  return HttpResponse{response.status, std::move(response.body), to_ms(outcome.headers_at), retry_after_of(response.headers)};
}

}  // namespace squall::doctor

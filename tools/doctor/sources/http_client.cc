#include "tools/doctor/sources/http_client.h"

#include <fmt/format.h>
#include <httplib.h>

#include <charconv>
#include <csignal>
#include <future>
#include <optional>

#include "core/runtime/linux/clock.h"
#include "core/runtime/linux/tls/trust_roots.h"

namespace squall::doctor {
namespace {

bool load_client_certificate(SSL_CTX* context, const HttpCredentials& credentials) {
  const std::string& key_file = credentials.key_file.empty() ? credentials.certificate_file : credentials.key_file;
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });  // otherwise OpenSSL prompts
  return SSL_CTX_use_certificate_chain_file(context, credentials.certificate_file.c_str()) == 1 &&
         SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM) == 1 &&
         SSL_CTX_check_private_key(context) == 1;
}

std::expected<std::shared_ptr<httplib::ClientImpl>, std::string> create_http_client(const HttpUrl& url,
                                                                                    const HttpCredentials& credentials) {
  if (!url.tls) return std::make_shared<httplib::ClientImpl>(url.host, url.port);
  auto client = std::make_shared<httplib::SSLClient>(url.host, url.port);
  if (!client->is_valid()) return std::unexpected{"OpenSSL cannot start; check its configuration"};
  if (credentials.ca_file.empty()) {
    const runtime::TrustRoots roots = runtime::find_trust_roots();
    client->set_ca_cert_path(roots.file, roots.directory);
    // The library ignores the directory if it has a file.
    if (!roots.directory.empty()) (void)SSL_CTX_load_verify_dir(client->ssl_context(), roots.directory.c_str());
  } else {
    client->set_ca_cert_path(credentials.ca_file);
    // As in Prometheus and curl, the file may have an intermediate CA without its root.
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(client->ssl_context()), X509_V_FLAG_PARTIAL_CHAIN);
  }
  if (!credentials.certificate_file.empty() && !load_client_certificate(client->ssl_context(), credentials)) {
    return std::unexpected{
        fmt::format("{0}-cert-file and {0}-key-file must be a PEM certificate and its unencrypted key", credentials.option)};
  }
  return client;
}

struct HttpGet {
  httplib::ClientImpl& client;
  const HttpUrl& url;
  const HttpCredentials& credentials;
  HttpLimits limits;
  std::chrono::steady_clock::time_point deadline;
  HttpResponse response{};

  [[nodiscard]] std::string describe_untrusted_server() const {
    const long result = dynamic_cast<httplib::SSLClient&>(client).get_openssl_verify_result();
    if (result == X509_V_OK) return "the TLS certificate is not for the host " + url.host;
    return fmt::format("the TLS certificate is not trusted ({}); give its CA with {}-ca-file",
                       X509_verify_cert_error_string(result), credentials.option);
  }

  [[nodiscard]] HttpError describe(httplib::Error error) const {
    const std::string client_hint =
        fmt::format("; if the server requires a client certificate, check {}-cert-file", credentials.option);
    switch (error) {
      case httplib::Error::Connection: return {"cannot connect"};
      case httplib::Error::ConnectionTimeout:
        return {fmt::format("cannot connect within {} ms", limits.connect_timeout.count())};
      case httplib::Error::Read:
      case httplib::Error::Write:
        // TLS 1.3 rejects a client only after the handshake.
        return {"the connection broke" + (url.tls && response.status == 0 ? client_hint : ", or the response is not HTTP"),
                HttpError::Kind::broken};
      case httplib::Error::SSLConnection: return {"the TLS handshake failed" + client_hint};
      case httplib::Error::SSLLoadingCerts:
        return {fmt::format("the CA file has no PEM certificates; check {}-ca-file and SSL_CERT_FILE", credentials.option)};
      case httplib::Error::SSLServerVerification: return {describe_untrusted_server()};
      default: return {fmt::format("the request failed ({})", httplib::to_string(error))};
    }
  }

  [[nodiscard]] httplib::Headers headers() const {
    httplib::Headers all{credentials.headers.begin(), credentials.headers.end()};
    if (!all.contains("Accept-Encoding")) all.emplace("Accept-Encoding", "gzip");
    if (!all.contains("User-Agent")) all.emplace("User-Agent", "squall-doctor");
    return all;
  }

  // Runs on a thread of its own.
  HttpResult run() {
    block_signals_of_thread();
    std::optional<HttpError> rejected;
    const auto on_headers = [&](const httplib::Response& received) {
      response.status = received.status;
      response.time_ms = to_ms(runtime::Clock::wall_now());
      const std::string pause = received.get_header_value("Retry-After");
      if (std::uint32_t seconds = 0; std::from_chars(pause.data(), pause.data() + pause.size(), seconds).ec == std::errc{}) {
        response.retry_after = std::chrono::seconds{seconds};
      }
      if (received.status / 100 == 3) rejected = HttpError{credentials.describe_status(received.status, "")};
      return !rejected;
    };
    const auto on_content = [&](const char* data, std::size_t size) {
      if (size > limits.body_bytes_max - response.body.size()) {
        rejected = HttpError{fmt::format("the response is larger than {} MiB", limits.body_bytes_max >> 20U),
                             HttpError::Kind::too_large};
        return false;
      }
      response.body.append(data, size);
      return true;
    };
    const httplib::Result result = client.Get(url.target.empty() ? "/" : url.target, headers(), on_headers, on_content);
    if (rejected) return std::unexpected{*rejected};
    if (result.error() != httplib::Error::ConnectionTimeout && std::chrono::steady_clock::now() >= deadline) {
      return std::unexpected{HttpError{
          fmt::format("no complete response within {} ms; if it is only slow, raise --timeout", limits.timeout.count())}};
    }
    if (!result) return std::unexpected{describe(result.error())};
    response.status = result->status;  // the library skips `on_headers` for 204
    return std::move(response);
  }
};

}  // namespace

void block_signals_of_thread() {
  sigset_t blocked;
  sigemptyset(&blocked);
  for (const int number : {SIGPIPE, SIGINT, SIGTERM, SIGHUP}) sigaddset(&blocked, number);
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
}

HttpResult HttpServerClient::get(const HttpUrl& url, const HttpCredentials& credentials, const HttpLimits& limits,
                                 const std::stop_token& stop) {
  if (!client_) {
    auto created = create_http_client(url, credentials);
    if (!created) return std::unexpected{HttpError{created.error()}};
    client_ = *std::move(created);
  }
  client_->set_connection_timeout(limits.connect_timeout);
  client_->set_read_timeout(limits.timeout);
  client_->set_write_timeout(limits.timeout);
  client_->set_follow_location(false);
  client_->set_url_encode(false);
  HttpGet request{*client_, url, credentials, limits, std::chrono::steady_clock::now() + limits.timeout};
  std::future<HttpResult> pending = std::async(std::launch::async, &HttpGet::run, &request);
  // The library's timeouts apply to each read, so they would not end a response that trickles in.
  while (pending.wait_for(std::chrono::milliseconds{100}) != std::future_status::ready) {
    if (stop.stop_requested() || std::chrono::steady_clock::now() > request.deadline) client_->stop();
  }
  return pending.get();
}

}  // namespace squall::doctor

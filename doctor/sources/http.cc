#include "doctor/sources/http.h"

#include <fmt/format.h>
#include <httplib.h>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <future>
#include <memory>
#include <optional>

#include "runtime/linux/tls/trust_roots.h"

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

std::string describe_http_error(httplib::Error error, const HttpLimits& limits) {
  switch (error) {
    case httplib::Error::Connection: return "cannot connect";
    case httplib::Error::ConnectionTimeout: return fmt::format("cannot connect within {} ms", limits.timeout.count());
    case httplib::Error::Read:
    case httplib::Error::Write: return "the connection broke, or the response is not HTTP";
    case httplib::Error::SSLConnection: return "the TLS handshake failed";
    case httplib::Error::SSLServerVerification: return "the TLS certificate is not trusted; set SSL_CERT_FILE to its CA";
    default: return fmt::format("the request failed ({})", httplib::to_string(error));
  }
}

std::unique_ptr<httplib::ClientImpl> create_https_client(const HttpUrl& url) {
  auto client = std::make_unique<httplib::SSLClient>(url.host, url.port);
  const runtime::TrustRoots roots = runtime::find_trust_roots();
  client->set_ca_cert_path(roots.file, roots.directory);
  // The library ignores the directory if it has a file.
  if (client->is_valid() && !roots.directory.empty())
    (void)SSL_CTX_load_verify_dir(client->ssl_context(), roots.directory.c_str());
  return client;
}

std::unique_ptr<httplib::ClientImpl> create_http_client(const HttpUrl& url, const HttpLimits& limits) {
  std::unique_ptr<httplib::ClientImpl> client =
      url.tls ? create_https_client(url) : std::make_unique<httplib::ClientImpl>(url.host, url.port);
  client->set_connection_timeout(limits.timeout);
  client->set_read_timeout(limits.timeout);
  client->set_write_timeout(limits.timeout);
  client->set_follow_location(false);
  client->set_url_encode(false);
  if (!url.user.empty() || !url.password.empty()) client->set_basic_auth(url.user, url.password);
  return client;
}

// Runs on a thread of its own.
HttpResult run_http_get(httplib::ClientImpl& client, const HttpUrl& url, const HttpLimits& limits) {
  sigset_t broken_pipe;
  sigemptyset(&broken_pipe);
  sigaddset(&broken_pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);

  const auto deadline = std::chrono::steady_clock::now() + limits.timeout;
  HttpResponse response;
  std::optional<HttpError> rejected;
  const auto on_headers = [&](const httplib::Response& headers) {
    response.status = headers.status;
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    response.time_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
    if (headers.status / 100 == 3) rejected = HttpError{.message = describe_http_status(headers.status)};
    return !rejected;
  };
  const auto on_content = [&](const char* data, std::size_t size) {
    if (size > limits.body_bytes_max - response.body.size()) {
      rejected = HttpError{.message = fmt::format("the response is larger than {} MiB", limits.body_bytes_max >> 20U),
                           .too_large = true};
      return false;
    }
    response.body.append(data, size);
    return true;
  };
  const httplib::Headers headers{{"Accept-Encoding", "gzip"}, {"User-Agent", "squall-doctor"}};
  const httplib::Result result = client.Get(url.target.empty() ? "/" : url.target, headers, on_headers, on_content);
  if (rejected) return std::unexpected{*rejected};
  if (result.error() != httplib::Error::ConnectionTimeout && std::chrono::steady_clock::now() >= deadline) {
    return std::unexpected{HttpError{.message = fmt::format("no complete response within {} ms", limits.timeout.count())}};
  }
  if (!result) return std::unexpected{HttpError{.message = describe_http_error(result.error(), limits)}};
  return response;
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

std::vector<HttpResult> http_get_all(std::span<const HttpUrl> urls, const HttpLimits& limits) {
  std::vector<std::unique_ptr<httplib::ClientImpl>> clients;
  std::vector<std::future<HttpResult>> pending;
  for (const HttpUrl& url : urls) {
    clients.push_back(create_http_client(url, limits));
    pending.push_back(
        std::async(std::launch::async, run_http_get, std::ref(*clients.back()), std::cref(url), std::cref(limits)));
  }
  // The library's timeouts apply to each read, so they would not end a response that trickles in.
  std::vector<HttpResult> results;
  const auto deadline = std::chrono::steady_clock::now() + limits.timeout;
  for (std::size_t i = 0; i < pending.size(); ++i) {
    constexpr std::chrono::milliseconds grace{100};
    for (auto until = deadline + grace; pending[i].wait_until(until) != std::future_status::ready; until += grace) {
      clients[i]->stop();
    }
    results.push_back(pending[i].get());
  }
  return results;
}

std::string describe_http_status(int status) {
  std::string_view remedy;
  if (status / 100 == 3) remedy = ": redirects are not followed; use the final URL";
  if (status == 401 || status == 403) remedy = ": access is denied; a URL may start with USER:PASSWORD@";
  if (status == 404) remedy = ": not found; check the path of the URL";
  return fmt::format("HTTP {}{}", status, remedy);
}

std::string percent_encode(std::string_view text) { return httplib::detail::encode_query_param(std::string{text}); }

}  // namespace squall::doctor

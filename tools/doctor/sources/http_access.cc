#include "tools/doctor/sources/http_access.h"

#include <fmt/format.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <mutex>

#include "core/base/config_text.h"
#include "core/protocol/sasl/crypto.h"

namespace squall::doctor {
namespace {

using AccessResult = std::expected<void, std::string>;

bool starts_with_any_case(std::string_view text, std::string_view prefix) {
  return text.size() >= prefix.size() && ::strncasecmp(text.data(), prefix.data(), prefix.size()) == 0;
}

// An error omits the path, which may be a secret that was given in its place.
std::expected<std::string, std::string> read_credential_file(const std::string& path) {
  static std::mutex lock;
  static std::map<std::string, std::string> pipes;
  const std::lock_guard guard{lock};
  if (const auto known = pipes.find(path); known != pipes.end()) return known->second;
  std::ifstream in{path, std::ios::binary};
  std::string text(std::size_t{64} << 10U, '\0');
  if (in) in.read(text.data(), std::ssize(text));
  if (in) return std::unexpected{"the file must be smaller than 64 KiB"};
  if (!in.eof()) return std::unexpected{fmt::format("cannot read the file: {}", std::strerror(errno))};
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.contains('\0')) return std::unexpected{"the file is UTF-16 or binary; save it as UTF-8"};
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  if (struct stat status{}; ::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode)) pipes.emplace(path, text);
  return text;
}

std::expected<std::string, std::string> parse_bearer_token(std::string_view text) {
  text = config_text::trim(text);
  if (text.size() >= 2 && text.front() == '"' && text.back() == '"') text = text.substr(1, text.size() - 2);
  if (constexpr std::string_view scheme = "Bearer "; starts_with_any_case(text, scheme))
    text = config_text::trim(text.substr(scheme.size()));
  if (text.empty()) return std::unexpected{"the token is empty"};
  if (std::ranges::any_of(text, [](char c) { return c <= ' ' || c > '~' || c == '"'; })) {
    return std::unexpected{"expected only the token: one line of ASCII without spaces or quotes"};
  }
  return std::string{text};
}

AccessResult set_request_identity(std::string_view identity, HttpCredentials& credentials) {
  if (!credentials.identity.empty()) return std::unexpected{fmt::format("use either {} or {}", credentials.identity, identity)};
  credentials.identity = identity;
  return {};
}

bool is_same_header(std::string_view one, std::string_view other) {
  return one.size() == other.size() && starts_with_any_case(one, other);
}

AccessResult add_unique_header(std::string_view name, std::string_view value, HttpCredentials& credentials) {
  if (std::ranges::any_of(credentials.headers, [name](const auto& other) { return is_same_header(other.first, name); })) {
    return std::unexpected{fmt::format("the header {} is set twice", name)};
  }
  credentials.headers.emplace_back(name, value);
  // A scheme may precede the secret. Hiding a shorter value would only garble messages.
  const std::string_view secret = value.substr(value.find(' ') + 1);
  if (secret.size() >= 4 && !is_same_header(name, "X-Scope-OrgID")) credentials.secrets.emplace_back(secret);
  return {};
}

std::string basic_authorization(const std::string& user, const std::string& password) {
  return "Basic " + protocol::sasl::to_base64(as_bytes(user + ":" + password));
}

AccessResult add_request_header(std::string_view line, HttpCredentials& credentials) {
  const std::size_t colon = line.find(':');
  const std::string_view name = config_text::trim(line.substr(0, colon));
  const std::string_view value = colon == std::string_view::npos ? "" : config_text::trim(line.substr(colon + 1));
  const auto is_name_part = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.'; };
  if (name.empty() || value.empty() || !std::ranges::all_of(name, is_name_part)) {
    return std::unexpected{"expected NAME: VALUE, such as 'X-Scope-OrgID: team-a'"};
  }
  if (std::ranges::any_of(value, [](char c) { return c < ' ' || c > '~'; }))
    return std::unexpected{"the value must be one line of printable ASCII"};
  if (auto added = add_unique_header(name, value, credentials); !added) return added;
  return is_same_header(name, "Authorization") ? set_request_identity("the Authorization header", credentials) : AccessResult{};
}

AccessResult add_request_header_file(const std::string& path, HttpCredentials& credentials) {
  const auto text = read_credential_file(path);
  if (!text) return std::unexpected{text.error()};
  const std::size_t count_before = credentials.headers.size();
  std::string_view rest = *text;
  for (std::size_t number = 1; !rest.empty(); ++number) {
    const std::size_t end = std::min(rest.find_first_of("\r\n"), rest.size());
    const std::string_view line = config_text::trim(rest.substr(0, end));
    rest.remove_prefix(std::min(rest.size(), end + (rest.substr(end).starts_with("\r\n") ? 2 : 1)));
    if (line.empty() || line.starts_with('#')) continue;
    if (const auto added = add_request_header(line, credentials); !added)
      return std::unexpected{fmt::format("{}:{}: {}", path, number, added.error())};
  }
  if (credentials.headers.size() == count_before) return std::unexpected{path + " has no headers"};
  return {};
}

AccessResult add_request_token(const HttpAccessOptions& options, const HttpUrl& url, HttpCredentials& credentials) {
  const bool is_file = !options.token_file.empty();
  if (!is_file && (options.token.empty() || !credentials.identity.empty())) return {};
  auto token = is_file ? read_credential_file(options.token_file) : options.token;
  if (token) token = parse_bearer_token(*token);
  if (!token) return std::unexpected{token.error()};
  credentials.secrets.push_back(*token);
  if (auto only = set_request_identity(is_file ? "the token of the file" : "the token of the environment", credentials); !only)
    return only;
  return add_unique_header("Authorization", url.user.empty() ? "Bearer " + *token : basic_authorization(url.user, *token),
                           credentials);
}

AccessResult add_request_signature(const HttpAccessOptions& options, const HttpUrl& url, HttpCredentials& credentials) {
  if (options.sigv4_region.empty()) return {};
  if (auto only = set_request_identity("the SigV4 signature", credentials); !only || !options.signer) return only;
  const auto headers = options.signer->sign(url);
  if (!headers) return std::unexpected{headers.error()};
  credentials.sigv4_region = options.sigv4_region;
  for (const auto& [name, value] : *headers) {
    if (value.find_first_of("\r\n") != std::string::npos) return std::unexpected{"the AWS credentials contain a line break"};
    if (auto added = add_unique_header(name, value, credentials); !added) return added;
  }
  return {};
}

std::string remedy_for_denial(const HttpCredentials& credentials, int status, std::string_view body) {
  const std::string& option = credentials.option;
  if (body.contains("no org id")) return fmt::format("name the tenant with {}-header 'X-Scope-OrgID: TENANT'", option);
  if (!credentials.sigv4_region.empty()) {
    if (body.contains("Signature expired") || body.contains("not yet current"))
      return "the SigV4 signature has the wrong time; check this machine's clock";
    return fmt::format(
        "the SigV4 signature was rejected; check the region {}, that the AWS credentials have not expired, and that they allow "
        "aps:QueryMetrics and aps:GetLabels",
        credentials.sigv4_region);
  }
  if (body.contains("Missing Authentication Token") && option == "--prometheus")
    return "sign requests with --prometheus-sigv4 REGION";
  if (credentials.identity.empty())
    return fmt::format("give credentials with {0}-token-file, {0}-header or USER:PASSWORD@ in the URL", option);
  return credentials.identity + (status == 401 ? " was rejected; check that it is correct and has not expired"
                                               : " lacks a permission; allow it to read metrics, and check the tenant");
}

}  // namespace

std::string HttpCredentials::without_secrets(std::string text) const {
  constexpr std::string_view mask = "[hidden]";
  for (const std::string& secret : secrets) {
    for (std::size_t at = 0; (at = text.find(secret, at)) != std::string::npos; at += mask.size())
      text.replace(at, secret.size(), mask);
  }
  return text;
}

std::string HttpCredentials::describe_status(int status, std::string_view body) const {
  std::string remedy;
  if (status / 100 == 3)
    remedy = fmt::format(": redirects are not followed; use the final URL, or {}-token-file if it is a login page", option);
  if (status == 401 || status == 403) remedy = ": access is denied: " + remedy_for_denial(*this, status, body);
  if (status == 404) remedy = ": not found; check the path of the URL";
  if (status == 429) remedy = ": too many requests; try again later, or raise the server's rate limit";
  return fmt::format("HTTP {}{}", status, remedy);
}

std::expected<HttpCredentials, std::string> load_http_credentials(const HttpAccessOptions& options, std::string_view option,
                                                                  const HttpUrl& url) {
  HttpCredentials credentials{.option = std::string{option},
                              .ca_file = options.ca_file,
                              .certificate_file = options.certificate_file,
                              .key_file = options.key_file};
  const auto failure = [option](std::string_view suffix, std::string_view why) {
    return std::unexpected{fmt::format("{}{}: {}", option, suffix, why)};
  };
  for (const auto& [suffix, path] :
       {std::pair{"-ca-file", &options.ca_file}, {"-cert-file", &options.certificate_file}, {"-key-file", &options.key_file}}) {
    if (path->empty()) continue;
    if (::access(path->c_str(), R_OK) != 0)
      return failure(suffix, fmt::format("cannot read the file: {}", std::strerror(errno)));
    if (!url.tls) return failure(suffix, "the URL must start with https://");
  }
  if (!url.password.empty()) {
    credentials.identity = "the password in the URL";
    credentials.secrets.push_back(url.password);
  }
  for (std::size_t i = 0; i < options.headers.size(); ++i) {
    const std::string& text = options.headers[i];
    const AccessResult added =
        text.starts_with('@') ? add_request_header_file(text.substr(1), credentials) : add_request_header(text, credentials);
    if (!added) return failure(fmt::format("-header number {}", i + 1), added.error());
  }
  if (const auto added = add_request_signature(options, url, credentials); !added) return failure("-sigv4", added.error());
  if (const auto added = add_request_token(options, url, credentials); !added) {
    return failure(options.token_file.empty() ? ": the token's environment variable" : "-token-file", added.error());
  }
  if (!url.password.empty() || (!url.user.empty() && credentials.identity.empty())) {
    const auto added = add_unique_header("Authorization", basic_authorization(url.user, url.password), credentials);
    if (!added) return failure("", added.error());
  }
  return credentials;
}

}  // namespace squall::doctor

#include "core/protocol/sasl/oauthbearer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/json.h"

namespace squall::protocol::sasl {
namespace {

constexpr char bearer_separator = '\x01';

bool is_bearer_pair(std::string_view pair) {
  return is_attribute(pair) && std::ranges::all_of(pair, [](char letter) {
           return (letter >= ' ' && letter <= '~') || letter == '\t' || letter == '\r' || letter == '\n';
         });
}

// `pairs` is a separator, then each pair with a separator after it, then one more.
std::optional<std::string_view> bearer_token_in(std::string_view pairs) {
  if (pairs.size() < 4 || pairs.front() != bearer_separator || !pairs.ends_with("\x01\x01")) return std::nullopt;
  std::optional<std::string_view> authorization;
  for (const std::string_view pair : split_fields(pairs.substr(1, pairs.size() - 3), bearer_separator)) {
    if (!is_bearer_pair(pair)) return std::nullopt;
    if (pair.starts_with("auth=")) authorization = pair.substr(pair.find('=') + 1);
  }
  constexpr std::string_view scheme = "bearer ";
  const auto same_letter = [](char given, char lower) {
    return given == lower || (lower != ' ' && given == lower - 'a' + 'A');
  };
  if (!authorization || !std::ranges::equal(authorization->substr(0, scheme.size()), scheme, same_letter)) return std::nullopt;
  const std::string_view token =
      authorization->substr(std::min(authorization->find_first_not_of(' ', scheme.size()), authorization->size()));
  return is_bearer_token(token) ? std::optional{token} : std::nullopt;
}

std::string bearer_error(const TokenRejection& rejection) {
  if (rejection.missing_scope.empty()) return R"({"status":"invalid_token"})";
  return fmt::format(R"({{"status":"insufficient_scope", "scope":{}}})", Json{rejection.missing_scope}.dump());
}

}  // namespace

bool is_bearer_token(std::string_view text) {
  const std::size_t end = text.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/");
  return !text.empty() && end != 0 && text.find_first_not_of('=', end) == std::string_view::npos;
}

bool is_valid_extension(std::string_view name, std::string_view value) {
  return name != "auth" && !name.contains('=') && is_bearer_pair(fmt::format("{}={}", name, value));
}

std::string bearer_message(std::string_view token, const Extensions& extensions) {
  std::string message = fmt::format("n,,{0}auth=Bearer {1}{0}", bearer_separator, token);
  for (const auto& [name, value] : extensions) message += fmt::format("{}={}{}", name, value, bearer_separator);
  return message + bearer_separator;
}

ServerStep BearerServer::step(std::string_view message) {
  if (failure_) return *failure_;
  const auto gs2 = parse_gs2_header(message);
  const auto token = gs2 ? bearer_token_in(gs2->rest) : std::nullopt;
  if (!gs2 || !token) return failed_step("malformed message");
  TokenVerdict verdict = validate_(*token);
  if (!verdict) {
    failure_ = failed_step(verdict.error().reason, bearer_error(verdict.error()));
    return {.outcome = ServerStep::Outcome::challenge, .token = failure_->message, .reason = failure_->reason};
  }
  if (!gs2->authorization_id.empty() && gs2->authorization_id != verdict->user) {
    constexpr std::size_t quoted_bytes_max = 1000;  // two of them fit a protocol string
    return failed_step(
        "the authorization id is not the token's subject",
        fmt::format("Authentication failed: Client requested an authorization id ({}) that is different from "
                    "the token's principal name ({})",
                    gs2->authorization_id.substr(0, quoted_bytes_max), verdict->user.substr(0, quoted_bytes_max)));
  }
  return {.outcome = ServerStep::Outcome::success, .user = std::move(verdict->user), .expires_ms = verdict->expires_ms};
}

}  // namespace squall::protocol::sasl

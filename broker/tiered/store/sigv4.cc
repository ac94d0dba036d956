#include "broker/tiered/store/sigv4.h"

#include <fmt/format.h>

#include <chrono>

#include "core/protocol/sasl/crypto.h"

namespace squall::broker {
namespace {

std::string sigv4_hex(ByteView bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const std::uint8_t byte : bytes) text += {digits[byte / 16U], digits[byte % 16U]};
  return text;
}

std::string sigv4_encoded(std::string_view text, bool keeps_slashes) {
  std::string encoded;
  for (const char one : text) {
    const bool is_unreserved = (one >= 'a' && one <= 'z') || (one >= 'A' && one <= 'Z') || (one >= '0' && one <= '9') ||
                               std::string_view{"-._~"}.contains(one);
    if (is_unreserved || (keeps_slashes && one == '/')) {
      encoded += one;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(one));
    }
  }
  return encoded;
}

// For example 20130524T000000Z.
std::string sigv4_timestamp(WallTime now) {
  const auto days = std::chrono::floor<std::chrono::days>(now.time_since_epoch());
  const std::chrono::year_month_day date{std::chrono::sys_days{days}};
  const std::int64_t seconds = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch() - days).count();
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()), seconds / 3600, seconds / 60 % 60, seconds % 60);
}

}  // namespace

std::string s3_encoded_path(std::string_view path) { return sigv4_encoded(path, true); }

std::string s3_encoded_query(const S3Fields& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) {
    query += fmt::format("{}{}={}", query.empty() ? "" : "&", name, sigv4_encoded(value, false));
  }
  return query;
}

std::string s3_payload_hash(std::string_view payload) {
  return sigv4_hex(protocol::sasl::digest(protocol::sasl::Hash::sha_256, as_bytes(payload)));
}

void sign_s3_request(SigV4Request& request, const AwsCredentials& credentials, std::string_view region, WallTime now) {
  const std::string timestamp = sigv4_timestamp(now);
  const std::string date = timestamp.substr(0, timestamp.find('T'));
  request.headers["x-amz-date"] = timestamp;
  if (!credentials.session_token.empty()) request.headers["x-amz-security-token"] = credentials.session_token;
  std::string names;
  std::string lines;
  for (const auto& [name, value] : request.headers) {
    names.append(names.empty() ? "" : ";").append(name);
    lines += fmt::format("{}:{}\n", name, value);
  }
  const std::string canonical = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path, request.query, lines, names,
                                            request.headers.at("x-amz-content-sha256"));
  const std::string scope = fmt::format("{}/{}/{}/aws4_request", date, region, request.service);
  const std::string to_sign = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", timestamp, scope, s3_payload_hash(canonical));
  const std::string secret = "AWS4" + credentials.secret_access_key;
  ByteBuffer chained(secret.begin(), secret.end());
  for (const std::string_view step :
       std::initializer_list<std::string_view>{date, region, request.service, "aws4_request", to_sign}) {
    chained = protocol::sasl::hmac(protocol::sasl::Hash::sha_256, chained, as_bytes(step));
  }
  request.headers["authorization"] = fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                                                 credentials.access_key_id, scope, names, sigv4_hex(chained));
}

}  // namespace squall::broker

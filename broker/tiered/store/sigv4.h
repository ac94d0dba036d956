// AWS Signature Version 4 for S3, in the Authorization header.
//
// libcurl's signer is not used: Debian 12's version does not canonicalise the query, and it reads the host's clock.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "broker/tiered/store/store_settings.h"
#include "core/base/time.h"

namespace squall::broker {

// Query parameters, or headers with lower-case names and trimmed values. Names need no encoding.
using S3Fields = std::map<std::string, std::string>;

struct SigV4Request {
  std::string method{};
  std::string path{};   // from `s3_encoded_path`
  std::string query{};  // from `s3_encoded_query`
  S3Fields headers{};   // with host and x-amz-content-sha256; all are signed
  std::string_view service = "s3";
};

[[nodiscard]] std::string s3_encoded_path(std::string_view path);
[[nodiscard]] std::string s3_encoded_query(const S3Fields& parameters);
[[nodiscard]] std::string s3_payload_hash(std::string_view payload);

// Sets the headers x-amz-date, authorization and, with a session token, x-amz-security-token.
void sign_s3_request(SigV4Request& request, const AwsCredentials& credentials, std::string_view region, WallTime now);

}  // namespace squall::broker

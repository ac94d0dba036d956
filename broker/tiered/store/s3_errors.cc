#include "broker/tiered/store/s3_errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string>

#include "core/base/quote.h"

namespace squall::broker {

StoreError malformed_s3_response(std::string_view problem) {
  return {.kind = StoreErrorKind::unavailable, .message = fmt::format("the store's response is invalid: {}", problem)};
}

S3Failure classify_s3_error(const S3ErrorResponse& response, const StoreSettings& settings) {
  using Kind = StoreErrorKind;
  const std::int32_t status = response.status;
  const auto is = [&](std::initializer_list<std::string_view> codes) {
    return std::ranges::find(codes, response.code) != codes.end();
  };
  const auto failure = [&](Kind kind, std::string_view remedy, bool is_transient = false) {
    std::string text = fmt::format("HTTP {}", status);
    if (!response.code.empty()) text += fmt::format(" {}", quote(response.code));
    if (!response.message.empty()) text += fmt::format(" ({})", quote(response.message));
    if (!remedy.empty()) text += fmt::format("; {}", remedy);
    return S3Failure{.error = {.kind = kind, .message = text}, .is_transient = is_transient};
  };
  const auto check = [&](std::string_view what, std::string_view key) {
    return fmt::format("{} {}storage.s3.{}", what, settings.property_prefix, key);
  };

  if (is({"NoSuchKey"})) return failure(Kind::not_found, "the object is missing");
  if (is({"NoSuchBucket", "InvalidBucketName"}))
    return failure(Kind::no_bucket, check("create the bucket or correct", "bucket.name"));
  if (is({"NoSuchUpload"})) return failure(Kind::not_found, "the multipart upload was already completed or aborted");
  // A redirect is not followed, because that would send the records and the session token to a host that nobody configured.
  const bool is_region_right = response.bucket_region == settings.s3.region;
  const bool is_temporary = status == 302 || status == 307;
  if (is_temporary && (is_region_right || response.bucket_region.empty())) {
    return failure(Kind::unavailable, check("if the redirects continue, put their target in", "endpoint.url"), true);
  }
  if (status / 100 == 3 && is_region_right)
    return failure(Kind::no_bucket, check("put the bucket's endpoint in", "endpoint.url"));
  if (status == 301 || is_temporary || is({"AuthorizationHeaderMalformed", "IllegalLocationConstraintException"})) {
    const std::string region = response.bucket_region.empty() ? "the bucket's region" : quote(response.bucket_region);
    return failure(Kind::no_bucket, fmt::format("{} to {}", check("set", "region"), region));
  }
  if (is({"RequestTimeTooSkewed"})) return failure(Kind::denied, "correct this machine's clock");
  if (is({"InvalidObjectState"})) return failure(Kind::rejected, "restore the object from its archive storage class");
  if (is({"ExpiredToken", "InvalidToken", "TokenRefreshRequired"})) return failure(Kind::denied, "renew the session token");
  if (status == 407) return failure(Kind::denied, check("put the proxy's user and password in", "proxy.url"));
  if (status == 403 && is({"AccessDenied"}) && settings.s3.encryption.starts_with("aws:kms"))
    return failure(Kind::denied, "check the credentials and their permissions on the bucket and the KMS key");
  if (status == 401 || status == 403) return failure(Kind::denied, "check the credentials and their permissions on the bucket");
  if (status == 416) return failure(Kind::corrupt, "the object is corrupt: it ends before the requested range");
  if (status == 429 || response.code.starts_with("SlowDown") || response.code.contains("Throttl") ||
      is({"RequestLimitExceeded", "TooManyRequests"})) {
    return failure(Kind::throttled, "the store limits the request rate", true);
  }
  if (is({"BadDigest", "InvalidDigest", "XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch"}))
    return failure(Kind::corrupt, "the data changed in transit", true);
  if (is({"EntityTooSmall"})) {
    S3Failure small = failure(Kind::rejected,
                              check("later uploads use parts of at least 5242880 bytes; raise", "multipart.upload.part.size"));
    small.needs_larger_parts = true;
    return small;
  }
  if (is({"InvalidStorageClass"})) return failure(Kind::rejected, check("correct", "storage.class"));
  const bool is_about_encryption =
      response.code.starts_with("KMS") || response.message.contains("KMS") || response.message.contains("ncryption");
  if (is_about_encryption && (status == 400 || status == 501))
    return failure(Kind::rejected, check("check the KMS key and", "sse.*"));
  if (status == 501 || is({"InvalidArgument", "InvalidRequest", "NotImplemented"}))
    return failure(Kind::rejected, check("if the store lacks CRC32C checksums, use md5 for", "checksum.algorithm"));
  if (status >= 500 || status == 408 ||
      is({"InternalError", "ServiceUnavailable", "RequestTimeout", "OperationAborted", "IncompleteBody"})) {
    return failure(Kind::unavailable, "", true);
  }
  return failure(Kind::rejected, response.code.empty() ? check("this is no S3 response: check", "endpoint.url") : "");
}

}  // namespace squall::broker

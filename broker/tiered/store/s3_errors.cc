#include "broker/tiered/store/s3_errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string>

#include "base/quote.h"

namespace squall::broker {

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
  if (status == 301 || status == 307 || is({"AuthorizationHeaderMalformed", "IllegalLocationConstraintException"})) {
    const std::string region = response.bucket_region.empty() ? "the bucket's region" : quote(response.bucket_region);
    return failure(Kind::no_bucket, fmt::format("{} to {}", check("set", "region"), region));
  }
  if (is({"RequestTimeTooSkewed"})) return failure(Kind::denied, "correct this machine's clock");
  if (is({"InvalidObjectState"})) return failure(Kind::rejected, "restore the object from its archive storage class");
  if (is({"ExpiredToken", "InvalidToken", "TokenRefreshRequired"})) return failure(Kind::denied, "renew the session token");
  if (status == 401 || status == 403) return failure(Kind::denied, "check the credentials and their permissions on the bucket");
  if (status == 416) return failure(Kind::corrupt, "the object is corrupt: it ends before the requested range");
  if (status == 429 || is({"SlowDown", "Throttling", "ThrottlingException", "RequestLimitExceeded"})) {
    return failure(Kind::throttled, "the store limits the request rate", true);
  }
  if (is({"BadDigest", "XAmzContentSHA256Mismatch"})) return failure(Kind::corrupt, "the data changed in transit", true);
  if (is({"EntityTooSmall"})) return failure(Kind::rejected, check("use at least 5242880 for", "multipart.upload.part.size"));
  if (status == 501)
    return failure(Kind::rejected, check("if the store lacks CRC32C checksums, use md5 for", "checksum.algorithm"));
  if (status >= 500 || status == 408 ||
      is({"InternalError", "ServiceUnavailable", "RequestTimeout", "OperationAborted", "IncompleteBody"})) {
    return failure(Kind::unavailable, "", true);
  }
  return failure(Kind::rejected, response.code.empty() ? check("this is no S3 response: check", "endpoint.url") : "");
}

}  // namespace squall::broker

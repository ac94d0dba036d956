#include "broker/tiered/store/s3_verification.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <optional>
#include <utility>

#include "broker/tiered/store/store_io.h"
#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/reached.h"
#include "core/protocol/sasl/crypto.h"
#include "core/runtime/job.h"

namespace squall::broker {
namespace {

using S3Md5 = std::array<std::uint8_t, 16>;

constexpr std::size_t s3_read_back_bytes = std::size_t{4} << 20;

// Nothing if OpenSSL offers no MD5, as in FIPS mode. The jobs are short, because produce requests share their threads.
std::optional<S3Md5> s3_md5_of(runtime::World& world, ByteView bytes) {
  constexpr std::size_t job_bytes = std::size_t{512} << 10;
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context{EVP_MD_CTX_new(), &EVP_MD_CTX_free};
  bool is_computed = context != nullptr && EVP_DigestInit_ex(context.get(), EVP_md5(), nullptr) == 1;
  for (std::size_t at = 0; is_computed && at < bytes.size(); at += job_bytes) {
    const ByteView step = bytes.subspan(at, std::min(job_bytes, bytes.size() - at));
    const Duration estimate{static_cast<std::int64_t>(step.size()) * 2};
    is_computed = runtime::compute(world, estimate, [&](runtime::JobCosts& /*costs*/) {
      return EVP_DigestUpdate(context.get(), step.data(), step.size()) == 1;
    });
  }
  S3Md5 digest{};
  if (!is_computed || EVP_DigestFinal_ex(context.get(), digest.data(), nullptr) != 1) return std::nullopt;
  return digest;
}

// The ETag, if it can be an MD5 of the content. With KMS encryption it only looks like one.
std::optional<S3Md5> s3_md5_in_etag(const S3Response& response) {
  if (response.header(s3_encryption_header).starts_with("aws:kms")) return std::nullopt;
  std::string etag{response.header("etag")};
  std::erase(etag, '"');
  S3Md5 digest{};
  if (etag.size() != 2 * digest.size()) return std::nullopt;
  const char* digits = etag.data();
  for (std::uint8_t& byte : digest) {
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    digits += 2;
  }
  return digest;
}

// Continues `crc` over a range of the object, which must have `size` bytes in all.
StoreResult<std::uint32_t> s3_stored_crc(S3Client& client, const std::string& key, std::uint64_t at, std::size_t bytes,
                                         std::uint64_t size, std::uint32_t crc) {
  auto response = client.get_range(key, at, bytes, {});
  if (!response) {
    StoreError& error = response.error();
    if (error.kind == StoreErrorKind::not_found || error.kind == StoreErrorKind::unavailable) {
      error.kind = StoreErrorKind::unknown_outcome;
    }
    error.message.insert(0, "the read that verifies it failed: ");
    return std::unexpected(std::move(error));
  }
  const ByteView body = as_bytes(response->http.body);
  const bool has_size = response->http.status == 206 ? response->header("content-range").ends_with(fmt::format("/{}", size))
                                                     : body.size() == size;
  if (!has_size || body.size() < bytes) return std::unexpected(changed_upload_error());
  return runtime::compute(client.world(), runtime::estimated_time(runtime::Cost::checksummed_byte, bytes),
                          [&](runtime::JobCosts& /*costs*/) { return crc32c(body.first(bytes), crc); });
}

}  // namespace

StoreResult<void> confirm_s3_encryption(const StoreSettings& settings, const S3Response& response) {
  if (settings.s3.encryption.empty() || response.header(s3_encryption_header) == settings.s3.encryption) return {};
  return std::unexpected(StoreError{.kind = StoreErrorKind::rejected,
                                    .message = fmt::format("the store did not confirm the encryption, and may hold the object "
                                                           "unencrypted; enable it there, or remove {}storage.s3.sse.*",
                                                           settings.property_prefix)});
}

StoreResult<void> put_s3_part(S3Client& client, S3Request& request, S3Checksum checksum, S3Part& part) {
  SQUALL_ASSERT(request.body.size() == part.bytes, "the request carries the part");
  // The signed checksum covers the body, so the much slower SHA-256 of it is omitted.
  request.headers = {{"content-type", s3_object_type}, {"x-amz-content-sha256", "UNSIGNED-PAYLOAD"}};
  if (!request.query.contains("uploadId")) request.headers.merge(s3_new_object_headers(client.settings().s3));
  StoreResult<S3Response> response =
      std::unexpected(StoreError{.kind = StoreErrorKind::rejected, .message = "OpenSSL offers no MD5 here; use crc32c"});
  if (checksum == S3Checksum::crc32c) {
    std::array<std::uint8_t, sizeof part.crc> encoded{};
    store_be(encoded.data(), part.crc);
    request.headers[s3_crc_header] = part.sent_crc = protocol::sasl::to_base64(encoded);
    response = client.send(request);
  }
  std::optional<S3Md5> md5;
  if (!response && response.error().kind == StoreErrorKind::rejected) md5 = s3_md5_of(client.world(), as_bytes(request.body));
  if (md5) {
    part.sent_crc.clear();
    request.headers.erase(s3_crc_header);
    request.headers["content-md5"] = protocol::sasl::to_base64(*md5);
    response = client.send(request);
  }
  if (!response) return std::unexpected(std::move(response.error()));
  if (!request.query.contains("uploadId")) {
    if (auto confirmed = confirm_s3_encryption(client.settings(), *response); !confirmed) return confirmed;
  }

  part.etag = response->header("etag");
  const bool has_echo = !part.sent_crc.empty() && response->header(s3_crc_header) == part.sent_crc;
  const std::optional<S3Md5> stored_md5 = s3_md5_in_etag(*response);
  if (stored_md5 && !md5) md5 = s3_md5_of(client.world(), as_bytes(request.body));
  // The ETag comes first, because a server can repeat the CRC without computing it.
  part.is_verified = stored_md5 ? stored_md5 == md5 : has_echo;
  if (md5 && !has_echo) client.uploads().checksum = S3Checksum::md5;
  return {};
}

StoreResult<void> verify_s3_object(S3Client& client, const std::string& key, std::span<const S3Part> parts) {
  SQUALL_ASSERT(!parts.empty() && parts.front().at == 0, "the parts cover the object");
  const std::uint64_t size = parts.back().at + parts.back().bytes;
  if (std::ranges::all_of(parts, &S3Part::is_verified)) {
    if (parts.size() == 1) return {};
    // The size shows that the server has joined all parts.
    auto read = s3_stored_crc(client, key, size - 1, 1, size, 0);
    if (!read) return std::unexpected(std::move(read.error()));
    return {};
  }
  reached<"object store: an upload is verified by a download">();
  for (const S3Part& part : parts) {
    if (part.is_verified) continue;
    StoreResult<std::uint32_t> crc = 0U;
    for (std::size_t done = 0; crc && done < part.bytes; done += s3_read_back_bytes) {
      crc = s3_stored_crc(client, key, part.at + done, std::min(s3_read_back_bytes, part.bytes - done), size, *crc);
    }
    if (!crc) return std::unexpected(std::move(crc.error()));
    if (*crc != part.crc) {
      reached<"object store: an upload has changed in transit">();
      return std::unexpected(changed_upload_error());
    }
  }
  return {};
}

}  // namespace squall::broker

#include "broker/tiered/store/s3_upload.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/crc32c.h"
#include "base/reached.h"
#include "broker/tiered/store/store_io.h"
#include "protocol/sasl/crypto.h"
#include "runtime/job.h"

namespace squall::broker {
namespace {

constexpr std::uint64_t s3_parts_max = 10'000;
constexpr const char* s3_crc_header = "x-amz-checksum-crc32c";
constexpr const char* s3_object_type = "application/octet-stream";

StoreResult<std::string> s3_content_md5(runtime::World& world, ByteView bytes) {
  const Duration estimate{static_cast<std::int64_t>(bytes.size()) * 2};
  std::array<std::uint8_t, 16> digest{};
  const bool is_computed = runtime::compute(world, estimate, [&](runtime::JobCosts& /*costs*/) {
    return EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_md5(), nullptr) == 1;
  });
  if (is_computed) return protocol::sasl::to_base64(digest);
  return std::unexpected(StoreError{.kind = StoreErrorKind::rejected, .message = "OpenSSL offers no MD5 here; use crc32c"});
}

class S3Upload {
 public:
  S3Upload(S3Client& client, const std::string& key, const ObjectSource& source)
      : client_{client},
        source_{source},
        uses_crc_{client.settings().s3.checksum == S3Checksum::crc32c},
        // The signed checksum covers the body, so the much slower SHA-256 of it is omitted.
        put_{.method = "PUT",
             .key = key,
             .headers = {{"content-type", s3_object_type}, {"x-amz-content-sha256", "UNSIGNED-PAYLOAD"}},
             .body = std::exchange(client.spare_body(), {})} {}
  ~S3Upload() {
    put_.body.clear();
    if (put_.body.capacity() > client_.spare_body().capacity()) client_.spare_body() = std::move(put_.body);
  }
  S3Upload(const S3Upload&) = delete;
  S3Upload& operator=(const S3Upload&) = delete;

  // Sends a range of the source as the whole object, or as the part that the query names.
  StoreResult<S3Response> put(std::uint64_t at, std::size_t bytes) {
    // Zeroing a whole part at once would stall the logic thread.
    put_.body.resize_and_overwrite(bytes, [bytes](char* /*data*/, std::size_t /*capacity*/) { return bytes; });
    const MutableBytes body{reinterpret_cast<std::uint8_t*>(put_.body.data()), bytes};
    std::uint32_t crc = 0;
    for (std::size_t done = 0; done < bytes; done += source_chunk_bytes) {
      const MutableBytes chunk = body.subspan(done, std::min(source_chunk_bytes, bytes - done));
      auto filled = read_source_chunk(client_.world(), source_, chunk, at + done);
      if (!filled) return std::unexpected(std::move(filled.error()));
      if (uses_crc_) crc = crc32c(chunk, crc);
    }
    if (uses_crc_) {
      std::array<std::uint8_t, sizeof crc> encoded{};
      store_be(encoded.data(), crc);
      put_.headers[s3_crc_header] = protocol::sasl::to_base64(encoded);
    } else {
      auto md5 = s3_content_md5(client_.world(), body);
      if (!md5) return std::unexpected(std::move(md5.error()));
      put_.headers["content-md5"] = *std::move(md5);
    }
    return client_.send(put_);
  }

  StoreResult<void> put_multipart(std::uint64_t size, std::uint64_t part_bytes) {
    S3Request create{.method = "POST",
                     .key = put_.key,
                     .query = {{"uploads", ""}},
                     .headers = {{"content-type", s3_object_type}},
                     .result_element = "InitiateMultipartUploadResult"};
    if (uses_crc_) create.headers["x-amz-checksum-algorithm"] = "CRC32C";
    auto created = client_.send(create);
    if (!created) return std::unexpected(std::move(created.error()));
    const std::string id{created->result.value("UploadId")};
    if (id.empty())
      return std::unexpected(StoreError{.kind = StoreErrorKind::rejected, .message = "the response has no UploadId"});
    auto completed = put_parts_and_complete(id, size, part_bytes);
    if (!completed) {
      reached<"object store: a failed multipart upload is aborted">();
      S3Request abort{.method = "DELETE", .key = put_.key, .query = {{"uploadId", id}}, .retries = false};
      (void)client_.send(abort);
      // NoSuchUpload can follow a completion whose response was lost.
      if (completed.error().kind == StoreErrorKind::not_found) completed.error().kind = StoreErrorKind::unknown_outcome;
    }
    return completed;
  }

 private:
  StoreResult<void> put_parts_and_complete(const std::string& id, std::uint64_t size, std::uint64_t part_bytes) {
    std::string parts;
    for (std::uint64_t at = 0, number = 1; at < size; at += part_bytes, ++number) {
      put_.query = {{"partNumber", std::to_string(number)}, {"uploadId", id}};
      auto stored = put(at, std::min(part_bytes, size - at));
      if (!stored) return std::unexpected(std::move(stored.error()));
      parts += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag>", number, s3_xml_escaped(stored->header("etag")));
      if (uses_crc_) parts += fmt::format("<ChecksumCRC32C>{}</ChecksumCRC32C>", put_.headers[s3_crc_header]);
      parts += "</Part>";
    }
    S3Request complete{
        .method = "POST",
        .key = put_.key,
        .query = {{"uploadId", id}},
        .headers = {{"content-type", "application/xml"}},
        .body = fmt::format(
            R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{}</CompleteMultipartUpload>)", parts),
        .result_element = "CompleteMultipartUploadResult"};
    auto completed = client_.send(complete);
    if (!completed) return std::unexpected(std::move(completed.error()));
    return {};
  }

  S3Client& client_;
  const ObjectSource& source_;
  bool uses_crc_;
  S3Request put_;  // all parts share its buffer
};

}  // namespace

StoreResult<void> upload_to_s3(S3Client& client, const std::string& key, std::uint64_t size, const ObjectSource& source) {
  S3Upload upload{client, key, source};
  const std::uint64_t part_bytes = std::max<std::uint64_t>(client.settings().s3.part_bytes, size / s3_parts_max + 1);
  if (size > part_bytes) return upload.put_multipart(size, part_bytes);
  auto stored = upload.put(0, size);
  if (!stored) return std::unexpected(std::move(stored.error()));
  return {};
}

}  // namespace squall::broker

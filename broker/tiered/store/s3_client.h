// Sends one S3 request: addresses and signs it, and retries transient failures with exponential back-off and jitter.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tiered/store/aws_credentials.h"
#include "broker/tiered/store/object_store.h"
#include "broker/tiered/store/s3_errors.h"
#include "broker/tiered/store/s3_xml.h"
#include "broker/tiered/store/sigv4.h"
#include "broker/tiered/store/store_settings.h"
#include "core/base/random.h"
#include "core/runtime/http.h"
#include "core/runtime/semaphore.h"

namespace squall::broker {

inline constexpr const char* s3_crc_header = "x-amz-checksum-crc32c";
inline constexpr const char* s3_encryption_header = "x-amz-server-side-encryption";
inline constexpr const char* s3_object_type = "application/octet-stream";

// The headers of PutObject and CreateMultipartUpload. S3 rejects those for encryption on a part or a read.
[[nodiscard]] S3Fields s3_new_object_headers(const S3Settings& s3);

// Every request must be safe to repeat.
struct S3Request {
  std::string method = "GET";
  std::string key{};  // with the key prefix; empty for a request on the bucket
  S3Fields query{};
  S3Fields headers{};  // without x-amz-content-sha256, the body is hashed
  std::string body{};
  std::string_view result_element{};  // the root element of a successful response, if that is an XML document
  std::size_t object_bytes_max = 0;   // if the response is object data
  MutableBytes response_buffer{};     // see `HttpRequest`
  bool retries = true;
  bool is_long_running = false;  // the server may work in silence, so each attempt after a timeout waits twice as long
};

struct S3Response {
  runtime::HttpResponse http{};
  S3Element result{};

  // Empty if the header is absent.
  [[nodiscard]] std::string_view header(std::string_view name) const;
};

// The state that all uploads to a store share.
struct S3UploadState {
  // These start as configured, and change when the server does not support them.
  S3Checksum checksum;
  std::size_t part_bytes;
  // Each upload has the buffer of one part, and borrows from these to send more parts at once.
  runtime::Semaphore shared_buffers;
  // From earlier uploads. A new buffer would cost the logic thread a page fault for each page.
  std::vector<std::string> spare_bodies{};
};

class S3Client {
 public:
  S3Client(runtime::World& world, StoreSettings settings);
  S3Client(const S3Client&) = delete;
  S3Client& operator=(const S3Client&) = delete;

  // May wait. Borrows the body instead of copying it, and returns it to `request`. The error does not name the object.
  [[nodiscard]] StoreResult<S3Response> send(S3Request& request);
  // May wait. On success the body starts at `at`. It may be shorter or longer than `bytes`.
  [[nodiscard]] StoreResult<S3Response> get_range(const std::string& key, std::uint64_t at, std::size_t bytes,
                                                  MutableBytes buffer);

  [[nodiscard]] runtime::World& world() const { return world_; }
  [[nodiscard]] const StoreSettings& settings() const { return settings_; }
  [[nodiscard]] S3UploadState& uploads() { return uploads_; }

 private:
  std::expected<S3Response, S3Failure> attempt(S3Request& request, const AwsCredentials& credentials, Duration stall_timeout);
  [[nodiscard]] runtime::HttpRequest signed_request(const S3Request& request, const AwsCredentials& credentials) const;
  StoreResult<void> load_certificates();

  runtime::World& world_;
  StoreSettings settings_;
  AwsCredentialsProvider credentials_;
  Random random_;
  S3UploadState uploads_;
  std::string certificates_;
  Instant certificates_expire_at_{};
};

}  // namespace squall::broker

#include "broker/tiered/store/s3_upload.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "broker/tiered/store/s3_verification.h"
#include "broker/tiered/store/store_io.h"
#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/reached.h"
#include "core/runtime/task.h"

namespace squall::broker {
namespace {

constexpr std::uint64_t s3_parts_max = 10'000;

// A PUT whose body is one of the client's spare buffers.
class S3Put {
 public:
  S3Put(S3Client& client, const std::string& key) : request{.method = "PUT", .key = key}, client_{client} {
    std::vector<std::string>& spares = client.uploads().spare_bodies;
    if (spares.empty()) return;
    request.body = std::move(spares.back());
    spares.pop_back();
  }
  ~S3Put() {
    sender = {};
    request.body.clear();
    std::vector<std::string>& spares = client_.uploads().spare_bodies;
    if (spares.size() < client_.settings().s3.parallel_parts) spares.push_back(std::move(request.body));
  }
  S3Put(const S3Put&) = delete;
  S3Put& operator=(const S3Put&) = delete;

  S3Request request;
  runtime::Task<StoreResult<void>> sender;

 private:
  S3Client& client_;
};

class S3Upload {
 public:
  S3Upload(S3Client& client, const std::string& key, std::uint64_t size, const ObjectSource& source)
      : client_{client}, key_{key}, source_{source}, checksum_{client.uploads().checksum} {
    const std::uint64_t part_bytes = std::max<std::uint64_t>(client.uploads().part_bytes, size / s3_parts_max + 1);
    for (std::uint64_t at = 0; at < size || parts_.empty(); at += part_bytes) {
      parts_.push_back({.at = at, .bytes = std::min(part_bytes, size - at)});
    }
  }

  StoreResult<void> run() { return parts_.size() == 1 ? put_whole() : put_multipart(); }

 private:
  StoreResult<void> read_part(S3Part& part, std::string& into) {
    // Zeroing a whole part at once would stall the logic thread.
    into.resize_and_overwrite(part.bytes, [&](char* /*data*/, std::size_t /*capacity*/) { return part.bytes; });
    const MutableBytes body{reinterpret_cast<std::uint8_t*>(into.data()), part.bytes};
    for (std::size_t done = 0; done < part.bytes; done += source_chunk_bytes) {
      const MutableBytes chunk = body.subspan(done, std::min(source_chunk_bytes, part.bytes - done));
      if (auto filled = read_source_chunk(client_.world(), source_, chunk, part.at + done); !filled) return filled;
      part.crc = crc32c(chunk, part.crc);
    }
    return {};
  }

  StoreResult<void> put_whole() {
    S3Put put{client_, key_};
    if (auto read = read_part(parts_.front(), put.request.body); !read) return read;
    for (std::uint32_t attempts = 1;; ++attempts) {
      if (auto sent = put_s3_part(client_, put.request, client_.uploads().checksum, parts_.front()); !sent) return sent;
      auto verified = verify_s3_object(client_, key_, parts_);
      if (verified || verified.error().kind != StoreErrorKind::corrupt || attempts >= client_.settings().s3.attempts_max) {
        return verified;
      }
    }
  }

  StoreResult<void> put_multipart() {
    if (auto created = create(); !created) return created;
    if (auto sent = put_parts(); !sent) return abort(std::move(sent.error()));
    auto completed = complete();
    if (completed) return verify_s3_object(client_, key_, parts_);
    auto failure = abort(std::move(completed.error()));
    if (failure.error().kind != StoreErrorKind::unknown_outcome || !is_encryption_confirmed_) return failure;
    // Only the response may have been lost. The key may also have an older object, so all bytes are compared.
    for (S3Part& part : parts_) part.is_verified = false;
    if (!verify_s3_object(client_, key_, parts_)) return failure;
    reached<"object store: an upload was completed without a response">();
    return {};
  }

  StoreResult<void> create() {
    S3Request request{.method = "POST",
                      .key = key_,
                      .query = {{"uploads", ""}},
                      .headers = s3_new_object_headers(client_.settings().s3),
                      .result_element = "InitiateMultipartUploadResult"};
    if (checksum_ == S3Checksum::crc32c) request.headers["x-amz-checksum-algorithm"] = "CRC32C";
    auto created = client_.send(request);
    if (!created && created.error().kind == StoreErrorKind::rejected && request.headers.erase("x-amz-checksum-algorithm") > 0) {
      checksum_ = S3Checksum::md5;
      created = client_.send(request);
    }
    if (!created) return std::unexpected(std::move(created.error()));
    is_encryption_confirmed_ = confirm_s3_encryption(client_.settings(), *created).has_value();
    id_ = created->result.value("UploadId");
    if (!id_.empty()) return {};
    return std::unexpected(StoreError{.kind = StoreErrorKind::rejected, .message = "the response has no UploadId"});
  }

  // This fiber reads the parts in order, and another one sends each. A return cancels those that are in flight.
  StoreResult<void> put_parts() {
    runtime::Semaphore& shared_buffers = client_.uploads().shared_buffers;
    std::vector<runtime::SemaphoreUnits> borrowed;
    std::deque<S3Put> in_flight;
    const auto has_buffer = [&] {
      if (in_flight.size() > borrowed.size() && shared_buffers.try_acquire()) borrowed.emplace_back(shared_buffers, 1);
      return in_flight.size() <= borrowed.size();
    };
    for (std::size_t next = 0; next < parts_.size() || !in_flight.empty();) {
      if (!in_flight.empty() && (next == parts_.size() || in_flight.front().sender.done() || !has_buffer())) {
        auto sent = in_flight.front().sender.join();
        if (!sent) throw runtime::FiberCancelled{};  // the node is exiting
        if (!*sent) return *std::move(sent);
        in_flight.pop_front();
        continue;
      }
      S3Part* const part = &parts_[next++];
      S3Put* const put = &in_flight.emplace_back(client_, key_);
      SQUALL_ASSERT(in_flight.size() <= client_.settings().s3.parallel_parts, "the memory of an upload is bounded");
      put->request.query = {{"partNumber", std::to_string(next)}, {"uploadId", id_}};
      if (auto read = read_part(*part, put->request.body); !read) return read;
      put->sender = runtime::start_task(client_.world(), "s3-part",
                                        [this, put, part] { return put_s3_part(client_, put->request, checksum_, *part); });
    }
    return {};
  }

  StoreResult<void> complete() {
    std::string listed;
    for (std::size_t number = 0; const S3Part& part : parts_) {
      listed += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag>", ++number, s3_xml_escaped(part.etag));
      if (!part.sent_crc.empty()) listed += fmt::format("<ChecksumCRC32C>{}</ChecksumCRC32C>", part.sent_crc);
      listed += "</Part>";
    }
    S3Request request{
        .method = "POST",
        .key = key_,
        .query = {{"uploadId", id_}},
        .headers = {{"content-type", "application/xml"}},
        .body = fmt::format(
            R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{}</CompleteMultipartUpload>)", listed),
        .result_element = "CompleteMultipartUploadResult",
        .is_long_running = true};
    auto completed = client_.send(request);
    if (!completed) return std::unexpected(std::move(completed.error()));
    // A server may name the encryption in either response.
    return is_encryption_confirmed_ ? StoreResult<void>{} : confirm_s3_encryption(client_.settings(), *completed);
  }

  StoreResult<void> abort(StoreError cause) {
    reached<"object store: a failed multipart upload is aborted">();
    SQUALL_ASSERT(!id_.empty(), "without an upload id the request would delete the object");
    S3Request request{.method = "DELETE", .key = key_, .query = {{"uploadId", id_}}, .retries = false};
    (void)client_.send(request);
    // NoSuchUpload can follow a completion whose response was lost.
    if (cause.kind == StoreErrorKind::not_found) cause.kind = StoreErrorKind::unknown_outcome;
    return std::unexpected(std::move(cause));
  }

  S3Client& client_;
  const std::string& key_;
  const ObjectSource& source_;
  S3Checksum checksum_;  // of the multipart upload
  std::vector<S3Part> parts_;
  std::string id_;
  bool is_encryption_confirmed_ = false;  // or not wanted
};

}  // namespace

StoreResult<void> upload_to_s3(S3Client& client, const std::string& key, std::uint64_t size, const ObjectSource& source) {
  return S3Upload{client, key, size, source}.run();
}

}  // namespace squall::broker

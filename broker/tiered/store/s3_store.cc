#include "broker/tiered/store/s3_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/config_text.h"
#include "base/reached.h"
#include "broker/tiered/store/s3_upload.h"
#include "broker/tiered/store/store_io.h"
#include "runtime/world.h"

namespace squall::broker {
namespace {

StoreError malformed_s3_response(std::string_view problem) {
  return {.kind = StoreErrorKind::unavailable, .message = fmt::format("the store's response is invalid: {}", problem)};
}

}  // namespace

std::string S3Store::location() const { return fmt::format("s3://{}/{}", client_.settings().s3.bucket, full_key("")); }

std::unexpected<StoreError> S3Store::failure(std::string_view operation, const std::string& key, StoreError error) const {
  return store_failure(operation, location() + key, std::move(error));
}

StoreResult<void> S3Store::upload(const std::string& key, std::uint64_t size, const ObjectSource& source) {
  if (!is_valid_object_key(key)) return failure("upload", key, invalid_key_error());
  auto uploaded = upload_to_s3(client_, full_key(key), size, source);
  if (!uploaded) return failure("upload", key, std::move(uploaded.error()));
  return {};
}

// On success the body starts at `at`. It may be shorter or longer than `bytes`.
StoreResult<S3Response> S3Store::get_range(const std::string& key, std::uint64_t at, std::size_t bytes, MutableBytes buffer) {
  if (!is_valid_object_key(key)) return std::unexpected(invalid_key_error());
  S3Request request{.key = full_key(key),
                    .headers = {{"range", fmt::format("bytes={}-{}", at, at + bytes - 1)}},
                    .object_bytes_max = bytes,
                    .response_buffer = buffer};
  auto response = client_.send(request);
  if (!response) return response;
  const bool starts_right =
      response->http.status == 206 ? response->header("content-range").starts_with(fmt::format("bytes {}-", at)) : at == 0;
  if (!starts_right) return std::unexpected(malformed_s3_response("it is not the requested range"));
  return response;
}

StoreResult<void> S3Store::read(const std::string& key, std::uint64_t at, MutableBytes into) {
  if (into.empty()) return {};
  auto response = get_range(key, at, into.size(), into);
  if (!response) return failure("read", key, std::move(response.error()));
  if (response->http.body_bytes_in_place == into.size()) return {};
  const ByteView body = as_bytes(response->http.body);
  if (body.size() < into.size()) return failure("read", key, short_object_error(at + into.size()));
  std::ranges::copy(body.first(into.size()), into.begin());
  return {};
}

StoreResult<ByteBuffer> S3Store::get(const std::string& key, std::size_t bytes_max) {
  // One byte more than the limit shows an oversized object without a download of all of it.
  auto response = get_range(key, 0, std::min(bytes_max, std::size_t{1} << 40) + 1, {});
  // Only an empty object has no byte 0.
  if (!response && response.error().kind == StoreErrorKind::corrupt) return ByteBuffer{};
  if (!response) return failure("read", key, std::move(response.error()));
  const ByteView body = as_bytes(response->http.body);
  if (body.size() > bytes_max) return failure("read", key, large_object_error(bytes_max));
  return ByteBuffer(body.begin(), body.end());
}

StoreResult<void> S3Store::remove(const std::string& key) {
  if (!is_valid_object_key(key)) return failure("delete", key, invalid_key_error());
  S3Request request{.method = "DELETE", .key = full_key(key)};
  auto response = client_.send(request);
  if (!response && response.error().kind != StoreErrorKind::not_found)
    return failure("delete", key, std::move(response.error()));
  return {};
}

StoreResult<ObjectPage> S3Store::list(const std::string& prefix, const std::string& page) {
  const std::string full_prefix = full_key(prefix);
  S3Request request{.query = {{"list-type", "2"},
                              {"max-keys", std::to_string(client_.settings().s3.list_page_keys)},
                              {"prefix", full_prefix}},
                    .result_element = "ListBucketResult"};
  if (!page.empty()) request.query["continuation-token"] = page;
  auto response = client_.send(request);
  if (!response) return failure("list", prefix, std::move(response.error()));
  ObjectPage listed;
  for (const S3Element& entry : response->result.children) {
    if (entry.name != "Contents") continue;
    std::string_view key = entry.value("Key");
    const std::int64_t size = config_text::parse_integer(entry.value("Size")).value_or(-1);
    const auto modified_at = parse_s3_time(entry.value("LastModified"));
    if (!key.starts_with(full_prefix) || size < 0 || !modified_at) {
      return failure("list", prefix, malformed_s3_response("an entry has a bad Key, Size or LastModified"));
    }
    key.remove_prefix(client_.settings().key_prefix.size());
    // Other tools create markers for folders, whose keys end with a slash.
    if (!is_valid_object_key(key)) continue;
    listed.objects.push_back({.key = std::string{key}, .size = static_cast<std::uint64_t>(size), .modified_at = *modified_at});
  }
  if (response->result.value("IsTruncated") == "true") {
    reached<"object store: an S3 listing has another page">();
    listed.next = response->result.value("NextContinuationToken");
    if (listed.next.empty() || listed.next == page) {
      return failure("list", prefix, malformed_s3_response("it is truncated, and has no new continuation token"));
    }
  }
  return listed;
}

StoreResult<std::size_t> S3Store::abort_uploads(const std::string& prefix, WallTime started_before) {
  const std::string full_prefix = full_key(prefix);
  S3Request request{.query = {{"max-uploads", std::to_string(client_.settings().s3.list_page_keys)},
                              {"prefix", full_prefix},
                              {"uploads", ""}},
                    .result_element = "ListMultipartUploadsResult"};
  std::size_t aborted = 0;
  UploadTimes still_undated;
  while (true) {
    auto response = client_.send(request);
    if (!response) return failure("list the multipart uploads of", prefix, std::move(response.error()));
    for (const S3Element& upload : response->result.children) {
      if (upload.name != "Upload") continue;
      const std::string key{upload.value("Key")};
      const std::string id{upload.value("UploadId")};
      // Without an id the request would delete the object.
      if (id.empty() || !key.starts_with(full_prefix) || !is_valid_object_key(key)) continue;
      const auto initiated = parse_s3_time(upload.value("Initiated"));
      const WallTime started_at =
          initiated ? *initiated : undated_.try_emplace({key, id}, client_.world().wall_now()).first->second;
      if (started_at >= started_before) {
        if (!initiated) still_undated.try_emplace({key, id}, started_at);
        continue;
      }
      reached<"object store: an abandoned multipart upload is aborted">();
      S3Request abort{.method = "DELETE", .key = key, .query = {{"uploadId", id}}};
      auto result = client_.send(abort);
      // NoSuchUpload means that another broker or an earlier attempt was faster.
      if (!result && result.error().kind != StoreErrorKind::not_found) {
        return failure("abort a multipart upload of", key.substr(client_.settings().key_prefix.size()),
                       std::move(result.error()));
      }
      ++aborted;
    }
    if (response->result.value("IsTruncated") != "true") break;
    const S3Fields previous = request.query;
    request.query["key-marker"] = response->result.value("NextKeyMarker");
    request.query["upload-id-marker"] = response->result.value("NextUploadIdMarker");
    if (request.query == previous) {
      return failure("list the multipart uploads of", prefix, malformed_s3_response("it is truncated, and has no new marker"));
    }
  }
  std::erase_if(undated_, [&](const auto& entry) { return entry.first.first.starts_with(full_prefix); });
  undated_.merge(still_undated);
  return aborted;
}

}  // namespace squall::broker

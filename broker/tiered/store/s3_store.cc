#include "broker/tiered/store/s3_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/tiered/store/s3_upload.h"
#include "broker/tiered/store/store_io.h"
#include "core/base/config_text.h"
#include "core/base/reached.h"
#include "core/runtime/together.h"
#include "core/runtime/world.h"

namespace squall::broker {
namespace {

constexpr std::size_t s3_parallel_deletions = 16;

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

StoreResult<S3Response> S3Store::get_range(const std::string& key, std::uint64_t at, std::size_t bytes, MutableBytes buffer) {
  if (!is_valid_object_key(key)) return std::unexpected(invalid_key_error());
  return client_.get_range(full_key(key), at, bytes, buffer);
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

// DeleteObjects would need fewer requests, but not every server has it.
StoreResult<void> S3Store::remove_all(const std::vector<std::string>& keys) {
  StoreResult<void> result;
  std::size_t next = 0;
  std::size_t deleted = 0;
  runtime::together(client_.world(), "s3-delete", std::min(keys.size(), s3_parallel_deletions), [&] {
    while (result && next < keys.size()) {
      auto removed = remove(keys[next++]);
      if (removed) ++deleted;
      if (result) result = std::move(removed);
    }
  });
  if (result && deleted < keys.size()) throw runtime::FiberCancelled{};  // the node is exiting, and has cancelled another fiber
  return result;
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

// Returns only uploads under `full_prefix`, whatever `query` selects.
StoreResult<std::vector<S3Element>> S3Store::list_uploads(const std::string& full_prefix, S3Fields query) {
  S3Request request{.query = std::move(query), .result_element = "ListMultipartUploadsResult"};
  request.query.insert({{"max-uploads", std::to_string(client_.settings().s3.list_page_keys)}, {"uploads", ""}});
  std::vector<S3Element> uploads;
  while (true) {
    auto response = client_.send(request);
    if (!response) return std::unexpected(std::move(response.error()));
    for (const S3Element& upload : response->result.children) {
      const std::string_view key = upload.value("Key");
      // Without an id, the request that aborts the upload would delete the object.
      if (upload.name != "Upload" || upload.value("UploadId").empty()) continue;
      if (key.starts_with(full_prefix) && is_valid_object_key(key)) uploads.push_back(upload);
    }
    const std::string_view marker = response->result.value("NextKeyMarker");
    const bool is_past_prefix = !request.query.contains("prefix") && marker.substr(0, full_prefix.size()) > full_prefix;
    if (response->result.value("IsTruncated") != "true" || is_past_prefix) return uploads;
    const S3Fields previous = request.query;
    request.query["key-marker"] = marker;
    request.query["upload-id-marker"] = response->result.value("NextUploadIdMarker");
    if (request.query == previous) return std::unexpected(malformed_s3_response("it is truncated, and has no new marker"));
  }
}

StoreResult<std::size_t> S3Store::abort_uploads(const std::string& prefix, WallTime started_before) {
  const std::string full_prefix = full_key(prefix);
  auto uploads = list_uploads(full_prefix, {{"prefix", full_prefix}});
  if (uploads && !uploads->empty()) {
    if (!full_prefix.empty() && uploads->back().value("Key") != full_prefix) lists_uploads_by_prefix_ = true;
  } else if (uploads && !lists_uploads_by_prefix_) {
    // MinIO takes a prefix for a whole key, but lists all uploads without one. A policy may forbid that request.
    auto all = list_uploads(full_prefix, {{"key-marker", full_prefix}});
    if (all || (all.error().kind != StoreErrorKind::denied && all.error().kind != StoreErrorKind::rejected))
      uploads = std::move(all);
  }
  if (!uploads) return failure("list the multipart uploads of", prefix, std::move(uploads.error()));
  std::size_t aborted = 0;
  UploadTimes still_undated;
  for (const S3Element& upload : *uploads) {
    const std::string key{upload.value("Key")};
    const std::string id{upload.value("UploadId")};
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
  std::erase_if(undated_, [&](const auto& entry) { return entry.first.first.starts_with(full_prefix); });
  undated_.merge(still_undated);
  return aborted;
}

}  // namespace squall::broker

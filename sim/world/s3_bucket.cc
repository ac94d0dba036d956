#include "sim/world/s3_bucket.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <chrono>

#include "sim/world/trace.h"

namespace squall::sim {
namespace {

using runtime::HttpRequest;
using runtime::HttpResponse;

// 0 if the text does not start with a number.
std::uint64_t leading_number(std::string_view text, int base = 10) {
  std::uint64_t number = 0;
  const char* const first = std::to_address(text.begin());
  return std::from_chars(first, std::to_address(text.end()), number, base).ec == std::errc{} ? number : 0;
}

std::string percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_escape = text[at] == '%' && at + 2 < text.size();
    decoded += is_escape ? static_cast<char>(leading_number(text.substr(at + 1, 2), 16)) : text[at];
    if (is_escape) at += 2;
  }
  return decoded;
}

// Returns the text before the first `separator`, and removes both from `text`.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view head = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), head.size() + 1));
  return head;
}

std::string_view request_header(const HttpRequest& request, std::string_view name) {
  const auto found = std::ranges::find(request.headers, name, &runtime::HttpHeaders::value_type::first);
  return found == request.headers.end() ? std::string_view{} : found->second;
}

std::string query_value(const std::map<std::string, std::string, std::less<>>& query, std::string_view name) {
  const auto found = query.find(name);
  return found == query.end() ? std::string{} : found->second;
}

std::string xml_element(std::string_view name, std::string_view text) {
  std::string escaped;
  for (const char letter : text) escaped += letter == '&' ? "&amp;" : letter == '<' ? "&lt;" : std::string(1, letter);
  return fmt::format("<{0}>{1}</{0}>", name, escaped);
}

HttpResponse xml_response(std::string_view root, std::string_view content, std::int32_t status = 200) {
  return {.status = status, .body = fmt::format(R"(<?xml version="1.0" encoding="UTF-8"?><{0}>{1}</{0}>)", root, content)};
}

std::string iso_8601_text(WallTime time) {
  const auto day = std::chrono::floor<std::chrono::days>(time.time_since_epoch());
  const std::chrono::year_month_day date{std::chrono::sys_days{day}};
  const std::int64_t ms = (time.time_since_epoch() - day).count();
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), ms / 3'600'000, ms / 60'000 % 60,
                     ms / 1000 % 60, ms % 1000);
}

std::string entity_tag(std::string_view bytes) { return fmt::format("{:016x}", digest_of(bytes)); }

HttpResponse stored_response(const HttpRequest& request) {
  HttpResponse response{.status = 200, .headers = {{"etag", fmt::format("\"{}\"", entity_tag(request.body))}}};
  const std::string_view crc = request_header(request, "x-amz-checksum-crc32c");
  if (!crc.empty()) response.headers.emplace_back("x-amz-checksum-crc32c", crc);
  return response;
}

// Moves early parts to `received`: those whose predecessor is there, or all.
void join_early_parts(MultipartUpload& upload, FrameCatalog* catalog, bool joins_all) {
  for (; !upload.early.empty(); upload.early.erase(upload.early.begin())) {
    const auto& [number, body] = *upload.early.begin();
    if (!joins_all && number > 1 && !upload.parts.contains(number - 1)) return;
    auto& part = upload.parts[number];
    if (std::string tag = entity_tag(body); tag != part.entity_tag) {
      part = {upload.received.size(), body.size(), std::move(tag)};
      upload.received.append(as_bytes(body), catalog);
    }
  }
}

// Joins the parts that a CompleteMultipartUpload document lists. Empty if one of them is missing or has another ETag.
std::optional<Extents> assemble_parts(const MultipartUpload& upload, std::string_view document) {
  constexpr std::string_view start = "<Part>";
  constexpr std::string_view number_tag = "<PartNumber>";
  std::optional<Extents> bytes;
  for (std::size_t at = document.find(start); at != std::string_view::npos; at = document.find(start, at + 1)) {
    const std::string_view listed = document.substr(at, document.find("</Part>", at) - at);
    const std::size_t number_at = listed.find(number_tag);
    if (number_at == std::string_view::npos) return std::nullopt;
    const auto number = static_cast<std::int64_t>(leading_number(listed.substr(number_at + number_tag.size())));
    const auto part = upload.parts.find(number);
    if (part == upload.parts.end() || !listed.contains(part->second.entity_tag)) return std::nullopt;
    if (!bytes) bytes.emplace();
    bytes->write(upload.received.slice(part->second.at, part->second.size), bytes->size());
  }
  return bytes;
}

}  // namespace

HttpResponse s3_error_response(std::int32_t status, std::string_view code) {
  return xml_response("Error", xml_element("Code", code) + xml_element("Message", "from the simulated store"), status);
}

HttpResponse S3Bucket::handle(const HttpRequest& request, WallTime now, FrameCatalog* catalog) {
  std::string_view rest = std::string_view{request.url}.substr(std::min(request.url.size(), store_endpoint.size() + 1));
  std::string_view path = take_until(rest, '?');
  const std::string_view bucket = take_until(path, '/');
  const std::string key = percent_decoded(path);
  Query query;
  while (!rest.empty()) {
    std::string_view value = take_until(rest, '&');
    const std::string_view name = take_until(value, '=');
    query[percent_decoded(name)] = percent_decoded(value);
  }
  if (!request_header(request, "authorization").contains(fmt::format("Credential={}/", store_access_key))) {
    return s3_error_response(403, "InvalidAccessKeyId");
  }
  if (bucket != store_bucket) return s3_error_response(404, "NoSuchBucket");
  const std::string& method = request.method;
  if (key.empty()) {
    if (method != "GET") return s3_error_response(405, "MethodNotAllowed");
    return query.contains("uploads") ? list_uploads(query) : list_objects(query);
  }
  if (query.contains("uploadId")) return continue_upload(request, key, query, now, catalog);
  if (method == "GET") return get_object(key, request_header(request, "range"));
  if (method == "POST" && query.contains("uploads")) {
    const std::string id = fmt::format("upload-{:08}", ++uploads_started_);
    uploads_[{key, id}].initiated_at = now;
    return xml_response("InitiateMultipartUploadResult", xml_element("UploadId", id));
  }
  if (method == "PUT") {
    counts_.bytes_written += request.body.size();
    Extents bytes;
    bytes.append(as_bytes(request.body), catalog);
    store(key, std::move(bytes), now);
    return stored_response(request);
  }
  if (method != "DELETE") return s3_error_response(405, "MethodNotAllowed");
  if (objects_.contains(key)) ++counts_.objects_deleted;
  erase(key);
  return {.status = 204};
}

HttpResponse S3Bucket::get_object(const std::string& key, std::string_view range) {
  const auto found = objects_.find(key);
  if (found == objects_.end()) return s3_error_response(404, "NoSuchKey");
  const StoredObject& object = found->second;
  if (object.is_hidden()) {
    if (on_damaged_read) on_damaged_read(object.damage);
    return s3_error_response(404, "NoSuchKey");
  }
  HttpResponse response{.status = 200};
  std::size_t first = 0;
  std::size_t end = object.bytes.size();
  if (take_until(range, '=') == "bytes") {
    first = leading_number(take_until(range, '-'));
    if (!range.empty()) end = std::min<std::size_t>(end, leading_number(range) + 1);
    if (first >= end) return s3_error_response(416, "InvalidRange");
    response.status = 206;
    response.headers.emplace_back("content-range", fmt::format("bytes {}-{}/{}", first, end - 1, object.bytes.size()));
  }
  response.body.resize(end - first);
  object.bytes.read({reinterpret_cast<std::uint8_t*>(response.body.data()), end - first}, first);
  if (object.damage != 0 && object.flipped_at && *object.flipped_at >= first && *object.flipped_at < end) {
    char& byte = response.body[*object.flipped_at - first];
    byte = static_cast<char>(static_cast<unsigned char>(byte) ^ (1U << (*object.flipped_at % 7)));
    if (on_damaged_read) on_damaged_read(object.damage);
  }
  counts_.bytes_read += response.body.size();
  return response;
}

HttpResponse S3Bucket::continue_upload(const HttpRequest& request, const std::string& key, const Query& query, WallTime now,
                                       FrameCatalog* catalog) {
  const auto upload = uploads_.find({key, query_value(query, "uploadId")});
  if (upload == uploads_.end()) return s3_error_response(404, "NoSuchUpload");
  if (request.method == "PUT") {
    counts_.bytes_written += request.body.size();
    upload->second.early[static_cast<std::int64_t>(leading_number(query_value(query, "partNumber")))] = request.body;
    join_early_parts(upload->second, catalog, false);
    return stored_response(request);
  }
  if (request.method == "DELETE") {
    uploads_.erase(upload);
    return {.status = 204};
  }
  if (request.method != "POST") return s3_error_response(405, "MethodNotAllowed");
  join_early_parts(upload->second, catalog, true);
  std::optional<Extents> bytes = assemble_parts(upload->second, request.body);
  if (!bytes) return s3_error_response(400, "InvalidPart");
  // S3 dates such an object from the start of its upload.
  store(key, *std::move(bytes), std::min(now, upload->second.initiated_at));
  uploads_.erase(upload);
  return xml_response("CompleteMultipartUploadResult", xml_element("Key", key));
}

std::size_t S3Bucket::page_limit(std::string_view requested) const {
  const std::size_t count = leading_number(requested);
  return count == 0 ? page_size_ : std::min(count, page_size_);
}

HttpResponse S3Bucket::list_objects(const Query& query) const {
  const std::string prefix = query_value(query, "prefix");
  const std::string token = query_value(query, "continuation-token");
  const auto matches = [&](const auto& entry) { return entry != objects_.end() && entry->first.starts_with(prefix); };
  auto next = token.empty() ? objects_.lower_bound(prefix) : objects_.upper_bound(token);
  std::string content;
  std::string last;
  for (std::size_t left = page_limit(query_value(query, "max-keys")); left > 0 && matches(next); --left, ++next) {
    const auto& [key, object] = *next;
    last = key;
    if (object.is_hidden()) continue;
    content += fmt::format("<Contents>{}<Size>{}</Size><LastModified>{}</LastModified></Contents>", xml_element("Key", key),
                           object.bytes.size(), iso_8601_text(object.modified_at));
  }
  content += xml_element("IsTruncated", matches(next) ? "true" : "false");
  if (matches(next)) content += xml_element("NextContinuationToken", last);
  return xml_response("ListBucketResult", content);
}

HttpResponse S3Bucket::list_uploads(const Query& query) const {
  const std::string prefix = query_value(query, "prefix");
  Uploads::key_type last{query_value(query, "key-marker"), query_value(query, "upload-id-marker")};
  const auto matches = [&](const auto& entry) { return entry != uploads_.end() && entry->first.first.starts_with(prefix); };
  auto next = last.first.empty() ? uploads_.lower_bound({prefix, ""}) : uploads_.upper_bound(last);
  std::string content;
  for (std::size_t left = page_limit(query_value(query, "max-uploads")); left > 0 && matches(next); --left, ++next) {
    last = next->first;
    content += fmt::format("<Upload>{}<UploadId>{}</UploadId><Initiated>{}</Initiated></Upload>",
                           xml_element("Key", last.first), last.second, iso_8601_text(next->second.initiated_at));
  }
  content += xml_element("IsTruncated", matches(next) ? "true" : "false");
  if (matches(next)) content += xml_element("NextKeyMarker", last.first) + xml_element("NextUploadIdMarker", last.second);
  return xml_response("ListMultipartUploadsResult", content);
}

void S3Bucket::store(const std::string& key, Extents bytes, WallTime now) {
  const auto found = objects_.find(key);
  if (found != objects_.end() && found->second.bytes.size() == bytes.size() &&
      bytes.common_prefix(found->second.bytes) == bytes.size()) {
    found->second.modified_at = now;
    return;
  }
  erase(key);
  counts_.bytes_stored += bytes.size();
  counts_.bytes_stored_max = std::max(counts_.bytes_stored_max, counts_.bytes_stored);
  objects_[key] = {.bytes = std::move(bytes), .modified_at = now};
}

void S3Bucket::erase(const std::string& key) {
  const auto found = objects_.find(key);
  if (found == objects_.end()) return;
  if (on_remove) on_remove(key);
  counts_.bytes_stored -= found->second.bytes.size();
  objects_.erase(found);
}

}  // namespace squall::sim

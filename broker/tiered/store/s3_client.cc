#include "broker/tiered/store/s3_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/tiered/store/s3_files.h"
#include "broker/tiered/store/store_io.h"
#include "core/base/reached.h"
#include "core/runtime/job.h"
#include "core/runtime/world.h"

namespace squall::broker {
namespace {

constexpr Duration s3_backoff_max = std::chrono::seconds{20};
// A server can send white space forever. Object data has a known size, so its transfer needs no such limit.
constexpr Duration s3_document_time_max = std::chrono::hours{1};
// A page of 1000 keys of 1024 bytes fits. For object data it is the room for headers and error documents.
constexpr std::size_t s3_document_bytes_max = std::size_t{4} << 20;

std::optional<S3Element> parse_s3_body(runtime::World& world, std::string_view body) {
  if (body.empty()) return std::nullopt;
  const Duration estimate{static_cast<std::int64_t>(body.size()) * 20};
  return runtime::compute(world, estimate, [&](runtime::JobCosts& /*costs*/) { return parse_s3_xml(body); });
}

// A server may repeat parts of the request in its error.
std::string_view without_aws_secrets(std::string_view text, const AwsCredentials& credentials) {
  const auto has = [&](const std::string& secret) { return !secret.empty() && text.contains(secret); };
  return has(credentials.secret_access_key) || has(credentials.session_token) ? "[hidden]" : text;
}

}  // namespace

S3Fields s3_new_object_headers(const S3Settings& s3) {
  S3Fields headers{{"content-type", s3_object_type},
                   {s3_encryption_header, s3.encryption},
                   {"x-amz-server-side-encryption-aws-kms-key-id", s3.kms_key},
                   {"x-amz-server-side-encryption-bucket-key-enabled", s3.bucket_key_enabled},
                   {"x-amz-storage-class", s3.storage_class}};
  std::erase_if(headers, [](const auto& header) { return header.second.empty(); });
  return headers;
}

std::string_view S3Response::header(std::string_view name) const {
  const auto found = std::ranges::find(http.headers, name, &runtime::HttpHeaders::value_type::first);
  return found == http.headers.end() ? std::string_view{} : found->second;
}

S3Client::S3Client(runtime::World& world, StoreSettings settings)
    : world_{world},
      settings_{std::move(settings)},
      credentials_{world, settings_},
      random_{world.fork_random("s3-retry")},
      uploads_{.checksum = settings_.s3.checksum,
               .part_bytes = settings_.s3.part_bytes,
               .shared_buffers = runtime::Semaphore{world, settings_.s3.parallel_parts - 1}} {}

StoreResult<S3Response> S3Client::send(S3Request& request) {
  if (auto loaded = load_certificates(); !loaded) return std::unexpected(std::move(loaded.error()));
  const std::uint32_t attempts_max = request.retries ? settings_.s3.attempts_max : 1;
  Duration backoff = std::min(settings_.s3.retry_backoff, s3_backoff_max);
  Duration stall_timeout = settings_.s3.attempt_timeout;
  for (std::uint32_t attempts = 1;; ++attempts) {
    auto credentials = credentials_.get();
    if (!credentials) return std::unexpected(std::move(credentials.error()));
    const Instant started_at = world_.now();
    auto response = attempt(request, *credentials, stall_timeout);
    if (response) return *std::move(response);
    if (request.is_long_running && world_.now() - started_at >= stall_timeout) {
      stall_timeout = std::min(stall_timeout * 2, s3_document_time_max);
    }
    if (response.error().needs_larger_parts) uploads_.part_bytes = std::max(uploads_.part_bytes, s3_part_bytes_min);
    StoreError& error = response.error().error;
    bool can_succeed = response.error().is_transient;
    if (error.kind == StoreErrorKind::denied) {
      credentials_.renew(*credentials);
      const auto renewed = credentials_.get();
      can_succeed = renewed && *renewed != *credentials;
      if (const std::string why = credentials_.refresh_failure(); !why.empty()) error.message += "; the refresh failed: " + why;
    }
    if (!can_succeed || attempts >= attempts_max) {
      if (error.kind == StoreErrorKind::unavailable && request.method != "GET") error.kind = StoreErrorKind::unknown_outcome;
      if (attempts > 1) error.message += fmt::format(" ({} attempts)", attempts);
      return std::unexpected(std::move(error));
    }
    reached<"object store: an S3 request is retried">();
    const Duration pause = random_.between(backoff / 2, backoff);
    world_.sleep_until(world_.now() + pause);
    backoff = std::min(backoff * 2, s3_backoff_max);
  }
}

StoreResult<S3Response> S3Client::get_range(const std::string& key, std::uint64_t at, std::size_t bytes, MutableBytes buffer) {
  S3Request request{.key = key,
                    .headers = {{"range", fmt::format("bytes={}-{}", at, at + bytes - 1)}},
                    .object_bytes_max = bytes,
                    .response_buffer = buffer};
  auto response = send(request);
  if (!response) return response;
  const bool starts_right =
      response->http.status == 206 ? response->header("content-range").starts_with(fmt::format("bytes {}-", at)) : at == 0;
  if (!starts_right) return std::unexpected(malformed_s3_response("it is not the requested range"));
  return response;
}

std::expected<S3Response, S3Failure> S3Client::attempt(S3Request& request, const AwsCredentials& credentials,
                                                       Duration stall_timeout) {
  const auto transient = [](std::string message) {
    return std::unexpected(
        S3Failure{.error = {.kind = StoreErrorKind::unavailable, .message = std::move(message)}, .is_transient = true});
  };
  runtime::HttpRequest http = signed_request(request, credentials);
  http.stall_timeout = stall_timeout;
  http.body = std::move(request.body);
  auto received = world_.http(http);
  request.body = std::move(http.body);
  if (!received) {
    const bool is_about_trust = received.error().contains("certificate") || received.error().contains("CA cert");
    return transient(fmt::format("no response from {}: {}; check {}storage.s3.{}", settings_.s3.endpoint, received.error(),
                                 settings_.property_prefix, is_about_trust ? "ca.file" : "endpoint.url and the network"));
  }
  S3Response response{.http = *std::move(received)};
  const bool is_2xx = response.http.status / 100 == 2;
  if (is_2xx && request.object_bytes_max > 0) return response;
  response.result = parse_s3_body(world_, response.http.body).value_or(S3Element{});
  if (!is_2xx || response.result.name == "Error") {
    return std::unexpected(classify_s3_error({.status = response.http.status,
                                              .code = without_aws_secrets(response.result.value("Code"), credentials),
                                              .message = without_aws_secrets(response.result.value("Message"), credentials),
                                              .bucket_region = response.header("x-amz-bucket-region")},
                                             settings_));
  }
  // Local data is deleted after an upload, so another kind of server must not pass for S3 by answering 200.
  const bool lacks_etag = request.method == "PUT" && response.header("etag").empty();
  if (lacks_etag || (!request.result_element.empty() && response.result.name != request.result_element)) {
    return transient(fmt::format("the response has no {}; check that {}storage.s3.endpoint.url is an S3 endpoint",
                                 lacks_etag ? "ETag" : request.result_element, settings_.property_prefix));
  }
  const auto sent_crc = request.headers.find(s3_crc_header);
  const std::string_view stored_crc = response.header(s3_crc_header);
  if (sent_crc != request.headers.end() && !stored_crc.empty() && stored_crc != sent_crc->second) {
    return std::unexpected(S3Failure{.error = changed_upload_error(), .is_transient = true});
  }
  return response;
}

runtime::HttpRequest S3Client::signed_request(const S3Request& request, const AwsCredentials& credentials) const {
  const S3Settings& s3 = settings_.s3;
  const std::size_t host_at = s3.endpoint.find("://") + 3;
  const std::string host = (s3.path_style ? "" : s3.bucket + ".") + s3.endpoint.substr(host_at);
  std::string path = s3.path_style ? "/" + s3.bucket : "";
  if (!request.key.empty() || path.empty()) path += "/" + request.key;
  SigV4Request to_sign{.method = request.method,
                       .path = s3_encoded_path(path),
                       .query = s3_encoded_query(request.query),
                       .headers = request.headers};
  to_sign.headers["host"] = host;
  if (!to_sign.headers.contains("x-amz-content-sha256"))
    to_sign.headers["x-amz-content-sha256"] = s3_payload_hash(request.body);
  sign_s3_request(to_sign, credentials, s3.region, world_.wall_now());
  return {.method = request.method,
          .url = fmt::format("{}{}{}{}{}", s3.endpoint.substr(0, host_at), host, to_sign.path, to_sign.query.empty() ? "" : "?",
                             to_sign.query),
          .headers = {to_sign.headers.begin(), to_sign.headers.end()},
          .connect_timeout = s3.connect_timeout,
          .timeout = request.method == "PUT" || request.object_bytes_max > 0 ? Duration::max() : s3_document_time_max,
          .response_bytes_max = request.object_bytes_max + s3_document_bytes_max,
          .trusted_certificates = certificates_,
          .response_buffer = request.response_buffer,
          .proxy = s3.proxy};
}

// Like the credentials, the file is read once a minute, and a failure keeps its earlier content.
StoreResult<void> S3Client::load_certificates() {
  if (!certificates_.empty() && world_.now() < certificates_expire_at_) return {};
  const auto text = read_s3_ca_file(world_, settings_, settings_.s3.endpoint);
  if (text) certificates_ = *text;
  certificates_expire_at_ = world_.now() + std::chrono::minutes{1};
  if (text || !certificates_.empty()) return {};
  return std::unexpected(text.error());
}

}  // namespace squall::broker

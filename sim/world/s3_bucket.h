// One S3 bucket: its objects and multipart uploads, and the response to each request. It is strongly consistent, like S3.
// Signatures are not verified, and upload checksums are only repeated; the tests against real S3 servers cover those.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/time.h"
#include "core/runtime/http.h"
#include "sim/world/extents.h"
#include "sim/world/ledger.h"

namespace squall::sim {

inline constexpr std::string_view store_endpoint = "http://s3.sim";
inline constexpr std::string_view store_bucket = "squall";
inline constexpr std::string_view store_access_key = "simulated";

struct StoredObject {
  Extents bytes{};
  WallTime modified_at{};
  // While `damage` is not 0, clients find the object missing, or find one bit of the byte at `flipped_at` flipped.
  FaultId damage = 0;
  std::optional<std::size_t> flipped_at{};

  [[nodiscard]] bool is_hidden() const { return damage != 0 && !flipped_at; }
};

struct MultipartUpload {
  struct Part {
    std::uint64_t at = 0;  // in `received`
    std::uint64_t size = 0;
    std::string entity_tag{};
  };
  WallTime initiated_at{};
  Extents received{};  // joined in the order of their numbers, because a frame may span parts
  std::map<std::int64_t, Part> parts{};
  std::map<std::int64_t, std::string> early{};  // parts that have overtaken another one, and are not in `received` yet
};

// Only requests that the bucket applied are counted.
struct BucketCounts {
  std::uint64_t bytes_written = 0;
  std::uint64_t bytes_read = 0;
  std::uint64_t objects_deleted = 0;
  std::uint64_t bytes_stored = 0;  // in objects
  std::uint64_t bytes_stored_max = 0;
};

// A response with S3's XML error document.
[[nodiscard]] runtime::HttpResponse s3_error_response(std::int32_t status, std::string_view code);

class S3Bucket {
 public:
  using Objects = std::map<std::string, StoredObject, std::less<>>;
  using Uploads = std::map<std::pair<std::string, std::string>, MultipartUpload>;  // by key and upload id

  // A listing returns at most `page_size` entries, whatever the request asks for.
  explicit S3Bucket(std::size_t page_size) : page_size_{page_size} {}

  [[nodiscard]] runtime::HttpResponse handle(const runtime::HttpRequest& request, WallTime now,
                                             FrameCatalog* catalog = nullptr);

  [[nodiscard]] Objects& objects() { return objects_; }
  [[nodiscard]] const Objects& objects() const { return objects_; }
  [[nodiscard]] const Uploads& uploads() const { return uploads_; }
  [[nodiscard]] const BucketCounts& counts() const { return counts_; }

  // Called before an object is deleted, or replaced with other bytes.
  std::function<void(const std::string& key)> on_remove{};
  // Called when a read meets damage.
  std::function<void(FaultId)> on_damaged_read{};

 private:
  using Query = std::map<std::string, std::string, std::less<>>;

  [[nodiscard]] runtime::HttpResponse get_object(const std::string& key, std::string_view range);
  [[nodiscard]] runtime::HttpResponse continue_upload(const runtime::HttpRequest& request, const std::string& key,
                                                      const Query& query, WallTime now, FrameCatalog* catalog);
  [[nodiscard]] runtime::HttpResponse list_objects(const Query& query) const;
  [[nodiscard]] runtime::HttpResponse list_uploads(const Query& query) const;
  [[nodiscard]] std::size_t page_limit(std::string_view requested) const;
  void store(const std::string& key, Extents bytes, WallTime now);
  void erase(const std::string& key);

  std::size_t page_size_;
  Objects objects_;
  Uploads uploads_;
  std::uint64_t uploads_started_ = 0;
  BucketCounts counts_;
};

}  // namespace squall::sim

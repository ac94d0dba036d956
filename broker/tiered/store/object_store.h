// A flat namespace of immutable objects that all brokers of a cluster share (docs/reference/object-stores.md).
//
// Any number of fibers may call a store at once. Every call may wait, retries transient failures itself, and can be cancelled.
// A key is a relative path: segments of letters, digits and `._-+=`, separated by `/`, none of which starts with `.`.
// No key may be a directory of another one (`a` and `a/b`). The configured key prefix is invisible to callers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::runtime {
class World;
}

namespace squall::broker {

struct StoreSettings;  // store_settings.h

enum class StoreErrorKind : std::uint8_t {
  not_found,        // the object does not exist
  denied,           // credentials are missing or wrong, or lack a permission
  no_bucket,        // the bucket or root directory does not exist, or is in another region
  throttled,        // the store still asked to slow down after the last retry
  unavailable,      // a read got no usable response
  unknown_outcome,  // a write or delete may have taken effect, or may still do so later
  corrupt,          // the object is shorter than the range, or larger than the limit, or a checksum did not match
  rejected,         // the store does not accept this request; a setting has to change
  source_failed,    // the `ObjectSource` of an upload failed
};

[[nodiscard]] std::string_view to_string(StoreErrorKind kind);

struct StoreError {
  StoreErrorKind kind = StoreErrorKind::unavailable;
  std::string message{};  // one line with the operation, the object, the cause and the remedy; never a secret
};

template <class T>
using StoreResult = std::expected<T, StoreError>;

struct ObjectInfo {
  std::string key{};
  std::uint64_t size = 0;
  WallTime modified_at{};  // by the store's clock
};

struct ObjectPage {
  std::vector<ObjectInfo> objects{};  // in byte order of their keys; can be empty although more pages follow
  std::string next{};                 // the `page` argument for the next call; empty after the last page
};

// Fills `into` with the object's bytes from position `at`, or says why it cannot. It is called in order, exactly once for each
// byte, with at most `source_chunk_bytes` at a time. It may wait, so it can apply a quota and compute checksums.
using ObjectSource = std::function<std::expected<void, std::string>(MutableBytes into, std::uint64_t at)>;
inline constexpr std::size_t source_chunk_bytes = std::size_t{64} << 10;  // small, because requests wait for a chunk

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates or replaces an object atomically. On success it is durable, visible to reads and listings, and verified to have the
  // source's bytes. After an error or a cancellation the object may exist, also with wrong bytes.
  virtual StoreResult<void> upload(const std::string& key, std::uint64_t size, const ObjectSource& source) = 0;
  // The same for an object in memory.
  StoreResult<void> put(const std::string& key, ByteView bytes);

  // Fills all of `into` from position `at`. `corrupt` if the object ends earlier. The content is not verified.
  virtual StoreResult<void> read(const std::string& key, std::uint64_t at, MutableBytes into) = 0;
  // Reads a whole small object. `corrupt` if it has more than `bytes_max` bytes.
  virtual StoreResult<ByteBuffer> get(const std::string& key, std::size_t bytes_max) = 0;

  // Succeeds if the object does not exist.
  virtual StoreResult<void> remove(const std::string& key) = 0;
  // Deletes the objects in any order, several at a time if the store can. After an error, any of them may remain.
  virtual StoreResult<void> remove_all(const std::vector<std::string>& keys);

  // Lists the objects whose keys start with `prefix`. `page` is empty for the first page. Objects may be deleted between pages.
  virtual StoreResult<ObjectPage> list(const std::string& prefix, const std::string& page) = 0;

  // Discards the partial data of uploads under `prefix` that started before `started_before`, and returns their number.
  // A crash leaves such data, and `list` does not show it. A running upload that is discarded fails.
  virtual StoreResult<std::size_t> abort_uploads(const std::string& prefix, WallTime started_before) = 0;

  // For messages: `s3://bucket/prefix` or a directory.
  [[nodiscard]] virtual std::string location() const = 0;
};

// Does no I/O: a wrong endpoint, bucket or credential shows as the error of each call. `world` must outlive the store.
[[nodiscard]] std::unique_ptr<ObjectStore> create_object_store(runtime::World& world, const StoreSettings& settings);

}  // namespace squall::broker

#include "broker/tiered/store/store_io.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/text.h"
#include "core/runtime/world.h"

namespace squall::broker {

bool is_valid_object_key(std::string_view key) {
  return !key.empty() && !key.starts_with('/') && !key.starts_with('.') && !key.ends_with('/') && !key.contains("//") &&
         !key.contains("/.") && !key.contains('\0');
}

std::unexpected<StoreError> store_failure(std::string_view operation, std::string_view object, StoreError error) {
  error.message = printable(fmt::format("cannot {} {}: {}", operation, object, error.message));
  return std::unexpected(std::move(error));
}

StoreError invalid_key_error() {
  return {.kind = StoreErrorKind::rejected, .message = "a segment of the key is empty or starts with a dot"};
}

StoreError changed_upload_error() {
  return {.kind = StoreErrorKind::corrupt,
          .message = "the stored bytes differ from those that were sent; check the store and the network"};
}

StoreError short_object_error(std::uint64_t needed_bytes) {
  return {.kind = StoreErrorKind::corrupt,
          .message = fmt::format("the object is corrupt: it has fewer than {} bytes", needed_bytes)};
}

StoreError large_object_error(std::size_t bytes_max) {
  return {.kind = StoreErrorKind::corrupt,
          .message = fmt::format("the object is corrupt: it has more than {} bytes", bytes_max)};
}

StoreResult<void> read_source_chunk(runtime::World& world, const ObjectSource& source, MutableBytes into, std::uint64_t at) {
  if (at > 0) world.sleep_until(world.now() + upload_step_pause);
  auto filled = source(into, at);
  if (!filled) return std::unexpected(StoreError{.kind = StoreErrorKind::source_failed, .message = std::move(filled.error())});
  return {};
}

std::expected<std::string, std::string> read_store_setting_file(runtime::World& world, const std::string& path) {
  constexpr std::uint64_t bytes_max = std::uint64_t{4} << 20;
  const auto file = world.open(path, runtime::OpenMode::read);
  if (!file) return std::unexpected(std::string{runtime::to_string(file.error())});
  const auto size = (*file)->size();
  if (!size) return std::unexpected(std::string{runtime::to_string(size.error())});
  if (*size > bytes_max) return std::unexpected("it is larger than 4 MiB");
  ByteBuffer bytes(*size);
  const auto count = runtime::pread_full(**file, bytes, 0);
  if (!count) return std::unexpected(std::string{runtime::to_string(count.error())});
  return std::string{as_text(bytes).substr(0, *count)};
}

}  // namespace squall::broker

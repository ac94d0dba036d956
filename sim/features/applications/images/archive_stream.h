// Reads tar archives and compressed streams with libarchive.
#pragma once

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

struct archive;
struct archive_entry;

namespace squall::images {

// A bad image, or a failed file operation. It does not leave the functions of saved_image.h and image_cache.h.
class ImageError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Returns the next bytes, which are valid until the next call, or none at the end.
using ByteSource = std::function<std::string_view()>;

// All methods throw ImageError.
class ArchiveStream {
 public:
  enum class Format : bool {
    tar,
    raw,  // one entry with the decompressed bytes
  };

  // Both accept gzip, zstd and no compression.
  ArchiveStream(Format format, const std::string& path);
  ArchiveStream(Format format, ByteSource source);
  ArchiveStream(const ArchiveStream&) = delete;
  ArchiveStream& operator=(const ArchiveStream&) = delete;
  ~ArchiveStream() = default;

  // Null at the end. The entry is valid until the next call.
  [[nodiscard]] archive_entry* next_entry();
  // The content of the current entry, as a `ByteSource` returns it.
  [[nodiscard]] std::string_view read();

 private:
  explicit ArchiveStream(Format format);
  [[noreturn]] void fail() const;

  ByteSource source_;
  std::string source_error_;
  std::vector<char> block_;
  std::unique_ptr<archive, int (*)(archive*)> archive_;
};

// The SHA-256 of a stream.
class StreamDigest {
 public:
  StreamDigest();
  void add(std::string_view bytes);
  // Returns 64 hexadecimal digits. Call it once.
  [[nodiscard]] std::string finish();

 private:
  std::shared_ptr<void> context_;
};

}  // namespace squall::images

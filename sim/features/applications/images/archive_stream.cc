#include "sim/features/applications/images/archive_stream.h"

#include <archive.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>

#include <array>
#include <new>
#include <utility>

namespace squall::images {
namespace {

constexpr std::size_t archive_block_bytes = std::size_t{64} << 10U;

}  // namespace

ArchiveStream::ArchiveStream(Format format) : block_(archive_block_bytes), archive_{archive_read_new(), archive_read_free} {
  if (archive_ == nullptr) throw std::bad_alloc{};
  archive_read_support_filter_gzip(archive_.get());
  archive_read_support_filter_zstd(archive_.get());
  (format == Format::tar ? archive_read_support_format_tar : archive_read_support_format_raw)(archive_.get());
}

ArchiveStream::ArchiveStream(Format format, const std::string& path) : ArchiveStream{format} {
  if (archive_read_open_filename(archive_.get(), path.c_str(), archive_block_bytes) != ARCHIVE_OK) fail();
}

ArchiveStream::ArchiveStream(Format format, ByteSource source) : ArchiveStream{format} {
  source_ = std::move(source);
  // An exception must not pass through libarchive.
  const auto read_source = [](archive* /*reader*/, void* data, const void** bytes) -> la_ssize_t {
    auto& stream = *static_cast<ArchiveStream*>(data);
    try {
      const std::string_view block = stream.source_();
      *bytes = block.data();
      return std::ssize(block);
    } catch (const ImageError& error) {
      stream.source_error_ = error.what();
      return ARCHIVE_FATAL;
    }
  };
  if (archive_read_open(archive_.get(), this, nullptr, read_source, nullptr) != ARCHIVE_OK) fail();
}

void ArchiveStream::fail() const {
  if (!source_error_.empty()) throw ImageError{source_error_};
  const char* const reason = archive_error_string(archive_.get());
  throw ImageError{fmt::format("it cannot be read ({}); save the image again", reason != nullptr ? reason : "corrupt data")};
}

archive_entry* ArchiveStream::next_entry() {
  archive_entry* entry = nullptr;
  const int status = archive_read_next_header(archive_.get(), &entry);
  if (status == ARCHIVE_EOF) return nullptr;
  // A name that is not ASCII gives a warning, and keeps its bytes.
  if (status != ARCHIVE_OK && status != ARCHIVE_WARN) fail();
  return entry;
}

std::string_view ArchiveStream::read() {
  const la_ssize_t count = archive_read_data(archive_.get(), block_.data(), block_.size());
  if (count < 0) fail();
  return {block_.data(), static_cast<std::size_t>(count)};
}

StreamDigest::StreamDigest() : context_{EVP_MD_CTX_new(), EVP_MD_CTX_free} {
  if (context_ == nullptr || EVP_DigestInit_ex(static_cast<EVP_MD_CTX*>(context_.get()), EVP_sha256(), nullptr) != 1)
    throw ImageError{"OpenSSL has no SHA-256; check its configuration"};
}

void StreamDigest::add(std::string_view bytes) {
  EVP_DigestUpdate(static_cast<EVP_MD_CTX*>(context_.get()), bytes.data(), bytes.size());
}

std::string StreamDigest::finish() {
  std::array<unsigned char, 32> digest{};
  EVP_DigestFinal_ex(static_cast<EVP_MD_CTX*>(context_.get()), digest.data(), nullptr);
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

}  // namespace squall::images

// Proves that S3 has the bytes that were sent. A status of 200 does not, because some servers ignore checksum headers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "broker/tiered/store/s3_client.h"

namespace squall::broker {

// A range of an object that one PUT carries.
struct S3Part {
  std::uint64_t at = 0;
  std::size_t bytes = 0;
  std::uint32_t crc = 0;
  // The results of `put_s3_part`:
  std::string etag{};
  std::string sent_crc{};    // in base64; empty if the request had an MD5 instead
  bool is_verified = false;  // by the response
};

// May wait. Sends `request`, whose body is the part, with a checksum. If the server rejects CRC32C, it tries MD5.
[[nodiscard]] StoreResult<void> put_s3_part(S3Client& client, S3Request& request, S3Checksum checksum, S3Part& part);

// May wait. Checks the size of the stored object, and downloads the parts that are not verified. `corrupt` if it differs.
[[nodiscard]] StoreResult<void> verify_s3_object(S3Client& client, const std::string& key, std::span<const S3Part> parts);

// Fails if the settings ask for an encryption that `response` does not name.
[[nodiscard]] StoreResult<void> confirm_s3_encryption(const StoreSettings& settings, const S3Response& response);

}  // namespace squall::broker

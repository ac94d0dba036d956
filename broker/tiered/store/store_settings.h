// The settings of the object store: the broker properties after `rsm.config.`, and the `AWS_*` environment variables.
// docs/reference/object-stores.md lists them. They contain secrets, so treat every one of these properties as sensitive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace squall::broker {

struct AwsCredentials {
  std::string access_key_id{};
  std::string secret_access_key{};
  std::string session_token{};
  bool operator==(const AwsCredentials&) const = default;
};

enum class AwsRoleSource : std::uint8_t { none, web_identity, container, instance, assumed };

struct AwsRoleSettings {
  AwsRoleSource source = AwsRoleSource::none;
  std::string url{};
  std::string token_file{};  // read for each request, because it is rotated
  std::string token{};       // if there is no file
  std::string arn{};
  std::string session_name{};
  std::string external_id{};
  std::string sts_proxy{};
  Duration timeout{};  // to connect, and again to respond
  std::int64_t attempts = 3;
  // An invalid variable fails the role's use and not the start, because it may be meant for another program.
  std::string problem{};
  bool operator==(const AwsRoleSettings&) const = default;
};

enum class S3Checksum : std::uint8_t { crc32c, md5 };

// Amazon's minimum for all parts but the last. Some other servers have none.
inline constexpr std::size_t s3_part_bytes_min = std::size_t{5} << 20;

struct S3Settings {
  std::string bucket{};
  std::string region = "us-east-1";
  std::string endpoint{};  // `scheme://host[:port]`, without the scheme's default port
  bool path_style = false;
  AwsCredentials credentials{};    // if empty, they come from the file, or else the role
  std::string credentials_file{};  // read again when it may have changed
  std::string profile = "default";
  AwsRoleSettings role{};
  std::vector<AwsRoleSettings> assumed_roles{};  // the identity above assumes the first, and each the next
  std::string proxy{};                           // for the endpoint; may contain a password
  // The headers of a new object. Each is omitted if it is empty.
  std::string encryption{};
  std::string kms_key{};
  std::string bucket_key_enabled{};
  std::string storage_class{};
  std::string ca_file{};  // PEM; if empty, the system's certificate authorities
  S3Checksum checksum = S3Checksum::crc32c;
  std::size_t part_bytes = std::size_t{8} << 20;
  std::uint32_t parallel_parts = 4;
  std::uint32_t list_page_keys = 1000;
  std::uint32_t attempts_max = 4;
  Duration retry_backoff = std::chrono::milliseconds{100};
  Duration connect_timeout = std::chrono::seconds{5};
  Duration attempt_timeout = std::chrono::seconds{30};  // without progress
  bool operator==(const S3Settings&) const = default;
};

enum class StoreBackend : std::uint8_t { directory, s3 };

struct StoreSettings {
  StoreBackend backend = StoreBackend::directory;
  std::string key_prefix{};                               // empty, or ends with `/`
  std::string root{};                                     // of the directory store; absolute
  Duration directory_timeout = std::chrono::seconds{30};  // of one system call
  S3Settings s3{};
  std::string property_prefix = "rsm.config.";  // for messages
  std::vector<std::string> warnings{};
  bool operator==(const StoreSettings&) const = default;
};

struct StoreSettingsSource {
  using Values = std::map<std::string, std::string, std::less<>>;
  std::string property_prefix = "rsm.config.";
  Values properties{};  // without the prefix
  Values environment{};
  std::string default_root{};  // absolute
  std::string working_dir = "/";
  std::function<std::expected<std::string, std::string>(const std::string& path)> read_file{};  // for AWS's profiles
};

// The error is one line that starts with the full name of the property or variable. Unknown properties are errors.
[[nodiscard]] std::expected<StoreSettings, std::string> parse_store_settings(const StoreSettingsSource& source);

}  // namespace squall::broker

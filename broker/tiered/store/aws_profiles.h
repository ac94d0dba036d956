// The profiles of AWS's shared `config` and `credentials` files.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "broker/tiered/store/store_settings.h"

namespace squall::broker {

using AwsSections = std::map<std::string, StoreSettingsSource::Values, std::less<>>;

// Keys become lower case, and the settings nested under a service's name are skipped.
[[nodiscard]] AwsSections parse_aws_sections(std::string_view text);

class AwsProfiles {
 public:
  // A file that cannot be read has no profiles.
  AwsProfiles(const StoreSettingsSource& source, std::string config_file, std::string credentials_file);

  // Empty if it is not set. The credentials file takes precedence.
  [[nodiscard]] std::string value(std::string_view profile, std::string_view key) const;
  [[nodiscard]] bool has_shared_key(std::string_view profile) const;
  // The key by which the profile names an identity other than a key in the credentials file, or nothing.
  [[nodiscard]] std::string_view identity_key(std::string_view profile) const;
  // Returns `s3` with the identity of its profile, which must have an `identity_key`.
  [[nodiscard]] std::expected<S3Settings, std::string> with_identity(S3Settings s3,
                                                                     StoreSettingsSource::Values environment) const;

 private:
  [[nodiscard]] std::string config_section(std::string_view profile) const;

  std::string config_file_;
  std::string credentials_file_;
  AwsSections config_;
  AwsSections credentials_;
};

}  // namespace squall::broker

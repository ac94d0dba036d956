// The credentials for S3: those of the settings, or a profile of AWS's shared credentials file.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "broker/tiered/store/object_store.h"
#include "broker/tiered/store/store_settings.h"

namespace squall::broker {

// The error repeats nothing of `text`.
[[nodiscard]] std::expected<AwsCredentials, std::string> parse_aws_credentials(std::string_view text, std::string_view profile);

class AwsCredentialsProvider {
 public:
  // `settings` must outlive the provider.
  AwsCredentialsProvider(runtime::World& world, const StoreSettings& settings) : world_{world}, settings_{settings} {}

  // May wait. Reads the file at most once a minute. If that fails, earlier credentials stay in use.
  [[nodiscard]] StoreResult<AwsCredentials> get();
  // Makes the next `get` read the file.
  void invalidate() { expires_at_ = {}; }

 private:
  runtime::World& world_;
  const StoreSettings& settings_;
  std::optional<AwsCredentials> cached_;
  Instant expires_at_{};
};

}  // namespace squall::broker

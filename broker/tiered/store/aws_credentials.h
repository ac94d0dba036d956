// The credentials for S3: those of the settings, a profile of AWS's shared credentials file, or those of an IAM role.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/tiered/store/object_store.h"
#include "broker/tiered/store/role_credentials.h"
#include "broker/tiered/store/store_settings.h"
#include "core/base/time.h"

namespace squall::broker {

// The error repeats nothing of `text`.
[[nodiscard]] std::expected<AwsCredentials, std::string> parse_aws_credentials(std::string_view text, std::string_view profile);

class AwsCredentialsProvider {
 public:
  // `settings` must outlive the provider.
  AwsCredentialsProvider(runtime::World& world, const StoreSettings& settings) : world_{world}, settings_{settings} {}

  // May wait. Reads the file at most once a minute. If that fails, earlier credentials stay in use.
  [[nodiscard]] StoreResult<AwsCredentials> get();
  // May wait. Call it after S3 has denied a request: the next `get` returns newer credentials if there are any.
  void renew(const AwsCredentials& denied);
  // Empty unless the last refresh of a role failed.
  [[nodiscard]] std::string refresh_failure() const { return role_ ? role_->failure() : ""; }
  // May wait, but sends no request. Returns a warning for `--check-config`.
  [[nodiscard]] std::optional<std::string> check();

 private:
  StoreResult<AwsCredentials> get_local();

  runtime::World& world_;
  const StoreSettings& settings_;
  std::optional<AwsCredentials> cached_;
  Instant expires_at_{};
  std::string file_problem_;
  bool is_file_broken_ = false;            // it exists and may name an identity, which no role must replace
  std::shared_ptr<RoleCredentials> role_;  // while it is the source; callers that wait share it
};

}  // namespace squall::broker

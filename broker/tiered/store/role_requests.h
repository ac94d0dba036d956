// Requests the temporary credentials of an IAM role: from STS, a container agent, or the instance metadata service (IMDSv2).
// Errors name the source and a remedy, and contain no secret.
#pragma once

#include <expected>
#include <string>

#include "broker/tiered/store/store_settings.h"
#include "core/base/time.h"
#include "core/runtime/world.h"

namespace squall::broker {

struct AwsSession {
  AwsCredentials credentials{};
  WallTime expires_at{};
};

// May wait, but sends no request. Checks the role's settings, and returns its current token, which is empty if it needs none.
[[nodiscard]] std::expected<std::string, std::string> read_aws_role_token(runtime::World& world, const AwsRoleSettings& role);

// May wait. Makes one attempt. The settings must have a role.
[[nodiscard]] std::expected<AwsSession, std::string> request_aws_session(runtime::World& world, const StoreSettings& settings);

}  // namespace squall::broker

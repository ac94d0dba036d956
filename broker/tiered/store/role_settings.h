// Selects the source of an IAM role's credentials from the variables that the AWS SDKs read.
#pragma once

#include <string_view>

#include "broker/tiered/store/store_settings.h"

namespace squall::broker {

// Pure. Prefers web identity to a container role, and that to the instance role. Sets no proxy, and leaves paths relative.
[[nodiscard]] AwsRoleSettings select_aws_role(const StoreSettingsSource::Values& environment, std::string_view region);

// A role that STS grants: to the token in `token_file`, or to a signed request if that is empty.
[[nodiscard]] AwsRoleSettings sts_role(const StoreSettingsSource::Values& environment, std::string_view region,
                                       std::string_view arn, std::string_view token_file);

}  // namespace squall::broker

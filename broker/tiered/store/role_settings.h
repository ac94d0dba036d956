// Selects the source of an IAM role's credentials from the variables that the AWS SDKs read.
#pragma once

#include <string_view>

#include "broker/tiered/store/store_settings.h"

namespace squall::broker {

// Pure. Prefers web identity to a container role, and that to the instance role. Sets no proxy, and leaves paths relative.
[[nodiscard]] AwsRoleSettings select_aws_role(const StoreSettingsSource::Values& environment, std::string_view region);

}  // namespace squall::broker

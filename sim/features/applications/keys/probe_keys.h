// The key `liveness`, which [kubernetes] and [[application]] share.
#pragma once

#include <optional>
#include <string_view>

#include "sim/scenario/language/keys.h"

namespace squall::scenarios::schema {

[[nodiscard]] Keys keys_of(ProbeSpec& spec);
void add_liveness_key(Keys& keys, std::optional<ProbeSpec>& probe, std::string_view help);

}  // namespace squall::scenarios::schema

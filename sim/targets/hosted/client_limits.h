// The parts of applications, request faults and [security] that server programs do not support.
#pragma once

#include <optional>

#include "sim/scenario/language/error.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

[[nodiscard]] std::optional<LanguageError> find_unsupported_for_clients(const Scenario& scenario, const Plan& plan,
                                                                        bool has_apache_kafka);

}  // namespace squall::scenarios

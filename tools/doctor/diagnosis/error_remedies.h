// Remedies for the error codes that clients get.
#pragma once

#include <string>
#include <string_view>

namespace squall::doctor {

// `error` is Kafka's name, such as NOT_ENOUGH_REPLICAS. An unknown one gets general advice.
[[nodiscard]] std::string remedy_for_error(std::string_view error);

}  // namespace squall::doctor

// The id of a run on real processes ends with its target: `orders@1#0f3a9c21~kafka-4.4.0`. So results databases keep it apart
// from the simulated run of the same seed, and `replay` can reject it. With server programs in virtual time, the target ends in
// `-sim`, and the run can be replayed.
#pragma once

#include <string>
#include <string_view>

namespace squall::scenarios {

inline constexpr char real_target_separator = '~';
inline constexpr std::string_view hosted_label_suffix = "-sim";

[[nodiscard]] inline std::string id_on_real_target(const std::string& id, std::string_view target) {
  return id + real_target_separator + std::string{target};
}

// Empty for a run on the simulated broker.
[[nodiscard]] inline std::string_view target_label_of(std::string_view id) {
  const std::size_t at = id.find(real_target_separator, id.rfind('#'));
  return at == std::string_view::npos ? std::string_view{} : id.substr(at + 1);
}

// Empty unless the servers were programs in virtual time.
[[nodiscard]] inline std::string_view hosted_target_of(std::string_view id) {
  return id.ends_with(hosted_label_suffix) ? target_label_of(id) : std::string_view{};
}

[[nodiscard]] inline std::string without_hosted_target(const std::string& id) {
  return hosted_target_of(id).empty() ? id : id.substr(0, id.size() - hosted_target_of(id).size() - 1);
}

// Empty for a run in virtual time.
[[nodiscard]] inline std::string_view real_target_of(std::string_view id) {
  return hosted_target_of(id).empty() ? target_label_of(id) : std::string_view{};
}

// The value of `--target`, as far as an id tells it.
[[nodiscard]] inline std::string_view real_target_option_of(std::string_view id) {
  const std::string_view target = real_target_of(id);
  return target.starts_with("kafka") ? "kafka:PATH" : target;
}

}  // namespace squall::scenarios

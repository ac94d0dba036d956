#include "reports/run/run_difference.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/text.h"

namespace squall::scenarios {
namespace {

struct LogDifference {
  double at = 0;
  std::string text;
};

// `key` is the member that describes an entry.
std::optional<LogDifference> first_log_difference(JsonView first, JsonView second, std::string_view verb,
                                                  std::string_view key) {
  constexpr std::size_t width_max = 160;
  const std::vector<JsonView> ones = first.elements();
  const std::vector<JsonView> others = second.elements();
  const auto [one, other] = std::ranges::mismatch(
      ones, others, {}, [](JsonView entry) { return Json{entry}.dump(); }, [](JsonView entry) { return Json{entry}.dump(); });
  if (one == ones.end() && other == others.end()) return std::nullopt;
  const auto time_of = [](JsonView entry) { return entry["at_s"].real().value_or(0); };
  const auto describe = [&](JsonView entry) {
    return fmt::format("{} {} \"{}\" at {:.6f} s", printable(entry["node"].string().value_or("")), verb,
                       printable(without_middle(entry[key].string().value_or(""), width_max)), time_of(entry));
  };
  if (one == ones.end()) return LogDifference{time_of(*other), "only in the second run, " + describe(*other)};
  if (other == others.end()) return LogDifference{time_of(*one), "only in the first run, " + describe(*one)};
  const double at = std::min(time_of(*one), time_of(*other));
  if (describe(*one) != describe(*other))
    return LogDifference{at, fmt::format("{}, but in the second run {}", describe(*one), describe(*other))};
  for (const auto& [name, value] : one->members()) {
    const std::string before = Json{value}.dump();
    const std::string after = Json{(*other)[name]}.dump();
    if (before == after) continue;
    return LogDifference{
        at, fmt::format("{} with {} {}, but in the second run with {}", describe(*one), name,
                        printable(without_middle(before, width_max)), printable(without_middle(after, width_max)))};
  }
  return LogDifference{at, describe(*one)};
}

}  // namespace

std::string first_difference_text(JsonView first, JsonView second) {
  const auto output = first_log_difference(first["output"], second["output"], "printed", "text");
  const auto request = first_log_difference(first["requests"], second["requests"], "sent", "api");
  if (!output && !request) return "";
  return "the first difference: " + (!request || (output && output->at <= request->at) ? output->text : request->text);
}

}  // namespace squall::scenarios

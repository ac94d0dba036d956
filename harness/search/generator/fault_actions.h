// The fault actions of generated scenarios, with their targets and parameters.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "harness/search/generator/choices.h"
#include "harness/search/generator/draft.h"

namespace squall::generator {

// What an action needs to sample its parameters.
struct ActionContext {
  const Draft& draft;
  Choices choices;
  std::string server;  // a selector of the server to aim at
  Duration lasts;      // about one of the draft's timeouts, or much less
};

struct Action {
  std::string_view name;  // in the scenario language
  // Its relative frequency in such a draft; 0 if it does not apply.
  std::int64_t (*weight)(const Draft& draft);
  Table (*parameters)(const ActionContext& context);
  bool needs_another_copy = false;  // it must never hit the last intact copy of any data
};

[[nodiscard]] std::span<const Action> all_actions();

}  // namespace squall::generator

// Generates a scenario with two clusters and a link. It takes the place of the features, because a second cluster doubles the
// cost of a run, and only some faults apply to it.
#pragma once

#include <span>

#include "harness/search/generator/choices.h"
#include "harness/search/generator/draft.h"

namespace squall::generator {

// Its decisions are below "link/", "fault/N/" and "extra/".
void add_link_scenario(Draft& draft, const Choices& choices, std::span<const Recipe::ExtraFault> extra);

}  // namespace squall::generator

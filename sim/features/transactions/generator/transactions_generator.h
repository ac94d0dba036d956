// Generates the transaction coordinators' settings, transactional producers, pipelines and delayed requests.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_transactions(Draft& draft, const Choices& choices);

}  // namespace squall::generator

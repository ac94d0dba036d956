// Generates secured listeners and an authorizer, with a client that tests access.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_security(Draft& draft, const Choices& choices);

}  // namespace squall::generator

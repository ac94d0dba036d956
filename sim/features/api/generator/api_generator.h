// Generates admin clients, unusual requests and older API versions.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_admin_clients(Draft& draft, const Choices& choices);
void add_api_clients(Draft& draft, const Choices& choices);

}  // namespace squall::generator

// Generates the ZooKeeper ensemble, its clients, and the migration to KRaft.
#pragma once

#include "sim/search/generator/draft.h"

namespace squall::generator {

void add_ensemble(Draft& draft, const Choices& choices);
void add_migration(Draft& draft, const Choices& choices);
void add_znode_clients(Draft& draft, const Choices& choices);

}  // namespace squall::generator

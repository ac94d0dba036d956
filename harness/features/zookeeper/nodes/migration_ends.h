// Once nothing is in its way any more, the migration from ZooKeeper mode comes to its end within a bound; or the way back does.
#pragma once

#include <string_view>

#include "harness/verdict/check.h"

namespace squall::scenarios {

class MigrationEnds final : public Check {
 public:
  MigrationEnds() : Check("migration_ends", "After the heal, a migration to KRaft completes or is rolled back.") {}

  void ended() { count(); }
  // The bound has passed. `step` is what it has come to.
  void out_of_time(std::string_view step, Instant at);
};

}  // namespace squall::scenarios

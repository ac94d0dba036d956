#include "harness/features/zookeeper/nodes/migration_ends.h"

#include <fmt/format.h>

namespace squall::scenarios {

void MigrationEnds::out_of_time(std::string_view step, Instant at) {
  count();
  violated(at, fmt::format("the migration did not finish after the heal; its last step: {}", step));
}

}  // namespace squall::scenarios

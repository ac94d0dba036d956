#include "tools/squall/sweep/known_kafka_bugs.h"

#include <array>
#include <filesystem>
#include <fstream>

namespace squall::tools {
namespace {

struct KnownKafkaBug {
  std::string_view name;
  std::string_view log_line;
  std::string_view checks;
};

constexpr auto known_kafka_bugs = std::to_array<KnownKafkaBug>({
    {"log recovery deletes intact segments", "Found invalid offset during recovery",
     "acknowledged_survive reads_stable offsets_dense stays_available metadata_durable replicas_equal log_matching"},
    {"a partition without a leader gets no marker", "likely deleted already and hence can be skipped",
     "reads_committed transactions_atomic no_hanging_transaction transactions_progress exactly_once table_aborts_hidden"},
    {"a cleared ELR leaves a partition offline", "Removed ELRs", "recovers stays_available steps_finish"},
    {"a full index stops a follower", "Attempt to append to a full", "recovers stays_available steps_finish"},
});

}  // namespace

std::string_view resembled_kafka_bug(std::string_view check, const std::string& directory) {
  for (const KnownKafkaBug& bug : known_kafka_bugs) {
    if (check.empty() || !bug.checks.contains(check)) continue;
    std::error_code ignored;
    for (const auto& server : std::filesystem::directory_iterator{directory, ignored}) {
      std::ifstream log{server.path() / "server.log"};
      for (std::string line; std::getline(log, line);) {
        if (line.contains(bug.log_line) && !line.contains(" from 0 partitions")) return bug.name;
      }
    }
  }
  return {};
}

}  // namespace squall::tools

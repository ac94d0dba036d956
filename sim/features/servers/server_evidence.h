// The results of reading the files and logs of server programs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

struct ComparedReplicas {
  struct Omission {
    std::string subject;  // such as "orders/0" or "orders/0 on broker-2"
    std::string reason;
  };

  std::uint64_t partitions = 0;  // with at least two replicas compared
  std::uint64_t internal_partitions = 0;
  std::uint64_t compacted_partitions = 0;  // compared by record, because their bytes differ
  std::uint64_t metadata_copies = 0;
  std::vector<Omission> omissions;
};

// An exit that the harness did not request, a thread that ended with an uncaught exception, or an offline log directory.
struct ServerFailure {
  Instant at;
  std::string node;
  std::string what;
  std::string explanation;  // empty if no fault explains it
};

struct ServerEvidence {
  std::optional<ComparedReplicas> replicas;  // empty if the run ended earlier
  std::vector<ServerFailure> failures;
  std::uint64_t log_lines = 0;
  std::uint64_t warnings = 0;
  std::uint64_t errors = 0;
};

}  // namespace squall::scenarios

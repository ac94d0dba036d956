// The results of reading the files and logs of server programs.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "sim/features/servers/logged_exception.h"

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

// An exit that the harness did not request, a thread that ended with an uncaught exception, an offline log directory, or an
// unexpected exception in the log.
struct ServerFailure {
  Instant at;
  std::string node;
  std::string what;
  std::string explanation;  // empty if no fault explains it
  std::string_view code{};  // of its finding
  LoggedException exception{};
  std::string_view known_bug{};
  std::uint64_t count = 1;  // of an exception: those with the same signature and explanation
};

struct ServerEvidence {
  std::optional<ComparedReplicas> replicas;  // empty if the run ended earlier
  std::vector<ServerFailure> failures;
  std::vector<ServerFailure> exceptions;
  std::optional<ServerFailure> leading;  // the failure or exception of the run's first finding
  std::vector<ComparedReplicas::Omission> unaudited;
  std::optional<std::uint64_t> stored_segments;  // seen in the directory of tiered storage
  std::set<std::uint64_t> observations;          // hashes of the log statements, exceptions and error codes
  std::uint64_t log_lines = 0;
  std::uint64_t warnings = 0;
  std::uint64_t errors = 0;
};

}  // namespace squall::scenarios

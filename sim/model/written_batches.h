// The batches that server programs have written to their segments. They bound what retention may delete.
//
// Replicas roll their segments independently, so any batch may end one. Truncated and cleaned batches still count.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/bytes.h"

namespace squall::scenarios {

class WrittenBatches {
 public:
  struct Retention {
    std::optional<std::int64_t> expired_until_ms;  // the newest timestamp that has expired
    std::optional<std::int64_t> bytes;
    bool is_compacted = false;
  };

  // Ignores files that are not segments.
  void add(std::string_view path, ByteView bytes);
  // The highest start that retention can have given a replica of `name`, such as "orders-0". The records below `from` may be
  // deleted already.
  [[nodiscard]] std::int64_t highest_start(const std::string& name, std::int64_t from, const Retention& retention) const;

 private:
  struct Batch {
    std::int64_t end = 0;
    std::int64_t bytes = 0;
    std::int64_t max_timestamp_ms = INT64_MAX;
  };
  struct Log {
    std::map<std::pair<std::int64_t, std::int32_t>, Batch> batches;  // by base offset and leader epoch
    std::int64_t bytes = 0;                                          // includes writes of partial batches
  };

  std::map<std::string, Log> logs_;
};

}  // namespace squall::scenarios

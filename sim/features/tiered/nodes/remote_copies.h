// The finished copies of one partition's segments, as read from the bytes in the object store.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/uuid.h"
#include "sim/model/logs/stored_log.h"

namespace squall::scenarios {

struct RemoteBatch {
  BatchHeader header;
  std::int64_t bytes = 0;
  std::int64_t max_timestamp_ms = -1;
  std::optional<std::pair<ProducerId, SequencedBatch>> sequenced{};  // of an idempotent producer
};

// The batches with a correct checksum at the start of `bytes`.
[[nodiscard]] std::vector<RemoteBatch> parse_remote_batches(const sim::Extents& bytes);

class RemoteCopies {
 public:
  // A broker's view of the metadata may lag, so it may still rely on a copy whose deletion has started.
  enum class Include : bool { live, deleted_too };

  // `batches` is ascending and not empty.
  void add(Uuid segment, std::vector<RemoteBatch> batches);
  void deletion_started(Uuid segment);

  // The copied batch of `log` that holds `offset`, or the first after a compaction gap. Null if there is none.
  [[nodiscard]] const RemoteBatch* find(const LogShape& log, Offset offset, Include include) const;
  // The first offset of `log` in [from, to) without a copy; at least `to` if all have one.
  [[nodiscard]] Offset copied_end(const LogShape& log, Offset from, Offset to, Include include) const;
  // The bytes of the live copies that reach above `from`, except one copy of each batch of `log` from there on.
  [[nodiscard]] std::int64_t surplus_bytes(const LogShape& log, Offset from) const;

 private:
  struct Copy {
    Offset start;
    std::vector<RemoteBatch> batches;
    bool is_live = true;
  };

  std::map<std::pair<Offset, Uuid>, Copy> by_end_;
};

}  // namespace squall::scenarios

#include "sim/features/servers/stored_segments.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "core/protocol/record_batch.h"
#include "raft/metadata/metadata_image.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {

Offset stored_end(const Cluster& cluster, std::string_view topic, std::int32_t partition, Offset from) {
  const ServerPrograms& programs = *cluster.target.server_programs();
  const auto image = cluster.newest_image();
  const auto known = image == nullptr ? nullptr : image->find(topic);
  if (known == nullptr) return from;
  const std::string directory = fmt::format("/{}-{}-{}/", topic, partition, known->id.to_string());
  std::multimap<Offset, Offset> batches;  // several leaders may have uploaded an offset
  for (const std::string& path : programs.list_stored_segments()) {
    if (!path.contains(directory)) continue;
    const std::string bytes = programs.read_stored_segment(path).value_or("");
    protocol::BatchCursor cursor{as_bytes(bytes)};
    for (protocol::RecordBatchView batch; cursor.next(batch) && batch.validate();)
      batches.emplace(batch.base_offset(), batch.next_offset());
  }
  for (const auto& [base, end] : batches) {
    if (base <= from) from = std::max(from, end);
  }
  return from;
}

}  // namespace squall::scenarios

// Finds the batches in the file writes of server programs, and remembers which server has written which.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "core/protocol/record_batch.h"
#include "sim/model/node_index.h"

namespace squall::scenarios {

// A batch as its leader wrote it. All copies with its log, base offset and leader epoch count as the same batch.
struct WrittenBatch {
  Offset base;
  Offset end;
  LeaderEpoch epoch;
  NodeIndex leader = 0;
  const WrittenBatch* previous = nullptr;  // in the leader's log; null at offset 0, or if it is not known
  std::uint64_t number = 0;                // in the order of the leaders' writes to all logs
  Instant written{};
  Instant last_copied{};
  std::size_t copies = 0;  // including the leader's
  ByteBuffer bytes{};      // only of transactions, compacted topics and internal logs
};

struct SegmentAppend {
  NodeIndex server = 0;
  std::string log;  // such as "orders-0"
  protocol::RecordBatchView batch;
  bool by_leader = false;  // no server has written the batch before
  const WrittenBatch* written = nullptr;
  // The batches that this server had written before. Truncations are not seen, so it may no longer have had them.
  const WrittenBatch* follows = nullptr;   // it ends at this batch's base offset
  const WrittenBatch* replaces = nullptr;  // the first one at or after that offset
};

class SegmentAppends {
 public:
  using Batches = std::map<std::pair<Offset, LeaderEpoch>, WrittenBatch>;  // by base offset and epoch
  struct Log {
    bool keeps_bytes = false;  // of all its batches
    Batches batches;
    std::map<LeaderEpoch, Offset> epoch_starts;
    std::map<NodeIndex, std::map<Offset, const WrittenBatch*>> replicas;  // by base offset
  };

  SegmentAppends() = default;
  explicit SegmentAppends(std::function<bool(std::string_view topic)> is_compacted) : is_compacted_{std::move(is_compacted)} {}

  void parse(NodeIndex server, std::string_view path, ByteView bytes, Instant now,
             const std::function<void(const SegmentAppend&)>& visit);
  [[nodiscard]] const std::map<std::string, Log, std::less<>>& logs() const { return logs_; }
  // The last batch of the server's replica that starts below `end`. Null if there is none.
  [[nodiscard]] const WrittenBatch* last_below(NodeIndex server, std::string_view log, Offset end) const;

 private:
  void record(SegmentAppend& append, Instant now);

  std::function<bool(std::string_view)> is_compacted_ = [](std::string_view) { return false; };
  std::map<std::string, Log, std::less<>> logs_;
  std::uint64_t batches_ = 0;
};

void for_each_record(const protocol::RecordBatchView& batch, const std::function<void(const protocol::RecordView&)>& visit);

}  // namespace squall::scenarios

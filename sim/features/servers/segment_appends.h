// Finds the batches that concern coordinators in the file writes of server programs: those of transactions and internal topics.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "core/protocol/record_batch.h"
#include "sim/model/node_index.h"

namespace squall::scenarios {

struct SegmentAppend {
  NodeIndex server = 0;
  std::string log;  // such as "orders-0"
  protocol::RecordBatchView batch;
  bool by_leader = false;  // no server has written the batch before
};

class SegmentAppends {
 public:
  void parse(NodeIndex server, std::string_view path, ByteView bytes, const std::function<void(const SegmentAppend&)>& visit);

 private:
  std::set<std::tuple<std::string, Offset, LeaderEpoch>> seen_;
};

void for_each_record(const protocol::RecordBatchView& batch, const std::function<void(const protocol::RecordView&)>& visit);

}  // namespace squall::scenarios

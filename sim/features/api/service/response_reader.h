// Decodes a captured response, and extracts what the service checks need.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/uuid.h"
#include "core/protocol/error_code.h"
#include "sim/targets/exchange.h"

namespace squall::scenarios {

struct FetchedRecords {
  Uuid topic;
  std::int32_t partition = 0;
  std::int64_t last_offset = 0;  // of the first batch
};

// The part of a response that has an error or a defect. A response identifies a topic by its name or by its id.
struct ResponsePart {
  protocol::ErrorCode code = protocol::ErrorCode::none;
  std::string topic{};
  Uuid topic_id{};
  std::int32_t partition = -1;
};

struct ResponseSummary {
  std::int16_t version = 0;
  std::string_view defect;  // completes "a response with ..."; empty if it is well formed
  ResponsePart defective;
  std::vector<ResponsePart> errors;  // of the response, and of its topics and partitions
  std::vector<FetchedRecords> records;
  std::int64_t first_producer_id = 0;  // given out by InitProducerId or AllocateProducerIds
  std::int64_t producer_ids = 0;
};

class ResponseReader {
 public:
  ResponseReader();
  ~ResponseReader();

  // Null if the response was not captured, or if its API is not judged. Valid until the next call.
  [[nodiscard]] const ResponseSummary* read(const Exchange& exchange);
  // Likewise, for the APIs of groups and transactions.
  [[nodiscard]] const ResponseSummary* read_of_coordinator(const Exchange& exchange);

 private:
  struct Reused;  // the frequent responses keep their memory
  std::unique_ptr<Reused> reused_;
  ResponseSummary summary_;
};

}  // namespace squall::scenarios

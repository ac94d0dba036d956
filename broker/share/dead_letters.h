// Writes the records that a share group has given up to its dead-letter topic (KIP-1191).
#pragma once

#include <expected>
#include <string>

#include "broker/control/broker_channel.h"
#include "broker/share/core/share_partition.h"
#include "broker/share/share_node.h"
#include "core/protocol/compression.h"
#include "core/protocol/record_batch_builder.h"

namespace squall::broker::share {

class DeadLetterWriter {
 public:
  struct Outcome {
    std::int64_t records = 0;  // from the first on, that need no further attempt
    std::string problem{};     // if it is set, those were not written, and no retry can help
  };

  explicit DeadLetterWriter(ShareNode& node);

  // May wait. Makes one attempt for the first of `letters`. A record may be written more than once.
  [[nodiscard]] Outcome write(const std::string& group, Partition& source, const DeadLetters& letters,
                              const GroupSettings& settings);
  void stop() { channel_.stop(); }

 private:
  struct Job;

  // Returns the topic's partition count, which is 0 while it is being created.
  [[nodiscard]] std::expected<std::int32_t, std::string> prepare_topic(const std::string& name);
  // Returns the number of records in `batch`, which is 0 while the source cannot be read.
  [[nodiscard]] std::int64_t build(const Job& job, protocol::RecordBatchBuilder& batch);
  [[nodiscard]] protocol::ErrorCode produce(const std::string& topic, std::int32_t index, MutableBytes batch);

  ShareNode& node_;
  BrokerChannel channel_;
  protocol::Compressor compressor_;
};

}  // namespace squall::broker::share

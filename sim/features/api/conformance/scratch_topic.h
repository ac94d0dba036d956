// A topic for one round. The round's first broker leads its partitions, and predictions hold while it has its first epoch.
#pragma once

#include "core/protocol/messages/fetch.h"
#include "core/protocol/record_batch_builder.h"
#include "sim/features/api/conformance/exchanges.h"
#include "sim/features/api/conformance/topic_requests.h"

namespace squall::scenarios::conformance {

struct ScratchRecord {
  std::int64_t offset = -1;
  std::int64_t timestamp_ms = 0;
  std::string value{};
  std::int64_t producer_id = -1;
  protocol::Codec codec = protocol::Codec::none;
  bool operator==(const ScratchRecord&) const = default;
};

struct ScratchTopic {
  static constexpr std::int32_t partitions = 2;

  ApiClient& api;
  std::string name;
  ApiClient::Channel leader = api.channel();
  Uuid id{};
  protocol::Compressor compressor{};

  // Also waits until the broker leads.
  [[nodiscard]] bool create(const std::string& compression);
  [[nodiscard]] bool has_first_leader();
  [[nodiscard]] protocol::FetchRequest fetch_from(std::int32_t partition, std::int64_t offset) const;
  // Sends a batch of one record with acks=all, and returns the record with its offset.
  ScratchRecord write(std::int32_t partition, const protocol::BatchOptions& options, const Expected& expected,
                      const std::optional<std::string>& transactional_id = std::nullopt, std::size_t bytes = 16);
  // Reads from `offset` to the last stable offset, as a read_committed consumer. `records` may begin earlier.
  void expect_records(std::int32_t partition, std::vector<ScratchRecord> records, std::int64_t offset = 0);
};

// Whether the client also runs `test-groups`. Other rounds use a group only then.
[[nodiscard]] bool may_use_groups(const ApiClient& api);

void run_lifecycle_round(ApiClient& api, UnusedTopics& unused);
void run_transaction_round(ApiClient& api, UnusedTopics& unused);
void run_admin_round(ApiClient& api);

}  // namespace squall::scenarios::conformance

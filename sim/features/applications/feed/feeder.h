// The producer of one feed. It is idempotent, and retries without a time limit, so it neither duplicates nor reorders.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "core/client/transactional_producer.h"
#include "sim/features/applications/keys/feed_records.h"
#include "sim/verdict/impact/write_outages.h"

namespace squall::scenarios {

struct Cluster;
class ImpactMeter;

[[nodiscard]] std::uint32_t fed_record_digest(const UserRecord& record);
// Both refer to their argument.
[[nodiscard]] protocol::NullableBytes fed_bytes(const std::optional<std::string>& text);
[[nodiscard]] std::vector<protocol::RecordHeader> fed_headers(const UserRecord& record);

class Feeder final : private client::DeliveryListener {
 public:
  struct Acknowledged {
    std::int32_t partition = 0;
    std::int64_t offset = -1;
    std::uint32_t digest = 0;
    std::int64_t bytes = 0;
    Instant at{};
  };

  // `spec` has passed the parser, and has no distributions.
  Feeder(Cluster& cluster, ImpactMeter& impact, FeedSpec spec, std::size_t number);
  Feeder(const Feeder&) = delete;
  Feeder& operator=(const Feeder&) = delete;

  // Each runs in a fiber of the control client, and returns when its records are acknowledged.
  void preload(runtime::World& world);
  void run(runtime::World& world);

  // See `Feeds::slow_down`.
  void slow_down(std::int64_t rate, Duration time);
  // The records that were sent so far need not be in the topic any more.
  void topic_deleted();

  [[nodiscard]] const FeedSpec& spec() const { return spec_; }
  [[nodiscard]] std::string name() const;
  [[nodiscard]] const std::string& file_note() const { return records_.note(); }
  // Not those of aborted transactions.
  [[nodiscard]] const std::vector<Acknowledged>& acknowledged() const { return acknowledged_; }
  [[nodiscard]] bool is_deleted(const Acknowledged& record) const { return record.at <= deleted_until_; }
  // The last records that were sent, with their partitions, oldest first. Kept only for a scenario with `bad_input`.
  [[nodiscard]] const std::deque<UserRecord>& latest() const { return latest_; }
  [[nodiscard]] std::map<std::int32_t, WriteOutages>& outages() { return outages_; }
  [[nodiscard]] std::int64_t deliveries() const { return deliveries_; }
  [[nodiscard]] std::int64_t failed() const { return failed_; }
  [[nodiscard]] const std::string& last_error() const { return last_error_; }

 private:
  void write(runtime::World& world, std::int64_t last, bool is_paced);
  void keep_latest(UserRecord record, std::int32_t partition);
  void write_transactions(runtime::World& world, std::int64_t last, bool is_paced);
  [[nodiscard]] client::ClusterOptions connection_options() const;
  [[nodiscard]] client::ProducerOptions producer_options();
  [[nodiscard]] bool await_turn(runtime::World& world) const;
  template <class Producer>
  bool send(runtime::World& world, Producer& producer);
  void on_delivery(std::uint64_t tag, const client::Delivery& delivery) override;

  Cluster& cluster_;
  ImpactMeter& impact_;
  FeedSpec spec_;
  std::string client_id_;
  FeedRecords records_;
  Random random_;
  std::int64_t next_ = 1;
  std::int32_t partitions_ = 1;
  std::map<std::uint64_t, Acknowledged> in_flight_;  // by record number; `at` is the time of sending
  std::vector<Acknowledged> acknowledged_;
  std::map<std::int32_t, WriteOutages> outages_;
  std::int64_t deliveries_ = 0;
  std::int64_t failed_ = 0;
  std::string last_error_;
  Duration postponed_{};
  Instant deleted_until_ = Instant::min();
  bool keeps_latest_ = false;
  std::deque<UserRecord> latest_;
};

}  // namespace squall::scenarios

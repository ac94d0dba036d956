// Compares the replicas, their responses to consumers and the object store with the model.
#pragma once

#include "core/protocol/messages/fetch.h"
#include "sim/components/tier/tier_brokers.h"
#include "sim/components/tier/tier_model.h"

namespace squall::components::tier_search {

// The special timestamps of ListOffsets.
inline constexpr std::int64_t earliest = -2, max_timestamp = -3, earliest_local = -4, latest_tiered = -5, pending_upload = -6;

struct Offsets {
  explicit Offsets(const Machine& machine, std::int32_t partition = 0);
  std::int64_t start, local_start, stable, high_watermark, end;
  std::int32_t last_epoch;  // -1 without records
  bool operator==(const Offsets&) const = default;
};

[[nodiscard]] ByteBuffer encode_batch(std::span<const Record> records);
// Returns the offset after the last whole batch.
std::int64_t check_records(ComponentRun& run, const History& history, const protocol::FetchResponse::PartitionData& data,
                           std::int64_t from, bool read_committed, std::int32_t max_bytes);

struct Listing {
  std::vector<Copy> copies;
  std::string orphan;  // an object of a deleted topic, or of an incomplete copy
};

struct Checker {
  ComponentRun& run;
  runtime::World& world;
  sim::Simulation& simulation;
  Brokers& brokers;
  Model& model;
  Instant faults_end{};

  template <class Request>
  client::Result<typename Request::Response> call(Machine& machine, const Request& request, client::ResponseBody& body) {
    if (machine.connection == nullptr) {
      auto opened = client::Connection::open(world, {machine.node.host(), 9092}, {});
      if (!run.expect(opened.has_value(), "no-response", "broker {} accepts no connection", machine.id))
        return std::unexpected(opened.error());
      machine.connection = *opened;
    }
    auto response = machine.connection->call(request, body);
    run.expect(response.has_value(), "no-response", "broker {} does not respond", machine.id);
    return response;
  }

  // Whether the replica has records, and all of them are in the leader's history.
  [[nodiscard]] bool is_comparable(const Machine& machine) const;
  [[nodiscard]] Listing list_store() const;
  void check_replicas(const std::vector<Copy>& copies);
  // Returns the offset after the last record that it has read.
  std::int64_t consume(Machine& machine, std::int64_t from, bool read_committed, std::int32_t max_bytes, std::int64_t requests);
  // Returns the offset, or -1.
  std::int64_t list_offsets(Machine& machine, std::int64_t time_ms, bool read_committed);

 private:
  void retry_without_faults(std::string_view request, const std::function<bool()>& attempt);
};

}  // namespace squall::components::tier_search

#include "tests/durability/read_back.h"

#include <fmt/format.h>

#include <algorithm>
#include <expected>
#include <map>
#include <optional>

#include "core/client/connection.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/record_batch.h"

namespace squall::durability {
namespace {

class PartitionReader {
 public:
  PartitionReader(const Cluster& cluster, const History& history, client::Connection& connection)
      : cluster_{cluster}, history_{history}, connection_{connection} {}

  Reading read() {
    constexpr std::int64_t earliest = -2;
    const auto start = list_offset(earliest);
    if (!start) return {Reading::Kind::incomplete, start.error()};
    position_ = *start;
    std::expected<bool, std::string> more = true;
    while (more.value_or(false)) more = fetch_batch();
    if (const auto missing = first_missing()) {
      if (*missing < position_) return {Reading::Kind::skipped, fmt::format("offset {} is skipped", missing->value())};
      return {Reading::Kind::incomplete,
              fmt::format("{} at offset {}", more ? "the log ends" : more.error(), position_.value())};
    }
    const Reading lookups = check_timestamps();
    return lookups.kind == Reading::Kind::complete ? check_settings() : lookups;
  }

 private:
  std::expected<Offset, std::string> list_offset(std::int64_t timestamp_ms) {
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    request.isolation_level = 1;
    request.topics.emplace_back().name = orders;
    request.topics.back().partitions.emplace_back().timestamp = timestamp_ms;
    client::ResponseBody body;
    const auto response = connection_.call(request, body, end_of_time, 7);
    if (!response) return std::unexpected(response.error().to_string());
    const auto& found = response->topics.at(0).partitions.at(0);
    if (found.error_code != 0) return std::unexpected(fmt::format("ListOffsets returns error {}", found.error_code));
    return Offset{found.offset};
  }

  // One request per batch, so that every index entry is used. False at the end of the log.
  std::expected<bool, std::string> fetch_batch() {
    constexpr std::int16_t last_version_with_names = 12;
    protocol::FetchRequest request;
    request.replica_id = -1;
    request.isolation_level = 1;
    request.session_epoch = -1;
    request.topics.emplace_back().topic = orders;
    auto& wanted = request.topics.back().partitions.emplace_back();
    wanted.fetch_offset = position_.value();
    wanted.partition_max_bytes = 1;
    client::ResponseBody body;
    const auto response = connection_.call(request, body, end_of_time, last_version_with_names);
    if (!response) return std::unexpected(response.error().to_string());
    const auto& data = response->responses.at(0).partitions.at(0);
    if (data.error_code != 0) return std::unexpected(fmt::format("Fetch returns error {}", data.error_code));
    if (data.records.bytes.empty()) return false;
    protocol::BatchCursor cursor{data.records.bytes};
    protocol::RecordBatchView batch;
    if (!cursor.next(batch) || !batch.validate() || batch.next_offset() <= position_) {
      cluster_.fail(fmt::format("a corrupt batch is served at offset {}", position_.value()));
    }
    const auto covers_batch = [&](const auto& aborted) {
      return aborted.producer_id == batch.producer_id().value() && aborted.first_offset <= batch.last_offset().value();
    };
    const bool is_aborted = data.aborted_transactions && std::ranges::any_of(*data.aborted_transactions, covers_batch);
    if (!batch.is_control() && !is_aborted) compare_records(batch);
    position_ = batch.next_offset();
    return true;
  }

  void compare_records(const protocol::RecordBatchView& batch) {
    protocol::RecordReader reader{batch, batch.payload()};
    for (protocol::RecordView view; reader.next(view);) {
      Record record{std::string{as_text(view.key.value_or(ByteView{}))}, std::nullopt, view.timestamp_ms};
      if (view.value) record.value = as_text(*view.value);
      const auto written = history_.committed.find(view.offset);
      if (written == history_.committed.end() || written->second != record) {
        cluster_.fail(
            fmt::format("{} is served at offset {}: it is aborted, deleted or misplaced", record.key, view.offset.value()));
      }
      last_read_[record.key] = view.offset;
    }
  }

  // Compaction may remove all but the newest record of a key, and a tombstone together with the older records.
  // Other topics have unique keys.
  [[nodiscard]] std::optional<Offset> first_missing() const {
    std::map<std::string, Offset> newest;
    for (const auto& [offset, record] : history_.committed) newest[record.key] = offset;
    for (const auto& [offset, record] : history_.committed) {
      if (newest[record.key] != offset) continue;
      const auto found = last_read_.find(record.key);
      if (found == last_read_.end() ? record.value.has_value() : found->second != offset) return offset;
    }
    return std::nullopt;
  }

  Reading check_timestamps() {
    for (const auto& [key, offset] : last_read_) {
      const Record& record = history_.committed.at(offset);
      if (!record.value) continue;  // the cleaner may have removed it by now
      const auto found = list_offset(record.timestamp_ms);
      if (!found) return {Reading::Kind::incomplete, found.error()};
      // A new producer aborts the old one's transaction after the record has got its timestamp. The lookup then finds that
      // marker.
      if (*found == offset || (*found == offset - 1 && !history_.committed.contains(*found))) continue;
      return {Reading::Kind::skipped, fmt::format("the timestamp of offset {} is found at {}", offset.value(), found->value())};
    }
    return {};
  }

  Reading check_settings() {
    protocol::DescribeConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 2;
    resource.resource_name = orders;
    auto& keys = resource.configuration_keys.emplace();
    for (const auto& setting : history_.topic_settings) keys.push_back(setting.first);
    const auto response = connection_.call(request);
    if (!response) return {Reading::Kind::incomplete, response.error().to_string()};
    std::map<std::string, std::string> settings;
    for (const auto& config : response->results.at(0).configs) settings[config.name] = config.value.value_or("");
    if (settings != history_.topic_settings) return {Reading::Kind::incomplete, "a committed topic setting is missing"};
    return {};
  }

  const Cluster& cluster_;
  const History& history_;
  client::Connection& connection_;
  Offset position_ = no_offset;
  std::map<std::string, Offset> last_read_;  // by key
};

}  // namespace

Reading read_back(Cluster& cluster, const History& history) {
  Reading reading{Reading::Kind::incomplete, "the victim does not lead"};
  if (!cluster.victim_leads(orders)) return reading;
  cluster.run_client([&](runtime::World& world) {
    const auto connection = client::Connection::open(world, Cluster::endpoint(victim), cluster.bootstrap().connection);
    if (connection) reading = PartitionReader{cluster, history, **connection}.read();
  });
  return reading;
}

}  // namespace squall::durability

#include "sim/features/applications/feed/bad_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/plural.h"
#include "sim/features/applications/topics/record_stream.h"

namespace squall::scenarios {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view invalid_utf8 = "\xFF\xFE"sv;
// The registry's wire format: a zero byte, and a schema id of four bytes.
constexpr std::string_view unknown_schema_prefix = "\x00\x7F\xFF\xFF\x00"sv;

UserRecord bad_record_like(UserRecord record, std::string_view kind) {
  if (kind == "repeated") return record;
  const std::string value = record.value.value_or("");
  if (kind == "tombstone") record.value.reset();
  if (kind == "malformed") record.value = value.substr(0, value.size() / 2).append(invalid_utf8);
  if (kind == "unknown_schema") {
    const std::size_t own_prefix = value.starts_with('\0') ? std::min(value.size(), unknown_schema_prefix.size()) : 0;
    record.value = std::string{unknown_schema_prefix} + value.substr(own_prefix);
  }
  record.headers.emplace_back(bad_input_header, kind);
  return record;
}

struct BadInputDeliveries final : client::DeliveryListener {
  void on_delivery(std::uint64_t /*tag*/, const client::Delivery& delivery) override {
    --pending;
    if (delivery.error) error = delivery.error->to_string();
  }

  std::int64_t pending = 0;
  std::string error;
};

}  // namespace

StepResult run_bad_input(RunningStep& step, const Feeder& feed, Random& random) {
  const std::string kind{step.spec.value("kind").draw_word(random)};
  const auto count = static_cast<std::size_t>(step.spec.value("count").draw(random));
  step.wait_until("a record of " + feed.name(), [&] { return !feed.latest().empty() || step.cluster.faults_ended; });
  if (feed.latest().empty()) return std::unexpected(feed.name() + " has written no record");
  step.begin(fmt::format("{} in {}: {}", counted(count, "bad record"), feed.spec().topic, kind), {"brokers"});
  std::vector<UserRecord> records;
  const std::size_t known = std::min(count, feed.latest().size());
  for (std::size_t at = 0; at < count; ++at)
    records.push_back(bad_record_like(feed.latest()[feed.latest().size() - known + (at % known)], kind));
  BadInputDeliveries deliveries;
  client::Producer producer{
      step.cluster.control_world(), step.cluster.cluster_options("squall-bad-input", std::chrono::seconds{5}), {}};
  for (const UserRecord& record : records) {
    const auto headers = fed_headers(record);
    const auto sent = producer.send({feed.spec().topic, PartitionIndex{record.partition}, record.timestamp_ms,
                                     fed_bytes(record.key), fed_bytes(record.value), headers},
                                    &deliveries, 0);
    if (sent) ++deliveries.pending;
    if (!sent) deliveries.error = sent.error().to_string();
  }
  step.wait_until("the acknowledgement of its records", [&] { return deliveries.pending == 0; });
  producer.close();
  return deliveries.error.empty() ? StepResult{} : std::unexpected(deliveries.error);
}

}  // namespace squall::scenarios

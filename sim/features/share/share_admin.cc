#include "sim/features/share/share_admin.h"

#include <algorithm>

#include "core/base/sort.h"
#include "core/client/admin.h"
#include "core/client/consumer.h"
#include "core/protocol/messages/alter_share_group_offsets.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_share_group_offsets.h"
#include "core/protocol/messages/share_fetch.h"
#include "core/protocol/messages/update_features.h"
#include "sim/engine/run_driver.h"
#include "sim/features/share/keys/share_keys.h"

namespace squall::scenarios::share {
namespace {

using protocol::ErrorCode;

constexpr Duration share_admin_pause = std::chrono::milliseconds{50};

template <class Result>
ShareAdmin::Outcome outcome_of_admin_call(const Result& result) {
  if (!result) return std::unexpected(result.error().to_string());
  if (result->done()) return {};
  return std::unexpected(result->message.empty() ? std::string{to_string(result->code)} : result->message);
}

}  // namespace

void ReadLog::drop_removed(std::int64_t permitted_start, const ReadLog* compacted) {
  log_start = std::max(log_start, permitted_start);
  std::erase_if(records, [&](const SeenRecord& one) {
    return one.offset < log_start ||
           (compacted != nullptr && !std::ranges::binary_search(compacted->records, one.offset, {}, &SeenRecord::offset));
  });
}

ShareAdmin::ShareAdmin(Cluster& cluster, ShareGroup& group, runtime::World& world, const client::ClusterOptions& options)
    : cluster_{cluster}, group_{group}, world_{world}, options_{options} {}

ShareAdmin::Outcome ShareAdmin::enable_dead_letters(Instant deadline) {
  const std::string prefix{cluster_.plan.broker_value("errors.deadletterqueue.topic.name.prefix").value_or("dlq.")};
  if (!group_.dead_letter_topic().starts_with(prefix))
    return std::unexpected(fmt::format("`dead_letters` must start with \"{}\"", prefix));
  constexpr std::int16_t metadata_version_with_dead_letters = 31;
  const auto connection = brokers_.any_connection(deadline);
  if (!connection) return std::unexpected(connection.error().to_string());
  for (const auto& [feature, level] :
       {std::pair{"metadata.version", metadata_version_with_dead_letters}, std::pair{"share.version", std::int16_t{2}}}) {
    protocol::UpdateFeaturesRequest request;
    request.feature_updates.emplace_back().feature = feature;
    request.feature_updates.back().max_version_level = level;
    const auto response = (*connection)->call(request, deadline);
    if (!response) return std::unexpected(response.error().to_string());
    // The metadata version may be higher already.
    if (response->error_code != 0 && level == 2)
      return std::unexpected("dead letters need Kafka 4.4: " + response->error_message.value_or(""));
  }
  const TopicPlan& source = *std::ranges::find(cluster_.plan.topics, group_.workload().topic, &TopicPlan::name);
  client::NewTopic topic;
  topic.name = group_.dead_letter_topic();
  topic.partitions = 1;
  topic.replication_factor = source.replication;
  topic.configs = {{"errors.deadletterqueue.group.enable", "true"},
                   {"cleanup.policy", "delete"},
                   {"retention.ms", "-1"},
                   {"retention.bytes", "-1"},
                   {"max.message.bytes", "100000000"},
                   {"segment.bytes", "1073741824"}};
  const auto created = client::Admin{world_, options_}.create_topics({&topic, 1}, deadline);
  if (created && created->front().code == ErrorCode::topic_already_exists) return {};  // another group uses it too
  return created ? outcome_of_admin_call(client::Result<client::Outcome>{created->front()})
                 : std::unexpected(created.error().to_string());
}

bool ShareAdmin::is_known_everywhere(const std::string& key, const std::string& value, Instant deadline) {
  protocol::DescribeConfigsRequest request;
  request.resources.push_back({std::to_underlying(client::ConfigResource::group), group_.name(), std::vector{key}});
  return brokers_.refresh(deadline) && std::ranges::all_of(std::map{brokers_.nodes()}, [&](const auto& node) {
           const auto link = brokers_.connection_to(node.first, deadline);
           const auto response = link ? (*link)->call(request, deadline) : std::unexpected(link.error());
           return response && !response->results.empty() && !response->results.front().configs.empty() &&
                  response->results.front().configs.front().value == value;
         });
}

ShareAdmin::Outcome ShareAdmin::configure(Instant deadline) {
  const auto connection = brokers_.any_connection(deadline);
  if (!connection) return std::unexpected(connection.error().to_string());
  const WorkloadPlan& workload = group_.workload();
  const auto& spec = workload.parts.get<ShareSpec>();
  const auto version = (*connection)->versions().choose<protocol::ShareFetchRequest>();
  if (version < 1) return std::unexpected("the brokers have no share groups; use Kafka 4.1 or later, or Squall's broker");
  if (version < 2 && (spec.renew == Value::word("true") || spec.acquire == Value::word("record_limit")))
    return std::unexpected("the brokers support neither renew nor record_limit; use Kafka 4.2 or later, or Squall's broker");
  std::vector<client::ConfigChange> changes{
      {.name = "share.auto.offset.reset", .value = workload.from_earliest ? "earliest" : "latest"},
      {.name = "share.isolation.level", .value = workload.client.reads_committed ? "read_committed" : "read_uncommitted"}};
  if (!group_.dead_letter_topic().empty()) {
    if (auto enabled = enable_dead_letters(deadline); !enabled) return enabled;
    changes.push_back({.name = "errors.deadletterqueue.copy.record.enable", .value = "true"});
    changes.push_back({.name = "errors.deadletterqueue.topic.name", .value = group_.dead_letter_topic()});
  }
  const auto altered =
      client::Admin{world_, options_}.alter_configs(client::ConfigResource::group, group_.name(), changes, deadline);
  if (auto outcome = outcome_of_admin_call(altered); !outcome) return outcome;
  for (const client::ConfigChange& change : changes) {
    while (!is_known_everywhere(change.name, change.value.value_or(""), deadline)) {
      if (world_.now() >= deadline) return std::unexpected("a broker does not show the group's settings");
      world_.sleep_until(world_.now() + share_admin_pause);
    }
  }
  return {};
}

ShareAdmin::Outcome ShareAdmin::skip_existing_data(Instant deadline) {
  protocol::AlterShareGroupOffsetsRequest request;
  request.group_id = group_.name();
  for (const auto& [name, history] : group_.histories()) {
    const std::int64_t first = group_.first_offset(name).value_or(0);
    if (first == 0) continue;
    if (request.topics.empty() || request.topics.back().topic_name != name.topic) request.topics.push_back({name.topic, {}});
    request.topics.back().partitions.push_back({name.partition.value(), first});
  }
  if (request.topics.empty()) return {};
  const auto code_of = [](const protocol::AlterShareGroupOffsetsResponse& response) {
    std::int16_t code = response.error_code;
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partitions) code = code == 0 ? partition.error_code : code;
    }
    return protocol::error_from_wire(code);
  };
  const auto response = coordinator_.call(request, INT16_MAX, code_of, deadline);
  return response ? Outcome{} : std::unexpected(response.error().to_string());
}

bool ShareAdmin::read_start_offsets(Instant deadline) {
  group_.without_lag().clear();
  protocol::DescribeShareGroupOffsetsRequest request;
  request.groups.push_back({group_.name(), std::nullopt});
  const auto code_of = [](const protocol::DescribeShareGroupOffsetsResponse& response) {
    return response.groups.empty() ? ErrorCode::unknown_server_error
                                   : protocol::error_from_wire(response.groups.front().error_code);
  };
  const auto response = coordinator_.call(request, INT16_MAX, code_of, deadline);
  if (!response) return false;
  for (const auto& topic : response->groups.front().topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.start_offset < 0 || !group_.uses(topic.topic_name)) continue;
      const client::TopicPartition name{topic.topic_name, PartitionIndex{partition.partition_index}};
      group_.saw_start(name, partition.start_offset);
      if (partition.lag == 0 && partition.error_code == 0) group_.without_lag().insert(name);
    }
  }
  return true;
}

std::optional<std::int64_t> ShareAdmin::read_all(const client::TopicPartition& partition, const RecordVisitor& visit) {
  client::ConsumerOptions settings;
  if (group_.workload().client.reads_committed) settings.isolation = client::IsolationLevel::read_committed;
  client::Consumer consumer{world_, options_, settings};
  consumer.assign({&partition, 1});
  Instant limit = world_.now() + settle_limit;
  const auto seek = [&](client::OffsetReset where, std::int64_t least) -> std::optional<std::int64_t> {
    consumer.reset(partition, where, Offset{least});
    while (!consumer.position(partition) && world_.now() < limit)
      world_.sleep_until(world_.now() + std::chrono::milliseconds{5});
    return consumer.position(partition).transform([](Offset one) { return one.value(); });
  };
  const std::int64_t first = group_.uses(partition.topic) ? group_.first_offset(partition).value_or(0) : 0;
  const auto end = seek(client::OffsetReset::latest, 0);
  auto start = seek(client::OffsetReset::earliest, first);
  while (end && start && consumer.position(partition).value_or(Offset{0}).value() < *end) {
    if (world_.now() >= limit) return std::nullopt;
    const auto before = consumer.position(partition);
    const auto polled = consumer.poll(world_.now() + share_admin_pause);
    if (!polled && polled.error().failure == client::Failure::out_of_range) start = seek(client::OffsetReset::earliest, first);
    if (!polled) world_.sleep_until(world_.now() + share_admin_pause);
    for (const client::ConsumedRecord& one : polled.value_or(std::span<const client::ConsumedRecord>{})) visit(one.record);
    if (consumer.position(partition) > before) limit = world_.now() + settle_limit;
  }
  return end ? start : std::nullopt;
}

std::optional<ReadLog> ShareAdmin::read_log(const client::TopicPartition& partition) {
  ReadLog log;
  const auto start = read_all(partition, [&](const protocol::RecordView& record) {
    if (log.records.empty() || log.records.back().offset < record.offset.value())
      log.records.push_back({record.offset.value(), checksum_of(record.value.value_or(ByteView{}))});
  });
  if (!start) return std::nullopt;
  log.log_start = *start;
  return log;
}

std::optional<std::map<client::TopicPartition, std::vector<SeenRecord>>> ShareAdmin::read_dead_letters() {
  std::map<client::TopicPartition, std::vector<SeenRecord>> letters;
  const auto start = read_all({group_.dead_letter_topic(), PartitionIndex{0}}, [&](const protocol::RecordView& record) {
    std::map<std::string_view, std::string_view> fields;
    protocol::HeaderReader headers = record.headers();
    for (protocol::RecordHeader header; headers.next(header);) fields[header.key] = as_text(header.value.value_or(ByteView{}));
    if (fields["__dlq.errors.group"] != group_.name()) return;
    const auto number = [&](std::string_view key) { return parse_quantity(fields[key], Unit::count).value_or(-1); };
    const client::TopicPartition source{std::string{fields["__dlq.errors.topic"]},
                                        PartitionIndex{static_cast<std::int32_t>(number("__dlq.errors.partition"))}};
    letters[source].push_back({number("__dlq.errors.offset"), checksum_of(record.value.value_or(ByteView{}))});
  });
  for (auto& [source, own] : letters) stable_sort_by(own, &SeenRecord::offset);
  return start ? std::optional{std::move(letters)} : std::nullopt;
}

}  // namespace squall::scenarios::share

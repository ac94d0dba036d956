#include "broker/share/share_service.h"

#include <charconv>

#include "broker/handlers/authorization.h"
#include "broker/share/handlers/share_handlers.h"
#include "broker/share/share_parts.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {
namespace share {
namespace {

// "GROUP:TOPIC_ID:PARTITION", where the group may contain colons.
bool is_share_partition_key(std::string_view key) {
  const std::size_t second = key.rfind(':');
  const std::size_t first =
      second == std::string_view::npos || second == 0 ? std::string_view::npos : key.rfind(':', second - 1);
  if (first == std::string_view::npos || first == 0) return false;
  std::int32_t partition = 0;
  const std::string_view number = key.substr(second + 1);
  const auto [end, error] = std::from_chars(number.begin(), number.end(), partition);
  return Uuid::parse(key.substr(first + 1, second - first - 1)) && error == std::errc{} && end == number.end();
}

std::optional<CoordinatorKind::Rejection> check_share_partition_key(const RequestContext& context, const std::string& key) {
  constexpr std::int16_t first_with_share_keys = 6;
  if (context.version < first_with_share_keys)
    return {{protocol::ErrorCode::invalid_request, "A share coordinator needs version 6 of FindCoordinator."}};
  if (!may_on_cluster(context, AclOperation::cluster_action))
    return {{protocol::ErrorCode::cluster_authorization_failed, "Cluster authorization failed."}};
  if (is_share_partition_key(key)) return std::nullopt;
  return {{protocol::ErrorCode::invalid_request, "The key must have the form GROUP:TOPIC_ID:PARTITION."}};
}

void collect_share_metrics(const ShareParts& parts, runtime::MetricPage& page) {
  constexpr std::size_t exported_shares_max = 20'000;
  if (!parts.node.config.is_broker) return;
  page.family("squall_share_sessions").add(runtime::Labels{}, parts.sessions.size());
  std::set<std::tuple<std::string, Uuid, std::int32_t>> exported;  // a group id may equal the escaped form of another
  std::size_t omitted = 0;
  parts.shares.for_each([&](LeaderShare& share) {
    const SharePartition* const state = share.peek();
    const ShareKey& key = share.key();
    if (state == nullptr) return;
    if (exported.size() == exported_shares_max ||
        !exported.emplace(runtime::label_value(key.group), key.topic_id, key.partition).second)
      return void(++omitted);
    const auto labels = runtime::Labels{}
                            .with("group", key.group)
                            .with("topic", share.partition()->name().topic)
                            .with("partition", key.partition);
    const std::int64_t unfinished = share.partition()->high_watermark().value() - state->start() - state->count_if(is_finished);
    page.family("squall_share_start_offset").add(labels, state->start());
    page.family("squall_share_lag_records").add(labels, std::max<std::int64_t>(unfinished, 0));
    page.family("squall_share_locked_records").add(labels, state->count_if([](RecordState one) {
      return one == RecordState::acquired;
    }));
  });
  if (!exported.empty()) page.family("squall_metrics_omitted").add(runtime::Labels{}.with("kind", "share_partitions"), omitted);
}

}  // namespace
}  // namespace share

ShareService::ShareService(runtime::World& world, const BrokerConfig& config, NodeStatus& status, ControlPlane& control,
                           FetchService& fetch, GroupService& groups)
    : parts_{std::make_unique<share::ShareParts>(world, config, status, control, fetch, groups)} {
  parts_->collector =
      world.metrics().add_collector([this](runtime::MetricPage& page) { share::collect_share_metrics(*parts_, page); });
}

ShareService::~ShareService() = default;

void ShareService::add_apis(ApiTable& table, CoordinatorKinds& coordinators) {
  share::add_group_apis(table, *parts_);
  share::add_record_apis(table, *parts_);
  share::add_state_apis(table, *parts_);
  share::add_offset_apis(table, *parts_);
  coordinators.push_back({2, protocol::share_state_topic_name, "The share state topic", "share partition",
                          share::check_share_partition_key, [this] { return parts_->coordinator.partitions(); }});
}

void ShareService::follow(const MetadataImage& image, const PartitionTable& partitions) {
  parts_->coordinator.follow(image, partitions);
  parts_->states.follow(image);
  parts_->shares.sweep();
}

void ShareService::begin_stop() {
  parts_->node.begin_stop();
  parts_->shares.sweep();
  parts_->states.stop();
  parts_->dead_letters.stop();
  parts_->offset_lookups.stop();
  parts_->coordinator.stop();
}

void ShareService::stop() { parts_->node.wait_for_fibers(); }

}  // namespace squall::broker

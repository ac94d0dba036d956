// What goes into the group coordinator and what comes out of it.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/coordinator/record.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/uuid.h"
#include "core/protocol/compression.h"
#include "core/protocol/messages/consumer_group_describe.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/delete_groups.h"
#include "core/protocol/messages/describe_groups.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_delete.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/sync_group.h"

namespace squall::broker {

// Kafka's `group.*` and `offsets.*`, under the same names.
struct GroupConfig {
  Duration initial_rebalance_delay = std::chrono::seconds{3};
  Duration min_session_timeout = std::chrono::seconds{6};
  Duration max_session_timeout = std::chrono::minutes{30};
  std::size_t max_size = 0x7FFF'FFFF;
  std::size_t offset_metadata_max_bytes = 4096;
  Duration consumer_session_timeout = std::chrono::seconds{45};
  Duration consumer_heartbeat_interval = std::chrono::seconds{5};
  std::size_t consumer_max_size = 0x7FFF'FFFF;
  bool upgrades = true;    // a classic group becomes one of the consumer protocol when a member of that kind joins
  bool downgrades = true;  // and the other way round, when the last one has left
  Duration offsets_retention = std::chrono::hours{24 * 7};
  Duration offsets_retention_check_interval = std::chrono::minutes{10};
  std::size_t record_bytes_max = std::size_t{1} << 20;         // of the offsets topic: a larger record could not be appended
  protocol::Codec codec = protocol::Codec::none;               // `record_bytes_max` applies to the batch after this compression
  std::size_t uncompressed_bytes_max = std::size_t{64} << 20;  // the log's limit for a batch before compression
  std::string_view extension_type{};                           // the group type that a GroupExtension serves; a literal
};

// The topics of the cluster, as the metadata has them now.
class GroupTopics {
 public:
  struct Topic {
    Uuid id;
    std::int32_t partitions = 0;
  };
  // Nothing if there is none.
  [[nodiscard]] virtual std::optional<Topic> find(std::string_view name) const = 0;
  [[nodiscard]] virtual std::optional<std::string> name_of(Uuid id) const = 0;
  // Those whose whole name matches. The error says what is wrong with the expression.
  [[nodiscard]] virtual std::expected<std::set<std::string>, std::string> matching(const std::string& regex) const = 0;
  // A dynamic setting of one group, such as `consumer.session.timeout.ms`. Nothing if the broker's default applies.
  [[nodiscard]] virtual std::optional<Duration> group_setting(std::string_view /*group*/, std::string_view /*key*/) const {
    return std::nullopt;
  }
  // Whether an earlier coordinator may have known topics that are missing here.
  [[nodiscard]] virtual bool may_be_stale() const { return false; }
  // Whether the topic had this id before a cluster link replaced it by a copy with the same offsets.
  [[nodiscard]] virtual bool had_id(std::string_view /*name*/, Uuid /*id*/) const { return false; }

 protected:
  ~GroupTopics() = default;
};

// The topics that the sender of a request may subscribe to by regular expression.
class TopicFilter {
 public:
  [[nodiscard]] virtual bool passes(std::string_view topic) const = 0;
  // Changes whenever `passes` may have.
  [[nodiscard]] virtual std::uint64_t version() const = 0;

 protected:
  ~TopicFilter() = default;
};

// Both clocks: timers go by the one that never jumps, what is written down by the other. And what there is at the time.
struct GroupMoment {
  Instant now;
  std::int64_t wall_ms = 0;
  const GroupTopics* topics = nullptr;
  const TopicFilter* topic_filter = nullptr;  // null: all topics pass; valid during one call

  [[nodiscard]] Duration setting(std::string_view group, std::string_view key, Duration fallback) const {
    return topics == nullptr ? fallback : topics->group_setting(group, key).value_or(fallback);
  }
};

// The shell's name for a request, by which it is answered; never used twice.
using GroupRequestId = CoordinatorRequestId;

struct GroupCall {
  GroupMoment at;
  GroupRequestId request = 0;
  std::int16_t version = 0;
  std::string_view client_id;
  std::string_view client_host;
  std::int64_t connection = 0;  // that the request came by; from 1
};

// ---- requests that name several groups, taken apart ----

struct FetchGroupOffsets : protocol::OffsetFetchRequest::OffsetFetchRequestGroup {
  bool require_stable = false;  // KIP-447
};
struct DescribeGroup {
  std::string group_id;
};
struct DeleteGroup {
  std::string group_id;
};
struct DescribeConsumerGroup {
  std::string group_id;
};

// ---- transactions ----

// TxnOffsetCommit. The call has the version of that API.
struct TransactionalCommit : protocol::OffsetCommitRequest {
  ProducerId producer_id = no_producer;
  ProducerEpoch producer_epoch{-1};
};

// A marker for the coordinator's partition, from WriteTxnMarkers.
struct OffsetsMarker {
  ProducerId producer_id = no_producer;
  ProducerEpoch producer_epoch{-1};
  bool commit = false;
  std::int32_t coordinator_epoch = -1;
};
struct MarkerWritten {
  std::int16_t error_code = 0;
};

using GroupAnswer =
    std::variant<protocol::JoinGroupResponse, protocol::SyncGroupResponse, protocol::HeartbeatResponse,
                 protocol::LeaveGroupResponse, protocol::OffsetCommitResponse, protocol::OffsetDeleteResponse,
                 protocol::OffsetFetchResponse::OffsetFetchResponseGroup, protocol::DescribeGroupsResponse::DescribedGroup,
                 protocol::DeleteGroupsResponse::DeletableGroupResult, protocol::ConsumerGroupHeartbeatResponse,
                 protocol::ConsumerGroupDescribeResponse::DescribedGroup, MarkerWritten>;

// Which of them answers a request.
template <class Request>
struct GroupAnswerTo {
  using Type = typename Request::Response;
};
template <>
struct GroupAnswerTo<FetchGroupOffsets> {
  using Type = protocol::OffsetFetchResponse::OffsetFetchResponseGroup;
};
template <>
struct GroupAnswerTo<DescribeGroup> {
  using Type = protocol::DescribeGroupsResponse::DescribedGroup;
};
template <>
struct GroupAnswerTo<DescribeConsumerGroup> {
  using Type = protocol::ConsumerGroupDescribeResponse::DescribedGroup;
};
template <>
struct GroupAnswerTo<DeleteGroup> {
  using Type = protocol::DeleteGroupsResponse::DeletableGroupResult;
};

// All that may be asked of a coordinator; who asks keeps it for as long as it is looked at.
using GroupRequest =
    std::variant<const protocol::JoinGroupRequest*, const protocol::SyncGroupRequest*, const protocol::HeartbeatRequest*,
                 const protocol::LeaveGroupRequest*, const protocol::OffsetCommitRequest*, const protocol::OffsetDeleteRequest*,
                 const protocol::ConsumerGroupHeartbeatRequest*, const FetchGroupOffsets*, const DescribeGroup*,
                 const DescribeConsumerGroup*, const DeleteGroup*, const TransactionalCommit*>;

// ---- effects ----

// How many records a coordinator has written since it was loaded; what it was loaded from counts as the first.
using GroupPosition = CoordinatorPosition;

// As it stands in `__consumer_offsets`; without a value it is a tombstone.
using GroupRecord = CoordinatorRecord;

struct GroupReply {
  GroupRequestId request = 0;
  GroupPosition after = 0;  // it leaves when so many records are committed
  GroupAnswer answer;
};

// What an operator would want to know happened to a group.
struct GroupNews {
  GroupPosition after = 0;
  bool stable = false;  // its members have their assignment; else a rebalance has begun
  std::string group;
  std::int32_t generation = 0;
  std::size_t members = 0;
  std::string_view reason;  // of a rebalance; a literal
};

// `records` are appended in their order, those of one step together. Nothing else waits for anything but its `after`.
struct GroupEffects {
  std::vector<GroupRecord> records;
  std::vector<GroupReply> replies;
  std::vector<GroupNews> news;
  std::optional<RecordTransaction> transaction;  // of all `records`
};

}  // namespace squall::broker

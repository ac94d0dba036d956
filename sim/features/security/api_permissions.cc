#include "sim/features/security/api_permissions.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "core/protocol/api.h"
#include "core/protocol/messages/add_offsets_to_txn.h"
#include "core/protocol/messages/add_partitions_to_txn.h"
#include "core/protocol/messages/add_raft_voter.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/alter_client_quotas.h"
#include "core/protocol/messages/alter_configs.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/alter_replica_log_dirs.h"
#include "core/protocol/messages/alter_share_group_offsets.h"
#include "core/protocol/messages/alter_user_scram_credentials.h"
#include "core/protocol/messages/assign_replicas_to_dirs.h"
#include "core/protocol/messages/begin_quorum_epoch.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/consumer_group_describe.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/controller_registration.h"
#include "core/protocol/messages/create_acls.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_acls.h"
#include "core/protocol/messages/delete_groups.h"
#include "core/protocol/messages/delete_records.h"
#include "core/protocol/messages/delete_share_group_offsets.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/describe_acls.h"
#include "core/protocol/messages/describe_client_quotas.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_groups.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "core/protocol/messages/describe_producers.h"
#include "core/protocol/messages/describe_quorum.h"
#include "core/protocol/messages/describe_share_group_offsets.h"
#include "core/protocol/messages/describe_topic_partitions.h"
#include "core/protocol/messages/describe_transactions.h"
#include "core/protocol/messages/describe_user_scram_credentials.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/end_quorum_epoch.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/envelope.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/fetch_snapshot.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/join_group.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/list_config_resources.h"
#include "core/protocol/messages/list_groups.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/list_transactions.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_delete.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/offset_for_leader_epoch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/remove_raft_voter.h"
#include "core/protocol/messages/share_fetch.h"
#include "core/protocol/messages/share_group_describe.h"
#include "core/protocol/messages/share_group_heartbeat.h"
#include "core/protocol/messages/sync_group.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/protocol/messages/unregister_broker.h"
#include "core/protocol/messages/update_features.h"
#include "core/protocol/messages/update_raft_voter.h"
#include "core/protocol/messages/vote.h"
#include "core/protocol/messages/write_txn_markers.h"
#include "core/protocol/record_batch_builder.h"

namespace squall::scenarios::conformance {
namespace permissions {
namespace {

using namespace protocol;
using Op = AclOperation;

constexpr std::array topic_operations{Op::read,  Op::write,    Op::create,           Op::remove,
                                      Op::alter, Op::describe, Op::describe_configs, Op::alter_configs};
constexpr std::array group_operations{Op::read, Op::remove, Op::describe, Op::describe_configs, Op::alter_configs};
constexpr std::int32_t unknown_id = 9999;  // of a node or a producer

// An element of a response, at any depth.
struct Part {
  std::string name;  // of its topic or group, if it has one
  ErrorCode code = ErrorCode::none;
  std::int32_t operations = INT32_MIN;

  [[nodiscard]] bool is_denial() const {
    using enum ErrorCode;
    return code == topic_authorization_failed || code == group_authorization_failed || code == cluster_authorization_failed ||
           code == transactional_id_authorization_failed;
  }
};

// What a request needs. With `on_topic`, it names both topics, and each is authorized separately.
struct Need {
  bool is_met = true;
  Op on_topic = Op::unknown;
  bool covers_topics = false;  // a permission on the cluster replaces `on_topic`
};

// Kafka's messages use the same few field names, so one function can fill or read them all.
// NOLINTNEXTLINE(bugprone-macro-parentheses)
#define SQUALL_IF_VALID(expression) \
  if constexpr (requires { expression; }) (void)(expression)

class Tester {
 public:
  explicit Tester(const PermissionRound& round) : round_{round}, tenant_{round.tenant} {}

  void test_records() {
    send<ProduceRequest>({true, Op::write}, [&](auto& request) {
      request.transactional_id.reset();
      request.acks = 1;
      add_topics(request.topic_data);
      for (auto& topic : request.topic_data) topic.partition_data.emplace_back().records = Records::of(round_.batch);
    });
    send<FetchRequest>({true, Op::read});
    if (!on_cluster(Op::cluster_action))
      send<FetchRequest>({false}, [&](auto& request) {
        (version_ >= 15 ? request.replica_state.replica_id : request.replica_id) = unknown_id;
      });
    send<ListOffsetsRequest>({true, Op::describe}, [](auto& request) { request.replica_id = -1; });
    send<OffsetForLeaderEpochRequest>({true, Op::describe, on_cluster(Op::cluster_action)});
    send<DeleteRecordsRequest>({true, Op::remove});
    send<DescribeProducersRequest>({true, Op::read});
    const bool may_write = on_cluster(Op::idempotent_write) || on_topic(0, Op::write) || on_topic(1, Op::write);
    send<InitProducerIdRequest>({may_write || tenant_.allows_everyone}, [](auto& request) {
      request.transactional_id.reset();
      request.producer_id = -1;
    });
  }

  void test_topics() {
    send<MetadataRequest>({true, Op::describe}, [&](auto& request) {
      for (const std::string& name : tenant_.topics) request.topics->emplace_back().name = name;
      request.include_topic_authorized_operations = version_ >= 8;
    });
    send<DescribeTopicPartitionsRequest>({true, Op::describe});
    const auto all_topics = [&](auto& request) {
      if (version_ > 0) request.topics.reset();
    };
    if (send<MetadataRequest>({}, all_topics)) judge_listed_topics(true);
    if (send<DescribeTopicPartitionsRequest>({}, [](auto& request) { request.topics.clear(); })) judge_listed_topics(false);
    send<CreatePartitionsRequest>({true, Op::alter});
    const auto created = send<CreateTopicsRequest>({true, Op::create, on_cluster(Op::create)}, [&](auto& request) {
      request.validate_only = round_.random.below(2) == 0;
      for (auto& topic : request.topics) {
        topic.name += "-new";
        topic.num_partitions = 1;
        topic.replication_factor = tenant_.replication;
      }
    });
    for (const auto& topic : created.value_or(CreateTopicsResponse{}).topics) {
      expect(!topic.configs || topic.configs->empty() || may(AclResource::topic, topic.name, Op::describe_configs), "disclosed",
             "returns the settings of " + topic.name);
    }
    // For a topic that does not exist, the response depends only on Describe, and is not judged if that is granted.
    send<DeleteTopicsRequest>({true, Op::remove, on_cluster(Op::remove)}, [&](auto& request) {
      request.topics.clear();
      for (const std::string& name : tenant_.topics) {
        if (version_ >= 6) request.topics.emplace_back().name = name + "-new";
        if (version_ < 6) request.topic_names.push_back(name + "-new");
      }
    });
    test_configs<DescribeConfigsRequest>(Op::describe_configs);
    test_configs<AlterConfigsRequest>(Op::alter_configs);
    test_configs<IncrementalAlterConfigsRequest>(Op::alter_configs);
  }

  // Topic ids, automatic creation and transactional batches. A request that would change a topic is sent only without its
  // grant.
  void test_indirect_access() {
    const std::size_t index = round_.random.below(tenant_.topics.size());
    const std::string& name = tenant_.topics.at(index);
    const bool describes = on_topic(index, Op::describe);
    const auto by_id = [&](auto& topics) {
      topics.resize(1);
      topics[0].name.reset();
      topics[0].topic_id = tenant_.topic_ids.at(index);
    };
    const auto judge_name = [&](const auto& topics) {
      for (const auto& topic : topics) expect(describes || topic.name != name, "disclosed", "returns the name of a topic id");
    };
    if (const auto found = send<MetadataRequest>({describes}, [&](auto& request) { by_id(*request.topics); }, 12))
      judge_name(found->topics);
    if (!on_cluster(Op::remove) && !on_topic(index, Op::remove)) {
      if (const auto found = send<DeleteTopicsRequest>({false}, [&](auto& request) { by_id(request.topics); }, 6))
        judge_name(found->responses);
    }
    const auto missing = [&](auto& request) { request.topics->emplace_back().name = name + "-missing"; };
    const bool is_permitted = describes && !tenant_.auto_creates;
    if (!on_cluster(Op::create) && !on_topic(index, Op::create) && send<MetadataRequest>({is_permitted}, missing))
      expect(is_permitted || std::ranges::any_of(parts_, &Part::is_denial), "no_grant", "was not denied for a missing topic");
    if (may(AclResource::transactional_id, tenant_.name, Op::write)) return;
    RecordBatchBuilder builder;
    builder.start(
        {.transactional = true, .producer_id = ProducerId{unknown_id}, .producer_epoch = ProducerEpoch{0}, .base_sequence = 0});
    builder.append(0, std::nullopt, std::nullopt);
    const auto fill = [&, batch = builder.finish()](auto& request) {
      request.acks = -1;
      add_topics(request.topic_data);
      for (auto& topic : request.topic_data) topic.partition_data.emplace_back().records = Records::of(batch);
    };
    if (send<ProduceRequest>({false}, fill))
      expect(parts_.back().code == ErrorCode::transactional_id_authorization_failed, "no_grant", "may use a transactional id");
  }

  void test_groups() {
    const bool reads = on_group(Op::read);
    const bool describes = on_group(Op::describe);
    find_coordinator(describes, 0);
    send_each<JoinGroupRequest, SyncGroupRequest, HeartbeatRequest>(reads);
    send<LeaveGroupRequest>({reads}, [&](auto& request) {
      if (version_ >= 3) request.members.emplace_back().member_id = std::exchange(request.member_id, "");
    });
    send<ConsumerGroupHeartbeatRequest>({reads && on_topic(0, Op::describe)}, [&](auto& request) {
      request.member_epoch = 5;
      request.subscribed_topic_names = std::vector{tenant_.topics[0]};
    });
    send<OffsetCommitRequest>({reads, Op::read}, [](auto& request) { request.member_id.clear(); });
    for (const bool is_listing : {false, true}) {
      const auto select = [&](auto& request) {
        const auto fill = [&](auto& group) { is_listing ? group.topics.reset() : add_topics(*group.topics); };
        if (version_ < 8) return fill(request);
        request.groups.emplace_back().group_id = std::exchange(request.group_id, "");
        fill(request.groups.back());
      };
      if (send<OffsetFetchRequest>({describes, is_listing ? Op::unknown : Op::describe}, select, is_listing ? 2 : 0) &&
          is_listing)
        judge_listed_topics(false);
    }
    send<DescribeGroupsRequest>({describes}, [&](auto& request) {
      request.groups = {tenant_.name};
      request.include_authorized_operations = version_ >= 3;
    });
    send<ConsumerGroupDescribeRequest>({describes}, [&](auto& request) { request.group_ids = {tenant_.name}; });
    if (send<ListGroupsRequest>({}) && !on_cluster(Op::describe)) judge_listing(AclResource::group);
    send<OffsetDeleteRequest>({on_group(Op::remove), Op::read});
    send<DeleteGroupsRequest>({on_group(Op::remove)}, [&](auto& request) { request.groups_names = {tenant_.name}; });
  }

  // A request that would create or change a group is sent only without its grant.
  void test_share_groups() {
    const bool reads = on_group(Op::read);
    send<ShareGroupHeartbeatRequest>({reads && on_topic(0, Op::describe)}, [&](auto& request) {
      request.member_epoch = 5;
      request.subscribed_topic_names = std::vector{tenant_.topics[0]};
    });
    send<ShareGroupDescribeRequest>({on_group(Op::describe)}, [&](auto& request) { request.group_ids = {tenant_.name}; });
    if (!reads || !on_topic(0, Op::read)) send<ShareFetchRequest>({false}, [](auto& request) { request.topics.resize(1); });
    send<DescribeShareGroupOffsetsRequest>({on_group(Op::describe)},
                                           [&](auto& request) { request.groups.push_back({tenant_.name, std::nullopt}); });
    if (!reads) send<AlterShareGroupOffsetsRequest>({false});
    if (!on_group(Op::remove)) send<DeleteShareGroupOffsetsRequest>({false});
  }

  void test_transactions() {
    const bool writes = may(AclResource::transactional_id, tenant_.name, Op::write);
    const bool describes = may(AclResource::transactional_id, tenant_.name, Op::describe);
    find_coordinator(describes, 1);
    send<InitProducerIdRequest>({writes}, [&](auto& request) {
      request.transactional_id = fmt::format("{}-{}", tenant_.name, round_.random.next());
      request.transaction_timeout_ms = 1000;
      request.producer_id = -1;
    });
    const auto from_producer = [&](auto& request) {
      request.v3_and_below_transactional_id = tenant_.name;
      add_topics(request.v3_and_below_topics);
    };
    send<AddPartitionsToTxnRequest>({writes, Op::write}, from_producer, 0, 3);
    send<AddPartitionsToTxnRequest>({on_cluster(Op::cluster_action)}, nullptr, 4);
    send<AddOffsetsToTxnRequest>({writes && on_group(Op::read)});
    send<EndTxnRequest>({writes});
    // The member is unknown, so no offset is written.
    send<TxnOffsetCommitRequest>(
        {writes && on_group(Op::read), Op::read}, [](auto& request) { request.generation_id_or_member_epoch = 5; }, 3);
    // A delayed request may find a later grant, so it names no partition that exists.
    const auto fill_marker = [&](auto& request) {
      add_topics(request.markers.emplace_back().topics);
      for (auto& topic : request.markers.back().topics) topic.partition_indexes = {unknown_id};
    };
    if (!on_cluster(Op::cluster_action) && !on_cluster(Op::alter)) send<WriteTxnMarkersRequest>({false}, fill_marker);
    send<DescribeTransactionsRequest>({describes}, [&](auto& request) { request.transactional_ids = {tenant_.name}; });
    if (send<ListTransactionsRequest>({})) judge_listing(AclResource::transactional_id);
  }

  // Brokers and controllers serve these.
  void test_cluster() {
    const bool alters = on_cluster(Op::alter);
    send_each<ListPartitionReassignmentsRequest, DescribeQuorumRequest, DescribeUserScramCredentialsRequest>(
        on_cluster(Op::describe));
    send<DescribeLogDirsRequest>({on_cluster(Op::describe)}, nullptr, 3);
    send_each<ListConfigResourcesRequest, DescribeClientQuotasRequest>(on_cluster(Op::describe_configs));
    send_each<AlterPartitionReassignmentsRequest, UnregisterBrokerRequest, AddRaftVoterRequest, RemoveRaftVoterRequest>(alters);
    send<UpdateFeaturesRequest>({alters}, [](auto& request) { request.feature_updates.emplace_back().feature = "unknown"; }, 1);
    send<ElectLeadersRequest>({alters}, nullptr, 1);
    send<AlterReplicaLogDirsRequest>({alters}, [&](auto& request) { add_topics(request.dirs.emplace_back().topics); });
    send<AlterUserScramCredentialsRequest>({alters}, [](auto& request) { request.deletions.push_back({"nobody", 1}); });
    send<AlterClientQuotasRequest>({on_cluster(Op::alter_configs)}, [](auto& request) {
      request.entries.push_back({{{"user", "nobody"}}, {{"producer_byte_rate", 1e9, false}}});
    });
    send<CreateAclsRequest>({alters},
                            [](auto& request) { request.creations.push_back({2, "unused", 3, "User:nobody", "*", 3, 3}); });
    send<DeleteAclsRequest>({alters},
                            [](auto& request) { request.filters.push_back({2, "unused", 3, "User:nobody", "*", 3, 3}); });
    const auto described = send<DescribeAclsRequest>({on_cluster(Op::describe)}, [&](auto& request) {
      request = {1, std::nullopt, 1, "User:" + tenant_.user, std::nullopt, 1, 1};
    });
    if (!described || described->error_code != 0) return;
    std::size_t count = 0;
    for (const auto& resource : described->resources) count += resource.acls.size();
    expect(count == tenant_.acls.size(), "wrong_description", fmt::format("lists {} of {} ACLs", count, tenant_.acls.size()));
  }

  void test_controller_listing() { send<DescribeClusterRequest>({on_cluster(Op::alter)}); }

  // With the permission, these would disturb the cluster.
  void test_requests_of_nodes() {
    if (on_cluster(Op::cluster_action)) return;
    send_each<VoteRequest, BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchSnapshotRequest, UpdateRaftVoterRequest,
              EnvelopeRequest, BrokerRegistrationRequest, BrokerHeartbeatRequest, ControllerRegistrationRequest,
              AlterPartitionRequest, AllocateProducerIdsRequest, AssignReplicasToDirsRequest>(false);
    send<FetchRequest>({false}, nullptr, 13);
  }

 private:
  [[nodiscard]] bool may(AclResource resource, std::string_view name, Op operation) const {
    return std::ranges::any_of(tenant_.acls, [&](const client::Acl& acl) {
      const Op granted = acl.operation;
      const bool implies_describe =
          granted == Op::read || granted == Op::write || granted == Op::remove || granted == Op::alter;
      return acl.resource == resource && name.starts_with(acl.name) &&
             (granted == operation || (operation == Op::describe && implies_describe) ||
              (operation == Op::describe_configs && granted == Op::alter_configs));
    });
  }
  [[nodiscard]] bool on_topic(std::size_t index, Op operation) const {
    return may(AclResource::topic, tenant_.topics.at(index), operation);
  }
  [[nodiscard]] bool on_group(Op operation) const { return may(AclResource::group, tenant_.name, operation); }
  [[nodiscard]] bool on_cluster(Op operation) const { return may(AclResource::cluster, cluster_resource_name, operation); }

  template <class Topic>
  void add_topics(std::vector<Topic>& topics) const {
    for (std::size_t index = 0; index < tenant_.topics.size(); ++index) {
      [[maybe_unused]] Topic& topic = topics.emplace_back();
      SQUALL_IF_VALID(topic.name = tenant_.topics.at(index));
      SQUALL_IF_VALID(topic.topic = tenant_.topics.at(index));
      SQUALL_IF_VALID(topic.topic_id = tenant_.topic_ids.at(index));
      SQUALL_IF_VALID(topic.partitions.emplace_back());
      SQUALL_IF_VALID(topic.partition_indexes.emplace_back());
    }
  }

  template <class Element>
  void read_list(const std::vector<Element>& list, const std::string& name) {
    for (const Element& element : list) read(element, name);
  }

  template <class Element>
  void read([[maybe_unused]] const Element& element, const std::string& outer) {
    Part part{.name = outer};
    SQUALL_IF_VALID(part.name = element.name);
    SQUALL_IF_VALID(part.name = element.name.value_or(""));
    SQUALL_IF_VALID(part.name = element.topic);
    SQUALL_IF_VALID(part.name = element.resource_name);
    SQUALL_IF_VALID(part.name = element.group_id);
    SQUALL_IF_VALID(part.name = element.transactional_id);
    if constexpr (requires { element.topic_id; }) {
      if (element.topic_id == tenant_.topic_ids[0]) part.name = tenant_.topics[0];
      if (element.topic_id == tenant_.topic_ids[1]) part.name = tenant_.topics[1];
    }
    SQUALL_IF_VALID(part.code = error_from_wire(element.error_code));
    SQUALL_IF_VALID(part.code = error_from_wire(element.partition_error_code));
    SQUALL_IF_VALID(part.operations = element.topic_authorized_operations);
    SQUALL_IF_VALID(part.operations = element.authorized_operations);
    parts_.push_back(part);
    SQUALL_IF_VALID(read_list(element.topics, part.name));
    SQUALL_IF_VALID(read_list(element.responses, part.name));
    SQUALL_IF_VALID(read_list(element.results, part.name));
    SQUALL_IF_VALID(read_list(element.groups, part.name));
    SQUALL_IF_VALID(read_list(element.partitions, part.name));
    SQUALL_IF_VALID(read_list(element.partition_responses, part.name));
    SQUALL_IF_VALID(read_list(element.coordinators, part.name));
    SQUALL_IF_VALID(read_list(element.entries, part.name));
    SQUALL_IF_VALID(read_list(element.filter_results, part.name));
    SQUALL_IF_VALID(read_list(element.markers, part.name));
    SQUALL_IF_VALID(read_list(element.transaction_states, part.name));
    SQUALL_IF_VALID(read_list(element.results_by_topic_v3_and_below, part.name));
    SQUALL_IF_VALID(read_list(element.results_by_partition, part.name));
  }

  // Sends the request in a random version, and judges the response. Its arguments change nothing that other clients use.
  template <class Request>
  std::optional<typename Request::Response> send(Need need, const std::function<void(Request&)>& adjust = nullptr,
                                                 std::int16_t lowest = 0, std::int16_t highest = INT16_MAX) {
    const auto newest = round_.connection.versions().choose<Request>(highest);
    if (!newest || *newest < lowest || !round_.goes_on()) return std::nullopt;
    api_ = Request::api_key;
    version_ = static_cast<std::int16_t>(round_.random.between(std::max(lowest, Request::version_min), *newest));
    Request request;
    SQUALL_IF_VALID(request.group_id = tenant_.name);
    SQUALL_IF_VALID(request.transactional_id = tenant_.name);
    SQUALL_IF_VALID(request.member_id = "stranger");
    SQUALL_IF_VALID(request.producer_id = unknown_id);
    SQUALL_IF_VALID(request.broker_id = unknown_id);
    SQUALL_IF_VALID(request.timeout_ms = 500);
    SQUALL_IF_VALID(request.validate_only = true);
    SQUALL_IF_VALID(request.protocol_type = "consumer");
    SQUALL_IF_VALID(request.protocol_name = "range");
    SQUALL_IF_VALID(add_topics(request.topics));
    if (adjust) adjust(request);
    auto response = round_.connection.call(request, body_, end_of_time, version_);
    if (!response) return std::nullopt;
    parts_.clear();
    read(*response, "");
    judge(need);
    return *std::move(response);
  }

  template <class... Requests>
  void send_each(bool is_permitted) {
    (send<Requests>({is_permitted}), ...);
  }

  void find_coordinator(bool is_permitted, std::int8_t type) {
    const auto fill = [&](auto& request) {
      request.key_type = type;
      (version_ >= 4 ? request.coordinator_keys.emplace_back() : request.key) = tenant_.name;
    };
    send<FindCoordinatorRequest>({is_permitted}, fill, type == 0 ? 0 : 1);
  }

  template <class Request>
  void test_configs(Op operation) {
    const auto of = [](std::int8_t type, std::vector<std::string> names) {
      return [type, names = std::move(names)](auto& request) {
        for (const std::string& name : names) {
          auto& resource = request.resources.emplace_back();
          resource.resource_type = type;
          resource.resource_name = name;
        }
      };
    };
    constexpr std::int8_t topic = 2;
    constexpr std::int8_t broker = 4;
    constexpr std::int8_t group = 32;
    send<Request>({true, operation}, of(topic, {tenant_.topics[0], tenant_.topics[1]}));
    send<Request>({on_cluster(operation)}, of(broker, {""}));
    send<Request>({on_group(operation)}, of(group, {tenant_.name}));
  }

  void expect(bool holds, std::string_view code, std::string_view problem) const {
    round_.check.expect(holds, code, {.item = tenant_.user}, "{} v{} from {} to {} {}", api_info(api_)->name, version_,
                        tenant_.user, round_.connection.endpoint().host, problem);
  }

  void judge(Need need) const {
    const bool per_topic = need.on_topic != Op::unknown;
    for (std::size_t index = 0; index < (per_topic ? 2U : 1U); ++index) {
      bool is_denied = false;
      bool is_undecided = false;  // a request may fail before it is authorized, for example on its way to the controller
      for (const Part& part : parts_) {
        if (per_topic && part.name.starts_with(tenant_.topics.at(1 - index))) continue;
        is_denied = is_denied || part.is_denial();
        // As in Kafka, a disabled share.version is reported first.
        const bool is_disabled = part.code == ErrorCode::unsupported_version && api_info(api_)->name.contains("Share");
        is_undecided = is_undecided || is_retriable(part.code) || is_disabled;
        if (need.is_met && part.code == ErrorCode::group_id_not_found) is_undecided = true;  // it replaces the topics
      }
      const std::string subject = per_topic ? " for " + tenant_.topics.at(index) : "";
      if (need.is_met && (!per_topic || need.covers_topics || on_topic(index, need.on_topic))) {
        expect(!is_denied, "denied", "was denied" + subject + ", although every server knew of its grant");
      } else if (is_denied || !is_undecided) {
        expect(is_denied, "no_grant", "was not denied" + subject + ", although it had no grant");
      }
    }
    for (const Part& part : parts_) judge_operations(part);
  }

  void judge_operations(const Part& part) const {
    if (part.operations == INT32_MIN || part.code != ErrorCode::none || !part.name.starts_with(tenant_.name)) return;
    const bool is_group = part.name == tenant_.name;
    std::uint32_t expected = 0;
    for (const Op operation : is_group ? std::span<const Op>{group_operations} : topic_operations) {
      if (may(is_group ? AclResource::group : AclResource::topic, part.name, operation))
        expected |= 1U << static_cast<unsigned>(operation);
    }
    expect(std::cmp_equal(part.operations, expected), "wrong_description",
           fmt::format("reports the operations {:#x} on {} instead of {:#x}", part.operations, part.name, expected));
  }

  void judge_listing(AclResource resource) const {
    for (const Part& part : parts_) {
      const bool is_open = tenant_.allows_everyone && !part.name.starts_with(tenant_.name);
      if (part.name.empty() || is_open || (resource == AclResource::topic && part.name == tenant_.name)) continue;
      expect(may(resource, part.name, Op::describe), "disclosed", "lists " + part.name + " without a grant");
    }
  }

  void judge_listed_topics(bool is_complete) const {
    judge_listing(AclResource::topic);
    for (const std::string& topic : tenant_.topics) {
      if (is_complete && may(AclResource::topic, topic, Op::describe))
        expect(std::ranges::count(parts_, topic, &Part::name) > 0, "denied", "does not list " + topic);
    }
  }

  const PermissionRound& round_;
  const Tenant& tenant_;
  client::ResponseBody body_;
  // The last request and its response.
  std::int16_t api_ = 0;
  std::int16_t version_ = 0;
  std::vector<Part> parts_;
};

#undef SQUALL_IF_VALID

}  // namespace
}  // namespace permissions

std::vector<client::Acl> sample_grants(const Tenant& tenant, std::uint64_t percent, Random& random) {
  using permissions::Op;
  using enum protocol::AclResource;
  std::vector<client::Acl> acls;
  const auto sample = [&](protocol::AclResource resource, std::string_view name, std::span<const Op> operations) {
    const auto pattern = resource == cluster ? protocol::AclPattern::literal : protocol::AclPattern::prefixed;
    for (const Op operation : operations) {
      if (random.below(100) < percent)
        acls.push_back({resource, std::string{name}, pattern, "User:" + tenant.user, "*", operation});
    }
  };
  for (const std::string& name : tenant.topics) sample(topic, name, permissions::topic_operations);
  sample(group, tenant.name, permissions::group_operations);
  sample(transactional_id, tenant.name, std::array{Op::write, Op::describe});
  sample(cluster, protocol::cluster_resource_name,
         std::array{Op::create, Op::remove, Op::alter, Op::describe, Op::cluster_action, Op::describe_configs,
                    Op::alter_configs, Op::idempotent_write});
  return acls;
}

void test_broker_permissions(const PermissionRound& round) {
  permissions::Tester tester{round};
  tester.test_records();
  tester.test_topics();
  tester.test_indirect_access();
  tester.test_cluster();
  if (!round.tenant.uses_coordinators) return;
  tester.test_groups();
  tester.test_share_groups();
  tester.test_transactions();
}

void test_controller_permissions(const PermissionRound& round) {
  permissions::Tester tester{round};
  tester.test_cluster();
  tester.test_controller_listing();
  tester.test_requests_of_nodes();
}

}  // namespace squall::scenarios::conformance

// A topic with records is reconfigured, and then either reassigned, or deleted and created again under its name (KIP-516).
#include <array>

#include "broker/config/config.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/alter_replica_log_dirs.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/describe_log_dirs.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/metadata.h"
#include "sim/features/api/conformance/group_round.h"
#include "sim/features/api/conformance/scratch_topic.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios::conformance {
namespace {

// By the value of Codec. The last keeps the producer's codec.
constexpr std::array compression_types{"uncompressed", "gzip", "snappy", "lz4", "zstd", "producer"};

class LifecycleRound {
 public:
  LifecycleRound(ApiClient& api, const std::string& name) : api_{api}, topic_{api, name} {}

  void run(bool moves) {
    if (!create()) return;
    while_first_leader([this] {
      write_and_read();
      if (api_.cluster.plan.disks > 1) move_to_any_directory();
      if (api_.random.chance(1, 2)) reconfigure();
    });
    moves ? reassign() : recreate();
  }

 private:
  [[nodiscard]] std::uint64_t unanswered_forwards() const {
    return api_.cluster.inspector == nullptr ? 0 : api_.cluster.inspector->unanswered_forwards();
  }

  // A change that a broker has forwarded twice may also reach the next topic of the same name.
  void while_first_leader(const std::function<void()>& steps) {
    api_.hold_violations();
    steps();
    const bool was_complete = api_.is_active();
    api_.resume_round();
    const bool is_confirmed = topic_.has_first_leader() && unanswered_forwards() == forwards_at_start_;
    api_.release_violations(is_confirmed);
    if (!was_complete || !is_confirmed) api_.end_round();
  }

  bool create() {
    records_.clear();
    compression_ = api_.random.below(compression_types.size());
    return topic_.create(compression_types[compression_]);
  }

  // Both topics get the same producer and sequence numbers, so the second must not inherit the producer state.
  void write_and_read() {
    const broker::BrokerConfig& config = *api_.broker().config;
    const bool has_room = !api_.cluster.plan.disk_size && config.integer("socket.request.max.bytes") > 100'000;
    for (std::int32_t left = api_.between(1, 3); left > 0 && api_.is_active(); --left) {
      const protocol::BatchOptions options{.codec = static_cast<protocol::Codec>(api_.between(0, 4)),
                                           .producer_id = ProducerId{0},
                                           .producer_epoch = ProducerEpoch{0},
                                           .base_sequence = static_cast<std::int32_t>(records_.size())};
      const std::size_t bytes = has_room && api_.random.chance(1, 8) ? api_.one_of({5'000U, 20'000U, 70'000U}) : 16;
      ScratchRecord record = topic_.write(0, options, {.subject = "a valid batch", .lowest = 7}, std::nullopt, bytes);
      if (compression_ + 1 < compression_types.size()) record.codec = static_cast<protocol::Codec>(compression_);
      record.offset = options.base_sequence;
      records_.push_back(record);
      if (api_.random.chance(1, 3) && config.milliseconds("producer.id.expiration.ms") >= std::chrono::days{1})
        topic_.write(0, options, {.subject = "a duplicate", .lowest = 7});
    }
    topic_.expect_records(0, records_);
  }

  // KIP-113. The next steps race with the copy.
  void move_to_any_directory() {
    const protocol::DescribeLogDirsRequest query{{{{topic_.name, {0}}}}};
    auto described = api_.call(query, api_.version<protocol::DescribeLogDirsRequest>());
    if (!described || !api_.expect(!described->results.empty(), "returned no directory")) return;
    const std::string target = api_.one_of(described->results).log_dir;
    send_expecting(api_, protocol::AlterReplicaLogDirsRequest{{{target, {{topic_.name, {0}}}}}}, {"a directory"});
    described = api_.call(query, api_.version<protocol::DescribeLogDirsRequest>());
    if (!described || !api_.is_quiet() || api_.model.quiet.had_disk_errors()) return;
    for (const auto& directory : described->results)
      api_.expect(directory.log_dir != target || !directory.topics.empty(), "returned no current or future replica in {}",
                  target);
  }

  void reconfigure() {
    constexpr std::int8_t topic_type = 2;
    compression_ = api_.random.below(compression_types.size());
    protocol::IncrementalAlterConfigsRequest change;
    const bool shrinks = api_.random.chance(1, 3);
    const std::string limit = shrinks ? "70" : "150000";
    change.resources.push_back(
        {topic_type, topic_.name, {{"compression.type", 0, compression_types[compression_]}, {"max.message.bytes", 0, limit}}});
    send_expecting(api_, change, {"valid settings"});
    poll_until(api_, "a new setting", [&] {
      protocol::DescribeConfigsRequest request;
      request.resources.push_back({topic_type, topic_.name, std::vector<std::string>{"max.message.bytes"}});
      const auto response = send_expecting(api_, request, {"a topic"});
      const auto* const entry = response ? api_.only(response->results.front().configs) : nullptr;
      return entry != nullptr && entry->value == limit;
    });
    if (!shrinks) return write_and_read();
    topic_.write(0, {}, {"a batch above the new size limit", {Code::message_too_large}});
  }

  void recreate() {
    if (!may_delete_topics(api_)) return;
    const TopicPlan plan{.name = topic_.name, .partitions = ScratchTopic::partitions, .config = {}};
    GroupRound group{api_, api_.new_name(), plan, topic_.id, api_.cluster.now() + std::chrono::seconds{30}};
    std::optional<ApiClient::Channel> coordinator;
    if (may_use_groups(api_)) {
      api_.await_metadata();
      api_.use(coordinator.emplace(open_coordinator(api_, CoordinatorOf::group, group.group)));
      test_commit(group, {}, Code::none);
      api_.use(topic_.leader);
    }
    protocol::FetchRequest fetch = topic_.fetch_from(0, 0);
    fetch.session_epoch = 0;
    const auto session = api_.call(fetch, api_.version<protocol::FetchRequest>(client::topic_ids_from));
    const Uuid old_id = topic_.id;
    const protocol::DeleteTopicsRequest deletion{{{std::nullopt, old_id}}, {}, api_.timeout_ms()};
    if (!session || !send_expecting(api_, deletion, {.subject = "a topic", .lowest = 6}) || !create()) return;
    while_first_leader([&] {
      ScratchTopic{api_, topic_.name, topic_.leader, old_id}.write(
          0, {}, {"the id of a deleted topic", {Code::unknown_topic_id}, client::topic_ids_from});
      write_and_read();
      if (session->session_id != 0) continue_session(session->session_id, old_id);
    });
    send_expecting(api_, deletion, {"the id of a deleted topic", {Code::unknown_topic_id}, 6});
    if (!coordinator) return;
    api_.await_metadata();
    api_.use(*coordinator);
    group.topic_id = topic_.id;
    group.commits.clear();
    test_offset_fetch(group);
  }

  // The session has both topics, until it forgets the old one.
  void continue_session(std::int32_t session, Uuid old_id) {
    for (const std::int32_t epoch : {1, 2}) {
      protocol::FetchRequest request = topic_.fetch_from(0, 0);
      request.session_id = session;
      request.session_epoch = epoch;
      if (epoch == 2) request.forgotten_topics_data.push_back({topic_.name, old_id, {0}});
      const auto response = api_.call(request, api_.version<protocol::FetchRequest>(client::topic_ids_from));
      if (!response || static_cast<Code>(response->error_code) == Code::fetch_session_id_not_found) return;
      api_.expect(std::ssize(response->responses) == 3 - epoch, "returned {} topics in epoch {} of a session",
                  response->responses.size(), epoch);
      for (const auto& topic : response->responses) {
        if (const auto* const data = api_.only(topic.partitions))
          api_.expect_code(data->error_code, topic.topic_id == old_id ? Code::unknown_topic_id : Code::none,
                           "a re-created topic");
      }
    }
  }

  // The second request replaces a reassignment that may still be in progress (KIP-455).
  void reassign() {
    std::vector<std::int32_t> target;
    for (std::int32_t left = api_.between(1, 2); left > 0; --left) {
      target = api_.broker_ids();
      target.resize(std::min<std::size_t>(target.size(), api_.one_of({2U, 3U, 4U})));
      send_expecting(
          api_,
          protocol::AlterPartitionReassignmentsRequest{api_.timeout_ms(), true, {{topic_.name, {{0, target}, {9, target}}}}},
          {.subject = "one of two partitions",
           .codes = {Code::none, Code::unknown_topic_or_partition},
           .if_stale = Code::invalid_replica_assignment});
    }
    const auto has_moved = [&](bool with_leader) {
      const protocol::MetadataRequest request{{{{topic_.id, std::nullopt}}}, false};
      const auto response = send_expecting(api_, request, {"a topic", {Code::none, Code::none}, 12});
      if (!response) return false;
      const auto& partition = response->topics.front().partitions.front();
      return partition.replica_nodes == target && std::ranges::is_permutation(partition.isr_nodes, target) &&
             (!with_leader || partition.leader_id == target.front());
    };
    api_.await_metadata();
    poll_until(api_, "a complete reassignment", [&] { return has_moved(false); });
    // The broker's own rebalancing may be first, so the result is compared instead of the response.
    static_cast<void>(api_.call(protocol::ElectLeadersRequest{0, {{{topic_.name, {0}}}}, api_.timeout_ms()},
                                api_.version<protocol::ElectLeadersRequest>()));
    poll_until(api_, "the preferred leader", [&] { return has_moved(true); });
    if (!api_.is_active() || !api_.is_quiet()) return;
    api_.await_metadata();
    topic_.leader = api_.open_channel(NodeId{target.front()});
    api_.hold_violations();
    api_.use(topic_.leader);
    poll_until(api_, "the high watermark of the previous leader", [&] {
      const auto response = send_expecting(api_, topic_.fetch_from(0, 0), {.subject = "a new leader", .lowest = 10});
      return response && response->responses.front().partitions.front().high_watermark == std::ssize(records_);
    });
    topic_.expect_records(0, records_);
    api_.release_violations(api_.is_quiet());
  }

  ApiClient& api_;
  ScratchTopic topic_;
  std::uint64_t forwards_at_start_ = unanswered_forwards();
  std::size_t compression_ = 0;         // an index of `compression_types`
  std::vector<ScratchRecord> records_;  // of partition 0
};

}  // namespace

void run_lifecycle_round(ApiClient& api, UnusedTopics& unused) {
  if (!has_room_for_topic(api, unused)) return;
  const bool moves = api.broker_ids().size() > 1 && api.random.chance(1, 3);
  LifecycleRound{api, unused.emplace_back(api.new_name() + (moves ? "-moving" : ""))}.run(moves);
}

}  // namespace squall::scenarios::conformance

#include "sim/features/groups/nodes/expected_errors.h"

namespace squall::scenarios {
namespace {

class ErrorOracle {
 public:
  using Code = protocol::ErrorCode;
  using Instance = std::optional<std::string>;

  const broker::GroupCall& call;
  const broker::GroupConfig& config;
  const ClassicModel& classic;
  const LoggedGroup& log;

  [[nodiscard]] std::optional<Code> operator()(const protocol::JoinGroupRequest* request) const {
    const Duration session = std::chrono::milliseconds{request->session_timeout_ms};
    if (session < config.min_session_timeout || session > config.max_session_timeout) return Code::invalid_session_timeout;
    if (request->protocol_type.empty()) return Code::inconsistent_group_protocol;
    return log.members.empty() ? join_classic_group(*request) : join_consumer_group(*request);
  }

  [[nodiscard]] std::optional<Code> operator()(const protocol::SyncGroupRequest* request) const {
    const Code fenced = check_generation(request->member_id, request->group_instance_id, request->generation_id);
    if (fenced != Code::none) return fenced;
    if (const LoggedMember* const member = log.find(request->member_id)) {
      if (request->protocol_type.value_or("consumer") != "consumer") return Code::inconsistent_group_protocol;
      const std::string& preferred = member->metadata.classic_member_metadata->supported_protocols.front().name;
      if (request->protocol_name.value_or(preferred) != preferred) return Code::inconsistent_group_protocol;
      return member->epoch < log.epoch && member->revoking.empty() ? Code::rebalance_in_progress : Code::none;
    }
    if (classic.state == broker::ClassicState::preparing_rebalance) return Code::rebalance_in_progress;
    if (request->protocol_type && request->protocol_type != classic.protocol_type) return Code::inconsistent_group_protocol;
    const bool differs = request->protocol_name && request->protocol_name != classic.protocol;
    return differs ? Code::inconsistent_group_protocol : Code::none;
  }

  [[nodiscard]] std::optional<Code> operator()(const protocol::HeartbeatRequest* request) const {
    const Code fenced = check_generation(request->member_id, request->group_instance_id, request->generation_id);
    if (fenced != Code::none) return fenced;
    const LoggedMember* const member = log.find(request->member_id);
    const bool must_rejoin = member == nullptr ? classic.state == broker::ClassicState::preparing_rebalance
                                               : member->epoch < log.epoch || !member->revoking.empty() ||
                                                     member->assigned != log.available_to(request->member_id);
    return must_rejoin ? Code::rebalance_in_progress : Code::none;
  }

  [[nodiscard]] std::optional<Code> operator()(const protocol::LeaveGroupRequest*) const {
    return classic.members.empty() && classic.pending.empty() && log.members.empty() ? std::nullopt : std::optional{Code::none};
  }

  [[nodiscard]] std::optional<Code> operator()(const protocol::OffsetCommitRequest* request) const {
    const Code fenced = check_committer(*request);
    if (fenced != Code::none && (fenced != Code::stale_member_epoch || !has_owned_since_its_epoch(*request))) return fenced;
    // The log does not have the epoch of a commit. `commits_kept` checks that none of a later epoch is overwritten.
    if (fenced != Code::none && may_overwrite_later_commit(*request)) return std::nullopt;
    return check_metadata_size(*request);
  }

  // KIP-447. A rebalance does not reject it, and neither does the lack of a member id.
  [[nodiscard]] std::optional<Code> operator()(const broker::TransactionalCommit* request) const {
    constexpr std::int16_t first_with_stale_epochs = 6;
    const std::int32_t generation = request->generation_id_or_member_epoch;
    const bool is_empty = log.members.empty() && classic.state == broker::ClassicState::empty;
    const bool is_anonymous = request->member_id.empty() && !request->group_instance_id;
    if (generation < 0 && (is_empty || is_anonymous)) return check_metadata_size(*request);
    const Code fenced = log.is_consumer_group() ? check_epoch(request->member_id, generation)
                                                : check_generation(request->member_id, request->group_instance_id, generation);
    if (fenced == Code::none) return check_metadata_size(*request);
    if (log.find(request->member_id) == nullptr) return fenced;
    if (has_owned_since_its_epoch(*request)) {
      return may_overwrite_later_commit(*request) ? std::nullopt : std::optional{check_metadata_size(*request)};
    }
    return call.version >= first_with_stale_epochs ? fenced : Code::illegal_generation;
  }

  [[nodiscard]] std::optional<Code> operator()(const broker::FetchGroupOffsets* request) const {
    if (!log.is_consumer_group() || (!request->member_id && request->member_epoch < 0)) return Code::none;
    return check_epoch(request->member_id.value_or(""), request->member_epoch);
  }

  [[nodiscard]] std::optional<Code> operator()(const protocol::ConsumerGroupHeartbeatRequest* request) const {
    if (const Code invalid = check_arguments(*request); invalid != Code::none) return invalid;
    if (request->member_epoch == 0) return join_by_heartbeat(*request);
    const Code unknown = check_identity(log.members, request->member_id, request->instance_id);
    if (unknown != Code::none || request->member_epoch < 0) return unknown;
    const LoggedMember& member = *log.find(request->member_id);
    if (request->member_epoch == member.epoch) return Code::none;
    // The member may have lost the response with its new epoch, if it owns nothing that it had to revoke.
    const bool lost_response = request->member_epoch == member.previous_epoch && request->member_epoch < member.epoch &&
                               request->topic_partitions &&
                               std::ranges::includes(member.assigned, assigned_partitions(*request->topic_partitions));
    return lost_response ? Code::none : Code::fenced_member_epoch;
  }

  [[nodiscard]] std::optional<Code> operator()(const broker::DescribeGroup*) const {
    return log.is_consumer_group() ? std::nullopt : if_group_exists();
  }

  [[nodiscard]] std::optional<Code> operator()(const broker::DescribeConsumerGroup*) const {
    return log.is_consumer_group() ? Code::none : Code::unknown_member_id;
  }

  [[nodiscard]] std::optional<Code> operator()(const broker::DeleteGroup*) const {
    return classic.state != broker::ClassicState::empty || !log.members.empty() ? Code::non_empty_group : if_group_exists();
  }

  [[nodiscard]] std::optional<Code> operator()(const protocol::OffsetDeleteRequest*) const {
    return uses_other_type("consumer") ? Code::non_empty_group : if_group_exists();
  }

 private:
  [[nodiscard]] bool uses_other_type(std::string_view protocol_type) const {
    return classic.state != broker::ClassicState::empty && classic.protocol_type != protocol_type;
  }

  [[nodiscard]] Code check_metadata_size(const protocol::OffsetCommitRequest& request) const {
    for (const auto& topic : request.topics) {
      for (const auto& partition : topic.partitions) {
        const auto& metadata = partition.committed_metadata;
        if (metadata && metadata->size() > config.offset_metadata_max_bytes) return Code::offset_metadata_too_large;
      }
    }
    return Code::none;
  }

  // A group without records or members may or may not exist in memory.
  [[nodiscard]] std::optional<Code> if_group_exists() const {
    const bool exists = log.has_group_record() || !log.offsets.empty() || !classic.members.empty();
    return exists ? std::optional{Code::none} : std::nullopt;
  }

  static const Instance& instance_of(const ClassicModel::Member& member) { return member.instance; }
  static const Instance& instance_of(const LoggedMember& member) { return member.metadata.instance_id; }

  template <class Members>
  static auto find_instance(const Members& members, const Instance& instance) {
    if (!instance) return members.end();
    return std::ranges::find_if(members, [&](const auto& one) { return instance_of(one.second) == instance; });
  }

  template <class Members>
  static Code check_identity(const Members& members, const std::string& id, const Instance& instance) {
    const auto member = members.find(id);
    if (member != members.end() && (!instance || instance_of(member->second) == instance)) return Code::none;
    return find_instance(members, instance) == members.end() ? Code::unknown_member_id : Code::fenced_instance_id;
  }

  // For a member that uses the classic protocol, in a group of either type.
  [[nodiscard]] Code check_generation(const std::string& id, const Instance& instance, std::int32_t generation) const {
    const bool upgraded = log.is_consumer_group();
    const Code unknown = upgraded ? check_identity(log.members, id, instance) : check_identity(classic.members, id, instance);
    if (unknown != Code::none) return unknown;
    if (upgraded && !log.find(id)->is_classic()) return Code::unknown_member_id;
    return generation == (upgraded ? log.find(id)->epoch : classic.generation) ? Code::none : Code::illegal_generation;
  }

  [[nodiscard]] Code check_epoch(const std::string& id, std::int32_t epoch) const {
    if (epoch < 0 && log.members.empty()) return Code::none;
    const LoggedMember* const member = log.find(id);
    if (member == nullptr) return Code::unknown_member_id;
    if (member->epoch == epoch) return Code::none;
    return member->is_classic() ? Code::illegal_generation : Code::stale_member_epoch;
  }

  // KIP-1251
  [[nodiscard]] bool has_owned_since_its_epoch(const protocol::OffsetCommitRequest& request) const {
    const LoggedMember& member = *log.find(request.member_id);
    const std::int32_t epoch = request.generation_id_or_member_epoch;
    return epoch < member.epoch && std::ranges::all_of(
                                       request.topics,
                                       [&](const auto& topic) {
                                         const auto known = call.at.topics->find(topic.name);
                                         return known && std::ranges::all_of(topic.partitions, [&](const auto& partition) {
                                                  const auto since =
                                                      member.owned_since.find({known->id, partition.partition_index});
                                                  return since != member.owned_since.end() && since->second <= epoch;
                                                });
                                       });
  }

  [[nodiscard]] bool may_overwrite_later_commit(const protocol::OffsetCommitRequest& request) const {
    return std::ranges::any_of(request.topics, [&](const auto& topic) {
      return std::ranges::any_of(topic.partitions, [&](const auto& partition) {
        const auto last = log.commit_epochs.find({topic.name, partition.partition_index});
        return last != log.commit_epochs.end() && last->second > request.generation_id_or_member_epoch;
      });
    });
  }

  [[nodiscard]] Code check_committer(const protocol::OffsetCommitRequest& request) const {
    const std::int32_t generation = request.generation_id_or_member_epoch;
    if (log.is_consumer_group()) {
      constexpr std::int16_t kip_848_version = 9;
      const LoggedMember* const member = log.find(request.member_id);
      if (member != nullptr && !member->is_classic() && call.version < kip_848_version) return Code::unsupported_version;
      return check_epoch(request.member_id, generation);
    }
    if (generation < 0 && classic.state == broker::ClassicState::empty) return Code::none;
    const Code fenced = check_generation(request.member_id, request.group_instance_id, generation);
    return fenced != Code::none || classic.has_assignment ? fenced : Code::rebalance_in_progress;
  }

  [[nodiscard]] Code check_arguments(const protocol::ConsumerGroupHeartbeatRequest& request) const {
    const std::int32_t epoch = request.member_epoch;
    const bool is_complete = request.rebalance_timeout_ms >= 0 && request.topic_partitions &&
                             request.topic_partitions->empty() &&
                             (request.subscribed_topic_names || request.subscribed_topic_regex);
    const bool is_identified = !request.member_id.empty() || (epoch == 0 && call.version == 0);
    const std::int32_t lowest_epoch = request.instance_id ? broker::static_leaving_epoch : -1;
    if (!is_identified || request.instance_id == "" || request.rack_id == "" || epoch < lowest_epoch ||
        (epoch == 0 && !is_complete)) {
      return Code::invalid_request;
    }
    const std::string assignor = request.server_assignor.value_or("uniform");
    if (assignor != "uniform" && assignor != "range") return Code::unsupported_assignor;
    const std::string regex = request.subscribed_topic_regex.value_or("");
    return regex.empty() || call.at.topics->matching(regex) ? Code::none : Code::invalid_regular_expression;
  }

  [[nodiscard]] bool needs_member_id(const protocol::JoinGroupRequest& request) const {
    constexpr std::int16_t kip_394_version = 4;
    return request.member_id.empty() && !request.group_instance_id && call.version >= kip_394_version;
  }

  [[nodiscard]] bool is_full(const std::string& id) const {
    if (classic.members.size() < config.max_size) return false;
    const auto member = classic.members.find(id);
    if (classic.state != broker::ClassicState::preparing_rebalance) return member == classic.members.end();
    const auto joined = std::ranges::count_if(classic.members, [](const auto& one) { return one.second.join.has_value(); });
    return (member == classic.members.end() || !member->second.join) && static_cast<std::size_t>(joined) >= config.max_size;
  }

  [[nodiscard]] Code join_classic_group(const protocol::JoinGroupRequest& request) const {
    if (is_full(request.member_id)) return Code::group_max_size_reached;
    const bool shares_protocol = std::ranges::any_of(request.protocols, [&](const auto& offered) {
      return std::ranges::all_of(classic.members, [&](const auto& one) {
        return std::ranges::count(one.second.protocols, offered.name, &broker::ClassicProtocol::name) > 0;
      });
    });
    if (!shares_protocol || uses_other_type(request.protocol_type)) return Code::inconsistent_group_protocol;
    if (request.member_id.empty()) return needs_member_id(request) ? Code::member_id_required : Code::none;
    if (classic.pending.contains(request.member_id)) return request.group_instance_id ? Code::unknown_member_id : Code::none;
    return check_identity(classic.members, request.member_id, request.group_instance_id);
  }

  [[nodiscard]] Code join_consumer_group(const protocol::JoinGroupRequest& request) const {
    const bool shares_protocol = std::ranges::any_of(request.protocols, [&](const auto& offered) {
      return std::ranges::all_of(log.members, [&](const auto& one) {
        if (!one.second.is_classic() || one.first == request.member_id) return true;
        return std::ranges::any_of(one.second.metadata.classic_member_metadata->supported_protocols,
                                   [&](const auto& known) { return known.name == offered.name; });
      });
    });
    if (!shares_protocol || request.protocol_type != "consumer") return Code::inconsistent_group_protocol;
    const auto holder = find_instance(log.members, request.group_instance_id);
    if (holder != log.members.end()) {
      return request.member_id.empty() || holder->first == request.member_id ? Code::none : Code::fenced_instance_id;
    }
    if (!log.members.contains(request.member_id) && log.members.size() >= config.consumer_max_size) {
      return Code::group_max_size_reached;
    }
    return needs_member_id(request) ? Code::member_id_required : Code::none;
  }

  [[nodiscard]] Code join_by_heartbeat(const protocol::ConsumerGroupHeartbeatRequest& request) const {
    if (classic.state != broker::ClassicState::empty) {
      if (!config.upgrades || uses_other_type("consumer") || classic.members.size() > config.consumer_max_size)
        return Code::unknown_member_id;
      const bool replaces = find_instance(classic.members, request.instance_id) != classic.members.end();
      return replaces || classic.members.size() < config.consumer_max_size ? Code::none : Code::group_max_size_reached;
    }
    if (const auto holder = find_instance(log.members, request.instance_id); holder != log.members.end()) {
      const bool is_released = holder->second.epoch == broker::static_leaving_epoch || holder->second.is_classic();
      return is_released || holder->first == request.member_id ? Code::none : Code::unreleased_instance_id;
    }
    const bool has_room = log.members.contains(request.member_id) || log.members.size() < config.consumer_max_size;
    return has_room ? Code::none : Code::group_max_size_reached;
  }
};

}  // namespace

std::optional<protocol::ErrorCode> expected_group_error(const broker::GroupStep::Request& request,
                                                        const broker::GroupConfig& config, const ClassicModel& classic,
                                                        const LoggedGroup& log) {
  return std::visit(ErrorOracle{*request.call, config, classic, log}, request.body);
}

}  // namespace squall::scenarios

// A coordinator that is spoken to by plain calls, and the log that it writes: all of it counts as committed at once.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/groups/core/group_coordinator.h"
#include "core/protocol/error_code.h"
#include "core/protocol/framing.h"
#include "core/protocol/messages/consumer_protocol.h"

namespace squall::broker {

using namespace std::chrono_literals;
using protocol::ErrorCode;

inline ByteBuffer bytes_of(std::string_view text) {
  const ByteView view = as_bytes(text);
  return {view.begin(), view.end()};
}

// What a consumer says when it joins.
inline ByteBuffer subscription_to(const std::vector<std::string>& topics) {
  protocol::ConsumerProtocolSubscription subscription;
  subscription.topics = topics;
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  EXPECT_TRUE(protocol::encode_versioned(writer, 1, subscription).has_value());
  writer.finish();
  return bytes;
}

struct Joining {
  std::string member{};
  std::optional<std::string> instance{};
  std::vector<std::string> protocols{"range"};
  std::int32_t session_ms = 10'000;
  std::int32_t rebalance_ms = 60'000;
  std::int16_t version = 9;
  std::vector<std::string> topics{"orders"};
};

// Topics as a test makes them. A regular expression is the beginning of a name, and ".*"; "(" is none.
class KnownTopics final : public GroupTopics {
 public:
  std::optional<Topic> find(std::string_view name) const override {
    const auto at = topics.find(name);
    return at == topics.end() ? std::nullopt : std::optional{at->second};
  }
  std::optional<std::string> name_of(Uuid id) const override {
    for (const auto& [name, topic] : topics) {
      if (topic.id == id) return name;
    }
    return std::nullopt;
  }
  std::expected<std::set<std::string>, std::string> matching(const std::string& regex) const override {
    if (regex == "(") return std::unexpected("missing )");
    std::set<std::string> names;
    for (const auto& [name, topic] : topics) {
      if (name.starts_with(regex.substr(0, regex.find(".*")))) names.insert(name);
    }
    return names;
  }
  void add(const std::string& name, std::int32_t partitions) { topics[name] = {Uuid{7, ++made}, partitions}; }

  std::map<std::string, Topic, std::less<>> topics;
  std::uint64_t made = 0;
};

struct GroupFixture : testing::Test {
  GroupFixture() {
    topics.add("orders", 12);
    restart();
  }

  // A successor, which knows what the log says.
  void restart() {
    core = std::make_unique<GroupCoordinator>(config, Random{++incarnation});
    for (const GroupRecord& record : log) {
      const auto transaction = transactions.find(static_cast<std::size_t>(&record - log.data()));
      if (transaction != transactions.end() && transaction->second.is_marker) {
        core->replay_marker(transaction->second.producer_id, record.key.back() == 1);
        continue;
      }
      const auto key = protocol::decode_group_key(record.key);
      ASSERT_TRUE(key.has_value());
      if (!record.value) {
        core->replay(*key, nullptr);
        continue;
      }
      const auto value = protocol::decode_group_value(load_be<std::int16_t>(record.key.data()), *record.value);
      ASSERT_TRUE(value.has_value());
      if (transaction == transactions.end()) {
        core->replay(*key, &*value);
      } else {
        core->replay_pending(transaction->second.producer_id, std::get<protocol::OffsetCommitKey>(*key),
                             std::get<protocol::OffsetCommitValue>(*value));
      }
    }
    answers.clear();
    take(core->loaded(at));
  }

  void take(GroupEffects effects) {
    for (GroupRecord& record : effects.records) {
      if (effects.transaction) transactions[log.size()] = *effects.transaction;
      log.push_back(std::move(record));
    }
    for (GroupReply& reply : effects.replies) {
      EXPECT_LE(reply.after, core->position());
      EXPECT_TRUE(answers.emplace(reply.request, std::move(reply.answer)).second) << "a request is answered once";
      after[reply.request] = reply.after;
    }
    for (GroupNews& one : effects.news) news.push_back(std::move(one));
    core->check_invariants();
  }

  std::int64_t connection = 0;  // by which requests come
  template <class Request>
  GroupRequestId ask(const Request& request, std::int16_t version = 9) {
    const GroupCall call{.at = at,
                         .request = ++last,
                         .version = version,
                         .client_id = "client",
                         .client_host = "10.0.0.1",
                         .connection = connection};
    take(core->step(call, request));
    return last;
  }
  // Null: not yet.
  template <class Answer>
  const Answer* answer(GroupRequestId request) const {
    const auto found = answers.find(request);
    return found == answers.end() ? nullptr : std::get_if<Answer>(&found->second);
  }

  // Time goes by, and every timer goes off when it is due.
  void pass(Duration time) {
    const Instant until = at.now + time;
    while (core->next_deadline() <= until) {
      go_to(std::max(core->next_deadline(), at.now));
      take(core->tick(at));
    }
    go_to(until);
  }
  void go_to(Instant now) {
    at.wall_ms += to_ms(now - at.now);
    at.now = now;
  }

  GroupRequestId join(const Joining& who, const std::string& group = "billing") {
    protocol::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = who.session_ms;
    request.rebalance_timeout_ms = who.rebalance_ms;
    request.member_id = who.member;
    request.group_instance_id = who.instance;
    request.protocol_type = "consumer";
    for (const std::string& name : who.protocols) request.protocols.push_back({name, subscription_to(who.topics)});
    return ask(request, who.version);
  }
  const protocol::JoinGroupResponse* joined(GroupRequestId request) const {
    return answer<protocol::JoinGroupResponse>(request);
  }
  ErrorCode join_error(GroupRequestId request) const {
    const auto* response = joined(request);
    EXPECT_NE(response, nullptr) << "not answered";
    return response == nullptr ? ErrorCode::none : static_cast<ErrorCode>(response->error_code);
  }
  // The id that a newcomer is given.
  std::string newcomer() {
    const auto* response = joined(join({}));
    EXPECT_TRUE(response != nullptr && response->error_code == to_wire(ErrorCode::member_id_required));
    return response == nullptr ? "" : response->member_id;
  }

  GroupRequestId sync(const std::string& member, std::int32_t its_generation,
                      const std::map<std::string, std::string>& given = {},
                      const std::optional<std::string>& instance = std::nullopt) {
    protocol::SyncGroupRequest request;
    request.group_id = "billing";
    request.generation_id = its_generation;
    request.member_id = member;
    request.group_instance_id = instance;
    for (const auto& [id, part] : given) request.assignments.push_back({id, bytes_of(part)});
    return ask(request, 5);
  }
  const protocol::SyncGroupResponse* synced(GroupRequestId request) const {
    return answer<protocol::SyncGroupResponse>(request);
  }

  ErrorCode heartbeat(const std::string& member, std::int32_t its_generation,
                      const std::optional<std::string>& instance = std::nullopt) {
    protocol::HeartbeatRequest request;
    request.group_id = "billing";
    request.generation_id = its_generation;
    request.member_id = member;
    request.group_instance_id = instance;
    const auto* response = answer<protocol::HeartbeatResponse>(ask(request, 4));
    EXPECT_NE(response, nullptr);
    return response == nullptr ? ErrorCode::unknown_server_error : static_cast<ErrorCode>(response->error_code);
  }
  void leave(const std::string& member, const std::optional<std::string>& instance = std::nullopt) {
    protocol::LeaveGroupRequest request;
    request.group_id = "billing";
    request.members.push_back({member, instance, std::nullopt});
    (void)ask(request, 5);
  }

  // `count` members that share the work of a new generation, each with a part of its own; the first leads.
  std::vector<std::string> stable(std::size_t count) {
    std::vector<std::string> members;
    std::vector<GroupRequestId> joins;
    for (std::size_t i = 0; i < count; ++i) members.push_back(newcomer());
    for (const std::string& member : members) joins.push_back(join({.member = member}));
    pass(config.initial_rebalance_delay * 3);
    std::map<std::string, std::string> given;
    for (const std::string& member : members) given[member] = "part of " + member;
    const auto* first = joined(joins.front());
    EXPECT_TRUE(first != nullptr && first->leader == members.front());
    generation = first == nullptr ? 0 : first->generation_id;
    std::vector<GroupRequestId> syncs;
    for (const std::string& member : members)
      syncs.push_back(sync(member, generation, member == members.front() ? given : decltype(given){}));
    for (const GroupRequestId one : syncs) EXPECT_TRUE(synced(one) != nullptr && synced(one)->error_code == 0);
    return members;
  }

  ErrorCode commit(const std::string& member, std::int32_t its_generation, std::int64_t offset,
                   const std::string& metadata = "", const std::string& topic = "orders", std::int16_t version = 9) {
    protocol::OffsetCommitRequest request;
    request.group_id = "billing";
    request.generation_id_or_member_epoch = its_generation;
    request.member_id = member;
    request.topics.push_back({topic, {}, {{0, offset, 3, metadata}}});
    const auto* response = answer<protocol::OffsetCommitResponse>(ask(request, version));
    EXPECT_NE(response, nullptr);
    return response == nullptr ? ErrorCode::unknown_server_error
                               : static_cast<ErrorCode>(response->topics.at(0).partitions.at(0).error_code);
  }
  // -1: none.
  std::int64_t committed(const std::string& topic = "orders", std::int32_t partition = 0) {
    FetchGroupOffsets request;
    request.group_id = "billing";
    request.topics->push_back({topic, {}, {partition}});
    const auto* response = answer<protocol::OffsetFetchResponse::OffsetFetchResponseGroup>(ask(request));
    EXPECT_NE(response, nullptr);
    return response == nullptr ? -2 : response->topics.at(0).partitions.at(0).committed_offset;
  }
  protocol::DescribeGroupsResponse::DescribedGroup described(std::int16_t version = 6) {
    const auto* response = answer<protocol::DescribeGroupsResponse::DescribedGroup>(ask(DescribeGroup{"billing"}, version));
    EXPECT_NE(response, nullptr);
    return response == nullptr ? protocol::DescribeGroupsResponse::DescribedGroup{} : *response;
  }
  std::string state() { return described().group_state; }

  GroupConfig config;
  std::unique_ptr<GroupCoordinator> core;
  KnownTopics topics;
  GroupMoment at{Instant{1s}, 1'800'000'000'000, &topics};
  std::uint64_t incarnation = 0;
  GroupRequestId last = 0;
  std::int32_t generation = 0;
  std::vector<GroupRecord> log;
  std::map<std::size_t, RecordTransaction> transactions;  // by index in `log`
  std::map<GroupRequestId, GroupAnswer> answers;
  std::map<GroupRequestId, GroupPosition> after;
  std::vector<GroupNews> news;
};

}  // namespace squall::broker

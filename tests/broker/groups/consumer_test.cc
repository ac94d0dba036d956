#include "tests/broker/groups/consumer_fixture.h"

namespace squall::broker {
namespace {

using ConsumerProtocol = ConsumerFixture;

TEST_F(ConsumerProtocol, TheFirstMemberGetsEverythingAtOnce) {
  const Response first = heed(joining("a"));
  EXPECT_EQ(first.member_epoch, 1);
  EXPECT_EQ(first.heartbeat_interval_ms, 5000);
  EXPECT_EQ(given(first).size(), 12U);
  EXPECT_EQ(after[last], core->position()) << "told when it is written down";
  EXPECT_FALSE(heed(beat("a", 1)).assignment) << "nothing is new";
  EXPECT_EQ(described_consumers().group_state, "Stable");
}

TEST_F(ConsumerProtocol, WhatAHeartbeatThatWasGivenUpIsToldIsToldAgain) {
  connection = 2;
  const PartitionSet all = given(heed(joining("a")));
  (void)heed(joining("b"));
  const PartitionSet kept = given(heed(beat("a", 1, all)));
  (void)heed(beat("a", 1, kept));
  connection = 1;
  EXPECT_EQ(given(heed(beat("b", 2))), without(all, kept)) << "but nobody reads this";
  connection = 2;
  EXPECT_TRUE(heed(beat("b", 2)).assignment);
  EXPECT_FALSE(heed(beat("b", 2)).assignment);
}

TEST_F(ConsumerProtocol, APartitionIsGivenWhenItsOldOwnerHasLetItGo) {
  const PartitionSet all = given(heed(joining("a")));
  const Response newcomer = heed(joining("b"));
  EXPECT_EQ(newcomer.member_epoch, 2);
  EXPECT_TRUE(given(newcomer).empty()) << "the other one has everything";
  const Response told = heed(beat("a", 1, all));
  EXPECT_EQ(told.member_epoch, 1) << "it stays in its epoch until it has given up what it is not to have";
  const PartitionSet kept = given(told);
  EXPECT_EQ(kept.size(), 6U);
  EXPECT_FALSE(heed(beat("b", 2)).assignment);
  EXPECT_EQ(described_consumers().group_state, "Reconciling");
  EXPECT_FALSE(heed(beat("a", 1, all)).assignment) << "it is still at work on them";
  EXPECT_EQ(heed(beat("a", 1, kept)).member_epoch, 2);
  EXPECT_EQ(given(heed(beat("b", 2))), without(all, kept));
  EXPECT_EQ(described_consumers().group_state, "Stable");
  EXPECT_TRUE(news.back().stable);
  EXPECT_EQ(news.back().generation, 2);
}

TEST_F(ConsumerProtocol, AMemberIsFencedUnlessItKnowsItsEpoch) {
  const PartitionSet all = given(heed(joining("a")));
  EXPECT_EQ(error(heed(beat("a", 2))), ErrorCode::fenced_member_epoch);
  EXPECT_EQ(error(heed(beat("somebody", 1))), ErrorCode::unknown_member_id);
  const Response again = heed(joining("a"));
  EXPECT_EQ(error(again), ErrorCode::none) << "the answer to its first request was lost";
  EXPECT_EQ(given(again), all);
  (void)heed(joining("b"));
  const PartitionSet kept = given(heed(beat("a", 1, all)));
  ASSERT_EQ(heed(beat("a", 1, kept)).member_epoch, 2);
  EXPECT_EQ(heed(beat("a", 1, kept)).member_epoch, 2) << "so was this one";
  EXPECT_EQ(error(heed(beat("a", 1, all))), ErrorCode::fenced_member_epoch) << "it has what is not its own any more";
  EXPECT_EQ(given(heed(joining("a"))), kept) << "it has let go, and joins anew";
}

TEST_F(ConsumerProtocol, WhoIsSilentOrDoesNotLetGoIsRemoved) {
  const PartitionSet all = given(heed(joining("a")));
  (void)heed(joining("b"));
  (void)heed(beat("a", 1, all));
  for (int i = 0; i < 12; ++i) {
    EXPECT_EQ(heed(beat("a", 1, all)).error_code, 0);
    EXPECT_EQ(heed(beat("b", 2)).error_code, 0);
    pass(5s);
  }
  EXPECT_EQ(error(heed(beat("a", 1, all))), ErrorCode::unknown_member_id) << "60 s to let go have passed";
  EXPECT_EQ(given(heed(beat("b", 2))).size(), 12U);
  pass(45s);
  EXPECT_EQ(described_consumers().group_state, "Empty");
}

TEST_F(ConsumerProtocol, NobodyIsRemovedForWhatCouldNotBeHeard) {
  (void)heed(joining("a"));
  go_to(at.now + 50s);  // its heartbeats were refused
  core->resume(at);
  take(core->tick(at));
  EXPECT_EQ(heed(beat("a", 1)).error_code, 0);
  pass(45s);
  EXPECT_EQ(described_consumers().group_state, "Empty") << "this time it is silent";
}

TEST_F(ConsumerProtocol, ASuccessorGoesOnWhereTheFirstOneWas) {
  const PartitionSet all = given(heed(joining("a")));
  (void)heed(joining("b"));
  const PartitionSet kept = given(heed(beat("a", 1, all)));
  const auto before = described_consumers();
  restart();
  EXPECT_EQ(described_consumers(), before);
  EXPECT_FALSE(heed(beat("b", 2)).assignment);
  EXPECT_EQ(heed(beat("a", 1, kept)).member_epoch, 2);
  EXPECT_EQ(given(heed(beat("b", 2))), without(all, kept));
}

TEST_F(ConsumerProtocol, NewPartitionsAndTopicsAreShared) {
  (void)heed(joining("a", {"orders", "returns"}));
  topics.topics.find("orders")->second.partitions = 15;
  EXPECT_FALSE(heed(beat("a", 1)).assignment) << "nobody has told of it";
  core->topics_changed();
  EXPECT_EQ(given(heed(beat("a", 1))).size(), 15U);
  topics.add("returns", 2);
  core->topics_changed();
  const Response response = heed(beat("a", 2));
  EXPECT_EQ(given(response).size(), 17U);
  EXPECT_EQ(response.member_epoch, 3);
  EXPECT_EQ(news.at(news.size() - 2).reason, "topics-changed");
}

TEST_F(ConsumerProtocol, ARegularExpressionStandsForAllTopicsThatMatch) {
  topics.add("log-a", 2);
  Request request = joining("a", {});
  request.subscribed_topic_names.reset();
  request.subscribed_topic_regex = "log-.*";
  EXPECT_EQ(given(heed(request)).size(), 2U);
  topics.add("log-b", 3);
  core->topics_changed();
  EXPECT_EQ(given(heed(beat("a", 1))).size(), 5U);
  restart();
  EXPECT_EQ(described_consumers().members.at(0).subscribed_topic_regex, "log-.*");
  EXPECT_FALSE(heed(beat("a", 2)).assignment);
  request.member_id = "b";
  request.subscribed_topic_regex = "(";
  EXPECT_EQ(error(heed(request)), ErrorCode::invalid_regular_expression);
}

TEST_F(ConsumerProtocol, AnInstanceThatIsBackHasWhatItHad) {
  Request request = joining("a");
  request.instance_id = "one";
  const PartitionSet all = given(heed(request));
  request.member_id = "b";
  EXPECT_EQ(error(heed(request)), ErrorCode::unreleased_instance_id);
  Request leaving = beat("a", -2);
  leaving.instance_id = "one";
  EXPECT_EQ(heed(leaving).member_epoch, -2);
  EXPECT_TRUE(given(heed(joining("c"))).empty()) << "it will be back";
  request.member_id = "b";
  const PartitionSet back = given(heed(request));
  EXPECT_FALSE(back.empty());
  EXPECT_EQ(without(back, all), PartitionSet{});
  leaving.member_epoch = 1;
  EXPECT_EQ(error(heed(leaving)), ErrorCode::fenced_instance_id);
}

TEST_F(ConsumerProtocol, AStaticMemberThatLeavesWhileRevokingKeepsItsWholeSession) {
  Request request = joining("a");
  request.instance_id = "one";
  request.rebalance_timeout_ms = 1'000;
  const PartitionSet all = given(heed(request));
  (void)heed(joining("b"));
  EXPECT_EQ(given(heed(beat("a", 1, all))).size(), 6U);
  Request leaving = beat("a", -2);
  leaving.instance_id = "one";
  (void)heed(leaving);
  pass(config.consumer_session_timeout - 1ms);
  EXPECT_EQ(described_consumers().members.size(), 2U);
  pass(1ms);
  EXPECT_TRUE(described_consumers().members.empty());
}

TEST_F(ConsumerProtocol, NothingStaysOfAnInstanceThatItsMemberIsNoMore) {
  Request request = joining("a");
  request.instance_id = "one";
  (void)heed(request);
  request.instance_id = "two";
  (void)heed(request);
  (void)heed(beat("a", -1));
  restart();
  request.member_id = "b";
  request.instance_id = "one";
  EXPECT_EQ(given(heed(request)).size(), 12U);
}

TEST_F(ConsumerProtocol, WhatCannotBeIsRefusedAndChangesNothing) {
  Request request = joining("");
  EXPECT_EQ(error(heed(request)), ErrorCode::invalid_request);
  request = joining("a");
  request.server_assignor = "mine";
  EXPECT_EQ(error(heed(request)), ErrorCode::unsupported_assignor);
  request = joining("a");
  request.topic_partitions.reset();
  EXPECT_EQ(error(heed(request)), ErrorCode::invalid_request);
  EXPECT_EQ(error(heed(beat("a", -3))), ErrorCode::invalid_request);
  EXPECT_EQ(error(heed(beat("a", 5))), ErrorCode::group_id_not_found);
  config.record_bytes_max = 1000;
  restart();
  EXPECT_EQ(error(heed(joining("a", {std::string(2000, 'x')}))), ErrorCode::unknown_server_error) << "no record can hold it";
  EXPECT_TRUE(log.empty());
  EXPECT_EQ(core->size(), 0U);
}

TEST_F(ConsumerProtocol, AssignmentRecordsHaveTheEpochSinceWhichEachPartitionIsOwned) {
  const PartitionSet all = given(heed(joining("a")));
  (void)heed(joining("b"));
  const PartitionSet kept = given(heed(beat("a", 1, all)));
  ASSERT_EQ(heed(beat("a", 1, kept)).member_epoch, 2);
  protocol::ConsumerGroupCurrentMemberAssignmentValue last;
  for (const GroupRecord& record : log) {
    if (!record.value) continue;
    const auto value = protocol::decode_group_value(load_be<std::int16_t>(record.key.data()), *record.value);
    if (value && std::holds_alternative<decltype(last)>(*value)) last = std::get<decltype(last)>(*value);
  }
  EXPECT_EQ(last.member_epoch, 2);
  ASSERT_EQ(last.assigned_partitions.size(), 1U);
  EXPECT_EQ(last.assigned_partitions[0].assignment_epochs, std::vector<std::int32_t>(kept.size(), 1));
}

TEST_F(ConsumerProtocol, OnlyWhoKnowsItsEpochCommitsAndFetches) {
  (void)heed(joining("a"));
  EXPECT_EQ(commit("a", 1, 42), ErrorCode::none);
  EXPECT_EQ(commit("a", 2, 43), ErrorCode::stale_member_epoch);
  EXPECT_EQ(commit("b", 1, 43), ErrorCode::unknown_member_id);
  EXPECT_EQ(commit("", -1, 43), ErrorCode::unknown_member_id);
  EXPECT_EQ(committed(), 42);
  FetchGroupOffsets request;
  request.group_id = "billing";
  request.member_id = "a";
  request.member_epoch = 7;
  using Fetched = protocol::OffsetFetchResponse::OffsetFetchResponseGroup;
  EXPECT_EQ(answer<Fetched>(ask(request))->error_code, to_wire(ErrorCode::stale_member_epoch));
  request.member_id = "b";
  request.member_epoch = -1;
  EXPECT_EQ(answer<Fetched>(ask(request))->error_code, to_wire(ErrorCode::unknown_member_id));
}

// ---- from one protocol to the other ----

struct Conversion : ConsumerFixture {
  // A member of the classic protocol, as a consumer is one. Returns what it was given.
  PartitionSet join_and_sync(const std::string& member, const PartitionSet& has = {}) {
    protocol::JoinGroupRequest request;
    request.group_id = "billing";
    request.session_timeout_ms = 10'000;
    request.rebalance_timeout_ms = 60'000;
    request.member_id = member;
    request.protocol_type = "consumer";
    protocol::ConsumerProtocolSubscription subscription;
    subscription.topics = {"orders"};
    if (!has.empty()) {
      auto& owned = subscription.owned_partitions.emplace_back();
      owned.topic = "orders";
      for (const GroupPartition& partition : has) owned.partitions.push_back(partition.index);
    }
    ByteBuffer bytes;
    protocol::Writer writer{bytes};
    EXPECT_TRUE(protocol::encode_versioned(writer, 1, subscription).has_value());
    writer.finish();
    request.protocols.push_back({"cooperative-sticky", bytes});
    const auto* response = joined(ask(request, 9));
    if (response == nullptr || response->error_code != 0) return {};
    generation = response->generation_id;
    EXPECT_TRUE(response->leader.empty()) << "the coordinator assigns";
    const auto* part = synced(sync(member, generation));
    EXPECT_TRUE(part != nullptr && part->error_code == 0);
    return part == nullptr ? PartitionSet{} : read(part->assignment);
  }
  PartitionSet read(const ByteBuffer& assignment) const {
    protocol::Reader reader{assignment};
    protocol::ConsumerProtocolAssignment content;
    EXPECT_TRUE(protocol::decode_versioned(reader, content).has_value());
    PartitionSet set;
    for (const auto& topic : content.assigned_partitions) {
      for (const std::int32_t index : topic.partitions) set.push_back({topics.find(topic.topic)->id, index});
    }
    std::ranges::sort(set);
    return set;
  }
  ByteBuffer part(std::int32_t from, std::int32_t to) const {
    protocol::ConsumerProtocolAssignment content;
    auto& topic = content.assigned_partitions.emplace_back();
    topic.topic = "orders";
    for (std::int32_t index = from; index < to; ++index) topic.partitions.push_back(index);
    ByteBuffer bytes;
    protocol::Writer writer{bytes};
    EXPECT_TRUE(protocol::encode_versioned(writer, 1, content).has_value());
    writer.finish();
    return bytes;
  }
  // Two members of the classic protocol, with six partitions each.
  void SetUp() override {
    a = newcomer();
    b = newcomer();
    (void)join({.member = a, .protocols = {"cooperative-sticky"}});
    const GroupRequestId request = join({.member = b, .protocols = {"cooperative-sticky"}});
    pass(6s);
    ASSERT_NE(joined(request), nullptr);
    generation = joined(request)->generation_id;
    protocol::SyncGroupRequest assign;
    assign.group_id = "billing";
    assign.generation_id = generation;
    assign.member_id = joined(request)->leader;
    assign.assignments = {{a, part(0, 6)}, {b, part(6, 12)}};
    (void)ask(assign, 5);
    (void)sync(a, generation);
    (void)sync(b, generation);
    ASSERT_EQ(state(), "Stable");
    ASSERT_EQ(commit(a, generation, 42), ErrorCode::none);
  }
  std::string a;
  std::string b;
};

TEST_F(Conversion, AGroupMovesToTheConsumerProtocolWhileItWorks) {
  const std::int32_t before = generation;
  const Response newcomer = heed(joining("c"));
  ASSERT_EQ(error(newcomer), ErrorCode::none);
  EXPECT_EQ(newcomer.member_epoch, before + 1);
  EXPECT_TRUE(given(newcomer).empty());
  EXPECT_EQ(committed(), 42) << "offsets stay";
  EXPECT_EQ(described_consumers().members.size(), 3U);
  EXPECT_EQ(heartbeat(a, before), ErrorCode::rebalance_in_progress);

  PartitionSet of_a = read(part(0, 6));
  PartitionSet of_b = read(part(6, 12));
  of_a = join_and_sync(a, of_a);
  EXPECT_EQ(of_a.size(), 4U);
  EXPECT_FALSE(heed(beat("c", before + 1)).assignment) << "it has been told, and has not let go";
  of_a = join_and_sync(a, of_a);
  EXPECT_EQ(given(heed(beat("c", before + 1))).size(), 2U);
  of_b = join_and_sync(b, of_b);
  of_b = join_and_sync(b, of_b);
  EXPECT_EQ(given(heed(beat("c", before + 1))).size(), 4U);
  EXPECT_EQ(heartbeat(a, generation), ErrorCode::none);
  EXPECT_EQ(described_consumers().group_state, "Stable");
  restart();
  EXPECT_EQ(described_consumers().members.size(), 3U);
  EXPECT_EQ(heartbeat(b, generation), ErrorCode::none);
}

TEST_F(Conversion, AndBackWhenTheLastMemberOfItsKindHasLeft) {
  (void)heed(joining("c"));
  (void)join_and_sync(a, read(part(0, 6)));
  EXPECT_EQ(heed(beat("c", -1)).member_epoch, -1);
  EXPECT_EQ(state(), "PreparingRebalance");
  EXPECT_EQ(committed(), 42);
  const GroupRequestId first = join({.member = a, .protocols = {"cooperative-sticky"}});
  const GroupRequestId second = join({.member = b, .protocols = {"cooperative-sticky"}});
  ASSERT_TRUE(joined(first) != nullptr && joined(second) != nullptr);
  EXPECT_GT(joined(first)->generation_id, generation) << "generations go on from the epochs";
  EXPECT_FALSE(joined(first)->leader.empty()) << "they share the work themselves again";
  restart();
  EXPECT_EQ(described().members.size(), 2U);
}

TEST_F(Conversion, NextCoordinatorRepeatsTheRebalanceOfADowngrade) {
  (void)heed(joining("c"));
  (void)join_and_sync(a, read(part(0, 6)));
  EXPECT_EQ(heed(beat("c", -1)).member_epoch, -1);
  restart();
  EXPECT_EQ(state(), "PreparingRebalance");
  EXPECT_EQ(described().members.size(), 2U);
}

TEST_F(Conversion, AMigrationThatIsForbiddenIsRefused) {
  config.upgrades = false;
  restart();
  const std::size_t records = log.size();
  EXPECT_EQ(error(heed(joining("c"))), ErrorCode::group_id_not_found);
  EXPECT_EQ(log.size(), records);
  EXPECT_EQ(state(), "Stable");
}

TEST_F(Conversion, AGroupWithoutMembersTakesTheProtocolOfWhoeverComes) {
  leave(a);
  leave(b);
  const Response first = heed(joining("c"));
  EXPECT_GT(first.member_epoch, generation);
  EXPECT_EQ(given(first).size(), 12U);
  (void)heed(beat("c", -1));
  EXPECT_EQ(described_consumers().group_state, "Empty");
  const GroupRequestId classic = join({.version = 3});
  pass(3s);
  ASSERT_NE(joined(classic), nullptr);
  EXPECT_GT(joined(classic)->generation_id, first.member_epoch);
  EXPECT_EQ(committed(), 42);
}

}  // namespace
}  // namespace squall::broker

#include "tests/broker/groups/fixture.h"

namespace squall::broker {
namespace {

using GroupJoin = GroupFixture;

TEST_F(GroupJoin, Kip394ANewcomerIsGivenAnIdAndJoinsWithIt) {
  const std::string member = newcomer();
  EXPECT_TRUE(member.starts_with("client-"));
  EXPECT_EQ(joined(join({.member = member})), nullptr) << "it waits for others";
  EXPECT_EQ(join_error(join({.member = "somebody"})), ErrorCode::unknown_member_id);
}

TEST_F(GroupJoin, Kip394OldClientsJoinAtOnce) {
  const GroupRequestId request = join({.version = 3});
  pass(3s);
  ASSERT_NE(joined(request), nullptr);
  EXPECT_EQ(joined(request)->generation_id, 1);
}

TEST_F(GroupJoin, AnIdThatNobodyJoinsWithIsForgottenAfterItsSession) {
  const std::string member = newcomer();
  pass(10s);
  EXPECT_EQ(join_error(join({.member = member})), ErrorCode::unknown_member_id);
  EXPECT_EQ(core->size(), 0U) << "nor is there a group";
  EXPECT_TRUE(log.empty());
}

TEST_F(GroupJoin, ANewGroupWaitsForAsLongAsMembersCome) {
  const GroupRequestId first = join({.version = 3});
  pass(2s);
  (void)join({.version = 3});
  pass(2s);
  EXPECT_EQ(joined(first), nullptr) << "somebody came during the first three seconds";
  pass(2s);
  ASSERT_NE(joined(first), nullptr);
  EXPECT_EQ(joined(first)->members.size(), 2U);
}

TEST_F(GroupJoin, ANewGroupWaitsNoLongerThanARebalanceMayTake) {
  const GroupRequestId first = join({.rebalance_ms = 7000, .version = 3});
  for (int i = 0; i < 6; ++i) {
    pass(1s);
    (void)join({.rebalance_ms = 7000, .version = 3});
  }
  EXPECT_EQ(joined(first), nullptr);
  pass(1s);
  ASSERT_NE(joined(first), nullptr);
  EXPECT_EQ(joined(first)->members.size(), 7U);
}

TEST_F(GroupJoin, OnlyTheLeaderIsToldOfTheOthers) {
  const std::string a = newcomer();
  const std::string b = newcomer();
  const GroupRequestId first = join({.member = a});
  const GroupRequestId second = join({.member = b});
  pass(6s);
  ASSERT_TRUE(joined(first) != nullptr && joined(second) != nullptr);
  EXPECT_EQ(joined(first)->leader, a);
  EXPECT_EQ(joined(second)->leader, a);
  EXPECT_EQ(joined(first)->members.size(), 2U);
  EXPECT_TRUE(joined(second)->members.empty());
  EXPECT_EQ(joined(second)->protocol_name, "range");
}

TEST_F(GroupJoin, TheProtocolIsOneThatAllKnowAndMostLike) {
  const GroupRequestId first = join({.protocols = {"sticky", "range", "roundrobin"}, .version = 3});
  (void)join({.protocols = {"roundrobin", "range"}, .version = 3});
  (void)join({.protocols = {"range", "roundrobin"}, .version = 3});
  EXPECT_EQ(join_error(join({.protocols = {"sticky"}, .version = 3})), ErrorCode::inconsistent_group_protocol);
  pass(6s);
  ASSERT_NE(joined(first), nullptr);
  EXPECT_EQ(joined(first)->protocol_name, "range");
}

TEST_F(GroupJoin, WhatCannotBeIsRefused) {
  EXPECT_EQ(join_error(join({.session_ms = 5999})), ErrorCode::invalid_session_timeout);
  EXPECT_EQ(join_error(join({.session_ms = 1'800'001})), ErrorCode::invalid_session_timeout);
  EXPECT_EQ(join_error(join({}, "")), ErrorCode::invalid_group_id);
  EXPECT_EQ(join_error(join({.protocols = {}})), ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(core->size(), 0U);
}

TEST_F(GroupJoin, AFullGroupTakesNobodyElse) {
  config.max_size = 2;
  restart();
  const auto members = stable(2);
  EXPECT_EQ(join_error(join({})), ErrorCode::group_max_size_reached);
  EXPECT_EQ(heartbeat(members[0], generation), ErrorCode::none) << "and nobody is disturbed";
}

TEST_F(GroupJoin, AMemberThatComesAgainUnchangedDisturbsNobodyUnlessItLeads) {
  const auto members = stable(2);
  const GroupRequestId again = join({.member = members[1]});
  ASSERT_NE(joined(again), nullptr);
  EXPECT_EQ(joined(again)->generation_id, generation);
  EXPECT_EQ(state(), "Stable");
  EXPECT_EQ(joined(join({.member = members[0]})), nullptr) << "the leader wants another assignment";
  EXPECT_EQ(heartbeat(members[1], generation), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(news.back().reason, "leader-rejoined");
}

TEST_F(GroupJoin, ASecondRequestOfAMemberTakesThePlaceOfTheFirst) {
  const auto members = stable(2);
  const GroupRequestId first = join({.member = members[0]});
  const GroupRequestId second = join({.member = members[0]});
  EXPECT_EQ(join_error(first), ErrorCode::rebalance_in_progress);
  (void)join({.member = members[1]});
  EXPECT_EQ(join_error(second), ErrorCode::none);
}

// ---- KIP-345 ----

struct StaticMembers : GroupFixture {
  // One that leads and one that follows, both static.
  void SetUp() override {
    const GroupRequestId first = join({.instance = "a"});
    const GroupRequestId second = join({.instance = "b"});
    pass(6s);
    ASSERT_TRUE(joined(first) != nullptr && joined(second) != nullptr);
    a = joined(first)->member_id;
    b = joined(second)->member_id;
    generation = joined(first)->generation_id;
    (void)sync(a, generation, {{a, "one"}, {b, "two"}}, "a");
    ASSERT_NE(synced(sync(b, generation, {}, "b")), nullptr);
  }
  std::string a;
  std::string b;
};

TEST_F(StaticMembers, AnInstanceThatIsBackGetsWhatItHadAndNobodyNotices) {
  const std::size_t records = log.size();
  const GroupRequestId back = join({.instance = "b"});
  ASSERT_NE(joined(back), nullptr);
  const std::string id = joined(back)->member_id;
  EXPECT_NE(id, b);
  EXPECT_EQ(joined(back)->generation_id, generation);
  EXPECT_EQ(log.size(), records + 1) << "the log learns of its new id";
  EXPECT_EQ(after[back], core->position()) << "and only then the instance";
  EXPECT_EQ(heartbeat(a, generation, "a"), ErrorCode::none);
  EXPECT_EQ(synced(sync(id, generation, {}, "b"))->assignment, bytes_of("two"));
}

TEST_F(StaticMembers, TheOldMemberIsFencedAlsoByTheNextCoordinator) {
  const std::string id = joined(join({.instance = "b"}))->member_id;
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(heartbeat(b, generation, "b"), ErrorCode::fenced_instance_id);
    EXPECT_EQ(heartbeat(b, generation), ErrorCode::unknown_member_id);
    EXPECT_EQ(heartbeat(id, generation, "b"), ErrorCode::none);
    EXPECT_EQ(heartbeat(id, generation, "c"), ErrorCode::unknown_member_id) << "an instance that nobody knows";
    restart();
  }
}

TEST_F(StaticMembers, Kip814ALeaderThatIsBackHasNothingToAssign) {
  const GroupRequestId back = join({.instance = "a"});
  ASSERT_NE(joined(back), nullptr);
  EXPECT_TRUE(joined(back)->skip_assignment);
  EXPECT_EQ(joined(back)->leader, joined(back)->member_id);
  EXPECT_EQ(joined(back)->members.size(), 2U);
  const GroupRequestId old_client = join({.instance = "a", .version = 5});
  EXPECT_FALSE(joined(old_client)->skip_assignment);
  EXPECT_NE(joined(old_client)->leader, joined(old_client)->member_id) << "or it would assign";
}

TEST_F(StaticMembers, AnInstanceThatIsBackWithAnotherProtocolRebalancesTheGroup) {
  restart();  // its successor knows the chosen protocol alone
  (void)join({.member = a, .instance = "a", .protocols = {"range", "sticky"}});
  (void)join({.member = b, .instance = "b", .protocols = {"range", "sticky"}});
  const auto* response = joined(last);
  ASSERT_NE(response, nullptr);
  (void)sync(a, response->generation_id, {}, "a");
  (void)sync(b, response->generation_id, {}, "b");
  ASSERT_EQ(state(), "Stable");
  EXPECT_EQ(joined(join({.instance = "b", .protocols = {"sticky"}})), nullptr);
  EXPECT_EQ(state(), "PreparingRebalance");
}

TEST_F(StaticMembers, AnInstanceThatDoesNotComeBackIsMissedWhenItsSessionEnds) {
  (void)heartbeat(a, generation, "a");
  pass(9s);
  EXPECT_EQ(heartbeat(a, generation, "a"), ErrorCode::none);
  pass(1s);
  EXPECT_EQ(heartbeat(a, generation, "a"), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(heartbeat(b, generation, "b"), ErrorCode::unknown_member_id);
}

TEST_F(StaticMembers, ANewInstanceThatRestartsIsNotEvictedWhileItsJoinWaits) {
  (void)join({.instance = "c"});
  const GroupRequestId back = join({.instance = "c"});
  for (int round = 0; round < 3; ++round) {
    pass(5s);
    EXPECT_EQ(heartbeat(a, generation, "a"), ErrorCode::rebalance_in_progress);
  }
  EXPECT_EQ(joined(back), nullptr);
  (void)join({.member = a, .instance = "a"});
  EXPECT_EQ(join_error(back), ErrorCode::none);
}

TEST_F(StaticMembers, AnAdministratorRemovesAnInstanceByItsNameAlone) {
  leave("", "b");
  EXPECT_EQ(heartbeat(b, generation, "b"), ErrorCode::unknown_member_id);
  EXPECT_EQ(heartbeat(a, generation, "a"), ErrorCode::rebalance_in_progress);
}

}  // namespace
}  // namespace squall::broker

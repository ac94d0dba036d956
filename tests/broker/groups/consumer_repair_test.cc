// A coordinator loads a consumer group from a log that has lost all records of some keys.
#include <map>
#include <set>
#include <string>

#include "tests/broker/groups/consumer_fixture.h"

namespace squall::broker {
namespace {

struct ConsumerRepair : ConsumerFixture {
  struct Client {
    std::int32_t epoch = 0;
    PartitionSet owned;
  };

  // Each client accepts its assignments at once, and rejoins after an error.
  void exchange_heartbeats() {
    for (int round = 0; round < 6; ++round) {
      for (auto& [id, client] : clients) {
        const Response response = heed(client.epoch == 0 ? joining(id) : beat(id, client.epoch, client.owned));
        if (error(response) != ErrorCode::none) {
          client = {};
          continue;
        }
        EXPECT_GE(response.member_epoch, client.epoch);
        client.epoch = response.member_epoch;
        if (response.assignment) client.owned = given(response);
      }
    }
  }

  void expect_balanced() {
    EXPECT_EQ(described_consumers().group_state, "Stable");
    EXPECT_EQ(clients["a"].owned.size(), 6U);
    EXPECT_EQ(clients["b"].owned.size(), 6U);
    EXPECT_TRUE(common(clients["a"].owned, clients["b"].owned).empty());
  }

  std::map<std::string, Client> clients{{"a", {}}, {"b", {}}};
};

TEST_F(ConsumerRepair, CompleteGroupLoadsWithoutARebalance) {
  exchange_heartbeats();
  const std::size_t records = log.size();
  restart();
  exchange_heartbeats();
  expect_balanced();
  EXPECT_EQ(log.size(), records);
}

TEST_F(ConsumerRepair, GroupAssignsEveryPartitionAfterLosingAnySetOfKeys) {
  exchange_heartbeats();
  const auto whole_log = log;
  const auto clients_before = clients;
  std::map<std::string, unsigned> key_bits;
  for (const GroupRecord& record : log) key_bits.try_emplace(std::string{as_text(record.key)}, 1U << key_bits.size());
  ASSERT_EQ(key_bits.size(), 8U) << "two keys for the group and three for each member";

  for (unsigned lost = 1; lost < 1U << key_bits.size() && !HasFailure(); ++lost) {
    SCOPED_TRACE(lost);
    log = whole_log;
    clients = clients_before;
    std::erase_if(log, [&](const GroupRecord& record) { return (key_bits.at(std::string{as_text(record.key)}) & lost) != 0; });
    const auto kept = std::ssize(log);
    restart();
    const std::size_t repaired = log.size();
    restart();
    EXPECT_EQ(log.size(), repaired) << "the repair is in the log";
    const auto repaired_log = log;
    exchange_heartbeats();
    expect_balanced();

    // A member that the coordinator does not know need not return.
    log = repaired_log;
    restart();
    clients = {{"a", clients_before.at("a")}};
    (void)heed(beat("b", leaving_epoch));
    exchange_heartbeats();
    EXPECT_EQ(clients["a"].owned.size(), 12U);

    // The next coordinator's replica has lost nothing.
    log.erase(log.begin(), log.begin() + kept);
    log.insert(log.begin(), whole_log.begin(), whole_log.end());
    restart();
    clients["b"] = clients_before.at("b");
    exchange_heartbeats();
    expect_balanced();
  }
}

// Each test joins the logs of two coordinators, the second of which started without the records of the first.
struct DivergedGroup : ConsumerFixture {
  void lose_log() {
    lost = std::exchange(log, {});
    restart();
  }

  void load_both_logs() {
    log.insert(log.begin(), lost.begin(), lost.end());
    restart();
  }

  // The number of records that remain after the cleaner has removed the tombstones.
  [[nodiscard]] std::size_t live_keys() const {
    std::set<std::string_view> keys;
    for (const GroupRecord& record : log) {
      keys.erase(as_text(record.key));
      if (record.value) keys.insert(as_text(record.key));
    }
    return keys.size();
  }

  GroupRequestId join_classic(const std::string& assignor) {
    Joining member;
    member.instance = assignor;
    member.protocols = {assignor};
    return join(member);
  }

  void form_classic_group() {
    const GroupRequestId request = join_classic("range");
    pass(4s);
    const auto* const response = joined(request);
    ASSERT_NE(response, nullptr);
    ASSERT_NE(synced(sync(response->member_id, response->generation_id, {}, "range")), nullptr);
    ASSERT_EQ(live_keys(), 1U);
  }

  void create_and_delete_consumer_group() {
    (void)heed(joining("b"));
    (void)heed(beat("b", leaving_epoch));
    (void)ask(DeleteGroup{"billing"});
    ASSERT_EQ(live_keys(), 0U);
  }

  std::vector<GroupRecord> lost;
};

TEST_F(DivergedGroup, DeletionAlsoErasesAnUnknownMember) {
  (void)heed(joining("a"));
  lose_log();
  create_and_delete_consumer_group();
  load_both_logs();
  EXPECT_EQ(core->size(), 0U);
  EXPECT_EQ(live_keys(), 0U);
  const std::size_t repaired = log.size();
  restart();
  EXPECT_EQ(log.size(), repaired);
}

TEST_F(DivergedGroup, DeletionAlsoErasesAnUnknownClassicGroup) {
  form_classic_group();
  lose_log();
  create_and_delete_consumer_group();
  load_both_logs();
  EXPECT_EQ(core->size(), 0U);
  EXPECT_EQ(live_keys(), 0U);
}

TEST_F(DivergedGroup, ClassicGroupReplacesAnUnknownConsumerGroup) {
  (void)heed(joining("a"));
  lose_log();
  form_classic_group();
  load_both_logs();
  EXPECT_EQ(live_keys(), 1U);
  restart();
  EXPECT_EQ(core->groups().at("billing").classic.members.size(), 1U);
}

TEST_F(DivergedGroup, ConsumerGroupReplacesAnUnknownClassicGroup) {
  form_classic_group();
  lose_log();
  (void)heed(joining("a"));
  const std::size_t consumer_keys = live_keys();
  load_both_logs();
  EXPECT_EQ(live_keys(), consumer_keys);
  restart();
  EXPECT_EQ(heed(beat("a", 1)).member_epoch, 1);
}

TEST_F(DivergedGroup, SupersededMemberDoesNotRemoveItsSuccessor) {
  (void)heed(joining("a"));
  ASSERT_EQ(join_error(join_classic("range")), ErrorCode::none);
  lose_log();
  (void)heed(joining("a"));
  Joining successor;
  successor.instance = "range";
  successor.protocols = {"cooperative-sticky"};
  ASSERT_EQ(join_error(join(successor)), ErrorCode::none);
  load_both_logs();
  EXPECT_EQ(described_consumers().members.size(), 2U);
}

TEST_F(DivergedGroup, ClassicMembersWithoutACommonAssignorAreRemoved) {
  (void)heed(joining("a"));
  ASSERT_EQ(join_error(join_classic("range")), ErrorCode::none);
  lose_log();
  (void)heed(joining("a"));
  ASSERT_EQ(join_error(join_classic("cooperative-sticky")), ErrorCode::none);
  load_both_logs();
  EXPECT_EQ(described_consumers().members.size(), 1U);
  EXPECT_EQ(error(heed(beat("a", leaving_epoch))), ErrorCode::none);
  EXPECT_EQ(described_consumers().group_state, "Empty");
}

}  // namespace
}  // namespace squall::broker

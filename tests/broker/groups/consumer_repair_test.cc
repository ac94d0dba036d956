// A coordinator loads a consumer group from a log that has lost all records of some keys.
#include <map>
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

}  // namespace
}  // namespace squall::broker

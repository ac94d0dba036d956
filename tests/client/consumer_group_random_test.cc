// Several members of the consumer protocol and the coordinator of the broker, under drawn delays, losses, deaths, slow
// applications and changes of coordinator. Whoever is given a partition has it alone; once everybody is well, the group has
// given out everything.
#include <cstdlib>
#include <deque>
#include <set>

#include "core/client/consumer_member.h"
#include "tests/broker/groups/consumer_fixture.h"

namespace squall::client {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;

class ConsumerGroupRandomTest : public broker::ConsumerFixture {
 protected:
  void begin(std::uint64_t seed) {
    random = Random{seed};
    log.clear();
    restart();
    actors.clear();
    on_the_way.clear();
    owners.clear();
    for (int number = 0; number < 5; ++number) actors.push_back(newcomer());
  }

  void run(Duration length, bool calm) {
    for (const Instant end = at.now + length; at.now < end && !HasFailure(); pass(100ms)) {
      if (!calm && random.chance(1, 400)) restart();
      for (Actor& actor : actors) step(actor, calm);
      deliver(calm);
    }
  }

  void expect_everything_given() const {
    std::set<TopicPartition> all;
    for (const Actor& actor : actors) {
      EXPECT_TRUE(actor.member->is_settled());
      EXPECT_EQ(actor.member->membership().generation, actors[0].member->membership().generation);
      for (const TopicPartition& one : actor.member->owned()) EXPECT_TRUE(all.insert(one).second) << one.to_string();
    }
    EXPECT_EQ(all.size(), 12U);
  }
  [[nodiscard]] std::size_t epochs() const { return owners.size(); }

 private:
  struct Actor {
    std::unique_ptr<ConsumerMember> member;
    int incarnation = 0;
    Instant busy_until{};
  };

  Actor newcomer() {
    const GroupMemberOptions options{.instance_id = {}, .max_poll_interval = 20s};
    Actor actor{.member = std::make_unique<ConsumerMember>(options, random.fork(std::to_string(++born))), .incarnation = born};
    actor.member->subscribe(at.now);
    return actor;
  }

  void step(Actor& actor, bool calm) {
    if (!calm && random.chance(1, 600)) {
      actor = newcomer();
      return;
    }
    if (!calm && random.chance(1, 300)) actor.busy_until = at.now + random.between(Duration{1s}, Duration{30s});
    if (at.now >= actor.busy_until) poll(actor);
    const auto asked = actor.member->next_request(at.now);
    if (!asked) {
      ASSERT_GT(actor.member->next_deadline(), at.now) << "it would spin";
      return;
    }
    if (!calm && random.chance(1, 50)) return actor.member->unanswered(at.now, asked->tag);
    GroupAnswer answer = asked->kind == GroupRequest::Kind::find_coordinator ? GroupAnswer{} : carry_out(*asked);
    answer.tag = asked->tag;
    on_the_way.emplace_back(actor.incarnation, std::move(answer));
  }

  GroupAnswer carry_out(const GroupRequest& asked) {
    Request request = asked.states_all ? joining(asked.as.member_id) : beat(asked.as.member_id, asked.as.generation);
    request.member_epoch = asked.as.generation;
    if (asked.states_all) {
      broker::PartitionSet has;
      for (const TopicPartition& one : asked.owned) has.push_back({topics.find("orders")->id, one.partition.value()});
      list_partitions(has, *request.topic_partitions);
    }
    const Response response = heed(request);
    GroupAnswer answer{.error = error(response),
                       .as = {.generation = response.member_epoch, .member_id = response.member_id.value_or("")},
                       .heartbeat_interval = std::chrono::milliseconds{response.heartbeat_interval_ms}};
    if (!response.assignment) return answer;
    answer.partitions.emplace();
    for (const auto& one : given(response)) answer.partitions->push_back({"orders", PartitionIndex{one.index}});
    return answer;
  }

  void poll(Actor& actor) {
    while (const auto change = actor.member->polled(at.now)) {
      for (const TopicPartition& one : actor.member->owned()) {
        if (change->kind == PartitionChange::Kind::assigned) expect_alone(actor, one, change->generation);
      }
      actor.member->change_done();
    }
  }

  // Whoever else holds it has been removed, and has not heard of it yet.
  void expect_alone(const Actor& actor, const TopicPartition& partition, int epoch) {
    const auto [owner, first] = owners[epoch].emplace(partition, actor.incarnation);
    ASSERT_TRUE(first || owner->second == actor.incarnation) << partition.to_string() << " has two owners in epoch " << epoch;
    for (const Actor& other : actors) {
      if (other.incarnation == actor.incarnation || std::ranges::count(other.member->owned(), partition) == 0) continue;
      const auto members = described_consumers().members;
      ASSERT_EQ(std::ranges::count(members, other.member->membership().member_id, &Member::member_id) *
                    std::ranges::count(members, actor.member->membership().member_id, &Member::member_id),
                0)
          << partition.to_string() << " was given away while a member held it";
    }
  }

  void deliver(bool calm) {
    std::deque<std::pair<int, GroupAnswer>> later;
    for (auto& [to, answer] : on_the_way) {
      if (!calm && random.chance(1, 4)) {
        later.emplace_back(to, std::move(answer));
        continue;
      }
      for (Actor& actor : actors) {
        if (actor.incarnation == to) actor.member->answered(at.now, answer);
      }
    }
    on_the_way = std::move(later);
  }

  using Member = protocol::consumer_group_describe_response::Member;

  Random random{1};
  int born = 0;
  std::vector<Actor> actors;
  std::deque<std::pair<int, GroupAnswer>> on_the_way;
  std::map<int, std::map<TopicPartition, int>> owners;  // by epoch
};

TEST_F(ConsumerGroupRandomTest, NobodyOwnsAPartitionTwiceAndTheGroupSettles) {
  const char* const chosen = std::getenv("SQUALL_TEST_SEED");
  const std::uint64_t first = chosen == nullptr ? 1 : std::strtoull(chosen, nullptr, 10);
  for (std::uint64_t seed = first; seed < first + 40 && !HasFailure(); ++seed) {
    SCOPED_TRACE("SQUALL_TEST_SEED=" + std::to_string(seed));
    begin(seed);
    run(5min, false);
    run(2min, true);
    expect_everything_given();
    EXPECT_GT(epochs(), 3U);
  }
}

}  // namespace
}  // namespace squall::client

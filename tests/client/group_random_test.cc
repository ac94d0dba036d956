// Several members and a model of their coordinator under drawn delays, losses, deaths and slow applications. In each generation
// a partition has one owner; once everybody is well, the group has given out everything.
#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>
#include <set>

#include "core/client/classic_member.h"
#include "core/client/consumer_protocol.h"
#include "tests/client/model_coordinator.h"

namespace squall::client {
namespace {

using namespace std::chrono_literals;

constexpr std::int32_t partition_count = 12;

std::uint64_t first_seed() {
  const char* const given = std::getenv("SQUALL_TEST_SEED");
  return given == nullptr ? 1 : std::strtoull(given, nullptr, 10);
}

class Group {
 public:
  Group(std::uint64_t seed, Assignor assignor) : random_{seed}, assignor_{assignor} {
    for (int number = 0; number < 5; ++number) actors_.push_back(newcomer());
  }

  void run(Duration length, bool calm) {
    for (const Instant end = now_ + length; now_ < end && !testing::Test::HasFailure(); now_ += 100ms) {
      coordinator_.pass(now_);
      if (!calm && random_.chance(1, 400)) coordinator_.fail_over(now_);
      for (std::size_t index = 0; index < actors_.size(); ++index) step(static_cast<int>(index), calm);
      deliver(calm);
    }
  }

  void expect_everything_given() const {
    std::set<TopicPartition> all;
    std::int32_t generation = -1;
    for (const Actor& actor : actors_) {
      EXPECT_TRUE(actor.member->is_settled());
      if (generation >= 0) {
        EXPECT_EQ(actor.member->membership().generation, generation);
      }
      generation = actor.member->membership().generation;
      for (const TopicPartition& one : actor.member->owned()) EXPECT_TRUE(all.insert(one).second) << one.to_string();
    }
    EXPECT_EQ(all.size(), static_cast<std::size_t>(partition_count));
  }
  [[nodiscard]] int generations() const { return static_cast<int>(owners_.size()); }

 private:
  struct Actor {
    std::unique_ptr<ClassicMember> member;
    int incarnation = 0;
    Instant busy_until{};
  };

  Actor newcomer() {
    GroupMemberOptions options;
    options.cooperative = is_cooperative(assignor_);
    options.session_timeout = 10s;
    options.max_poll_interval = 20s;
    Actor actor{.member = std::make_unique<ClassicMember>(options, random_.fork(std::to_string(++born_))),
                .incarnation = born_};
    actor.member->subscribe(now_);
    return actor;
  }

  void step(int index, bool calm) {
    Actor& actor = actors_[static_cast<std::size_t>(index)];
    if (!calm && random_.chance(1, 600)) {
      actor = newcomer();
      return;
    }
    if (!calm && random_.chance(1, 300)) actor.busy_until = now_ + random_.between(Duration{1s}, Duration{30s});
    if (now_ >= actor.busy_until) poll(actor);
    auto request = actor.member->next_request(now_);
    if (!request) {
      ASSERT_GT(actor.member->next_deadline(), now_) << "it would spin";
      return;
    }
    if (!calm && random_.chance(1, 50)) return actor.member->unanswered(now_, request->tag);
    const MemberSubscription has{
        .member_id = {}, .instance_id = {}, .topics = {"orders"}, .owned = request->owned, .generation = request->owned_in};
    if (request->kind == GroupRequest::Kind::sync && !request->members.empty())
      coordinator_.assign(request->as, assigned(*request));
    // The model keeps whom to answer: an incarnation, so that nothing reaches who came after.
    coordinator_.ask(now_, actor.incarnation, *request, write_subscription(assignor_, has), std::string{to_string(assignor_)});
  }

  [[nodiscard]] Assignments assigned(const GroupRequest& request) const {
    std::vector<MemberSubscription> members;
    for (const JoinedMember& one : request.members) {
      MemberSubscription& member = members.emplace_back();
      EXPECT_TRUE(read_subscription(assignor_, one.metadata, member));
      member.member_id = one.member_id;
    }
    return assign_partitions(assignor_, members, {{"orders", partition_count}});
  }

  void poll(Actor& actor) {
    while (const auto change = actor.member->polled(now_)) {
      if (change->kind == PartitionChange::Kind::assigned) {
        for (const TopicPartition& one : actor.member->owned()) {
          const auto [owner, first] = owners_[change->generation].emplace(one, actor.incarnation);
          ASSERT_TRUE(first || owner->second == actor.incarnation)
              << one.to_string() << " has two owners in generation " << change->generation;
        }
      }
      actor.member->change_done();
    }
  }

  void deliver(bool calm) {
    for (auto& answer : coordinator_.take_answers()) on_the_way_.push_back(std::move(answer));
    std::deque<ModelCoordinator::Answer> later;
    for (auto& [to, answer] : on_the_way_) {
      if (!calm && random_.chance(1, 4)) {
        later.emplace_back(to, std::move(answer));
        continue;
      }
      for (Actor& actor : actors_) {
        if (actor.incarnation == to) actor.member->answered(now_, answer);
      }
    }
    on_the_way_ = std::move(later);
  }

  Random random_;
  Assignor assignor_;
  Instant now_{1h};
  int born_ = 0;
  ModelCoordinator coordinator_;
  std::vector<Actor> actors_;
  std::deque<ModelCoordinator::Answer> on_the_way_;
  std::map<int, std::map<TopicPartition, int>> owners_;  // by generation
};

class GroupRandomTest : public testing::TestWithParam<Assignor> {};

TEST_P(GroupRandomTest, NobodyOwnsAPartitionTwiceAndTheGroupSettles) {
  const std::uint64_t first = first_seed();
  for (std::uint64_t seed = first; seed < first + 40 && !HasFailure(); ++seed) {
    SCOPED_TRACE("SQUALL_TEST_SEED=" + std::to_string(seed));
    Group group{seed, GetParam()};
    group.run(5min, false);
    group.run(2min, true);
    group.expect_everything_given();
    EXPECT_GT(group.generations(), 3);
  }
}

INSTANTIATE_TEST_SUITE_P(Assignors, GroupRandomTest,
                         testing::Values(Assignor::range, Assignor::sticky, Assignor::cooperative_sticky), [](const auto& one) {
                           return one.param == Assignor::cooperative_sticky ? std::string{"cooperative"}
                                                                            : std::string{to_string(one.param)};
                         });

}  // namespace
}  // namespace squall::client

// The summary that follows a series of images equals the summary of the last one alone.
#include "sim/causes/replica_summary.h"

#include <gtest/gtest.h>

#include "core/base/random.h"

namespace squall::scenarios {
namespace {

TEST(ReplicaSummary, UpdatesGiveTheCountsOfAFreshOne) {
  Random random{1};
  raft::MetadataImage image;
  ReplicaSummary following;
  for (int step = 0; step < 400; ++step) {
    const std::string name = random.chance(1, 2) ? "a" : "b";
    const auto known = image.find(name);
    auto topic = known == nullptr || random.chance(1, 100) ? raft::TopicImage{name, {}, {}} : *known;
    raft::PartitionImage partition;
    partition.replicas = raft::NodeList::of(std::vector<std::int32_t>{1, 2, 3});
    partition.in_sync_replicas =
        raft::NodeList::of(std::vector<std::int32_t>{1, 2 + static_cast<std::int32_t>(random.below(2))});
    partition.leader = NodeId{1};
    if (!topic.partitions.empty()) topic.partitions.set(random.below(topic.partitions.size()), partition);
    for (int added = 0; added < 3; ++added) topic.partitions.push_back(partition);
    image.topics.set(name, std::make_shared<const raft::TopicImage>(topic));
    if (step % 190 == 189) image.topics.erase(name);
    const auto shared = std::make_shared<const raft::MetadataImage>(image);
    ReplicaSummary fresh;
    ASSERT_TRUE(following.update(shared) && fresh.update(shared));
    ASSERT_TRUE(following.counts() == fresh.counts()) << step;
  }
  EXPECT_EQ(following.counts().lagging.size(), 2U);
  EXPECT_EQ(following.counts().followers.size(), 2U);
}

}  // namespace
}  // namespace squall::scenarios

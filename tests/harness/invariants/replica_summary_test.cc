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
    const std::string name = random.chance(1, 2) ? "a" : "__consumer_offsets";
    const auto known = image.find(name);
    auto topic = known == nullptr || random.chance(1, 100) ? raft::TopicImage{name, {}, {}} : *known;
    raft::PartitionImage partition;
    partition.replicas = raft::NodeList::of(std::vector<std::int32_t>{1, 2, 3});
    partition.in_sync_replicas =
        raft::NodeList::of(std::vector<std::int32_t>{1, 2 + static_cast<std::int32_t>(random.below(2))});
    partition.leader = NodeId{partition.in_sync_replicas.ids()[random.below(2)]};
    if (!topic.partitions.empty()) topic.partitions.set(random.below(topic.partitions.size()), partition);
    for (int added = 0; added < 3; ++added) topic.partitions.push_back(partition);
    image.topics.set(name, std::make_shared<const raft::TopicImage>(topic));
    if (step % 190 == 189) image.topics.erase(name);
    const auto shared = std::make_shared<const raft::MetadataImage>(image);
    ReplicaSummary fresh;
    ASSERT_TRUE(following.update(shared) && fresh.update(shared));
    ASSERT_TRUE(following.counts() == fresh.counts()) << step;
  }
}

TEST(ReplicaSummary, CountsEachRole) {
  raft::PartitionImage partition;
  partition.replicas = raft::NodeList::of(std::vector<std::int32_t>{1, 2, 3});
  partition.in_sync_replicas = raft::NodeList::of(std::vector<std::int32_t>{1, 2});
  partition.leader = NodeId{2};
  partition.seldom.change().adding_replicas = raft::NodeList::of(std::vector<std::int32_t>{3});
  raft::MetadataImage image;
  for (const char* const name : {"a", "__consumer_offsets"}) {
    raft::TopicImage topic{name, {}, {}};
    topic.partitions.push_back(partition);
    image.topics.set(name, std::make_shared<const raft::TopicImage>(topic));
  }
  ReplicaSummary summary;
  summary.update(std::make_shared<const raft::MetadataImage>(image));
  const ReplicaSummary::Counts expected{{{{NodeId{2}, NodeId{1}}, 1}}, {{NodeId{3}, 2}}, {{NodeId{3}, 2}}};
  EXPECT_TRUE(summary.counts() == expected);
}

}  // namespace
}  // namespace squall::scenarios

#include "broker/zookeeper/client/watches.h"

#include <gtest/gtest.h>

namespace squall::zookeeper {
namespace {

WatcherEvent event(EventType type, std::string path) { return {.type = type, .path = std::move(path)}; }

TEST(Watches, WaitOnlyForWhatAReadHasSeen) {
  Watches watches;
  watches.answered(WatchKind::data, "/a", ErrorCode::no_node);
  watches.answered(WatchKind::children, "/a", ErrorCode::no_node);
  watches.answered(WatchKind::none, "/a", ErrorCode::ok);
  watches.answered(WatchKind::exists, "/a", ErrorCode::no_auth);
  EXPECT_EQ(watches.size(), 0U);
  watches.answered(WatchKind::exists, "/a", ErrorCode::no_node);
  EXPECT_EQ(watches.size(), 1U);
}

TEST(Watches, TellOnceOfWhatTheyWaitFor) {
  Watches watches;
  watches.answered(WatchKind::data, "/a", ErrorCode::ok);
  watches.answered(WatchKind::children, "/a", ErrorCode::ok);
  EXPECT_TRUE(watches.fire(event(EventType::node_children_changed, "/a")));
  EXPECT_FALSE(watches.fire(event(EventType::node_children_changed, "/a")));
  EXPECT_TRUE(watches.fire(event(EventType::node_data_changed, "/a")));
  EXPECT_EQ(watches.size(), 0U);
}

TEST(Watches, ADeletionTellsAllOfThem) {
  Watches watches;
  watches.answered(WatchKind::data, "/a", ErrorCode::ok);
  watches.answered(WatchKind::children, "/a", ErrorCode::ok);
  EXPECT_TRUE(watches.fire(event(EventType::node_deleted, "/a")));
  EXPECT_FALSE(watches.fire(event(EventType::node_deleted, "/a")));
}

TEST(Watches, AreSetAgainInRequestsOfBoundedSize) {
  Watches watches;
  for (int i = 10; i < 30; ++i) watches.answered(WatchKind::data, "/" + std::to_string(i), ErrorCode::ok);
  watches.answered(WatchKind::children, "/parent", ErrorCode::ok);
  const auto requests = watches.requests(Zxid{8}, 70);
  ASSERT_EQ(requests.size(), 3U) << "ten short paths each, and one that is longer";
  EXPECT_EQ(requests[0].data.size(), 10U);
  EXPECT_EQ(requests[1].data.size(), 10U);
  EXPECT_EQ(requests[2], (SetWatchesRequest{.relative_zxid = Zxid{8}, .data = {}, .exist = {}, .children = {"/parent"}}));
}

}  // namespace
}  // namespace squall::zookeeper

#include "broker/zookeeper/ensemble/tree/tree.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/zookeeper/ensemble/leader/decide.h"
#include "broker/zookeeper/ensemble/tree/image.h"
#include "broker/zookeeper/ensemble/tree/watch_table.h"
#include "core/base/random.h"

namespace squall::zookeeper {
namespace {

using ::testing::ElementsAre;

// A tree that does what it is asked, one transaction a request, as a leader would have it.
class Replica {
 public:
  Applied apply(std::vector<Change> changes) {
    ++last_;
    return tree_.apply(Zxid{last_}, {.time_ms = last_, .changes = std::move(changes)});
  }
  SessionId open() {
    apply({Change{OpenSession{.timeout_ms = 1, .password = {}}}});
    return SessionId{last_};
  }
  // Ok, or why not.
  ErrorCode ask(const Request& request, SessionId session = no_session) {
    Draft draft{outlook_};
    auto changes = decide(draft, session, request);
    if (!changes) return changes.error().error;
    draft.keep(Zxid{last_ + 1});
    apply(*std::move(changes));
    outlook_.forget(Zxid{last_});
    return ErrorCode::ok;
  }
  [[nodiscard]] const Tree& tree() const { return tree_; }
  [[nodiscard]] Outlook& outlook() { return outlook_; }

 private:
  Tree tree_;
  Outlook outlook_{tree_};
  std::int64_t last_ = 0;
};

TEST(Tree, AnImageKeepsWhatIsChangedLater) {
  Replica replica;
  ASSERT_EQ(replica.ask(CreateRequest{.path = "/a", .data = ByteBuffer{1}}), ErrorCode::ok);
  const auto image = replica.tree().image();
  ASSERT_EQ(replica.ask(SetDataRequest{.path = "/a", .data = ByteBuffer{2, 3}}), ErrorCode::ok);
  ASSERT_EQ(replica.ask(CreateRequest{.path = "/a/b"}), ErrorCode::ok);
  const Tree then{*image};
  EXPECT_EQ(then.find("/a")->data, ByteBuffer{1});
  EXPECT_EQ(then.find("/a")->stat.children, 0);
  EXPECT_EQ(then.find("/a/b"), nullptr);
  EXPECT_EQ(replica.tree().find("/a")->data, (ByteBuffer{2, 3}));
}

TEST(Tree, ASessionTakesItsEphemeralZnodesAlong) {
  Replica replica;
  const SessionId session = replica.open();
  const SessionId other = replica.open();
  ASSERT_EQ(replica.ask(CreateRequest{.path = "/e", .mode = CreateMode::ephemeral}, session), ErrorCode::ok);
  ASSERT_EQ(replica.ask(CreateRequest{.path = "/f", .mode = CreateMode::ephemeral}, other), ErrorCode::ok);
  ASSERT_EQ(replica.ask(CloseSessionRequest{}, session), ErrorCode::ok);
  EXPECT_EQ(replica.tree().find("/e"), nullptr);
  EXPECT_NE(replica.tree().find("/f"), nullptr);
  EXPECT_EQ(replica.tree().sessions().size(), 1U);
  replica.tree().check_invariants();
}

TEST(Decide, SeesWhatIsProposedAndNotYetApplied) {
  Replica replica;
  Draft first{replica.outlook()};
  ASSERT_TRUE(decide(first, no_session, CreateRequest{.path = "/a"}));
  first.keep(Zxid{1});
  Draft second{replica.outlook()};
  const auto again = decide(second, no_session, CreateRequest{.path = "/a"});
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().error, ErrorCode::node_exists);
  EXPECT_TRUE(decide(second, no_session, CreateRequest{.path = "/a/b"}));
}

TEST(Decide, AMultiThatFailsLeavesNothingBehind) {
  Replica replica;
  const MultiRequest request{{CreateRequest{.path = "/a"}, DeleteRequest{.path = "/none"}}};
  Draft draft{replica.outlook()};
  const auto decided = decide(draft, no_session, request);
  ASSERT_FALSE(decided);
  EXPECT_EQ(decided.error().error, ErrorCode::no_node);
  EXPECT_EQ(decided.error().at, 1);
  EXPECT_EQ(replica.ask(CreateRequest{.path = "/a"}), ErrorCode::ok);
}

TEST(WatchTable, TellsEachWatcherOnce) {
  constexpr ConnectionId one{1};
  constexpr ConnectionId two{2};
  WatchTable watches;
  watches.add(one, WatchTable::Kind::data, "/a");
  watches.add(one, WatchTable::Kind::children, "/a");
  watches.add(two, WatchTable::Kind::children, "/a");
  EXPECT_THAT(watches.trigger({EventType::node_data_changed, "/a"}), ElementsAre(one));
  EXPECT_THAT(watches.trigger({EventType::node_data_changed, "/a"}), ElementsAre());
  EXPECT_THAT(watches.trigger({EventType::node_deleted, "/a"}), ElementsAre(one, two));
  EXPECT_EQ(watches.size(), 0U);
  watches.add(two, WatchTable::Kind::data, "/b");
  watches.remove(two);
  EXPECT_THAT(watches.trigger({EventType::node_created, "/b"}), ElementsAre());
}

// Whatever is asked for, the tree stays whole, and its image is the same tree.
TEST(Tree, StaysWholeUnderRandomRequests) {
  Random random{7};
  Replica replica;
  std::vector<SessionId> sessions{replica.open(), replica.open(), replica.open()};
  std::map<ErrorCode, int> answers;
  const auto path = [&] {
    std::string text;
    const std::uint64_t depth = 1 + random.below(3);
    for (std::uint64_t i = 0; i < depth; ++i) text += std::string{"/"} + static_cast<char>('a' + random.below(3));
    return text;
  };
  for (int i = 0; i < 5'000; ++i) {
    SessionId& session = sessions[random.below(sessions.size())];
    const std::string one = path();
    const std::string other = path();
    const auto mode = static_cast<CreateMode>(random.below(4));
    const auto version = static_cast<std::int32_t>(random.below(3)) - 1;
    switch (random.below(5)) {
      case 0:
        ++answers[replica.ask(CreateRequest{.path = one, .data = ByteBuffer(random.below(7)), .mode = mode}, session)];
        break;
      case 1: ++answers[replica.ask(DeleteRequest{.path = one, .version = version}, session)]; break;
      case 2: ++answers[replica.ask(SetDataRequest{.path = one, .data = std::nullopt, .version = version}, session)]; break;
      case 3:
        ++answers[replica.ask(MultiRequest{{CreateRequest{.path = one, .mode = mode}, DeleteRequest{.path = other},
                                            CheckRequest{.path = path()}}},
                              session)];
        break;
      default:
        if (random.chance(1, 20)) {
          ++answers[replica.ask(CloseSessionRequest{}, session)];
          session = replica.open();
        }
    }
    if (i % 100 == 0) replica.tree().check_invariants();
    EXPECT_EQ(replica.outlook().size(), 0U);
  }
  for (const ErrorCode expected : {ErrorCode::ok, ErrorCode::no_node, ErrorCode::node_exists, ErrorCode::not_empty,
                                   ErrorCode::bad_version, ErrorCode::no_children_for_ephemerals}) {
    EXPECT_GT(answers[expected], 20) << to_string(expected);
  }

  for (int i = 0; i < 50; ++i) replica.open();
  ImageWriter writer{replica.tree().image()};
  ImageReader reader;
  for (ByteBuffer piece; writer.next(piece, 100); piece.clear()) {
    EXPECT_FALSE(reader.is_whole());
    EXPECT_LT(piece.size(), 400U) << "a piece is as long as wanted, and one record more";
    ASSERT_EQ(reader.add(piece), "");
  }
  ASSERT_TRUE(reader.is_whole());
  const Tree copy{reader.image()};
  copy.check_invariants();
  ASSERT_EQ(copy.size(), replica.tree().size());
  EXPECT_EQ(copy.sessions().size(), replica.tree().sessions().size());
  const auto image = replica.tree().image();
  for (const auto& znode : image->znodes) {
    const Znode* found = copy.find(znode->path);
    ASSERT_NE(found, nullptr);
    EXPECT_EQ(found->stat, znode->stat);
    EXPECT_EQ(found->data, znode->data);
  }
}

}  // namespace
}  // namespace squall::zookeeper

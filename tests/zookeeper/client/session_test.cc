// What a session does with servers that answer, are silent, go away and forget.
#include "broker/zookeeper/client/session.h"

#include <gtest/gtest.h>

#include "core/runtime/deadline.h"
#include "sim/world/simulation.h"
#include "tests/zookeeper/client/fake_server.h"

namespace squall::zookeeper {
namespace {

using namespace std::chrono_literals;

class Told final : public SessionListener {
 public:
  void on_state(SessionState state) override { said.emplace_back(to_string(state)); }
  void on_watch(const WatcherEvent& event) override { said.push_back("watch " + event.path); }
  void on_unasked(const WatcherEvent& event) override { said.push_back("unasked " + event.path); }
  std::vector<std::string> said;
};

class ZooKeeperSessionTest : public testing::Test {
 protected:
  ZooKeeperSessionTest() {
    for (const std::string name : {"zookeeper-1", "zookeeper-2", "zookeeper-3"}) {
      options.servers.push_back({.host = name, .port = 2181});
      servers.push_back(&simulation.add_node({.name = name}));
      servers.back()->start("zookeeper", [this, name](runtime::World& world) { serve_fake(world, ensemble, name); });
    }
    options.timeout = 6s;
  }

  void run(std::function<void(runtime::World&, Session&)> body) {
    bool finished = false;
    simulation.add_node({.name = "client"}).start("client", [&](runtime::World& world) {
      runtime::sleep_for(world, 10ms);  // until the servers listen
      {
        Session session{world, options, &told};
        body(world, session);
      }
      finished = true;
    });
    (void)simulation.run_while([&] { return !finished; }, Instant{600s});
    ASSERT_TRUE(finished) << "the client has not come to its end";
  }
  [[nodiscard]] sim::Node& current(const Session& session) {
    return **std::ranges::find_if(servers, [&](const sim::Node* one) { return one->name() == session.server().host; });
  }

  FakeEnsemble ensemble;  // before the simulation, whose fibers use it to their end
  Told told;
  SessionOptions options;
  sim::Simulation simulation{sim::SimulationOptions{.seed = 5}};
  std::vector<sim::Node*> servers;
};

TEST_F(ZooKeeperSessionTest, IsGreetedAndCallsAreAnswered) {
  ensemble.answer = [&](const RequestFrame& request) { return reply(ensemble, request, CreateResponse{.path = "/a1"}); };
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    EXPECT_EQ(session.id(), SessionId{77});
    EXPECT_EQ(ensemble.greetings.at(0).timeout_ms, 6000);
    const auto made = session.call(CreateRequest{.path = "/a", .mode = CreateMode::persistent_sequential});
    ASSERT_TRUE(made.has_value());
    EXPECT_EQ(made->response.path, "/a1");
    EXPECT_EQ(made->zxid, Zxid{100});
  });
  EXPECT_EQ(told.said, std::vector<std::string>{"connected"});
}

TEST_F(ZooKeeperSessionTest, RefusalsAreValues) {
  ensemble.answer = [&](const RequestFrame& request) { return refusal(ensemble, request, ErrorCode::bad_version); };
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    const auto refused = session.call(SetDataRequest{.path = "/a", .version = 3});
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, ErrorCode::bad_version);
    EXPECT_EQ(refused.error().fate, Error::Fate::refused);
    EXPECT_EQ(refused.error().zxid, Zxid{100});
  });
}

TEST_F(ZooKeeperSessionTest, RequestsAreUnderWayTogetherAndAnsweredInOrder) {
  options.in_flight_max = 3;
  ByteBuffer held;
  ensemble.answer = [&](const RequestFrame& request) {  // three at once
    const ByteBuffer answer = reply(ensemble, request, StatResponse{});
    held.insert(held.end(), answer.begin(), answer.end());
    return ensemble.requests.size() % 3 == 0 ? std::exchange(held, {}) : ByteBuffer{};
  };
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    std::vector<int> answered;
    for (int i = 0; i < 9; ++i) {
      session.send(ExistsRequest{.path = "/" + std::to_string(i)}, [&answered, i](const Result<ExistsRequest>& result) {
        EXPECT_TRUE(result.has_value());
        answered.push_back(i);
      });
      EXPECT_LE(static_cast<std::size_t>(i) + 1 - answered.size(), 3U);
    }
    runtime::sleep_for(world, 100ms);
    EXPECT_EQ(answered, (std::vector{0, 1, 2, 3, 4, 5, 6, 7, 8}));
  });
}

TEST_F(ZooKeeperSessionTest, PingsKeepItsServer) {
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    runtime::sleep_for(world, 60s);
    EXPECT_GE(ensemble.count(OpCode::ping), 29U) << "one each third of the timeout";
    EXPECT_EQ(ensemble.greetings.size(), 1U);
  });
}

TEST_F(ZooKeeperSessionTest, GoesOnWithAnotherServerWhenOneIsSilent) {
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    (void)session.call(SyncRequest{.path = "/"});
    sim::Node& silent = current(session);
    (void)silent.pause();
    const Instant paused = world.now();
    const auto lost = session.call(DeleteRequest{.path = "/a"});
    ASSERT_FALSE(lost.has_value());
    EXPECT_EQ(lost.error().code, ErrorCode::connection_loss);
    EXPECT_EQ(lost.error().fate, Error::Fate::unknown);
    EXPECT_LE(world.now() - paused, 4s + 1ms) << "two thirds of the timeout";
    const auto refused = session.call(DeleteRequest{.path = "/a"});
    EXPECT_EQ(refused.error().fate, Error::Fate::not_sent);
    ASSERT_TRUE(session.wait_until_connected(world.now() + 2s));
    EXPECT_NE(&current(session), &silent);
    EXPECT_EQ(ensemble.greetings.back().session_id, SessionId{77});
    EXPECT_EQ(ensemble.greetings.back().password, ensemble.password);
    EXPECT_EQ(ensemble.greetings.back().last_zxid_seen, Zxid{100});
  });
  EXPECT_EQ(told.said, (std::vector<std::string>{"connected", "connecting", "connected"}));
}

TEST_F(ZooKeeperSessionTest, WatchesAreSetAgainUntilTheyHaveTold) {
  ensemble.answer = [&](const RequestFrame& request) {
    if (request.header.op == OpCode::exists) return refusal(ensemble, request, ErrorCode::no_node);
    if (request.header.op == OpCode::get_children) return reply(ensemble, request, GetChildrenResponse{});
    if (request.header.op == OpCode::get_data) {
      ByteBuffer both = reply(ensemble, request, GetDataResponse{});
      const ByteBuffer told_at_once = notification(EventType::node_data_changed, "/told");
      if (std::get<GetDataRequest>(*request.request).path == "/told")
        both.insert(both.end(), told_at_once.begin(), told_at_once.end());
      return both;
    }
    return reply(ensemble, request, EmptyResponse{});
  };
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    (void)session.call(GetDataRequest{.path = "/told", .watch = true});
    (void)session.call(GetDataRequest{.path = "/data", .watch = true});
    (void)session.call(GetDataRequest{.path = "/none", .watch = false});
    (void)session.call(ExistsRequest{.path = "/to-come", .watch = true});
    (void)session.call(GetChildrenRequest{.path = "/parent", .watch = true});
    session.move();
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s) || session.wait_until_connected(world.now() + 5s));
    runtime::sleep_for(world, 3s);
    ASSERT_EQ(ensemble.count(OpCode::set_watches), 1U);
    const auto again = std::ranges::find(ensemble.requests, OpCode::set_watches, [](const auto& one) { return one.header.op; });
    EXPECT_EQ(
        std::get<SetWatchesRequest>(*again->request),
        (SetWatchesRequest{.relative_zxid = Zxid{100}, .data = {"/data"}, .exist = {"/to-come"}, .children = {"/parent"}}));
  });
  EXPECT_EQ(told.said, (std::vector<std::string>{"connected", "watch /told", "connecting", "connected"}));
}

TEST_F(ZooKeeperSessionTest, WithAChrootOnlyServersKnowWholePaths) {
  options.chroot = "/kafka/a";
  ensemble.answer = [&](const RequestFrame& request) {
    if (request.header.op == OpCode::create)
      return reply(ensemble, request, CreateResponse{.path = std::get<CreateRequest>(*request.request).path});
    if (request.header.op == OpCode::multi) {
      return reply(ensemble, request, MultiResponse{.results = {CreateResponse{.path = "/kafka/a/b"}, CheckResult{}}});
    }
    if (request.header.op != OpCode::get_data) return reply(ensemble, request, EmptyResponse{});
    ByteBuffer both = reply(ensemble, request, GetDataResponse{});
    const ByteBuffer change = notification(EventType::node_data_changed, "/kafka/a/b");
    both.insert(both.end(), change.begin(), change.end());
    return both;
  };
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    const auto made = session.call(CreateRequest{.path = "/b"});
    ASSERT_TRUE(made.has_value());
    EXPECT_EQ(made->response.path, "/b");
    ASSERT_EQ(ensemble.count(OpCode::create), 3U) << "it has made its chroot first";
    EXPECT_EQ(std::get<CreateRequest>(*ensemble.requests.at(0).request).path, "/kafka");
    EXPECT_EQ(std::get<CreateRequest>(*ensemble.requests.at(1).request).path, "/kafka/a");
    EXPECT_EQ(ensemble.last<CreateRequest>().path, "/kafka/a/b");
    const auto both = session.call(MultiRequest{.operations = {CreateRequest{.path = "/b"}, CheckRequest{.path = "/"}}});
    ASSERT_TRUE(both.has_value());
    EXPECT_EQ(std::get<CreateResponse>(both->response.results.at(0)).path, "/b");
    EXPECT_EQ(std::get<CheckRequest>(ensemble.last<MultiRequest>().operations.at(1)).path, "/kafka/a");
    (void)session.call(GetDataRequest{.path = "/b", .watch = true});
    runtime::sleep_for(world, 100ms);
  });
  EXPECT_EQ(told.said, (std::vector<std::string>{"connected", "watch /b"}));
}

TEST_F(ZooKeeperSessionTest, AnExpiredOneIsOver) {
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    ensemble.timeout_ms = 0;
    session.move();
    runtime::sleep_for(world, 10s);
    EXPECT_EQ(session.state(), SessionState::expired);
    EXPECT_FALSE(session.wait_until_connected(end_of_time));
    EXPECT_EQ(session.call(SyncRequest{.path = "/"}).error().code, ErrorCode::session_expired);
    EXPECT_EQ(ensemble.greetings.size(), 2U) << "nobody is asked again";
  });
  EXPECT_EQ(told.said, (std::vector<std::string>{"connected", "connecting", "expired"}));
}

TEST_F(ZooKeeperSessionTest, AnAnswerToNobodyBreaksTheConnection) {
  ensemble.answer = [&](const RequestFrame& request) {
    RequestFrame other = request;
    other.header.xid = Xid{1000};
    return reply(ensemble, other, EmptyResponse{});
  };
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    EXPECT_EQ(session.call(SyncRequest{.path = "/"}).error().code, ErrorCode::connection_loss);
  });
}

TEST_F(ZooKeeperSessionTest, ClosingTellsTheServer) {
  run([&](runtime::World& world, Session& session) {
    ASSERT_TRUE(session.wait_until_connected(world.now() + 5s));
    session.close(world.now() + 5s);
    EXPECT_EQ(session.state(), SessionState::closed);
    EXPECT_EQ(ensemble.count(OpCode::close_session), 1U);
  });
  EXPECT_EQ(told.said, (std::vector<std::string>{"connected", "closed"}));
}

TEST_F(ZooKeeperSessionTest, ClosingWithoutAServerEndsAtTheDeadline) {
  for (sim::Node* server : servers) server->crash();
  run([&](runtime::World& world, Session& session) {
    const Instant begun = world.now();
    session.close(begun + 3s);
    EXPECT_EQ(world.now(), begun + 3s);
    EXPECT_EQ(session.state(), SessionState::closed);
  });
}

}  // namespace
}  // namespace squall::zookeeper

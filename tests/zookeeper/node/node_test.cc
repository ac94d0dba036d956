#include "broker/zookeeper/node.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>

#include "broker/zookeeper/frames.h"
#include "core/base/random.h"
#include "core/runtime/deadline.h"
#include "tests/zookeeper/node/ensemble.h"

namespace squall::zookeeper {
namespace {

ByteBuffer bytes(std::string_view text) { return {text.begin(), text.end()}; }

TEST(Node, AloneItKeepsWhatItHasAcknowledgedOverAPowerCut) {
  Ensemble ensemble{1, 1};
  ensemble.run_until_all_serve();
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/a", .data = bytes("kept")}));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/e", .mode = CreateMode::ephemeral}));
    ensemble.members[0].machine->power_cut({.keep = 0, .drop = 1, .tear = 1});
    ensemble.members[0].machine->restart();
    auto read = session.call(GetDataRequest{.path = "/a"});
    while (!read && session.wait_until_connected(runtime::deadline_in(world, 10s))) {
      read = session.call(GetDataRequest{.path = "/a"});
    }
    ASSERT_TRUE(read);
    EXPECT_EQ(read->response.data, bytes("kept"));
    EXPECT_TRUE(session.call(ExistsRequest{.path = "/e"})) << "its session has gone on";
  });
}

TEST(Node, ExistsNeedsReadAndGetAclNeedsReadOrAdmin) {
  Ensemble ensemble{1, 1};
  ensemble.run_until_all_serve();
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/read", .acl = {Acl{.permissions = 1}}}));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/write", .acl = {Acl{.permissions = 2}}}));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/admin", .acl = {Acl{.permissions = 16}}}));
    const auto code_of = [&](const auto& request) {
      const auto result = session.call(request);
      return result ? ErrorCode::ok : result.error().code;
    };
    EXPECT_EQ(code_of(ExistsRequest{.path = "/read"}), ErrorCode::ok);
    EXPECT_EQ(code_of(ExistsRequest{.path = "/admin"}), ErrorCode::no_auth);
    EXPECT_EQ(code_of(ExistsRequest{.path = "/missing"}), ErrorCode::no_node);
    EXPECT_EQ(code_of(GetAclRequest{.path = "/read"}), ErrorCode::ok);
    EXPECT_EQ(code_of(GetAclRequest{.path = "/admin"}), ErrorCode::ok);
    EXPECT_EQ(code_of(GetAclRequest{.path = "/write"}), ErrorCode::no_auth);
  });
}

TEST(Node, AnEphemeralZnodeGoesWithItsSessionAndNotBefore) {
  Ensemble ensemble{2};
  ensemble.run_until_all_serve();
  Instant silent_since;
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/e", .mode = CreateMode::ephemeral}));
    silent_since = world.now();
  });
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    while (session.call(ExistsRequest{.path = "/e"})) runtime::sleep_for(world, 50ms);
    EXPECT_GE(world.now() - silent_since, 5s);
    EXPECT_LE(world.now() - silent_since, 5s + 3 * 500ms);
  });
}

TEST(Node, AFollowerThatWasAwayForLongGetsASnapshot) {
  Ensemble ensemble{3, 3, [](NodeConfig& config) { config.snap_count = 20; }};
  ensemble.run_until_all_serve();
  ensemble.members[0].machine->crash();
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    // More than a leader keeps in memory.
    for (int i = 0; i < 40; ++i) {
      ASSERT_TRUE(session.call(CreateRequest{.path = "/n" + std::to_string(i), .data = ByteBuffer(900'000)}));
    }
  });
  ensemble.members[0].machine->restart();
  ensemble.expect_agreement();
  ensemble.members[0].machine->power_cut();
  ensemble.members[0].machine->restart();
  ensemble.expect_agreement();
}

// The leader's disk breaks: it ends with a reason, the others go on, and once the disk is whole again so does it.
void expect_that_others_go_on(std::uint64_t seed, const std::function<void(sim::Disk&)>& break_disk, std::string_view reason) {
  Ensemble ensemble{seed};
  ensemble.run_until_all_serve();
  const std::size_t leader = *ensemble.leader();
  break_disk(ensemble.members[leader].machine->disk());
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    int made = 0;
    while (made < 40) {
      if (session.call(CreateRequest{.path = "/n", .data = ByteBuffer(1'000), .mode = CreateMode::persistent_sequential})) {
        ++made;
      } else {
        runtime::sleep_for(world, 100ms);
      }
    }
  });
  ASSERT_TRUE(ensemble.members[leader].failure);
  EXPECT_EQ(ensemble.members[leader].failure->code, ExitCode::storage_failed);
  EXPECT_NE(ensemble.members[leader].failure->message.find(reason), std::string::npos)
      << ensemble.members[leader].failure->message;
  EXPECT_EQ(ensemble.members[leader].machine->leaks().total(), 0U);
  ensemble.heal();
  ensemble.expect_agreement();
}

TEST(Node, ADiskThatDoesNotSyncEndsTheServerAndNotTheEnsemble) {
  expect_that_others_go_on(4, [](sim::Disk& disk) { disk.fail_next_syncs(1); }, "cannot sync");
}

TEST(Node, AFullDiskEndsTheServerAndNotTheEnsemble) {
  expect_that_others_go_on(5, [](sim::Disk& disk) { disk.set_capacity(disk.used_bytes() + 10'500); }, "cannot write");
}

// Speaks the protocol by hand, so that it can do what no client would.
class Caller {
 public:
  Caller(runtime::World& world, const sim::Node& server) {
    auto connection = world.connect({.host = server.host(), .port = 2181}, runtime::deadline_in(world, 10s));
    if (!connection) return;
    connection_ = std::move(*connection);
    connection_->set_deadline(runtime::deadline_in(world, 30s));
    frames_.emplace(*connection_, std::size_t{2'000'000});
  }

  template <class... Records>
  void say(const Records&... records) {
    ByteBuffer frame;
    append_frame(frame, records...);
    if (connection_ != nullptr) (void)runtime::write_all(*connection_, frame);
  }
  // The next answer; nothing once the server has hung up.
  template <class Record>
  std::optional<Record> hear() {
    if (!frames_) return std::nullopt;
    const auto frame = frames_->next();
    return frame ? decode<Record>(*frame) : std::nullopt;
  }
  // Begins a session, or takes one up.
  std::optional<ConnectResponse> greet(SessionId session = no_session, ByteBuffer password = ByteBuffer(password_bytes)) {
    say(ConnectRequest{.timeout_ms = 10'000, .session_id = session, .password = std::move(password)});
    return hear<ConnectResponse>();
  }
  template <class Request>
  std::optional<ErrorCode> ask(const Request& request) {
    say(RequestHeader{.xid = Xid{1}, .op = Request::op}, request);
    const auto answer = hear<ReplyHeader>();
    return answer ? std::optional{answer->error} : std::nullopt;
  }

 private:
  std::unique_ptr<runtime::Connection> connection_;
  std::optional<FrameReader> frames_;
};

TEST(Node, ASessionThatHasMovedIsNotSpokenForByItsOldServer) {
  Ensemble ensemble{9};
  ensemble.run_until_all_serve();
  ensemble.talk([&](runtime::World& world) {
    Caller before{world, *ensemble.members[0].machine};
    const auto made = before.greet();
    ASSERT_TRUE(made);
    EXPECT_EQ(before.ask(CreateRequest{.path = "/e", .mode = CreateMode::ephemeral}), ErrorCode::ok);
    Caller after{world, *ensemble.members[1].machine};
    const auto moved = after.greet(made->session_id, made->password);
    ASSERT_TRUE(moved);
    EXPECT_EQ(moved->session_id, made->session_id);
    EXPECT_EQ(before.ask(CreateRequest{.path = "/late"}), std::nullopt) << "its old server hangs up";
    EXPECT_EQ(after.ask(ExistsRequest{.path = "/late"}), ErrorCode::no_node);
    EXPECT_EQ(after.ask(ExistsRequest{.path = "/e"}), ErrorCode::ok);
    EXPECT_EQ(after.ask(CloseSessionRequest{}), ErrorCode::ok);
    const auto over = Caller{world, *ensemble.members[2].machine}.greet(made->session_id, made->password);
    ASSERT_TRUE(over);
    EXPECT_EQ(over->timeout_ms, 0);
  });
}

TEST(Node, ALeaderThatHasBeenReplacedTellsNobodyThatASessionIsOver) {
  Ensemble ensemble{6};
  ensemble.run_until_all_serve();
  const std::size_t old = *ensemble.leader();
  const std::size_t other = (old + 1) % ensemble.members.size();
  sim::Node& replaced = *ensemble.members[old].machine;
  for (const auto& member : ensemble.members) {
    if (member.machine != &replaced) ensemble.simulation.network().partition(replaced, *member.machine);
  }
  const Epoch epoch = ensemble.members[old].node->standing().epoch;
  replaced.pause();
  const auto serves_another = [&] {
    const Node::Standing standing = ensemble.members[other].node->standing();
    return standing.serves && standing.epoch > epoch;
  };
  ensemble.run_until(serves_another, "another leader");
  ensemble.talk([&](runtime::World& world) {
    const auto made = Caller{world, *ensemble.members[other].machine}.greet();
    ASSERT_TRUE(made);
    replaced.resume();
    ASSERT_TRUE(ensemble.members[old].node->standing().serves) << "it does not know yet";
    EXPECT_FALSE((Caller{world, replaced}.greet(made->session_id, made->password))) << "it cannot know of this session";
    const auto known = Caller{world, *ensemble.members[other].machine}.greet(made->session_id, made->password);
    ASSERT_TRUE(known);
    EXPECT_EQ(known->session_id, made->session_id);
  });
}

TEST(Node, WhoReadsItsAnswersLateIsHeardAgain) {
  Ensemble ensemble{8, 1};
  ensemble.run_until_all_serve();
  ensemble.talk([&](runtime::World& world) {
    Session session{world, ensemble.clients()};
    ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
    ASSERT_TRUE(session.call(CreateRequest{.path = "/big", .data = ByteBuffer(1'000'000)}));
    Caller late{world, *ensemble.members[0].machine};
    ASSERT_TRUE(late.greet());
    constexpr int count = 20;
    for (int xid = 1; xid <= count; ++xid) {
      late.say(RequestHeader{.xid = Xid{xid}, .op = OpCode::get_data}, GetDataRequest{.path = "/big"});
    }
    runtime::sleep_for(world, 2s);
    for (int xid = 1; xid <= count; ++xid) ASSERT_TRUE(late.hear<ReplyHeader>()) << xid;
    EXPECT_EQ(late.ask(ExistsRequest{.path = "/big"}), ErrorCode::ok);
  });
}

TEST(Node, WhoSaysNothingToAPortIsSentAway) {
  Ensemble ensemble{7};
  ensemble.run_until_all_serve();
  ensemble.talk([&](runtime::World& world) {
    for (const std::uint16_t port : {std::uint16_t{2181}, std::uint16_t{2888}, std::uint16_t{3888}}) {
      const auto connection = world.connect({.host = ensemble.members[0].machine->host(), .port = port}, end_of_time);
      ASSERT_TRUE(connection);
      (*connection)->set_deadline(runtime::deadline_in(world, 20s));
      std::array<std::uint8_t, 1> byte{};
      const auto got = (*connection)->read(byte);
      EXPECT_TRUE(got ? *got == 0 : got.error() != runtime::IoError::timed_out) << port;
    }
  });
}

// One client that writes numbers below its own znode, and remembers which it was told are there.
struct Writer {
  std::string path;
  std::vector<std::string> promised{};

  void run(runtime::World& world, const SessionOptions& options, const bool& ends) {
    auto session = std::make_unique<Session>(world, options);
    for (int number = 0; true; ++number) {
      if (ends) return;
      if (session->is_over()) {
        session = nullptr;
        session = std::make_unique<Session>(world, options);
      }
      (void)session->wait_until_connected(runtime::deadline_in(world, 1s));
      const std::string one = path + "-" + std::to_string(number);
      if (session->call(CreateRequest{.path = one})) {
        promised.push_back(one);
        // It sees what it has written, whatever server it has come to.
        const auto seen = session->call(ExistsRequest{.path = one});
        EXPECT_TRUE(seen || seen.error().fate != Error::Fate::refused) << one;
        if (number % 16 == 0) session->move();
      }
      runtime::sleep_for(world, 20ms);
    }
  }
};

void strike(Ensemble& ensemble, Random& random) {
  const std::size_t victim = random.below(ensemble.members.size());
  const std::size_t other = (victim + 1) % ensemble.members.size();
  sim::Node& machine = *ensemble.members[victim].machine;
  sim::Network& network = ensemble.simulation.network();
  if (machine.state() != sim::NodeState::running) return machine.restart();
  switch (random.below(8)) {
    case 0: machine.crash(); return;
    case 1: machine.power_cut(); return;
    case 2: machine.pause(random.between(Duration{100ms}, Duration{6s})); return;
    case 3: network.partition(machine, *ensemble.members[other].machine); return;
    case 4:
      network.partition(machine, *ensemble.members[other].machine, sim::PartitionKind::black_hole, sim::Ways::one);
      return;
    case 5: network.heal_all(); return;
    case 6: machine.disk().stall(random.between(Duration{100ms}, Duration{3s})); return;
    default: network.reset_connections(machine, *ensemble.members[other].machine);
  }
}

TEST(Node, AnEnsembleKeepsItsPromisesWhateverHappens) {
  const char* text = std::getenv("SQUALL_TEST_SEED");
  const std::uint64_t first = text == nullptr ? 1 : std::strtoull(text, nullptr, 10);
  std::size_t promised = 0;
  std::size_t led = 0;
  for (std::uint64_t seed = first; seed < first + 12; ++seed) {
    SCOPED_TRACE("SQUALL_TEST_SEED=" + std::to_string(seed));
    Ensemble ensemble{seed, seed % 4 == 0 ? 5U : 3U, [](NodeConfig& config) { config.snap_count = 50; }};
    Random random{seed};
    bool ends = false;
    std::vector<Writer> writers{{"/a"}, {"/b"}, {"/c"}};
    std::size_t running = writers.size();
    for (Writer& writer : writers) {
      ensemble.meanwhile([&](runtime::World& world) {
        writer.run(world, ensemble.clients(), ends);
        --running;
      });
    }
    for (int i = 0; i < 40; ++i) {
      ensemble.run_for(random.between(Duration{100ms}, Duration{3s}));
      strike(ensemble, random);
    }
    ensemble.heal();
    ensemble.run_until_all_serve();
    ensemble.run_for(2s);
    ends = true;
    ensemble.run_until([&] { return running == 0; }, "the end of the writers");
    ensemble.expect_agreement();
    ensemble.talk([&](runtime::World& world) {
      Session session{world, ensemble.clients()};
      ASSERT_TRUE(session.wait_until_connected(runtime::deadline_in(world, 30s)));
      const auto there = session.call(GetChildrenRequest{.path = "/"});
      ASSERT_TRUE(there);
      const std::set<std::string> names{there->response.children.begin(), there->response.children.end()};
      for (const Writer& writer : writers) {
        promised += writer.promised.size();
        for (const std::string& path : writer.promised) EXPECT_TRUE(names.contains(path.substr(1))) << path << " is lost";
      }
    });
    led += ensemble.leaders.size();
    for (const auto& member : ensemble.members) EXPECT_FALSE(member.failure) << member.failure->message;
    if (::testing::Test::HasFailure()) return;
  }
  EXPECT_GT(promised, 2'000U);
  EXPECT_GT(led, 40U);
}

}  // namespace
}  // namespace squall::zookeeper

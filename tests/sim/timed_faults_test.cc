// Faults that affect single fibers, connections, look-ups and descriptors; and send_file's late read.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/network_fixture.h"

namespace squall::sim {
namespace {

class TimedFaultTest : public NetworkTest {
 protected:
  // The server appends what it reads to `received`, and notes when the last bytes came.
  void serve_as_sink() {
    serve([this](runtime::World& world, Conn connection) {
      while (true) {
        const std::string piece = read_some(*connection, 1 << 16);
        if (piece.empty() || piece.starts_with("error")) return;
        received += piece;
        last_read = world.now();
      }
    });
  }
  // The client sends a file of `size` bytes with send_file, and then changes it.
  void send_then(std::size_t size, const std::function<void(runtime::File&)>& change) {
    serve_as_sink();
    use([&](runtime::World& world, Conn connection) {
      write_file(world, "/x", filled(size, 'a'), false);
      auto file = world.open("/x", OpenMode::read_write);
      EXPECT_TRUE(runtime::send_file_all(*connection, **file, 0, size));
      change(**file);
      world.sleep_until(world.now() + 1s);
    });
    run();
  }

  std::string received;
  Instant last_read;
};

TEST_F(TimedFaultTest, DelayedFiberIsOvertakenAndRunsByTheEndOfTheFault) {
  std::vector<Duration> lateness;
  client->start("sleepers", [&](runtime::World& world) {
    for (int fiber = 0; fiber < 40; ++fiber) {
      world.spawn("sleeper", [&] {
        world.sleep_until(at(10ms));
        lateness.push_back(world.now() - at(10ms));
      });
    }
    world.sleep_until(at(1h));
  });
  simulation.run_for(5ms);
  const FaultId fault = client->inject(TimedFaultKind::fiber_delay, {.duration = 1s, .per_million = 300'000, .delay_max = 1h});
  simulation.run_for(1s);
  ASSERT_EQ(lateness.size(), 40U);
  EXPECT_EQ(lateness.front(), 0s);
  EXPECT_EQ(lateness.back(), 995ms);
  EXPECT_GT(effects(fault), 0U);
}

TEST_F(TimedFaultTest, HealReleasesADelayedFiberAndACrashDropsIt) {
  int runs = 0;
  client->inject(TimedFaultKind::fiber_delay, {.duration = 1h, .delay_max = 1h});
  client->start("main", [&](runtime::World&) { ++runs; });
  simulation.run_for(1s);
  client->crash();
  client->restart();
  simulation.run_for(1s);
  EXPECT_EQ(runs, 0);
  client->end_timed_faults();
  simulation.run_for(2h);
  EXPECT_EQ(runs, 1);
}

TEST_F(TimedFaultTest, FiberThatIsOnlyDelayedAtExitIsNoLeak) {
  client->start("main", [&](runtime::World& world) {
    client->inject(TimedFaultKind::fiber_delay, {.duration = 1s, .per_million = 200'000, .delay_max = 1h});
    for (int fiber = 0; fiber < 40; ++fiber) world.spawn("ends", [] {});
    world.spawn("leaked", [&world] { world.sleep_until(at(1h)); });
  });
  simulation.run_for(2s);
  EXPECT_EQ(client->state(), NodeState::off);
  EXPECT_EQ(client->leaks().fibers, 1U);
}

TEST_F(TimedFaultTest, FiberThatIsOnlyPausedAtExitIsNoLeak) {
  client->start("main", [](runtime::World& world) {
    world.spawn("ends", [&world] {
      world.sleep_until(world.now() + 500us);
      world.sleep_until(world.now() + 100us);
    });
    world.spawn("leaked", [&world] { world.sleep_until(at(1h)); });
  });
  simulation.run_for(200us);
  EXPECT_NE(client->pause(1s), 0U);
  simulation.run_for(2s);
  EXPECT_EQ(client->state(), NodeState::off);
  EXPECT_EQ(client->leaks().fibers, 1U);
}

TEST_F(TimedFaultTest, ProcessThatIsStoppedBeforeItHasRunExits) {
  bool handled = false;
  client->start("main", [&](runtime::World& world) {
    client->set_stop_handler([&, main = world.current_fiber()] {
      handled = true;
      world.unpark(main);
    });
    while (!handled) world.park();
  });
  client->request_stop();
  simulation.run_for(1s);
  EXPECT_TRUE(handled);
  EXPECT_EQ(client->state(), NodeState::off);
}

TEST_F(TimedFaultTest, ParkReturnsSpuriouslyWhileFibersAreDelayed) {
  client->inject(TimedFaultKind::fiber_delay, {.duration = 1s, .delay_max = 1ms});
  client->start("main", [&](runtime::World& world) {
    EXPECT_EQ(world.park_until(at(1h)), runtime::Wake::unparked);
    finished = true;
  });
  run(1s);
}

TEST_F(TimedFaultTest, DelayedConnectionKeepsItsOrderAndTheHealReleasesIt) {
  serve_as_sink();
  use([&](runtime::World& world, Conn connection) {
    server->inject(TimedFaultKind::connection_delay, {.duration = 1h, .delay_max = 1h});
    for (const std::string_view text : {"first ", "second ", "third"})
      EXPECT_TRUE(runtime::write_all(*connection, as_bytes(text)));
    world.sleep_until(at(10s));
    EXPECT_LT(received.size(), 6U);
    server->end_timed_faults();
    world.sleep_until(at(11s));
  });
  run();
  EXPECT_EQ(received, "first second third");
  EXPECT_EQ(last_read, at(10s + 1ms));
}

TEST_F(TimedFaultTest, RequestDelayIgnoresTheRestOfAShortWrite) {
  serve_as_sink();
  use([&](runtime::World& world, Conn connection) {
    const FaultId fault = client->inject(TimedFaultKind::request_delay, {.duration = 1h, .delay_max = 1s, .api_keys = 1});
    ByteBuffer bytes(20);
    EXPECT_TRUE(runtime::write_all(*connection, bytes));
    EXPECT_EQ(effects(fault), 0U);
    bytes[3] = 16;
    EXPECT_TRUE(runtime::write_all(*connection, bytes));
    EXPECT_EQ(effects(fault), 1U);
    world.sleep_until(at(500ms));
    EXPECT_EQ(received.size(), 20U);
  });
  run();
}

TEST_F(TimedFaultTest, StalledSenderStopsInTheMiddleOfAWrite) {
  serve_as_sink();
  use([&](runtime::World& world, Conn connection) {
    const FaultId fault = client->inject(TimedFaultKind::connection_stall, {.duration = 2s});
    const Instant end = world.now() + 2s;
    simulation.after(1s, [&] {
      EXPECT_GT(received.size(), 0U);
      EXPECT_LT(received.size(), 10'000U);
    });
    EXPECT_TRUE(runtime::write_all(*connection, filled(10'000, 'a')));
    EXPECT_EQ(world.now(), end);
    EXPECT_EQ(effects(fault), 1U);
  });
  run();
  EXPECT_EQ(received.size(), 10'000U);
}

TEST_F(TimedFaultTest, WriterToAStalledReceiverTimesOut) {
  serve_as_sink();
  use([&](runtime::World& world, Conn connection) {
    server->inject(TimedFaultKind::connection_stall, {.duration = 10s});
    connection->set_deadline(world.now() + 1s);
    EXPECT_EQ(runtime::write_all(*connection, filled(10'000, 'a')).error(), IoError::timed_out);
  });
  run();
}

TEST_F(TimedFaultTest, ShortIoShortensWritesOnlyWhileItLasts) {
  serve_as_sink();
  use([&](runtime::World& world, Conn connection) {
    const ByteBuffer bytes = filled(10'000, 'a');
    const std::array<ByteView, 1> one{bytes};
    client->inject(TimedFaultKind::short_io, {.duration = 1s});
    EXPECT_LT(*connection->writev(one), bytes.size());
    world.sleep_until(world.now() + 1s);
    EXPECT_EQ(*connection->writev(one), bytes.size());
  });
  run();
}

TEST_F(TimedFaultTest, LookUpsFailAreSlowOrYieldADeadAddress) {
  server->start("echo", echo_server);
  client->start("client", [&](runtime::World& world) {
    client->inject(TimedFaultKind::dns_failure, {.duration = 1s});
    EXPECT_EQ(world.connect(endpoint, at(1s)).error(), IoError::name_not_resolved);
    world.sleep_until(at(1s));
    client->inject(TimedFaultKind::dns_slow, {.duration = 9s, .delay_max = 1h});
    EXPECT_EQ(world.connect(endpoint, at(2s)).error(), IoError::timed_out);
    EXPECT_TRUE(world.connect(endpoint, at(20s)));
    EXPECT_EQ(world.now(), at(10s + 2ms));
    world.sleep_until(at(20s));
    client->inject(TimedFaultKind::dns_dead_address, {.duration = 1h});
    EXPECT_TRUE(world.connect(endpoint, at(30s)));
    EXPECT_EQ(world.now(), at(25s + 2ms));
    finished = true;
  });
  run();
  EXPECT_EQ(simulation.ledger().effective(), 3U);
}

TEST_F(TimedFaultTest, DescriptorLimitRejectsConnectionsBeforeFiles) {
  client->start("client", [&](runtime::World& world) { (void)world.connect(endpoint, at(1s)); });
  server->start("server", [&](runtime::World& world) {
    auto listener = world.listen({.host = "", .port = 9092});
    server->limit_descriptors(2, 1s);
    const auto first = world.open("/a", OpenMode::create);
    EXPECT_EQ((*listener)->accept().error(), IoError::too_many_open);
    const auto second = world.open("/b", OpenMode::create);
    EXPECT_TRUE(first && second);
    EXPECT_EQ(world.open("/c", OpenMode::create).error(), IoError::too_many_open);
    EXPECT_EQ(world.sync_dir("/").error(), IoError::too_many_open);
    EXPECT_EQ(world.connect(endpoint, at(1s)).error(), IoError::too_many_open);
    world.sleep_until(at(1s));
    EXPECT_TRUE((*listener)->accept());
    finished = true;
  });
  run();
}

TEST_F(TimedFaultTest, OverlappingNodeClogsHoldALinkUntilTheLastEnds) {
  serve_as_sink();
  const FaultId first = simulation.network().clog_node(*client, at(1s), at(4s), Traffic::outgoing);
  simulation.network().clog_node(*server, at(2s), at(3s), Traffic::both);
  simulation.network().clog_node(*server, at(6s), at(9s), Traffic::both);
  simulation.at(at(5s), [&] {
    EXPECT_EQ(last_read, at(4s + 1ms));
    simulation.network().heal_all();
  });
  use([&](runtime::World& world, Conn connection) {
    for (const Duration when : {1500ms, 7000ms}) {
      world.sleep_until(at(when));
      EXPECT_TRUE(runtime::write_all(*connection, as_bytes("x")));
    }
  });
  run();
  EXPECT_LT(last_read, at(7s + 2ms));
  EXPECT_EQ(received, "xx");
  EXPECT_GT(effects(first), 0U);
}

TEST_F(TimedFaultTest, SendFileShowsATruncationAndRewriteAfterTheCall) {
  send_then(5'000, [](runtime::File& file) {
    EXPECT_TRUE(file.truncate(100));
    EXPECT_TRUE(runtime::pwrite_all(file, filled(50, 'b'), 100));
  });
  EXPECT_EQ(received, std::string(100, 'a') + std::string(50, 'b') + std::string(4'096 - 150, '\0') + std::string(904, 'a'));
}

TEST_F(TimedFaultTest, GeneratedBytesOfSendFileShowOnlyARewriteBeforeTheirDelivery) {
  struct Letters final : ByteSource {
    [[nodiscard]] std::uint64_t size() const override { return 26; }
    void read(MutableBytes into, std::uint64_t at) const override {
      for (std::uint8_t& byte : into) byte = static_cast<std::uint8_t>('a' + at++);
      generated += into.size();
    }
    mutable std::size_t generated = 0;
  };
  const auto letters = std::make_shared<Letters>();
  serve([this](runtime::World& world, Conn connection) {
    for (int piece = 0; piece < 6; ++piece) {
      world.sleep_until(world.now() + 1s);
      received += read_some(*connection, 3);
    }
  });
  use([&](runtime::World& world, Conn connection) {
    auto file = world.open("/x", OpenMode::create).value();
    client->disk("/x").names().find("/x")->image.install({{letters}, 26}, FileImage::Space::free);
    world.sleep_until(world.now() + 500ms);
    EXPECT_TRUE(runtime::send_file_all(*connection, *file, 2, 4));
    EXPECT_TRUE(runtime::write_all(*connection, as_bytes("-")));
    EXPECT_TRUE(runtime::send_file_all(*connection, *file, 10, 8));
    EXPECT_EQ(letters->generated, 0U);
    world.sleep_until(world.now() + 3s);  // the second range is half read
    EXPECT_TRUE(runtime::send_file_all(*connection, *file, 14, 5));
    EXPECT_TRUE(runtime::pwrite_all(*file, filled(2, '!'), 15));
    world.sleep_until(world.now() + 4s);
  });
  run();
  EXPECT_EQ(received, "cdef-klmnopqro!!rs");
}

TEST_F(TimedFaultTest, SendFileIsUnchangedByAnAppend) {
  send_then(5'000, [](runtime::File& file) { EXPECT_TRUE(runtime::pwrite_all(file, filled(50, 'b'), 5'000)); });
  EXPECT_EQ(received, std::string(5'000, 'a'));
}

}  // namespace
}  // namespace squall::sim

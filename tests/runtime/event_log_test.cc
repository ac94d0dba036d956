#include "core/runtime/linux/event_log.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <string>

#include "core/runtime/events.h"
#include "core/runtime/linux/unique_fd.h"

namespace squall::runtime {
namespace {

class EventLogTest : public testing::Test {
 protected:
  EventLogTest() {
    std::array<int, 2> ends{};
    EXPECT_EQ(pipe(ends.data()), 0);
    out_ = UniqueFd{ends[0]};
    in_ = UniqueFd{ends[1]};
  }
  std::string written() {
    in_.reset();
    std::string text(4096, '\0');
    const ssize_t count = ::read(out_.get(), text.data(), text.size());
    text.resize(count < 0 ? 0 : static_cast<std::size_t>(count));
    return text;
  }
  UniqueFd in_;
  UniqueFd out_;
};

TEST_F(EventLogTest, WritesOneLinePerEvent) {
  {
    EventLog log{in_.get(), EventLevel::info};
    log.add(wall_time_ms(1'769'860'800'123), EventName::segment_rolled, {{"topic", "orders"}, {"partition", 3}});
    log.add(wall_time_ms(-1), EventName::log_dir_failed, {{"dir", "/a b"}, {"why", "x=\"1\"\n"}, {"none", ""}});
  }
  EXPECT_EQ(written(),
            "time=2026-01-31T12:00:00.123Z level=info event=segment-rolled topic=orders partition=3\n"
            "time=1969-12-31T23:59:59.999Z level=warn event=log-dir-failed dir=\"/a b\" why=\"x=\\\"1\\\"\\x0a\" none=\"\"\n");
}

// A full pipe held up the whole node.
TEST_F(EventLogTest, WaitsForNobodyWhoHasStoppedToRead) {
  const int size = fcntl(in_.get(), F_GETPIPE_SZ);
  ASSERT_GT(size, 0);
  const std::string full(static_cast<std::size_t>(size), '.');
  ASSERT_EQ(::write(in_.get(), full.data(), full.size()), size);
  EventLog log{in_.get(), EventLevel::info};
  log.add(wall_time_ms(0), EventName::segment_rolled, {});
  log.flush();
  std::string read(full.size(), '\0');
  ASSERT_EQ(::read(out_.get(), read.data(), read.size()), size);
  log.flush();
  EXPECT_EQ(written(), "time=1970-01-01T00:00:00.000Z level=info event=segment-rolled\n");
}

// So did a terminal whose reader hangs: it has room for a part of a line, and keeps who writes the rest.
TEST_F(EventLogTest, WaitsForNoTerminal) {
  const UniqueFd reader{posix_openpt(O_RDWR | O_NOCTTY)};
  ASSERT_TRUE(reader);
  ASSERT_EQ(unlockpt(reader.get()), 0);
  const UniqueFd terminal{::open(ptsname(reader.get()), O_RDWR | O_NOCTTY)};
  ASSERT_TRUE(terminal);
  EventLog log{terminal.get(), EventLevel::info};
  for (int i = 0; i < 1000; ++i) log.add(wall_time_ms(0), EventName::segment_rolled, {{"topic", "orders"}, {"partition", i}});
  log.flush();
}

TEST_F(EventLogTest, LeavesOutWhatIsBelowItsLevel) {
  {
    EventLog log{in_.get(), EventLevel::warn};
    EXPECT_FALSE(log.wants(EventName::segment_rolled));
    log.add(wall_time_ms(0), EventName::segment_rolled, {});
    log.add(wall_time_ms(0), EventName::records_appended, {});
  }
  EXPECT_EQ(written(), "");
}

TEST_F(EventLogTest, TheNearestLoggerWithALevelDecides) {
  EventLog log{in_.get(), EventLevel::info};
  log.loggers().set("kafka.log.LogCleaner", LoggerLevel::trace);
  log.loggers().set("kafka", LoggerLevel::error);
  EXPECT_TRUE(log.wants(EventName::segment_swap));
  EXPECT_FALSE(log.wants(EventName::log_truncated));
  EXPECT_TRUE(log.wants(EventName::records_lost));
  EXPECT_TRUE(log.wants(EventName::leader_elected));
}

}  // namespace
}  // namespace squall::runtime

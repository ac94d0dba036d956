#include "sim/targets/sim/message_log.h"

#include <gtest/gtest.h>

#include <string>

namespace squall::scenarios {
namespace {

using std::chrono::milliseconds;

constexpr std::uint8_t produce = 0;
constexpr std::uint8_t fetch = 1;

// A request with a body of one byte: size, key, version, correlation id.
ByteBuffer request(std::uint8_t api, std::uint8_t correlation) { return {0, 0, 0, 9, 0, api, 0, 3, 0, 0, 0, correlation, 7}; }
// The smallest answer that there is has no body.
ByteBuffer answer(std::uint8_t correlation) { return {0, 0, 0, 4, 0, 0, 0, correlation}; }

// Sides of a connection, by who writes.
constexpr std::size_t there = 0;
constexpr std::size_t back = 1;

Instant ms(int count) { return Instant{milliseconds{count}}; }

TEST(MessageLog, CutsMessagesFromAStreamHoweverItComes) {
  ByteBuffer both = request(produce, 1);
  const ByteBuffer second = request(fetch, 2);
  both.insert(both.end(), second.begin(), second.end());
  for (std::size_t step = 1; step <= both.size(); ++step) {
    MessageLog log{10};
    const auto connection = log.connected(1, 2);
    for (std::size_t at = 0; at < both.size(); at += step) {
      connection->written(there, ByteView{both}.subspan(at, std::min(step, both.size() - at)), ms(1));
    }
    connection->taken(there, both.size() - 1, ms(3));
    const std::vector<Message> messages = log.messages();
    ASSERT_EQ(messages.size(), 2U) << "in steps of " << step;
    EXPECT_EQ(messages[0].api, "Produce");
    EXPECT_EQ(messages[0].read, ms(3));
    EXPECT_EQ(messages[1].api, "Fetch");
    EXPECT_EQ(messages[1].read, end_of_time) << "its last byte has not been read";
    EXPECT_EQ(messages[1].bytes, 13U);
  }
}

TEST(MessageLog, ARequestIsOpenUntilItsAnswerIsReadOrItsSenderIsGone) {
  using enum OpenRequest::Stage;
  MessageLog log{1};
  const auto connection = log.connected(1, 2);
  connection->written(there, request(fetch, 1), ms(1));
  EXPECT_EQ(log.open_requests().at(0).stage, unread);
  connection->taken(there, request(fetch, 1).size(), ms(2));
  EXPECT_EQ(log.open_requests().at(0).stage, unanswered);
  connection->written(back, answer(1), ms(3));
  EXPECT_EQ(log.open_requests().at(0).stage, answered);
  EXPECT_EQ(log.open_requests().at(0).sent, ms(1));
  connection->taken(back, answer(1).size(), ms(4));
  EXPECT_TRUE(log.open_requests().empty());

  connection->written(there, request(produce, 2), ms(5));
  connection->gone(back);
  EXPECT_EQ(log.open_requests().at(0).api, "Produce") << "nobody has told its sender";
  connection->gone(there);
  EXPECT_TRUE(log.open_requests().empty());
}

TEST(MessageLog, NamesAnAnswerByItsRequestThoughOneBeforeItGotNone) {
  MessageLog log{10};
  const auto connection = log.connected(1, 2);
  connection->written(there, request(produce, 1), ms(1));  // acks=0
  connection->written(there, request(fetch, 2), ms(1));
  connection->written(back, answer(2), ms(2));
  connection->taken(back, answer(2).size(), ms(4));
  const Message last = log.messages().back();
  EXPECT_EQ(last.api, "Fetch");
  EXPECT_TRUE(last.is_answer);
  EXPECT_EQ(last.from, 2U);
  EXPECT_EQ(last.read, ms(4));
}

TEST(MessageLog, KeepsTheLastOnes) {
  for (std::uint8_t kept = 1; kept <= 5; ++kept) {
    MessageLog log{kept};
    const auto connection = log.connected(1, 2);
    for (std::uint8_t id = 1; id <= 9; ++id) connection->written(there, request(fetch, id), ms(id));
    for (std::uint8_t id = 1; id <= 8; ++id) connection->taken(there, request(fetch, id).size(), ms(10 + id));
    const std::vector<Message> messages = log.messages();
    ASSERT_EQ(messages.size(), kept);
    for (int at = 0; at < kept; ++at) {
      const int id = 10 - kept + at;
      EXPECT_EQ(messages[static_cast<std::size_t>(at)].sent, ms(id));
      EXPECT_EQ(messages[static_cast<std::size_t>(at)].read, id == 9 ? end_of_time : ms(10 + id));
    }
  }
}

}  // namespace
}  // namespace squall::scenarios

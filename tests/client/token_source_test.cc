#include "core/client/token_source.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>

#include "core/runtime/linux/linux_world.h"
#include "core/runtime/task.h"

namespace squall::client {
namespace {

using std::chrono::minutes;

// An identity provider whose tokens last an hour, and a clock that the test advances. It opens no socket.
class ProviderWorld final : public runtime::LinuxWorld {
 public:
  ProviderWorld() : LinuxWorld{runtime::LinuxOptions{.seed = 1, .least_level = runtime::EventLevel::off}} {}

  [[nodiscard]] Instant now() const override { return now_; }
  runtime::Wake park_until(Instant deadline) override {
    if (now_ >= deadline) return runtime::Wake::deadline;
    park();
    return runtime::Wake::unparked;
  }
  std::expected<runtime::HttpResponse, std::string> http(const runtime::HttpRequest& /*request*/) override {
    ++requests;
    refresher_ = current_fiber();
    yield();
    while (hangs) park();
    return runtime::HttpResponse{.status = status,
                                 .body = fmt::format(R"({{"access_token":"t{}","expires_in":3600}})", requests)};
  }
  void advance(Duration time) {
    now_ += time;
    unpark(refresher_);
    for (int turn = 0; turn < 10; ++turn) yield();
  }

  int requests = 0;
  int status = 200;
  bool hangs = false;

 private:
  Instant now_{};
  runtime::FiberId refresher_{};
};

struct TokenSourceTest : testing::Test {
  ProviderWorld world;
  TokenSource tokens{world, {.source = {.url = "http://provider.invalid"}}};
};

TEST_F(TokenSourceTest, AValidTokenIsUsedWhileItsRefreshHangs) {
  world.run([&] {
    auto other = runtime::start_task(world, "login", [&] { EXPECT_EQ(tokens.get(), "t1"); });
    EXPECT_EQ(tokens.get(), "t1");
    world.advance(minutes{47});
    EXPECT_EQ(world.requests, 1);
    world.hangs = true;
    world.advance(minutes{1});
    EXPECT_EQ(world.requests, 2);
    EXPECT_EQ(tokens.get(), "t1");
    world.hangs = false;
    world.advance(minutes{1});
    EXPECT_EQ(tokens.get(), "t2");
  });
}

TEST_F(TokenSourceTest, ATokenOutlastsAnOutageOnlyUntilItExpires) {
  world.run([&] {
    EXPECT_EQ(tokens.get(), "t1");
    world.status = 503;
    world.advance(minutes{59});
    EXPECT_EQ(tokens.get(), "t1");
    world.advance(minutes{1});
    EXPECT_FALSE(tokens.get().has_value());
    world.status = 200;
    EXPECT_TRUE(tokens.get().has_value());
  });
}

TEST_F(TokenSourceTest, ARejectedTokenIsReplacedEvenInALaterRunOfTheWorld) {
  world.run([&] { EXPECT_EQ(tokens.get(), "t1"); });
  tokens.note_rejection();
  world.run([&] {
    EXPECT_EQ(tokens.get(), "t1");
    world.advance(minutes{1});
    EXPECT_EQ(tokens.get(), "t2");
  });
}

}  // namespace
}  // namespace squall::client

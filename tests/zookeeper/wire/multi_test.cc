// Multi: operations under headers of their own, and what is said of each when one fails.
#include "broker/zookeeper/wire/multi.h"

#include <gtest/gtest.h>

#include "tests/zookeeper/wire/bytes.h"

namespace squall::zookeeper {
namespace {

constexpr std::string_view the_end = "FFFFFFFF 01 FFFFFFFF";

TEST(Multi, GuardsAWriteByAVersion) {
  const MultiRequest request{{CheckRequest{.path = "/e", .version = 4}, SetDataRequest{.path = "/s", .data = bytes_of("'x'")},
                              DeleteRequest{.path = "/d", .version = 0}}};
  const auto wire = bytes_of(
      "0000000D 00 FFFFFFFF 00000002 '/e' 00000004"
      "00000005 00 FFFFFFFF 00000002 '/s' 00000001 'x' FFFFFFFF"
      "00000002 00 FFFFFFFF 00000002 '/d' 00000000" +
      std::string{the_end});
  ByteBuffer bytes;
  JuteWriter{bytes}.value(request);
  EXPECT_EQ(bytes, wire);
  EXPECT_EQ(decode<MultiRequest>(wire), request);
}

TEST(Multi, SaysWhichOperationFailed) {
  const auto wire = bytes_of(
      "FFFFFFFF 00 00000000 00000000"
      "FFFFFFFF 00 FFFFFF99 FFFFFF99"
      "FFFFFFFF 00 FFFFFFFE FFFFFFFE" +
      std::string{the_end});
  const auto response = decode<MultiResponse>(wire);
  ASSERT_TRUE(response.has_value());
  const MultiResponse expected{
      {ErrorResult{ErrorCode::ok}, ErrorResult{ErrorCode::bad_version}, ErrorResult{ErrorCode::runtime_inconsistency}}};
  EXPECT_EQ(*response, expected);
  EXPECT_EQ(response->error(), ErrorCode::bad_version);
  ByteBuffer bytes;
  JuteWriter{bytes}.value(expected);
  EXPECT_EQ(bytes, wire);
}

TEST(Multi, AnswersEachOperationInItsOwnWay) {
  const MultiResponse response{{CheckResult{}, CreateResponse{"/a"}, DeleteResult{}, StatResponse{Stat{.version = 1}}}};
  ByteBuffer bytes;
  JuteWriter{bytes}.value(response);
  EXPECT_EQ(decode<MultiResponse>(bytes), response);
  EXPECT_EQ(response.error(), ErrorCode::ok);
  const auto head = bytes_of("0000000D 00 00000000 00000001 00 00000000 00000002 '/a' 00000002 00 00000000 00000005 00");
  EXPECT_EQ(ByteBuffer(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(head.size())), head);
}

TEST(Multi, MustEndAndHoldWritesOnly) {
  EXPECT_EQ(decode<MultiRequest>(bytes_of("0000000D 00 FFFFFFFF 00000002 '/e' 00000004")), std::nullopt);
  EXPECT_EQ(decode<MultiRequest>(bytes_of("00000004 00 FFFFFFFF 00000002 '/e' 00" + std::string{the_end})), std::nullopt);
  EXPECT_EQ(decode<MultiRequest>(bytes_of(the_end)), MultiRequest{});
}

}  // namespace
}  // namespace squall::zookeeper

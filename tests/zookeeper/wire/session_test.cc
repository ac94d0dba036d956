// Sessions, headers and notifications, against bytes written down from zookeeper.jute.
#include "broker/zookeeper/wire/session.h"

#include <gtest/gtest.h>

#include "broker/zookeeper/wire/frame.h"
#include "tests/zookeeper/wire/bytes.h"

namespace squall::zookeeper {
namespace {

constexpr std::string_view sixteen_zeros = "00000010 00000000 00000000 00000000 00000000";

TEST(SessionRecords, ANewSessionIsAskedForWithZeros) {
  ByteBuffer frame;
  append_frame(frame, ConnectRequest{.timeout_ms = 18000, .password = ByteBuffer(password_bytes), .read_only = false});
  EXPECT_EQ(frame, bytes_of("0000002D"                            // 45 bytes follow
                            "00000000 0000000000000000 00004650"  // version, last zxid seen, 18 s
                            "0000000000000000" +
                            std::string{sixteen_zeros} +  // no session, no password
                            "00"));                       // not read-only
}

TEST(SessionRecords, AClientFromBeforeReadOnlyServersIsUnderstood) {
  const auto request = decode<ConnectRequest>(bytes_of("00000000 0000000200000007 00001770 0102030405060708 00000002 'pw'"));
  ASSERT_TRUE(request.has_value());
  EXPECT_EQ(request->last_zxid_seen, make_zxid(2, 7));
  EXPECT_EQ(request->timeout_ms, 6000);
  EXPECT_EQ(request->session_id, SessionId{0x0102030405060708});
  EXPECT_EQ(request->password, bytes_of("'pw'"));
  EXPECT_FALSE(request->read_only.has_value());
  ByteBuffer answer;
  append_frame(answer, ConnectResponse{.timeout_ms = 6000, .session_id = SessionId{1}, .password = {}, .read_only = {}});
  EXPECT_EQ(answer, bytes_of("00000014 00000000 00001770 0000000000000001 00000000"));
}

TEST(SessionRecords, AReplyHeaderHasTheLastZxidOfTheServer) {
  const auto header = decode<ReplyHeader>(bytes_of("00000005 0000000300000009 FFFFFF9B"));
  ASSERT_TRUE(header.has_value());
  EXPECT_EQ(*header, (ReplyHeader{.xid = Xid{5}, .zxid = make_zxid(3, 9), .error = ErrorCode::no_node}));
  EXPECT_EQ(epoch_of(header->zxid), 3);
  EXPECT_EQ(counter_of(header->zxid), 9U);
}

TEST(SessionRecords, AWatchTellsTypeStateAndPath) {
  ByteBuffer frame;
  append_frame(frame, ReplyHeader{.xid = Xid::notification, .zxid = no_zxid},
               WatcherEvent{.type = EventType::node_data_changed, .path = "/a"});
  EXPECT_EQ(frame, bytes_of("0000001E FFFFFFFF FFFFFFFFFFFFFFFF 00000000 00000003 00000003 00000002 '/a'"));
}

TEST(SessionRecords, ErrorsHaveZooKeepersNames) {
  EXPECT_EQ(to_string(ErrorCode::bad_version), "BadVersion");
  EXPECT_EQ(to_string(ErrorCode{-112}), "SessionExpired");
  EXPECT_EQ(to_string(ErrorCode{7}), "UnknownError");
}

}  // namespace
}  // namespace squall::zookeeper

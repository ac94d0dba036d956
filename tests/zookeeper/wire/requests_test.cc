// Requests and answers, against bytes written down from zookeeper.jute.
#include "broker/zookeeper/wire/requests.h"

#include <gtest/gtest.h>

#include "broker/zookeeper/wire/frame.h"
#include "tests/zookeeper/wire/bytes.h"

namespace squall::zookeeper {
namespace {

template <class Record>
ByteBuffer encoded(const Record& record) {
  ByteBuffer bytes;
  JuteWriter{bytes}.value(record);
  return bytes;
}

constexpr std::string_view open_acl = "00000001 0000001F 00000005 'world' 00000006 'anyone'";
// Each field has another value.
constexpr std::string_view some_stat =
    "0000000100000001 0000000100000002 0000000000000003 0000000000000004 00000005 00000006 00000007 0000000000000008 00000009 "
    "0000000A 000000010000000B";
const Stat the_stat{.created_zxid = make_zxid(1, 1),
                    .modified_zxid = make_zxid(1, 2),
                    .created_ms = 3,
                    .modified_ms = 4,
                    .version = 5,
                    .children_version = 6,
                    .acl_version = 7,
                    .ephemeral_owner = SessionId{8},
                    .data_length = 9,
                    .children = 10,
                    .children_zxid = make_zxid(1, 11)};

TEST(Requests, ACreateHasPathDataAclAndFlags) {
  ByteBuffer frame;
  append_frame(frame, RequestHeader{.xid = Xid{1}, .op = CreateRequest::op},
               CreateRequest{.path = "/a", .data = bytes_of("FF"), .mode = CreateMode::ephemeral_sequential});
  EXPECT_EQ(frame, bytes_of("00000032 00000001 00000001 00000002 '/a' 00000001 FF" + std::string{open_acl} + "00000003"));
}

TEST(Requests, NoDataIsNotEmptyData) {
  EXPECT_EQ(encoded(SetDataRequest{.path = "/", .data = std::nullopt, .version = 2}),
            bytes_of("00000001 '/' FFFFFFFF 00000002"));
  EXPECT_EQ(encoded(SetDataRequest{.path = "/", .data = ByteBuffer{}, .version = 2}),
            bytes_of("00000001 '/' 00000000 00000002"));
  const auto none = decode<GetDataResponse>(bytes_of("FFFFFFFF" + std::string{some_stat}));
  ASSERT_TRUE(none.has_value());
  EXPECT_FALSE(none->data.has_value());
  EXPECT_EQ(none->stat, the_stat);
}

TEST(Requests, AStatHasElevenFields) { EXPECT_EQ(encoded(StatResponse{the_stat}), bytes_of(some_stat)); }

TEST(Requests, ChildrenComeAsNames) {
  const auto response = decode<GetChildren2Response>(bytes_of("00000002 00000001 'b' 00000002 'ac'" + std::string{some_stat}));
  ASSERT_TRUE(response.has_value());
  EXPECT_EQ(response->children, (std::vector<std::string>{"b", "ac"}));
  EXPECT_EQ(response->stat, the_stat);
}

TEST(Requests, WatchesAreSetAgainInThreeLists) {
  EXPECT_EQ(encoded(SetWatchesRequest{.relative_zxid = Zxid{5}, .data = {"/a"}, .exist = {}, .children = {"/", "/b"}}),
            bytes_of("0000000000000005 00000001 00000002 '/a' 00000000 00000002 00000001 '/' 00000002 '/b'"));
}

TEST(Requests, AServerFindsOutWhatCame) {
  const auto read = decode_request(bytes_of("00000003 00000004 00000002 '/a' 01"));
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->header.xid, Xid{3});
  ASSERT_TRUE(read->request.has_value());
  EXPECT_EQ(*read->request, (Request{GetDataRequest{.path = "/a", .watch = true}}));
  const auto ping = decode_request(bytes_of("FFFFFFFE 0000000B"));
  ASSERT_TRUE(ping.has_value() && ping->request.has_value());
  EXPECT_TRUE(std::holds_alternative<PingRequest>(*ping->request));
}

TEST(Requests, WhatAServerCannotReadHasAnAnswer) {
  const auto wrong = [](std::string_view notation) { return decode_request(bytes_of(notation))->request.error(); };
  EXPECT_EQ(wrong("00000001 00000015"), ErrorCode::unimplemented);                                // createTTL
  EXPECT_EQ(wrong("00000001 00000000"), ErrorCode::unimplemented);                                // a notification
  EXPECT_EQ(wrong("00000001 00000004 00000002 '/'"), ErrorCode::marshalling_error);               // text ends early
  EXPECT_EQ(wrong("00000001 00000004 80000000 '/'"), ErrorCode::marshalling_error);               // a negative length
  EXPECT_EQ(wrong("00000001 00000004 FFFFFFFF 00"), ErrorCode::marshalling_error);                // no path
  EXPECT_EQ(wrong("00000001 00000065 0000000000000000 7FFFFFFF"), ErrorCode::marshalling_error);  // two billion watches
  EXPECT_FALSE(decode_request(bytes_of("00000001 000000")).has_value());
}

TEST(Frames, AreNoLongerThanAllowed) {
  EXPECT_EQ(frame_length(bytes_of("00000010"), 16), 16U);
  EXPECT_EQ(frame_length(bytes_of("00000011"), 16), std::nullopt);
  EXPECT_EQ(frame_length(bytes_of("FFFFFFFF"), 16), std::nullopt);
}

}  // namespace
}  // namespace squall::zookeeper

#include "broker/zookeeper/controller/json.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace squall::zookeeper {
namespace {

bool is_valid_member(const std::string& text) { return ZnodeReader{as_bytes("{\"a\":" + text + "}")}.ok(); }

TEST(ZnodeJson, IsReadMemberByMember) {
  ZnodeReader reader{
      as_bytes(R"( {"leader" : 3, "isr":[1, 2,3], "name":"a\tb\u00e9\ud83d\ude00", "more":{"x":[null,true,false]}} )")};
  std::vector<std::int64_t> isr;
  for (const JsonView id : reader.elements(reader["isr"])) isr.push_back(reader.integer<std::int64_t>(id));
  EXPECT_EQ(reader.integer<std::int64_t>(reader["leader"]), 3);
  EXPECT_EQ(isr, (std::vector<std::int64_t>{1, 2, 3}));
  EXPECT_EQ(reader.string(reader["name"]), "a\tb\u00e9\U0001F600");
  EXPECT_TRUE(reader.ok());
}

TEST(ZnodeJson, BytesThatAreNotUtf8AreKept) {
  for (const std::string text : {"Z\xfcrich", "\x80\xff", "\xc3", "\ufffd", "\U0010FFFC", "\xfc \u00fc \ufffd \U0010FFFC"}) {
    const std::string stored = "{\"" + text + "\":[\"" + text + "\",1]}";
    Json values = Json::array();
    values.push_back(text);
    values.push_back(std::int64_t{1});
    EXPECT_EQ(as_text(znode_bytes(Json::object({{text, values}}))), stored);
    ZnodeReader reader{as_bytes(stored)};
    EXPECT_EQ(reader.string(reader.elements(reader[text]).at(0)), text);
  }
}

TEST(ZnodeJson, MalformedTextIsRejected) {
  for (const char* const text : {"",
                                 "{",
                                 "}",
                                 "{]",
                                 "[1,]",
                                 "[1 2]",
                                 "{\"a\"}",
                                 "{\"a\":}",
                                 "{\"a\":1,}",
                                 "{a:1}",
                                 "\"a",
                                 "\"\\x\"",
                                 "\"\\u12\"",
                                 "\"\\ud800\"",
                                 "\"\\ud800 \\udc00\"",
                                 "\"\\udc00\"",
                                 "\"a\nb\"",
                                 "01",
                                 "-",
                                 "1.5",
                                 "1e3",
                                 "9223372036854775808",
                                 "nul",
                                 "true false",
                                 "[1]]"}) {
    EXPECT_FALSE(is_valid_member(text)) << text;
  }
  for (const char* const text :
       {"{}", "[]", "0", "-0", "-9223372036854775808", "\"\"", "null", " [ { } , [ ] ] ", "\"\xff\""}) {
    EXPECT_TRUE(is_valid_member(text)) << text;
  }
  EXPECT_FALSE(ZnodeReader{as_bytes("[]")}.ok());
}

TEST(ZnodeJson, NestingIsLimitedTo16Levels) {
  EXPECT_TRUE(is_valid_member(std::string(15, '[') + std::string(15, ']')));
  EXPECT_FALSE(is_valid_member(std::string(16, '[') + std::string(16, ']')));
  EXPECT_FALSE(is_valid_member(std::string(1'000'000, '[')));
}

TEST(ZnodeJson, NumbersThatDoNotFitAreRejected) {
  ZnodeReader reader{as_bytes(R"({"fits":2147483647,"too_big":2147483648})")};
  EXPECT_EQ(reader.integer<std::int32_t>(reader["fits"]), 2147483647);
  EXPECT_TRUE(reader.ok());
  EXPECT_EQ(reader.integer<std::int32_t>(reader["too_big"]), 0);
  EXPECT_FALSE(reader.ok());
}

TEST(ZnodeJson, TextKeepsItsStoredSpellingAndReadsBack) {
  const std::string text = "a \"quote\", a \\n, a line\nand \x01\t\x7f";
  const ByteBuffer bytes = znode_bytes(Json::object({{"a", text}}));
  EXPECT_EQ(as_text(bytes), "{\"a\":\"a \\\"quote\\\", a \\\\n, a line\\u000aand \\u0001\\u0009\x7f\"}");
  ZnodeReader reader{bytes};
  EXPECT_EQ(reader.string(reader["a"]), text);
}

}  // namespace
}  // namespace squall::zookeeper

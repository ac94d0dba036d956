#include "core/base/json.h"

#include <gtest/gtest.h>

#include "core/base/types.h"

namespace squall {
namespace {

std::optional<JsonError::Kind> json_error(std::string_view text, const JsonParseOptions& options = {}) {
  const auto parsed = Json::parse(text, options);
  return parsed ? std::nullopt : std::optional{parsed.error().kind};
}

TEST(Json, WritesMembersInOrderWithTheirTypes) {
  Json json = Json::object({{"z", 1}, {"a", UINT64_MAX}, {"node", no_node}, {"real", 2.0}, {"yes", true}, {"none", Json{}}});
  json.add("list", Json::array(std::vector<std::string>{"x", "y"}));
  json.set("z", "first");
  json.erase("yes");
  EXPECT_EQ(json.dump(), R"({"z":"first","a":18446744073709551615,"node":-1,"real":2.0,"none":null,"list":["x","y"]})");
}

TEST(Json, CopyIsIndependentAndMoveKeepsTheValue) {
  Json original = Json::object({{"a", 1}});
  Json copy = original;
  copy.set("a", 2);
  const Json moved = std::move(original);
  original = copy;
  copy.set("a", 3);
  EXPECT_EQ(moved.dump() + original.dump() + copy.dump(), R"({"a":1}{"a":2}{"a":3})");
}

TEST(Json, EscapesControlsAndReplacesInvalidUtf8) {
  const Json text{"\"\\\n\x01\x7f\u00e9\xff"};
  EXPECT_EQ(text.dump(), "\"\\\"\\\\\\n\\u0001\\u007f\u00e9\ufffd\"");
  EXPECT_EQ(text.dump({.ascii = true}), "\"\\\"\\\\\\n\\u0001\\u007f\\u00e9\\ufffd\"");
}

TEST(Json, AccessorsAreEmptyForOtherTypesAndMissingMembers) {
  const Json json = Json::parse(R"({"n":-1,"big":9223372036854775808,"x":1.5,"s":"a","null":null})").value();
  EXPECT_EQ(json["n"].integer(), -1);
  EXPECT_EQ(json["n"].unsigned_integer(), std::nullopt);
  EXPECT_EQ(json["big"].integer(), std::nullopt);
  EXPECT_EQ(json["big"].unsigned_integer(), std::uint64_t{1} << 63U);
  EXPECT_EQ(json["x"].integer(), std::nullopt);
  EXPECT_EQ(json["x"].real(), 1.5);
  EXPECT_EQ(json["s"].string(), "a");
  EXPECT_TRUE(json["s"].elements().empty());
  EXPECT_TRUE(json["null"].exists());
  EXPECT_FALSE(json["s"]["missing"]["deeper"].exists());
}

TEST(Json, KeepsDuplicateKeysAndLooksUpTheLast) {
  const Json json = Json::parse(R"({"a":1,"a":2})").value();
  EXPECT_EQ(json.members().size(), 2U);
  EXPECT_EQ(json["a"].integer(), 2);
}

TEST(Json, ReportsWhyTextIsRejected) {
  using enum JsonError::Kind;
  EXPECT_EQ(json_error(""), truncated);
  EXPECT_EQ(json_error(R"({"a":[1)"), truncated);
  EXPECT_EQ(Json::parse("[1,?]").error().byte, 4U);
  EXPECT_EQ(json_error(std::string_view{"{}\0x", 4}), syntax);
  EXPECT_EQ(json_error("1e999"), bad_number);
  EXPECT_EQ(json_error("\"\xff\""), syntax);
  EXPECT_EQ(Json::parse("\"\xff\"", {.replace_invalid_utf8 = true})->string(), "\ufffd");
}

TEST(Json, EnforcesLimits) {
  using enum JsonError::Kind;
  EXPECT_EQ(json_error(std::string(16, '[') + std::string(16, ']')), std::nullopt);
  EXPECT_EQ(json_error(std::string(17, '[') + std::string(17, ']')), too_deep);
  EXPECT_EQ(json_error(std::string(1'000'000, '[')), too_deep);
  EXPECT_EQ(json_error("[1,2]", {.values_max = 3}), std::nullopt);
  EXPECT_EQ(json_error("[1,2,3]", {.values_max = 3}), too_many_values);
  for (const char* text : {"1.5", "1e3", "9223372036854775808"})
    EXPECT_EQ(json_error(text, {.integers_only = true}), bad_number);
  EXPECT_EQ(json_error("-9223372036854775808", {.integers_only = true}), std::nullopt);
}

TEST(Json, StopsAtAKeyOfTheOutermostObjectOnly) {
  EXPECT_EQ(Json::parse(R"({"a":{"end":1},"end":[not read)", {.stop_at_key = "end"})->dump(), R"({"a":{"end":1}})");
}

TEST(Json, LargeObjectRoundTrips) {
  Json json = Json::object();
  for (int key = 0; key < 100'000; ++key) json.add(std::to_string(key), key);
  const Json parsed = Json::parse(json.dump()).value();
  EXPECT_EQ(parsed.members().size(), 100'000U);
  EXPECT_EQ(parsed["54321"].integer(), 54'321);
}

}  // namespace
}  // namespace squall

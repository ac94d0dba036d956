#include "core/base/rare.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace squall {
namespace {

TEST(Rare, IsTheDefaultUntilItIsChanged) {
  Rare<std::string> text;
  EXPECT_EQ(*text, "");
  text.change() += "news";
  EXPECT_EQ(*text, "news");
  EXPECT_EQ(text->size(), 4U);
  text.reset();
  EXPECT_EQ(*text, "");
}

TEST(Rare, ACopyIsOneOfItsOwn) {
  Rare<std::string> text;
  text.change() = "one";
  Rare<std::string> copy = text;
  copy.change() = "two";
  EXPECT_EQ(*text, "one");
  copy = text;
  EXPECT_EQ(*copy, "one");
  const Rare<std::string> moved = std::move(copy);
  EXPECT_EQ(*moved, "one");
}

TEST(Rare, ComparesValues) {
  Rare<std::string> changed;
  changed.change() = "one";
  EXPECT_FALSE(changed == Rare<std::string>{});
  changed.change().clear();
  EXPECT_TRUE(changed == Rare<std::string>{});
}

}  // namespace
}  // namespace squall

#include "core/base/assert.h"

#include <gtest/gtest.h>

namespace squall {
namespace {

TEST(AssertDeathTest, NamesTheFileFromTheRootOfTheSources) {
  EXPECT_DEATH(assert_failed("it holds", "/home/me/squall/build/../log/x.cc", 7), "^log/x.cc:7: assertion failed: it holds");
  EXPECT_DEATH(assert_failed("it holds", "../log/x.cc", 7), "^log/x.cc:7: ");
}

}  // namespace
}  // namespace squall

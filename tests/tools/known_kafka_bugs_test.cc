#include "tools/squall/sweep/known_kafka_bugs.h"

#include <gtest/gtest.h>

#include "sim/features/servers/known_exceptions.h"

namespace squall::tools {

TEST(KnownKafkaBugs, EachKnownExceptionHasATrigger) {
  for (const scenarios::KnownException& one : scenarios::all_known_exceptions()) {
    EXPECT_NE(trigger_of_kafka_bug(one.bug), "") << one.bug;
  }
  EXPECT_EQ(trigger_of_kafka_bug("another bug"), "");
}

}  // namespace squall::tools

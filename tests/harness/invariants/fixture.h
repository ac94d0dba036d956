// The invariant checks, with their violations collected as text.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "harness/model/logs/log_shape.h"
#include "harness/targets/sim/observers/invariant_checks.h"

namespace squall::scenarios {

class InvariantTest : public testing::Test {
 protected:
  static constexpr NodeId one{1};
  static constexpr NodeId two{2};
  static constexpr NodeId three{3};

  static Instant at_ms(std::int64_t ms) { return Instant{} + std::chrono::milliseconds{ms}; }
  static LogPrefix prefix(std::int32_t epoch, std::int64_t end) { return {LeaderEpoch{epoch}, Offset{end}}; }

  // Expects exactly one violation since the last call, of `check` and with `text` in its message.
  void expect_violation(const std::string& check, const std::string& text) {
    EXPECT_THAT(std::exchange(violations, {}),
                testing::ElementsAre(testing::AllOf(testing::StartsWith(check + ": "), testing::HasSubstr(text))));
  }
  void expect_none() { EXPECT_THAT(std::exchange(violations, {}), testing::IsEmpty()); }
  void TearDown() override { expect_none(); }

  std::vector<std::string> violations;
  CheckList list{[this](const Finding& finding) { violations.push_back(std::string{finding.check} + ": " + finding.what); }};
  InvariantChecks checks{list};
};

}  // namespace squall::scenarios

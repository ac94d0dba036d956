// The invariant checks, with their violations collected as text.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sim/model/invariant_scope.h"
#include "sim/model/logs/log_shape.h"
#include "sim/verdict/check.h"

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
    EXPECT_THAT(take_violations(),
                testing::ElementsAre(testing::AllOf(testing::StartsWith(check + ": "), testing::HasSubstr(text))));
  }
  void expect_none() { EXPECT_THAT(take_violations(), testing::IsEmpty()); }
  void TearDown() override { expect_none(); }

  // Those since the last call, each as "check: message".
  std::vector<std::string> take_violations() {
    EXPECT_LT(checks.findings().size(), CheckList::findings_kept);
    std::vector<std::string> violations;
    for (; taken_ < checks.findings().size(); ++taken_)
      violations.push_back(fmt::format("{}: {}", checks.findings()[taken_].check, checks.findings()[taken_].what));
    return violations;
  }

  Instant check_time{};
  CheckList checks{[this] { return check_time; }};

 private:
  std::size_t taken_ = 0;
};

}  // namespace squall::scenarios

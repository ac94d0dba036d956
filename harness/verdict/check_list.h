// Owns a set of checks and sends their violations to one reporter.
#pragma once

#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "harness/verdict/check.h"

namespace squall::scenarios {

class CheckList {
 public:
  explicit CheckList(Check::Reporter reporter) : reporter_{std::move(reporter)} {}

  Check* adopt(std::unique_ptr<Check> check) {
    check->set_reporter(reporter_);
    return checks_.emplace_back(std::move(check)).get();
  }
  template <class Concrete, class... Arguments>
  Concrete* add(Arguments&&... arguments) {
    return static_cast<Concrete*>(adopt(std::make_unique<Concrete>(std::forward<Arguments>(arguments)...)));
  }
  [[nodiscard]] std::span<const std::unique_ptr<Check>> checks() const { return checks_; }

 private:
  Check::Reporter reporter_;
  std::vector<std::unique_ptr<Check>> checks_;
};

}  // namespace squall::scenarios

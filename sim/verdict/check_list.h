// What the checks of one cluster have compared, waived and found.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/verdict/catalogue.h"
#include "sim/verdict/finding.h"
#include "sim/verdict/waiver_ledger.h"

namespace squall::scenarios {

struct CheckCounts {
  std::uint64_t compared = 0;  // enforced comparisons
  std::uint64_t waived = 0;
  std::uint64_t waived_by_faults = 0;  // those of `waived` whose rule has that basis
  std::uint64_t violations = 0;
  std::uint64_t anomalies = 0;  // waived comparisons that failed
  bool is_used = false;
  std::string_view precondition{};  // explains a check that has neither compared nor waived anything
};

class CheckList {
 public:
  static constexpr std::size_t findings_kept = 20;

  explicit CheckList(std::function<Instant()> clock = [] { return Instant{}; }) : clock_{std::move(clock)} {}
  CheckList(const CheckList&) = delete;
  CheckList& operator=(const CheckList&) = delete;

  [[nodiscard]] Instant now() const { return clock_(); }
  [[nodiscard]] WaiverLedger& waivers() { return waivers_; }
  [[nodiscard]] const WaiverLedger& waivers() const { return waivers_; }
  [[nodiscard]] const CheckCounts& counts(const CheckInfo& check) const { return counts_[check.index]; }
  // The first violations.
  [[nodiscard]] const std::vector<Finding>& findings() const { return findings_; }
  // Moves the check's first finding to the front.
  void lead_with(const CheckInfo& check);
  void on_first_finding(std::function<void()> callback) { on_first_ = std::move(callback); }

 private:
  friend class Check;

  std::function<Instant()> clock_;
  WaiverLedger waivers_;
  std::vector<CheckCounts> counts_ = std::vector<CheckCounts>(all_checks().size());
  std::vector<Finding> findings_;
  std::function<void()> on_first_;
};

}  // namespace squall::scenarios

// The waivers of one cluster. Nothing else can turn a finding into a permitted anomaly (docs/reference/waivers.md).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "sim/verdict/catalogue.h"
#include "sim/verdict/finding.h"

namespace squall::scenarios {

// An event that has happened.
struct WaiverCause {
  Instant at{};
  std::string event{};  // such as "broker-2 was elected outside the ISR"
};

struct WaiverRecord {
  const WaiverRule* rule = nullptr;
  StoredSubject scope{};  // its owner may move the ranges, but must keep the other members
  WaiverCause cause{};
  Instant from{};               // it covers the observations that overlap [from, until)
  Instant until = end_of_time;  // its owner sets this when checking resumes
  std::uint64_t comparisons = 0;
  std::uint64_t anomalies = 0;
  std::optional<Finding> first_anomaly{};
  std::string label{};  // if set, it names the scope in text

  [[nodiscard]] std::string name_of(const StoredSubject& subject) const { return label.empty() ? to_string(subject) : label; }
};

class WaiverLedger {
 public:
  // The waiver starts at its cause. The reference stays valid. Returns the existing record if the rule is open for this scope.
  WaiverRecord& open(const WaiverRule& rule, const Subject& scope, WaiverCause cause);
  // Ends the rule's waiver with exactly this scope, if one is open.
  void close(const WaiverRule& rule, const Subject& scope, Instant until);

  [[nodiscard]] bool has_any(const CheckInfo& check) const { return has_any_[check.index] != 0; }
  // A waiver that covers an observation from `begun` to `ended`, or null. One that rests on the workload is preferred, because
  // the comparison would be waived without any fault.
  [[nodiscard]] WaiverRecord* covering(const CheckInfo& check, std::string_view code, const Subject& subject, Instant begun,
                                       Instant ended) const;
  // The first offset or sequence after the start of `subject.*range` at which a waiver of the check begins or ends, at most the
  // range's end. A comparison of many records is divided there.
  [[nodiscard]] std::int64_t next_boundary(const CheckInfo& check, const Subject& subject, SubjectRange Subject::* range) const;

  [[nodiscard]] const std::deque<WaiverRecord>& records() const { return records_; }

 private:
  using Entries = std::vector<std::pair<WaiverRecord*, std::string_view>>;  // with the code

  [[nodiscard]] WaiverRecord* find_open(const WaiverRule& rule, const Subject& scope) const;
  template <class Visit>
  void visit_candidates(const CheckInfo& check, const Subject& subject, const Visit& visit) const;

  std::deque<WaiverRecord> records_;
  std::vector<std::uint8_t> has_any_ = std::vector<std::uint8_t>(all_checks().size());
  std::vector<std::map<std::uint64_t, Entries>> by_check_;  // then by a hash of the scope's transaction, partition or producer
};

}  // namespace squall::scenarios

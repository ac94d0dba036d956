#include "sim/verdict/check.h"

#include <utility>

#include "core/base/assert.h"

namespace squall::scenarios {

WaiverRecord* Check::count_waived(std::string_view code, const Subject& subject, std::uint64_t count) const {
  const Instant ended = end_time();
  WaiverRecord* const waiver = list_->waivers_.covering(*info_, code, subject, begun_.value_or(ended), ended);
  if (waiver == nullptr) return nullptr;
  waiver->comparisons += count;
  counts().waived += count;
  if (waiver->rule->basis == WaiverBasis::fault) counts().waived_by_faults += count;
  return waiver;
}

void Check::pass_among_waivers(std::string_view code, const Subject& subject, std::uint64_t count) const {
  if (count_waived(code, subject, count) == nullptr) counts().compared += count;
}

void Check::fail(std::string_view code, const Subject& subject, std::string what, std::uint64_t count) const {
  SQUALL_ASSERT(!code.empty(), "a finding has a code");
  Finding finding{info_->name, std::move(what), end_time(), code, subject.as<std::string>()};
  if (WaiverRecord* const waiver = count_waived(code, subject, count)) {
    waiver->anomalies += count;
    counts().anomalies += count;
    if (!waiver->first_anomaly) waiver->first_anomaly = std::move(finding);
    return;
  }
  counts().compared += count;
  ++counts().violations;
  std::vector<Finding>& findings = list_->findings_;
  if (findings.size() < CheckList::findings_kept) findings.push_back(std::move(finding));
  if (const auto on_first = std::exchange(list_->on_first_, nullptr)) on_first();
}

void CheckList::lead_with(const CheckInfo& check) {
  const auto found = std::ranges::find(findings_, check.name, &Finding::check);
  if (found != findings_.end()) std::rotate(findings_.begin(), found, found + 1);
}

void Check::fail_formatted(std::string_view code, const Subject& subject, fmt::string_view message,
                           fmt::format_args arguments) const {
  fail(code, subject, fmt::vformat(message, arguments));
}

}  // namespace squall::scenarios

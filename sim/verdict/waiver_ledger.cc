#include "sim/verdict/waiver_ledger.h"

#include <algorithm>
#include <array>

#include "core/base/assert.h"

namespace squall::scenarios {
namespace {

// The buckets in which a waiver of the subject can be, narrowest first. Zero stands for none.
std::array<std::uint64_t, 4> waiver_buckets(const Subject& subject) {
  const auto numbered = [](std::int64_t number, std::uint64_t kind) {
    return number < 0 ? 0 : (static_cast<std::uint64_t>(number) << 2U) | kind;
  };
  std::int64_t partition = subject.topic.empty() ? -1 : subject.partition;
  if (partition >= 0) {
    std::uint32_t hash = 0;
    for (const char letter : subject.topic) hash = (hash * 31) + static_cast<unsigned char>(letter);
    partition += std::int64_t{hash} << 24U;
  }
  return {numbered(subject.transaction, 1), numbered(partition, 2), numbered(subject.producer, 3), 4};
}

}  // namespace

template <class Visit>
void WaiverLedger::visit_candidates(const CheckInfo& check, const Subject& subject, const Visit& visit) const {
  if (!has_any(check)) return;
  const auto& buckets = by_check_[check.index];
  for (const std::uint64_t key : waiver_buckets(subject)) {
    const auto bucket = key == 0 ? buckets.end() : buckets.find(key);
    if (bucket == buckets.end()) continue;
    for (const auto& [record, code] : bucket->second) visit(*record, code);
  }
}

WaiverRecord* WaiverLedger::find_open(const WaiverRule& rule, const Subject& scope) const {
  WaiverRecord* found = nullptr;
  visit_candidates(*rule.targets().front().check, scope, [&](WaiverRecord& record, std::string_view) {
    if (record.rule == &rule && record.until == end_of_time && record.scope.as<std::string_view>() == scope) found = &record;
  });
  return found;
}

WaiverRecord& WaiverLedger::open(const WaiverRule& rule, const Subject& scope, WaiverCause cause) {
  SQUALL_ASSERT(!cause.event.empty(), "a waiver names the event that caused it");
  if (WaiverRecord* const known = find_open(rule, scope)) return *known;
  const Instant from = cause.at;
  WaiverRecord& record = records_.emplace_back(
      WaiverRecord{.rule = &rule, .scope = scope.as<std::string>(), .cause = std::move(cause), .from = from});
  const auto buckets = waiver_buckets(scope);
  const std::uint64_t key = *std::ranges::find_if(buckets, [](std::uint64_t one) { return one != 0; });
  by_check_.resize(all_checks().size());
  for (const auto& [check, code] : rule.targets()) {
    by_check_[check->index][key].emplace_back(&record, code);
    has_any_[check->index] = 1;
  }
  return record;
}

void WaiverLedger::close(const WaiverRule& rule, const Subject& scope, Instant until) {
  if (WaiverRecord* const record = find_open(rule, scope)) record->until = until;
}

WaiverRecord* WaiverLedger::covering(const CheckInfo& check, std::string_view code, const Subject& subject, Instant begun,
                                     Instant ended) const {
  WaiverRecord* found = nullptr;
  visit_candidates(check, subject, [&](WaiverRecord& record, std::string_view its_code) {
    if (found != nullptr && found->rule->basis >= record.rule->basis) return;
    const bool overlaps = begun < record.until && ended >= record.from;
    if (overlaps && (its_code.empty() || its_code == code) && is_within(subject, record.scope)) found = &record;
  });
  return found;
}

std::int64_t WaiverLedger::next_boundary(const CheckInfo& check, const Subject& subject, SubjectRange Subject::* range) const {
  std::int64_t boundary = (subject.*range).to;
  visit_candidates(check, subject, [&](const WaiverRecord& record, std::string_view) {
    const SubjectRange waived = record.scope.as<std::string_view>().*range;
    for (const std::int64_t edge : {waived.from, waived.to}) {
      if (edge > (subject.*range).from) boundary = std::min(boundary, edge);
    }
  });
  return boundary;
}

}  // namespace squall::scenarios

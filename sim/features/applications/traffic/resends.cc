#include "sim/features/applications/traffic/resends.h"

#include <algorithm>

#include "core/base/sort.h"

namespace squall::scenarios {
namespace {

std::string_view reason_to_resend(const StoredCopy& first, const StoredCopy& again) {
  if (first.client == nullptr) return "got no acknowledgement";
  if (first.client->source != again.client->source) return "came from another process";
  const bool is_other_batch = first.partition != again.partition || first.batch != again.batch;
  return first.was_slow && is_other_batch && first.client == again.client ? "was acknowledged late" : "";
}

}  // namespace

void report_resends(std::vector<StoredCopy> copies, FindingLog& findings, Impact& impact) {
  stable_sort_by(copies, [](const StoredCopy& one) { return std::pair{one.content, one.log_time}; });
  struct Resend {
    std::span<const StoredCopy> equal;
    const StoredCopy* again = nullptr;  // an acknowledged copy
    std::string_view reason;
  };
  std::vector<Resend> resends;
  bool has_unique = false;
  for (auto next = copies.begin(); next != copies.end();) {
    const auto first = next;
    next = std::find_if(first, copies.end(), [&](const StoredCopy& one) { return one.content != first->content; });
    has_unique = has_unique || (next - first == 1 && first->client != nullptr);
    const auto again = std::find_if(first + 1, next, [](const StoredCopy& one) { return one.client != nullptr; });
    if (again != next) resends.push_back({{first, next}, &*again, reason_to_resend(*first, *again)});
  }
  if (!has_unique || std::ranges::any_of(resends, [](const Resend& one) { return one.reason.empty(); })) {
    for (const Resend& one : resends) impact.records_ambiguous += std::ssize(one.equal) - 1;
    return;
  }
  stable_sort_by(resends, [](const Resend& one) { return std::pair{one.equal.front().partition, one.equal.front().offset}; });
  for (const auto& [equal, again, reason] : resends) {
    const StoredCopy& first = equal.front();
    for (const StoredCopy& copy : equal.subspan(1)) ++impact.partitions[copy.partition].duplicated;
    impact.records_duplicated += std::ssize(equal) - 1;
    const std::string elsewhere =
        first.partition == again->partition ? "" : " of " + impact.partitions[first.partition].partition;
    findings.add(FindingKind::records_resent, *again->client, std::ssize(equal) - 1, again->acked_at,
                 fmt::format("{}: the record at offset {} equals that at offset {}{}, which {}",
                             impact.partitions[again->partition].partition, again->offset, first.offset, elsewhere, reason),
                 "the application's own retries, and the work that it repeats after a restart");
  }
}

}  // namespace squall::scenarios

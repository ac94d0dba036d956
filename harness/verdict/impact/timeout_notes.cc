#include "harness/verdict/impact/timeout_notes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "harness/scenario/language/client_profile.h"

namespace squall::scenarios {
namespace {

Duration longest_outage_of(const WorkloadPlan& workload, const Impact& impact) {
  Duration longest{};
  for (const PartitionImpact& one : impact.partitions) {
    if (!workload.uses(std::string_view{one.partition}.substr(0, one.partition.rfind('/')))) continue;
    longest = std::max(longest, workload.kind == WorkloadKind::consume ? one.read_outage : one.write_outage);
  }
  for (const OperationImpact& one : impact.operations) {
    if (one.workload == workload.name) longest = std::max(longest, one.outage);
  }
  return longest;
}

// A shorter timeout matters if it expired, and a longer one if Java's would have.
std::vector<std::string> decisive_timeouts(const WorkloadPlan& workload, const Impact& impact) {
  const Duration outage = longest_outage_of(workload, impact);
  if (outage < listed_outage_min) return {};
  WorkloadSpec java;
  java.client = ClientProfile::java;
  std::vector<std::string> found;
  const auto compare = [&](std::string_view key, Duration own, bool has_expired) {
    const Duration usual{profile_default(java, key, Unit::duration).value().least()};
    // A timer may start a little before the outage, at the last heartbeat or fetch.
    const bool matters = own < usual ? has_expired && outage >= own / 2 : own > usual && outage > usual;
    if (matters) found.push_back(fmt::format("{} {} (Java: {})", key, show(own), show(usual)));
  };
  const bool reads = workload.kind == WorkloadKind::consume;
  compare("request_timeout", workload.request_timeout, std::ranges::any_of(impact.errors, [&](const ClientErrorCount& one) {
            return one.name == "REQUEST_TIMED_OUT" && one.client == (reads ? "consumer" : "producer");
          }));
  const bool has_failed = std::ranges::any_of(
      impact.operations, [&](const OperationImpact& one) { return one.workload == workload.name && one.failed > 0; });
  if (!reads) compare("delivery_timeout", workload.delivery_timeout, has_failed || impact.records_failed > 0);
  if (workload.is_transactional()) {
    compare("transaction_timeout", workload.table ? workload.table->transaction_timeout : workload.transactions.timeout,
            has_failed);
  }
  if (!workload.group) return found;
  const auto rebalanced = [&](std::string_view reason) {
    return std::ranges::any_of(impact.rebalances, [&](const RebalanceCount& one) {
      return one.group == workload.group->name && one.reason == reason;
    });
  };
  if (workload.group->protocol != "consumer")
    compare("session_timeout", workload.group->session_timeout, rebalanced("session-expired"));
  compare("max_poll_interval", workload.group->max_poll_interval, rebalanced("poll-interval-exceeded"));
  return found;
}

}  // namespace

void add_timeout_notes(const Plan& plan, Impact& impact) {
  constexpr std::size_t notes_max = 4;
  std::size_t added = 0;
  for (const WorkloadPlan& workload : plan.workloads) {
    if (!has_client_profile(workload.kind)) continue;
    const std::vector<std::string> timeouts = decisive_timeouts(workload, impact);
    if (timeouts.empty()) continue;
    const bool has_profile = workload.client.profile != ClientProfile::squall;
    impact.notes.push_back(fmt::format(R"(the outage of workload "{}" may depend on its {}{})", workload.name,
                                       fmt::join(timeouts, " and "),
                                       has_profile ? "" : R"(; client = "java" selects the Java client's defaults)"));
    if (++added == notes_max) return;
  }
}

}  // namespace squall::scenarios

// The phase of a run with a [store] in which the brokers must finish their uploads and remove their garbage.
#include <algorithm>

#include "broker/config/config.h"
#include "harness/engine/phases.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"
#include "harness/targets/tier_inspector.h"

namespace squall::scenarios {
namespace {

// Covers a request that a fault has left to time out, the backoff after it, and the periodic tasks.
Duration tiering_limit(const RunContext& context) {
  const broker::BrokerConfig& config = *context.servers.front().config;
  constexpr Duration attempt_timeout = std::chrono::seconds{30};
  return context.scenario.run.heal + attempt_timeout + config.milliseconds("remote.log.manager.task.retry.backoff.max.ms") +
         3 * config.milliseconds("remote.log.manager.task.interval.ms");
}

// Waits until `problem` is empty. The time starts again whenever a segment is uploaded or deleted, as a quota may slow those.
void await_tiers(ActiveRun& run, Invariant& check, Duration limit, const std::function<std::optional<std::string>()>& problem) {
  constexpr int extensions_max = 20;
  const TierInspector& tiers = *run.context.inspector->tiers();
  const auto progress = [&tiers] { return tiers.measures().segments_uploaded + tiers.measures().segments_deleted; };
  const Instant started = run.context.now();
  Instant progressed_at = started;
  for (std::uint64_t done = progress(); !run.stopped() && tiers.is_checked();) {
    const std::optional<std::string> left = problem();
    if (!left) return check.pass();
    const Instant now = run.context.now();
    if (progress() != done) progressed_at = now;
    done = progress();
    if (now >= std::min(progressed_at + limit, started + extensions_max * limit)) {
      check.require(false, "{}, {} after the workloads ended", *left, show(now - started));
      return;
    }
    run.driver.run_until("tiering", now + RunDriver::step, nullptr);
  }
}

}  // namespace

void settle_tiers(ActiveRun& run) {
  RunContext& context = run.context;
  const TierInspector* const tiers = context.inspector == nullptr ? nullptr : context.inspector->tiers();
  if (tiers == nullptr || !context.atlas.beyond_repair().empty()) return;
  const InvariantChecks& checks = context.checks.nodes().invariants;
  const Duration limit = tiering_limit(context);
  await_tiers(run, *checks.tiered_progress, limit, [tiers] { return tiers->pending_upload(); });
  // The age of a multipart upload is measured between the clocks of the store and a broker.
  const Duration sweep = context.servers.front().config->milliseconds("squall.remote.orphan.check.interval.ms");
  await_tiers(run, *checks.tiered_leaks, limit + 3 * sweep + std::chrono::abs(context.plan.clock_skew),
              [tiers] { return tiers->garbage(); });
}

}  // namespace squall::scenarios

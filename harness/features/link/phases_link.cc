// The phases that only a run with a cluster link has.
#include <algorithm>
#include <memory>

#include "harness/engine/phases.h"
#include "harness/features/link/destination_audit.h"
#include "harness/features/link/link_run.h"

namespace squall::scenarios {
namespace {

constexpr Duration link_backlog_step = std::chrono::seconds{1};

// Runs until `missing` describes nothing. What it still describes at the time limit violates `check`.
void await_at_destination(ClusterRun& run, const Check& check, const std::function<std::optional<std::string>()>& missing) {
  const Duration allowed = run.cluster.scenario.run.heal + settle_limit;
  const Instant limit = run.cluster.now() + allowed;
  while (!run.stopped()) {
    const auto what = missing();
    if (!what) return check.pass("unfinished", {});
    check.expect(run.cluster.now() < limit, "unfinished", {}, "{}, after {} without a fault", *what, show(allowed));
    run.driver.run_until("the destination settles", run.cluster.now() + RunDriver::step, nullptr);
  }
}

void stop_destination(ClusterRun& run, LinkRun& link) {
  Cluster& context = run.cluster;
  const std::vector<ServerNode>& servers = context.destination.servers;
  link.keep_final_image();
  for (const bool brokers : {true, false}) {
    link.state().destination.stop(brokers);
    run.driver.run_until("stopping", context.now() + stop_limit, [&] {
      return std::ranges::none_of(servers,
                                  [&](const ServerNode& one) { return !one.wanted && context.target.has_process(one.node); });
    });
  }
  for (const ServerNode& server : servers) {
    if (!run.stopped()) run.supervisor.check_exit(server.node, !context.target.has_process(server.node));
  }
}

std::expected<void, LanguageError> set_up_link(ClusterRun& run, LinkRun& link) {
  if (auto started = link.start(); !started) return started;
  const auto result = std::make_shared<std::expected<void, LanguageError>>();
  run.driver.run_control_task("set-up", stop_limit, [&link, result](runtime::World& world, Instant deadline) {
    *result = link.connect(world, deadline);
  });
  return *result;
}

void await_link_backlog(ClusterRun& run, const LinkRunState& link) {
  Cluster& context = run.cluster;

  const bool is_preloaded = link.mirrors.has_copied_preload().has_value();
  if (!is_preloaded && context.plan.scale == 1) return;
  const Instant begun = context.now();
  const Duration allowed = context.scenario.run.heal + settle_limit;
  Instant limit = begun + allowed;
  std::int64_t copied = link.mirrors.copied_offsets();
  while (!run.stopped() && context.now() < limit && !link.has_moved && link.mirrors.lag(begun).records > 0) {
    run.driver.run_until("the link catches up", context.now() + link_backlog_step, nullptr);
    for (TopicPlan& topic : context.plan.topics) topic.age_max += link_backlog_step;
    if (const std::int64_t more = link.mirrors.copied_offsets(); more > copied) {
      copied = more;
      limit = context.now() + allowed;
    }
  }
}

void finish_link(ClusterRun& run, LinkRun& link) {
  LinkRunState& state = link.state();
  const LinkChecks& checks = state.checks;
  if (state.has_moved) await_at_destination(run, checks.writes, [&] { return link.client_without_service(); });
  state.writers_stop = true;
  await_at_destination(run, state.has_moved ? checks.writes : checks.catches_up, [&] { return link.running_client(false); });
  await_at_destination(run, checks.catches_up, [&] { return state.mirrors.unfinished(); });
  if (state.has_moved) await_at_destination(run, checks.writes, [&] { return link.lagging_group(); });
  state.readers_stop = true;
  if (state.has_moved) await_at_destination(run, checks.writes, [&] { return link.running_client(true); });
  if (run.stopped()) return;
  state.mirrors.judge_end();
  run.driver.run_control_task("group offsets are mirrored", run.cluster.scenario.run.heal + settle_limit,
                              [&link](runtime::World& world, Instant deadline) { link.await_group_offsets(world, deadline); });
  if (run.stopped()) return;
  run.driver.run_control_task("final read of the destination", stop_limit,
                              [&state](runtime::World& world, Instant deadline) { read_destination(state, world, deadline); });
  if (run.stopped()) return;
  if (link.impact().records_mirrored == 0) run.hooks.add_unmet_requirement("the link mirrored no record");
  stop_destination(run, link);
}

}  // namespace

void add_link_phases(ClusterRun& run, LinkRun& link) {
  run.hooks.on(RunStage::connect, [&] {
    if (auto up = set_up_link(run, link); !up) run.hooks.reject(up.error());
  });
  run.hooks.on(RunStage::heal, [&] {
    if (link.state().outage_began) await_link_backlog(run, link.state());
  });
  run.hooks.on(RunStage::clients_ended, [&] { await_link_backlog(run, link.state()); });
  run.hooks.on(RunStage::after_final_read, [&] { finish_link(run, link); });
}

}  // namespace squall::scenarios

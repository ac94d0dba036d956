// Lets the certificates of servers expire, and renews them. The servers' processes copy the expiry into their key stores.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "harness/engine/operator/procedures.h"
#include "harness/scenario/plan/security.h"

namespace squall::scenarios {
namespace {

// Any other fault may keep a server from reading its key store in time, or move a clock.
bool expiry_is_certain(const RunningStep& step) {
  return step.run.plan.clock_skew == Duration{} && std::ranges::all_of(step.run.plan.faults, [&](const FaultSpec& fault) {
           using enum FaultKind;
           return &fault == &step.spec || fault.kind == reset || fault.kind == reconnect_storm || fault.kind == crash ||
                  fault.kind == restart || fault.kind == kill_client;
         });
}

bool accepts_connection(RunningStep& step, const ServerNode& broker) {
  RunContext& run = step.run;
  return client::Connection::open(run.control_world(), run.target.endpoint(broker.node, ListenerKind::client),
                                  run.cluster_options("operator", std::chrono::seconds{1}).connection)
      .has_value();
}

}  // namespace

StepResult run_expire_certificate(RunningStep& step, std::span<const NodeIndex> targets, Duration expired_for) {
  RunContext& run = step.run;
  std::vector<std::string> names;
  for (const NodeIndex node : targets) names.push_back(run.servers.at(node).name);
  if (names.empty()) return std::unexpected("`node` selects no server");
  step.begin(fmt::format("let the certificate of {} expire", fmt::join(names, ", ")), names.front());

  // A server does not load a certificate that has already expired.
  const Instant expiry = run.now() + certificate_warning_time;
  for (const NodeIndex node : targets) {
    ServerNode& server = run.servers[node];
    ++server.certificate_steps;
    if (!server.certificate_expires) server.certificate_expires = expiry;
  }
  step.sleep(certificate_warning_time + std::chrono::milliseconds{10});
  step.note("the certificate has expired");
  const Instant renewal = expiry + expired_for;
  for (const NodeIndex node : targets) {
    const ServerNode& server = run.servers[node];
    if (!server.is_current_broker() || !expiry_is_certain(step)) continue;
    const bool accepted = accepts_connection(step, server);
    run.checks.service().granted->expect(!accepted || server.certificate_expires != expiry, run.now(), [&] {
      return fmt::format("{} accepted a new connection after its certificate had expired", server.name);
    });
  }
  step.sleep(std::max(renewal - run.now(), Duration{}));

  step.note("renewing the certificate");
  for (const NodeIndex node : targets) {
    if (--run.servers[node].certificate_steps == 0) run.servers[node].certificate_expires.reset();
  }
  step.sleep(2 * key_store_check_interval);
  for (const NodeIndex node : targets) {
    const ServerNode& server = run.servers[node];
    while (server.is_current_broker() && server.serving && server.certificate_steps == 0 && !accepts_connection(step, server)) {
      step.wait(server.name + " to use its new certificate");
    }
  }
  return {};
}

}  // namespace squall::scenarios

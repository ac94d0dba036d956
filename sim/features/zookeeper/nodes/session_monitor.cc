#include "sim/features/zookeeper/nodes/session_monitor.h"

#include <algorithm>
#include <utility>

#include "sim/features/api/history/service_checks.h"

namespace squall::scenarios {

SessionMonitor::SessionMonitor(CheckList& checks, std::string_view server, SessionTimeouts& timeouts)
    : check_{checks, responses_valid_check}, server_{server}, timeouts_{timeouts} {}

void SessionMonitor::reset() {
  unreported_.clear();
  active_at_.clear();
}

void SessionMonitor::handled(const zookeeper::SessionStep& step) {
  if (!step.serves) return reset();
  const auto shortest_timeout = [this](const zookeeper::SessionStep::Entry& session) {
    Duration& timeout = timeouts_.try_emplace(session.id, session.timeout).first->second;
    return timeout = std::min(timeout, session.timeout);
  };
  if (step.client) {
    shortest_timeout(*step.client);
    if (step.is_client_accepted && step.leads) active_at_[step.client->id] = step.now;
    if (step.is_client_accepted && !step.leads) unreported_.insert(step.client->id);
  }
  if (step.leads) {
    for (const zookeeper::SessionId session : step.reported) active_at_[session] = step.now;
  } else if (step.is_leader_ping) {
    for (const zookeeper::SessionId session : std::exchange(unreported_, {})) {
      check_.expect(std::ranges::count(step.reported, session) > 0, "session_not_reported", {.node = server_},
                    "{} does not report the active ZooKeeper session {:#x} to its leader, which will expire it", server_,
                    session.value());
    }
  }
  for (const zookeeper::SessionStep::Entry& session : step.expired) {
    const auto active = active_at_.extract(session.id);
    if (active.empty()) continue;
    const Duration timeout = shortest_timeout(session);
    const Duration silence = step.now - active.mapped();
    check_.expect(
        silence >= timeout, "active_session_expired", {.node = server_},
        "{} expires ZooKeeper session {:#x} {} ms after it learned that its client is active, but the timeout is {} ms",
        server_, session.id.value(), to_ms(silence), to_ms(timeout));
  }
}

}  // namespace squall::scenarios

#include <fmt/format.h>

#include <functional>

#include "core/runtime/deadline.h"
#include "sim/features/zookeeper/znode_reporter.h"

namespace squall::scenarios {
namespace {

constexpr Duration control_session = std::chrono::seconds{10};
constexpr Duration between_tries = std::chrono::milliseconds{100};

// Runs `body` in sessions of the run's own client until it is true, or `deadline`.
bool with_session(const ZnodeClients& clients, runtime::World& world, Instant deadline,
                  const std::function<bool(zookeeper::Session&, ZnodeReporter&)>& body) {
  bool done = false;
  while (!done && !runtime::has_passed(world, deadline)) {
    ZnodeReporter reporter{clients};
    zookeeper::Session session{world, {.servers = clients.cluster.ensemble_endpoints(), .timeout = control_session}, &reporter};
    reporter.follow(session);
    while (!done && session.wait_until_connected(deadline) && !runtime::has_passed(world, deadline)) {
      done = body(session, reporter);
      if (!done) runtime::sleep_for(world, between_tries);
    }
    if (!session.is_over()) (void)session.close(runtime::deadline_in(world, control_session));
  }
  return done;
}

// With all that it lies below. What is there already is as good.
bool create_path(zookeeper::Session& session, const std::string& path, std::string& why) {
  for (std::size_t end = path.find('/', 1);; end = path.find('/', end + 1)) {
    const auto made = session.call(zookeeper::CreateRequest{.path = path.substr(0, end)});
    if (!made && made.error().code != zookeeper::ErrorCode::node_exists) {
      why = fmt::format("{}: {}", path.substr(0, end), to_string(made.error().code));
      return false;
    }
    if (end == std::string::npos) return true;
  }
}

bool read_all(const ZnodeClients& clients, zookeeper::Session& session, ZnodeReporter& reporter) {
  const ZnodeSent sent = reporter.sending();
  const auto synced = session.call(zookeeper::SyncRequest{.path = "/"});
  if (!synced) return false;
  clients.checks.zxids.synced(synced->zxid, sent.before);
  for (const std::string& path : clients.checks.survive.known()) {
    const auto read = session.call(zookeeper::GetDataRequest{.path = path});
    if (read) {
      reporter.found(path, *read, false);
    } else if (read.error().code == zookeeper::ErrorCode::no_node) {
      reporter.absent(path, read.error().zxid, false);
    } else {
      return false;
    }
  }
  return true;
}

// What is left of the ephemeral znodes; nothing if no server answered.
std::optional<std::set<std::string>> ephemerals_left(const ZnodeClients& clients, zookeeper::Session& session) {
  std::set<std::string> left;
  for (const WorkloadPlan& workload : clients.cluster.plan.workloads) {
    if (workload.kind != WorkloadKind::znodes) continue;
    const std::string parent = ephemerals_path(workload);
    const auto listed = session.call(zookeeper::GetChildrenRequest{.path = parent});
    if (!listed) return std::nullopt;
    for (const std::string& name : listed->response.children) left.insert(parent + "/" + name);
  }
  return left;
}

}  // namespace

std::string ephemerals_path(const WorkloadPlan& workload) { return workload.topic + "/live"; }

bool create_znodes(const ZnodeClients& clients, runtime::World& world, Instant deadline, std::string& why) {
  return with_session(clients, world, deadline, [&](zookeeper::Session& session, ZnodeReporter&) {
    return std::ranges::all_of(clients.cluster.plan.workloads, [&](const WorkloadPlan& workload) {
      return workload.kind != WorkloadKind::znodes || create_path(session, ephemerals_path(workload), why);
    });
  });
}

void remove_znodes(const ZnodeClients& clients, runtime::World& world, const std::vector<std::string>& paths) {
  (void)with_session(clients, world, end_of_time, [&](zookeeper::Session& session, ZnodeReporter&) {
    return std::ranges::all_of(paths, [&](const std::string& path) {
      const auto removed = session.call(zookeeper::DeleteRequest{.path = path});
      return removed || removed.error().code == zookeeper::ErrorCode::no_node;
    });
  });
}

std::map<std::string, std::string> read_znodes(const ZnodeClients& clients, runtime::World& world,
                                               const std::vector<std::string>& paths) {
  std::map<std::string, std::string> found;
  (void)with_session(clients, world, end_of_time, [&](zookeeper::Session& session, ZnodeReporter&) {
    found.clear();
    return std::ranges::all_of(paths, [&](const std::string& path) {
      const auto read = session.call(zookeeper::GetDataRequest{.path = path});
      if (read) found[path] = as_text(read->response.data.value_or(ByteBuffer{}));
      return read || read.error().code == zookeeper::ErrorCode::no_node;
    });
  });
  return found;
}

std::vector<std::string> list_znodes(const ZnodeClients& clients, runtime::World& world, const std::string& path) {
  std::vector<std::string> names;
  (void)with_session(clients, world, end_of_time, [&](zookeeper::Session& session, ZnodeReporter&) {
    const auto listed = session.call(zookeeper::GetChildrenRequest{.path = path});
    if (listed) names.assign(listed->response.children.begin(), listed->response.children.end());
    return listed || listed.error().code == zookeeper::ErrorCode::no_node;
  });
  return names;
}

void probe_ensemble(const ZnodeClients& clients, runtime::World& world, Instant deadline) {
  const bool took = with_session(clients, world, deadline, [](zookeeper::Session& session, ZnodeReporter&) {
    return session.call(zookeeper::SetDataRequest{.path = "/"}).has_value();
  });
  clients.checks.recovers.expect(took, "no_write", {}, "the ensemble has not accepted a write since the heal");
}

void sweep_znodes(const ZnodeClients& clients, runtime::World& world, Instant deadline) {
  std::set<std::string> left;
  const bool read = with_session(clients, world, deadline, [&](zookeeper::Session& session, ZnodeReporter& reporter) {
    return read_all(clients, session, reporter);
  });
  (void)with_session(clients, world, deadline, [&](zookeeper::Session& session, ZnodeReporter&) {
    const auto seen = ephemerals_left(clients, session);
    if (seen) left = *seen;
    return seen && left.empty();
  });
  if (!read) clients.checks.recovers.fail("no_read", {}, "the znodes could not be read after the heal");
  clients.checks.ephemerals.left(left);
}

}  // namespace squall::scenarios

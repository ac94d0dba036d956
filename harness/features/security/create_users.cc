// Gives the users of workloads their passwords, quotas, and the least permissions that their workloads need.
#include <algorithm>
#include <set>

#include "client/admin.h"
#include "harness/engine/credentials.h"
#include "harness/engine/workloads.h"
#include "harness/scenario/plan/security.h"

namespace squall::scenarios {
namespace {

std::vector<client::Acl> grants_for(const WorkloadPlan& workload) {
  using protocol::AclOperation;
  using protocol::AclResource;
  std::vector<client::Acl> acls;
  const auto grant = [&](AclOperation operation, AclResource resource, const std::string& name) {
    acls.push_back({.resource = resource, .name = name, .principal = "User:" + workload.user, .operation = operation});
  };
  if (workload.kind != WorkloadKind::consume) grant(AclOperation::write, AclResource::topic, workload.topic);
  if (workload.kind != WorkloadKind::produce) grant(AclOperation::read, AclResource::topic, workload.topic);
  for (const std::string& topic : workload.more_topics) grant(AclOperation::read, AclResource::topic, topic);
  if (workload.group) grant(AclOperation::read, AclResource::group, workload.group->name);
  if (workload.is_transactional()) grant(AclOperation::write, AclResource::transactional_id, "*");
  if (workload.transactions.is_pipeline()) {
    grant(AclOperation::read, AclResource::topic, workload.transactions.input);
    grant(AclOperation::read, AclResource::group, workload.transactions.group.name);
  }
  return acls;
}

// Each request can be repeated without harm.
bool create_user(client::Admin& admin, const SecuritySpec& security, const WorkloadPlan& workload, Instant deadline) {
  const auto granted = admin.create_acls(grants_for(workload), deadline);
  if (!granted || !std::ranges::all_of(*granted, &client::Outcome::done)) return false;
  for (const auto& [key, value] : workload.quota) {
    const auto set = admin.alter_quota({{"user", workload.user}}, key, static_cast<double>(value.least()), deadline);
    if (!set || !set->done()) return false;
  }
  if (!security.uses_scram()) return true;
  const auto connection = admin.cluster().controller_connection(deadline);
  if (!connection) return false;
  const auto changed = (*connection)->call(scram_change(security, workload.user, first_password_of(workload.user)), deadline);
  return changed && changed->results.size() == 1 && changed->results.front().error_code == 0;
}

}  // namespace

bool create_users(RunContext& run, runtime::World& world, Instant deadline, std::string& why) {
  if (!run.plan.security) return true;
  const SecuritySpec& security = *run.plan.security;
  constexpr Duration attempt = std::chrono::seconds{5};
  const auto waits = [&] {
    world.sleep_until(world.now() + std::chrono::milliseconds{20});
    return world.now() < deadline;
  };
  why = "the users of the workloads could not be created";
  client::Admin admin{world, run.cluster_options("control", attempt)};
  for (const WorkloadPlan& workload : run.plan.workloads) {
    while (!workload.user.empty() && !create_user(admin, security, workload, world.now() + attempt)) {
      if (!waits()) return false;
    }
  }
  admin.close();
  // A broker that has not heard of a user would reject it, and clients do not retry that.
  const auto is_missing = [](const ServerNode& one) { return one.is_current_broker() && !one.serving; };
  for (std::optional<Offset> end; !end || !run.brokers_have_heard(*end) || std::ranges::any_of(run.servers, is_missing);) {
    if (!waits()) return false;
    if (!end) end = run.metadata_written();
  }
  return true;
}

}  // namespace squall::scenarios

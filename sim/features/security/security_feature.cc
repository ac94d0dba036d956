#include "sim/features/security/security_feature.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>

#include "core/base/assert.h"
#include "core/client/admin.h"
#include "core/protocol/messages/describe_acls.h"
#include "sim/engine/cluster_run.h"
#include "sim/engine/credentials.h"
#include "sim/engine/operator/running_step.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/features/security/keys/user_acl.h"
#include "sim/features/security/security_waivers.h"
#include "sim/scenario/plan/security.h"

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
  if (const auto& group = workload.any_group()) grant(AclOperation::read, AclResource::group, group->name);
  if (workload.is_transactional()) grant(AclOperation::write, AclResource::transactional_id, "*");
  if (workload.transactions.is_pipeline()) {
    grant(AclOperation::read, AclResource::topic, workload.transactions.input);
    grant(AclOperation::read, AclResource::group, workload.transactions.group.name);
  }
  return acls;
}

std::vector<client::Acl> grants_for(const UserSpec& user) {
  const std::vector<std::string> everything{"all topic *", "all group *", "all transactional-id *", "all cluster"};
  std::vector<client::Acl> acls;
  for (const std::string& text : user.acls.value_or(everything)) {
    const auto acl = parse_user_acl(text);
    SQUALL_ASSERT(acl.has_value(), "the parser has checked the ACLs");
    acls.push_back({.resource = acl->resource,
                    .name = acl->name,
                    .pattern = acl->pattern,
                    .principal = "User:" + user.name,
                    .operation = acl->operation});
  }
  return acls;
}

struct UserToCreate {
  std::string name;
  std::vector<client::Acl> acls;
  ConfigEntries quota{};
};

// Each request can be repeated without harm.
bool create_user(client::Admin& admin, const SecuritySpec& security, const UserToCreate& user, Instant deadline) {
  if (!user.acls.empty()) {
    const auto granted = admin.create_acls(user.acls, deadline);
    if (!granted || !std::ranges::all_of(*granted, &client::Outcome::done)) return false;
  }
  for (const auto& [key, value] : user.quota) {
    const auto set = admin.alter_quota({{"user", user.name}}, key, static_cast<double>(value.least()), deadline);
    if (!set || !set->done()) return false;
  }
  if (!security.uses_scram()) return true;
  const auto connection = admin.cluster().controller_connection(deadline);
  if (!connection) return false;
  const auto changed = (*connection)->call(scram_change(security, user.name, first_password_of(security, user.name)), deadline);
  return changed && changed->results.size() == 1 && changed->results.front().error_code == 0;
}

// For a broker whose metadata offset is not known.
bool knows_user(const Cluster& cluster, const SecuritySpec& security, const ServerNode& broker, const UserToCreate& user) {
  constexpr std::int8_t any = 1;
  runtime::World& world = cluster.control_world();
  const runtime::Endpoint address = cluster.target.endpoint(broker.node, ListenerKind::client);
  client::ConnectionOptions options = cluster.cluster_options("control", std::chrono::seconds{5}).connection;
  const auto connection = client::Connection::open(world, address, options);
  if (!connection) return false;
  const auto listed =
      (*connection)->call(protocol::DescribeAclsRequest{any, std::nullopt, any, "User:" + user.name, std::nullopt, any, any});
  if (!listed) return false;
  std::set<client::Acl> missing{user.acls.begin(), user.acls.end()};
  for (const auto& resource : listed->resources) {
    for (const auto& acl : resource.acls) {
      missing.erase({.resource = static_cast<protocol::AclResource>(resource.resource_type),
                     .name = resource.resource_name,
                     .pattern = static_cast<protocol::AclPattern>(resource.pattern_type),
                     .principal = acl.principal,
                     .operation = static_cast<protocol::AclOperation>(acl.operation)});
    }
  }
  options.security = client_security(world, security, user.name, first_password_of(security, user.name));
  return missing.empty() && (!security.uses_scram() || client::Connection::open(world, address, options).has_value());
}

// Gives the users their passwords, quotas and permissions. The user of a workload gets the least that it needs.
bool create_users(Cluster& cluster, runtime::World& world, Instant deadline, std::string& why) {
  if (!cluster.plan.security) return true;
  const SecuritySpec& security = *cluster.plan.security;
  constexpr Duration attempt = std::chrono::seconds{5};
  const auto waits = [&] {
    world.sleep_until(world.now() + std::chrono::milliseconds{20});
    return world.now() < deadline;
  };
  why = "the users of the workloads could not be created";
  client::Admin admin{world, cluster.cluster_options("control", attempt)};
  std::vector<UserToCreate> users;
  for (const WorkloadPlan& workload : cluster.plan.workloads) {
    if (!workload.user.empty()) users.push_back({workload.user, grants_for(workload), workload.quota});
  }
  for (const UserSpec& user : real_client_users(cluster.plan, security)) users.push_back({user.name, grants_for(user)});
  for (const UserToCreate& user : users) {
    while (!create_user(admin, security, user, world.now() + attempt)) {
      if (!waits()) return false;
    }
  }
  admin.close();
  // A broker that has not heard of a user would reject it, and clients do not retry that.
  if (cluster.inspector == nullptr) {
    const auto knows_all = [&](const ServerNode& server) {
      return !server.is_current_broker() ||
             std::ranges::all_of(users, [&](const UserToCreate& user) { return knows_user(cluster, security, server, user); });
    };
    while (waits()) {
      if (std::ranges::all_of(cluster.servers, knows_all)) return true;
    }
    return false;
  }
  const auto is_missing = [](const ServerNode& one) { return one.is_current_broker() && !one.serving; };
  for (std::optional<Offset> end;
       !end || !cluster.brokers_have_heard(*end) || std::ranges::any_of(cluster.servers, is_missing);) {
    if (!waits()) return false;
    if (!end) end = cluster.metadata_written();
  }
  return true;
}

// What may have kept a server from reading its key store in time, or moved its clock. Empty if nothing has.
std::string expiry_delay(const RunningStep& step) {
  if (step.cluster.plan.clock_skew != Duration{}) return "the nodes started with skewed clocks";
  for (const FaultKind kind : step.model.quiet.injected_kinds()) {
    using enum FaultKind;
    if (std::ranges::count(std::array{expire_certificate, reset, reconnect_storm, crash, restart, kill_client}, kind) == 0)
      return fmt::format("{} was injected", fault_info(kind).name);
  }
  return {};
}

bool accepts_connection(RunningStep& step, const ServerNode& broker) {
  Cluster& cluster = step.cluster;
  return client::Connection::open(cluster.control_world(), cluster.target.endpoint(broker.node, ListenerKind::client),
                                  cluster.cluster_options("operator", std::chrono::seconds{1}).connection)
      .has_value();
}

// The servers' processes copy the expiry into their key stores.
StepResult run_expire_certificate(const Check& granted, RunningStep& step, std::span<const NodeIndex> targets,
                                  Duration expired_for) {
  Cluster& cluster = step.cluster;
  std::vector<std::string> names;
  for (const NodeIndex node : targets) names.push_back(cluster.server_at(node)->name);
  if (names.empty()) return std::unexpected("`node` selects no server");
  step.begin(fmt::format("let the certificate of {} expire", fmt::join(names, ", ")), names);

  // A server does not load a certificate that has already expired.
  Instant expiry = cluster.now() + certificate_warning_time;
  // A real certificate counts whole seconds.
  if (cluster.target.server_programs() != nullptr) expiry = std::chrono::ceil<std::chrono::seconds>(expiry);
  for (const NodeIndex node : targets) {
    ServerNode& server = *cluster.server_at(node);
    ++server.certificate_steps;
    if (!server.certificate_expires) server.certificate_expires = expiry;
  }
  step.sleep(expiry - cluster.now() + std::chrono::milliseconds{10});
  step.note("the certificate has expired");
  const Instant renewal = expiry + expired_for;
  for (const NodeIndex node : targets) {
    const ServerNode& server = *cluster.server_at(node);
    if (!server.is_current_broker()) continue;
    const bool accepted = accepts_connection(step, server);
    if (std::string delay = expiry_delay(step); !delay.empty())
      granted.list()
          .waivers()
          .open(certificate_expiry_delayed_waiver, {.server = server.plan->id}, {expiry, std::move(delay)})
          .until = renewal;
    granted.during(expiry).expect(
        !accepted || server.certificate_expires != expiry, "expired_certificate", {.server = server.plan->id},
        [&] { return fmt::format("{} accepted a new connection after its certificate had expired", server.name); });
  }
  step.sleep(std::max(renewal - cluster.now(), Duration{}));

  step.note("renewing the certificate");
  for (const NodeIndex node : targets) {
    if (--cluster.server_at(node)->certificate_steps == 0) cluster.server_at(node)->certificate_expires.reset();
  }
  step.sleep(2 * key_store_check_interval);
  for (const NodeIndex node : targets) {
    const ServerNode& server = *cluster.server_at(node);
    while (server.is_current_broker() && server.serving && server.certificate_steps == 0 && !accepts_connection(step, server)) {
      step.wait(server.name + " to use its new certificate");
    }
  }
  return {};
}

}  // namespace

SecurityFeature::SecurityFeature(ClusterRun& run) {
  run.hooks.on_set_up(std::bind_front(create_users, std::ref(run.cluster)), Turn::late);
  const auto expire = [&run](RunningStep& step, std::span<const NodeIndex> targets, Random& random) {
    return run_expire_certificate({run.checks, nothing_without_grant_check}, step, targets,
                                  Duration{step.spec.value("for").draw(random)});
  };
  run.faults.steps().add_procedure(FaultKind::expire_certificate, expire);
}

}  // namespace squall::scenarios

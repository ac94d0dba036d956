#include "sim/features/applications/programs/deployment.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "core/base/assert.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t command_output_mib_max = 256;

// The node's process stands for the kernel of the replica's machine, so it outlives each program.
NodeIndex add_replica_node(Cluster& cluster, const std::string& name, bool is_initial) {
  ClientNode& client = *cluster.outside_clients.emplace_back(std::make_unique<ClientNode>());
  client.node = cluster.target.add_node({.name = name});
  client.name = name;
  client.incarnations = is_initial ? 1 : 0;
  SQUALL_ASSERT(client.node == cluster.node_names.size(), "each node has a name");
  cluster.node_names.push_back(name);
  const auto idle = [](runtime::World& world) {
    while (true) world.park();
  };
  cluster.target.start_client(client.node, "application", idle, nullptr);
  return client.node;
}

}  // namespace

Deployment::Deployment(ProgramSite& site, std::size_t application, ApplicationReplicaObserver& observer)
    : site_{site}, spec_{site.cluster.plan.applications[application]} {
  const Plan& plan = site.cluster.plan;
  for (const ApplicationSpec& other : plan.applications)
    is_awaited_ = is_awaited_ || std::ranges::count(other.after, spec_.name) > 0;
  const std::int64_t most = std::max<std::int64_t>(1, most_replicas(spec_, plan.faults));
  for (std::int64_t number = 1; number <= most; ++number) {
    const NodeIndex node = add_replica_node(site.cluster, replica_name(spec_.name, number), number <= spec_.replicas.least());
    replicas_.emplace_back(site, ProgramSlot{application, replicas_.size(), node}, observer);
  }
}

void Deployment::scale_to(std::int64_t count) {
  SQUALL_ASSERT(count <= std::ssize(replicas_), "each possible replica has a node");
  is_launched_ = true;
  for (ApplicationReplica& replica : replicas_) replica.set_wanted(std::cmp_less(replica.slot().replica, count));
}

FinishedCommand Deployment::run_command(RunDriver& driver, const std::string& key, const CommandWords& command,
                                        bool keeps_output) {
  if (driver.stopped()) return {.failure = "did not start, because the run had ended"};
  const auto keep = [this](supervisor::OutputStream stream, std::string_view text) {
    if (command_output_ && stream == supervisor::OutputStream::out) command_output_->append(text);
  };
  const ProgramCallbacks callbacks{.on_exit = [this](supervisor::Exit exit) { command_exit_ = exit; }, .on_output = keep};
  HostedProgram& program =
      commands_.try_emplace(key, site_, replicas_.front().slot(), fmt::format("{}-{}", spec_.name, key), callbacks)
          .first->second;
  command_exit_.reset();
  command_output_ = keeps_output ? std::optional{std::string{}} : std::nullopt;
  if (!program.start(key, command, spec_.env)) return {.failure = "could not be started"};
  const auto is_too_long = [this] { return command_output_ && command_output_->size() > command_output_mib_max << 20U; };
  driver.run_until("running a command", site_.cluster.now() + spec_.command_timeout,
                   [&] { return command_exit_.has_value() || is_too_long(); });
  program.kill();
  if (is_too_long()) return {.failure = fmt::format("printed more than {} MiB", command_output_mib_max)};
  if (!command_exit_) {
    if (driver.stopped()) return {.failure = "did not finish before the run ended"};
    return {.failure = fmt::format("did not finish within {} (`command_timeout`); {}", show(spec_.command_timeout),
                                   program.evidence()),
            .timed_out = true};
  }
  if (is_clean_exit(*command_exit_)) return {.output = std::exchange(command_output_, std::nullopt).value_or("")};
  return {.failure = fmt::format("{}; {}", program_exit_text(*command_exit_), program.evidence()),
          .exit_code = command_exit_->signal == 0 ? command_exit_->code : 0};
}

std::int64_t Deployment::wanted_replicas() const { return std::ranges::count_if(replicas_, &ApplicationReplica::is_wanted); }
bool Deployment::is_active() const { return std::ranges::any_of(replicas_, &ApplicationReplica::is_active); }
bool Deployment::consumes() const { return std::ranges::any_of(replicas_, &ApplicationReplica::has_consumed); }

bool Deployment::uses_kafka() const {
  return std::ranges::any_of(replicas_, [](const ApplicationReplica& one) { return one.requests() > 0; });
}

bool Deployment::is_service() const {
  return spec_.service.value_or((spec_.port != 0 || is_awaited_) && !spec_.runs_to_completion() && !uses_kafka());
}

}  // namespace squall::scenarios

#include "sim/features/zookeeper/migration_operator.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/reached.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "sim/engine/supervisor.h"
#include "sim/features/zookeeper/migration_znodes.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

constexpr Duration between_looks = std::chrono::milliseconds{100};

std::string_view mode_text(MetadataMode mode) {
  switch (mode) {
    case MetadataMode::znodes: return "in ZooKeeper mode";
    case MetadataMode::migrating: return "in migration mode";
    case MetadataMode::quorum: return "in KRaft mode";
  }
  return "";
}

}  // namespace

void MigrationOperator::start() {
  cluster_.control_world().spawn("operator", [this] {
    runtime::sleep_for(cluster_.control_world(), plan_.at);
    if (!move()) go_back();
    begin(turned_back_ ? "the migration is rolled back" : "the migration is complete");
    ended_ = true;
  });
}

void MigrationOperator::event(const runtime::ProductEvent& event) {
  const ServerNode* const server = cluster_.server_at(event.node);
  if (event.name == runtime::EventName::controller_elected && server != nullptr && server->plan->is_controller) {
    undrained_ = server;
    has_elected_ = true;
  }
  if (event.name != runtime::EventName::controller_phase) return;
  if (event.text("phase") == "drained" && server == undrained_) undrained_ = nullptr;
  if (event.text("phase") == "claimed") cluster_.znodes_decide = false;
  if (event.text("phase") == "mirrored") mirrored_ = true;
}

void MigrationOperator::set_zookeeper_decides(bool decides) {
  cluster_.znodes_decide = decides;
  if (has_programs()) cluster_.target.server_programs()->set_zookeeper_decides(decides);
}

// The controllers are formatted with the id that the brokers have chosen.
bool MigrationOperator::has_cluster_id() {
  if (!has_programs()) return true;
  const std::string id = read_migration_znodes(clients_).cluster_id;
  if (!id.empty()) cluster_.cluster_id = id;
  return !id.empty();
}

void MigrationOperator::watch_znodes() {
  while (!mirrored_ && !turned_back_) {
    runtime::sleep_for(cluster_.control_world(), 3 * between_looks);
    const MigrationZnodes znodes = read_migration_znodes(clients_);
    if (!znodes.is_claimed || turned_back_) continue;
    set_zookeeper_decides(false);
    has_elected_ = true;
    mirrored_ = znodes.is_copied;
  }
}

// A broker of Kafka that has not heard of the new controller asks the stopped quorum for its controlled shutdown.
void MigrationOperator::await_zookeeper_controller() {
  constexpr Duration propagation = std::chrono::seconds{2};
  static_cast<void>(wait_until([this] { return !read_znodes(clients_, cluster_.control_world(), {"/controller"}).empty(); }));
  runtime::sleep_for(cluster_.control_world(), propagation);
}

std::optional<std::string> MigrationOperator::missing_change() {
  if (!has_programs())
    return !cluster_.znodes_decide && undrained_ != nullptr ? std::optional{"their last changes"} : std::nullopt;
  return read_migration_znodes(clients_).is_copied ? find_change_missing_in_zookeeper(clients_) : std::nullopt;
}

bool MigrationOperator::move() {
  if (!wait_until([this] { return has_cluster_id(); })) return false;
  if (has_programs()) cluster_.control_world().spawn("migration watch", [this] { watch_znodes(); });
  begin("the controllers start");
  for (ServerNode& server : cluster_.servers) {
    if (server.plan->is_controller) start_server(cluster_, server);
  }
  if (!restart_all_in(MetadataMode::migrating, false)) return false;
  begin("the quorum takes over", EntryCode::quorum_takes_over);
  if (!wait_until([this] { return mirrored_; })) return false;
  if (!restart_all_in(MetadataMode::quorum, false)) return false;
  if (plan_.back_at) return wait_until([] { return false; });
  return restart_all_in(MetadataMode::quorum, true);
}

void MigrationOperator::go_back() {
  turned_back_ = true;
  begin("the rollback starts");
  for (ServerNode& server : cluster_.servers) {
    const bool has_joined = server.plan->is_broker && server.mode == MetadataMode::quorum;
    if (has_joined) static_cast<void>(restart_in(server, MetadataMode::migrating));
  }
  stop_controllers();
  while (missing_change()) {
    resume_mirroring();
    stop_controllers();
  }
  begin("/controller and /migration are deleted", EntryCode::zookeeper_takes_over);
  remove_znodes(clients_, cluster_.control_world(), {"/controller", "/migration"});
  set_zookeeper_decides(true);
  if (has_programs()) await_zookeeper_controller();
  static_cast<void>(restart_all_in(MetadataMode::znodes, false));
}

void MigrationOperator::resume_mirroring() {
  begin("the controllers start again, because ZooKeeper may lack their last changes");
  mirrored_ = false;
  for (ServerNode& server : cluster_.servers) {
    if (!server.plan->is_controller) continue;
    server.absent = false;
    start_again(cluster_, server.node);
  }
  static_cast<void>(wait_until([this] {
    if (!has_programs()) return mirrored_;
    const std::optional<std::string> missing = missing_change();
    if (missing) step_ = "a wait for the controllers to write " + *missing + " to ZooKeeper";
    return !missing;
  }));
}

void MigrationOperator::stop_controllers() {
  begin("the controllers are stopped");
  for (ServerNode& server : cluster_.servers) {
    if (!server.plan->is_controller) continue;
    server.absent = true;
    cluster_.target.request_stop(server.node);
  }
  static_cast<void>(wait_until([this] {
    return std::ranges::none_of(cluster_.servers, [this](const ServerNode& server) {
      return server.absent && cluster_.target.has_process(server.node);
    });
  }));
}

void MigrationOperator::begin(std::string step, EntryCode code) {
  step_ = std::move(step);
  cluster_.timeline.add(cluster_.now(), EntryKind::phase, step_).code = code;
}

bool MigrationOperator::wait_until(const std::function<bool()>& holds) {
  const auto turns_back = [this] {
    return !turned_back_ && plan_.back_at && cluster_.now() >= cluster_.begun + *plan_.back_at;
  };
  while (!turns_back()) {
    if (holds()) return true;
    runtime::sleep_for(cluster_.control_world(), between_looks);
  }
  return false;
}

bool MigrationOperator::restart_all_in(MetadataMode mode, bool controllers) {
  return std::ranges::all_of(cluster_.servers, [&](ServerNode& server) {
    return server.plan->is_controller != controllers || restart_in(server, mode);
  });
}

// A server that is down starts with its new properties when it comes back.
bool MigrationOperator::restart_in(ServerNode& server, MetadataMode mode) {
  begin(fmt::format("{} restarts {}", server.name, mode_text(mode)));
  server.mode = mode;
  server.config =
      std::make_shared<const broker::BrokerConfig>(*configure_server(cluster_.scenario, cluster_.plan, *server.plan, mode));
  return wait_until([&] {
    if (server.runs_in == mode) return server.serving && is_in_sync(server);
    // A broker that starts in ZooKeeper mode after the quorum has taken over rejects that controller, and never serves.
    // The quorum may in turn wait for that broker, and may have crashed before it reported its claim.
    const bool is_stuck = server.runs_in == MetadataMode::znodes && has_elected_ && cluster_.target.has_process(server.node);
    if (is_stuck && !server.serving) reached<"regression: a migration restarts a broker that is still starting">();
    if (server.serving || is_stuck) cluster_.target.request_stop(server.node);  // the supervisor starts it again
    return false;
  });
}

bool MigrationOperator::is_in_sync(const ServerNode& server) const {
  return std::ranges::all_of(clients_.model.partitions, [&](PartitionId id) {
    const PartitionHistory& history = clients_.model.history.partition(id);
    // Such a partition may stay offline until someone accepts the loss.
    if (clients_.model.atlas.beyond_repair().contains(fmt::format("{}-{}", history.topic(), history.partition()))) {
      reached<"regression: a migration does not wait for a log that is beyond repair">();
      return true;
    }
    const auto known = cluster_.view().partition(history.topic(), history.partition());
    const auto has = [&](const std::vector<NodeId>& nodes) { return std::ranges::find(nodes, server.plan->id) != nodes.end(); };
    return known && (!has(known->replicas) || has(known->in_sync));
  });
}

}  // namespace squall::scenarios

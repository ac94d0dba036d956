// Changes of who votes, as an operator makes them: from a machine of their own, through any broker, again and again until it is
// so. What is asked for is pursued after the heal, too.
#include <fmt/format.h>

#include <algorithm>

#include "core/client/connection.h"
#include "core/protocol/messages/add_raft_voter.h"
#include "core/protocol/messages/remove_raft_voter.h"
#include "core/runtime/deadline.h"
#include "sim/engine/faults/fault_scheduler.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

constexpr Duration patience = std::chrono::seconds{5};
constexpr Duration pause_between = std::chrono::milliseconds{300};
constexpr Duration settled_after = std::chrono::seconds{2};

// One change: of the server, from what it was to what it is now.
struct VoterChange {
  ServerNode* server = nullptr;
  bool adds = false;
  std::optional<VoterView> former;  // to be removed
  bool direct = false;              // requests go to the quorum's leader
};

class Operator {
 public:
  Operator(Cluster& cluster, runtime::World& world, VoterChange change, std::uint64_t first)
      : cluster_{cluster}, world_{world}, change_{change}, turn_{first} {}

  // A change may be undone until it is committed: it is believed when it has stood for a while.
  void pursue() {
    std::optional<Instant> since;
    while (!since || world_.now() < *since + settled_after) {
      const bool so = done();
      if (so && !since) since = world_.now();
      if (!so) {
        since.reset();
        ask();
      }
      runtime::sleep_for(world_, pause_between);
    }
  }

 private:
  [[nodiscard]] bool done() const {
    const std::vector<VoterView> voters = cluster_.view().voters();
    const auto votes = [&](const VoterView& one) { return std::ranges::find(voters, one) != voters.end(); };
    if (voters.empty() || (change_.former && votes(*change_.former))) return false;
    return !change_.adds || change_.server->lost || cluster_.is_voter(*change_.server, voters);
  }

  void ask() {
    if (change_.former) {
      protocol::RemoveRaftVoterRequest request;
      request.cluster_id = std::nullopt;
      request.voter_id = change_.former->id.value();
      request.voter_directory_id = change_.former->directory;
      call(request);
    }
    const std::optional<VoterView> self = cluster_.as_voter(*change_.server);
    if (!change_.adds || !self || self->directory.is_zero()) return;
    protocol::AddRaftVoterRequest request;
    request.cluster_id = std::nullopt;
    request.timeout_ms = static_cast<std::int32_t>(patience / std::chrono::milliseconds{1});
    request.voter_id = self->id.value();
    request.voter_directory_id = self->directory;
    auto& listener = request.listeners.emplace_back();
    listener.name = "CONTROLLER";
    const runtime::Endpoint endpoint = cluster_.target.endpoint(change_.server->node, ListenerKind::controller);
    listener.host = endpoint.host;
    listener.port = endpoint.port;
    call(request);
  }

  // The leader for a direct request, if there is one. Otherwise another broker each time.
  [[nodiscard]] runtime::Endpoint next_endpoint(const client::ClusterOptions& brokers) {
    const auto leader = std::ranges::find(cluster_.plan.servers, cluster_.view().active_controller(), &ServerPlan::id);
    if (change_.direct && leader != cluster_.plan.servers.end()) return Cluster::controller_endpoint(*leader);
    return brokers.bootstrap[turn_++ % brokers.bootstrap.size()];
  }

  template <class Request>
  void call(const Request& request) {
    const client::ClusterOptions brokers = cluster_.cluster_options("operator", patience);
    const Instant deadline = runtime::deadline_in(world_, patience);
    const runtime::Endpoint at = next_endpoint(brokers);
    auto connection = client::Connection::open(world_, at, brokers.connection, deadline);
    if (!connection) return;
    (void)(*connection)->call(request, deadline);
    (*connection)->close();
  }

  Cluster& cluster_;
  runtime::World& world_;
  VoterChange change_;
  std::uint64_t turn_;
};

}  // namespace

// The new disk is formatted as that of a controller which is to be added.
void FaultScheduler::lose_voter_disk(ServerNode& server, Duration lasts, Injected& into) {
  cluster_.settle_clients();
  server.wanted = false;
  server.serving = false;
  server.lost = server.absent = false;
  model_.atlas.struck(Harm::stored, server.plan->id, cluster_.now());
  AppliedFault strike{.lasts = lasts, .id = injector_->replace_disks(server.node)};
  strike.description = fmt::format("{} loses its disk and will be replaced as a voter", server.name);
  later(lasts, keep_down(server.node, strike.id));
  into.push_back(std::move(strike));
}

void FaultScheduler::change_voters(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into) {
  ServerNode* server = cluster_.server_at(node);
  if (server == nullptr || !server->plan->is_controller || (!cluster_.as_voter(*server) && !server->lost)) return;
  // One change at a time; and of two voters none can be spared.
  const std::vector<VoterView> voters = cluster_.view().voters();
  const bool adds = spec.kind == FaultKind::add_voter;
  const auto listed = std::ranges::find(voters, server->plan->id, &VoterView::id);
  const bool votes = server->lost ? listed != voters.end() : cluster_.is_voter(*server, voters);
  if (server->lost && spec.kind != FaultKind::remove_voter && (adds || server->leaving)) return;
  if (cluster_.voter_changes > 0 || votes == adds || (!adds && voters.size() < 3)) return;
  // The leader's voters may not be committed yet. Without its disk, the others could be left with a set that needs it.
  const auto knows_other_voters = [&](const ServerNode& one) {
    const NodeInsight* const insight = cluster_.inspect(one);
    if (cluster_.target.server_programs() != nullptr) return !cluster_.view().polled_quorum().voters_know_each_other;
    return insight != nullptr && cluster_.is_voter(one, voters) && insight->voters().size() < 3;
  };
  if (spec.kind == FaultKind::replace_voter && std::ranges::any_of(cluster_.servers, knows_other_voters)) return;
  VoterChange change{.server = server, .adds = spec.kind != FaultKind::remove_voter, .former = std::nullopt};
  if (!adds) change.former = *listed;
  if (spec.kind == FaultKind::replace_voter) {
    lose_voter_disk(*server, spec.value("for").draw_duration(random), into);
  } else {
    change.direct = spec.value("direct").draw_word(random) == "true";
    AppliedFault strike{.id = cluster_.record_effective_fault(adds ? "add-voter" : "remove-voter", server->name)};
    strike.description =
        fmt::format("{} will be {}", server->name, change.adds ? "added to the voters" : "removed from the voters");
    into.push_back(std::move(strike));
  }
  const std::uint64_t first = random.below(64);
  ++cluster_.voter_changes;
  cluster_.control_world().spawn("operator", [this, change, first] {
    Operator{cluster_, cluster_.control_world(), change, first}.pursue();
    if (change.adds && !change.server->lost) model_.atlas.votes_again(change.server->plan->id);
    --cluster_.voter_changes;
  });
}

}  // namespace squall::scenarios

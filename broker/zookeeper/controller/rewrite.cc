// Many `state` znodes at once: read, decided anew, and written where the decision differs.
//
// Each write names the version that was read. If a leader has written in between, that partition is done over.
#include <algorithm>
#include <array>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/assert.h"
#include "core/base/config_text.h"
#include "core/base/reached.h"

namespace squall::zookeeper {
namespace {

// The next controller detects a restart by a broker znode that is newer than the state. A dead broker may register again at any
// moment, so a write must not keep it in the ISR, unless it is the last member.
LeaderAndIsr without_dead_brokers(const Cluster& cluster, LeaderAndIsr state) {
  Nodes members = state.in_sync;
  std::ranges::sort(members);
  for (const NodeId member : members) {
    const bool is_settled = state.in_sync.size() == 1 && state.leader == no_node;
    if (!cluster.is_live(member) && !is_settled) state = shrink(state, member).value_or(state);
  }
  return state;
}

// An invalid value forbids unclean elections.
std::optional<bool> stored_unclean_setting(const ZnodeResponse& response) {
  const auto* const znode = std::get_if<GetDataResponse>(&response);
  const auto config = znode == nullptr ? std::nullopt : decode_config(znode->data.value_or(ByteBuffer{}));
  if (!config || !config->contains("unclean.leader.election.enable")) return std::nullopt;
  return config_text::parse_boolean(config->at("unclean.leader.election.enable")).value_or(false);
}

}  // namespace

void Controller::rewrite(Rewrite change) {
  if (change.partitions.empty()) return;
  const auto shared = std::make_shared<const Rewrite>(std::move(change));
  read_states(shared->partitions);
  if (shared->reads_configs) {
    work_.then([this, shared] { read_unclean(shared->partitions); });
  }
  work_.then([this, shared] { write_states(shared); });
}

// Which of their topics allow unclean elections: asked only of those that would need one.
void Controller::read_unclean(const std::vector<PartitionRef>& partitions) {
  unclean_.clear();
  std::set<TopicNumber> stuck;
  for (const PartitionRef ref : partitions) {
    const Partition* const partition = cluster_.find(ref);
    if (partition == nullptr || !partition->state) continue;
    const auto online = [&](NodeId node) { return cluster_.is_online(node, ref); };
    if (std::ranges::none_of(partition->state->in_sync, online)) stuck.insert(ref.topic);
  }
  const std::vector<TopicNumber> topics{stuck.begin(), stuck.end()};
  const auto path = [this, topics](std::size_t i) -> ZnodeRequest {
    return GetDataRequest{.path = child_path(topic_configs_path, cluster_.find(topics[i])->name)};
  };
  if (topics.empty()) return;
  // In rising precedence: the static setting, the dynamic default of the cluster, and that of this broker.
  const auto defaults = std::make_shared<std::array<std::optional<bool>, 2>>();
  const auto default_path = [this](std::size_t i) -> ZnodeRequest {
    const std::string entity = i == 0 ? std::string{default_entity} : std::to_string(settings_.node_id.value());
    return GetDataRequest{.path = child_path(broker_configs_path, entity)};
  };
  const auto read_default = [defaults](std::size_t i, ErrorCode, ZnodeResponse& response) {
    (*defaults)[i] = stored_unclean_setting(response);
  };
  work_.ask({.count = defaults->size(), .request = default_path, .answer = read_default});
  const auto read = [this, topics, defaults](std::size_t i, ErrorCode, ZnodeResponse& response) {
    const bool by_default = defaults->back().value_or(defaults->front().value_or(settings_.unclean_elections));
    if (stored_unclean_setting(response).value_or(by_default)) unclean_.insert(topics[i]);
  };
  work_.ask({.count = topics.size(), .request = path, .answer = read});
}

void Controller::write_states(const std::shared_ptr<const Rewrite>& change) {
  struct Wanted {
    PartitionRef ref;
    LeaderAndIsr state;
  };
  const auto wanted = std::make_shared<std::vector<Wanted>>();
  const auto again = std::make_shared<std::vector<PartitionRef>>();
  for (const PartitionRef ref : change->partitions) {
    const Partition* const partition = cluster_.find(ref);
    std::optional<LeaderAndIsr> next;
    if (partition != nullptr && partition->state) next = change->decide(ref, *partition);
    if (next) {
      SQUALL_ASSERT(next->partition_epoch == partition->state->partition_epoch,
                    "a write is conditional on the version that was read");
      SQUALL_ASSERT(next->leader == partition->state->leader || next->leader_epoch != partition->state->leader_epoch,
                    "a new leader has a new epoch");
      SQUALL_ASSERT(next->leader == partition->state->leader || next->leader == no_node ||
                        has(partition->state->in_sync, next->leader) || next->recovery == LeaderRecovery::recovering,
                    "a leader from outside the ISR is marked as recovering");
      next->controller_epoch = term_->epoch;
      wanted->push_back({ref, without_dead_brokers(cluster_, std::move(*next))});
    } else if (change->left) {
      change->left(ref);
    }
  }
  const auto set = [this, wanted](std::size_t i) -> MultiOperation {
    const auto& [ref, state] = (*wanted)[i];
    return SetDataRequest{.path = state_path_of(ref),
                          .data = encode_state(state, cluster_.newest_isr_epoch(state)),
                          .version = state.partition_epoch};
  };
  const auto written = [this, change, wanted, again](std::size_t i, ErrorCode error, const MultiResult& result) {
    auto& [ref, state] = (*wanted)[i];
    if (error == ErrorCode::bad_version) {
      reached<"znode controller: a state has changed between reading and writing">();
      return again->push_back(ref);
    }
    Partition* const partition = cluster_.find(ref);
    const auto* const set_data = std::get_if<StatResponse>(&result);
    if (set_data == nullptr || partition == nullptr) {
      if (change->left) change->left(ref);
      return;
    }
    state.partition_epoch = set_data->stat.version;
    partition->state = std::move(state);
    batch_.tell(ref, without(partition->assignment.replicas, change->untold), false);
    if (change->written) change->written(ref);
  };
  write(wanted->size(), set, written);
  work_.then([this, change, again] {
    Rewrite rest = *change;
    rest.partitions = std::move(*again);
    rewrite(std::move(rest));
  });
}

void Controller::hold_elections(std::vector<PartitionRef> partitions, Election election,
                                std::function<void(PartitionRef)> written, std::function<void(PartitionRef)> left) {
  const bool keeps_leader = election == Election::offline || election == Election::unclean;
  const auto decide = [this, election, keeps_leader](PartitionRef ref,
                                                     const Partition& partition) -> std::optional<LeaderAndIsr> {
    if (keeps_leader && cluster_.has_online_leader(ref, partition)) {
      batch_.tell(ref, partition.assignment.replicas, false);  // it may be news all the same
      return std::nullopt;
    }
    if (election == Election::unclean) {
      if (auto next = elect_resigned(cluster_, ref, *partition.state)) return next;
    }
    const bool unclean = election == Election::offline && unclean_.contains(ref.topic);
    return elect(cluster_, ref, partition.assignment, *partition.state, unclean ? Election::unclean : election);
  };
  rewrite({.partitions = std::move(partitions),
           .decide = decide,
           .written = std::move(written),
           .left = std::move(left),
           .reads_configs = election == Election::offline});
  work_.then([this] { flush(); });
}

void Controller::elect_missing() {
  create_states(cluster_.partitions_where([](PartitionRef, const Partition& partition) { return !partition.state; }));
  hold_elections(cluster_.partitions_where([this](PartitionRef ref, const Partition& partition) {
    return partition.state && !cluster_.has_online_leader(ref, partition);
  }),
                 Election::offline);
}

void Controller::leave_isrs(NodeId broker, std::vector<PartitionRef> partitions) {
  const auto decide = [this, broker](PartitionRef ref, const Partition& partition) {
    std::optional<LeaderAndIsr> next = shrink(*partition.state, broker);
    // A resigned replica takes its election as RECOVERING for the acceptance of its loss, so none may inherit that state.
    const auto live = cluster_.brokers.find(broker);
    if (next && live != cluster_.brokers.end() && live->second.resigned.contains(ref))
      next->recovery = LeaderRecovery::recovered;
    return next;
  };
  rewrite({.partitions = std::move(partitions),
           .decide = decide,
           .written = {},
           .left = [this](PartitionRef ref) { batch_.publish(ref); },  // that the replica is offline is news
           .untold = broker});
  work_.then([this] { flush(); });
}

std::vector<PartitionRef> Controller::replicas_on(NodeId broker) const {
  return cluster_.partitions_where(
      [broker](PartitionRef, const Partition& partition) { return has(partition.assignment.replicas, broker); });
}

}  // namespace squall::zookeeper

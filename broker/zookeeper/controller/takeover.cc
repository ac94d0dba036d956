// What a new controller reads, and the first it does. The cost of a failover is here: one read a topic, one a partition, then
// reads and writes for the partitions that have lost a replica, and the whole state to every broker.
#include <algorithm>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/moves.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/reached.h"

namespace squall::zookeeper {
namespace {

constexpr Duration first_balance = std::chrono::seconds{5};

}  // namespace

void Controller::take_over() {
  // What leaders have noted of their ISRs stands in the states, which are read after it. Which directories have failed, brokers
  // say when they are told their roles.
  for (const std::string_view notes : {isr_changes_path, log_dir_events_path}) {
    list(notes, [this, notes](std::vector<std::string> names) { remove_children(notes, std::move(names)); });
  }
  const auto brokers = read_brokers();
  work_.then([this, brokers] { cluster_.brokers = std::move(*brokers); });
  list(topics_path, [this](std::vector<std::string> names) { read_topics(std::move(names)); });
  work_.then([this] { read_states(cluster_.partitions_where([](PartitionRef, const Partition&) { return true; })); });
  list(delete_topics_path, [this](const std::vector<std::string>& names) { begin_deletions(names); });
  work_.then([this] { begin_work(); });
}

std::shared_ptr<Controller::FoundBrokers> Controller::read_brokers() {
  auto found = std::make_shared<FoundBrokers>();
  list(broker_ids_path, [this, found](const std::vector<std::string>& names) {
    Nodes ids;
    for (const std::string& name : names) {
      if (const auto id = parse_number(name)) ids.emplace_back(*id);
    }
    const auto path = [ids](std::size_t i) -> ZnodeRequest {
      return GetDataRequest{.path = broker_path(ids[i]), .watch = true};
    };
    const auto read = [found, ids](std::size_t i, ErrorCode, ZnodeResponse& response) {
      const auto* const znode = std::get_if<GetDataResponse>(&response);
      if (znode == nullptr) return reached<"znode controller: a broker goes while the list of brokers is read">();
      auto registration = decode_broker(znode->data.value_or(ByteBuffer{}));
      if (!registration) return;
      found->emplace(ids[i],
                     LiveBroker{.epoch = znode->stat.created_zxid, .registration = std::move(*registration), .offline = {}});
    };
    work_.ask({.count = ids.size(), .request = path, .answer = read});
  });
  return found;
}

void Controller::read_topics(std::vector<std::string> names) {
  const auto topics = std::make_shared<const std::vector<std::string>>(std::move(names));
  const auto path = [topics](std::size_t i) -> ZnodeRequest {
    return GetDataRequest{.path = topic_path((*topics)[i]), .watch = true};
  };
  const auto read = [this, topics](std::size_t i, ErrorCode, ZnodeResponse& response) {
    const auto* const znode = std::get_if<GetDataResponse>(&response);
    if (znode == nullptr) return;
    auto topic = decode_topic(znode->data.value_or(ByteBuffer{}));
    if (!topic) return;
    const Topic& known = cluster_.add((*topics)[i], std::move(*topic));
    for (std::size_t p = 0; p < known.partitions.size(); ++p) {
      const PartitionRef ref{known.number, PartitionIndex{static_cast<std::int32_t>(p)}};
      if (is_moving(known.partitions[p].assignment)) moving_.insert(ref);
    }
  };
  work_.ask({.count = topics->size(), .request = path, .answer = read});
}

void Controller::read_states(std::vector<PartitionRef> partitions) {
  const auto refs = std::make_shared<const std::vector<PartitionRef>>(std::move(partitions));
  const auto path = [this, refs](std::size_t i) -> ZnodeRequest { return GetDataRequest{.path = state_path_of((*refs)[i])}; };
  const auto read = [this, refs](std::size_t i, ErrorCode, ZnodeResponse& response) {
    const auto* const znode = std::get_if<GetDataResponse>(&response);
    if (znode == nullptr) return;
    auto [state, registrations_seen] =
        decode_stored_state(znode->data.value_or(ByteBuffer{}), znode->stat.version, znode->stat.modified_zxid);
    if (!state) return;
    if (state->controller_epoch > term_->epoch) return resign();
    Partition* const partition = cluster_.find((*refs)[i]);
    if (partition == nullptr) return;
    partition->written = registrations_seen;
    if (partition->state == state) return;
    // It may be what we wrote ourselves, and nobody was told because the answer was lost.
    if (partition->state) {
      reached<"znode controller: a state is not what it was known to be">();
      batch_.tell((*refs)[i], partition->assignment.replicas, false);
    }
    partition->state = std::move(state);
  };
  work_.ask({.count = refs->size(), .request = path, .answer = read});
}

std::string Controller::state_path_of(PartitionRef ref) const {
  const Topic* const topic = cluster_.find(ref.topic);
  return state_path(topic == nullptr ? std::string_view{} : topic->name, ref.partition);
}

void Controller::begin_work() {
  reach(Phase::loaded);
  // Brokers must know where the others are before they hear whom to follow.
  batch_.publish_brokers();
  flush();
  std::set<NodeId> missing;
  std::map<PartitionRef, Nodes> returned;
  const auto look = [&](PartitionRef ref, const Partition& partition) {
    for (const NodeId replica : partition.assignment.replicas) {
      if (!cluster_.is_live(replica)) missing.insert(replica);
    }
    if (Nodes nodes = cluster_.returned_since_written(partition); !nodes.empty()) returned.emplace(ref, std::move(nodes));
    return false;
  };
  static_cast<void>(cluster_.partitions_where(look));
  // Who came back first: it may lack what it had not flushed. It must not be who is left when the dead leave the ISRs, nor lead
  // for a moment in its old epoch, whose start it would take for where its log ends now.
  work_.then([this, returned = std::move(returned)] { replace_returned(returned); });
  work_.then([this] { tell_everything(); });
  for (const NodeId broker : missing) {
    work_.then([this, broker] { leave_isrs(broker, replicas_on(broker)); });
  }
  work_.then([this] { elect_missing(); });
  work_.then([this] {
    reach(Phase::decided);
    takeover_ends_ = next_control_;
    note_propagated();
    if (settings_.auto_rebalance) balance_at_ = now_ + first_balance;
  });
  work_.then([this] { resume_deletions(); });
}

void Controller::tell_everything() {
  const auto tell = [this](PartitionRef ref, const Partition& partition) {
    if (partition.state) batch_.tell(ref, partition.assignment.replicas, false);
    return false;
  };
  static_cast<void>(cluster_.partitions_where(tell));
  batch_.publish_everything();
  flush();
}

// While there was no controller, nobody noticed that they had gone.
void Controller::replace_returned(const std::map<PartitionRef, Nodes>& returned) {
  std::vector<PartitionRef> partitions;
  for (const auto& [ref, nodes] : returned) partitions.push_back(ref);
  rewrite({.partitions = std::move(partitions),
           .decide =
               [this, returned](PartitionRef ref, const Partition& partition) {
                 return replace(cluster_, ref, partition.assignment, *partition.state, returned.at(ref));
               },
           .written = {},
           .left = {}});
  work_.then([this] { flush(); });
}

void Controller::note_propagated() {
  if (!takeover_ends_ || (!awaited_.empty() && awaited_.begin()->first < *takeover_ends_)) return;
  takeover_ends_.reset();
  reach(Phase::propagated);
}

}  // namespace squall::zookeeper

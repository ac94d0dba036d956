// The queries of `Cluster` about the cluster's current metadata and availability.
#include <algorithm>
#include <utility>

#include "broker/config/config.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster.h"
#include "sim/engine/serve_check.h"
#include "sim/targets/node_inspector.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

ServeCheck serve_check_of(const Plan& plan) {
  std::vector<ServeCheck::Wanted> topics;
  for (const TopicPlan& topic : plan.topics) {
    const auto wanted =
        parse_quantity(plan.topic_value(topic.name, "min.insync.replicas", "min.insync.replicas").value_or("1"), Unit::count);
    const std::int64_t least = std::min<std::int64_t>(wanted.value_or(1), plan.replication_of(topic.name));
    topics.push_back({topic.name, static_cast<std::size_t>(std::max<std::int64_t>(least, 0))});
  }
  return ServeCheck{std::move(topics)};
}

bool has_placeholder_partition(const raft::MetadataImage& image) {
  for (const auto& [name, topic] : image.topics) {
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      if (topic->partitions[index].replicas.empty()) return true;
    }
  }
  return false;
}

// According to the newest image of a server that has a process. True if there is no image.
bool all_have_enough_in_sync(Cluster& cluster) {
  if (!cluster.serve_check) cluster.serve_check = std::make_shared<ServeCheck>(serve_check_of(cluster.plan));
  std::vector<NodeId> up;
  for (const ServerNode& server : cluster.servers) {
    if (cluster.is_up(server)) up.push_back(server.plan->id);
  }
  const auto newest = cluster.newest_image([&](const ServerNode& server) { return cluster.target.has_process(server.node); });
  return newest == nullptr || cluster.serve_check->all_served(*newest, std::move(up));
}

}  // namespace

std::shared_ptr<const raft::MetadataImage> at_no_offset(const raft::MetadataImage& image) {
  auto same = std::make_shared<raft::MetadataImage>(image);
  same->end_offset = no_offset;
  return same;
}

std::optional<std::int64_t> Cluster::broker_epoch(NodeId broker) const {
  const auto image = newest_image();
  const raft::BrokerImage* registration = image == nullptr ? nullptr : image->brokers.get(broker);
  return registration == nullptr || inspector == nullptr ? std::nullopt : std::optional{registration->epoch};
}

std::shared_ptr<const raft::MetadataImage> Cluster::newest_image() const {
  return newest_image([this](const ServerNode& server) { return is_up(server); });
}

std::shared_ptr<const raft::MetadataImage> Cluster::newest_image(const std::function<bool(const ServerNode&)>& counts) const {
  if (inspector == nullptr) return view().polled_image();
  // In ZooKeeper mode the offsets of images are not comparable, and the controller updates its own image first.
  const NodeId first = znodes_decide ? view().active_controller() : no_node;
  std::shared_ptr<const raft::MetadataImage> newest;
  for (const ServerNode& server : servers) {
    const ServerInspector* process = inspect(server);
    if (process == nullptr || !counts(server)) continue;
    if (process->uses_znodes() != znodes_decide) continue;  // it follows the other kind of controller
    auto image = process->image();
    if (image == nullptr) continue;
    if (server.plan->id == first) return image;
    if (newest == nullptr || image->end_offset > newest->end_offset) newest = std::move(image);
  }
  return newest;
}

bool Cluster::could_serve() {
  if (!controllers_suffice()) return false;
  std::vector<bool> up;
  for (const ServerNode& server : servers) up.push_back(is_up(server));
  const Offset end = view().metadata_end();
  if (!served || served->up != up || served->metadata_end != end) {
    served = Served{std::move(up), end, all_have_enough_in_sync(*this)};
  }
  return served->by_all;
}

std::optional<Offset> Cluster::metadata_written() const {
  const NodeId active = view().active_controller();
  const auto found = std::ranges::find(servers, active, [](const ServerNode& one) { return one.plan->id; });
  const ServerInspector* process = found == servers.end() ? nullptr : inspect(*found);
  return process == nullptr ? std::nullopt : process->written_end();
}

bool Cluster::brokers_told_alike() const {
  std::vector<std::shared_ptr<const raft::MetadataImage>> images;
  for (const ServerNode& server : servers) {
    if (server.absent) continue;
    const ServerInspector* process = inspect(server);
    if (process == nullptr || !target.has_process(server.node)) return false;
    images.push_back(process->image());
    if (images.back() == nullptr) return false;
  }
  // ZooKeeper mode acknowledges a new partition once it is stored, but announces it only once it has a leader. Until then, the
  // brokers may agree on metadata that lacks it, or has a placeholder for it.
  const auto announced = [&](const std::string& name) {
    const auto topic = images.front()->find(name);
    return topic == nullptr ? 0 : static_cast<std::int32_t>(topic->partitions.size());
  };
  if (lacks_partitions && lacks_partitions(announced)) return false;
  if (images == told.images) return told.alike;
  const auto first = at_no_offset(*images.front());
  const bool alike = !has_placeholder_partition(*first) && std::ranges::all_of(images, [&](const auto& image) {
    return image == images.front() || !raft::difference(*at_no_offset(*image), *first);
  });
  told = {std::move(images), alike};
  return alike;
}

bool Cluster::brokers_have_heard(Offset end) const {
  if (znodes_decide) return brokers_told_alike();
  return std::ranges::all_of(servers, [&](const ServerNode& one) {
    const ServerInspector* process = inspect(one);
    return !one.plan->is_broker || !one.serving || process == nullptr || process->metadata_end() >= end;
  });
}

bool Cluster::has_active_controller() const {
  const NodeId active = view().active_controller();
  return std::ranges::any_of(servers, [&](const ServerNode& one) { return one.plan->id == active && is_up(one); });
}

std::optional<VoterView> Cluster::as_voter(const ServerNode& server) const {
  if (const ServerInspector* process = inspect(server)) return process->self();
  const ServerPrograms* const programs = target.server_programs();
  if (programs == nullptr || !target.has_process(server.node)) return std::nullopt;
  const auto& given = server.config->given();
  const auto own = given.find("metadata.log.dir");
  const std::string& directory = own != given.end() ? own->second : server.config->log_dirs.front();
  const std::string text = programs->read_file(server.node, directory + "/meta.properties").value_or("");
  constexpr std::string_view key = "directory.id=";
  const std::size_t at = text.find(key);
  const std::string_view id = at == std::string::npos ? "" : std::string_view{text}.substr(at + key.size());
  return VoterView{server.plan->id, Uuid::parse(id.substr(0, id.find('\n'))).value_or(Uuid{})};
}

bool Cluster::is_voter(const ServerNode& server, const std::vector<VoterView>& voters) const {
  const std::optional<VoterView> self = as_voter(server);
  return self && std::ranges::find(voters, *self) != voters.end();
}

bool Cluster::controllers_suffice() const {
  const auto up = [this](const auto& server) { return is_up(server); };
  // A migrating quorum also writes to ZooKeeper.
  const auto needs_znodes = [](const ServerNode& one) { return !one.absent && one.mode != MetadataMode::quorum; };
  const bool no_ensemble = 2 * std::ranges::count_if(ensemble, up) <= plan.ensemble;
  if (std::ranges::any_of(servers, needs_znodes) && no_ensemble) return false;
  if (znodes_decide) return std::ranges::any_of(servers, up);
  const std::vector<VoterView> voters = plan.dynamic_voters ? view().voters() : std::vector<VoterView>{};
  const auto controllers = std::ranges::count_if(servers, [&](const ServerNode& one) {
    return one.plan->is_controller && is_up(one) && (!plan.dynamic_voters || is_voter(one, voters));
  });
  const std::int64_t all = plan.dynamic_voters ? static_cast<std::int64_t>(voters.size()) : plan.controller_count();
  return 2 * controllers > all;
}

bool Cluster::is_up(const EnsembleNode& server) const {
  return target.state(server.node) == ProcessState::running && (inspector == nullptr || inspect(server) != nullptr);
}

ZooKeeperView Cluster::status_of(const EnsembleNode& server) const {
  if (inspector == nullptr) return view().polled_zookeeper(server.node);
  const ZooKeeperInspector* process = inspect(server);
  if (process == nullptr) return {};
  const ZooKeeperStatus status = process->status();
  return {.serves = status.serves, .leads = status.role == ZooKeeperStatus::Role::leading, .epoch = status.epoch};
}

const EnsembleNode* Cluster::ensemble_leader() const {
  const EnsembleNode* leader = nullptr;
  std::int64_t newest_epoch = 0;
  for (const EnsembleNode& server : ensemble) {
    if (!is_up(server)) continue;
    const ZooKeeperView status = status_of(server);
    const bool leads = status.serves && status.leads;
    if (!leads || (leader != nullptr && status.epoch < newest_epoch)) continue;
    leader = &server;
    newest_epoch = status.epoch;
  }
  return leader;
}

}  // namespace squall::scenarios

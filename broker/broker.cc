#include "broker/broker.h"

#include <fmt/format.h>

#include <utility>

#include "broker/broker_node.h"
#include "broker/storage/dry_run_world.h"
#include "broker/storage/old_format_check.h"
#include "broker/storage/repair_metadata.h"
#include "core/base/reached.h"
#include "core/log/directory/log_dir.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/quorum_node.h"

namespace squall::broker {

std::expected<void, StartError> check_directories(runtime::World& world, const BrokerConfig& config) {
  const auto dry_run = [&](DryRunWorld::Faults faults) {
    const auto dry_world = std::make_shared<DryRunWorld>(world, faults);
    auto checked = BrokerNode::create(*dry_world, config, nullptr)->check_storage();
    dry_world->end_fibers();
    return checked;
  };
  // The real start logs storage faults. If there will be none, a second dry run logs them instead.
  if (dry_run(DryRunWorld::Faults::silent)) return {};
  return dry_run(DryRunWorld::Faults::logged);
}

std::expected<void, StartError> prepare_directories(runtime::World& world, const BrokerConfig& config) {
  auto checked = check_directories(world, config);
  if (!checked && (!checked.error().is_corrupt_metadata_log || !can_repair_metadata(config))) return checked;
  if (auto supported = check_message_formats(world, config); !supported) return supported;
  if (checked) return checked;
  const auto kept = repair_metadata(world, config);
  // The files of a dynamic quorum's voter are left as they are.
  if (!kept) return kept.error().code == ExitCode::bad_usage ? checked : std::unexpected(kept.error());
  reached<"metadata: a start sets a corrupt log aside">();
  const std::string remedy = fmt::format(
      "the files are moved to {}, and the node fetches the log from the quorum's leader; it does not vote until then; if the "
      "other "
      "voters elect no leader, restore a majority of them from backups; the error was: {}",
      *kept, checked.error().message);
  world.emit(runtime::EventName::log_damaged, {{"partition", raft::metadata_log_name},
                                               {"from", std::int64_t{0}},
                                               {"to", std::int64_t{0}},
                                               {"reason", "unreadable"},
                                               {"remedy", remedy}});
  return check_directories(world, config);
}

Broker::Broker(runtime::World& world, BrokerConfig config, NodeObserver* observer)
    : node_{BrokerNode::create(world, std::move(config), observer)} {}

Broker::~Broker() = default;

std::expected<void, StartError> Broker::start() { return node_->start(); }

void Broker::stop() {
  const auto node = node_;  // a kill may unwind the fiber that owns this object first
  node->stop();
}

std::optional<StartError> Broker::wait_until_failed() {
  const auto node = node_;
  return node->wait_until_failed();
}

std::optional<Broker::Standing> Broker::standing() const { return node_->control().standing(); }

LeaderEpoch Broker::metadata_epoch_before(Offset offset) const {
  const QuorumMember& member = node_->member();
  return member.is_open() ? member.quorum().core().log().epoch_before(offset) : no_epoch;
}

bool Broker::awaits_registration() const {
  return config().is_broker && !config().uses_znodes() && node_->control().broker_epoch() < 0;
}

std::string Broker::metadata_log_path() const { return raft::metadata_log_path(config().metadata_log_dir); }

std::vector<Broker::ReplicaStanding> Broker::replicas() const {
  std::vector<ReplicaStanding> all;
  if (!node_->partitions().is_loaded()) return all;
  for (const PartitionRef& partition : node_->partitions().table().all()) {
    if (!partition->online()) continue;
    const log::Log& log = partition->log();
    all.push_back({.topic = partition->name().topic,
                   .partition = partition->name().partition.value(),
                   .leads = partition->leads(),
                   .leader_epoch = partition->leader_epoch(),
                   .log_start = log.log_start_offset(),
                   .high_watermark = log.high_watermark(),
                   .log_end = log.log_end_offset(),
                   .path = log.idle() != nullptr ? log.dir().path() + "/" + log::directory_name(log.partition()) : log.path()});
  }
  return all;
}

const Partition* Broker::partition(std::string_view topic, std::int32_t index) const {
  return node_->partitions().is_loaded() ? node_->partitions().table().find(topic, index).get() : nullptr;
}

std::shared_ptr<const raft::MetadataImage> Broker::image() const {
  return node_->control().has_image() ? node_->control().image() : nullptr;
}

std::shared_ptr<const raft::VoterSet> Broker::voters() const {
  const QuorumMember& member = node_->member();
  return member.is_open() ? member.quorum().core().voter_history().sets.last().value : nullptr;
}

Uuid Broker::metadata_directory() const {
  const QuorumMember& member = node_->member();
  return member.is_open() ? member.quorum().core().config().local.directory : Uuid{};
}

std::vector<Broker::OpenTransaction> Broker::open_transactions() const {
  std::vector<OpenTransaction> open;
  node_->transactions().for_each([&](const std::string& id, const TransactionMetadata& one) {
    if (one.is_open())
      open.push_back({id, to_string(one.state), one.producer.id, one.producer.epoch, one.start_ms, one.timeout_ms});
  });
  return open;
}

void Broker::observe_groups(GroupObserver* observer) { node_->observe_groups(observer); }

const std::vector<runtime::Endpoint>& Broker::endpoints() const { return node_->endpoints(); }
bool Broker::is_loading_logs() const { return node_->is_loading_logs(); }
const BrokerConfig& Broker::config() const { return node_->config(); }
void Broker::intercept_requests(const Interceptor& interceptor) { node_->broker_apis().intercept(interceptor); }

const ApiTable& Broker::apis(ListenerKind kind) const { return node_->apis(kind); }

}  // namespace squall::broker

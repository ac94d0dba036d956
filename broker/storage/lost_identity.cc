#include "broker/storage/lost_identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "broker/storage/format.h"
#include "core/log/directory/meta_properties.h"
#include "core/log/files.h"
#include "core/log/segment/batch_scanner.h"
#include "core/protocol/framing.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/control_records.h"
#include "raft/shell/last_vote.h"
#include "raft/shell/snapshot_file.h"

namespace squall::broker {
namespace {

// Replays the newest snapshot and the later batches, up to the first flaw. MetadataLog needs a formatted directory.
class MetadataFileReader {
 public:
  MetadataFileReader(runtime::World& world, const std::string& dir) : world_{world} {
    const auto entries = world.list(dir).value_or(std::vector<runtime::DirectoryEntry>{});
    std::optional<raft::OffsetAndEpoch> newest;
    for (const auto& entry : entries) newest = std::max(newest, raft::parse_snapshot_file_name(entry.name));
    if (newest) read_snapshot(fmt::format("{}/{}", dir, raft::snapshot_file_name(*newest)), *newest);
    for (const auto& entry : entries) {
      if (entry.name.ends_with(log::log_suffix)) read_segment(fmt::format("{}/{}", dir, entry.name));
      has_voted_ = has_voted_ || entry.name == raft::last_vote_name;
    }
  }

  std::shared_ptr<const raft::MetadataImage> finish() { return builder_.finish(next_); }

  // The replacement of a lost disk replicates the voter set too. It has never voted, and must not become the old voter.
  [[nodiscard]] Uuid voter_directory(NodeId node) const {
    const raft::Voter* const voter = voters_.find(node);
    return voter != nullptr && (has_voted_ || voters_.size() == 1) ? voter->key.directory : Uuid{};
  }

 private:
  void read_snapshot(const std::string& path, raft::OffsetAndEpoch id) {
    const auto replay = [&](const protocol::MetadataRecord& record) { (void)builder_.replay(record, id.offset); };
    const auto head = raft::read_snapshot_file(world_, path, id.epoch, replay);
    if (!head) {
      builder_ = raft::ImageBuilder{raft::MetadataImage{}};
      return;
    }
    voters_ = head->voters.value_or(raft::VoterSet{});
    next_ = id.offset;
  }

  void read_segment(const std::string& path) {
    const auto file = world_.open(path, runtime::OpenMode::read);
    if (!file) return;
    log::BatchScanner scanner{**file, 0, (*file)->size().value_or(0)};
    ByteBuffer bytes;
    for (log::BatchInfo info; scanner.next(info).value_or(false);) {
      if (info.base_offset != next_) continue;
      bytes.resize(info.bytes);
      if (!runtime::pread_full(**file, bytes, info.position) || !replay_batch(protocol::RecordBatchView{bytes})) return;
      next_ = info.next_offset();
    }
  }

  bool replay_batch(const protocol::RecordBatchView& batch) {
    std::vector<raft::VoterChange> changes;
    if (!batch.validate() || batch.codec() != protocol::Codec::none || !raft::read_voter_changes(batch, changes)) return false;
    for (const raft::VoterChange& change : changes) {
      if (const auto* voters = std::get_if<raft::VoterSetPtr>(&change.value)) voters_ = **voters;
    }
    protocol::RecordReader reader{batch, batch.payload()};
    for (protocol::RecordView record; !batch.is_control() && reader.next(record);) {
      const auto decoded = protocol::decode_metadata_record(record.value.value_or(ByteView{}));
      if (!decoded || !builder_.replay(*decoded, record.offset)) return false;
    }
    return true;
  }

  runtime::World& world_;
  raft::ImageBuilder builder_{raft::MetadataImage{}};
  raft::VoterSet voters_;
  Offset next_{0};
  bool has_voted_ = false;
};

// The registered directory to which most of `partitions` are assigned. The assignment of a moved replica can lag.
Uuid most_assigned_directory(const raft::MetadataImage& image, NodeId node, std::span<const log::TopicPartition> partitions) {
  const raft::BrokerImage* const broker = image.brokers.get(node);
  if (broker == nullptr) return {};
  std::map<Uuid, int> counts;
  for (const log::TopicPartition& name : partitions) {
    const auto topic = image.find(name.topic);
    const auto* const state = topic == nullptr ? nullptr : image.find(raft::PartitionKey{topic->id, name.partition.value()});
    const auto id = state == nullptr ? std::nullopt : state->directory_of(node);
    if (id && std::ranges::count(broker->log_dirs, *id) > 0) ++counts[*id];
  }
  const auto most = std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; });
  return most == counts.end() ? Uuid{} : most->first;
}

// A reassignment can leave a few logs behind. The logs are foreign if another broker has a replica of them all, and `node` has
// none of at least a quarter.
std::expected<void, std::string> check_assignment(const raft::MetadataImage& image, NodeId node, const std::string& dir,
                                                  std::span<const log::TopicPartition> partitions) {
  std::map<NodeId, std::size_t> counts;
  std::size_t known = 0;
  std::vector<std::string> foreign;
  for (const log::TopicPartition& name : partitions) {
    const auto topic = image.find(name.topic);
    const auto* const state = topic == nullptr ? nullptr : topic->partition(name.partition.value());
    if (state == nullptr) continue;
    ++known;
    for (const NodeId replica : state->replicas) ++counts[replica];
    if (!state->replicas.contains(node)) foreign.push_back(log::directory_name(name));
  }
  const auto owner = std::ranges::find(counts, known, [](const auto& entry) { return entry.second; });
  if (owner == counts.end() || foreign.size() * 4 < known) return {};
  return std::unexpected(
      fmt::format("{}: its logs fit the assignment of node {}, and node {} has no replica of {} of them, such as {}; correct "
                  "node.id or log.dirs, or, if a reassignment has left those logs behind, move them out of the directory",
                  dir, owner->first, node, foreign.size(), foreign.front()));
}

}  // namespace

std::vector<log::TopicPartition> stored_partitions(runtime::World& world, const std::string& dir) {
  std::vector<log::TopicPartition> partitions;
  for (const auto& entry : world.list(dir).value_or(std::vector<runtime::DirectoryEntry>{})) {
    auto name = log::parse_directory_name(entry.name);
    if (entry.is_directory && name && name->topic != raft::metadata_topic_name) partitions.push_back(*std::move(name));
  }
  return partitions;
}

std::expected<std::map<std::string, Uuid>, std::string> recorded_directory_ids(runtime::World& world,
                                                                               const BrokerConfig& config,
                                                                               std::span<const std::string> dirs,
                                                                               std::set<Uuid> taken) {
  MetadataFileReader reader{world, raft::metadata_log_path(config.metadata_log_dir)};
  const auto image = reader.finish();
  std::map<std::string, Uuid> ids;
  for (const std::string& dir : dirs) {
    const std::vector<log::TopicPartition> partitions = stored_partitions(world, dir);
    if (const auto own = check_assignment(*image, config.node_id, dir, partitions); !own) return std::unexpected(own.error());
    Uuid id = most_assigned_directory(*image, config.node_id, partitions);
    if (id.is_zero() && dir == config.metadata_log_dir) id = reader.voter_directory(config.node_id);
    if (!id.is_zero() && taken.insert(id).second) ids[dir] = id;
  }
  return ids;
}

std::expected<void, std::string> check_logs_have_owner(runtime::World& world, const BrokerConfig& config) {
  std::vector<std::string> dirs = config.is_broker ? config.log_dirs : std::vector<std::string>{};
  dirs.push_back(config.metadata_log_dir);
  for (const std::string& dir : dirs) {
    // The format reports an unreadable file.
    const auto properties = log::read_file(world, fmt::format("{}/{}", dir, log::meta_properties_name));
    if (!properties || properties->has_value()) return {};
  }
  for (const std::string& dir : dirs) {
    if (!stored_partitions(world, dir).empty() || (dir == config.metadata_log_dir && has_used_metadata_log(world, config))) {
      return std::unexpected(
          fmt::format("{}: {}; first check that they belong to node {}", dir, log::lost_meta_properties_text, config.node_id));
    }
  }
  return {};
}

}  // namespace squall::broker

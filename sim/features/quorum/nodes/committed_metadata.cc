#include "sim/features/quorum/nodes/committed_metadata.h"

#include <xxhash.h>

#include <algorithm>

#include "core/base/config_text.h"
#include "core/protocol/framing.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/record_version.h"
#include "raft/metadata/unclean_recovery.h"
#include "raft/quorum/control_records.h"
#include "raft/shell/record_batches.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t committed_images_kept = 256;

// Nothing if the batch is corrupt. A control batch has no metadata records.
std::optional<raft::Records> metadata_records_in(const protocol::RecordBatchView& batch) {
  raft::Records records;
  if (batch.is_control()) return records;
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto reader = protocol::RecordReader::open(batch, compressor, scratch, raft::decompressed_bytes_max);
  if (!reader) return std::nullopt;
  for (protocol::RecordView record; reader->next(record);) {
    auto decoded = protocol::decode_metadata_record(record.value.value_or(ByteView{}));
    if (!decoded) return std::nullopt;
    records.push_back(std::move(*decoded));
  }
  if (reader->failed()) return std::nullopt;
  return records;
}

bool matches_voter(const raft::VoterSet& set, const raft::Voter& voter) {
  const raft::Voter* other = set.find(voter.key.id);
  return other != nullptr && (other->key == voter.key || !other->key.has_directory() || !voter.key.has_directory());
}

std::size_t voters_missing_from(const raft::VoterSet& set, const raft::VoterSet& all) {
  return static_cast<std::size_t>(
      std::ranges::count_if(all.voters(), [&](const raft::Voter& voter) { return !matches_voter(set, voter); }));
}

// Where the log has no directories, a snapshot of Apache Kafka has a zero for each replica, which means the same.
void drop_unknown_directories(raft::Records& snapshot, const raft::MetadataImage& committed) {
  for (auto& record : snapshot) {
    auto* const partition = std::get_if<protocol::PartitionRecord>(&record);
    const auto* const known = partition == nullptr ? nullptr : committed.find({partition->topic_id, partition->partition_id});
    if (known != nullptr && known->directories.empty() &&
        std::ranges::all_of(partition->directories, [](Uuid directory) { return directory == Uuid{}; }))
      partition->directories.clear();
  }
}

}  // namespace

raft::VoterSetPtr voters_in(ByteView batch) {
  std::vector<raft::VoterChange> changes;
  if (batch.empty() || !raft::read_voter_changes(protocol::RecordBatchView{batch}, changes)) return nullptr;
  raft::VoterSetPtr last;
  for (const raft::VoterChange& change : changes) {
    if (const auto* voters = std::get_if<raft::VoterSetPtr>(&change.value)) last = *voters;
  }
  return last;
}

bool same_voters(const raft::VoterSet& left, const raft::VoterSet& right) {
  return left.size() == right.size() && voters_missing_from(left, right) == 0;
}

CommittedMetadata::CommittedMetadata(CheckList& checks, UncleanElections& unclean, PartitionListener listener)
    : checks_{checks},
      unclean_{unclean},
      listener_{std::move(listener)},
      images_{std::make_shared<const raft::MetadataImage>()} {}

raft::VoterSetPtr CommittedMetadata::voters_at(Offset end) const {
  for (auto change = voters_.rbegin(); change != voters_.rend(); ++change) {
    if (change->first < end) return change->second;
  }
  return nullptr;
}

// ---- commits ----

bool CommittedMetadata::commit(ByteView bytes) {
  const auto records = bytes.empty() ? std::nullopt : metadata_records_in(protocol::RecordBatchView{bytes});
  if (!metadata_state_.expect(records.has_value(), "unreadable", {}, "the committed metadata at offset {} cannot be read",
                              log_.end)) {
    return false;
  }
  const protocol::RecordBatchView batch{bytes};
  if (batch.is_control()) note_voters(batch.base_offset(), voters_in(bytes));
  return commit({batch.base_offset(), batch.next_offset(), batch.partition_leader_epoch(), batch.crc()}, *records);
}

bool CommittedMetadata::commit(const BatchHeader& header, std::span<const protocol::MetadataRecord> records) {
  const std::shared_ptr<const raft::MetadataImage> before = images_.back();
  raft::ImageBuilder builder{*before};
  Offset offset = header.base;
  bool aborts = false;
  for (const protocol::MetadataRecord& record : records) {
    if (!metadata_state_.expect(builder.replay(record, offset), "conflict", {},
                                "the committed metadata record at offset {} conflicts with earlier records", offset)) {
      return false;
    }
    aborts = aborts || std::holds_alternative<protocol::AbortTransactionRecord>(record);
    has_unregistered_broker_ = has_unregistered_broker_ || std::holds_alternative<protocol::UnregisterBrokerRecord>(record);
    if (const auto* removal = std::get_if<protocol::RemoveTopicRecord>(&record)) {
      if (const auto topic = before->find(removal->topic_id)) on_topic_deleted(topic->name);
    }
    ++offset;
  }
  const std::vector<raft::PartitionKey> touched = builder.touched_partitions();
  log_.append(header);
  images_.push_back(builder.finish(header.end));
  if (images_.size() > committed_images_kept) images_.pop_front();
  const raft::MetadataImage& after = image();
  note_configuration(records);
  always_had_elr_ = always_had_elr_ && (after.topics.size() == 0 || raft::elr_enabled(after));
  if (aborts) return true;
  // A larger decision continues in the next batch.
  check_brokers(*before, after, records.size() < raft::records_per_operation_max);
  for (const raft::PartitionKey key : touched) check_partition(key, *before, after);
  return true;
}

void CommittedMetadata::note_voters(Offset base, raft::VoterSetPtr voters) {
  if (voters == nullptr) return;
  if (!voters_.empty()) {
    const raft::VoterSet& before = *voters_.back().second;
    quorum_leader_.expect(voters_missing_from(before, *voters) + voters_missing_from(*voters, before) <= 1, "voter_step", {},
                          "the voters changed from {} to {} in one step", before.to_string(), voters->to_string());
  }
  voters_.emplace_back(base, std::move(voters));
}

void CommittedMetadata::note_configuration(std::span<const protocol::MetadataRecord> records) {
  for (const protocol::MetadataRecord& record : records) {
    const auto* config = std::get_if<protocol::ConfigRecord>(&record);
    if (config == nullptr || config->name != unclean_election_key) continue;
    if (!config_text::parse_boolean(config->value.value_or("")).value_or(false)) continue;
    if (config->resource_type == static_cast<std::int8_t>(raft::ConfigResource::topic)) {
      unclean_.topics.insert(config->resource_name);
    } else {
      unclean_.by_default = true;
    }
  }
}

void CommittedMetadata::check_brokers(const raft::MetadataImage& before, const raft::MetadataImage& after,
                                      bool is_whole_decision) {
  if (before.brokers.is_same_version(after.brokers)) return;
  for (const auto& [id, broker] : after.brokers) {
    const raft::BrokerImage* was = before.brokers.get(id);
    if (was != nullptr && was->incarnation == broker.incarnation) continue;
    ids_.expect(broker.epoch > broker_epoch_max_, "broker_epoch", {.server = id},
                "broker {} registered with epoch {}, but epoch {} was used before", id, broker.epoch, broker_epoch_max_);
    partition_changes_.expect(broker.fenced, "registered_unfenced", {.server = id},
                              "a new incarnation of broker {} registered as unfenced", id);
    broker_epoch_max_ = std::max(broker_epoch_max_, broker.epoch);
  }
  if (!is_whole_decision || after.before_transaction != nullptr) return;
  for (const auto& [id, broker] : before.brokers) {
    const raft::BrokerImage* is = after.brokers.get(id);
    const bool left = is == nullptr || is->epoch != broker.epoch || (is->fenced && !broker.fenced) ||
                      (is->in_controlled_shutdown && !broker.in_controlled_shutdown);
    if (left) {
      check_broker_left(partition_changes_, id, after);
    } else if (broker.fenced && !is->fenced) {
      check_broker_unfenced(partition_changes_, id, after);
    } else if (!is->fenced && is->log_dirs.size() < broker.log_dirs.size()) {
      check_directory_failed(partition_changes_, broker, after);
    }
  }
}

void CommittedMetadata::check_partition(raft::PartitionKey key, const raft::MetadataImage& before,
                                        const raft::MetadataImage& after) {
  const raft::PartitionImage* was = before.find(key);
  const raft::PartitionImage* is = after.find(key);
  if (is == nullptr || (was != nullptr && *was == *is)) return;
  const std::string& topic = after.find(key.topic)->name;
  // Lowering min.insync.replicas clears the ELR without a new partition epoch.
  const bool only_clears_elr = was != nullptr && was->partition_epoch == is->partition_epoch && was->leader == is->leader &&
                               was->in_sync_replicas == is->in_sync_replicas && is->eligible_leader_replicas().empty();
  if (was == nullptr || only_clears_elr) return listener_(key, topic, *is, false);
  const PartitionTransition change{topic, key.partition, *was, *is};
  // The last known leader may lead once every ELR member has restarted uncleanly, the last of them possibly in this batch.
  const auto has_restarted = [&](NodeId node) {
    const raft::BrokerImage* earlier = before.brokers.get(node);
    const raft::BrokerImage* later = after.brokers.get(node);
    return earlier == nullptr || later == nullptr || earlier->epoch != later->epoch;
  };
  const bool is_last_known_leader = was->in_sync_replicas.empty() && was->last_known_leaders().contains(is->leader) &&
                                    std::ranges::all_of(was->eligible_leader_replicas(), has_restarted);
  const auto is_set = [&](const raft::MetadataImage& image) {
    return image.config_of(raft::ConfigResource::topic, topic).contains(unclean_election_key);
  };
  const bool unclean = change.is_unclean_election();
  const bool is_compared = raft::awaits_log_comparison(before, *was);
  const bool enabled = (unclean || is_compared || is->leader == no_node) &&
                       (unclean_.topics.contains(topic) || (unclean_.by_default && !(is_set(before) && is_set(after))));
  check_transition(partition_changes_, change, enabled || is_last_known_leader || is_compared);
  comparisons_.committed(key, change, before, after, log_.whole().epoch, enabled);
  check_kraft_transition(partition_changes_, change, before, after, enabled);
  listener_(key, topic, *is, unclean);
}

// ---- the state of nodes ----

void CommittedMetadata::compare(std::string_view node, std::string_view what, raft::MetadataImage image, Offset end) const {
  if (end < images_.front()->end_offset) return;
  const auto reference = std::ranges::lower_bound(images_, end, {}, [](const auto& one) { return one->end_offset; });
  const bool is_committed = reference != images_.end() && (*reference)->end_offset == end;
  if (!metadata_state_.expect(is_committed, "image_end", {.node = node},
                              "{} of {} ends at {}, which is not the end of a committed batch", what, node, end)) {
    return;
  }
  image.end_offset = end;
  const auto difference = raft::difference(image, **reference);
  metadata_state_.expect(!difference, "image", {.node = node},
                         "{} of {} at offset {} differs from a replay of the committed log in: {}", what, node, end,
                         difference.value_or(""));
}

void CommittedMetadata::compare_snapshot(std::string_view node, LogPrefix id, ByteView bytes) const {
  if (!metadata_state_.expect(log_.has(id), "snapshot_uncommitted", {.node = node},
                              "{} wrote a snapshot up to {} in epoch {}, which is not committed", node, id.offset, id.epoch)) {
    return;
  }
  // Most nodes write the same snapshots, and a replay of two million partitions takes seconds.
  const std::uint64_t digest = XXH3_64bits(bytes.data(), bytes.size());
  if (!compared_snapshots_.emplace(id.offset, digest).second) return;
  const auto reference = std::ranges::lower_bound(images_, id.offset, {}, [](const auto& one) { return one->end_offset; });
  raft::ImageBuilder builder{raft::MetadataImage{}};
  raft::VoterSetPtr voters;
  bool readable = true;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView batch; readable && cursor.next(batch);) {
    if (voters == nullptr && batch.is_control()) voters = voters_in(batch.bytes());
    auto records = metadata_records_in(batch);
    if (records && reference != images_.end()) drop_unknown_directories(*records, **reference);
    readable = records && std::ranges::all_of(*records, [&](const auto& record) { return builder.replay(record, id.offset); });
  }
  if (!metadata_state_.expect(readable, "snapshot_unreadable", {.node = node},
                              "{} wrote a snapshot at offset {} that cannot be replayed", node, id.offset))
    return;
  compare(node, "the snapshot", *builder.finish(id.offset), id.offset);
  const raft::VoterSetPtr expected = voters_at(id.offset);
  metadata_state_.expect(expected == nullptr || (voters != nullptr && same_voters(*voters, *expected)), "snapshot_voters",
                         {.node = node}, "{} wrote a snapshot at offset {} with other voters than the committed log has there",
                         node, id.offset);
}

}  // namespace squall::scenarios

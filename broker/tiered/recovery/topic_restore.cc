#include "broker/tiered/recovery/topic_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

#include "broker/tiered/upload/remote_policy.h"
#include "core/base/crc32c.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/log/segment/batch_info.h"
#include "core/protocol/record_batch.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/world.h"

namespace squall::broker {
namespace {

// Reverses the escaping of a cluster id in keys.
std::string cluster_id_of_key(std::string_view text) {
  std::string id;
  while (!text.empty()) {
    auto byte = static_cast<unsigned char>(text.front());
    const bool is_escaped = byte == '=' && text.size() >= 3;
    if (is_escaped) (void)std::from_chars(text.data() + 1, text.data() + 3, byte, 16);
    id += static_cast<char>(byte);
    text.remove_prefix(is_escaped ? 3 : 1);
  }
  return id;
}

// Collects batches in memory, and writes them as consecutive segments.
class RestoredSegmentWriter {
 public:
  RestoredSegmentWriter(const StoredPartition& target, Offset start) : target_{target}, log_start_{start}, start_{start} {}

  StoreResult<void> add(const protocol::RecordBatchView& batch) {
    constexpr std::size_t segment_bytes = std::size_t{64} << 20U;
    constexpr std::uint32_t block_bytes = 128U << 10U;
    if (auto written = data_.size() >= segment_bytes ? write_segment() : StoreResult<void>{}; !written) return written;
    start_ = std::min(start_, batch.base_offset());  // the log may start inside its first batch
    const std::size_t position = data_.size();
    data_.insert(data_.end(), batch.bytes().begin(), batch.bytes().end());
    const MutableBytes copy = MutableBytes{data_}.subspan(position);
    protocol::set_partition_leader_epoch(copy, LeaderEpoch{0});
    if (index_.blocks.empty() || index_.blocks.back().bytes >= block_bytes) {
      index_.blocks.push_back({.base_offset = batch.base_offset(), .position = static_cast<std::uint32_t>(position)});
    }
    SegmentBlock& block = index_.blocks.back();
    block.bytes += static_cast<std::uint32_t>(copy.size());
    block.crc = crc32c(copy, block.crc);
    block.max_timestamp_ms = std::max(block.max_timestamp_ms, batch.max_timestamp_ms());
    end_ = batch.next_offset();
    if (batch.is_transactional()) track_transaction(batch);
    return {};
  }

  StoreResult<RestoredRange> finish(Offset end, std::int64_t now_ms) {
    if (data_.empty())
      return std::unexpected(StoreError{.kind = StoreErrorKind::not_found, .message = "the offsets have no records"});
    const std::size_t aborted = open_.size();
    protocol::RecordBatchBuilder builder;
    for (; !open_.empty(); end = end_) {
      const auto [id, transaction] = *open_.begin();
      builder.start({.transactional = true, .control = true, .producer_id = id, .producer_epoch = transaction.epoch});
      builder.append_end_transaction_marker(now_ms, false, 0);
      const MutableBytes marker = builder.finish();
      protocol::set_base_offset(marker, end);
      if (auto added = add(protocol::RecordBatchView{marker}); !added) return std::unexpected(added.error());
    }
    end_ = end;
    if (auto written = write_segment(); !written) return std::unexpected(written.error());
    return RestoredRange{.end = end, .aborted_transactions = aborted};
  }

 private:
  struct OpenTransaction {
    Offset first;
    ProducerEpoch epoch;
  };

  [[nodiscard]] Offset stable_end() const {
    Offset stable = end_;
    for (const auto& [id, transaction] : open_) stable = std::min(stable, transaction.first);
    return stable;
  }

  void track_transaction(const protocol::RecordBatchView& batch) {
    if (!batch.is_control()) {
      open_.try_emplace(batch.producer_id(), OpenTransaction{.first = batch.base_offset(), .epoch = batch.producer_epoch()});
      return;
    }
    const auto marker = log::marker_of(batch);
    if (!marker) return;
    const auto ended = open_.extract(batch.producer_id());
    if (ended.empty() || marker->commit) return;
    index_.aborted.push_back({.producer_id = batch.producer_id(),
                              .first_offset = ended.mapped().first,
                              .last_offset = batch.last_offset(),
                              .last_stable_offset = stable_end()});
  }

  StoreResult<void> write_segment() {
    // The target's topic id is new, so these ids are unique in the store.
    const RemoteSegment segment{
        .id = {.most_significant = target_.id.topic_id.most_significant + static_cast<std::uint64_t>(target_.id.partition),
               .least_significant = static_cast<std::uint64_t>(end_.value())},
        .start_offset = start_,
        .end_offset = end_,
        .leader_epoch = LeaderEpoch{0}};
    index_.first_open_offset = stable_end();
    const SegmentEndState state{.epochs = {{.epoch = LeaderEpoch{0}, .start = log_start_}},
                                .producer_snapshot = log::encode_producer_snapshot({})};
    auto done = target_.store.put(target_.key(segment, SegmentObject::data), data_);
    if (done) done = target_.store.put(target_.key(segment, SegmentObject::index), encode_segment_index(segment.id, index_));
    if (done) done = target_.store.put(target_.key(segment, SegmentObject::state), encode_segment_end_state(segment.id, state));
    data_.clear();
    index_ = {};
    start_ = end_;
    return done;
  }

  const StoredPartition& target_;
  Offset log_start_;
  Offset start_;
  Offset end_{0};
  ByteBuffer data_;
  SegmentIndex index_;
  std::map<ProducerId, OpenTransaction> open_;
};

}  // namespace

StoreResult<std::vector<StoredPartition>> find_stored_partitions(ObjectStore& store, const std::string& cluster_id,
                                                                 const std::string& topic) {
  std::vector<StoredPartition> found;
  const auto listed =
      for_each_object(store, cluster_id.empty() ? "" : topic_prefix(cluster_id, topic), [&](const ObjectInfo& object) {
        std::string_view key = object.key;
        std::string cluster = cluster_id_of_key(key.substr(0, key.find('/')));
        const std::string prefix = topic_prefix(cluster, topic);
        if (!key.starts_with(prefix)) return;
        key.remove_prefix(prefix.size());
        const std::size_t slash = key.find('/');
        const std::size_t dash = key.rfind('-', slash);
        if (slash == std::string_view::npos || dash == std::string_view::npos || !parse_object_name(key.substr(slash + 1)))
          return;
        const auto topic_id = Uuid::parse(key.substr(0, dash));
        const auto index = log::parse_number<std::int32_t>(key.substr(dash + 1, slash - dash - 1));
        if (!topic_id || !index || *index == INT32_MAX) return;
        RemotePartitionId id{.topic_id = *topic_id, .partition = *index, .topic = topic};
        if (!found.empty() && found.back().id == id && found.back().cluster_id == cluster) return;
        found.push_back({.store = store, .cluster_id = std::move(cluster), .id = std::move(id)});
      });
  if (!listed) return std::unexpected(listed.error());
  return found;
}

std::expected<RestorePlan, std::string> plan_restore(runtime::World& world, const StoredPartition& source,
                                                     std::optional<Offset> start) {
  const auto objects = source.list();
  if (!objects) return std::unexpected(objects.error().message);
  RestorePlan plan;
  RemotePartition copies;
  RemoteSegmentRef newest;
  for (const ListedObject& object : *objects) {
    if (!object.is_data()) continue;
    auto copy = source.describe(object);
    // A corrupt copy must be known now, so that another copy of its offsets is chosen.
    if (const auto verified = copy ? source.verify(world, *copy) : StoreResult<void>{}; !verified)
      copy = std::unexpected(verified.error());
    if (!copy) {
      if (!is_object_damage(copy.error())) return std::unexpected(copy.error().message);
      plan.skipped.push_back(copy.error().message);
      continue;
    }
    copies.add(*copy);
    copies.update(copy->id, RemoteSegmentState::copy_finished);
    if (newest == nullptr || ends_earlier(*newest, *copy)) newest = copies.segment(copy->id);
  }
  if (newest == nullptr) return plan;
  if (start && *start >= newest->end_offset) {
    return std::unexpected(fmt::format("the last stored offset is {}; lower --start", newest->end_offset.value() - 1));
  }
  // An end state has no epochs below its uploader's log start offset. The copy that ends there continues the history.
  const Offset first = start.value_or(objects->front().name.start_offset);
  Offset to = newest->end_offset;
  while (newest != nullptr && to > first) {
    auto state = source.end_state(*newest);
    if (!state) return std::unexpected(state.error().message);
    const Offset from = std::max(first, std::min(state->epochs.front().start, start ? newest->start_offset : to));
    const auto spans = copies.spans(from, to, {.epochs = std::move(state->epochs), .end = to});
    plan.spans.insert(plan.spans.begin(), spans.begin(), spans.end());
    to = from;
    newest = nullptr;
    if (!start) break;  // earlier records were deleted, so they are copied only on request
    for (const auto& [id, copy] : copies.segments()) {
      if (copy->start_offset < to && copy->end_offset >= to && (newest == nullptr || ends_earlier(*newest, *copy)))
        newest = copy;
    }
  }
  if (const auto gap = plan.spans.empty() ? std::nullopt : first_gap(plan.spans, start.value_or(to), plan.spans.back().to)) {
    return std::unexpected(
        fmt::format("the store has no intact copy of the offsets {} to {}; restore their objects, or leave out all "
                    "records up to there with --start {}={}",
                    gap->from.value(), gap->to.value() - 1, source.id.partition, gap->to.value()));
  }
  return plan;
}

StoreResult<RestoredRange> copy_stored_records(runtime::World& world, const StoredPartition& source,
                                               const std::vector<RemoteSpan>& spans, const StoredPartition& target) {
  RestoredSegmentWriter writer{target, spans.front().from};
  Offset next = spans.front().from;
  for (const RemoteSpan& span : spans) {
    const auto copied = source.verify(world, *span.segment, [&](ByteView bytes) -> StoreResult<void> {
      protocol::BatchCursor cursor{bytes};
      for (protocol::RecordBatchView batch; cursor.next(batch) && batch.base_offset() < span.to;) {
        if (batch.next_offset() <= next) continue;
        if (auto added = writer.add(batch); !added) return added;
        next = batch.next_offset();
      }
      return {};
    });
    if (!copied) return std::unexpected(copied.error());
  }
  return writer.finish(spans.back().to, to_ms(world.wall_now()));
}

}  // namespace squall::broker

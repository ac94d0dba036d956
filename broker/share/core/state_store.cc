#include "broker/share/core/state_store.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/framing.h"
#include "core/protocol/messages/share_records.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t snapshot_record = 0;
constexpr std::int16_t update_record = 1;

// Both record types have the same key fields.
ByteBuffer encoded_state_key(std::int16_t type, const ShareKey& key) {
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  writer.integer(type);
  const bool is_encoded = encode(writer, 0, protocol::ShareSnapshotKey{key.group, key.topic_id, key.partition}).has_value();
  SQUALL_ASSERT(is_encoded, "the handlers limit the length of a group id");
  writer.finish();
  return bytes;
}

template <class Value>
ByteBuffer encoded_state_value(const Value& value) {
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  const bool is_encoded = protocol::encode_versioned(writer, 0, value).has_value();
  SQUALL_ASSERT(is_encoded, "a state record has only numbers");
  writer.finish();
  return bytes;
}

void add_merged(std::vector<StateBatch>& merged, const StateBatch& next) {
  if (next.first > next.last) return;
  const bool continues = !merged.empty() && merged.back().last + 1 == next.first && merged.back().state == next.state &&
                         merged.back().deliveries == next.deliveries;
  continues ? void(merged.back().last = next.last) : merged.push_back(next);
}

// `known` and `added` are each sorted and disjoint.
std::vector<StateBatch> overlay(std::vector<StateBatch> known, std::vector<StateBatch> added) {
  std::vector<StateBatch> merged;
  std::span<StateBatch> left{known};
  std::span<StateBatch> right{added};
  while (!left.empty() && !right.empty()) {
    if (left[0].first > right[0].first) std::swap(left, right);
    const bool overlaps = left[0].first == right[0].first;
    const bool right_wins =
        overlaps && std::tie(right[0].deliveries, right[0].state) > std::tie(left[0].deliveries, left[0].state);
    StateBatch piece = right_wins ? right[0] : left[0];
    piece.last = std::min(left[0].last, overlaps ? right[0].last : right[0].first - 1);
    add_merged(merged, piece);
    for (std::span<StateBatch>* side : {&left, &right}) {
      side->front().first = std::max(side->front().first, piece.last + 1);
      if (side->front().first > side->front().last) *side = side->subspan(1);
    }
  }
  for (const StateBatch& rest : left.empty() ? right : left) add_merged(merged, rest);
  return merged;
}

void apply_change(StoredState& state, std::int32_t leader_epoch, const Progress& change) {
  state.leader_epoch = std::max(state.leader_epoch, leader_epoch);
  Progress& progress = state.progress;
  // A delayed write must not take the start back, and its count belongs to its own start.
  if (change.start >= progress.start) progress.finished = change.finished;
  progress.start = std::max(progress.start, change.start);
  progress.batches = merge_batches(std::move(progress.batches), change.batches, progress.start);
}

}  // namespace

std::vector<StateBatch> merge_batches(std::vector<StateBatch> known, const std::vector<StateBatch>& added, std::int64_t start) {
  // Each sorted run of `added` is merged at once. Squall's leaders send one run, and Kafka's may send several.
  std::vector<StateBatch> run;
  for (const StateBatch& batch : added) {
    if (batch.first < 0 || batch.last < batch.first || batch.last == INT64_MAX) continue;
    if (!run.empty() && batch.first <= run.back().last) known = overlay(std::move(known), std::exchange(run, {}));
    run.push_back(batch);
  }
  known = overlay(std::move(known), std::move(run));
  std::erase_if(known, [&](const StateBatch& batch) { return batch.last < start; });
  if (!known.empty()) known.front().first = std::max(known.front().first, start);
  return known;
}

void StateStore::replay(ByteView key_bytes, std::optional<ByteView> value_bytes) {
  protocol::Reader key_reader{key_bytes};
  const auto type = key_reader.integer<std::int16_t>();
  protocol::ShareSnapshotKey stored;
  if ((type != snapshot_record && type != update_record) || !decode(key_reader, 0, stored)) return;
  ShareKey key{std::move(stored.group_id), stored.topic_id, stored.partition};
  if (!value_bytes) return void(states_.erase(key));
  protocol::Reader reader{*value_bytes};
  if (type == snapshot_record) {
    protocol::ShareSnapshotValue value;
    if (!protocol::decode_versioned(reader, value)) return;
    const std::vector<StateBatch> batches = merge_batches({}, batches_from(value.state_batches), value.start_offset);
    states_[key] = {value.snapshot_epoch,
                    value.state_epoch,
                    value.leader_epoch,
                    {value.start_offset, value.delivery_complete_count, batches},
                    value.create_timestamp};
    return;
  }
  protocol::ShareUpdateValue value;
  if (!protocol::decode_versioned(reader, value)) return;
  // Its snapshot may have been pruned. A later one then follows.
  StoredState& state = states_[key];
  apply_change(state, value.leader_epoch,
               {value.start_offset, value.delivery_complete_count, batches_from(value.state_batches)});
  ++state.updates;
}

void StateStore::append(ByteBuffer key, std::optional<ByteBuffer> value) {
  replay(key, value ? std::optional<ByteView>{*value} : std::nullopt);
  records_.push_back({std::move(key), std::move(value)});
}

std::size_t StateStore::batches_per_record(const ShareKey& key) const {
  constexpr std::size_t fixed_bytes = 200;  // the headers of the batch and the record, and the other fields
  constexpr std::size_t batch_bytes = 20;
  return (limits_.record_bytes_max - std::min(limits_.record_bytes_max, fixed_bytes + key.group.size())) / batch_bytes;
}

bool StateStore::snapshot(const ShareKey& key, StoredState state, std::int64_t now_ms) {
  if (state.progress.batches.size() >= batches_per_record(key)) return false;
  protocol::ShareSnapshotValue value;
  value.snapshot_epoch = state.snapshot_epoch == INT32_MAX ? 0 : state.snapshot_epoch + 1;
  value.state_epoch = state.state_epoch;
  value.leader_epoch = state.leader_epoch;
  value.start_offset = state.progress.start;
  value.delivery_complete_count = state.progress.finished;
  value.create_timestamp = state.created_ms;
  value.write_timestamp = now_ms;
  list_batches(state.progress.batches, value.state_batches);
  append(encoded_state_key(snapshot_record, key), encoded_state_value(value));
  return true;
}

ErrorCode StateStore::initialize(const ShareKey& key, std::int32_t state_epoch, std::int64_t start, std::int64_t now_ms) {
  const StoredState* const known = find(key);
  if (known != nullptr && known->state_epoch > state_epoch) return ErrorCode::fenced_state_epoch;
  const StoredState fresh{.snapshot_epoch = known == nullptr ? -1 : known->snapshot_epoch,
                          .state_epoch = state_epoch,
                          .leader_epoch = -1,
                          .progress = {start, start == no_start ? -1 : 0},
                          .created_ms = now_ms};
  return snapshot(key, fresh, now_ms) ? ErrorCode::none : ErrorCode::unknown_server_error;
}

ErrorCode StateStore::claim(const ShareKey& key, std::int32_t leader_epoch, std::int64_t now_ms) {
  const StoredState* const known = find(key);
  if (known == nullptr) return ErrorCode::invalid_request;
  if (leader_epoch == -1 || leader_epoch == known->leader_epoch) return ErrorCode::none;
  return write(key, -1, leader_epoch, {known->progress.start, known->progress.finished}, now_ms);
}

ErrorCode StateStore::write(const ShareKey& key, std::int32_t state_epoch, std::int32_t leader_epoch, const Progress& change,
                            std::int64_t now_ms) {
  const StoredState* const known = find(key);
  if (known == nullptr) return ErrorCode::invalid_request;
  if (leader_epoch != -1 && leader_epoch < known->leader_epoch) {
    reached<"share: the coordinator fences an earlier leader">();
    return ErrorCode::fenced_leader_epoch;
  }
  if (state_epoch != -1 && state_epoch < known->state_epoch) return ErrorCode::fenced_state_epoch;
  if (batches_per_record(key) == 0) return ErrorCode::unknown_server_error;
  if (known->updates >= limits_.updates_per_snapshot) {
    StoredState next = *known;
    apply_change(next, leader_epoch, change);
    if (snapshot(key, std::move(next), now_ms)) {
      reached<"share: a snapshot replaces the updates">();
      return ErrorCode::none;
    }
  }
  // Kafka replays the start and the leader epoch of an update as they are.
  protocol::ShareUpdateValue value;
  value.snapshot_epoch = known->snapshot_epoch;
  value.leader_epoch = std::max(leader_epoch, known->leader_epoch);
  value.start_offset = std::max(change.start, known->progress.start);
  value.delivery_complete_count = change.start >= known->progress.start ? change.finished : known->progress.finished;
  const std::vector<StateBatch> batches = merge_batches({}, change.batches, value.start_offset);
  for (std::size_t done = 0; done == 0 || done < batches.size(); done += batches_per_record(key)) {
    value.state_batches.clear();
    list_batches(std::span{batches}.subspan(done, std::min(batches.size() - done, batches_per_record(key))),
                 value.state_batches);
    append(encoded_state_key(update_record, key), encoded_state_value(value));
  }
  return ErrorCode::none;
}

void StateStore::remove(const ShareKey& key) {
  if (states_.contains(key)) append(encoded_state_key(snapshot_record, key), std::nullopt);
}

void StateStore::remove_if(const std::function<bool(const ShareKey&)>& is_obsolete) {
  for (auto next = states_.begin(); next != states_.end();) {
    const ShareKey key = (next++)->first;
    if (is_obsolete(key)) remove(key);
  }
}

bool StateStore::snapshot_all(std::int64_t now_ms) {
  return std::ranges::all_of(states_, [&](const auto& entry) { return snapshot(entry.first, entry.second, now_ms); });
}

const StoredState* StateStore::find(const ShareKey& key) const {
  const auto found = states_.find(key);
  return found == states_.end() ? nullptr : &found->second;
}

}  // namespace squall::broker::share

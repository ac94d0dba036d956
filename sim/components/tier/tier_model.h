// The reference model of a tiered partition (KIP-405): one log for each leader epoch, with neither tiers nor segments.
// Uploads and deletions run in the background, so it gives bounds for the log start offset.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

namespace squall::components::tier_search {

// Batches are padded to the size of a transaction marker for each record, so that sizes convert to offsets exactly.
inline constexpr std::int64_t record_bytes = 78;
inline constexpr std::int64_t segment_records_max = 12;

enum class Kind : std::uint8_t { plain, idempotent, transactional, commit, abort };

struct Record {
  Kind kind = Kind::plain;
  std::int32_t epoch = -1;
  std::int64_t time_ms = -1;
  std::int64_t batch = 0;  // the base offset
  std::uint32_t crc = 0;   // of the batch
  std::int64_t client = -1;
  std::int64_t producer = -1;
  std::int32_t sequence = -1;
};

struct Retention {
  std::int64_t records = -1;  // -1: unlimited
  std::int64_t oldest_ms = 0;
};

struct History {
  std::vector<Record> records{};        // by offset
  std::int64_t first = 0;               // a leader with an empty log started here, so earlier records are unknown
  std::int64_t shared_end = INT64_MAX;  // of the prefix that the current history has too

  [[nodiscard]] std::int64_t end() const { return std::ssize(records); }
  [[nodiscard]] const Record& at(std::int64_t offset) const { return records.at(static_cast<std::size_t>(offset)); }

  // The first record in [from, to) with at least this time, or -1.
  [[nodiscard]] std::int64_t find_time(std::int64_t time_ms, std::int64_t from, std::int64_t to) const {
    while (from < to && at(from).time_ms < time_ms) ++from;
    return from < to ? from : -1;
  }
  [[nodiscard]] std::int64_t max_time(std::int64_t from) const {
    std::int64_t time_ms = 0;
    for (; from < end(); ++from) time_ms = std::max(time_ms, at(from).time_ms);
    return time_ms;
  }
  // Retention deletes a prefix of records that are too old, or that enough others follow.
  [[nodiscard]] std::int64_t expired_end(Retention retention, std::int64_t from) const {
    if (retention.records >= 0) from = std::max(from, end() - retention.records);
    while (from < end() && at(from).time_ms < retention.oldest_ms) ++from;
    return from;
  }
  // The marker that ends the transaction of this record; `transactional` if it is open.
  [[nodiscard]] Kind outcome(std::int64_t offset) const {
    for (const std::int64_t producer = at(offset).producer; offset < end(); ++offset) {
      if (at(offset).producer == producer && at(offset).kind >= Kind::commit) return at(offset).kind;
    }
    return Kind::transactional;
  }
  // By producer, the first offset in [from, to) of each transaction without a marker below `to`.
  [[nodiscard]] std::map<std::int64_t, std::int64_t> open_transactions(std::int64_t from, std::int64_t to) const {
    std::map<std::int64_t, std::int64_t> open;
    for (; from < to; ++from) {
      const Record& record = at(from);
      if (record.kind == Kind::transactional) open.try_emplace(record.producer, from);
      if (record.kind >= Kind::commit) open.erase(record.producer);
    }
    return open;
  }
  [[nodiscard]] std::int64_t stable_end(std::int64_t from, std::int64_t high_watermark) const {
    std::int64_t stable = high_watermark;
    for (const auto& [producer, offset] : open_transactions(from, high_watermark)) stable = std::min(stable, offset);
    return stable;
  }
};

// A segment in the object store.
struct Copy {
  std::int64_t from = 0;
  std::int64_t to = 0;
  std::int32_t uploader_epoch = 0;
};

struct Model {
  std::vector<History> histories{History{}};  // by leader epoch
  Retention total{};
  Retention local{.records = 0};
  std::int64_t deletable_end = 0;  // no replica may lack a later record
  std::int64_t deleted_end = 0;    // acknowledged by DeleteRecords
  std::int64_t committed_end = 0;
  std::int64_t tiered_end = 0;  // all replicas know that the store has the records below it
  bool was_disabled = false;

  [[nodiscard]] const History& log() const { return histories.back(); }
  [[nodiscard]] const History& of(std::int32_t leader_epoch) const {
    return histories.at(static_cast<std::size_t>(leader_epoch));
  }
  [[nodiscard]] std::int32_t epoch() const { return static_cast<std::int32_t>(histories.size()) - 1; }
  void permit_deletion(std::int64_t end) { deletable_end = log().expired_end(total, std::max(deletable_end, end)); }

  // The local retention must not exceed the total one.
  [[nodiscard]] Retention local_limit() const {
    const bool has_both = local.records >= 0 && total.records >= 0;
    return {has_both ? std::min(local.records, total.records) : std::max(local.records, total.records),
            std::max(local.oldest_ms, total.oldest_ms)};
  }

  void append(std::vector<Record> batch, std::uint32_t crc) {
    for (const std::int64_t base = log().end(); Record & record : batch) {
      record.epoch = epoch();
      record.batch = base;
      record.crc = crc;
      histories.back().records.push_back(record);
    }
    permit_deletion(0);
  }

  // Two logs with the same epoch at an offset are equal up to that offset (KIP-101).
  void elect(std::int32_t last_epoch, std::int64_t end) {
    History next = last_epoch < 0 ? History{.first = end} : of(last_epoch);
    next.records.resize(static_cast<std::size_t>(end));
    next.shared_end = INT64_MAX;
    for (History& old : histories) {
      std::int64_t& shared = old.shared_end = std::min(end, old.end());
      while (shared > 0 && (next.at(shared - 1).epoch < 0 || old.at(shared - 1).epoch != next.at(shared - 1).epoch)) --shared;
    }
    for (std::int64_t* offset : {&deleted_end, &committed_end, &tiered_end}) *offset = std::min(*offset, log().shared_end);
    histories.push_back(std::move(next));
    permit_deletion(0);
  }

  // The last record of a client, or -1. A broker may forget a producer once its last batch is deleted.
  [[nodiscard]] std::int64_t last_record(Kind kind, std::int64_t client) const {
    for (std::int64_t offset = log().end() - 1; offset >= 0 && log().at(offset).batch >= deletable_end; --offset) {
      if (log().at(offset).kind == kind && log().at(offset).client == client) return offset;
    }
    return -1;
  }

  [[nodiscard]] bool is_current(const Copy& copy) const { return copy.to <= of(copy.uploader_epoch).shared_end; }
  // The first offset that must be retained and has no copy. `copies` are sorted by their first offsets.
  [[nodiscard]] std::int64_t stored_end(const std::vector<Copy>& copies) const {
    std::int64_t end = deletable_end;
    for (const Copy& copy : copies) {
      if (copy.from <= end) end = std::max(end, std::min(copy.to, of(copy.uploader_epoch).shared_end));
    }
    return end;
  }
};

}  // namespace squall::components::tier_search

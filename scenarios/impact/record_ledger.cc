#include "scenarios/impact/record_ledger.h"

#include <algorithm>
#include <tuple>

#include "base/assert.h"
#include "base/sort.h"

namespace squall::scenarios {

RecordLedger::Sender& RecordLedger::sender(std::uint16_t client, AcksMode acks, Duration linger) {
  return senders_.try_emplace(client, Sender{acks, WriteOutages{linger}}).first->second;
}

void RecordLedger::acknowledged(Record& record, const Acknowledgement& ack) {
  SQUALL_ASSERT(record.acked == end_of_time, "a record is acknowledged once");
  record.acked = ack.at;
  record.offset = ack.offset;
  record.broker = ack.broker;
  record.may_have_copy = ack.may_have_copy;
  acked_end_ = std::max(acked_end_, ack.offset + 1);
  // A deposed leader acknowledges offsets that its successors give to other records.
  for (std::size_t at = elections_.size(); at > 0 && elections_[at - 1].leader != ack.broker; --at) {
    if (elections_[at - 1].start > ack.offset) continue;
    record.orphaned_by = static_cast<std::int32_t>(at - 1);
    has_orphans_ = true;
  }
}

const RecordLedger::Sender* RecordLedger::read(std::uint16_t client, std::uint64_t sequence, std::int64_t offset,
                                               bool final_read) {
  const auto found = senders_.find(client);
  if (found == senders_.end() || sequence >= found->second.records.size()) return nullptr;
  Record& record = found->second.records[sequence];
  if (record.read_offset < 0) record.read_offset = offset;
  if (record.read_offset != offset) extra_copies_.emplace(client, sequence, offset);
  record.in_final_read |= final_read;
  return &found->second;
}

void RecordLedger::elected(const LeaderChange& election, std::int64_t log_start) {
  const auto index = static_cast<std::int32_t>(elections_.size());
  elections_.push_back(election);
  if (election.start >= acked_end_ && !has_orphans_) return;
  has_orphans_ = false;
  for (auto& [client, sender] : senders_) {
    for (Record& record : sender.records) {
      if (record.offset < 0 || record.lost_in >= 0) continue;
      record.deleted |= record.offset < log_start && record.orphaned_by < 0;
      if (record.deleted) continue;
      const bool own = record.broker == election.leader;
      if (record.offset >= election.start) {
        if (record.orphaned_by < 0) record.orphaned_by = index;
        if (own || record.dropped) mark_lost(record, election.at);
      } else if (own && !record.dropped) {
        record.orphaned_by = -1;
      }
      has_orphans_ |= record.orphaned_by >= 0 && record.lost_in < 0;
    }
  }
}

void RecordLedger::shortened(NodeId broker, std::int64_t end, bool diverged, Instant now) {
  if (end >= acked_end_) return;
  for (auto& [client, sender] : senders_) {
    for (Record& record : sender.records) {
      if (record.broker != broker || record.offset < end || record.lost_in >= 0 || record.deleted) continue;
      // What a broker truncates after it has dropped the record may be another record at the same offset.
      if ((diverged && !record.dropped) || record.orphaned_by >= 0) mark_lost(record, now);
      record.dropped = true;
    }
  }
}

void RecordLedger::mark_lost(Record& record, Instant now) {
  if (detections_.empty() || detections_.back() != now) detections_.push_back(now);
  record.lost_in = static_cast<std::int32_t>(detections_.size() - 1);
  if (counts_as_lost(record)) ++lost_;
}

bool RecordLedger::counts_as_lost(const Record& record) const {
  return record.lost_in >= 0 && (is_fully_read() || !record.may_have_copy);
}

void RecordLedger::fully_read(std::int64_t log_start, Instant now) {
  final_start_ = log_start;
  lost_ = 0;
  for (auto& [client, sender] : senders_) {
    bool past_log_start = log_start == 0;  // places records that have no offset
    for (Record& record : sender.records) {
      past_log_start |= record.in_final_read;
      const std::int64_t offset = record.offset >= 0 ? record.offset : record.read_offset;
      if (record.in_final_read || record.deleted || record.acked == end_of_time) {
        record.lost_in = -1;
      } else if (record.lost_in >= 0) {
        ++lost_;
      } else if (record.orphaned_by >= 0 || (offset >= 0 ? offset >= log_start : past_log_start)) {
        mark_lost(record, now);
      } else if (offset < 0) {
        ++undecided_;
      }
    }
  }
}

std::optional<LeaderChange> RecordLedger::election_without(const Record& record) const {
  if (record.orphaned_by >= 0) return elections_[static_cast<std::size_t>(record.orphaned_by)];
  // A leader with a longer log of other records, or one that was elected while the acknowledgement was in flight.
  const Instant detected = detections_[static_cast<std::size_t>(record.lost_in)];
  const auto found = std::ranges::find_if(elections_, [&](const LeaderChange& one) {
    return one.at <= detected && (one.at > record.acked ? one.unclean : one.at > record.sent && one.start <= record.offset);
  });
  return found == elections_.end() ? std::nullopt : std::optional{*found};
}

std::vector<LostRange> RecordLedger::lost_ranges() const {
  if (lost_ == 0) return {};
  std::vector<std::pair<const Record*, AcksMode>> lost;
  for (const auto& [client, sender] : senders_) {
    for (const Record& record : sender.records) {
      if (counts_as_lost(record)) lost.emplace_back(&record, sender.acks);
    }
  }
  SQUALL_ASSERT(std::ssize(lost) == lost_, "the running count equals the records marked as lost");
  const auto incident = [](const auto& one) {
    return std::tuple{one.first->lost_in, one.first->orphaned_by, one.second, one.first->offset < 0};
  };
  stable_sort_by(lost, [&](const auto& one) { return std::pair{incident(one), one.first->offset}; });
  std::vector<LostRange> ranges;
  for (std::size_t at = 0; at < lost.size(); ++at) {
    const Record& record = *lost[at].first;
    // An election removes a whole tail, so gaps in it are other producers' records. Corruption leaves survivors in between.
    const bool continues = at > 0 && incident(lost[at]) == incident(lost[at - 1]) &&
                           (ranges.back().election || record.offset <= ranges.back().loss.last_offset + 1);
    if (!continues) {
      const Instant detected = detections_[static_cast<std::size_t>(record.lost_in)];
      ranges.push_back({{.partition = {}, .first_offset = record.offset, .first_acked = record.acked, .at = detected},
                        lost[at].second,
                        record.broker,
                        record.sent,
                        election_without(record)});
    }
    Loss& loss = ranges.back().loss;
    ++loss.records;
    loss.last_offset = record.offset;
    loss.first_acked = std::min(loss.first_acked, record.acked);
    loss.last_acked = std::max(loss.last_acked, record.acked);
  }
  return ranges;
}

}  // namespace squall::scenarios

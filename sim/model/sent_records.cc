#include "sim/model/sent_records.h"

namespace squall::scenarios {

void RecordHistory::elected(const LeaderChange& election, bool is_current) {
  lineage_.add(election, is_current);
  count_duplicates();
}

void RecordHistory::fully_read(std::int64_t log_start) {
  final_start_ = log_start;
  count_duplicates();
}

void RecordHistory::read(ClientId client, std::int64_t first, std::int64_t offset, bool final_read, std::int64_t count) {
  SentRecords& records = sender(client);
  const auto position = SentRecords::Position::of(first, offset);
  const auto writer_of = [&](std::int64_t one) { return lineage_.writer(lineage_.current(), position.offset(one)); };
  for (std::int64_t from = first, to = 0; from < first + count; from = to) {
    to = std::min(records.first_reads.run_end(from), first + count);
    const Lineage::Index writer = writer_of(from);
    if (writer != writer_of(to - 1)) to = from + 1;
    const SentRecords::Position before = records.first_reads.at(from).position;
    if (before == SentRecords::Position{}) {
      records.first_reads.set(from, to, {position, writer});
    } else if (before != position || !copies_.empty()) {
      for (std::int64_t one = from; one < to; ++one) read_again(client, one, position.offset(one), final_read);
    }
  }
  if (final_read) records.in_final_read.set(first, first + count, true);
}

void RecordHistory::read_again(ClientId client, std::int64_t sequence, std::int64_t offset, bool final_read) {
  const SentRecords& records = sender(client);
  const SentRecords::FirstRead first = records.first_reads.at(sequence);
  const std::pair key{client, sequence};
  if (first.position.offset(sequence) == offset && !copies_.contains(key)) return;
  Copies& copies = copies_[key];
  duplicated_ -= extra_copies(client, copies);
  copies.try_emplace(first.position.offset(sequence), Copy{first.writer, records.in_final_read.at(sequence)});
  copies[offset] = {lineage_.writer(lineage_.current(), offset), final_read};
  duplicated_ += extra_copies(client, copies);
}

// A copy that was truncated does not count; one that retention removed does.
std::int64_t RecordHistory::extra_copies(ClientId client, const Copies& copies) const {
  if (find(client)->sent.size() == 0) return 0;
  std::int64_t kept = 0;
  for (const auto& [offset, copy] : copies) {
    const bool in_log = offset >= final_start_.value_or(INT64_MAX) ? copy.in_final_read
                                                                   : lineage_.writer(lineage_.current(), offset) == copy.writer;
    kept += in_log ? 1 : 0;
  }
  return std::max<std::int64_t>(0, kept - 1);
}

void RecordHistory::count_duplicates() {
  duplicated_ = 0;
  for (const auto& [record, copies] : copies_) duplicated_ += extra_copies(record.first, copies);
}

}  // namespace squall::scenarios

#include "broker/groups/pending_offsets.h"

#include <utility>

namespace squall::broker {

void PendingOffsets::add(ProducerId producer, Record record) {
  std::string key{as_text(record.key)};
  transactions_[producer].insert_or_assign(std::move(key), std::move(record));
}

void PendingOffsets::supersede(ByteView key, Offset offset) {
  for (auto& [producer, records] : transactions_) {
    const auto found = records.find(as_text(key));
    if (found != records.end() && found->second.offset < offset) records.erase(found);
  }
}

std::vector<PendingOffsets::Record> PendingOffsets::take(ProducerId producer) {
  std::vector<Record> records;
  const auto found = transactions_.find(producer);
  if (found == transactions_.end()) return records;
  for (auto& [key, record] : found->second) records.push_back(std::move(record));
  transactions_.erase(found);
  return records;
}

}  // namespace squall::broker

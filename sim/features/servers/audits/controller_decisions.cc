#include "sim/features/servers/audits/controller_decisions.h"

#include <map>
#include <utility>
#include <variant>

namespace squall::scenarios {

// The record that unfences a broker or starts its controlled shutdown precedes the changes of its partitions. Others follow
// them.
std::vector<std::size_t> decision_ends(std::span<const protocol::MetadataRecord> records) {
  std::vector<std::size_t> ends;
  std::map<std::pair<Uuid, std::int32_t>, std::size_t> changed;  // the last record of each partition
  bool has_led = false;                                          // the part began with such a record
  const auto end_at = [&](std::size_t end) {
    if (end > (ends.empty() ? 0 : ends.back())) ends.push_back(end);
    has_led = false;
  };
  for (std::size_t index = 0; index < records.size(); ++index) {
    const protocol::MetadataRecord& record = records[index];
    const auto* const broker = std::get_if<protocol::BrokerRegistrationChangeRecord>(&record);
    if (const auto* const change = std::get_if<protocol::PartitionChangeRecord>(&record)) {
      const auto [earlier, is_first] = changed.try_emplace({change->topic_id, change->partition_id}, index);
      if (!is_first && (ends.empty() || earlier->second >= ends.back())) end_at(has_led ? index : earlier->second + 1);
      earlier->second = index;
    } else if (std::holds_alternative<protocol::UnfenceBrokerRecord>(record) ||
               (broker != nullptr && (broker->in_controlled_shutdown == 1 || broker->fenced == -1))) {
      end_at(index);
      has_led = true;
    } else if (broker != nullptr || std::holds_alternative<protocol::RegisterBrokerRecord>(record) ||
               std::holds_alternative<protocol::UnregisterBrokerRecord>(record) ||
               std::holds_alternative<protocol::FenceBrokerRecord>(record)) {
      end_at(index + 1);
    }
  }
  end_at(records.size());
  return ends;
}

}  // namespace squall::scenarios

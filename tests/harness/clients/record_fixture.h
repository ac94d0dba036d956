// One partition with one idempotent producer, and the record checks.
#pragma once

#include <gtest/gtest.h>

#include "sim/features/records/history/history_checks.h"
#include "sim/model/atlas_waivers.h"

namespace squall::scenarios::record_fixture {

using std::chrono::seconds;

inline Instant at(int second) { return Instant{seconds{second}}; }

class ChecksTest : public testing::Test {
 protected:
  ChecksTest() {
    partition = all.partition_id("orders", 0);
    history().set_idempotent(0);
  }
  PartitionHistory& history() { return all.partition(partition); }

  void send(int count, ClientId client = 0) {
    for (int one = 0; one < count; ++one) static_cast<void>(history().next_sequence(client));
  }
  void ack(std::uint64_t first, std::uint32_t count, std::int64_t base, int second = 1, ClientId client = 0) {
    checks.acked({.partition = partition,
                  .client = client,
                  .first_sequence = first,
                  .count = count,
                  .base_offset = base,
                  .sent = at(second),
                  .at = at(second)});
  }
  ObservedRecord record(std::int64_t offset, std::uint64_t sequence, ClientId client = 0) const {
    const RecordTag tag{.workload = 0, .client = client, .partition = partition, .sequence = sequence, .timestamp_ms = 5};
    std::vector<std::uint8_t> payload(64);
    write_payload(payload, tag);
    ObservedRecord observed{.offset = offset, .timestamp_ms = 5, .tag = {}};
    checks.identify(partition, payload, observed);
    return observed;
  }
  void read(const std::vector<ObservedRecord>& records, ReadSession& session, int second = 2, bool sweep = false,
            std::int64_t high_watermark = -1) {
    checks.read({.partition = partition,
                 .records = records,
                 .session = &session,
                 .begun = at(second),
                 .at = at(second),
                 .high_watermark = high_watermark,
                 .sweep = sweep});
  }
  void lose(SubjectRange offsets, Instant until = end_of_time) {
    all.permit_loss(list.waivers(), unclean_election_waiver, partition, offsets, {at(1), "an election"}, until);
  }
  std::vector<std::string_view> broken() const {
    std::vector<std::string_view> names;
    for (const Finding& finding : list.findings()) names.push_back(finding.check);
    return names;
  }

  Instant check_time{};
  CheckList list{[this] { return check_time; }};
  History all;
  Tally tally;
  HistoryChecks checks{list, all, tally,
                       AvailabilityBounds{.after_heal = seconds{5},
                                          .latency_max = seconds{2},
                                          .unavailable_max = seconds{3},
                                          .controller_failover = seconds{1}}};
  PartitionId partition = 0;
  ReadSession reader;
};

}  // namespace squall::scenarios::record_fixture

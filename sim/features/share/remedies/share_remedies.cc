// The settings of share groups that `squall explain` tries.
#include <algorithm>
#include <string>

#include "sim/analysis/feature_remedies.h"

namespace squall::scenarios {

void add_share_remedies(RemedyList& list) {
  using enum HarmKind;
  const HarmKinds waits{read_outage, lag, redelivery, skipped};
  const std::string_view lock = "group.share.record.lock.duration.ms";
  for (const WorkloadPlan* member : list.workloads(WorkloadKind::consume)) {
    if (!member->other_group) continue;
    for (const std::int64_t records : {member->other_group->poll_records / 50, std::int64_t{1}}) {
      list.add(
          waits,
          {{"consume.acquire", "record_limit"}, {"consume.poll_records", std::to_string(std::max<std::int64_t>(records, 1))}},
          "more fetches");
    }
    list.add(waits, {{"consume.renew", "true"}}, "the application must renew its locks, and a stuck member keeps them");
    list.set_on_servers(waits, lock, "60000", "the records of a stopped member wait longer");
    list.set_on_servers(waits, lock, "15000", "slow work is repeated");
    list.add({skipped}, {{"consume.dead_letters", "dlq." + member->topic}}, "it needs Kafka 4.4, and a reader of that topic");
    list.set_on_servers({skipped}, "group.share.delivery.count.limit", "10", "a poison record crashes more members");
  }
}

}  // namespace squall::scenarios

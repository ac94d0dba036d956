// The consumer groups that this broker coordinates.
#include <algorithm>
#include <map>
#include <set>

#include "broker/monitoring/collectors.h"
#include "broker/monitoring/lag_monitor.h"

namespace squall::broker {
namespace {

using CoordinatedGroup = GroupCoordinator::Group;

void collect_members(const CoordinatedGroup& group, const runtime::Labels& labels, runtime::MetricPage& page) {
  constexpr std::size_t client_ids_max = 20;
  std::map<std::string, std::size_t> clients;
  const auto count = [&](std::string_view client_id) {
    const std::string label = client_label(client_id);
    ++clients[clients.size() < client_ids_max || clients.contains(label) ? label : std::string{overflow_label}];
  };
  for (const auto& [id, member] : group.classic.members) count(member.client_id);
  if (group.consumer) {
    for (const auto& [id, member] : group.consumer->members) count(member.metadata.client_id);
  }
  const std::size_t of_extension = group.reserved && group.reserved->is_served ? group.reserved->members : 0;
  page.family("squall_group_members")
      .add(labels, of_extension + (group.consumer ? group.consumer->members.size() : group.classic.members.size()));
  for (const auto& [client, members] : clients) {
    page.family("squall_group_client_members").add(labels.with("client", client), members);
  }
}

void collect_group(const CoordinatedGroup& group, const runtime::Labels& labels, runtime::MetricPage& page) {
  page.family("squall_group_info")
      .add(labels.with("protocol", group.reserved   ? group.reserved->type()
                                   : group.consumer ? "consumer"
                                                    : "classic")
               .with("state", group_state_name(group)),
           1);
  page.family("squall_group_rebalances_total").add(labels, group.activity.rebalances);
  page.family("squall_group_offset_rewinds_total").add(labels, group.activity.rewinds);
  page.family("squall_group_rewound_records_total").add(labels, group.activity.rewound_records);
  collect_members(group, labels, page);
}

}  // namespace

void collect_groups(const MonitoredNode& node, LagMonitor& lag, runtime::MetricPage& page) {
  const Instant now = node.world.metrics().machine().now;
  lag.update(now);
  runtime::MetricPage::Family& committed_offsets = page.family("squall_group_committed_offset");
  runtime::MetricPage::Family& lag_records = page.family("squall_group_lag_records");
  runtime::MetricPage::Family& lag_seconds = page.family("squall_group_lag_seconds");
  std::map<std::string_view, std::size_t> states{{"Assigning", 0},          {"CompletingRebalance", 0}, {"Empty", 0},
                                                 {"PreparingRebalance", 0}, {"Reconciling", 0},         {"Stable", 0}};
  std::set<std::string> exported;  // label values: a group id may equal the escaped form of another
  for (const auto& [state, count] : lag.group_counts()) states[state] = count;
  std::size_t offsets = 0;
  const auto collect = [&](const CoordinatedGroup& group) {
    if (!exported.insert(runtime::label_value(group.id)).second) return;
    const auto labels = runtime::Labels{}.with("group", group.id);
    collect_group(group, labels, page);
    for (const auto& [topic, partitions] : group.offsets) {
      const runtime::Labels of_topic = labels.with("topic", topic);
      for (const auto& [index, committed] : partitions) {
        if (committed.is_of_deleted_topic(node.groups.topics(), topic)) continue;
        if (committed.offset < 0 || ++offsets > exported_offsets_max) continue;
        const runtime::Labels of_partition = of_topic.with("partition", index);
        committed_offsets.add(of_partition, committed.offset);
        const OffsetHistory* const history = lag.find(topic, index, now);
        if (history == nullptr) continue;
        lag_records.add(of_partition, std::max<std::int64_t>(history->latest().end.value() - committed.offset, 0));
        lag_seconds.add(of_partition, history->age_of(Offset{committed.offset}, now));
      }
    }
  };
  node.groups.for_each(collect, exported_groups_max);
  for (const auto& [state, count] : states)
    page.family("squall_broker_groups").add(runtime::Labels{}.with("state", state), count);
  count_omitted(page, "groups", node.groups.size() - exported.size());
  count_omitted(page, "group_partitions", offsets - std::min(offsets, exported_offsets_max));
}

}  // namespace squall::broker

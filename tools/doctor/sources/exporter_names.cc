#include "tools/doctor/sources/exporter_names.h"

#include <algorithm>
#include <array>

namespace squall::doctor {
namespace {

struct ExporterMetric {
  std::string_view exported;
  std::string_view canonical;
  std::string_view labels{};  // separated by spaces: NAME, NAME=CANONICAL, or NAME= to ignore it
};

constexpr std::string_view kminion_partition_labels = "topic_name=topic partition_id=partition";
constexpr std::string_view file_system_labels = "device mountpoint fstype device_error=";

constexpr auto cluster_exporter_metrics = std::to_array<ExporterMetric>({
    {"kafka_brokers", "brokers"},
    {"kafka_broker_info", "broker", "id address"},
    {"kafka_topic_partition_current_offset", "high_watermark", "topic partition"},
    {"kafka_topic_partition_oldest_offset", "log_start", "topic partition"},
    {"kafka_topic_partition_leader", "leader", "topic partition"},
    {"kafka_topic_partition_leader_is_preferred", "is_preferred", "topic partition"},
    {"kafka_topic_partition_replicas", "replicas", "topic partition"},
    {"kafka_topic_partition_in_sync_replica", "in_sync", "topic partition"},
    {"kafka_consumergroup_current_offset", "committed", "consumergroup=group topic partition"},
    {"kafka_consumergroup_lag", "lag", "consumergroup=group topic partition"},
    {"kafka_consumergroup_members", "members", "consumergroup=group"},

    {"kminion_kafka_cluster_info", "cluster", "cluster_id broker_count= cluster_version= controller_id="},
    {"kminion_kafka_broker_info", "broker", "broker_id=id address port rack_id=rack is_controller="},
    {"kminion_kafka_topic_partition_high_water_mark", "high_watermark", kminion_partition_labels},
    {"kminion_kafka_topic_partition_low_water_mark", "log_start", kminion_partition_labels},
    {"kminion_kafka_consumer_group_topic_partition_lag", "lag", "group_id=group topic_name=topic partition_id=partition"},
    {"kminion_kafka_consumer_group_topic_offset_sum", "committed_sum", "group_id=group topic_name=topic"},
    {"kminion_kafka_consumer_group_members", "members", "group_id=group"},
    {"kminion_kafka_consumer_group_info", "group",
     "group_id=group state protocol= protocol_type= coordinator_id= member_count="},
});

constexpr auto host_exporter_metrics = std::to_array<ExporterMetric>({
    {"node_uname_info", "name", "nodename domainname= machine= release= sysname= version="},
    {"node_cpu_seconds_total", "cpu", "cpu mode"},
    {"node_filesystem_avail_bytes", "free", file_system_labels},
    {"node_filesystem_size_bytes", "size", file_system_labels},
    {"node_disk_device_mapper_info", "mapped_device", "device name uuid= lv_layer= lv_name= vg_name="},
    {"node_disk_io_time_seconds_total", "disk_busy", "device"},
    {"node_disk_read_time_seconds_total", "read_seconds", "device"},
    {"node_disk_reads_completed_total", "reads", "device"},
    {"node_disk_write_time_seconds_total", "write_seconds", "device"},
    {"node_disk_writes_completed_total", "writes", "device"},
    {"node_network_speed_bytes", "link_speed", "device"},
    {"node_netstat_Tcp_RetransSegs", "retransmitted"},
    {"node_netstat_Tcp_OutSegs", "segments"},
    {"node_timex_offset_seconds", "clock_offset"},
    {"node_vmstat_pswpin", "swapped_in"},
    {"node_vmstat_pswpout", "swapped_out"},
    // The claim stays with the scraper's labels, so that each volume is a target of its own.
    {"kubelet_volume_stats_available_bytes", "volume_free"},
    {"kubelet_volume_stats_capacity_bytes", "volume_size"},
});

template <std::size_t Count>
const ExporterMetric* find_exporter_metric(const std::array<ExporterMetric, Count>& all, std::string_view metric) {
  const auto found = std::ranges::find(all, metric, &ExporterMetric::exported);
  return found == all.end() ? nullptr : &*found;
}

}  // namespace

bool is_cluster_exporter_metric(std::string_view metric) {
  return find_exporter_metric(cluster_exporter_metrics, metric) != nullptr;
}

bool is_host_metric(std::string_view metric) { return find_exporter_metric(host_exporter_metrics, metric) != nullptr; }

void canonicalize_exporter_name(SeriesName& series) {
  const ExporterMetric* metric = find_exporter_metric(cluster_exporter_metrics, series.metric);
  if (metric == nullptr) metric = find_exporter_metric(host_exporter_metrics, series.metric);
  if (metric == nullptr) return;
  // In one file without `instance` labels, nothing else tells the exporters apart.
  series.set_label("__exporter", series.metric.substr(0, series.metric.find('_')));
  series.metric = metric->canonical;
  for (std::string_view rest = metric->labels; !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    std::string name{word.substr(0, word.find('='))};
    const std::string canonical{word.contains('=') ? word.substr(word.find('=') + 1) : word};
    if (!series.label("exported_" + name).empty()) name.insert(0, "exported_");
    series.set_label(canonical.empty() ? ignored_label_prefix + name : own_label_prefix + canonical, series.label(name));
    series.set_label(name, "");
  }
}

}  // namespace squall::doctor

#include "doctor/sources/jmx_names.h"

#include <algorithm>
#include <array>
#include <map>

namespace squall::doctor {
namespace {

using enum JmxKind;
using enum JmxScope;

constexpr std::string_view jmx_phase_target = "squall_broker_request_phase_seconds";

constexpr auto all_jmx_rules = std::to_array<JmxRule>({
    {"process.start_time_seconds", gauge, "squall_node_start_time_seconds"},
    {"process.cpu_seconds", counter},
    {"jvm.gc_collection_seconds_sum", counter},
    {"jvm.gc_collection_seconds_count", counter},
    {"kafka.server.app_info.start_time_ms"},
    {"kafka.server.kafkaserver.brokerstate"},
    {"kafka.server.kafkarequesthandlerpool.requesthandleravgidlepercent", meter},

    {"kafka.network.requestmetrics.requests", meter, "squall_broker_requests_total"},
    {"kafka.network.requestmetrics.errors", meter, "squall_broker_request_errors_total"},
    {"kafka.network.requestmetrics.totaltimems", timer, "squall_broker_request_seconds"},
    {"kafka.network.requestmetrics.requestqueuetimems", timer, jmx_phase_target, all, "phase", "queue"},
    {"kafka.network.requestmetrics.localtimems", timer, jmx_phase_target, all, "phase", "local"},
    {"kafka.network.requestmetrics.remotetimems", timer, jmx_phase_target, all, "phase", "remote"},
    {"kafka.network.requestmetrics.responsequeuetimems", timer, jmx_phase_target, all, "phase", "response_queue"},
    {"kafka.network.requestmetrics.responsesendtimems", timer, jmx_phase_target, all, "phase", "send"},
    {"kafka.server.socket_server_metrics.connection_count", gauge, "squall_broker_connections"},
    {"kafka.server.socket_server_metrics.connection_creation", counter, "squall_broker_accepted_connections_total"},
    {"kafka.server.socket_server_metrics.incoming_byte", counter, "squall_broker_received_bytes_total"},
    {"kafka.server.socket_server_metrics.outgoing_byte", counter, "squall_broker_sent_bytes_total"},
    {"kafka.log.logflushstats.logflushrateandtimems", timer, "squall_disk_operation_seconds", all, "operation", "sync"},
    {"kafka.log.logmanager.logdirectoryoffline", gauge, "squall_broker_log_directory_offline"},
    {"kafka.log.logcleanermanager.uncleanable_partitions_count", gauge, "squall_broker_cleaner_uncleanable_partitions"},

    {"kafka.controller.kafkacontroller.activecontrollercount", gauge, "squall_controller_active"},
    {"kafka.controller.kafkacontroller.globaltopiccount", gauge, "squall_controller_topics", active_controller},
    {"kafka.controller.kafkacontroller.globalpartitioncount", gauge, "squall_controller_partitions", active_controller},
    {"kafka.controller.kafkacontroller.offlinepartitionscount", gauge, "squall_controller_offline_partitions",
     active_controller},
    {"kafka.controller.kafkacontroller.preferredreplicaimbalancecount", gauge, "squall_controller_preferred_leader_imbalance",
     active_controller},
    {"kafka.controller.kafkacontroller.brokerregistrationstate", gauge, "squall_controller_broker_fenced", active_controller},
    {"kafka.controller.kafkacontroller.newactivecontrollerscount", gauge, "squall_quorum_leader_changes_total"},
    {"kafka.controller.controllerstats.uncleanleaderelections", meter, "squall_broker_unclean_leader_elections_total"},
    {"kafka.server.sessionexpirelistener.zookeeperexpires", meter, "squall_zookeeper_session_expirations_total"},
    {"kafka.server.raft_metrics.current_epoch", gauge, "squall_controller_epoch"},
    {"kafka.server.raft_metrics.current_leader", gauge, "squall_quorum_leader"},
    {"kafka.server.raft_metrics.number_of_voters", gauge, "squall_quorum_voters"},
    {"kafka.server.raft_metrics.high_watermark", gauge, "squall_quorum_high_watermark"},
    {"kafka.server.raft_metrics.log_end_offset", gauge, "squall_quorum_log_end_offset"},
    {"kafka.server.broker_metadata_metrics.last_applied_record_offset", gauge, "squall_metadata_applied_offset"},

    {"kafka.server.replicamanager.partitioncount", gauge, "squall_broker_partitions"},
    {"kafka.server.replicamanager.leadercount", gauge, "squall_broker_leader_partitions"},
    {"kafka.server.replicamanager.underreplicatedpartitions", gauge, "squall_broker_under_replicated_partitions"},
    {"kafka.server.replicamanager.underminisrpartitioncount", gauge, "squall_broker_under_min_isr_partitions"},
    {"kafka.server.replicamanager.atminisrpartitioncount", gauge, "squall_broker_at_min_isr_partitions"},
    {"kafka.server.replicamanager.offlinereplicacount", gauge, "squall_broker_offline_replicas"},
    {"kafka.server.replicamanager.isrshrinks", meter, "squall_broker_isr_shrinks_total"},
    {"kafka.server.replicamanager.isrexpands", meter, "squall_broker_isr_expands_total"},

    // The socket metrics miss the replica fetchers' connections, so record bytes stand for all traffic.
    {"kafka.server.brokertopicmetrics.bytesin", meter, "squall_network_received_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.replicationbytesin", meter, "squall_network_received_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.bytesout", meter, "squall_network_sent_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.replicationbytesout", meter, "squall_network_sent_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.bytesin", meter, "squall_broker_produced_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.bytesout", meter, "squall_broker_fetched_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.replicationbytesout", meter, "squall_broker_fetched_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.replicationbytesin", meter, "squall_broker_replication_received_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.replicationbytesout", meter, "squall_broker_replication_sent_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.reassignmentbytesin", meter, "squall_broker_reassignment_received_bytes_total",
     all_topics},
    {"kafka.server.brokertopicmetrics.reassignmentbytesout", meter, "squall_broker_reassignment_sent_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.bytesin", meter, "squall_topic_produced_bytes_total", per_topic},
    {"kafka.server.brokertopicmetrics.messagesin", meter, "squall_topic_produced_records_total", per_topic},
    {"kafka.server.brokertopicmetrics.bytesout", meter, "squall_topic_fetched_bytes_total", per_topic},

    {"kafka.log.log.size", gauge, "squall_partition_size_bytes"},
    {"kafka.log.log.logendoffset", gauge, "squall_partition_log_end_offset"},
    {"kafka.log.log.logstartoffset", gauge, "squall_partition_log_start_offset", led_partitions},
    {"kafka.cluster.partition.replicascount"},
    {"kafka.cluster.partition.insyncreplicascount", gauge, "squall_partition_in_sync_replicas", led_partitions},
    {"kafka.cluster.partition.laststableoffsetlag", gauge, "squall_partition_last_stable_offset_lag_records", led_partitions},

    {"kafka.server.group_coordinator_metrics.group_completed_rebalance_count", counter, "squall_broker_group_rebalances_total"},
    {"kafka.server.group_coordinator_metrics.consumer_group_rebalance_count", counter, "squall_broker_group_rebalances_total"},
});

// Removes what differs between rule files: case, punctuation and "PerSec".
std::string flatten_jmx_name(std::string_view name) {
  std::string flat;
  for (const char c : name) {
    if (c >= 'A' && c <= 'Z') flat += static_cast<char>(c - 'A' + 'a');
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) flat += c;
  }
  constexpr std::string_view rate = "persec";
  if (const std::size_t at = flat.find(rate); at != std::string::npos) flat.erase(at, rate.size());
  return flat;
}

// Maps each flattened spelling to its canonical name.
const std::map<std::string, std::string>& jmx_spellings() {
  static const std::map<std::string, std::string> spellings = [] {
    std::map<std::string, std::string> found;
    for (const JmxRule& rule : all_jmx_rules) {
      const auto add = [&](std::initializer_list<std::string_view> attributes, std::string_view suffix) {
        for (const std::string_view attribute : attributes) {
          found[flatten_jmx_name(rule.source).append(attribute)] = std::string{rule.source}.append(suffix);
        }
      };
      // Version 1 of the exporter appends _total to counters, and removes it from all other metrics.
      if (rule.kind == gauge || rule.kind == counter) add({"", "value", "total"}, "");
      if (rule.kind == meter) add({"count", "total", "counttotal"}, "");
      if (rule.kind != timer) continue;
      add({"count", "counttotal"}, ":count");
      add({"mean"}, ":mean");
      add({"50thpercentile"}, ":median");
    }
    return found;
  }();
  return spellings;
}

bool has_jmx_prefix(std::string_view metric) {
  return metric.starts_with("kafka_") || metric.starts_with("jvm_") || metric.starts_with("process_");
}

}  // namespace

std::span<const JmxRule> jmx_rules() { return all_jmx_rules; }

bool may_be_jmx_metric(std::string_view metric) {
  if (!has_jmx_prefix(metric)) return false;
  const std::string flat = flatten_jmx_name(metric);
  if (jmx_spellings().contains(flat) || jmx_spellings().contains(flat + "50thpercentile")) return true;
  const std::string type = flatten_jmx_name(metric.substr(0, metric.rfind('_')));
  const std::string attribute = flatten_jmx_name(metric.substr(metric.rfind('_')));
  if (attribute != "value" && attribute != "count" && attribute != "mean") return false;
  return std::ranges::any_of(jmx_spellings(), [&](const auto& spelling) {
    return spelling.first.starts_with(type) && spelling.first.ends_with(attribute);
  });
}

bool canonicalize_jmx_name(SeriesName& series) {
  if (!has_jmx_prefix(series.metric)) return false;
  std::string flat = flatten_jmx_name(series.metric);
  if (const std::string_view quantile = series.label("quantile"); !quantile.empty()) {
    if (quantile != "0.5" && quantile != "0.50") return false;
    flat += "50thpercentile";
  }
  auto found = jmx_spellings().find(flat);
  if (found == jmx_spellings().end() && !series.label("name").empty()) {
    std::string spelled = series.metric;
    found = jmx_spellings().find(flatten_jmx_name(spelled.insert(spelled.rfind('_'), series.label("name"))));
  }
  if (found == jmx_spellings().end()) return false;
  series.metric = found->second;
  SeriesName renamed;
  for (const auto& [key, value] : series.labels) {
    if (key != "name" && key != "quantile") renamed.set_label(flatten_jmx_name(key), value);
  }
  series.labels = std::move(renamed.labels);
  return true;
}

}  // namespace squall::doctor

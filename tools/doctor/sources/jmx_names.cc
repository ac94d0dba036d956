#include "tools/doctor/sources/jmx_names.h"

#include <algorithm>
#include <array>
#include <map>

#include "tools/doctor/model/node_names.h"

namespace squall::doctor {
namespace {

using enum JmxKind;
using enum JmxScope;

constexpr std::string_view jmx_phase_target = "squall_broker_request_phase_seconds";
constexpr std::string_view jmx_requests = "kafka.network.requestmetrics.requests";
constexpr std::string_view jmx_errors = "kafka.network.requestmetrics.errors";

constexpr auto all_jmx_rules = std::to_array<JmxRule>({
    {"process.start_time_seconds", gauge, "squall_node_start_time_seconds"},
    {"process.cpu_seconds", counter},
    {"jvm.gc_collection_seconds_sum", counter},
    {"jvm.gc_collection_seconds_count", counter},
    {"kafka.server.app_info.start_time_ms"},
    {"kafka.server.kafkaserver.brokerstate"},
    {"kafka.server.kafkarequesthandlerpool.requesthandleravgidlepercent", meter},
    {"kafka.server.kafkarequesthandlerpool.brokerrequesthandleravgidlepercent", meter},
    {"kafka.network.socketserver.networkprocessoravgidlepercent"},
    {"process.open_fds", gauge, "squall_process_open_fds"},
    {"process.max_fds", gauge, "squall_process_max_fds"},
    {"jvm.memory_used_bytes", gauge, "squall_process_heap_used_bytes", heap},
    {"jvm.memory_max_bytes", gauge, "squall_process_heap_max_bytes", heap},
    {"kafka.server.kafkaserver.linux_disk_read_bytes", counter, "squall_disk_cold_read_bytes_total"},
    {"kafka.server.kafkaserver.linux_disk_write_bytes", counter, "squall_disk_written_bytes_total"},

    {jmx_requests, meter, "squall_broker_requests_total"},
    {jmx_errors, meter, "squall_broker_errors_total", summed},
    {jmx_errors, meter, "squall_broker_request_errors_total"},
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
    {"kafka.log.logcleaner.deadthreadcount", gauge, "squall_broker_cleaner_dead_threads"},
    {"kafka.server.delayedoperationpurgatory.purgatorysize", gauge, "squall_broker_requests_in_purgatory", fetches},

    {"kafka.server.socket_server_metrics.failed_authentication", counter, "squall_broker_sasl_logins_total", by_listener,
     "result", "failed"},
    {"kafka.server.socket_server_metrics.failed_reauthentication", counter, "squall_broker_sasl_logins_total", by_listener,
     "result", "failed"},
    {"kafka.server.socket_server_metrics.successful_authentication", counter, "squall_broker_sasl_logins_total", by_listener,
     "result", "authenticated"},
    {"kafka.server.socket_server_metrics.expired_connections_killed_count", counter,
     "squall_broker_sasl_expired_sessions_total", by_listener},
    {"kafka.server.plugins.authorization_denied", counter, "squall_acl_denied_total"},
    {"kafka.server.plugins.authorization_allowed", counter, "squall_acl_allowed_total"},
    {"kafka.server.produce.throttle_time", gauge, "", all, "quota", "producer_byte_rate"},
    {"kafka.server.fetch.throttle_time", gauge, "", all, "quota", "consumer_byte_rate"},
    {"kafka.server.request.throttle_time", gauge, "", all, "quota", "request_percentage"},
    {"kafka.server.controllermutation.throttle_time", gauge, "", all, "quota", "controller_mutation_rate"},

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
    {"kafka.server.broker_metadata_metrics.last_applied_record_lag_ms", milliseconds, "squall_metadata_age_seconds"},
    {"kafka.controller.kafkacontroller.activebrokercount", gauge, "squall_controller_active_brokers", active_controller},

    {"kafka.server.replicamanager.partitioncount", gauge, "squall_broker_partitions"},
    {"kafka.server.replicamanager.leadercount", gauge, "squall_broker_leader_partitions"},
    {"kafka.server.replicamanager.underreplicatedpartitions", gauge, "squall_broker_under_replicated_partitions"},
    {"kafka.server.replicamanager.underminisrpartitioncount", gauge, "squall_broker_under_min_isr_partitions"},
    {"kafka.server.replicamanager.atminisrpartitioncount", gauge, "squall_broker_at_min_isr_partitions"},
    {"kafka.server.replicamanager.offlinereplicacount", gauge, "squall_broker_offline_replicas"},
    {"kafka.server.replicamanager.isrshrinks", meter, "squall_broker_isr_shrinks_total"},
    {"kafka.server.replicamanager.isrexpands", meter, "squall_broker_isr_expands_total"},
    {"kafka.server.replicamanager.reassigningpartitions", gauge, "squall_controller_reassigning_partitions"},
    {"kafka.server.fetcherlagmetrics.consumerlag"},
    {"kafka.server.replicafetchermanager.failedpartitionscount", gauge, "squall_broker_fetcher_failed_partitions"},
    {"kafka.server.replicafetchermanager.deadthreadcount", gauge, "squall_broker_fetcher_dead_threads"},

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
    {"kafka.server.brokertopicmetrics.failedproducerequests", meter, "squall_broker_request_errors_total", per_topic, "api",
     "Produce", jmx_errors},
    {"kafka.server.brokertopicmetrics.failedfetchrequests", meter, "squall_broker_request_errors_total", per_topic, "api",
     "Fetch", jmx_errors},
    {"kafka.server.brokertopicmetrics.totalproducerequests", meter, "squall_broker_requests_total", all_topics, "api",
     "Produce", jmx_requests},
    {"kafka.server.brokertopicmetrics.totalfetchrequests", meter, "squall_broker_requests_total", all_topics, "api", "Fetch",
     jmx_requests},
    {"kafka.server.brokertopicmetrics.failedproducerequests", meter, "squall_topic_failed_produce_requests_total", per_topic},
    {"kafka.server.brokertopicmetrics.failedfetchrequests", meter, "squall_topic_failed_fetch_requests_total", per_topic},
    {"kafka.server.brokertopicmetrics.bytesrejected", meter, "squall_topic_rejected_bytes_total", per_topic},

    {"kafka.server.brokertopicmetrics.remotecopybytes", meter, "squall_broker_remote_copy_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotecopyrequests", meter, "squall_broker_remote_copy_segments_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotecopyerrors", meter, "squall_broker_remote_copy_errors_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotefetchrequests", meter, "squall_broker_remote_fetch_requests_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotefetchbytes", meter, "squall_broker_remote_fetch_bytes_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotefetcherrors", meter, "squall_broker_remote_fetch_errors_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotedeleterequests", meter, "squall_broker_remote_delete_segments_total", all_topics},
    {"kafka.server.brokertopicmetrics.remotedeleteerrors", meter, "squall_broker_remote_delete_errors_total", all_topics},
    {"kafka.server.brokertopicmetrics.buildremotelogauxstaterequests", meter, "squall_broker_remote_restores_total",
     all_topics},
    {"kafka.server.brokertopicmetrics.buildremotelogauxstateerrors", meter, "squall_broker_remote_restore_errors_total",
     all_topics},
    {"kafka.server.brokertopicmetrics.remotecopylagbytes", gauge, "squall_partition_remote_copy_lag_bytes", per_topic},
    {"kafka.server.brokertopicmetrics.remotecopylagsegments", gauge, "squall_partition_remote_copy_lag_segments", per_topic},
    {"kafka.server.brokertopicmetrics.remotedeletelagsegments", gauge, "squall_partition_remote_delete_lag_segments",
     per_topic},

    {"kafka.log.log.size", gauge, "squall_partition_size_bytes"},
    {"kafka.log.log.logendoffset", gauge, "squall_partition_log_end_offset"},
    {"kafka.log.log.logstartoffset", gauge, "squall_partition_log_start_offset", led_partitions},
    {"kafka.cluster.partition.replicascount"},
    {"kafka.cluster.partition.insyncreplicascount", gauge, "squall_partition_in_sync_replicas", led_partitions},
    {"kafka.cluster.partition.laststableoffsetlag", gauge, "squall_partition_last_stable_offset_lag_records", led_partitions},

    {"kafka.server.group_coordinator_metrics.group_completed_rebalance_count", counter, "squall_broker_group_rebalances_total"},
    {"kafka.server.group_coordinator_metrics.consumer_group_rebalance_count", counter, "squall_broker_group_rebalances_total"},
    {"kafka.server.addpartitionstotxnmanager.verificationfailurerate", meter,
     "squall_broker_transaction_verification_failures_total"},
    {"kafka.coordinator.transaction.transactionmarkerchannelmanager.unknowndestinationqueuesize", gauge,
     "squall_broker_transaction_markers_pending"},
});

// Removes what differs between rule files: case, punctuation and "PerSec".
std::string flatten_jmx_name(std::string_view name) {
  std::string flat = flattened_name(name);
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
      // Confluent's rules give Count no suffix.
      if (rule.kind == meter) {
        add({"", "count", "total", "counttotal"}, "");
        add({"oneminuterate"}, ":rate");
      } else if (rule.kind == timer) {
        add({"", "count", "total", "counttotal"}, ":count");
        add({"mean"}, ":mean");
        add({"quantile"}, ":quantile");
      } else {
        add({"", "value", "total"}, "");
      }
    }
    // The names of version 0.
    found["jvmmemorybytesused"] = "jvm.memory_used_bytes";
    found["jvmmemorybytesmax"] = "jvm.memory_max_bytes";
    return found;
  }();
  return spellings;
}

bool is_jmx_candidate(std::string_view metric) {
  if (metric.ends_with("handleravgidle_percent")) return false;  // the mean since the start of the process
  return metric.starts_with("kafka_") || metric.starts_with("jvm_") || metric.starts_with("process_");
}

// Moves the value between `_TAG_` and `next` from the metric's name to a label. Returns false if there is none.
bool move_tag_to_label(SeriesName& series, const std::string& tag, std::string_view next) {
  const std::size_t start = series.metric.find("_" + tag + "_");
  if (start == std::string::npos) return false;
  const std::size_t value = start + tag.size() + 2;
  const std::size_t end = series.metric.find(next, value);
  if (end == std::string::npos) return false;
  series.set_label(tag, series.metric.substr(value, end - value));
  series.metric.erase(start, end - start);
  return true;
}

// The example rules for KRaft put the tags of Kafka's own metrics into the name, and the other rules have oddities too.
void unfold_jmx_name(SeriesName& series) {
  std::string& name = series.metric;
  if (name.starts_with("kafka_server_socket_server_metrics_listener_")) {
    if (move_tag_to_label(series, "listener", "_networkprocessor_")) move_tag_to_label(series, "networkprocessor", "_");
  } else if (name.starts_with("kafka_server_app_info_") && name.ends_with("_start_time_ms")) {
    if (move_tag_to_label(series, "id", "_start_time_ms")) name = "kafka_server_app_info_start_time_ms";
  } else if (name == "kafka_server_quota_throttle_time") {
    name = "kafka_server_" + std::string{series.label("resource")} + "_throttle_time";
  } else if (name.ends_with("_throttle_time")) {
    move_tag_to_label(series, "client_id", "_throttle_time");
    move_tag_to_label(series, "user", "_throttle_time");
  } else if (name.ends_with("thPercentile") || name.ends_with("thpercentile")) {
    const std::size_t digits = name.rfind('_') + 1;
    series.set_label("quantile", "0." + name.substr(digits, name.rfind("th") - digits));
    name.erase(digits - 1);
  }
  if (!series.label("quantile").empty()) name += "_quantile";
}

// The scraper's labels keep their spelling, by which they match those of `up`.
std::string canonical_jmx_label(const std::string& name) {
  const std::string flat = flattened_name(name);
  return flat == "clientid" || flat == "logdirectory" || flat == "isfuture" || flat == "delayedoperation" ? flat : name;
}

}  // namespace

std::span<const JmxRule> jmx_rules() { return all_jmx_rules; }

bool may_be_jmx_metric(std::string_view metric) {
  if (!is_jmx_candidate(metric)) return false;
  SeriesName example{std::string{metric}, {{"id", "0"}, {"resource", "Produce"}}};
  if (canonicalize_jmx_name(example)) return true;
  const std::string type = flatten_jmx_name(metric.substr(0, metric.rfind('_')));
  const std::string attribute = flatten_jmx_name(metric.substr(metric.rfind('_')));
  if (attribute != "value" && attribute != "count" && attribute != "mean" && attribute != "oneminuterate") return false;
  return std::ranges::any_of(jmx_spellings(), [&](const auto& spelling) {
    return spelling.first.starts_with(type) && spelling.first.ends_with(attribute);
  });
}

bool may_jmx_series_repeat(std::string_view canonical) {
  return canonical.ends_with(":rate") || canonical.ends_with("idlepercent") || canonical.ends_with("start_time_ms") ||
         !canonical.starts_with("kafka.");
}

bool canonicalize_jmx_name(SeriesName& series) {
  if (!is_jmx_candidate(series.metric)) return false;
  unfold_jmx_name(series);
  auto found = jmx_spellings().find(flatten_jmx_name(series.metric));
  const std::string_view bean = series.label(series.label("exported_name").empty() ? "name" : "exported_name");
  if (found == jmx_spellings().end() && !bean.empty()) {
    std::string spelled = series.metric;
    found = jmx_spellings().find(flatten_jmx_name(spelled.insert(spelled.rfind('_'), bean)));
  }
  if (found == jmx_spellings().end()) return false;
  series.metric = found->second;
  SeriesName renamed;
  for (const auto& [key, value] : series.labels) {
    if (key != "name" && key != "exported_name") renamed.set_label(canonical_jmx_label(key), value);
  }
  if (series.metric == "kafka.server.app_info.start_time_ms") {
    if (renamed.label("id").empty()) renamed.set_label("id", renamed.label("clientid"));
    if (renamed.label("id").empty()) return false;
  }
  series.labels = std::move(renamed.labels);
  return true;
}

}  // namespace squall::doctor

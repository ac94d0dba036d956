#include <map>

#include "reports/run/cluster_report.h"
#include "reports/run/impact_report.h"
#include "reports/run/json.h"
#include "reports/run/waiver_report.h"

namespace squall::scenarios {
namespace {

Json with_lag(Json row, const Lag& lag) {
  row.add({{"lag_records", lag.records}, {"lag_s", seconds_json(lag.time)}});
  return row;
}

Json latency_json(const LatencySummary& latency) {
  return Json::object({{"count", latency.count},
                       {"p50_s", seconds_json(latency.p50)},
                       {"p99_s", seconds_json(latency.p99)},
                       {"max_s", seconds_json(latency.max)}});
}

Json acks_latency_json(const AcksLatency& one) {
  return Json::object(
      {{"acks", one.acks}, {"produce", latency_json(one.produce)}, {"end_to_end", latency_json(one.end_to_end)}});
}

Json loss_json(const Loss& one) {
  return Json::object({{"partition", one.partition},
                       {"first_offset", one.first_offset},
                       {"last_offset", one.last_offset},
                       {"records", one.records},
                       {"cause", to_string(one.cause)},
                       {"cause_text", describe(one.cause)},
                       {"at_s", seconds_json(one.at)},
                       {"first_acked_s", seconds_json(one.first_acked)},
                       {"last_acked_s", seconds_json(one.last_acked)}});
}

Json expiry_json(const Expiry& one) {
  return Json::object({{"consumer", one.consumer},
                       {"partition", one.partition},
                       {"first_offset", one.first_offset},
                       {"last_offset", one.last_offset},
                       {"records", one.records()},
                       {"at_s", seconds_json(one.at)}});
}

Json full_disk_json(const FullDisk& disk) {
  return Json::object({{"node", disk.node}, {"at_s", seconds_json(disk.at.time_since_epoch())}});
}

Json skip_json(const Skip& one) {
  return Json::object({{"consumer", one.consumer},
                       {"partition", one.partition},
                       {"first_offset", one.first_offset},
                       {"last_offset", one.last_offset},
                       {"records", one.records()},
                       {"cause", to_string(one.cause)},
                       {"cause_text", describe(one.cause)},
                       {"at_s", seconds_json(one.at)}});
}

Json skips_by_cause_json(const Impact& impact) {
  std::map<SkipCause, std::int64_t> totals;
  for (const ConsumerImpact& one : impact.consumers) {
    for (const auto& [cause, records] : one.skipped) totals[cause] += records;
  }
  Json json = Json::object();
  for (const auto& [cause, records] : totals) json.add(to_string(cause), records);
  return json;
}

Json operation_impact_json(const OperationImpact& one) {
  return Json::object({{"workload", one.workload},
                       {"operation", to_string(one.operation)},
                       {"failed", one.failed},
                       {"outage_s", seconds_json(one.outage)},
                       {"latency", latency_json(one.latency)}});
}

Json outage_json(const Outage& one) {
  Json json = Json::object({{"partition", one.partition},
                            {"kind", one.kind == OutageKind::write ? "write" : "read"},
                            {"begin_s", seconds_json(one.begin)},
                            {"end_s", seconds_json(one.end)}});
  if (!one.workload.empty()) json.add("workload", one.workload);
  return json;
}

Json failed_sends_json(const FailedSends& one) {
  return Json::object({{"begin_s", seconds_json(one.begin.time_since_epoch())},
                       {"end_s", seconds_json(one.end.time_since_epoch())},
                       {"records", one.records}});
}

Json client_error_json(const ClientErrorCount& one) {
  Json json = Json::object({{"name", one.name}, {"client", one.client}, {"count", one.count}});
  if (one.omitted > 0) json.add("real_count", one.real_count());
  return json;
}

Json rebalance_json(const RebalanceCount& one) {
  return Json::object(
      {{"group", one.group}, {"reason", one.reason}, {"count", one.count}, {"first_s", seconds_json(one.first)}});
}

Json partition_json(const PartitionImpact& one) {
  return with_lag(Json::object({{"partition", one.partition},
                                {"records", one.load.records},
                                {"bytes", one.load.bytes},
                                {"records_lost", one.lost},
                                {"records_duplicated", one.duplicated},
                                {"outage_s", seconds_json(one.write_outage)},
                                {"read_outage_s", seconds_json(one.read_outage)}}),
                  one.lag);
}

Json broker_json(const BrokerImpact& one) {
  return with_lag(Json::object({{"broker", one.broker}, {"records", one.load.records}, {"bytes", one.load.bytes}}), one.lag);
}

Json consumer_json(const ConsumerImpact& one) {
  return with_lag(Json::object({{"consumer", one.consumer},
                                {"records", one.records},
                                {"records_redelivered", one.redelivered},
                                {"records_expired", one.expired}}),
                  one.lag);
}

Json reread_json(const scenarios::Reread& one) {
  return Json::object(
      {{"consumer", one.consumer}, {"cause", to_string(one.cause)}, {"at_s", seconds_json(one.at)}, {"records", one.records}});
}

Json consumer_backlog_json(const scenarios::Backlog& one) {
  return Json::object({{"consumer", one.consumer},
                       {"records", one.records},
                       {"records_per_second", one.records_per_second},
                       {"expected_end_s", one.expected_end ? seconds_json(*one.expected_end) : Json{}}});
}

Json commit_gap_json(const CommitGap& one) {
  return Json::object({{"group", one.group}, {"commit_gap_s", seconds_json(one.length)}, {"begin_s", seconds_json(one.begin)}});
}

Json member_json(const MemberImpact& one) {
  return with_lag(Json::object({{"consumer", one.consumer}, {"member", one.member}, {"records", one.records}}), one.lag);
}

Json transactions_json(const std::optional<TransactionCounts>& counts) {
  if (!counts) return {};
  return Json::object({{"committed", counts->committed},
                       {"aborted", counts->aborted},
                       {"unknown", counts->unknown},
                       {"torn", counts->torn},
                       {"lost", counts->lost},
                       {"aborted_reads", counts->aborted_reads},
                       {"inputs_duplicated", counts->inputs_duplicated},
                       {"inputs_skipped", counts->inputs_skipped},
                       {"producers_fenced", counts->producers_fenced},
                       {"records_read", counts->records_read}});
}

Json keyed_tables_json(const std::optional<TableImpact>& tables) {
  if (!tables) return {};
  return Json::object({{"keys", tables->keys},
                       {"keys_lost", tables->keys_lost},
                       {"keys_returned", tables->keys_returned},
                       {"complete", tables->complete}});
}

Json mirror_impact_json(const MirrorImpact& one) {
  return Json::object({{"topic", one.topic},
                       {"state", one.state},
                       {"reason", one.reason},
                       {"records_mirrored", one.records_mirrored},
                       {"records_lost", one.records_lost}});
}

Json link_impact_json(const std::optional<LinkImpact>& link) {
  if (!link) return {};
  return Json::object(
      {{"records_mirrored", link->records_mirrored},
       {"records_expired", link->records_expired},
       {"lag_records", link->lag_records},
       {"lag_s", seconds_json(link->lag_time)},
       {"cutover", link->cutover.empty() ? Json{} : Json{link->cutover}},
       {"records_lost", link->records_lost},
       {"destination_records_lost", link->destination_records_lost ? Json(*link->destination_records_lost) : Json{}},
       {"transactions_aborted", link->transactions_aborted},
       {"records_redelivered", link->records_redelivered},
       {"recovery_s", link->recovery_time ? seconds_json(*link->recovery_time) : Json{}},
       {"initial_copy_s", link->initial_copy_time ? seconds_json(*link->initial_copy_time) : Json{}},
       {"mirrors", Json::array(link->mirrors, mirror_impact_json)}});
}

Json partition_increase_json(const PartitionIncrease& one) {
  return Json::object({{"topic", one.topic},
                       {"at_s", seconds_json(one.at)},
                       {"before", one.before},
                       {"after", one.after},
                       {"keyed_records", one.keyed_records},
                       {"moved_records", one.moved_records},
                       {"keys_moved_at_s", one.keys_moved_at ? seconds_json(*one.keys_moved_at) : Json{}}});
}

Json unrecovered_json(const UnrecoveredPartition& one) {
  return Json::object({{"partition", one.topic + "/" + std::to_string(one.index)}, {"state", to_string(one.state)}});
}

Json explanation_step_json(const ExplanationStep& step) {
  return Json::object({{"at_s", seconds_json(step.at)}, {"kind", step.kind}, {"node", step.node}, {"text", step.text}});
}

}  // namespace

Json impact_json(const Impact& impact) {
  Json json = Json::object({{"summary", summary_of(impact)},
                            {"complete", impact.complete},
                            {"records_acked", impact.records_acked},
                            {"records_lost", impact.records_lost},
                            {"records_duplicated", impact.records_duplicated},
                            {"records_redelivered", impact.records_redelivered},
                            {"records_expired", impact.records_expired},
                            {"records_failed", impact.records_failed},
                            {"outage_s", seconds_json(impact.write_outage)},
                            {"read_outage_s", seconds_json(impact.read_outage)},
                            {"lag_records", impact.lag.records},
                            {"lag_s", seconds_json(impact.lag.time)},
                            {"lag_measured", !impact.consumers.empty()},  // the released keys stay numbers
                            {"produce_latency", latency_json(impact.produce_latency)},
                            {"end_to_end_latency", latency_json(impact.end_to_end_latency)},
                            {"latency_by_acks", Json::array(impact.latency_by_acks, acks_latency_json)},
                            {"losses", Json::array(impact.losses, loss_json)},
                            {"expired", Json::array(impact.expired, expiry_json)},
                            {"outages", Json::array(impact.outages, outage_json)},
                            {"errors", Json::array(impact.errors, client_error_json)},
                            {"rebalances", Json::array(impact.rebalances, rebalance_json)},
                            {"partitions", Json::array(impact.partitions, partition_json)},
                            {"brokers", Json::array(impact.brokers, broker_json)},
                            {"consumers", Json::array(impact.consumers, consumer_json)},
                            {"members", Json::array(impact.members, member_json)},
                            {"transactions", transactions_json(impact.transactions)},
                            {"tables", keyed_tables_json(impact.tables)},
                            {"link", link_impact_json(impact.link)},
                            {"waived", Json::array(impact.waived, waiver_json)},
                            {"notes", Json::array(impact.notes)},
                            {"records_preloaded", impact.records_preloaded},
                            {"records_unsent", impact.records_unsent ? Json{*impact.records_unsent} : Json{}},
                            {"records_skipped", impact.records_skipped ? Json{*impact.records_skipped} : Json{}},
                            {"skipped_by_cause", skips_by_cause_json(impact)},
                            {"skipped", Json::array(impact.skipped, skip_json)},
                            {"rereads", Json::array(impact.rereads, reread_json)},
                            {"backlogs", Json::array(impact.backlogs, consumer_backlog_json)},
                            {"full_disks", Json::array(impact.full_disks, full_disk_json)},
                            {"operations", Json::array(impact.operations, operation_impact_json)},
                            {"scale", impact.scale},
                            {"distorted", Json::array(impact.distorted)}});
  const std::optional<Duration> commit_gap = longest_commit_gap(impact);
  json.add("commit_gap_s", commit_gap ? seconds_json(*commit_gap) : Json{});
  json.add("commit_gaps", Json::array(impact.commit_gaps, commit_gap_json));
  if (!impact.failed_sends.empty()) json.add("failed_sends", Json::array(impact.failed_sends, failed_sends_json));
  if (impact.was_load_shed) json.add("load_shed", true);
  if (impact.has_real_clients) json.add("records_ambiguous", impact.records_ambiguous);
  if (!impact.added_partitions.empty())
    json.add("added_partitions", Json::array(impact.added_partitions, partition_increase_json));
  if (const ServerLoss& loss = impact.server_loss; !loss.servers.empty()) {
    json.add("lost_servers", Json::array(loss.servers));
    json.add("quorum_lost", loss.has_lost_quorum);
    json.add("never_recovered", Json::array(loss.partitions, unrecovered_json));
  }
  std::map<std::string_view, std::vector<Json>> features;
  for (const scenarios::FeatureFigures& one : impact.features) {
    Json& figures = features[one.key].emplace_back(Json::object({{"name", one.subject}}));
    for (const auto& count : one.counts) figures.add(std::string{count.key}, count.value);
  }
  for (const auto& [key, list] : features) json.add(std::string{key}, Json::array(list));
  add_cluster_json(impact.cluster, json);
  return json;
}

Json explanation_json(const Explanation& explanation) {
  return Json::object({{"subject", explanation.subject},
                       {"summary", explanation.summary},
                       {"steps", Json::array(explanation.steps, explanation_step_json)}});
}

}  // namespace squall::scenarios

#include <cmath>

#include "tools/doctor/model/node_names.h"
#include "tools/doctor/reports/text/doctor_report.h"
#include "tools/doctor/reports/text/outlook_report.h"

namespace squall::reports {
namespace {

template <class Value>
Json known_or_null(const std::optional<Value>& value) {
  return value ? Json{*value} : Json{};
}

Json score_json(std::optional<double> score) { return score ? Json{std::llround(*score)} : Json{}; }

Json doctor_evidence_json(const doctor::Evidence& one) {
  return Json::object({{"text", one.text},
                       {"metric", one.metric.empty() ? Json{} : Json{one.metric}},
                       {"value", one.value},
                       {"reference", known_or_null(one.reference)}});
}

Json doctor_scope_json(const doctor::ClusterInfo& cluster, const doctor::Scope& scope) {
  const auto node_name = [&cluster](NodeId id) {
    const auto node = cluster.nodes.find(id);
    return Json{node == cluster.nodes.end() || node->second.has_id ? std::to_string(id.value()) : node->second.instance};
  };
  return Json::object({{"nodes", Json::array(scope.nodes, node_name)},
                       {"topics", Json::array(scope.topics)},
                       {"shared", Json::array(scope.shared)}});
}

Json doctor_finding_json(const doctor::ClusterInfo& cluster, const doctor::Finding& one) {
  return Json::object({{"cause", one.cause},
                       {"subject", one.subject},
                       {"severity", name_of(one.severity)},
                       {"summary", one.summary},
                       {"evidence", Json::array(one.evidence, doctor_evidence_json)},
                       {"remedy", one.remedy},
                       {"since_ms", known_or_null(one.since_ms)},
                       {"until_ms", known_or_null(one.until_ms)},
                       {"scope", doctor_scope_json(cluster, one.scope)},
                       {"changed_with", Json::array(one.changed_with, doctor_evidence_json)},
                       {"symptom_of", known_or_null(one.symptom_of)}});
}

Json doctor_cluster_json(const doctor::ClusterInfo& cluster) {
  std::size_t partitions = 0;
  for (const auto& [name, topic] : cluster.topics) partitions += topic.partitions.size();
  const auto node_json = [](const auto& entry) {
    const doctor::NodeInfo& node = entry.second;
    return Json::object({{"id", node.has_id ? Json{entry.first} : Json{}},
                         {"instance", node.instance},
                         {"address", node.address},
                         {"rack", node.rack},
                         {"is_broker", node.is_broker},
                         {"is_controller", node.is_controller},
                         {"is_alive", known_or_null(node.is_alive)}});
  };
  return Json::object({{"id", cluster.id},
                       {"software", cluster.software},
                       {"active_controller", known_or_null(doctor::real_node_id(cluster, cluster.active_controller))},
                       {"nodes", Json::array(cluster.nodes, node_json)},
                       {"topics", cluster.topics.size()},
                       {"partitions", partitions},
                       {"groups", cluster.groups.size()}});
}

Json doctor_load_json(const doctor::ClusterInfo& cluster, const doctor::PartitionLoad& one) {
  const std::optional<NodeId> leader = doctor::real_node_id(cluster, one.leader);
  return Json::object({{"topic", one.topic},
                       {"partition", one.partition},
                       {"leader", known_or_null(leader)},
                       {"leader_instance", leader == one.leader ? Json{} : Json{doctor::id_or_instance(cluster, *one.leader)}},
                       {"records_per_second", known_or_null(one.records_per_second)},
                       {"bytes_per_second", known_or_null(one.bytes_per_second)},
                       {"size_bytes", known_or_null(one.size_bytes)}});
}

Json doctor_lag_json(const doctor::PartitionLag& one) {
  return Json::object({{"group", one.group},
                       {"topic", one.topic},
                       {"partition", one.partition},
                       {"records", one.records},
                       {"seconds", known_or_null(one.seconds)},
                       {"consumed_per_second", known_or_null(one.consumed_per_second)}});
}

Json doctor_flow_json(const doctor::Flow& one) {
  return Json::object({{"kind", one.kind == doctor::Flow::Kind::produce ? "produce" : "consume"},
                       {"client", one.client},
                       {"topic", one.topic},
                       {"records_per_second", known_or_null(one.records_per_second)},
                       {"bytes_per_second", known_or_null(one.bytes_per_second)},
                       {"lag_records", known_or_null(one.lag_records)}});
}

}  // namespace

Json doctor_json(const doctor::Report& report) {
  const auto component = [](const doctor::HealthComponent& one) {
    return Json::object({{"name", one.name}, {"score", score_json(one.score)}, {"detail", one.detail}});
  };
  const auto finding = [&report](const doctor::Finding& one) { return doctor_finding_json(report.cluster, one); };
  const auto load = [&report](const doctor::PartitionLoad& one) { return doctor_load_json(report.cluster, one); };
  const auto blind_spot = [](const doctor::BlindSpot& one) { return Json::object({{"what", one.what}, {"why", one.why}}); };
  const auto skipped = [](const doctor::SkippedCause& one) { return Json::object({{"cause", one.cause}, {"why", one.why}}); };
  return Json::object({{"status", name_of(report.status())},
                       {"partial", report.is_partial()},
                       {"score", score_json(report.score)},
                       {"components", Json::array(report.components, component)},
                       {"findings", Json::array(report.findings, finding)},
                       {"blind_spots", Json::array(report.blind_spots, blind_spot)},
                       {"not_judged", Json::array(report.not_judged, skipped)},
                       {"sources", Json::array(report.sources)},
                       {"window", Json::object({{"from_ms", report.window.from_ms}, {"to_ms", report.window.to_ms}})},
                       {"cluster", doctor_cluster_json(report.cluster)},
                       {"load", Json::array(report.load, load)},
                       {"lag", Json::array(report.lag, doctor_lag_json)},
                       {"flows", Json::array(report.flows, doctor_flow_json)},
                       {"outlook", outlook_json(report)}});
}

}  // namespace squall::reports

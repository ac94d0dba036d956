#include "reports/run/waiver_report.h"

#include <fmt/format.h>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/json.h"
#include "reports/run/report.h"

namespace squall::scenarios {
namespace {

Json typed_subject_json(const StoredSubject& subject) {
  Json json = Json::object();
  const auto add = [&](std::string_view key, const auto& value, const auto& unset) {
    if (value != unset) json.add(key, value);
  };
  add("topic", subject.topic, "");
  add("partition", subject.partition, -1);
  add("from_offset", subject.offsets.from, INT64_MIN);
  add("to_offset", subject.offsets.to, INT64_MAX);
  add("node_id", subject.server.value(), -1);
  add("node", subject.node, "");
  add("group", subject.group, "");
  add("client", subject.producer + 1, 0);
  add("from_sequence", subject.sequences.from, INT64_MIN);
  add("to_sequence", subject.sequences.to, INT64_MAX);
  add("transaction", subject.transaction, -1);
  add("item", subject.item, "");
  return json;
}

Json waiver_record_json(const WaiverRecord& record) {
  return Json::object({{"scope", typed_subject_json(record.scope)},
                       {"cause", record.cause.event},
                       {"cause_s", seconds_json(record.cause.at)},
                       {"from_s", seconds_json(record.from)},
                       {"until_s", record.until == end_of_time ? Json{} : seconds_json(record.until)},
                       {"comparisons", record.comparisons},
                       {"anomalies", record.anomalies},
                       {"first_anomaly", record.first_anomaly ? finding_json(*record.first_anomaly) : Json{}}});
}

}  // namespace

Json finding_json(const Finding& finding) {
  Json json = Json::object({{"check", finding.check},
                            {"what", finding.what},
                            {"at_s", seconds_json(finding.at)},
                            {"code", finding.code},
                            {"subject", typed_subject_json(finding.subject)}});
  if (!finding.cluster.empty()) json.add("cluster", finding.cluster);
  return json;
}

Json waiver_json(const Waiver& waiver) {
  Json json = Json::object({{"checks", Json::array(waiver.checks)},
                            {"subject", waiver.subject},
                            {"reason", waiver.reason},
                            {"rule", waiver.rule},
                            {"opened", waiver.opened},
                            {"comparisons", waiver.comparisons},
                            {"anomalies", waiver.anomalies},
                            {"records", Json::array(waiver.records, waiver_record_json)}});
  if (!waiver.cluster.empty()) json.add("cluster", waiver.cluster);
  return json;
}

std::string waiver_records_text(const Waiver& waiver, bool all) {
  std::string text = fmt::format("    rule {}: opened {}; {} waived, {} failed\n", waiver.rule, counted(waiver.opened, "time"),
                                 counted(waiver.comparisons, "comparison"), waiver.anomalies);
  for (const WaiverRecord& record : waiver.records) {
    text +=
        fmt::format("    {}, {}: waives {} until {}\n", show_time(record.cause.at), printable(record.cause.event),
                    printable(record.name_of(record.scope)), record.until == end_of_time ? "the end" : show_time(record.until));
    if (const auto& anomaly = record.first_anomaly)
      text += fmt::format("      first anomaly, at {}: {}\n", show_time(anomaly->at), printable(anomaly->what));
    if (!all) break;
  }
  return text;
}

}  // namespace squall::scenarios

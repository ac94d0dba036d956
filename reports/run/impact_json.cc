#include "reports/run/impact_report.h"

namespace squall::scenarios {
namespace {

template <class Rows, class WriteRow>
void write_rows(JsonWriter& json, std::string_view key, const Rows& rows, const WriteRow& write_row) {
  json.key(key).begin_array();
  for (const auto& row : rows) {
    json.begin_object();
    write_row(row);
    json.end_object();
  }
  json.end_array();
}

void write_seconds(JsonWriter& json, std::string_view key, Duration time) { json.key(key).seconds(time.count()); }
void write_seconds(JsonWriter& json, std::string_view key, Instant at) { write_seconds(json, key, at.time_since_epoch()); }

void write_lag(JsonWriter& json, const Lag& lag) { write_seconds(json.member("lag_records", lag.records), "lag_s", lag.time); }

void write_latency(JsonWriter& json, std::string_view key, const LatencySummary& latency) {
  json.key(key).begin_object().member("count", latency.count);
  write_seconds(json, "p50_s", latency.p50);
  write_seconds(json, "p99_s", latency.p99);
  write_seconds(json, "max_s", latency.max);
  json.end_object();
}

void write_impact_totals(JsonWriter& json, const Impact& impact) {
  json.member("summary", summary_of(impact)).member("complete", impact.complete).member("records_acked", impact.records_acked);
  json.member("records_lost", impact.records_lost).member("records_duplicated", impact.records_duplicated);
  json.member("records_redelivered", impact.records_redelivered).member("records_expired", impact.records_expired);
  json.member("records_failed", impact.records_failed);
  write_seconds(json, "outage_s", impact.write_outage);
  write_seconds(json, "read_outage_s", impact.read_outage);
  write_lag(json, impact.lag);
  write_latency(json, "produce_latency", impact.produce_latency);
  write_latency(json, "end_to_end_latency", impact.end_to_end_latency);
  write_rows(json, "latency_by_acks", impact.latency_by_acks, [&](const AcksLatency& one) {
    write_latency(json.member("acks", one.acks), "produce", one.produce);
    write_latency(json, "end_to_end", one.end_to_end);
  });
}

void write_incidents(JsonWriter& json, const Impact& impact) {
  write_rows(json, "losses", impact.losses, [&](const Loss& one) {
    json.member("partition", one.partition).member("first_offset", one.first_offset).member("last_offset", one.last_offset);
    json.member("records", one.records).member("cause", to_string(one.cause)).member("cause_text", describe(one.cause));
    write_seconds(json, "at_s", one.at);
    write_seconds(json, "first_acked_s", one.first_acked);
    write_seconds(json, "last_acked_s", one.last_acked);
  });
  write_rows(json, "expired", impact.expired, [&](const Expiry& one) {
    json.member("consumer", one.consumer).member("partition", one.partition).member("first_offset", one.first_offset);
    write_seconds(json.member("last_offset", one.last_offset).member("records", one.records()), "at_s", one.at);
  });
  write_rows(json, "outages", impact.outages, [&](const Outage& one) {
    json.member("partition", one.partition).member("kind", one.kind == OutageKind::write ? "write" : "read");
    write_seconds(json, "begin_s", one.begin);
    write_seconds(json, "end_s", one.end);
  });
  write_rows(json, "errors", impact.errors, [&](const ClientErrorCount& one) {
    json.member("name", one.name).member("client", one.client).member("count", one.count);
  });
  write_rows(json, "rebalances", impact.rebalances, [&](const RebalanceCount& one) {
    write_seconds(json.member("group", one.group).member("reason", one.reason).member("count", one.count), "first_s",
                  one.first);
  });
}

void write_breakdowns(JsonWriter& json, const Impact& impact) {
  write_rows(json, "partitions", impact.partitions, [&](const PartitionImpact& one) {
    json.member("partition", one.partition).member("records", one.load.records).member("bytes", one.load.bytes);
    json.member("records_lost", one.lost).member("records_duplicated", one.duplicated);
    write_seconds(json, "outage_s", one.write_outage);
    write_seconds(json, "read_outage_s", one.read_outage);
    write_lag(json, one.lag);
  });
  write_rows(json, "brokers", impact.brokers, [&](const BrokerImpact& one) {
    write_lag(json.member("broker", one.broker).member("records", one.load.records).member("bytes", one.load.bytes), one.lag);
  });
  write_rows(json, "consumers", impact.consumers, [&](const ConsumerImpact& one) {
    json.member("consumer", one.consumer).member("records", one.records).member("records_redelivered", one.redelivered);
    write_lag(json.member("records_expired", one.expired), one.lag);
  });
  write_rows(json, "members", impact.members, [&](const MemberImpact& one) {
    write_lag(json.member("consumer", one.consumer).member("member", one.member).member("records", one.records), one.lag);
  });
}

}  // namespace

void write_impact(JsonWriter& json, const Impact& impact, std::span<const Explanation> explanations) {
  json.key("impact").begin_object();
  write_impact_totals(json, impact);
  write_incidents(json, impact);
  write_breakdowns(json, impact);
  write_rows(json, "waived", impact.waived, [&](const Waiver& one) {
    json.key("checks").begin_array();
    for (const std::string_view check : one.checks) json.value(check);
    json.end_array().member("subject", one.subject).member("reason", one.reason);
  });
  json.key("notes").begin_array();
  for (const std::string& note : impact.notes) json.value(note);
  json.end_array().end_object();
  write_rows(json, "explanations", explanations, [&](const Explanation& one) {
    json.member("subject", one.subject).member("summary", one.summary);
    write_rows(json, "steps", one.steps, [&](const ExplanationStep& step) {
      write_seconds(json, "at_s", step.at);
      json.member("kind", step.kind).member("node", step.node).member("text", step.text);
    });
  });
}

}  // namespace squall::scenarios

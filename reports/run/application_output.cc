#include "reports/run/application_output.h"

#include <fmt/format.h>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/json.h"

namespace squall::scenarios {

namespace {

std::string idle_fault_notes(const std::vector<std::string>& sentences) {
  constexpr std::size_t shown_max = 12;
  std::string text;
  for (const std::string& one : std::span{sentences}.first(std::min(sentences.size(), shown_max)))
    text += fmt::format("note: {}\n", printable(one));
  if (sentences.size() <= shown_max) return text;
  return text + fmt::format("note: {} had no effect\n", counted(sentences.size() - shown_max, "more fault"));
}

Json traffic_profile_json(const TrafficProfile& profile) {
  const auto seconds = [](const auto& time) { return time ? seconds_json(*time) : Json{}; };
  const auto topic = [](const auto& one) {
    return Json::object(
        {{"topic", one.first}, {"partitions", Json::array(one.second.partitions)}, {"records", one.second.records}});
  };
  const auto group = [&](const auto& one) {
    const GroupUse& use = one.second;
    return Json::object({{"group", one.first},
                         {"protocol", use.protocol},
                         {"topics", Json::array(use.topics)},
                         {"static", use.is_static},
                         {"session_timeout_s", seconds(use.session_timeout)},
                         {"poll_interval_s", seconds(use.poll_interval)},
                         {"reset_policy", use.reset_policy.empty() ? Json{} : Json{use.reset_policy}},
                         {"commits", use.commits}});
  };
  const auto transactional_id = [](const auto& one) {
    return Json::object({{"id", one.first}, {"timeout_s", seconds_json(one.second)}});
  };
  const auto api = [](const auto& one) { return Json::object({{"api", one.first}, {"count", one.second.requests}}); };
  return Json::object({{"application", profile.application},
                       {"topics_read", Json::array(profile.topics_read, topic)},
                       {"topics_written", Json::array(profile.topics_written, topic)},
                       {"topics_missing", Json::array(profile.topics_missing)},
                       {"topics_created", Json::array(profile.topics_created)},
                       {"groups", Json::array(profile.groups, group)},
                       {"acks", Json::array(profile.acks)},
                       {"idempotent", profile.acks.empty() ? Json{} : Json{!profile.has_plain_writes}},
                       {"transactional_ids", Json::array(profile.transactional_ids, transactional_id)},
                       {"requests", Json::array(profile.apis, api)},
                       {"first_request_s", seconds_json(profile.first_request_at)},
                       {"last_request_s", seconds_json(profile.last_request_at)}});
}

}  // namespace

std::string application_text(const ApplicationReport& report) {
  constexpr std::size_t findings_max = 20;
  if (report.clients.empty() && report.findings.empty()) return idle_fault_notes(report.idle_faults);
  std::int64_t fetched = 0;
  for (const ClientTotals& client : report.clients) fetched += client.records_fetched;
  std::string text =
      fmt::format("application: {}, {} acknowledged, {} fetched; {}\n", counted(report.clients.size(), "client id"),
                  counted(report.impact.records_acked, "record"), fetched,
                  report.findings.empty() ? "no findings in the traffic" : counted(report.findings.size(), "finding"));
  for (const ApplicationFinding& finding : std::span{report.findings}.first(std::min(report.findings.size(), findings_max))) {
    const FindingKindInfo& info = info_of(finding.kind);
    const std::string application = finding.source.is_known() ? culprit_of(finding) + ", " : "";
    const bool is_of_process = is_about_process(finding.kind);
    text += fmt::format(
        "  {:<8} {}, {}: {}\n", to_string(finding.level), info.name,
        is_of_process ? culprit_of(finding) : fmt::format("{}client \"{}\"", application, printable(finding.client_id)),
        describe(finding));
    for (const std::string& line : finding.evidence) text += fmt::format("{:11}{}\n", "", printable(line));
    const std::int64_t hidden = finding.occurrences - std::ssize(finding.evidence);
    if (hidden > 0) text += fmt::format("{:11}and {} more\n", "", hidden);
    if (!finding.setting.empty()) text += fmt::format("{:11}look at: {}\n", "", finding.setting);
    if (finding.level == FindingLevel::info) continue;
    text += fmt::format("{0:11}cause: {1}\n{0:11}usual fix: {2}\n", "", cause_of(finding), usual_fix_of(finding));
  }
  if (report.findings.size() > findings_max)
    text += fmt::format("  and {} more: --json\n", report.findings.size() - findings_max);
  return text + idle_fault_notes(report.idle_faults);
}

Json application_json(const ApplicationReport& report, const ImpactBounds& bounds) {
  const auto finding_json = [&](const ApplicationFinding& one) {
    return Json::object({{"name", info_of(one.kind).name},
                         {"level", to_string(one.level)},
                         {"fails", fails_run(one, bounds)},
                         {"client_id", one.client_id},
                         {"count", one.count},
                         {"summary", describe(one)},
                         {"first_at_s", seconds_json(one.first_at)},
                         {"evidence", Json::array(one.evidence)},
                         {"setting", one.setting},
                         {"cause", cause_of(one)},
                         {"fix", usual_fix_of(one)},
                         {"application", one.source.application},
                         {"replica", one.source.replica},
                         {"incarnation", one.source.incarnation}});
  };
  const auto client_json = [](const ClientTotals& one) {
    return Json::object({{"client_id", one.client_id},
                         {"requests", one.requests},
                         {"records_acked", one.records_acked},
                         {"records_fetched", one.records_fetched},
                         {"application", one.application}});
  };
  return Json::object({{"findings", Json::array(report.findings, finding_json)},
                       {"clients", Json::array(report.clients, client_json)},
                       {"profiles", Json::array(report.profiles, traffic_profile_json)},
                       {"idle_faults", Json::array(report.idle_faults)}});
}

}  // namespace squall::scenarios

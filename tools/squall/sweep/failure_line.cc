#include "tools/squall/sweep/failure_line.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "core/base/json.h"
#include "core/base/text.h"
#include "reports/database/reader.h"
#include "reports/run/answer.h"
#include "tools/squall/sweep/tagged_line.h"

namespace squall::tools {
namespace {

constexpr std::string_view failure_tag = "failure ";

Json node_names_json(const std::vector<std::string>& names) {
  return Json::array(names, [](const std::string& name) { return Json{name}; });
}

std::vector<std::string> node_names_of(JsonView array) {
  std::vector<std::string> names;
  for (const JsonView name : array.elements()) names.emplace_back(name.string().value_or(""));
  return names;
}

}  // namespace

std::string failure_line(const scenarios::Scenario& scenario, const scenarios::RunResult& result,
                         const std::vector<scenarios::Firing>& firings) {
  if (result.findings.empty()) return "";
  const scenarios::Finding& finding = result.findings.front();
  const auto start = std::ranges::find(result.timeline, scenarios::EntryCode::workloads_start, &scenarios::TimelineEntry::code);
  const auto firing_json = [](const scenarios::Firing& one) {
    return Json::object({{"fault", one.fault},
                         {"at", one.at.count()},
                         {"lasts", one.lasts.count()},
                         {"node", node_names_json(one.node)},
                         {"from", node_names_json(one.from)},
                         {"to", node_names_json(one.to)}});
  };
  const Json json = Json::object({{"seed", result.seed},
                                  {"check", finding.check},
                                  {"code", finding.code},
                                  {"item", printable(finding.subject.item)},
                                  {"at", finding.at.time_since_epoch().count()},
                                  {"under_way", start == result.timeline.end() ? 0 : (finding.at - start->at).count()},
                                  {"firings", Json::array(firings, firing_json)},
                                  {"answer", answer_json(answer_of(scenario, result))}});
  return fmt::format("{}{}\n", failure_tag, json.dump());
}

std::optional<scenarios::Failure> take_failure_line(std::string& output) {
  using reports::integer_of;
  using reports::text_of;
  const Json json = take_tagged_line(output, failure_tag);
  if (json.is_null()) return std::nullopt;
  scenarios::Failure failure;
  failure.seed = static_cast<std::uint64_t>(integer_of(json, "seed"));
  failure.check = text_of(json, "check");
  failure.code = text_of(json, "code");
  failure.item = text_of(json, "item");
  failure.at = Duration{integer_of(json, "at")};
  failure.under_way = Duration{integer_of(json, "under_way")};
  failure.report = json.dump();  // shrinking starts with the faults of the answer's cause
  for (const JsonView one : json["firings"].elements()) {
    failure.firings.push_back({static_cast<std::size_t>(integer_of(one, "fault")), Duration{integer_of(one, "at")},
                               Duration{integer_of(one, "lasts")}, node_names_of(one["node"]), node_names_of(one["from"]),
                               node_names_of(one["to"])});
  }
  return failure;
}

}  // namespace squall::tools

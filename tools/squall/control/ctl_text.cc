// The replies of the control API, for people.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/text.h"
#include "core/protocol/internal_topics.h"
#include "tools/squall/control/ctl.h"

namespace squall::tools {
namespace {

// A string without quotes or control characters, a list with commas, or a number.
std::string ctl_cell(JsonView value) {
  if (const auto text = value.string()) return printable(*text);
  if (!value.is_array()) return value.is_null() ? "none" : value.dump();
  std::vector<std::string> parts;
  for (const JsonView element : value.elements()) parts.push_back(ctl_cell(element));
  return fmt::format("{}", fmt::join(parts, ", "));
}

std::string ctl_injection_text(JsonView reply) {
  const std::string name = ctl_cell(reply["name"]);
  if (reply["when"].exists()) return fmt::format("{}: scheduled to fire {}\n", name, ctl_cell(reply["when"]));
  std::string text;
  for (const JsonView description : reply["descriptions"].elements())
    text += fmt::format("{}: {}\n", name, ctl_cell(description));
  return text.empty() ? fmt::format("{}: {}\n", name, ctl_cell(reply["state"])) : text;
}

std::string ctl_state_text(JsonView state) {
  std::string text =
      fmt::format("at {:.3f} s; active controller: {}\n", state["at_s"].real().value_or(0), ctl_cell(state["controller"]));
  for (const JsonView node : state["nodes"].elements()) {
    const bool starting = node["process"].string() == "running" && node["ready"].boolean() != true;
    text += fmt::format("node       {:<16} id {:<5} {}{}\n", ctl_cell(node["name"]), ctl_cell(node["id"]),
                        ctl_cell(node["process"]), starting ? ", not ready" : "");
  }
  std::size_t internal = 0;
  for (const JsonView partition : state["partitions"].elements()) {
    const std::string name = fmt::format("{}/{}", ctl_cell(partition["topic"]), ctl_cell(partition["partition"]));
    if (protocol::is_internal_topic(name.substr(0, name.rfind('/')))) {
      ++internal;
      continue;
    }
    text += fmt::format("partition  {:<16} leader {}; replicas {}; ISR {}\n", name, ctl_cell(partition["leader"]),
                        ctl_cell(partition["replicas"]), ctl_cell(partition["isr"]));
  }
  if (internal > 0) text += fmt::format("partition  {} more of internal topics; see --json\n", internal);
  for (const JsonView fault : state["faults"].elements()) {
    text += fmt::format("fault      {:<16} {}\n", ctl_cell(fault["name"]),
                        ctl_cell(fault[fault["description"].exists() ? "description" : "state"]));
  }
  for (const JsonView client : state["clients"].elements())
    text += fmt::format("client     {}\n", ctl_cell(client["client_id"]));
  return text;
}

std::string ctl_impact_text(JsonView impact) {
  std::string text = fmt::format("at {:.3f} s\n", impact["at_s"].real().value_or(0));
  if (impact["records_acked"].integer() != 0 || impact["records_failed"].integer() != 0) {
    text +=
        fmt::format("records    {} acknowledged, {} lost, {} duplicated, {} failed; longest write outage {:.3f} s\n",
                    ctl_cell(impact["records_acked"]), ctl_cell(impact["records_lost"]), ctl_cell(impact["records_duplicated"]),
                    ctl_cell(impact["records_failed"]), impact["outage_s"].real().value_or(0));
  }
  for (const JsonView fault : impact["faults"].elements()) {
    text += fmt::format("fault      {} on {} at {:.3f} s; operations affected: {}\n", ctl_cell(fault["kind"]),
                        ctl_cell(fault["target"]), fault["at_s"].real().value_or(0), ctl_cell(fault["effects"]));
  }
  return text + std::string{impact["application_text"].string().value_or("")};
}

}  // namespace

std::string ctl_text(std::string_view path, JsonView reply) {
  if (path == "/inject") return ctl_injection_text(reply);
  if (path == "/state") return ctl_state_text(reply);
  if (path == "/impact") return ctl_impact_text(reply);
  if (path == "/stop") return "stopping\n";
  return reply["healed"].elements().empty() ? "nothing to heal\n" : fmt::format("healed {}\n", ctl_cell(reply["healed"]));
}

}  // namespace squall::tools

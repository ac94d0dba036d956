// Edits that remove keys and tables from the scenario's document. A new key needs no change here.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/print.h"
#include "sim/search/shrink/edits.h"

namespace squall::scenarios {
namespace {

// One edit for a scalar, one for each element of an array of tables, and one for each key of a table.
void offer_removals(const std::string& owner, KeyPath path, const Table::Entry& entry, std::vector<Edit>& into) {
  const std::string name = fmt::format("{} {}", owner, entry.key);
  path.push_back({entry.key});
  if (entry.tables.empty()) into.push_back({.key = name, .removes = path});
  for (const Table& table : entry.tables) {
    if (entry.is_array) {
      into.push_back({.key = name + write_toml(table), .removes = path});
      ++path.back().index;
    } else {
      for (const Table::Entry& member : table.entries()) offer_removals(name, path, member, into);
    }
  }
}

// Targets and required parameters stay.
void offer_parameters(const FaultSpec& fault, std::size_t index, const Table::Entry& action, std::vector<Edit>& into) {
  for (const Table::Entry& entry : action.tables.front().entries()) {
    const ParameterInfo& parameter = *std::ranges::find(fault_info(fault.kind).parameters, entry.key, &ParameterInfo::name);
    const bool is_value = parameter.kind == ParameterKind::value;
    const bool has_settings =
        !entry.tables.empty() && (entry.tables.front().entries().size() > 1 || fault.kind == FaultKind::rolling_restart);
    if ((is_value && !parameter.fallback.empty()) || has_settings || entry.key == "rack" || entry.key == "program")
      offer_removals(fault.name, {{"fault", index}, {action.key}}, entry, into);
  }
  for (std::ptrdiff_t at = 0; at < std::ssize(fault.step.partitions); ++at) {
    into.push_back({fmt::format("{} partition {}", fault.name, at), [index, at](Scenario& one) {
                      auto& partitions = one.faults[index].step.partitions;
                      if (partitions.size() > 1) partitions.erase(partitions.begin() + at);
                    }});
  }
}

bool is_selected_by_name(const Scenario& scenario, const std::string& workload) {
  const auto names_it = [&](const std::optional<Selector>& selector) { return selector && selector->topic == workload; };
  return std::ranges::any_of(scenario.faults, [&](const FaultSpec& fault) {
    return names_it(fault.node) || names_it(fault.from) || names_it(fault.to);
  });
}

}  // namespace

bool is_structural(const KeyPath& path) {
  using Row = std::pair<std::string_view, std::string_view>;
  static constexpr auto tables = std::to_array<Row>({
      {"cluster", " brokers controllers combined ensemble program "},
      {"topic", " name partitions replication "},
      {"workload", " produce consume admin znodes table transactions operations clients rate "},
      {"fault", " name at on after every times "},
      {"expect", ""},
      {"run", " duration heal seeds core "},
  });
  const auto* const row = std::ranges::find(tables, path.front().key, &Row::first);
  return row != tables.end() && (path.size() == 1 || row->second.contains(" " + path[1].key + " "));
}

std::vector<Edit> drop_tables(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  const Table document = document_of(scenario);
  for (const Table::Entry& top : document.entries()) {
    const KeyPath path{{top.key}};
    if (!top.tables.empty() && !is_structural(path)) edits.push_back({.key = top.key, .removes = path});
  }
  return edits;
}

std::vector<Edit> drop_settings(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  Table document = document_of(scenario);
  for (const Table::Entry& top : document.erase("expect").entries()) {
    for (std::size_t index = 0; index < top.tables.size(); ++index) {
      const std::string& owner = top.key == "fault"      ? scenario.faults[index].name
                                 : top.key == "workload" ? scenario.workloads[index].name
                                 : top.key == "topic"    ? scenario.topics[index].name
                                                         : top.key;
      for (const Table::Entry& entry : top.tables[index].entries()) {
        if (top.key == "fault" && fault_named(entry.key) != nullptr) {
          offer_parameters(scenario.faults[index], index, entry, edits);
        } else if (entry.key == "racks") {  // a typed edit, so that steps and workloads lose their racks too
          edits.push_back({"cluster racks", [](Scenario& one) { one.cluster.racks = 0; }});
        } else if (!is_structural({{top.key}, {entry.key}}) && !(entry.key == "name" && is_selected_by_name(scenario, owner))) {
          offer_removals(owner, {{top.key, index}}, entry, edits);
        }
      }
    }
  }
  return edits;
}

// The defaults of some time limits may be stricter than the scenario's values. Two of them go only if the run fails before the
// heal. `groups_settle_after_heal` stays, like `heal`, because the run reaches it once the bug is fixed.
std::vector<Edit> drop_expectations(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits;
  Table document = document_of(scenario);
  if (Table::Entry* const expect = document.find("expect")) {
    Table& keys = expect->tables.front().erase("groups_settle_after_heal");
    if (failure.under_way >= scenario.run.duration) keys.erase("full_isr_after_heal").erase("migrated_after_heal");
    offer_removals("", {}, *expect, edits);
  }
  return edits;
}

}  // namespace squall::scenarios

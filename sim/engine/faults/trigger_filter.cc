#include "sim/engine/faults/trigger_filter.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/engine/faults/struck.h"
#include "sim/scenario/language/trigger_words.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

bool selects_event_node(const std::optional<Selector>& selector) {
  return selector && selector->kind == Selector::Kind::event_node;
}

}  // namespace

void TriggerFilter::node_started(NodeIndex node) {
  if (node >= started_incarnations_.size()) started_incarnations_.resize(node + std::size_t{1});
  started_incarnations_[node] = cluster_.target.incarnation(node);
}

bool TriggerFilter::is_server(NodeIndex node) const {
  return cluster_.server_at(node) != nullptr || cluster_.ensemble_at(node) != nullptr;
}

bool TriggerFilter::accepts_node(const FaultSpec& spec, NodeIndex node) const {
  if (selects_event_node(spec.node) || selects_event_node(spec.from) || selects_event_node(spec.to)) {
    if (!cluster_.has_node(node)) return false;
    const ParameterKind wanted = fault_info(spec.kind).parameters.front().kind;
    if (!(is_server(node) ? wanted != ParameterKind::client : wanted != ParameterKind::broker && node != cluster_.control)) {
      return false;
    }
  }
  if (spec.during == ProcessPhase::any) return true;
  if (!is_server(node)) return false;
  if (cluster_.target.fault_injector()->is_stopping(node)) return spec.during == ProcessPhase::shutdown;
  if (const ServerPrograms* programs = cluster_.target.server_programs()) {
    return spec.during == ProcessPhase::start_up && programs->is_starting(node);
  }
  const bool started = node < started_incarnations_.size() && started_incarnations_[node] == cluster_.target.incarnation(node);
  return spec.during == ProcessPhase::start_up && !started;
}

bool TriggerFilter::matches(const FaultSpec& spec, const runtime::ProductEvent& event) const {
  if (spec.source != TriggerSource::event || spec.event != event.name || !accepts_node(spec, event.node)) return false;
  return std::ranges::all_of(spec.where, [&](const auto& condition) {
    if (condition.first == "node") return condition.second == event.node_name;
    if (const auto text = event.text(condition.first)) return *text == condition.second;
    if (const auto number = event.number(condition.first)) return fmt::format("{}", *number) == condition.second;
    return false;
  });
}

bool TriggerFilter::matches(const FaultSpec& spec, const NodeActivity& activity) const {
  if (spec.source != activity.source || (activity.must_be_named && spec.where.empty())) return false;
  const bool names_api = spec.source == TriggerSource::request || spec.source == TriggerSource::response;
  if (spec.subject != any_subject && !(names_api ? activity.name == spec.subject : activity.name.contains(spec.subject)))
    return false;
  if (!observes_applications(spec.source) && !accepts_node(spec, activity.node)) return false;
  return std::ranges::all_of(spec.where, [&](const auto& condition) {
    if (condition.first == "application") return condition.second == activity.application;
    if (condition.first == "node") return condition.second == cluster_.node_names[activity.node];
    return condition.second == kind_of_file(activity.path);
  });
}

}  // namespace squall::scenarios

#include "tools/doctor/diagnosis/explanation.h"

#include <algorithm>
#include <ranges>

namespace squall::doctor {
namespace {

// `names` are separated by spaces.
bool is_among(const Suspect& one, std::string_view names) {
  return std::ranges::any_of(std::views::split(names, ' '),
                             [&one](const auto& name) { return std::ranges::equal(name, one.cause->name); });
}

template <class Value>
bool have_common_member(const std::vector<Value>& a, const std::vector<Value>& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

bool share_a_node(const Suspect& a, const Suspect& b) {
  return have_common_member(a.finding.scope.nodes, b.finding.scope.nodes);
}

bool share_a_topic(const Suspect& a, const Suspect& b) {
  return have_common_member(a.finding.scope.topics, b.finding.scope.topics);
}

// Whether they concern different groups or different topics. Overload and internal topics affect everyone.
bool are_apart(const Suspect& cause, const Suspect& effect) {
  if (cause.origin <= Origin::node || cause.finding.subject == "cluster") return false;
  if (cause.finding.subject.starts_with("group:") && effect.finding.subject.starts_with("group:")) {
    return cause.finding.subject != effect.finding.subject;
  }
  const std::vector<std::string>& topics = cause.finding.scope.topics;
  return !topics.empty() && !effect.finding.scope.topics.empty() && !share_a_topic(cause, effect) &&
         std::ranges::none_of(topics, is_internal_topic);
}

double seconds_between_starts(const Timeline& time, const Finding& from, const Finding& to) {
  return Window{from.since_ms.value_or(time.window().from_ms), to.since_ms.value_or(time.window().from_ms)}.seconds();
}

// Starts are estimates, and a timeout may pass before a fault shows.
double start_tolerance_seconds(const Timeline& time) { return 45 + 1.5 * time.step_seconds(); }

bool fits_in_time(const Timeline& time, const Finding& cause, const Finding& effect) {
  const double tolerance = start_tolerance_seconds(time);
  // The short log of a returning replica shows before its election. A restart frees the reserve of a full disk.
  const bool may_show_first = (effect.cause == "data-loss" && cause.cause == "unclean-election") ||
                              (effect.cause == "restart-loop" && cause.cause == "disk-full");
  if (seconds_between_starts(time, effect, cause) > tolerance && !may_show_first) return false;
  return !cause.until_ms || !effect.since_ms || Window{*cause.until_ms, *effect.since_ms}.seconds() <= tolerance;
}

bool can_cause_symptom(const Suspect& cause, const Suspect& symptom) {
  if (is_among(symptom, "data-loss")) return cause.is_node_fault || is_among(cause, "broker-down restart-loop");
  // A leader that hangs drops its healthy followers from the ISR.
  if (is_among(cause, "under-replicated") && is_among(symptom, "write-outage") &&
      symptom.finding.subject.starts_with("broker:"))
    return false;
  if (cause.origin <= Origin::cluster) return true;
  if (cause.origin == Origin::symptom) return cause.cause <= symptom.cause && !is_among(cause, "data-loss read-outage");
  if (cause.origin == Origin::setting || is_among(symptom, "high-latency")) return false;
  const bool is_reader = cause.cause->component == Component::consumers;
  if (is_among(symptom, "read-outage")) {
    const bool is_one_group = cause.origin == Origin::lag || cause.finding.subject.starts_with("group:");
    return symptom.finding.subject != "cluster" || !is_one_group;
  }
  if (cause.origin == Origin::lag || is_among(cause, "hot-key")) return false;
  return is_among(symptom, "request-errors") || !is_reader;
}

// Whether every client of the affected partitions can suffer from it.
bool disrupts_clients(const Suspect& one) {
  if (one.origin == Origin::symptom) {
    return is_among(one, "write-outage high-latency data-loss") ||
           (is_among(one, "read-outage") && one.finding.subject == "cluster");
  }
  // The cluster is built to survive these. If it does not, that shows as another finding.
  const bool is_survivable = is_among(one, "broker-down isr-churn stuck-reassignment") ||
                             (is_among(one, "under-replicated") && one.finding.severity != Severity::critical);
  return one.origin <= Origin::cluster && !is_survivable;
}

bool is_loss_of_several_brokers(const Suspect& one) {
  return is_among(one, "broker-down") && (one.finding.subject == "cluster" || !one.finding.scope.shared.empty());
}

bool follows_by_origin(const Timeline& time, const Suspect& cause, const Suspect& effect) {
  const bool is_simultaneous = began_together(time, cause.finding, effect.finding);
  // Lag takes time to build up.
  const bool is_soon = seconds_between_starts(time, cause.finding, effect.finding) <= 2 * start_tolerance_seconds(time);
  switch (effect.origin) {
    case Origin::overload: return false;
    case Origin::node:
      if (cause.origin == Origin::overload) return is_among(effect, "slow-disk network-saturation cpu-saturation slow-network");
      // The peers of a faulty node have bad connections to it.
      return cause.origin == Origin::node &&
             (share_a_node(cause, effect) || (is_simultaneous && cause.cause == effect.cause) ||
              (is_simultaneous && cause.cause <= effect.cause && is_among(effect, "network-partition network-saturation")));
    case Origin::cluster:
      return cause.origin <= Origin::node || (cause.origin == Origin::cluster && cause.cause < effect.cause);
    case Origin::client:
      if (cause.cause == effect.cause) return is_simultaneous && is_among(cause, "hanging-transaction");
      if (cause.origin == Origin::symptom && !is_among(effect, "hot-key retry-storm rebalance-storm")) return false;
      return disrupts_clients(cause) && is_soon && !is_among(effect, "offset-rewind");
    case Origin::lag:
      if (disrupts_clients(cause)) return is_soon || cause.finding.severity == Severity::critical;
      return cause.origin != Origin::symptom && cause.cause < effect.cause &&
             (cause.finding.subject == effect.finding.subject ||
              (cause.origin == Origin::client && cause.cause->component == Component::consumers &&
               share_a_topic(cause, effect)));
    case Origin::setting:
      return is_among(effect, "leader-skew") && (cause.origin == Origin::node || cause.origin == Origin::cluster);
    case Origin::symptom:
      return can_cause_symptom(cause, effect) &&
             (cause.origin == Origin::symptom ? is_simultaneous : is_soon || disrupts_clients(cause));
  }
  return false;
}

bool is_known_consequence(const Timeline& time, const Suspect& cause, const Suspect& effect) {
  // After a power cut, no replica is known to be complete.
  if (is_loss_of_several_brokers(cause) && is_among(effect, "unclean-election data-corruption")) return true;
  if (effect.origin != Origin::node) {
    // An outage of one client or topic is that client's trouble seen from the other side.
    const bool is_local_symptom = cause.origin == Origin::symptom && cause.finding.subject != "cluster";
    return is_among(effect, cause.cause->leads_to) && !is_local_symptom;
  }
  if (cause.is_node_fault && !effect.is_node_fault && share_a_node(cause, effect)) return true;
  if (!is_among(effect, cause.cause->leads_to)) return false;
  // A node that restarts without a controller cannot register. A node that failed first may have taken the controller away.
  if (cause.origin == Origin::cluster && seconds_between_starts(time, cause.finding, effect.finding) < 30 + time.step_seconds())
    return false;
  // A client's standing habit does not explain why a node has become slow.
  if (cause.origin == Origin::client && !began_together(time, cause.finding, effect.finding)) return false;
  return (cause.origin == Origin::overload && !is_among(effect, "data-corruption")) || cause.finding.scope.nodes.empty() ||
         effect.finding.scope.nodes.empty() || share_a_node(cause, effect);
}

// A cluster that is merely slow does not empty a group. If it stops serving, its outage explains that.
bool is_too_mild(const ClusterView& view, const Suspect& cause, const Suspect& effect) {
  constexpr std::string_view prefix = "group:";
  if (!effect.finding.subject.starts_with(prefix)) return false;
  const auto group = view.groups.find(std::string_view{effect.finding.subject}.substr(prefix.size()));
  const bool is_slowness =
      is_among(cause, "slow-disk cpu-saturation network-saturation slow-network high-latency traffic-surge");
  return is_slowness && group != view.groups.end() && group->second.members.max(view.time.last(90)) == 0;
}

}  // namespace

bool began_together(const Timeline& time, const Finding& one, const Finding& other) {
  return std::abs(seconds_between_starts(time, one, other)) <= start_tolerance_seconds(time);
}

Link link_between(const ClusterView& view, const Suspect& cause, const Suspect& effect) {
  if (cause.is_risk || are_apart(cause, effect) || !fits_in_time(view.time, cause.finding, effect.finding)) return Link::none;
  if (is_too_mild(view, cause, effect)) return Link::none;
  // Trouble that outlasts a restart has another cause.
  const bool is_past_stop = cause.needs_symptom && cause.finding.until_ms && is_among(cause, "broker-down");
  if (is_past_stop && !effect.finding.until_ms && !is_among(effect, "data-loss unclean-election")) return Link::none;
  if (is_known_consequence(view.time, cause, effect)) return Link::known;
  if (effect.is_risk && effect.origin != Origin::setting) return Link::none;
  if (!follows_by_origin(view.time, cause, effect)) return Link::none;
  return began_together(view.time, cause.finding, effect.finding) ? Link::simultaneous : Link::possible;
}

}  // namespace squall::doctor

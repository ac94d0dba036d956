// Checks the names by which applications and faults refer to applications, and the tables that cannot be combined with them.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/features/applications/keys/applications_keys.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view needs_application = "needs an [[application]]; add one";

class ApplicationReferences {
 public:
  ApplicationReferences(const Scenario& scenario, ErrorSink& errors) : scenario_{scenario}, errors_{errors} {}

  void check_combinations() const {
    const auto fail = [&](std::string message) {
      errors_.report(scenario_.applications.front().place, "application", std::move(message));
    };
    if (scenario_.clients == Clients::outside) {
      fail("`squall serve` does not start applications; use `squall run --time real`, or remove the table");
    }
    if (scenario_.cluster.brokers == 0) fail("needs `brokers` in [cluster]; with an ensemble the default is 0");
    if (scenario_.link) fail("cannot be combined with [link]; remove one of them");
    if (scenario_.run.scale != 1) {
      errors_.report(scenario_.run.scale_place, "run.scale", "cannot scale the traffic of an application; remove this key");
    }
  }

  void check_application(const ApplicationSpec& spec) const {
    const auto fail = [&](std::string_view key, std::string message) {
      errors_.report(find_place(spec.places, key, spec.place), fmt::format("application \"{}\".{}", spec.name, key),
                     std::move(message));
    };
    constexpr auto reserved = std::to_array<std::string_view>(
        {"any", "broker", "client", "controller", "feed", "kafka", "localhost", "outcome", "zookeeper"});
    for (const std::string_view word : reserved) {
      if (spec.name == word || replica_number(spec.name, word)) fail("name", "is a name that Squall uses; choose another");
    }
    for (const ApplicationSpec& other : scenario_.applications) {
      const bool is_repeated = &other < &spec && variable_prefix(other.name) == variable_prefix(spec.name);
      if (is_repeated || replica_number(spec.name, other.name)) {
        fail("name", fmt::format("collides with the application \"{}\" or its replicas; rename one", other.name));
      }
    }
    for (const std::string& name : spec.after) {
      if (find(name) == nullptr) fail("after", unknown(name));
    }
    if (waits_for_itself(spec)) fail("after", "leads back to this application, so it would never start; remove one entry");
    for (const auto& [alias, name] : spec.hosts) {
      if (name != "kafka" && name != "schema-registry" && find(name) == nullptr)
        fail("hosts", unknown(name) + R"(; a broker is "kafka")");
      if (const std::string flaw = flaw_of_alias(alias, name); !flaw.empty())
        fail("hosts", fmt::format("\"{}\" {}", alias, flaw));
    }
  }

  void check_fault(const FaultSpec& fault) const {
    const auto fail = [&](std::string_view key, std::string message) { report(fault, fault.place, key, std::move(message)); };
    for (const auto& [key, place] : fault.selector_places) {
      const std::optional<Selector>& selector = key == "from" ? fault.from : key == "to" ? fault.to : fault.node;
      if (selector && selector->is_application()) check_target(fault, place, key, *selector);
    }
    if (fault.at_launch && scenario_.applications.empty()) fail("at", std::string{needs_application});
    if (episode_of(fault) > 0 && scenario_.applications.empty()) {
      const auto lacks_episode = [](const FaultSpec& one) { return episode_of(one) == 0; };
      if (scenario_.clients == Clients::outside || scenario_.link) fail("episode", std::string{needs_application});
      if (scenario_.swarm || std::ranges::any_of(scenario_.faults, lacks_episode))
        fail("episode", "without an application, each episode heals the whole cluster; give every fault an episode");
    }
    if (episode_of(fault) > 0 && fault.trigger == TriggerKind::after_fault) {
      const auto earlier = std::ranges::find(scenario_.faults, fault.after, &FaultSpec::name);
      if (earlier != scenario_.faults.end() && episode_of(*earlier) != episode_of(fault))
        fail("after", "must name a fault of the same episode");
    }
    if (fault.at_launch && is_operator_step(fault.kind)) fail("at", R"(an operator step needs a time, such as "0s")");
    if (is_application_step(fault.kind)) check_step(fault);
    if (fault.kind == FaultKind::bad_input && std::ranges::count(scenario_.feeds, fault.step.topic, &FeedSpec::topic) == 0)
      fail("bad_input", fmt::format("needs a [[workload]] with feed = \"{}\"; add one", fault.step.topic));
    if (fault.kind == FaultKind::recreate_topic && !scenario_.outcomes.empty())
      fail("recreate_topic", "deletes records, so no [[outcome]] can be judged; remove one of them");
    if (!observes_applications(fault.source)) return;
    if (scenario_.applications.empty()) return fail("on", std::string{needs_application});
    for (const auto& [field, text] : fault.where) {
      if (field == "application" && find(text) == nullptr) fail("on.where.application", unknown(text));
      if (field == "node" && !has_replica(text)) {
        fail("on.where.node", fmt::format("must name a replica, such as \"{}-1\"", scenario_.applications.front().name));
      }
    }
  }

 private:
  static std::optional<std::uint64_t> replica_number(std::string_view node, std::string_view application) {
    if (!node.starts_with(std::string{application} + '-')) return std::nullopt;
    return whole_number(node.substr(application.size() + 1));
  }

  [[nodiscard]] std::string flaw_of_alias(const std::string& alias, const std::string& name) const {
    constexpr std::size_t length_max = 253;
    const auto is_valid = [](unsigned char one) { return std::isalnum(one) != 0 || one == '.' || one == '-' || one == '_'; };
    if (alias.size() > length_max || !std::ranges::all_of(alias, is_valid)) return "is no host name; write it without a port";
    const auto takes_it = [&](const ApplicationSpec& one) {
      return (one.name != name && (one.name == alias || replica_number(alias, one.name))) ||
             (one.hosts.contains(alias) && one.hosts.at(alias) != name);
    };
    const bool is_of_broker = alias == "kafka" || replica_number(alias, "broker");
    const bool is_taken =
        alias == "localhost" || (is_of_broker && name != "kafka") || std::ranges::any_of(scenario_.applications, takes_it);
    return is_taken ? "already names another host; remove this entry" : "";
  }

  [[nodiscard]] bool has_replica(std::string_view node) const {
    return std::ranges::any_of(scenario_.applications, [&](const ApplicationSpec& one) {
      const std::uint64_t number = replica_number(node, one.name).value_or(0);
      return number > 0 && std::cmp_less_equal(number, most_replicas(one, scenario_.faults));
    });
  }

  [[nodiscard]] const ApplicationSpec* find(std::string_view name) const {
    const auto found = std::ranges::find(scenario_.applications, name, &ApplicationSpec::name);
    return found == scenario_.applications.end() ? nullptr : &*found;
  }

  [[nodiscard]] std::string unknown(std::string_view name) const {
    std::vector<std::string_view> names;
    names.reserve(scenario_.applications.size());
    for (const ApplicationSpec& one : scenario_.applications) names.emplace_back(one.name);
    return fmt::format("there is no [[application]] \"{}\"{}", name, suggestion(name, names));
  }

  [[nodiscard]] bool waits_for_itself(const ApplicationSpec& spec) const {
    std::set<std::string> awaited;
    for (std::vector<std::string> pending = spec.after; !pending.empty();) {
      const ApplicationSpec* next = find(pending.back());
      pending.pop_back();
      if (next != nullptr && awaited.insert(next->name).second)
        pending.insert(pending.end(), next->after.begin(), next->after.end());
    }
    return awaited.contains(spec.name);
  }

  void report(const FaultSpec& fault, Place place, std::string_view key, std::string message) const {
    errors_.report(place, fmt::format("fault \"{}\".{}", fault.name, key), std::move(message));
  }

  void check_target(const FaultSpec& fault, Place place, std::string_view key, const Selector& selector) const {
    if (scenario_.applications.empty()) return report(fault, place, key, std::string{needs_application});
    if (selector.kind != Selector::Kind::application && selector.kind != Selector::Kind::applications) return;
    const ApplicationSpec* spec = find(selector.topic);
    if (spec == nullptr) return report(fault, place, key, unknown(selector.topic));
    if (selector.number <= most_replicas(*spec, scenario_.faults)) return;
    report(fault, place, key, fmt::format("{} has no replica {}; raise its `replicas`", spec->name, selector.number));
  }

  void check_step(const FaultSpec& fault) const {
    const std::string_view action = fault_info(fault.kind).name;
    const Place place = find_place(fault.step.places, "application", fault.place);
    const std::string& name = fault.step.application;
    if (scenario_.applications.empty()) return report(fault, place, action, std::string{needs_application});
    if (!name.empty() && find(name) == nullptr) return report(fault, place, action, unknown(name));
    if (name.empty() && scenario_.applications.size() > 1 && !(fault.step.command.empty() && fault.step.env.empty())) {
      report(fault, place, action, "changes `command` or `env`, so it must name its `application`");
    }
  }

  const Scenario& scenario_;
  ErrorSink& errors_;
};

}  // namespace

void check_application_references(const Scenario& scenario, ErrorSink& errors) {
  const ApplicationReferences references{scenario, errors};
  if (!scenario.applications.empty()) references.check_combinations();
  for (const ApplicationSpec& application : scenario.applications) references.check_application(application);
  for (const FaultSpec& fault : scenario.faults) references.check_fault(fault);
  if (scenario.applications.empty() && scenario.swarm && std::ranges::any_of(scenario.swarm->kinds, is_application_step)) {
    errors.report({}, "swarm.faults", std::string{needs_application});
  }
}

}  // namespace squall::scenarios

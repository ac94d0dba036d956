#include <fmt/format.h>

#include <algorithm>

#include "sim/scenario/plan/freeze.h"
#include "sim/search/shrink/edits.h"
#include "sim/search/shrink/renumber.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t second = 1'000'000'000;

Value lasting(std::int64_t nanoseconds) { return Value::fixed(nanoseconds, Unit::duration); }

Value* parameter_of(FaultSpec& fault, std::string_view name) {
  const auto found = std::ranges::find(fault.values, name, &std::pair<std::string_view, Value>::first);
  return found == fault.values.end() ? nullptr : &found->second;
}

void pin_target(std::optional<Selector>& selector, const std::vector<std::string>& names) {
  if (!selector || names.size() != 1) return;
  if (const auto node = selector_of_node(names.front())) selector = node;
}

// `for` becomes what was sampled. A fixed one stays: the firing's duration may include a part that the action adds.
void pin_duration(FaultSpec& fault, const Firing& firing) {
  Value* lasts = parameter_of(fault, "for");
  if (lasts != nullptr && !lasts->is_fixed() && !is_operator_step(fault.kind)) *lasts = lasting(firing.lasts.count());
}

void pin_time(FaultSpec& fault, Duration at) {
  fault.trigger = TriggerKind::at_time;
  fault.at = lasting(at.count());
  fault.delay = FaultSpec{}.delay;
}

void fire_once(FaultSpec& fault) {
  fault.every.reset();
  fault.times.reset();
}

// The fault as it fired this once. A fault that an event triggered must stay after that event.
FaultSpec as_fired(const FaultSpec& fault, const Firing& firing) {
  FaultSpec one = fault;
  pin_time(one, firing.at + Duration{fault.trigger == TriggerKind::on_event ? 1 : 0});
  fire_once(one);
  pin_duration(one, firing);
  pin_targets(one, firing);
  return one;
}

std::vector<Firing> firings_of(const Failure& failure, std::size_t fault) {
  std::vector<Firing> firings;
  for (const Firing& firing : failure.firings) {
    if (firing.fault == fault) firings.push_back(firing);
  }
  return firings;
}

// One fault for each firing. The first keeps the name, and so the random stream.
std::vector<FaultSpec> as_fired(const Scenario& scenario, const Failure& failure, std::size_t index) {
  std::vector<FaultSpec> fired;
  for (const Firing& firing : firings_of(failure, index)) {
    fired.push_back(as_fired(scenario.faults[index], firing));
    if (fired.size() > 1) fired.back().name += fmt::format(" ({})", fired.size());
  }
  return fired;
}

// Faults that wait for the removed one get the time at which they fired.
Edit drop_fault(const Scenario& scenario, const Failure& failure, std::size_t index) {
  const std::string& name = scenario.faults[index].name;
  std::vector<std::pair<std::string, Duration>> followers;
  for (const Firing& firing : failure.firings) {
    if (firing.fault >= scenario.faults.size()) continue;
    const FaultSpec& fault = scenario.faults[firing.fault];
    if (fault.trigger == TriggerKind::after_fault && fault.after == name) followers.emplace_back(fault.name, firing.at);
  }
  return {name, [name, followers](Scenario& one) {
            std::erase_if(one.faults, [&](const FaultSpec& fault) { return fault.name == name; });
            for (const auto& [follower, at] : followers) {
              const auto found = std::ranges::find(one.faults, follower, &FaultSpec::name);
              if (found != one.faults.end() && found->trigger == TriggerKind::after_fault) pin_time(*found, at);
            }
          }};
}

std::int64_t whole_seconds_above(std::int64_t time) { return (time + second - 1) / second * second; }

// Ends the run at `duration`, with what would come later.
Edit end_at(std::int64_t duration) {
  const auto apply = [duration](Scenario& scenario) {
    scenario.run.duration = Duration{duration};
    std::erase_if(scenario.faults, [&](const FaultSpec& fault) {
      return fault.trigger == TriggerKind::at_time && fault.at.least() >= duration;
    });
    for (std::size_t index = scenario.workloads.size(); index-- > 0;) {
      if (scenario.workloads[index].start.least() >= duration) set_client_count(scenario, index, 0);
    }
    std::optional<MigrationSpec>& migration = scenario.migration;
    if (migration && migration->back_at && migration->back_at->least() >= duration) migration->back_at.reset();
  };
  return {fmt::format("{}", duration), apply};
}

// Every time that a fault has, of those that are the same in each run.
std::vector<Edit> for_each_time(const Scenario& scenario, const std::function<std::int64_t(std::int64_t)>& change) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    const FaultSpec& fault = scenario.faults[index];
    const auto changes = [&](const Value& value) { return value.is_fixed() && change(value.least()) != value.least(); };
    for (const auto member : {&FaultSpec::at, &FaultSpec::delay}) {
      if (!changes(fault.*member)) continue;
      edits.push_back({fault.name + (member == &FaultSpec::at ? " at" : " delay"), [index, member, change](Scenario& one) {
                         Value& time = one.faults[index].*member;
                         time = lasting(change(time.least()));
                       }});
    }
    for (const auto& [name, value] : fault.values) {
      if (value.unit() != Unit::duration || !changes(value)) continue;
      edits.push_back({fmt::format("{} {}", fault.name, name), [index, parameter = name, change](Scenario& one) {
                         Value& lasts = *parameter_of(one.faults[index], parameter);
                         lasts = lasting(change(lasts.least()));
                       }});
    }
  }
  return edits;
}

}  // namespace

void pin_targets(FaultSpec& fault, const Firing& firing) {
  pin_target(fault.node, firing.node);
  pin_target(fault.from, firing.from);
  pin_target(fault.to, firing.to);
}

std::vector<Edit> write_draws_down(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits{{"sampled", [seed = failure.seed](Scenario& one) { one = freeze(one, seed); }}};
  if (!scenario.swarm || !failure.forked) return edits;
  // Where a run has branched off, more has fired than its seed draws.
  edits.push_back({"fired", [failure](Scenario& one) {
                     const Scenario drawn = one = freeze(one, failure.seed);
                     std::erase_if(one.faults, [](const FaultSpec& fault) { return fault.of_swarm; });
                     for (std::size_t index = 0; index < drawn.faults.size(); ++index) {
                       if (!drawn.faults[index].of_swarm) continue;
                       for (FaultSpec& fired : as_fired(drawn, failure, index)) one.faults.push_back(std::move(fired));
                     }
                   }});
  return edits;
}

Edit drop_unused(const Scenario& scenario, const Failure& failure, bool without_effect) {
  std::vector<bool> used(scenario.faults.size());
  for (std::size_t at = 0; at < failure.firings.size(); ++at) {
    const bool idle = without_effect && std::ranges::count(failure.without_effect, at) > 0;
    if (!idle && failure.firings[at].fault < used.size()) used[failure.firings[at].fault] = true;
  }
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < used.size(); ++index) {
    if (!used[index]) edits.push_back(drop_fault(scenario, failure, index));
  }
  // The margin lets a candidate fail a little later.
  const std::int64_t end = whole_seconds_above(failure.under_way.count() * 5 / 4 + second);
  if (end < scenario.run.duration.count()) edits.push_back(end_at(end));
  return {"unused", [edits](Scenario& one) {
            for (const Edit& edit : edits) edit.apply(one);
          }};
}

Edit pin_faults(const Scenario& scenario, const Failure& failure) {
  std::vector<FaultSpec> pinned;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    for (FaultSpec& fired : as_fired(scenario, failure, index)) pinned.push_back(std::move(fired));
  }
  return {"pinned", [pinned](Scenario& one) { one.faults = pinned; }};
}

Edit delay_faults(Duration by) {
  return {"delayed", [by](Scenario& one) {
            for (FaultSpec& fault : one.faults) {
              if (fault.trigger == TriggerKind::at_time && fault.at.is_fixed())
                fault.at = lasting(fault.at.least() + by.count());
            }
          }};
}

// Roles and event triggers stay: they say more about the cause than nodes and times do, and they survive other edits.
std::vector<Edit> write_firings_down(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    const std::vector<Firing> firings = firings_of(failure, index);
    if (firings.size() != 1) continue;
    const auto apply = [index, firing = firings.front()](Scenario& one) {
      FaultSpec& fault = one.faults[index];
      if (fault.trigger == TriggerKind::at_time) pin_time(fault, firing.at);
      fire_once(fault);
      pin_duration(fault, firing);
      const auto pin_if_random = [](std::optional<Selector>& selector, const std::vector<std::string>& names) {
        if (selector && selector->to_string().starts_with("any.")) pin_target(selector, names);
      };
      pin_if_random(fault.node, firing.node);
      pin_if_random(fault.from, firing.from);
      pin_if_random(fault.to, firing.to);
    };
    edits.push_back({scenario.faults[index].name, apply});
  }
  return edits;
}

std::vector<Edit> end_sooner(const Scenario& scenario, const Failure& failure) {
  const std::int64_t now = scenario.run.duration.count();
  std::vector<Edit> edits;
  if (scenario.run.core != RunSpec{}.core) edits.push_back({"core", [](Scenario& one) { one.run.core = RunSpec{}.core; }});
  const auto offer = [&](std::int64_t duration) {
    duration = whole_seconds_above(duration);
    if (duration <= 0 || duration >= now) return;
    Edit edit = end_at(duration);
    edit.gain = 4 * static_cast<double>(now - duration) / static_cast<double>(now);
    if (std::ranges::count(edits, edit.key, &Edit::key) == 0) edits.push_back(std::move(edit));
  };
  if (failure.under_way.count() < now) return edits;
  // It is found after the heal: the faults must have their time before it.
  std::int64_t end = 0;
  for (const Firing& firing : failure.firings) end = std::max(end, (firing.at + firing.lasts).count());
  offer(end + second);
  offer(now / 2);
  offer(now - second);
  return edits;
}

std::vector<Edit> end_at_failure(const Scenario& scenario, const Failure& failure) {
  const std::int64_t end = whole_seconds_above(failure.under_way.count() + 1);
  if (end >= scenario.run.duration.count()) return {};
  return {end_at(end)};
}

std::vector<Edit> drop_faults(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) edits.push_back(drop_fault(scenario, failure, index));
  return edits;
}

// Names that no other fault waits for. A fault draws from a stream of its name, so this may be another run.
std::vector<Edit> drop_fault_names(const Scenario&, const Failure&) {
  return {{"names", [](Scenario& one) {
             for (FaultSpec& fault : one.faults) {
               const bool awaited = std::ranges::any_of(one.faults, [&](const FaultSpec& other) {
                 return other.trigger == TriggerKind::after_fault && other.after == fault.name;
               });
               if (!awaited) fault.name.clear();
             }
           }}};
}

// Keeps the first or the second half of the firings.
std::vector<Edit> repeat_less(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    const FaultSpec& fault = scenario.faults[index];
    const std::vector<Firing> firings = firings_of(failure, index);
    const std::size_t half = firings.size() / 2;
    if (half == 0) continue;
    const auto keep = [&](std::string_view which, std::size_t count, std::optional<Duration> from) {
      edits.push_back({fmt::format("{} {}", fault.name, which), [index, count, from](Scenario& one) {
                         FaultSpec& changed = one.faults[index];
                         if (from) pin_time(changed, *from);
                         changed.times = Value::fixed(static_cast<std::int64_t>(count), Unit::count);
                         if (count == 1) fire_once(changed);
                       }});
    };
    keep("first", half, std::nullopt);
    if (fault.trigger == TriggerKind::at_time) keep("last", firings.size() - half, firings[half].at);
  }
  return edits;
}

std::vector<Edit> wait_less(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  std::vector<std::pair<std::int64_t, std::string>> times{{0, ""}};
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    const FaultSpec& fault = scenario.faults[index];
    if (fault.trigger == TriggerKind::at_time && fault.at.is_fixed()) times.emplace_back(fault.at.least(), fault.name);
    if (fault.trigger != TriggerKind::on_event || fault.event_count.least() < 2) continue;
    edits.push_back({fault.name,
                     [index, count = fault.event_count.least() / 2](Scenario& one) {
                       one.faults[index].event_count = Value::fixed(count, Unit::count);
                     },
                     0.5});
  }
  std::ranges::sort(times);
  for (std::size_t at = 1; at < times.size(); ++at) {
    const std::int64_t less = times[at].first - times[at - 1].first - second;
    if (less < second / 10) continue;
    const auto apply = [from = times[at].first, less](Scenario& one) {
      for (FaultSpec& fault : one.faults) {
        if (fault.trigger != TriggerKind::at_time || !fault.at.is_fixed() || fault.at.least() < from) continue;
        fault.at = lasting(fault.at.least() - less);
      }
    };
    edits.push_back({times[at].second, apply, std::min(3.0, static_cast<double>(less) / second)});
  }
  return edits;
}

std::vector<Edit> halve_faults(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    FaultSpec fault = scenario.faults[index];
    const Value* lasts = parameter_of(fault, "for");
    if (lasts == nullptr || !lasts->is_fixed() || lasts->least() <= second) continue;
    edits.push_back({fault.name, [index](Scenario& one) {
                       Value& shorter = *parameter_of(one.faults[index], "for");
                       shorter = lasting(shorter.least() / 2);
                     }});
  }
  return edits;
}

template <std::int64_t Unit>
std::vector<Edit> round_times(const Scenario& scenario, const Failure&) {
  return for_each_time(scenario, [](std::int64_t time) { return time < Unit ? time : (time + Unit / 2) / Unit * Unit; });
}
template std::vector<Edit> round_times<1'000'000'000>(const Scenario&, const Failure&);
template std::vector<Edit> round_times<100'000'000>(const Scenario&, const Failure&);
template std::vector<Edit> round_times<10'000'000>(const Scenario&, const Failure&);
template std::vector<Edit> round_times<1'000'000>(const Scenario&, const Failure&);

}  // namespace squall::scenarios

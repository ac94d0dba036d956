#include <algorithm>
#include <charconv>

#include "harness/plan/freeze.h"
#include "harness/shrink/edits.h"

namespace squall::scenarios {
namespace {

constexpr std::int64_t second = 1'000'000'000;

Value lasting(std::int64_t nanoseconds) { return Value::fixed(nanoseconds, Unit::duration); }

Value* parameter_of(FaultSpec& fault, std::string_view name) {
  const auto found = std::ranges::find(fault.values, name, &std::pair<std::string_view, Value>::first);
  return found == fault.values.end() ? nullptr : &found->second;
}

// Which server it is, by its number.
bool names_server(const Selector& selector) {
  using enum Selector::Kind;
  return selector.kind == broker || selector.kind == controller || selector.kind == zookeeper;
}

// `broker-2` is `broker.2`. Clients are left to be drawn: their numbers change with the workloads.
std::optional<Selector> selector_of(const std::vector<std::string>& names) {
  if (names.size() != 1) return std::nullopt;
  std::string text = names.front();
  std::ranges::replace(text, '-', '.');
  const auto selector = Selector::parse(text);
  return selector && names_server(*selector) ? std::optional{*selector} : std::nullopt;
}

// The fault as it fired this once.
FaultSpec as_fired(const FaultSpec& fault, const Firing& firing) {
  FaultSpec one = fault;
  one.name.clear();
  one.trigger = TriggerKind::at_time;
  one.at = lasting(firing.at.count());
  one.delay = FaultSpec{}.delay;
  one.every.reset();
  one.times.reset();
  if (Value* lasts = parameter_of(one, "for"); lasts != nullptr && !is_operator_step(fault.kind)) {
    *lasts = lasting(firing.lasts.count());
  }
  if (const auto node = selector_of(firing.node)) {
    one.node = node;
    one.spare_last_copy = false;
  }
  if (const auto from = selector_of(firing.from)) one.from = from;
  if (const auto to = selector_of(firing.to)) one.to = to;
  return one;
}

bool as_written(const FaultSpec& fault) {
  const auto fixed = [](const auto& one) { return one.second.is_fixed(); };
  const bool drawn =
      (fault.node && !names_server(*fault.node) && !fault.node->is_client()) || !std::ranges::all_of(fault.values, fixed);
  return fault.trigger == TriggerKind::at_time && fault.at.is_fixed() && !fault.every && !fault.times && !drawn;
}

// Names that no other fault waits for. A fault draws from a stream of its name, so this is another run.
void drop_names(Scenario& scenario) {
  for (FaultSpec& fault : scenario.faults) {
    if (std::ranges::find(scenario.faults, fault.name, &FaultSpec::after) == scenario.faults.end()) fault.name.clear();
  }
}

// Ends the run at `duration`, with what would come later.
Edit end_at(std::int64_t duration) {
  return [duration](Scenario& scenario) {
    scenario.run.duration = Duration{duration};
    std::erase_if(scenario.faults, [&](const FaultSpec& fault) {
      return fault.trigger == TriggerKind::at_time && fault.at.least() >= duration;
    });
    std::erase_if(scenario.workloads, [&](const WorkloadSpec& one) { return one.start.least() >= duration; });
    std::optional<MigrationSpec>& migration = scenario.migration;
    if (migration && migration->back_at && migration->back_at->least() >= duration) migration->back_at.reset();
  };
}

// Every time that a fault has, of those that are the same in each run.
std::vector<Edit> for_each_time(const Scenario& scenario, const std::function<std::int64_t(std::int64_t)>& change) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    const FaultSpec& fault = scenario.faults[index];
    const auto changes = [&](const Value& value) { return value.is_fixed() && change(value.least()) != value.least(); };
    if (changes(fault.at)) {
      edits.push_back([index, change](Scenario& one) {
        Value& at = one.faults[index].at;
        at = lasting(change(at.least()));
      });
    }
    for (const auto& [name, value] : fault.values) {
      if (value.unit() != Unit::duration || !changes(value)) continue;
      edits.push_back([index, name, change](Scenario& one) {
        Value& lasts = *parameter_of(one.faults[index], name);
        lasts = lasting(change(lasts.least()));
      });
    }
  }
  return edits;
}

}  // namespace

std::vector<Edit> write_draws_down(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits{[seed = failure.seed](Scenario& one) { one = freeze(one, seed); }};
  if (!scenario.swarm) return edits;
  // Where a run has branched off, more has fired than its seed draws.
  edits.push_back([seed = failure.seed, firings = failure.firings](Scenario& one) {
    one = freeze(one, seed);
    const std::vector<FaultSpec> drawn = one.faults;
    std::erase_if(one.faults, [](const FaultSpec& fault) { return fault.of_swarm; });
    for (const Firing& firing : firings) {
      if (firing.fault < drawn.size() && drawn[firing.fault].of_swarm)
        one.faults.push_back(as_fired(drawn[firing.fault], firing));
    }
  });
  return edits;
}

std::vector<Edit> write_firings_down(const Scenario& scenario, const Failure& failure) {
  std::vector<Edit> edits;
  if (scenario.swarm) return edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    if (as_written(scenario.faults[index])) continue;
    std::vector<FaultSpec> fired;
    for (const Firing& firing : failure.firings) {
      if (firing.fault == index) fired.push_back(as_fired(scenario.faults[index], firing));
    }
    edits.push_back([index, fired](Scenario& one) {
      const auto place = one.faults.erase(one.faults.begin() + static_cast<std::ptrdiff_t>(index));
      one.faults.insert(place, fired.begin(), fired.end());
    });
  }
  return edits;
}

std::vector<Edit> end_sooner(const Scenario& scenario, const Failure& failure) {
  const std::int64_t now = scenario.run.duration.count();
  std::vector<Edit> edits;
  if (scenario.run.core != RunSpec{}.core) edits.push_back([](Scenario& one) { one.run.core = RunSpec{}.core; });
  const auto offer = [&](std::int64_t duration) {
    duration = (duration + second - 1) / second * second;
    if (duration > 0 && duration < now) edits.push_back(end_at(duration));
  };
  if (failure.under_way.count() < now) {
    offer(failure.under_way.count() + 1);
    return edits;
  }
  // It is found after the heal: the faults must have their time before it.
  std::int64_t end = 0;
  for (const Firing& firing : failure.firings) end = std::max(end, (firing.at + firing.lasts).count());
  offer(second);
  offer(end / 2);
  offer(end + second);
  offer(now / 2);
  offer(now - second);
  return edits;
}

std::vector<Edit> drop_faults(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits{drop_names};
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    edits.push_back([index](Scenario& one) { one.faults.erase(one.faults.begin() + static_cast<std::ptrdiff_t>(index)); });
  }
  return edits;
}

std::vector<Edit> wait_less(const Scenario& scenario, const Failure&) {
  std::vector<std::int64_t> times{0};
  for (const FaultSpec& fault : scenario.faults) {
    if (fault.trigger == TriggerKind::at_time && fault.at.is_fixed()) times.push_back(fault.at.least());
  }
  std::ranges::sort(times);
  std::vector<Edit> edits;
  for (std::size_t at = 1; at < times.size(); ++at) {
    const std::int64_t less = times[at] - times[at - 1] - second;
    if (less <= 0) continue;
    edits.push_back([from = times[at], less](Scenario& one) {
      for (FaultSpec& fault : one.faults) {
        if (fault.trigger != TriggerKind::at_time || !fault.at.is_fixed() || fault.at.least() < from) continue;
        fault.at = lasting(fault.at.least() - less);
      }
    });
  }
  return edits;
}

std::vector<Edit> halve_faults(const Scenario& scenario, const Failure&) {
  std::vector<Edit> edits;
  for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
    FaultSpec fault = scenario.faults[index];
    const Value* lasts = parameter_of(fault, "for");
    if (lasts == nullptr || !lasts->is_fixed() || lasts->least() <= second) continue;
    edits.push_back([index](Scenario& one) {
      Value& shorter = *parameter_of(one.faults[index], "for");
      shorter = lasting(shorter.least() / 2);
    });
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

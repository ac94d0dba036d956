#include <algorithm>

#include "sim/scenario/language/vocabulary.h"
#include "sim/search/generator/faults.h"

namespace squall::generator {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

std::string fault_name(std::int64_t number) { return "fault-" + std::to_string(number); }

class FaultSchedule {
 public:
  FaultSchedule(Draft& draft, const Choices& choices)
      : draft_{draft},
        spares_last_copy_{choices.percent("spare last copy", 35)},
        favourite_{choices.weighted("favourite", draft.servers)} {
    // Swarm testing: kinds of faults hide each other's bugs, so most scenarios use only some kinds.
    const std::int64_t enabled = choices.one_of("enabled", {15, 30, 30, 50, 100});
    for (const Action& action : draft_.actions) {
      weights_.push_back(choices.in("kind").percent(action.name, enabled) ? action.weight(draft) : 0);
    }
    // One common kind is always enabled.
    std::vector<std::int64_t> usual;
    for (const Action& action : draft_.actions) usual.push_back(action.weight(draft));
    const std::size_t sure = choices.weighted_index("sure kind", usual);
    weights_[sure] = usual[sure];
    if (!draft.only_stops) return;
    std::ranges::transform(draft_.actions, weights_.begin(),
                           [](const Action& one) { return one.name == "crash" || one.name == "restart" ? 1 : 0; });
  }

  // Slow links or disks for the whole run widen the windows in which other faults matter.
  void add_background(const Choices& choices) {
    const auto add = [&](std::string_view name, std::string_view action, Table parameters) {
      draft_.faults.push_back(
          Table{}.word("name", name).word("at", "0s").table(action, parameters.time("for", draft_.duration)));
    };
    if (draft_.mode != Mode::single_node && choices.percent("slow servers", 45)) {
      const Duration latency = draft_.timer(choices, "server latency", 1, 12);
      const std::string_view some = choices.one_of("slow links", {"all.servers", "all.servers", "any.server"});
      add("slow-links", "latency",
          Table{}.word("from", some).word("to", "all.servers").time("add", latency).time("jitter", latency));
    }
    if (choices.percent("slow clients", draft_.focus == Focus::groups ? 50 : 15)) {
      const Duration latency = draft_.timer(choices, "client latency", 1, 10);
      add("slow-clients", "latency",
          Table{}.word("from", "all.clients").word("to", "all.servers").time("add", latency).time("jitter", latency));
    }
    if (draft_.mode != Mode::single_node && choices.percent("laggard", draft_.focus == Focus::znodes ? 45 : 12)) {
      Table laggard;
      laggard.word("from", "all.servers")
          .word("to", draft_.focus == Focus::znodes && draft_.ensemble > 1 ? "zookeeper.follower" : "any.server")
          .flag("one_way", true);
      add("laggard", "latency", laggard.time("add", draft_.timer(choices, "lag", 10, 40)));
    }
    // Frequent small delays reorder fibers and disk calls without making timeouts expire.
    for (const std::string_view action : {"fiber_delay", "disk_delay"}) {
      const Choices own = choices.in(action);
      if (!own.percent("present", 22)) continue;
      Table delays;
      delays.word("node", "all.servers").time("max", draft_.timer(own, "max", 1, 25));
      add(action, action, delays.percent("rate", own.scaled("rate", 3, action == "disk_delay" ? 60 : 20)));
    }
    if (choices.percent("slow disks", 15)) {
      const std::string_view some = choices.one_of("slow nodes", {"all.servers", "any.server"});
      add("slow-disks", "disk_slow", Table{}.word("node", some).number("factor", choices.scaled("disk factor", 3, 30)));
    }
  }

  void add_sampled(std::int64_t number, const Choices& choices) {
    Table fault;
    fault.word("name", fault_name(number));
    bool at_event = false;
    // The first fault has a time, so that there are transitions for the others.
    switch (number == 1 ? 0 : choices.weighted<int>("trigger", {{0, 30}, {1, draft_.transitions.empty() ? 0 : 36}, {2, 34}})) {
      case 0: trigger_by_time(fault, choices); break;
      case 1:
        trigger_at_transition(fault, choices);
        at_event = true;
        break;
      default: trigger_after_fault(fault, number, choices); break;
    }
    add_action(std::move(fault), choices, at_event);
  }

  // One fault in the middle of the run's `number`th part, so that the cluster is stable before it and again after it.
  void add_isolated(std::int64_t number, std::int64_t count, const Choices& choices) {
    Table fault;
    const Duration part = draft_.duration / count;
    fault.word("name", fault_name(number)).time("at", part * (number - 1) + part * choices.between("at", 20, 45) / 100);
    if (choices.percent("sampled action", 35)) return add_action(std::move(fault), choices, false);
    Table parameters;
    parameters.word("node", choices.weighted("server", draft_.servers)).time("for", draft_.timer(choices, "downtime", 50, 400));
    draft_.faults.push_back(fault.table(choices.one_of("stop", {"restart", "restart", "crash"}), parameters));
  }

 private:
  // From within one request to a good part of a timeout.
  [[nodiscard]] Duration short_delay(const Choices& choices) const {
    return choices.percent("at once", 30) ? Duration{} : choices.scaled("delay", microseconds{50}, draft_.share(50));
  }

  // A fault is most interesting when it ends about when a timeout does.
  [[nodiscard]] Duration sample_length(const Choices& choices) const {
    const Duration timeout = choices.percent("session", 35) ? draft_.unit : choices.one_of("timeout", draft_.timeouts);
    const auto [low, high] = choices.weighted<std::pair<std::int64_t, std::int64_t>>(
        "length", {{{1, 15}, 20}, {{15, 90}, 18}, {{90, 120}, 17}, {{120, 200}, 30}, {{200, 400}, 15}});
    return std::clamp<Duration>(timeout * choices.between("share", low, high) / 100, milliseconds{1}, draft_.duration / 2);
  }

  void trigger_by_time(Table& fault, const Choices& choices) const {
    fault.time("at", draft_.duration * choices.between("at", 20, 800) / 1000);
    if (!choices.percent("repeats", 25)) return;
    fault.word("every",
               "uniform(" + time_text(draft_.share(30)) + ", " + time_text(draft_.timer(choices, "every", 100, 500)) + ")");
    fault.number("times", choices.between("times", 2, 6));
  }

  void trigger_at_transition(Table& fault, const Choices& choices) const {
    const Transition transition = choices.weighted("transition", draft_.transitions);
    Table on;
    on.word(transition.source, transition.subject);
    if (!transition.during.empty()) on.word("during", transition.during);
    if (!transition.where.empty()) on.table("where", transition.where);
    if (const std::int64_t count = choices.scaled("count", 1, transition.count_max); count > 1) on.number("count", count);
    fault.table("on", on);
    if (const Duration delay = short_delay(choices); delay > Duration{}) fault.time("delay", delay);
    if (choices.percent("repeats", 50)) fault.number("times", choices.between("times", 2, 4));
  }

  // Overlaps an earlier fault, or hits the recovery from it.
  void trigger_after_fault(Table& fault, std::int64_t number, const Choices& choices) const {
    const std::string earlier = fault_name(number - choices.scaled("earlier", 1, number - 1));
    fault.word("after", choices.percent("at its end", 45) ? "end of " + earlier : earlier);
    const Duration delay = choices.percent("long delay", 45) ? sample_length(choices.in("long delay")) : short_delay(choices);
    if (delay > Duration{}) fault.time("delay", delay);
    if (choices.percent("repeats", 40)) fault.number("times", choices.between("times", 2, 4));
  }

  void add_action(Table fault, const Choices& choices, bool at_event) {
    const Action& action = draft_.actions[choices.weighted_index("action", weights_)];
    std::string server = choices.percent("favourite", 25) ? favourite_ : choices.weighted("server", draft_.servers);
    if (at_event && choices.percent("at its node", 55)) server = "event.node";
    fault.table(action.name, action.parameters({draft_, choices.in("parameters"), std::move(server), sample_length(choices)}));
    const bool destroys = action.name == "power_cut" && spares_last_copy_;
    if (destroys || scenarios::fault_named(action.name)->harm == scenarios::Harm::stored) fault.flag("spare_last_copy", true);
    draft_.faults.push_back(std::move(fault));
  }

  Draft& draft_;
  bool spares_last_copy_;
  std::string favourite_;              // a role that gets more than its share
  std::vector<std::int64_t> weights_;  // of the draft's actions
};

}  // namespace

void add_faults(Draft& draft, const Choices& choices) {
  const Choices common = choices.in("faults");
  FaultSchedule schedule{draft, common};
  if (!draft.calm) schedule.add_background(common.in("background"));
  const std::int64_t count = draft.calm ? common.one_of("count", {0, 1, 1, 1, 2})
                                        : common.scaled("count", draft.sampled_faults_min, sampled_faults_max);
  for (std::int64_t number = 1; number <= count; ++number) {
    const Choices own = choices.in("fault", static_cast<std::uint64_t>(number));
    draft.calm ? schedule.add_isolated(number, count, own) : schedule.add_sampled(number, own);
  }
}

}  // namespace squall::generator

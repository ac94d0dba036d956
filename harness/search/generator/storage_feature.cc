// Corruption, lost files and wipes that the other nodes can repair. Each fault spares the last intact copy of a partition, and
// a majority of the controllers.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "harness/search/generator/features.h"

namespace squall::generator {
namespace {

// A voter's metadata log can be fetched again only in a static quorum of three or more.
bool can_repair_voters(const Draft& draft) { return draft.controllers >= 3 && !draft.dynamic_voters; }

struct DamageTarget {
  std::string node;
  std::string_view file;
};

DamageTarget sample_damage_target(const Draft& draft, const Choices& choices) {
  const bool has_metadata = draft.mode == Mode::kraft && (!draft.combined || can_repair_voters(draft));
  if (has_metadata && choices.percent("metadata", draft.focus == Focus::metadata ? 70 : 20)) {
    const bool on_voter = can_repair_voters(draft) && choices.percent("voter", 70);
    return {std::string{on_voter ? choices.one_of("controller", {"controller.active", "any.controller"}) : "any.broker"},
            choices.one_of("file", {"metadata_log", "metadata_log", "metadata_snapshot"})};
  }
  const std::string role{choices.one_of("broker", {"leader", "follower", ""})};
  const Topic& topic = draft.topics[static_cast<std::size_t>(choices.between("topic", 0, std::ssize(draft.topics) - 1))];
  return {role.empty() ? "any.broker" : role + "(" + topic.name + "/0)", "segment"};
}

void add_damage_action(Table& fault, const Draft& draft, const DamageTarget& target, std::string_view node,
                       const Choices& choices) {
  Table parameters;
  parameters.word("node", node);
  const bool can_wipe = !draft.combined || can_repair_voters(draft);
  const auto action =
      choices.weighted<std::string_view>("action", {{"bit_rot", 6}, {"lose_file", 3}, {"wipe", can_wipe ? 1 : 0}});
  if (action == "bit_rot") {
    parameters.word("file", target.file).number("flips", choices.scaled("flips", 1, 4));
    parameters.word("field", choices.one_of("field", {"records", "records", "records", "length", "magic", "offset", "epoch"}));
  } else if (action == "lose_file") {
    parameters.word("file", target.file == "segment" && choices.percent("directory", 35) ? "partition" : target.file);
  } else {
    parameters.time("for", draft.timer(choices, "downtime", 5, 200));
  }
  fault.table(action, parameters).flag("spare_last_copy", true);
}

// A running node finds damage by scrubbing, and a starting one by recovery, which differs after a clean shutdown.
void add_damage(Draft& draft, const std::string& name, const Choices& choices) {
  const DamageTarget target = sample_damage_target(draft, choices);
  const Duration at = draft.duration * choices.between("at", 15, 85) / 100;
  Table fault;
  fault.word("name", name).time("at", at);
  if (choices.percent("running", 50)) {
    add_damage_action(fault, draft, target, target.node, choices);
    draft.faults.push_back(fault);
    return;
  }
  const bool on_controller = target.node.contains("controller") && !draft.combined;
  const std::int64_t number = choices.between("number", 1, on_controller ? draft.controllers : draft.brokers);
  const std::string node = (on_controller ? "controller." : "broker.") + std::to_string(number);
  add_damage_action(fault, draft, target, node, choices);
  draft.faults.push_back(fault);
  const Duration downtime = draft.timer(choices, "downtime", 5, 200);
  Table stop;
  stop.word("name", "stop-for-" + name).time("at", std::max(Duration{}, at - downtime * choices.between("lead", 0, 95) / 100));
  draft.faults.push_back(stop.table(choices.one_of("stop", {"restart", "restart", "crash", "power_cut"}),
                                    Table{}.word("node", node).time("for", downtime)));
}

}  // namespace

void add_storage_faults(Draft& draft, const Choices& choices) {
  if (!draft.damages_storage) return;
  draft.config.millis("squall.log.scrub.interval.ms", draft.timer(choices, "scrub interval", 50, 300));
  draft.config.number("squall.log.scrub.bytes.per.second", choices.scaled("scrub rate", 1 << 20, 16 << 20));
  for (std::int64_t number = choices.scaled("count", 1, 5); number > 0; --number) {
    add_damage(draft, "damage-" + std::to_string(number), choices.in("damage", static_cast<std::uint64_t>(number)));
  }
  draft.transitions.push_back({{"log-damaged", {}, 2}, 6});
  draft.transitions.push_back({{"log-repaired", {}, 2}, 3});
}

}  // namespace squall::generator

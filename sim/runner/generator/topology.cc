// The metadata mode, the nodes, their hardware and the time scale of a generated scenario.
#include <algorithm>

#include "sim/runner/generator/shared_parts.h"
#include "sim/scenario/language/feature_row.h"
#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool needs_kraft_coordinator(std::string_view required) {
  return std::ranges::any_of(scenarios::feature_rows(), [&](const scenarios::FeatureRow* row) {
    return row->name == required && row->has_kraft_coordinator;
  });
}

Focus sample_focus(Mode mode, std::string_view required, const Choices& choices) {
  using enum Focus;
  if (required == "compaction") return compaction;
  if (required == "transactions") return transactions;
  if (required == "groups") return groups;
  if (required == "quorum") return metadata;
  if (required == "replication") return replication;
  if (required == "tiered") {
    return choices.weighted<Focus>("focus", {{replication, mode == Mode::kraft ? 6 : 0}, {storage, 2}, {transactions, 2}});
  }
  if (required == "link" || required == "security")
    return choices.weighted<Focus>(
        "focus", {{groups, 3}, {transactions, 3}, {compaction, required == "link" ? 4 : 1}, {replication, 3}});
  if (mode != Mode::migration && mode != Mode::ensemble) {
    if (choices.percent("on transactions", 12)) return transactions;
    if (choices.percent("on compaction", 10)) return compaction;
  }
  switch (mode) {
    case Mode::single_node: return choices.weighted<Focus>("focus", {{storage, 3}, {groups, 2}, {metadata, 1}});
    case Mode::kraft: return choices.weighted<Focus>("focus", {{replication, 6}, {metadata, 6}, {groups, 5}, {storage, 1}});
    case Mode::zookeeper_mode:
      return choices.weighted<Focus>("focus", {{replication, 4}, {metadata, 5}, {groups, 1}, {storage, 1}});
    case Mode::migration: return choices.weighted<Focus>("focus", {{metadata, 7}, {replication, 2}, {groups, 1}});
    case Mode::ensemble: return znodes;
  }
  return replication;
}

void sample_nodes(Draft& draft, const Choices& choices) {
  if (draft.mode == Mode::single_node) {
    draft.brokers = 1;
    return;
  }
  if (draft.mode == Mode::ensemble) {
    draft.ensemble = choices.one_of("ensemble", {1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5});
    return;
  }
  // A node costs CPU time whether or not anything happens to it, so the subsystems out of focus are mostly small.
  const bool on_metadata = draft.focus == Focus::metadata;
  draft.brokers = on_metadata || draft.focus == Focus::groups || draft.focus == Focus::transactions
                      ? choices.one_of("brokers", {1, 2, 2, 2, 3, 3, 3, 3, 4})
                      : choices.one_of("brokers", {2, 2, 3, 3, 3, 3, 3, 4, 4, 5});
  if (draft.required == "large" && choices.percent("many brokers", 20)) draft.brokers = choices.between("brokers", 6, 12);
  if (draft.mode != Mode::kraft) {
    draft.brokers = std::max<std::int64_t>(draft.brokers, 2);
    draft.ensemble = choices.one_of("ensemble", {1, 1, 1, 3, 3});
  }
  if (draft.mode == Mode::zookeeper_mode) return;
  draft.controllers = on_metadata && draft.mode == Mode::kraft ? choices.one_of("controllers", {2, 3, 3, 3, 3, 3, 4, 5, 5})
                                                               : choices.one_of("controllers", {1, 1, 1, 3});
  if (draft.mode == Mode::migration) return;
  draft.combined = draft.controllers <= draft.brokers && choices.percent("combined", 25);
  draft.dynamic_voters = draft.controllers >= 3 && choices.percent("dynamic", on_metadata ? 45 : 25);
}

// The smallest cluster that the episodes of the required feature need.
void fit_to_script(Draft& draft, const Choices& choices) {
  draft.calm = true;
  draft.damages_storage = draft.dynamic_voters = draft.combined = false;
  draft.brokers = draft.required == "tiered" ? choices.one_of("script brokers", {1, 2, 2, 3, 3, 3})
                                             : choices.one_of("script brokers", {1, 1, 2});
  draft.controllers = draft.brokers > 1 || (draft.required != "link" && choices.percent("script controller", 50)) ? 1 : 0;
  draft.ensemble = 0;
  draft.mode = draft.controllers > 0 ? Mode::kraft : Mode::single_node;
}

void sample_time_scale(Draft& draft, const Choices& choices) {
  // Long runs reach the timers that cannot be shortened, such as the retention of offsets.
  const bool slow = choices.percent("slow", draft.focus == Focus::groups ? 20 : 4);
  const bool has_coordinator =
      draft.focus == Focus::groups || draft.focus == Focus::transactions || needs_kraft_coordinator(draft.required);
  const std::int64_t shortest = draft.required == "large" ? 1500 : has_coordinator ? 600 : 200;
  draft.unit =
      slow ? milliseconds{choices.between("unit", 5000, 15'000)} : milliseconds{choices.scaled("unit", shortest, 2000)};
  const bool scripted = draft.calm;
  if (!has_episodes(draft.required))
    draft.calm = draft.mode != Mode::migration && !draft.damages_storage && choices.percent("calm", 12);
  if (draft.calm) draft.unit = std::max<Duration>(draft.unit, milliseconds{choices.between("calm unit", 1500, 3000)});
  draft.only_stops = draft.calm && !scripted && choices.percent("only stops", 45);
  draft.producer_ids_expire = draft.only_stops && choices.percent("producer ids expire", 50);
  draft.duration = draft.unit * choices.scaled("duration", draft.calm ? 10 : 5, draft.mode == Mode::migration ? 30 : 16);
  if (scripted) {
    draft.unit = milliseconds{choices.between("unit", 1000, 1600)};
    draft.duration = draft.unit * (draft.required == "security" ? 8 : 13);
  }
  draft.has_late_requests = draft.focus == Focus::transactions && !draft.calm && !has_episodes(draft.required) &&
                            choices.percent("late requests", 35);
  if (draft.has_late_requests) draft.duration = draft.unit * choices.between("long duration", 25, 40);
  const Duration heal = seconds{40} + draft.unit * 40;
  draft.run.time("duration", draft.duration).time("heal", heal);
  // A fault may find no target, or have no effect.
  draft.expect.number("faults_min", 0);
  if (draft.has_brokers()) draft.expect.word("full_isr_after_heal", "< " + time_text(heal));
  if (draft.mode != Mode::single_node && draft.mode != Mode::migration && choices.percent("core", 12))
    draft.run.number("core", 1);
}

void sample_hardware(Draft& draft, const Choices& choices) {
  // Timeouts leave room for some syncs, or the cluster would never be stable.
  const std::int64_t slow_disks = draft.unit >= seconds{1} && !draft.calm ? 2 : 0;
  draft.hardware = choices.weighted<std::string_view>(
      "hardware", {{"nvme-10g", 3}, {"squall", 3}, {"cloud-ssd", 3}, {"laptop", 3}, {"hdd-1g", slow_disks}, {"kafka-jvm", 1}});
  if (draft.required == "large") draft.hardware = "nvme-10g";
  draft.cluster.word("hardware", draft.hardware);
  // Work that takes CPU time, or waits for a core, lets other events come first.
  if (choices.percent("shared host", 5)) draft.cluster.number("shared_cores", choices.between("cores", 1, 4));
  if (!draft.calm && choices.percent("costly", 10)) {
    Table costs;
    for (const char* cost : {"metadata_record", "replica_role", "opened_log", "told_partition", "znode_answer", "role_update"})
      costs.time(cost, choices.scaled(cost, std::chrono::microseconds{1}, std::chrono::microseconds{300}));
    draft.cluster.table("costs", costs);
  }
  if (!draft.has_brokers()) return;
  // The heap has room, so its collections are short.
  if (draft.can_inspect_servers && choices.percent("machine limits", 3)) {
    draft.cluster.word("heap", "256MB").word("memory", "2GB").number("open_files", 10'000);
    draft.expect.word("heap_max", "90%");  // a leak would otherwise end in an exit that the checks excuse
    if (!draft.calm) draft.cluster.time("start_time", draft.timer(choices, "start time", 1, 200));
  }
  if (choices.percent("huge disks", 3)) draft.cluster.word("disk_size", "100TB");
  if (choices.percent("disks", 30)) draft.disks = choices.between("disk count", 2, 3);
  if (draft.disks > 1) draft.cluster.number("disks", draft.disks);
  if (choices.percent("nested", 15)) draft.cluster.number("log_dir_depth", choices.between("depth", 1, 3));
  if (choices.percent("small cache", 15)) draft.cluster.number("page_cache", choices.scaled("page_cache", 64 << 10, 4 << 20));
  if (choices.percent("skew", 15)) draft.cluster.word("clock_skew", "uniform(-20s, 20s)");
  if (draft.brokers > 1 && choices.percent("racks", 20)) draft.racks = choices.between("rack count", 2, 3);
  draft.racks = std::min(draft.racks, draft.brokers);
  if (draft.racks > 0) draft.cluster.number("racks", draft.racks);
}

}  // namespace

void add_topology(Draft& draft, const Choices& choices) {
  using enum Mode;
  draft.mode =
      choices.weighted<Mode>("mode", {{kraft, 54}, {single_node, 13}, {zookeeper_mode, 16}, {ensemble, 11}, {migration, 6}});
  const bool must_damage = draft.required == "storage";
  if (must_damage) draft.mode = choices.weighted<Mode>("mode", {{kraft, 4}, {zookeeper_mode, 1}});
  if (draft.required == "compaction" || draft.required == "transactions" || draft.required == "groups") {
    draft.mode = choices.weighted<Mode>("mode", {{kraft, 13}, {single_node, 3}, {zookeeper_mode, 4}});
  }
  const bool must_tier = draft.required == "tiered";
  if (must_tier) draft.mode = choices.weighted<Mode>("mode", {{kraft, 9}, {single_node, 1}});
  if (draft.required == "link")
    draft.mode = choices.weighted<Mode>("mode", {{kraft, 20}, {single_node, 6}, {zookeeper_mode, 3}, {migration, 1}});
  if (draft.required == "security" || needs_kraft_coordinator(draft.required))
    draft.mode = choices.weighted<Mode>("mode", {{kraft, 3}, {single_node, 1}});
  if (draft.required == "quorum") draft.mode = kraft;
  if (draft.required == "replication") draft.mode = choices.weighted<Mode>("mode", {{kraft, 4}, {zookeeper_mode, 1}});
  if (draft.required == "zookeeper")
    draft.mode = choices.weighted<Mode>("mode", {{zookeeper_mode, 2}, {migration, 1}, {ensemble, 2}});
  if (draft.required == "large" && draft.mode == ensemble) draft.mode = single_node;
  draft.focus = sample_focus(draft.mode, draft.required, choices);
  sample_nodes(draft, choices);
  const std::int64_t damage_percent = must_tier || draft.required == "link" || draft.required == "compaction" ? 25 : 12;
  draft.damages_storage =
      must_damage || (draft.mode != single_node && draft.mode != ensemble && choices.percent("damage", damage_percent));
  if (has_episodes(draft.required) && choices.percent("scripted", draft.ensemble > 0 ? 60 : 92)) fit_to_script(draft, choices);
  if (draft.damages_storage) draft.brokers = std::max<std::int64_t>(draft.brokers, 3);
  if (draft.brokers > 0) draft.cluster.number("brokers", draft.brokers);
  if (draft.controllers > 0) draft.cluster.number("controllers", draft.controllers);
  if (draft.ensemble > 0) draft.cluster.number("ensemble", draft.ensemble);
  if (draft.combined) draft.cluster.flag("combined", true);
  if (draft.has_brokers() && choices.percent("id 0", draft.combined ? 60 : 25)) draft.cluster.number("first_broker_id", 0);
  if (draft.required != "large" && choices.percent("equal batches", 20))
    draft.record_bytes = choices.scaled("record bytes", 64, 400);
  sample_time_scale(draft, choices);
  sample_hardware(draft, choices);
  draft.timeouts.push_back(draft.unit);
  draft.servers.push_back({"any.server", 6});
  draft.servers.push_back({"all.servers", 1});
  if (draft.racks > 0) draft.servers.push_back({"rack.1", 4});
  draft.transitions.push_back({{"node-started"}, 8});
  draft.transitions.push_back({{"node-stopped"}, 3});
  draft.transitions.push_back({{"listener-opened"}, 3});
  draft.transitions.push_back({{"any", {}, 12, "probe"}, 25});
  for (const std::string_view phase : {"start-up", "shutdown"})
    draft.transitions.push_back({{"any", {}, 30, "disk", phase}, 7});
  const std::int64_t disk_weight = draft.focus == Focus::storage ? 5 : 2;
  draft.transitions.push_back({{"write", {}, 100, "disk"}, disk_weight});
  draft.transitions.push_back({{"sync", {}, 40, "disk"}, 3 * disk_weight});
  for (const char* call : {"rename", "truncate", "delete", "create"})
    draft.transitions.push_back({{call, {}, 6, "disk"}, disk_weight});
}

}  // namespace squall::generator

#include "sim/features/zookeeper/generator/zookeeper_generator.h"

#include <algorithm>

namespace squall::generator {

void add_ensemble(Draft& draft, const Choices& choices) {
  if (draft.ensemble == 0) return;
  // The servers grant sessions of 2 to 20 ticks.
  const Duration tick = draft.timer(choices, "tick", 15, 45);
  const std::int64_t sync_limit = choices.between("syncLimit", 2, 5);
  draft.ensemble_config.millis("tickTime", tick).number("syncLimit", sync_limit);
  draft.ensemble_config.number("initLimit", choices.between("initLimit", 4, 10));
  if (choices.percent("snapshots", 70)) draft.ensemble_config.number("snapCount", choices.scaled("snapCount", 4, 200));
  if (choices.percent("few snapshots", 50))
    draft.ensemble_config.number("autopurge.snapRetainCount", choices.one_of("retained", {1, 1, 2}));
  if (choices.percent("any connections", 10)) draft.ensemble_config.number("maxClientCnxns", 0);
  if (!draft.has_brokers() && choices.percent("session limits", 25)) {
    const std::int64_t least = choices.between("shortest session", 2, 8);
    draft.ensemble_config.millis("minSessionTimeout", tick * least);
    draft.ensemble_config.millis("maxSessionTimeout",
                                 tick * choices.scaled("longest session", std::max<std::int64_t>(least, 6), 20));
  }
  draft.timeouts.push_back(tick * sync_limit);

  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::znodes, base); };
  draft.servers.push_back({"zookeeper.leader", weight(4)});
  draft.servers.push_back({"all.zookeepers", weight(1)});
  if (draft.ensemble > 1) draft.servers.push_back({"zookeeper.follower", weight(3)});
  draft.transitions.push_back({{"zab-role-changed", {}, 6}, weight(4)});
  draft.transitions.push_back({{"transaction-applied", {}, 40}, weight(2)});
  draft.transitions.push_back({{"session-expired", {}, 2}, weight(1)});
  if (!draft.has_brokers()) return;

  // During a migration it must be longer than the quorum's session.
  draft.config.millis("zookeeper.session.timeout.ms",
                      draft.mode == Mode::migration ? draft.timeout(choices, "session", 120, 250) : draft.unit);
  draft.config.number("zookeeper.max.in.flight.requests", choices.scaled("in flight", 1, 20));
  draft.servers.push_back({"controller.active", draft.weight(Focus::metadata, 5)});
  draft.transitions.push_back({{"controller-elected", {}, 1}, draft.weight(Focus::metadata, 2)});
  draft.transitions.push_back({{"controller-phase", {}, 6}, draft.weight(Focus::metadata, 2)});
}

void add_migration(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::migration) return;
  const Duration start = draft.timer(choices, "at", 10, 200);
  draft.tables["migration"].time("at", start);
  if (choices.percent("rollback", 35)) {
    draft.tables["migration"].time("back_at", start + (draft.duration - start) * choices.between("back_at", 10, 95) / 100);
  }
  draft.expect.word("migrated_after_heal", "< " + time_text(std::chrono::minutes{2} + draft.unit * 100));
  for (const std::string_view phase : {"claimed", "copied", "mirrored"}) {
    draft.transitions.push_back({{"controller-phase", Table{}.word("phase", phase), 2}, 12});
  }
}

void add_znode_clients(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::ensemble) return;
  const std::vector<std::string> all{"create", "set",   "delete", "multi",      "read",
                                     "sync",   "watch", "list",   "sequential", "ephemeral"};
  const std::int64_t workloads = choices.between("workloads", 1, 2);
  for (std::int64_t number = 1; number <= workloads; ++number) {
    const Choices own = choices.in(std::to_string(number));
    std::vector<std::string> operations = own.some_of(all, 70);
    operations.emplace_back("create");
    Table clients;
    clients.word("znodes", "/app" + std::to_string(number)).words("operations", operations);
    // The second workload is nearly idle, so its sessions depend on pings.
    clients.word("rate", draft.rate(number == 1 ? own.scaled("rate", 6, 40) : 1));
    clients.number("clients", own.between("clients", 2, 4)).number("paths", own.scaled("paths", 1, 6));
    clients.number("data_size", own.scaled("data size", 40, 2000)).number("in_flight", own.scaled("in flight", 1, 10));
    clients.time("session_timeout", draft.timeout(own, "session", 100, 600));
    draft.add_clients(std::move(clients), "znode clients " + std::to_string(number), own);
  }
}

}  // namespace squall::generator

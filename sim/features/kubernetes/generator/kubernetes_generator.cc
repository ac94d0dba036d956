#include "sim/features/kubernetes/generator/kubernetes_generator.h"

#include "sim/search/generator/script.h"

namespace squall::generator {

void add_kubernetes(Draft& draft, const Choices& choices) {
  // The episodes of server programs heal the cluster themselves, and would leave the names stale.
  if (!draft.can_inspect_servers || draft.tables.contains("link") || is_scripted(draft)) return;
  if (draft.required != "kubernetes" && (draft.calm || !choices.percent("used", 10))) return;
  Table& table = draft.tables["kubernetes"];
  table.time("grace_period", draft.timer(choices, "grace_period", 1, 400))
      .time("dns_delay", draft.timer(choices, "dns_delay", 5, 200))
      .word("dns", choices.one_of("dns", {"stale", "stale", "missing"}))
      .word("old_address", choices.one_of("old_address", {"silent", "reused", "reused"}));
  if (draft.mode == Mode::migration || !draft.has_brokers() || !choices.percent("restarts", 60)) return;
  Table step = Table{}
                   .word("node", choices.one_of("node", {"all.brokers", "all.servers"}))
                   .time("for", draft.timer(choices, "down", 2, 100));
  const bool drains = choices.percent("drain", 50);
  drains ? step.number("max_unavailable", choices.one_of("max_unavailable", {1, 1, 2, 3})) : step.word("wait", "strimzi");
  draft.faults.emplace_back()
      .word("name", "pod restarts")
      .time("at", draft.duration * choices.scaled("at", 5, 60) / 100)
      .table(drains ? "drain" : "rolling_restart", step);
}

}  // namespace squall::generator

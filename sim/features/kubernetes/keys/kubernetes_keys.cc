#include "sim/features/kubernetes/keys/kubernetes_keys.h"

#include <fmt/format.h>

#include "sim/features/applications/keys/probe_keys.h"
#include "sim/scenario/language/fault_rows.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {

KubernetesSpec::KubernetesSpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(KubernetesSpec& spec) {
  Keys keys{"kubernetes", "[kubernetes]: servers and applications restart as pods do", &spec.place};
  keys.add("grace_period", &spec.grace_period, duration({}, 1h), "30s",
           "time from a server's SIGTERM to SIGKILL; an application has `stop_timeout`");
  keys.add("dns_delay", &spec.dns_delay, duration({}, 1h), "5s",
           "time from the start of a new pod until its name resolves to its address, sampled for each pod")
      .per_use();
  keys.add("dns", &spec.dns, words({"stale", "missing"}), "stale",
           "until then, the name gives the old address (stale) or does not resolve (missing)");
  keys.add("old_address", &spec.old_address, words({"silent", "reused"}), "silent",
           "the address of a deleted pod stays silent, or the next new pod gets it (reused)");
  keys.add("volumes", &spec.volumes, words({"persistent", "ephemeral"}), "persistent",
           "with ephemeral, a server's new pod has empty disks");
  add_liveness_key(keys, spec.liveness,
                   "a TCP liveness probe of brokers and controllers, such as { initial_delay = \"15s\" } (default: none)");
  keys.validate = [&](Section& in) {
    if (spec.liveness && (!spec.liveness->command.empty() || !spec.liveness->http.empty() || spec.liveness->port != 0))
      in.fail("liveness", "can only connect to the server's own port; remove `command`, `http` and `port`");
  };
  return keys;
}

namespace schema {
namespace {

void add_drain_step(fault_rows::Faults& faults) {
  using namespace fault_rows;
  faults.add(FaultKind::drain, "drain", Harm::none, {FaultTrait::operator_step},
             "an operator evicts the pods of servers, as fast as their disruption budget allows",
             {server("all.brokers", "the servers to evict"), down("5s"),
              value("max_unavailable", count(1, 1'000), "1", "no pod is evicted while this many servers are not ready")});
}

void read_kubernetes_table(Section& document, Scenario& scenario) {
  if (document.table("kubernetes") != nullptr) read_table(document, "kubernetes", keys_of(scenario.kubernetes.emplace()));
}

void write_kubernetes_table(Table& document, Scenario& scenario) {
  if (scenario.kubernetes) document.table("kubernetes", keys_of(*scenario.kubernetes).write());
}

void describe_kubernetes_table(std::vector<KeyTable>& tables) { describe_keys<KubernetesSpec>(tables, keys_of); }

void check_kubernetes_references(const Scenario& scenario, ErrorSink& errors) {
  if (scenario.kubernetes && scenario.link)
    errors.report(scenario.kubernetes->place, "kubernetes", "cannot be combined with [link]; remove one of them");
  for (const FaultSpec& fault : scenario.faults) {
    if (fault.kind != FaultKind::drain || scenario.kubernetes) continue;
    errors.report(fault.place, fmt::format("fault \"{}\".drain", fault.name),
                  "needs a [kubernetes] table; add one, which may be empty");
  }
}

}  // namespace

constinit const FeatureKeys kubernetes_feature_keys{
    .read_tables = read_kubernetes_table,
    .write_tables = write_kubernetes_table,
    .describe_tables = describe_kubernetes_table,
    .add_faults = add_drain_step,
    .check_references = check_kubernetes_references,
};

}  // namespace schema
}  // namespace squall::scenarios

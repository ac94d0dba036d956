#include "sim/features/zookeeper/keys/zookeeper_keys.h"

#include <fmt/format.h>

#include <array>

#include "sim/scenario/language/operations_key.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {

MigrationSpec::MigrationSpec() { schema::keys_of(*this).set_defaults(); }

namespace schema {
namespace {

constexpr Heading znode_keys{"znode client", "[[workload]] with `znodes`", kinds(WorkloadKind::znodes)};
constexpr std::array zookeeper_headings{znode_keys};

constexpr auto zookeeper_workloads = std::to_array<WorkloadKindInfo>({
    {WorkloadKind::znodes, "znodes", R"(the znode path under which ZooKeeper clients work, such as "/app")"},
});

constexpr auto znode_operation_names = std::to_array<OperationName<ZnodeOperation>>({
    {ZnodeOperation::create, "create"},
    {ZnodeOperation::set, "set"},
    {ZnodeOperation::remove, "delete"},
    {ZnodeOperation::multi, "multi"},
    {ZnodeOperation::read, "read"},
    {ZnodeOperation::sync, "sync"},
    {ZnodeOperation::watch, "watch"},
    {ZnodeOperation::list, "list"},
    {ZnodeOperation::sequential, "sequential"},
    {ZnodeOperation::ephemeral, "ephemeral"},
    {ZnodeOperation::test_znodes, "test-znodes"},
});

void add_znode_operations_key(Keys& keys, WorkloadSpec& spec) {
  using enum ZnodeOperation;
  add_operations<ZnodeOperation>(
      keys.under(znode_keys), spec.znode_operations, znode_operation_names,
      {create, set, remove, multi, read, sync, watch, list, sequential, ephemeral},
      "on the shared znodes: create, set, delete, read, watch (getData or exists), sync (then a read). Also sequential and "
      "ephemeral (create a client's own znodes), list (all ephemeral ones) and multi (like a controller, writes conditionally "
      "on the version of the znode `epoch`, or increments it). test-znodes sends a round of random requests on an own subtree, "
      "for the check `api_conforms`. Listing one twice doubles its frequency (default: all but test-znodes)");
}

void add_znode_rate_key(Keys& keys, WorkloadSpec& spec) {
  keys.under(znode_keys);
  keys.add("rate", &spec.rate, rate(), "", "mean rate of operations, with exponential intervals (default: 100/s)");
}

void add_znode_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(znode_keys);
  keys.add("paths", &spec.znodes, count(1, 10'000), "8", "number of shared znodes");
  keys.add("data_size", &spec.data_size, bytes(40, 1 << 19), "64", "bytes, at least 40; sampled per write").per_use();
  keys.add("in_flight", &spec.znode_requests, count(1, 1'000), "10", "concurrent requests per client");
  keys.add("session_timeout", &spec.znode_session, duration(1ms, INT32_MAX * 1ms), "6s",
           "the ensemble grants 2 to 20 ticks. An expired session is replaced");
}

void validate_znode_workload(Section& section, WorkloadSpec& workload) {
  const std::string& path = workload.topic;
  if (workload.kind == WorkloadKind::znodes && !path.empty() && (!path.starts_with('/') || path.ends_with('/'))) {
    section.fail("znodes", "must be the path of a znode, such as \"/app\"");
  }
}

void read_migration_table(Section& document, Scenario& scenario) {
  if (document.table("migration") != nullptr) read_table(document, "migration", keys_of(scenario.migration.emplace()));
}

void write_migration_table(Table& document, Scenario& scenario) {
  if (scenario.migration) document.table("migration", keys_of(*scenario.migration).write());
}

void sample_migration_table(Scenario& scenario, const Random& root) {
  if (scenario.migration) keys_of(*scenario.migration).sample(root.fork("migration"));
}

void describe_migration_table(std::vector<KeyTable>& tables) { describe_keys<MigrationSpec>(tables, keys_of); }

// A migration moves the metadata from an ensemble to dedicated controllers.
void check_migration_references(const Scenario& scenario, ErrorSink& errors) {
  if (!scenario.migration) return;
  const MigrationSpec& migration = *scenario.migration;
  const ClusterSpec& cluster = scenario.cluster;
  const auto needs = [&](std::string what) { errors.report(migration.place, "migration", std::move(what)); };
  if (cluster.ensemble == 0 || cluster.brokers == 0) {
    needs(
        "needs `ensemble` and `brokers` in [cluster], such as ensemble = 3, brokers = 3, because it starts in ZooKeeper mode");
  } else if (!cluster.dedicated_controllers()) {
    needs("needs dedicated `controllers` in [cluster], such as controllers = 3 without `combined`");
  } else if (cluster.dynamic_voters) {
    needs("needs static voters; remove `voters` from [cluster]");
  }
  const std::int64_t end = scenario.run.duration.count();
  if (migration.at.least() >= end) {
    errors.report(
        migration.at_place, "migration.at",
        fmt::format("{} is never reached: the run lasts {}", migration.at.to_string(), show_quantity(end, Unit::duration)));
  }
  if (!migration.back_at) return;
  if (migration.back_at->greatest() <= migration.at.least()) {
    errors.report(migration.back_place, "migration.back_at",
                  fmt::format("{} must be after `at`, {}", migration.back_at->to_string(), migration.at.to_string()));
  } else if (migration.back_at->least() >= end) {
    errors.report(migration.back_place, "migration.back_at",
                  fmt::format("{} is never reached: the run lasts {}", migration.back_at->to_string(),
                              show_quantity(end, Unit::duration)));
  }
}

}  // namespace

Keys keys_of(MigrationSpec& spec) {
  Keys keys{
      "migration",
      "[migration]: a cluster with `ensemble`, `brokers` and `controllers` starts in ZooKeeper mode and migrates to KRaft",
      &spec.place};
  keys.add("at", &spec.at, duration(), "0s", "start time").keeps_place(spec.at_place);
  keys.add("back_at", &spec.back_at, duration(), "", "rollback time. If it is set, the irreversible last step is never taken")
      .keeps_place(spec.back_place);
  return keys;
}

constinit const FeatureKeys zookeeper_feature_keys{
    .position = TablePosition::after_faults,
    .read_tables = read_migration_table,
    .write_tables = write_migration_table,
    .sample_tables = sample_migration_table,
    .describe_tables = describe_migration_table,
    .workload_kinds = zookeeper_workloads,
    .workload_headings = zookeeper_headings,
    .identity_rows = add_znode_operations_key,
    .load_rows = add_znode_rate_key,
    .workload_rows = add_znode_keys,
    .validate_workload = validate_znode_workload,
    .check_references = check_migration_references,
};

}  // namespace schema

}  // namespace squall::scenarios

#include "sim/features/tiered/keys/tiered_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/scenario/language/fault_rows.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view needs_store = "needs a [store] table; add one, which may be empty";

bool may_be_true(const ConfigEntries& settings, std::string_view key) {
  return std::ranges::any_of(settings, [&](const auto& one) { return one.first == key && one.second != Value::word("false"); });
}

void check_store_location(const KeyPlaces& places, std::string_view table, ErrorSink& errors) {
  for (const auto& [key, place] : places) {
    const bool is_location = key == "remote.log.storage.manager.impl.prefix" || key == "rsm.config.storage.backend" ||
                             key == "rsm.config.storage.root" || key == "rsm.config.storage.s3.endpoint.url";
    if (is_location) errors.report(place, fmt::format("{}.{}", table, key), "is set by the [store] table; remove it");
  }
}

void reject_tiering_without_store(const Scenario& scenario, ErrorSink& errors) {
  const auto reject = [&](const ConfigEntries& settings, const KeyPlaces& places, std::string_view table) {
    for (const std::string_view key : {"remote.log.storage.system.enable", "remote.storage.enable"}) {
      if (may_be_true(settings, key)) {
        errors.report(find_place(places, key, {}), fmt::format("{}.{}", table, key), std::string{needs_store});
      }
    }
  };
  reject(scenario.cluster.config, scenario.cluster.config_places, "cluster.config");
  reject(scenario.cluster.broker_config, scenario.cluster.broker_config_places, "cluster.broker_config");
  for (const TopicSpec& topic : scenario.topics) {
    reject(topic.config, topic.config_places, fmt::format("topic \"{}\".config", topic.name));
  }
  for (const FaultSpec& fault : scenario.faults) {
    const std::string action = fmt::format("fault \"{}\".{}", fault.name, fault_info(fault.kind).name);
    reject(fault.step.config, fault.step.config_places, action + ".config");
    if (is_store_fault(fault.kind)) errors.report(fault.place, action, std::string{needs_store});
  }
  if (scenario.swarm && std::ranges::any_of(scenario.swarm->kinds, is_store_fault)) {
    errors.report({}, "swarm.faults", std::string{needs_store});
  }
}

}  // namespace

StoreSpec::StoreSpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(StoreSpec& spec) {
  Keys keys{"store",
            "[store]: a simulated S3 store, and tiered storage on all brokers. Topics opt in with `remote.storage.enable`",
            &spec.place};
  keys.add("latency", &spec.latency, duration(0s, 1min), "uniform(10ms, 40ms)", "round-trip time, sampled for each request")
      .per_use();
  keys.add("bandwidth", &spec.bandwidth, bytes_per_second(1), "100MB", "bytes per second of each request");
  keys.add("page_size", &spec.page_size, count(1, 1000), "1000", "the most entries in one page of a listing");
  return keys;
}

namespace schema {
namespace fault_rows {
namespace {

ParameterInfo store_users() { return server("all.brokers", "the brokers whose requests are affected"); }

void add_store_faults(Faults& faults) {
  faults.list_after(FaultKind::message_hold);
  faults.add(FaultKind::store_outage, "store_outage", Harm::none, {keeps_packets, on_store},
             "every request to the object store fails",
             {store_users(),
              value("mode", words({"refuse", "timeout", "error", "denied", "no_bucket"}), "choice(refuse, timeout, error)",
                    "refuse (connections), timeout, error (500), denied (wrong credentials) or no_bucket")
                  .fuzz(any_word),
              lasts("5s").fuzz(lengths, 2)});
  faults.add(
      FaultKind::store_throttle, "store_throttle", Harm::none, {keeps_packets, on_store},
      "the object store rejects some requests with 503 SlowDown",
      {store_users(), share("50%", "share of requests that are throttled").fuzz(scaled, 20, 90), lasts("5s").fuzz(lengths, 2)});
  faults.add(FaultKind::store_slow, "store_slow", Harm::none, {keeps_packets, on_store},
             "requests to the object store take longer",
             {store_users(), value("add", duration(), "500ms", "extra time for each request").fuzz(timer, 10, 500),
              value("limit", bytes_per_second(), "0", "bytes per second of each request; 0: the store's bandwidth"),
              lasts("5s").fuzz(lengths, 2)});
  faults.add(
      FaultKind::store_unknown, "store_unknown", Harm::none, {keeps_packets, on_store},
      "writes and deletes in the object store fail with a reset connection, so their outcome is unknown",
      {store_users(), share("50%", "share of writes and deletes that are affected").fuzz(scaled, 20, 90),
       value("mode", words({"any", "applied", "lost", "late", "corrupt"}), "any",
             "applied, lost, late (applied after the failure, even if the broker has crashed), any of these three, or "
             "corrupt (an upload succeeds with one flipped bit)"),
       value("max", duration(), "3s", "longest delay of a late write").fuzz(timer, 20, 800), lasts("5s").fuzz(lengths, 2)});
  faults.add(FaultKind::store_damage, "store_damage", Harm::none, {keeps_packets, on_store},
             "random objects are missing or corrupt until they are restored",
             {value("mode", words({"missing", "corrupt"}), "choice(missing, corrupt)", "missing, or corrupt (one flipped bit)"),
              value("objects", count(), "1", "number of objects").fuzz(scaled, 1, 30),
              value("for", duration(), "5s", "time until an operator restores them").fuzz(lengths, 3)});
}

}  // namespace
}  // namespace fault_rows

namespace {

void read_store_table(Section& document, Scenario& scenario) {
  if (document.table("store") != nullptr) read_table(document, "store", keys_of(scenario.store.emplace()));
}

void write_store_table(Table& document, Scenario& scenario) {
  if (scenario.store) document.table("store", keys_of(*scenario.store).write());
}

void sample_store_table(Scenario& scenario, const Random& root) {
  if (scenario.store) keys_of(*scenario.store).sample(root.fork("store"));
}

void describe_store_table(std::vector<KeyTable>& tables) { describe_keys<StoreSpec>(tables, keys_of); }

void check_store_references(const Scenario& scenario, ErrorSink& errors) {
  if (!scenario.store) return reject_tiering_without_store(scenario, errors);
  if (scenario.cluster.ensemble > 0) {
    errors.report(scenario.store->place, "store", "needs KRaft; remove `ensemble` from [cluster]");
  }
  check_store_location(scenario.cluster.config_places, "cluster.config", errors);
  check_store_location(scenario.cluster.broker_config_places, "cluster.broker_config", errors);
}

}  // namespace

constinit const FeatureKeys tiered_feature_keys{
    .position = TablePosition::after_cluster,
    .read_tables = read_store_table,
    .write_tables = write_store_table,
    .sample_tables = sample_store_table,
    .describe_tables = describe_store_table,
    .add_faults = fault_rows::add_store_faults,
    .check_references = check_store_references,
};

}  // namespace schema
}  // namespace squall::scenarios

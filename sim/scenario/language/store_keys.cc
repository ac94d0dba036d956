// Parses [store], and checks the settings and faults that need it.
#include <fmt/format.h>

#include <algorithm>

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

void check_store_references(const Scenario& scenario, ErrorSink& errors) {
  if (!scenario.store) return reject_tiering_without_store(scenario, errors);
  if (scenario.cluster.ensemble > 0) {
    errors.report(scenario.store->place, "store", "needs KRaft; remove `ensemble` from [cluster]");
  }
  check_store_location(scenario.cluster.config_places, "cluster.config", errors);
  check_store_location(scenario.cluster.broker_config_places, "cluster.broker_config", errors);
}

}  // namespace squall::scenarios

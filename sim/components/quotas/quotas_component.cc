#include "sim/components/quotas/quotas_component.h"

#include <vector>

#include "sim/components/quotas/quota_driver.h"
#include "sim/components/quotas/quota_model.h"

namespace squall::components {
namespace quotas_search {
namespace {

// Most operations of a sequence use its main key, so that entities compete for it.
Parameter key_parameter(std::string_view name, std::string_view first) {
  return word(name, {first, produce_key, fetch_key, request_key, mutation_key, connection_key}, 20);
}

OperationKind settings_kind() {
  return {"settings",
          1,
          "",
          {word("main_key", {produce_key, fetch_key, request_key, mutation_key, connection_key}), number("samples", 1, 5),
           number("sample_seconds", 1, 200, 40), number("mutation_samples", 1, 4), number("mutation_sample_seconds", 1, 3),
           number("broker_accept_rate", 0, 3), number("listener_accept_rate", 1, 3)}};
}

// Users and client ids have names in common, and some names look like parts of the API.
std::vector<OperationKind> operation_kinds() {
  const Parameter lags = flag("broker_lags", 15);
  const Parameter queues = flag("send_with_next", 15);
  const Parameter validates = flag("validate_only", 5);
  return {
      {"set",
       10,
       "set a quota; the value counts quarters if the key takes fractions",
       {key_parameter("key", "main"), word("user", {"a", "default", "none", "<default>"}),
        word("client", {"none", "default", "a", "user"}), word("ip", {"10.0.0.1", "default", "0:0:0:0:0:0:0:1"}),
        number("value", 1, 1000), key_parameter("second_key", "none"),
        word("unusual",
             {"none", "removal", "zero", "negative", "fraction", "huge", "nan", "infinite", "unknown_key", "unknown_type",
              "empty_name", "host_name", "ip_with_user"},
             12),
        flag("reverse_entity"), validates, queues, lags}},
      {"remove",
       10,
       "remove a stored quota",
       {number("entity", 0, 19), number("key", 0, 3), flag("reverse_entity"), validates, queues, lags}},
      {"describe",
       3,
       "list the broker's quotas that match a filter",
       {word("user", {"none", "any", "default", "a", "<default>"}, 45), word("client", {"none", "any", "default", "a"}, 45),
        word("ip", {"none", "any", "default", "10.0.0.1"}, 15), flag("strict")}},
      {"use",
       60,
       "use an amount of bytes, milliseconds, partitions or connections",
       {key_parameter("key", "main"), word("user", {"a", "aa", "<default>"}, 35),
        word("client", {"a", "aa", "user", "empty"}, 35), word("ip", {"10.0.0.1", "10.0.0.11", "::1"}, 35),
        number("amount", 1, 4000), word("size", {"amount", "rest_of_burst", "one_more"}, 20), number("busy_ms", 0, 500, 15),
        number("parked_ms", 0, 2000, 10),
        word("sender", {"client", "transactional_client", "follower", "coordinator", "verifying_broker"}, 10),
        word("mutation", {"create", "delete", "add_partitions", "create_existing", "create_rejected"}, 40),
        number("topics", 1, 3, 30), flag("old_version", 20)}},
      {"wait",
       16,
       "let time pass",
       {word("unit", {"quarter_samples", "ms", "last_throttle", "minutes"}, 35), number("count", 1, 8)}},
      {"accept",
       4,
       "accept connections on a listener",
       {word("listener", {"PLAINTEXT", "LIMITED", "CONTROLLER"}), flag("inter_broker", 20), number("count", 1, 8)}},
      {"set_accept_rate",
       1,
       "change max.connection.creation.rate; 0 removes the value",
       {flag("cluster_wide"), number("rate", 0, 3)}},
      {"catch_up", 2, "let the broker replay all committed changes", {flag("from_snapshot")}},
      {"reload_controller", 1, "reload the controller's image from a snapshot"},
      {"restart", 1, "restart the node, which forgets all usage"},
  };
}

}  // namespace
}  // namespace quotas_search

const Component& quotas_component() {
  static const Component component{.name = "quotas",
                                   .help = "quota requests, their records and snapshots, and throttle times",
                                   .settings = quotas_search::settings_kind(),
                                   .operations = quotas_search::operation_kinds(),
                                   .run = &quotas_search::run_operations};
  return component;
}

}  // namespace squall::components

#include "sim/targets/hosted/client_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "sim/scenario/language/client_apis.h"
#include "sim/targets/sim/error_responses.h"

namespace squall::scenarios {
namespace {

// Empty if a relay can reject each API that the fault may sample.
std::string api_without_relay_error(const FaultSpec& fault) {
  std::string text = fault.value("api").to_string();  // such as "choice(Fetch, Produce)"
  std::ranges::replace_if(text, [](char letter) { return letter < 'A'; }, ' ');
  std::istringstream words{text};
  for (std::string api; words >> api;) {
    if (std::ranges::count(client_api_names, api) == 0) continue;
    if (const auto key = api_key_named(api); !key || !can_encode_error_response(*key)) return api;
  }
  return {};
}

std::string why_relays_cannot_inject(const FaultSpec& fault, const Plan& plan, bool has_apache_kafka) {
  if (fault.kind == FaultKind::expire_certificate && has_apache_kafka)
    return "Apache Kafka does not reload a changed key store by itself; use squall-sim or the simulator";
  if (fault.kind == FaultKind::message_hold && plan.security && plan.security->uses_tls() && fault.from &&
      !fault.from->is_client())
    return "server programs encrypt their messages to each other; set `from` to clients, or use SASL_PLAINTEXT";
  const std::string api = fault.kind == FaultKind::request_error ? api_without_relay_error(fault) : "";
  if (api.empty()) return {};
  return fmt::format(R"(on server programs, request_error does not support api = "{}"; name an API of producers, consumers or )"
                     "transactions, or use response_drop",
                     api);
}

std::optional<LanguageError> find_unsupported_security(const Scenario& scenario, const Plan& plan,
                                                       const SecuritySpec& security) {
  for (const WorkloadPlan& workload : plan.workloads) {
    if (std::ranges::count(workload.operations, AdminOperation::test_access) == 0) continue;
    return LanguageError{scenario.file, security.place, fmt::format("workload \"{}\"", workload.name),
                         "test-access reads the servers' metadata offsets; remove it, or run the scenario on the simulator"};
  }
  const ClusterSpec& cluster = scenario.cluster;
  for (const KeyPlaces* places : {&cluster.config_places, &cluster.broker_config_places, &cluster.controller_config_places}) {
    for (const auto& [key, place] : *places) {
      if (!key.contains("ssl.keystore.") && !key.contains("ssl.truststore.")) continue;
      return LanguageError{scenario.file, place, key, "Squall writes the stores of server programs; remove this setting"};
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<LanguageError> find_unsupported_for_clients(const Scenario& scenario, const Plan& plan, bool has_apache_kafka) {
  if (!plan.applications.empty() && scenario.run.time == "real") {
    return LanguageError{scenario.file, scenario.run.time_place, "run.time",
                         "with server programs, applications run only in virtual time; use --time virtual, or the simulator"};
  }
  for (const WorkloadSpec& workload : scenario.workloads) {
    if (std::ranges::count(workload.operations, AdminOperation::wrong_epoch) == 0) continue;
    return LanguageError{scenario.file, workload.place, fmt::format("workload \"{}\"", workload.name),
                         "wrong-epoch reads the brokers' epochs; remove it, or run the scenario on the simulator"};
  }
  for (const FaultSpec& fault : plan.faults) {
    if (std::string why = why_relays_cannot_inject(fault, plan, has_apache_kafka); !why.empty())
      return LanguageError{scenario.file, fault.place, fmt::format("fault \"{}\"", fault.name), std::move(why)};
  }
  return plan.security ? find_unsupported_security(scenario, plan, *plan.security) : std::nullopt;
}

}  // namespace squall::scenarios

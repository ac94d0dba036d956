// Parses [security], and the users and quotas of workloads.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "harness/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

constexpr auto security_protocol_words = std::to_array<std::string_view>({"SASL_SSL", "SASL_PLAINTEXT", "SSL"});
constexpr auto sasl_mechanism_words =
    std::to_array<std::string_view>({"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"});

void read_fixed_word(Section& section, std::string_view key, std::span<const std::string_view> words, std::string& into) {
  const auto value = section.value(key, Unit::word, {}, words);
  if (!value) return;
  if (!value->is_fixed()) return section.fail(key, "must be one word, not a distribution");
  into = value->to_string();
}

bool is_user_name(std::string_view name) {
  constexpr std::size_t length_max = 64;
  const auto is_allowed = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  return !name.empty() && name.size() <= length_max && std::ranges::all_of(name, is_allowed);
}

void parse_quota(Section section, ConfigEntries& into) {
  for (const auto& [key, unit] : {std::pair{"producer_byte_rate", Unit::bytes}, std::pair{"consumer_byte_rate", Unit::bytes},
                                  std::pair{"request_percentage", Unit::count}}) {
    const auto value = section.value(key, unit, {1, INT64_MAX});
    if (!value) continue;
    if (!value->is_fixed()) section.fail(key, "must be a fixed value, not a distribution");
    into.emplace_back(key, *value);
  }
  section.finish();
}

void check_workload_user(const Scenario& scenario, std::size_t index, ErrorSink& errors) {
  const WorkloadSpec& workload = scenario.workloads[index];
  const auto fail = [&](std::string_view key, std::string message) {
    errors.report(find_place(workload.places, key, workload.place), fmt::format("workload[{}].{}", index + 1, key),
                  std::move(message));
  };
  if (!scenario.security && !workload.user.empty()) fail("user", "needs a [security] table; add one, which may be empty");
  if (!scenario.security && std::ranges::count(workload.operations, AdminOperation::test_access) > 0) {
    fail("operations", "test-access needs a [security] table; add one, which may be empty");
  }
  const auto sets_quota_too = [&](const WorkloadSpec& one) { return one.user == workload.user && !one.quota.empty(); };
  if (!workload.quota.empty() && std::ranges::any_of(std::span{scenario.workloads}.first(index), sets_quota_too)) {
    fail("quota", fmt::format("user \"{}\" already has a quota; set it in one workload only", workload.user));
  }
}

}  // namespace

SecuritySpec parse_security(Section section) {
  SecuritySpec security;
  security.place = section.place();
  read_fixed_word(section, "protocol", security_protocol_words, security.protocol);
  read_fixed_word(section, "mechanism", sasl_mechanism_words, security.mechanism);
  if (section.has("mechanism") && !security.uses_sasl()) {
    section.fail("mechanism", "needs a SASL protocol; with SSL, clients authenticate with certificates");
  }
  section.finish();
  return security;
}

void parse_user(Section& section, WorkloadSpec& into) {
  if (into.kind == WorkloadKind::admin || into.kind == WorkloadKind::znodes) return;
  into.user = section.text("user").value_or("");
  if (section.has("user") && (!is_user_name(into.user) || into.user == super_user)) {
    section.fail("user", fmt::format(R"(must be up to 64 lower-case letters, digits or "_", and not "{}")", super_user));
  }
  if (const toml::table* quota = section.table("quota")) {
    if (into.user.empty()) section.fail("quota", "applies to a user; set `user`");
    parse_quota(Section{*quota, section.path_of("quota"), section.errors()}, into.quota);
  }
}

void check_security_references(const Scenario& scenario, ErrorSink& errors) {
  for (std::size_t index = 0; index < scenario.workloads.size(); ++index) check_workload_user(scenario, index, errors);
  for (const FaultSpec& fault : scenario.faults) {
    if (fault.kind != FaultKind::expire_certificate || (scenario.security && scenario.security->uses_tls())) continue;
    errors.report(fault.place, fmt::format("fault \"{}\"", fault.name), "needs a [security] table with SSL or SASL_SSL");
  }
  if (!scenario.security) return;
  if (scenario.cluster.ensemble > 0) {
    errors.report(scenario.security->place, "security", "needs KRaft; remove `ensemble` from [cluster]");
  } else if (scenario.clients == Clients::outside) {
    errors.report(scenario.security->place, "security", "cannot be served to outside clients; remove the table");
  }
}

}  // namespace squall::scenarios

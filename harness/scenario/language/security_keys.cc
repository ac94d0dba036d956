// Parses [security], and the users and quotas of workloads.
#include <fmt/format.h>

#include <algorithm>

#include "harness/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

bool is_user_name(std::string_view name) {
  constexpr std::size_t length_max = 64;
  const auto is_allowed = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  return !name.empty() && name.size() <= length_max && std::ranges::all_of(name, is_allowed);
}

void parse_quota(Section section, ConfigEntries& into) {
  for (const auto& [key, unit] : {std::pair{"producer_byte_rate", Unit::bytes}, std::pair{"consumer_byte_rate", Unit::bytes},
                                  std::pair{"request_percentage", Unit::count}}) {
    const auto value = section.value(key, {unit, 1});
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

SecuritySpec::SecuritySpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(SecuritySpec& spec) {
  Keys keys{"security", "[security]: a KRaft cluster with secured listeners and an authorizer", &spec.place};
  keys.add("protocol", &spec.protocol, words({"SASL_SSL", "SASL_PLAINTEXT", "SSL"}), "SASL_SSL",
           R"(of every listener; or "SASL_PLAINTEXT", or "SSL" with client certificates)")
      .writes([&](Table& out, KeyName key) { out.word(key, spec.protocol); });
  keys.add("mechanism", &spec.mechanism, words({"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}), "SCRAM-SHA-256",
           R"(of the workloads' users; or "SCRAM-SHA-512", "PLAIN" or "OAUTHBEARER")")
      .writes([&](Table& out, KeyName key) {
        if (spec.uses_sasl()) out.word(key, spec.mechanism);
      });
  keys.validate = [&](Section& in) {
    if (!in.has("mechanism") || spec.uses_sasl()) return;
    in.fail("mechanism", "needs a SASL protocol; with SSL, clients authenticate with certificates");
  };
  return keys;
}

void schema::add_user_keys(Keys& keys, ClientSpec& spec) {
  keys.add("user", &spec.user, any_text(), "",
           "with [security], its principal, which gets only the ACLs that the workload needs (default: a super user). Not for "
           "admin or znode clients")
      .reads([&](Section& in, KeyName key) {
        spec.user = in.text(key).value_or("");
        if (!in.has(key) || (is_user_name(spec.user) && spec.user != super_user)) return;
        in.fail(key, fmt::format(R"(must be up to 64 lower-case letters, digits or "_", and not "{}")", super_user));
      });
  keys.add("quota", Settings{&spec.quota, nullptr}, {}, "",
           "of `user`: producer_byte_rate, consumer_byte_rate or request_percentage, such as { producer_byte_rate = \"1MiB\" }")
      .reads([&](Section& in, KeyName key) {
        const toml::table* quota = in.table(key);
        if (quota == nullptr) return;
        if (spec.user.empty()) in.fail(key, "applies to a user; set `user`");
        parse_quota(Section{*quota, in.path_of(key), in.errors()}, spec.quota);
      });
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

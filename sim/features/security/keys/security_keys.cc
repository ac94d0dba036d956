#include "sim/features/security/keys/security_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "sim/features/security/keys/user_acl.h"
#include "sim/scenario/language/fault_rows.h"
#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/workload_rows.h"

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

std::vector<std::string> parse_user_list(Section& in, std::string_view key) {
  const toml::node* node = in.node(key);
  if (node == nullptr) return {};
  const toml::array* array = node->as_array();
  if (array == nullptr || !(array->empty() || array->is_homogeneous(toml::node_type::string))) {
    in.fail(key, "must be a list of strings");
    return {};
  }
  std::vector<std::string> list;
  for (const toml::node& item : *array) list.push_back(item.as_string()->get());
  return list;
}

void validate_declared_user(const UserSpec& user, Section& in) {
  constexpr std::size_t name_length_max = 64;  // of a certificate's common name
  const auto is_name_letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || std::string_view{"._-@$"}.contains(c);
  };
  if (in.has("name") &&
      (user.name.empty() || user.name.size() > name_length_max || !std::ranges::all_of(user.name, is_name_letter))) {
    in.fail("name", "must be 1 to 64 letters, digits or characters of ._-@$");
  }
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (in.has("password") && (user.password.empty() || !std::ranges::all_of(user.password, is_printable))) {
    in.fail("password", "must be printable ASCII, and not empty");
  }
  if (!user.acls) return;
  if (user.name == super_user) in.fail("acls", "cannot limit the super user; choose another name");
  for (const std::string& text : *user.acls) {
    if (const auto acl = parse_user_acl(text); !acl)
      in.fail("acls", fmt::format("in \"{}\", {}", printable(text), acl.error()));
  }
}

void parse_declared_users(Section& in, std::string_view key, std::vector<UserSpec>& users) {
  const toml::node* node = in.node(key);
  if (node == nullptr) return;
  if (!node->is_array_of_tables()) return in.fail(key, "write each one as its own table: [[security.user]]");
  for (const toml::node& table : *node->as_array()) {
    UserSpec& user = users.emplace_back();
    Section section{*table.as_table(), fmt::format("{}[{}]", in.path_of(key), users.size()), in.errors()};
    schema::keys_of(user).read(section);
    if (std::ranges::count(users, user.name, &UserSpec::name) > 1) section.fail("name", "another user has this name");
  }
}

void check_user_applications(const Scenario& scenario, const std::vector<UserSpec>& users, ErrorSink& errors) {
  std::set<std::string> listed;
  for (std::size_t index = 0; index < users.size(); ++index) {
    const std::string key = fmt::format("security.user[{}].applications", index + 1);
    for (const std::string& name : users[index].applications) {
      if (std::ranges::count(scenario.applications, name, &ApplicationSpec::name) == 0) {
        errors.report(users[index].place, key, fmt::format("no [[application]] has the name \"{}\"", printable(name)));
      } else if (!listed.insert(name).second) {
        errors.report(users[index].place, key, fmt::format("\"{}\" already has a user; list it only once", name));
      }
    }
  }
}

}  // namespace

schema::Keys schema::keys_of(UserSpec& spec) {
  Keys keys{"security.user", "[[security.user]]: a user for applications, or for the clients of `squall serve`", &spec.place};
  keys.add("name", &spec.name, any_text(), "", "its SASL user name, or the common name of its certificate")
      .required("the user's name");
  keys.add("password", &spec.password, any_text(), "", "for PLAIN and SCRAM (default: NAME-secret)");
  keys.add("acls", "", R"(its permissions, such as ["read topic orders", "read group billing-*"] (default: all))")
      .reads([&](Section& in, KeyName key) {
        if (in.has(key)) spec.acls = parse_user_list(in, key);
      })
      .writes([&](Table& out, KeyName key) {
        if (spec.acls) out.words(key, *spec.acls);
      });
  keys.add("applications", "", "the applications that get its credentials; those that no user lists get the first user's")
      .reads([&](Section& in, KeyName key) { spec.applications = parse_user_list(in, key); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.applications); });
  keys.validate = [&](Section& in) { validate_declared_user(spec, in); };
  return keys;
}

SecuritySpec::SecuritySpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(SecuritySpec& spec) {
  Keys keys{"security", "[security]: a KRaft cluster with secured listeners and an authorizer", &spec.place};
  keys.add("protocol", &spec.protocol, words({"SASL_SSL", "SASL_PLAINTEXT", "SSL"}), "SASL_SSL",
           R"(of every listener; or "SASL_PLAINTEXT", or "SSL" with client certificates)")
      .writes([&](Table& out, KeyName key) { out.word(key, spec.protocol); });
  keys.add("mechanism", &spec.mechanism, words({"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}), "SCRAM-SHA-256",
           R"(of the users; or "SCRAM-SHA-512", "PLAIN" or "OAUTHBEARER")")
      .writes([&](Table& out, KeyName key) {
        if (spec.uses_sasl()) out.word(key, spec.mechanism);
      });
  keys.add("token_lifetime", &spec.token_lifetime, duration({}, 24h), "0s",
           "with OAUTHBEARER: the lifetime of the applications' tokens; 0s: their libraries' default");
  keys.add("user", "",
           R"(the [[security.user]] tables (default: real clients are the user "application", with all permissions))")
      .reads([&](Section& in, KeyName key) { parse_declared_users(in, key, spec.users); })
      .writes([&](Table& out, KeyName key) {
        for (UserSpec& user : spec.users) out.append(key, keys_of(user).write());
      });
  keys.validate = [&](Section& in) {
    if (!in.has("mechanism") || spec.uses_sasl()) return;
    in.fail("mechanism", "needs a SASL protocol; with SSL, clients authenticate with certificates");
  };
  return keys;
}

namespace schema {
namespace fault_rows {
namespace {

void add_certificate_fault(Faults& faults) {
  faults.list_after(FaultKind::unregister_broker);
  faults.add(FaultKind::expire_certificate, "expire_certificate", Harm::none, {operator_step},
             "the TLS certificate of servers expires 1 s later, and an operator renews it; open connections keep working",
             {server("all.brokers", "the servers whose certificate expires"),
              value("for", duration(), "5s", "time from the expiry to the renewal")});
}

}  // namespace
}  // namespace fault_rows

namespace {

void add_user_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under({workload_keys.name, workload_keys.help, client_keys.kinds});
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
  }
  check_user_applications(scenario, scenario.security->users, errors);
}

void read_security_table(Section& document, Scenario& scenario) {
  if (document.table("security") != nullptr) read_table(document, "security", keys_of(scenario.security.emplace()));
}

void write_security_table(Table& document, Scenario& scenario) {
  if (scenario.security) document.table("security", keys_of(*scenario.security).write());
}

void describe_security_table(std::vector<KeyTable>& tables) {
  describe_keys<SecuritySpec>(tables, keys_of);
  describe_keys<UserSpec>(tables, keys_of);
}

}  // namespace

constinit const FeatureKeys security_feature_keys{
    .position = TablePosition::after_cluster,
    .read_tables = read_security_table,
    .write_tables = write_security_table,
    .describe_tables = describe_security_table,
    .identity_rows = add_user_keys,
    .add_faults = fault_rows::add_certificate_fault,
    .check_file = check_security_references,
};

}  // namespace schema
}  // namespace squall::scenarios

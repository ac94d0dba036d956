#include "sim/components/acls/acls_component.h"

#include <vector>

#include "sim/components/acls/acl_driver.h"

namespace squall::components {
namespace acls_search {
namespace {

Parameter resource_parameter() {
  return word("resource", {"topic", "group", "cluster", "transactional_id", "delegation_token", "user"}, 25);
}

Parameter operation_parameter() {
  return word("operation",
              {"write", "all", "read", "create", "delete", "alter", "describe", "cluster_action", "describe_configs",
               "alter_configs", "idempotent_write", "create_tokens", "describe_tokens", "two_phase_commit"},
              45);
}

std::vector<Parameter> acl_parameters() {
  return {resource_parameter(),
          word("name", {"a", "*", "ab", "abc", "ac", "A", "a*", "b", "a.data"}),
          word("pattern", {"literal", "prefixed"}),
          word("principal", {"User:al", "User:*", "User:alice", "Role:al", "Role:*", "User:a:al", "User:admin"}, 35),
          word("host",
               {"*", "10.0.0.1", "10.0.0.11", "10.0.0.0/29", "10.0.0.8/29", "10.0.0.1/32", "0.0.0.0/0", "0:0:0:0:0:0:0:1",
                "fd00::/64", "localhost"},
               25),
          operation_parameter(),
          word("permission", {"allow", "deny"}, 30)};
}

std::vector<Parameter> creation_parameters() {
  std::vector<Parameter> parameters = acl_parameters();
  parameters.push_back(
      word("invalid", {"none", "resource", "pattern", "operation", "permission", "name", "principal", "host", "network"}, 6));
  return parameters;
}

std::vector<Parameter> filter_parameters() {
  std::vector<Parameter> parameters = acl_parameters();
  for (Parameter& parameter : parameters) {
    parameter.words.insert(parameter.words.begin(), "any");
    if (parameter.name == "pattern") parameter.words.emplace_back("match");
    parameter.most = std::ssize(parameter.words) - 1;
    parameter.percent = parameter.percent == 0 ? 0 : 20;
  }
  parameters.push_back(word("invalid", {"none", "resource", "pattern", "operation", "permission"}, 4));
  return parameters;
}

std::vector<Parameter> as_change(std::vector<Parameter> parameters) {
  parameters.push_back(flag("send_with_next", 25));
  parameters.push_back(flag("broker_lags", 25));
  return parameters;
}

}  // namespace
}  // namespace acls_search

const Component& acls_component() {
  static const Component component{
      .name = "acls",
      .help = "ACL requests, their records and snapshots, and the authorizer's decisions",
      .settings = {"settings", 1, "", {flag("allow_if_no_acl"), flag("super_users")}},
      .operations =
          {
              {"create", 14, "create an ACL", acls_search::as_change(acls_search::creation_parameters())},
              {"delete", 4, "delete the ACLs that match a filter", acls_search::as_change(acls_search::filter_parameters())},
              {"delete_one", 10, "delete a stored ACL by an exact filter", acls_search::as_change({number("acl", 0, 31)})},
              {"describe", 5, "list the broker's ACLs that match a filter", acls_search::filter_parameters()},
              {"authorize",
               24,
               "check a client's permissions on every name of a resource type",
               {word("principal",
                     {"User:al", "User:alice", "User:AL", "Role:al", "User:a:al", "User:*", "User:admin", "Role:admin",
                      "User:ad", "User:CN=n,O=x"},
                     35),
                word("host", {"10.0.0.1", "10.0.0.11", "10.1.0.1", "::1", "fd00::1"}, 40), acls_search::resource_parameter(),
                acls_search::operation_parameter(), flag("early_listener")}},
              {"catch_up", 3, "let the broker replay all committed changes", {flag("from_snapshot")}},
              {"failover", 1, "reload the controller from a snapshot"},
              {"restart", 1, "restart the broker; it may still be loading until it next catches up", {flag("still_loading")}},
              {"set_version", 1, "raise metadata.version; 32 permits networks as hosts", {number("level", 31, 33)}},
          },
      .run = &acls_search::run_operations};
  return component;
}

}  // namespace squall::components

#include "sim/components/acls/acl_driver.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "broker/config/config_schema.h"
#include "broker/handlers/authorization.h"
#include "broker/security/acl/authorizer.h"
#include "raft/controller/acls.h"
#include "sim/components/acls/acl_model.h"
#include "sim/components/acls/metadata_replicas.h"
#include "sim/components/acls/stub_connection.h"
#include "sim/components/node/simulated_node.h"

namespace squall::components::acls_search {
namespace {

// Indexed by the value on the wire.
constexpr std::string_view resource_words[] = {"unknown",          "any", "topic", "group", "cluster", "transactional_id",
                                               "delegation_token", "user"};
constexpr std::string_view pattern_words[] = {"unknown", "any", "match", "literal", "prefixed"};
constexpr std::string_view permission_words[] = {"unknown", "any", "deny", "allow"};
constexpr std::string_view operation_words[] = {"unknown",
                                                "any",
                                                "all",
                                                "read",
                                                "write",
                                                "create",
                                                "delete",
                                                "alter",
                                                "describe",
                                                "cluster_action",
                                                "describe_configs",
                                                "alter_configs",
                                                "idempotent_write",
                                                "create_tokens",
                                                "describe_tokens",
                                                "two_phase_commit"};

constexpr std::string_view checked_names[] = {"a", "ab", "abc", "abd",    "ac",     "A", "a*",
                                              "*", "*a", "ba",  "a.data", "b.data", ""};
constexpr Acl any_acl{AclResource::any, any_text, AclPattern::any, any_text, any_text, AclOperation::any, AclPermission::any};
constexpr std::int16_t first_level_with_networks = 32;

std::int8_t value_of(std::span<const std::string_view> words, std::string_view text) {
  return static_cast<std::int8_t>(std::ranges::find(words, text) - words.begin());
}

std::string_view word_of(std::span<const std::string_view> words, auto value) {
  const auto index = static_cast<std::size_t>(value);
  return words[index < words.size() ? index : 0];
}

std::string text_of(const std::vector<Acl>& acls) {
  std::vector<std::string> texts;
  for (const Acl& acl : acls) {
    texts.push_back(fmt::format("{} {} from {} {} on {} {} '{}'", word_of(permission_words, acl.permission), acl.principal,
                                acl.host, word_of(operation_words, acl.operation), word_of(pattern_words, acl.pattern),
                                word_of(resource_words, acl.resource), acl.name));
  }
  return fmt::format("[{}]", fmt::join(texts, ", "));
}

Acl acl_from(const Operation& operation) {
  const std::string_view invalid = operation.word("invalid");
  const auto field = [&](std::string_view name, std::string_view if_invalid) {
    return invalid == name ? if_invalid : operation.word(name);
  };
  const bool creates = operation.name() == "create";
  const std::string_view vague = creates ? "any" : "unknown";
  Acl acl{AclResource{value_of(resource_words, field("resource", vague))},
          field("name", ""),
          AclPattern{value_of(pattern_words, field("pattern", creates ? "match" : vague))},
          field("principal", "al"),
          invalid == "network" ? "10.0.0.0/33" : field("host", ""),
          AclOperation{value_of(operation_words, field("operation", vague))},
          AclPermission{value_of(permission_words, field("permission", vague))}};
  if (acl.resource == AclResource::cluster && acl.name != any_text)
    acl.name = invalid == "name" ? "*" : protocol::cluster_resource_name;
  return acl;
}

// Creations and both kinds of filter have their fields in the same order.
template <class Message>
Message to_message(const Acl& acl, auto to_text) {
  return {std::to_underlying(acl.resource),
          to_text(acl.name),
          std::to_underlying(acl.pattern),
          to_text(acl.principal),
          to_text(acl.host),
          std::to_underlying(acl.operation),
          std::to_underlying(acl.permission)};
}
std::string plain_text(std::string_view text) { return std::string{text}; }
std::optional<std::string> filter_text(std::string_view text) {
  return text == any_text ? std::nullopt : std::optional{std::string{text}};
}

// The result points into the arguments.
Acl from_message(const auto& pattern, const auto& entry) {
  return {AclResource{pattern.resource_type},
          pattern.resource_name,
          AclPattern{pattern.pattern_type},
          entry.principal,
          entry.host,
          AclOperation{entry.operation},
          AclPermission{entry.permission_type}};
}

broker::BrokerConfig config_for(const Operation& settings) {
  broker::ConfigValues values{{"authorizer.class.name", std::string{broker::standard_authorizer}},
                              {"early.start.listeners", "PLAINTEXT"}};
  if (settings.flag("allow_if_no_acl")) values["allow.everyone.if.no.acl.found"] = "true";
  if (settings.flag("super_users")) values["super.users"] = "User:admin; User:CN=n,O=x";
  return broker::broker_config_from(values).value().config;
}

class Driver {
 public:
  Driver(ComponentRun& run, runtime::World& world) : run_{run}, world_{world} {
    model_.allow_if_no_acl = run.settings().flag("allow_if_no_acl");
    if (run.settings().flag("super_users")) model_.super_users = {"User:admin", "User:CN=n,O=x"};
    restart(false);
  }

  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "create") return create(operation);
    if (name == "delete") return delete_matching(operation, acl_from(operation));
    if (name == "delete_one") return delete_one(operation);
    if (name == "describe")
      return run_.result("listed {}", compare_listing(metadata_.broker(), model_.acls, acl_from(operation)));
    if (name == "authorize") return authorize(operation);
    if (name == "catch_up") catch_up(operation.flag("from_snapshot"));
    if (name == "failover") metadata_.reload_controller();
    if (name == "restart") restart(operation.flag("still_loading"));
    if (name == "set_version") {
      level_ = std::max(level_, static_cast<std::int16_t>(operation.number("level")));
      metadata_.set_version(level_);
    }
    run_.result("done with {} ACLs", compare_listing(metadata_.controller(), stored_, any_acl));
  }

 private:
  void restart(bool still_loading) {
    authorizer_.emplace(world_, broker::authorizer_settings(config_).value());
    connection_.apis = {};
    connection_.apis.add({.key = protocol::CreateAclsRequest::api_key,
                          .access = broker::Access::on_cluster(AclOperation::alter),
                          .handle = [](broker::RequestContext&) { return broker::Disposition::respond; },
                          .refuse = [](broker::RequestContext&, ErrorCode) { return broker::Disposition::close; }});
    broker::enforce_access(connection_.apis, *authorizer_);
    authorizer_->follow(metadata_.broker());
    model_.is_loaded = false;
    if (!still_loading) catch_up(true);
  }

  void catch_up(bool from_snapshot) {
    metadata_.catch_up(from_snapshot);
    authorizer_->follow(metadata_.broker());
    if (!std::exchange(model_.is_loaded, true)) authorizer_->set_loaded();
    model_.acls = stored_;
  }

  void commit(const Operation& operation, const auto& decision) {
    run_.expect(decision.atomic, "change-not-atomic", "the records of a request may be committed separately");
    metadata_.commit(decision.records);
    run_.expect_equal(metadata_.controller().access_control.size(), stored_.size(), "stored-acls", "the number of ACLs");
    if (!operation.flag("broker_lags")) catch_up(false);
  }

  void compare_error(std::int16_t code, ErrorCode expected) {
    run_.expect_equal(to_string(protocol::error_from_wire(code)), to_string(expected), "error-code", "the error");
    if (expected != ErrorCode::none) run_.result("{}", to_string(expected));
  }

  void compare_acls(std::vector<Acl> found, const std::vector<Acl>& expected) {
    std::ranges::sort(found);
    if (found != expected) run_.expect_equal(text_of(found), text_of(expected), "filter-result", "the matching ACLs");
  }

  std::size_t compare_listing(const raft::MetadataImage& image, const std::set<Acl>& acls, const Acl& filter) {
    const auto response = raft::describe_acls(image, to_message<protocol::DescribeAclsRequest>(filter, filter_text));
    std::vector<Acl> found;
    for (const auto& resource : response.resources) {
      for (const auto& entry : resource.acls) found.push_back(from_message(resource, entry));
    }
    compare_error(response.error_code, filter_error(filter));
    compare_acls(found, matching(acls, filter));
    return found.size();
  }

  void create(const Operation& operation) {
    creations_.push_back(acl_from(operation));
    if (operation.flag("send_with_next")) return run_.result("queued");
    const std::vector<Acl> acls = std::exchange(creations_, {});
    protocol::CreateAclsRequest request;
    for (const Acl& acl : acls)
      request.creations.push_back(to_message<protocol::CreateAclsRequest::AclCreation>(acl, plain_text));
    const auto decision = raft::decide_create_acls({metadata_.controller(), controller_settings_, schema_, random_}, request);
    if (!run_.expect_equal(decision.response.results.size(), acls.size(), "result-count", "the number of results")) return;
    for (std::size_t at = 0; at < acls.size(); ++at) {
      const ErrorCode error = creation_error(acls[at], level_ >= first_level_with_networks);
      compare_error(decision.response.results[at].error_code, error);
      if (error == ErrorCode::none)
        run_.result("{} {}", stored_.insert(acls[at]).second ? "created" : "exists", text_of({acls[at]}));
    }
    commit(operation, decision);
  }

  void delete_one(const Operation& operation) {
    if (stored_.empty()) return run_.result("skipped");
    delete_matching(operation, *std::next(stored_.begin(), operation.number("acl") % std::ssize(stored_)));
  }

  // Every filter sees the ACLs from before the request, so several may report the same one.
  void delete_matching(const Operation& operation, Acl last_filter) {
    filters_.push_back(last_filter);
    if (operation.flag("send_with_next")) return run_.result("queued");
    const std::vector<Acl> filters = std::exchange(filters_, {});
    protocol::DeleteAclsRequest request;
    for (const Acl& filter : filters)
      request.filters.push_back(to_message<protocol::DeleteAclsRequest::DeleteAclsFilter>(filter, filter_text));
    const auto decision = raft::decide_delete_acls(metadata_.controller(), request);
    const auto& results = decision.response.filter_results;
    if (!run_.expect_equal(results.size(), filters.size(), "result-count", "the number of results")) return;
    std::set<Acl> deleted;
    for (std::size_t at = 0; at < filters.size(); ++at) {
      compare_error(results[at].error_code, filter_error(filters[at]));
      std::vector<Acl> found;
      for (const auto& entry : results[at].matching_acls) {
        compare_error(entry.error_code, ErrorCode::none);
        found.push_back(from_message(entry, entry));
      }
      const std::vector<Acl> expected = matching(stored_, filters[at]);
      compare_acls(found, expected);
      deleted.insert(expected.begin(), expected.end());
    }
    for (const Acl& acl : deleted) stored_.erase(acl);
    run_.result("{} {}", deleted.empty() ? "unmatched" : "deleted", text_of({deleted.begin(), deleted.end()}));
    run_.expect_equal(decision.records.size(), deleted.size(), "removal-records", "the number of records");
    commit(operation, decision);
  }

  void authorize(const Operation& operation) {
    const Client client{operation.word("principal"), operation.word("host")};
    const std::size_t colon = client.principal.find(':');
    auto context = connection_.request(
        {plain_text(client.principal.substr(0, colon)), plain_text(client.principal.substr(colon + 1))}, client.host);
    const AclResource resource{value_of(resource_words, operation.word("resource"))};
    const AclOperation wanted{value_of(operation_words, operation.word("operation"))};
    const OperationSet wanted_set = wanted == AclOperation::all ? every_operation : set_of(wanted);
    const OperationSet on_cluster = model_.permitted(client, AclResource::cluster, protocol::cluster_resource_name);
    compare_cluster(context, client, on_cluster, operation.flag("early_listener"));
    std::span<const std::string_view> names = checked_names;
    if (resource == AclResource::cluster) names = {&protocol::cluster_resource_name, 1};
    // Some connection ids, and all topic ids, differ only in their high bits, so that they collide in the cache.
    const std::int64_t connection = (operation.number("principal") << 32) + operation.number("host");
    std::uint64_t topic_id = 0;
    std::vector<std::string_view> allowed;
    for (const std::string_view name : names) {
      const OperationSet expected = model_.permitted(client, resource, name);
      if ((expected & wanted_set) == wanted_set) allowed.push_back(name);
      compare_resource(context, resource, name, wanted, expected);
      if (resource != AclResource::topic) continue;
      compare_decision(broker::may_create_topic(context, name), expected | on_cluster, AclOperation::create, name);
      compare_cache({connection, 0, {}, name}, name, expected);
      compare_cache({connection, 0, Uuid{++topic_id, 1}, {}}, name, expected);
    }
    if (!model_.is_loaded) run_.result("loading");
    run_.result("{} for {} from {}: {} is allowed on {}",
                allowed.empty()                 ? "denied"
                : allowed.size() < names.size() ? "mixed"
                                                : "allowed",
                client.principal, client.host, operation.word("operation"), allowed);
  }

  void compare_decision(bool permits, OperationSet expected, AclOperation operation, std::string_view name) {
    run_.expect(permits == ((expected & set_of(operation)) != 0), permits ? "wrongly-allowed" : "wrongly-denied",
                "the server {} {} on '{}'", permits ? "allows" : "denies", word_of(operation_words, operation), name);
  }

  void compare_resource(const broker::RequestContext& context, AclResource resource, std::string_view name,
                        AclOperation audited, OperationSet expected) {
    for (auto code = std::to_underlying(AclOperation::read); code <= std::to_underlying(AclOperation::two_phase_commit);
         ++code) {
      const AclOperation operation{code};
      const auto audit = operation == audited ? broker::Audit::denials : broker::Audit::none;
      compare_decision(broker::may(context, operation, resource, name, audit), expected, operation, name);
    }
    if (reported_operations(resource) == 0) return;
    run_.expect_equal(broker::authorized_operations(context, resource, name), expected & reported_operations(resource),
                      "authorized-operations", name);
    if (audited != AclOperation::alter_configs && audited != AclOperation::describe_configs) return;
    const auto type = resource == AclResource::topic   ? raft::ConfigResource::topic
                      : resource == AclResource::group ? raft::ConfigResource::group
                                                       : raft::ConfigResource::broker;
    compare_decision(broker::check_config_access(context, audited, std::to_underlying(type), name) == ErrorCode::none, expected,
                     audited, name);
  }

  void compare_cluster(broker::RequestContext& context, const Client& client, OperationSet expected, bool is_early) {
    connection_.listener.config.name = is_early ? "PLAINTEXT" : "OTHER";
    context.api_key = protocol::CreateAclsRequest::api_key;
    const broker::Disposition disposition = connection_.apis.find(context.api_key)->handle(context);
    const bool is_open = model_.is_loaded || (is_early && model_.super_users.contains(client.principal));
    run_.expect_equal(disposition != broker::Disposition::unanswered, is_open, "served-while-loading",
                      "a request gets a response");
    if (!is_open) return;
    compare_decision(disposition == broker::Disposition::respond, expected, AclOperation::alter,
                     protocol::cluster_resource_name);
    const bool may_describe = (expected & set_of(AclOperation::describe)) != 0;
    run_.expect_equal(broker::authorized_cluster_operations(context),
                      may_describe ? expected & reported_operations(AclResource::cluster) : 0, "authorized-operations",
                      protocol::cluster_resource_name);
    run_.expect_equal(broker::may_write_idempotently(context),
                      (expected & set_of(AclOperation::idempotent_write)) != 0 ||
                          model_.permits_some(client, AclResource::topic, AclOperation::write),
                      "by-resource-type", "an idempotent producer is allowed");
  }

  // The cache may forget a grant at any time.
  void compare_cache(broker::TopicUse use, std::string_view topic, OperationSet expected) {
    for (const AclOperation operation : {AclOperation::write, AclOperation::read}) {
      use.api_key = operation == AclOperation::write ? protocol::ProduceRequest::api_key : protocol::FetchRequest::api_key;
      if ((expected & set_of(operation)) != 0) {
        authorizer_->remember_grant(use);
      } else {
        run_.expect(!authorizer_->recalls_grant(use), "stale-grant", "the cache allows {} on '{}'",
                    word_of(operation_words, operation), topic);
      }
    }
  }

  ComponentRun& run_;
  runtime::World& world_;
  broker::BrokerConfig config_ = config_for(run_.settings());
  broker::BrokerConfigSchema schema_{config_};
  raft::ControllerSettings controller_settings_;
  Random random_{run_.seed()};
  MetadataReplicas metadata_{run_};
  std::optional<broker::Authorizer> authorizer_;
  StubConnection connection_{world_};
  std::vector<Acl> creations_;  // queued for the next request
  std::vector<Acl> filters_;

  std::set<Acl> stored_;
  std::int16_t level_ = raft::metadata_version_default;
  AuthorizerModel model_;
};

}  // namespace

void run_operations(ComponentRun& run) {
  SimulatedNode machine{run};
  machine.run([&](runtime::World& world) {
    Driver driver{run, world};
    while (const Operation* operation = run.next()) driver.apply(*operation);
  });
}

}  // namespace squall::components::acls_search

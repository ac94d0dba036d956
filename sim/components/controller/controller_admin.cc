#include "sim/components/controller/controller_admin.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "core/base/config_text.h"
#include "core/protocol/messages/controller_registration.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/unregister_controller.h"
#include "core/protocol/messages/update_features.h"

namespace squall::components::controller_search {
namespace {

using EditedResource = protocol::IncrementalAlterConfigsRequest::AlterConfigsResource;

// The topic's name of each key, and the broker's.
constexpr const char* edited_keys[][2] = {{"cleanup.policy", "log.cleanup.policy"},
                                          {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"},
                                          {"max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"}};

void expect_error(ComponentRun& run, std::int16_t server, ErrorCode model) {
  run.result("{}", to_string(protocol::error_from_wire(server)));
  run.expect_equal(to_string(protocol::error_from_wire(server)), to_string(model), "error-code", "the request");
}

ErrorCode edit_resource(const Metadata& before, const EditedResource& resource, std::map<ConfigKey, std::string>& result) {
  const std::string& name = resource.resource_name;
  const bool is_broker = resource.resource_type == broker_resource;
  if (!is_broker && !before.topics.contains(name)) return ErrorCode::unknown_topic_or_partition;
  if (name == "0" && !before.brokers.contains(0)) return ErrorCode::broker_id_not_registered;
  auto configs = result;
  for (const auto& [key, action, value] : resource.configs) {
    const ConfigKey own{resource.resource_type, name, key};
    if (action == 0) configs[own] = *value;
    if (action == 1) configs.erase(own);
    if (action < 2) continue;
    if (!key.ends_with("policy")) return ErrorCode::invalid_config;
    const auto current = before.configs.find(configs.contains(own) ? own : ConfigKey{broker_resource, "", edited_keys[0][1]});
    auto words = config_text::parse_list(current == before.configs.end() ? "delete" : current->second);
    for (const std::string& word : config_text::parse_list(*value)) {
      if (action == 3) std::erase(words, word);
      if (action == 2 && std::ranges::count(words, word) == 0) words.push_back(word);
    }
    configs[own] = fmt::to_string(fmt::join(words, ","));
  }
  const auto least = configs.find({resource.resource_type, name, edited_keys[1][is_broker]});
  const auto most = configs.find({resource.resource_type, name, edited_keys[2][is_broker]});
  if (least != configs.end() && most != configs.end() && least->second > most->second) return ErrorCode::invalid_config;
  result = configs;
  return ErrorCode::none;
}

void edit_configs(ComponentRun& run, Metadata& metadata, ControllerPair& pair, const Operation& operation) {
  constexpr const char* resources[] = {"t0", "", "0", "t1"};
  constexpr const char* policies[] = {"compact", "delete", "compact,delete"};
  protocol::IncrementalAlterConfigsRequest request{{}, operation.flag("validate_only")};
  for (std::int64_t at = 0; at < operation.number("resources"); ++at) {
    const std::string name = resources[(operation.number("resource") + at) % 4];
    const bool is_broker = !name.starts_with('t');
    request.resources.push_back({is_broker ? broker_resource : topic_resource, name, {}});
    for (std::int64_t edit = 0; edit < operation.number("keys"); ++edit) {
      const std::int64_t key = (operation.number("key") + edit) % 3;
      const std::int64_t value = (operation.number("value") + edit) % 3;
      request.resources.back().configs.push_back({edited_keys[key][is_broker],
                                                  static_cast<std::int8_t>(edit == 0 ? operation.number("action") : 0),
                                                  key == 0 ? policies[value] : std::to_string(value + 1)});
    }
  }
  const auto results = pair.submit(request).responses;
  if (!run.expect_equal(results.size(), request.resources.size(), "response", "results")) return;
  auto configs = metadata.configs;
  for (std::size_t at = 0; at < results.size(); ++at)
    expect_error(run, results[at].error_code, edit_resource(metadata, request.resources[at], configs));
  if (!request.validate_only) metadata.configs = configs;
}

void change_levels(ComponentRun& run, Metadata& metadata, ControllerPair& pair, const Operation& operation) {
  Metadata after = metadata;
  protocol::UpdateFeaturesRequest request{0, {}, operation.flag("validate_only")};
  const auto type = static_cast<std::int8_t>(operation.number("type") + 1);
  bool is_valid = true;
  const auto update = [&](const char* name, std::int16_t& level, std::int64_t target, std::int64_t most) {
    is_valid = is_valid && target <= most && (type == 1 ? target >= level : target <= level);
    level = static_cast<std::int16_t>(target);
    request.feature_updates.push_back({name, level, false, type});
  };
  if (operation.word("features") != "metadata")
    update("transaction.version", after.transaction_version, operation.number("level"), 2);
  if (operation.word("features") != "transaction") {
    update("metadata.version", after.version, metadata.version + (type == 1 ? 1 : -1) * (operation.number("level") - 1), 33);
    // These levels changed the records.
    for (const int level : {11, 13, 14, 15, 17, 23, 30, 32, 33})
      is_valid = is_valid && type != 3 && (level <= after.version || level > metadata.version);
  }
  for (const auto& [id, broker] : after.brokers) is_valid = is_valid && after.accepts(broker.outdated);
  for (const auto& [id, outdated] : after.controllers) is_valid = is_valid && after.accepts(outdated);
  expect_error(run, pair.submit(request).error_code, is_valid ? ErrorCode::none : ErrorCode::invalid_update_version);
  if (is_valid && !request.validate_only) metadata = after;
}

void register_controller(ComponentRun& run, Metadata& metadata, ControllerPair& pair, const Operation& operation) {
  const Id id = 3000 + operation.int32("controller");
  if (operation.flag("unregister")) {
    ErrorCode error = ErrorCode::unsupported_version;
    if (metadata.version >= 33)
      error = metadata.controllers.erase(id) > 0 ? ErrorCode::none : ErrorCode::controller_id_not_registered;
    return expect_error(run, pair.submit(protocol::UnregisterControllerRequest{id}).error_code, error);
  }
  const bool outdated = operation.flag("outdated");
  protocol::ControllerRegistrationRequest request;
  request.controller_id = id;
  request.incarnation_id = {2, outdated ? 1U : 2U};
  request.listeners.push_back({"CONTROLLER", "controller", 9093, 0});
  for (const auto& [name, levels] : features_of(outdated)) request.features.push_back({name, levels.min, levels.max});
  const bool is_valid = metadata.version >= 15 && metadata.accepts(outdated);
  expect_error(run, pair.submit(request).error_code, is_valid ? ErrorCode::none : ErrorCode::unsupported_version);
  if (is_valid) metadata.controllers[id] = outdated;
}

}  // namespace

raft::SupportedFeatures features_of(bool outdated) {
  raft::SupportedFeatures features = raft::supported_features();
  if (outdated) {
    features["metadata.version"].max = 29;
    features["transaction.version"].max = 1;
  }
  return features;
}

bool apply_admin_operation(ComponentRun& run, Model& model, ControllerPair& pair, const Operation& operation) {
  const std::string_view name = operation.name();
  const auto apply = name == "edit_configs"          ? edit_configs
                     : name == "change_levels"       ? change_levels
                     : name == "register_controller" ? register_controller
                                                     : nullptr;
  if (apply == nullptr) return false;
  apply(run, model.metadata, pair, operation);
  pair.compare();
  return true;
}

bool is_well_placed(const Model& model, const Ids& replicas) {
  std::set<Id> active, racks;
  for (const auto& [id, broker] : model.metadata.brokers) {
    if (broker.shutting_down && !broker.fenced && has(replicas, id)) return false;
    if (!model.is_active(id)) continue;
    active.insert(id);
    racks.insert(id / 2);
  }
  return std::ranges::all_of(
      replicas, [&](Id id) { return (active.empty() || active.erase(id) > 0) && (racks.empty() || racks.erase(id / 2) > 0); });
}

}  // namespace squall::components::controller_search

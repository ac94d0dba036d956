#include "raft/controller/quotas.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <map>
#include <set>

#include "core/base/ip_address.h"
#include "core/base/quote.h"

namespace squall::raft {
namespace quota_rules {
namespace {

using protocol::ErrorCode;
// Entity type to name. No name is the default entity of the type.
using Entity = std::map<std::string, std::optional<std::string>, std::less<>>;
using Values = std::map<std::string, double, std::less<>>;
using Entry = protocol::AlterClientQuotasRequest::EntryData;
using Component = protocol::DescribeClientQuotasRequest::ComponentData;

enum class Match : std::int8_t { exact = 0, default_entity = 1, any = 2 };

Refusal invalid(std::string message) { return {ErrorCode::invalid_request, std::move(message)}; }

bool is_entity_type(std::string_view type) { return type == "user" || type == "client-id" || type == "ip"; }

template <class Parts>
Entity entity_of(const Parts& parts) {
  Entity entity;
  for (const auto& part : parts) entity[part.entity_type] = part.entity_name;
  return entity;
}

template <class Parts>
void list_parts(const Entity& entity, Parts& parts) {
  for (const auto& [type, name] : entity) parts.push_back({.entity_type = type, .entity_name = name});
}

std::map<Entity, Values> stored_quotas(const MetadataImage& image) {
  std::map<Entity, Values> stored;
  for (const auto& [key, record] : image.quotas) stored[entity_of(record->entity)][record->key] = record->value;
  return stored;
}

Verdict check_entity(const Entity& entity) {
  if (entity.empty()) return invalid("Invalid empty client quota entity");
  for (const auto& [type, name] : entity) {
    if (!is_entity_type(type)) {
      return invalid(fmt::format("Unhandled client quota entity type: {}. Use user, client-id or ip.", quote(type)));
    }
    if (name && name->empty()) return invalid(fmt::format("Empty {} not supported", type));
  }
  const auto ip = entity.find("ip");
  if (ip == entity.end()) return std::nullopt;
  if (entity.size() > 1) return invalid("An ip entity cannot be combined with user or client-id");
  const std::optional<std::string>& address = ip->second;
  if (!address || ip_address_bytes(*address)) return std::nullopt;
  return invalid(fmt::format("{} is not an IP address. Host names are not resolved.", quote(*address)));
}

Verdict check_value(const Entity& entity, const std::string& key, double value) {
  const bool of_address = entity.contains("ip");
  const bool counts_bytes = key == "producer_byte_rate" || key == "consumer_byte_rate";
  const bool fractional = key == "request_percentage" || key == "controller_mutation_rate";
  if (of_address ? key != "connection_creation_rate" : !counts_bytes && !fractional) {
    return invalid(fmt::format("Invalid configuration key {}. Use {}.", quote(key),
                               of_address
                                   ? "connection_creation_rate"
                                   : "producer_byte_rate, consumer_byte_rate, request_percentage or controller_mutation_rate"));
  }
  if (std::isnan(value) || value <= 0) return invalid(fmt::format("Quota {} must be greater than 0", key));
  if (std::isinf(value)) return invalid(fmt::format("Quota {} must be finite", key));
  if (fractional) return std::nullopt;
  const double most =
      of_address ? std::numeric_limits<std::int32_t>::max() : static_cast<double>(std::numeric_limits<std::int64_t>::max());
  if (value > most) return invalid(fmt::format("Proposed value for {} is too large", key));
  constexpr double tolerance = 1e-6;
  if (value - std::floor(value) > tolerance) return invalid(fmt::format("{} cannot be a fractional value.", key));
  return std::nullopt;
}

Verdict alter_entity(const Entity& entity, const Entry& entry, const Values& current, Records& records) {
  if (auto wrong = check_entity(entity)) return wrong;
  std::set<std::string_view> keys;
  Records changes;
  for (const auto& change : entry.ops) {
    if (!keys.insert(change.key).second) return invalid(fmt::format("Duplicate quota key {}", quote(change.key)));
    if (auto wrong = change.remove ? std::nullopt : check_value(entity, change.key, change.value)) return wrong;
    const auto stored = current.find(change.key);
    const bool exists = stored != current.end();
    if (change.remove ? !exists : exists && stored->second == change.value) continue;
    protocol::ClientQuotaRecord record;
    list_parts(entity, record.entity);
    record.key = change.key;
    record.value = change.remove ? 0 : change.value;
    record.remove = change.remove;
    changes.emplace_back(std::move(record));
  }
  if (records.size() + changes.size() > records_per_operation_max) {
    return Refusal{ErrorCode::policy_violation, "Too many quota changes in one request. Send at most 10000."};
  }
  std::ranges::move(changes, std::back_inserter(records));
  return std::nullopt;
}

Verdict check_filter(const std::vector<Component>& components) {
  std::set<std::string_view> types;
  for (const Component& component : components) {
    const std::string& type = component.entity_type;
    if (type.empty()) return invalid("Invalid empty entity type.");
    if (!types.insert(type).second) return invalid(fmt::format("Entity type {} appears twice in the filter.", type));
    if (!is_entity_type(type)) {
      return Refusal{ErrorCode::unsupported_version, fmt::format("Unsupported entity type {}", quote(type))};
    }
    const auto match = static_cast<Match>(component.match_type);
    if (match < Match::exact || match > Match::any) return invalid(fmt::format("Unknown match type {}", component.match_type));
    if (component.match.has_value() != (match == Match::exact)) {
      return invalid("A filter must have a name to match if its match type is exact, and only then.");
    }
  }
  if (types.contains("ip") && types.size() > 1) return invalid("An ip filter cannot be combined with user or client-id.");
  return std::nullopt;
}

bool matches(const Entity& entity, const protocol::DescribeClientQuotasRequest& request) {
  if (request.strict && entity.size() != request.components.size()) return false;
  return std::ranges::all_of(request.components, [&](const Component& component) {
    const auto part = entity.find(component.entity_type);
    return part != entity.end() && (static_cast<Match>(component.match_type) == Match::any || part->second == component.match);
  });
}

}  // namespace
}  // namespace quota_rules

Decision<protocol::AlterClientQuotasResponse> decide_alter_quotas(const MetadataImage& image,
                                                                  const protocol::AlterClientQuotasRequest& request) {
  Decision<protocol::AlterClientQuotasResponse> decision;
  auto stored = quota_rules::stored_quotas(image);
  std::map<quota_rules::Entity, int> times;
  for (const auto& entry : request.entries) ++times[quota_rules::entity_of(entry.entity)];
  for (const auto& entry : request.entries) {
    const quota_rules::Entity entity = quota_rules::entity_of(entry.entity);
    const int count = std::exchange(times[entity], 0);
    if (count == 0) continue;
    auto& result = decision.response.entries.emplace_back();
    quota_rules::list_parts(entity, result.entity);
    note(result, count > 1 ? quota_rules::invalid("The entity appears twice in the request. It was not changed.")
                           : quota_rules::alter_entity(entity, entry, stored[entity], decision.records));
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

protocol::DescribeClientQuotasResponse describe_quotas(const MetadataImage& image,
                                                       const protocol::DescribeClientQuotasRequest& request) {
  protocol::DescribeClientQuotasResponse response;
  const Verdict refusal = quota_rules::check_filter(request.components);
  note(response, refusal);
  response.entries = std::nullopt;
  if (refusal) return response;
  auto& entries = response.entries.emplace();
  for (const auto& [entity, values] : quota_rules::stored_quotas(image)) {
    if (!quota_rules::matches(entity, request)) continue;
    auto& entry = entries.emplace_back();
    quota_rules::list_parts(entity, entry.entity);
    for (const auto& [key, value] : values) entry.values.push_back({.key = key, .value = value});
  }
  return response;
}

}  // namespace squall::raft

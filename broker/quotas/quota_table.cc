#include "broker/quotas/quota_table.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "core/base/ip_address.h"

namespace squall::broker {
namespace {

using QuotaEntityPart = protocol::ClientQuotaRecord::EntityData;

const QuotaEntityPart* quota_entity_part(const protocol::ClientQuotaRecord& record, std::string_view type) {
  const auto part = std::ranges::find(record.entity, type, &QuotaEntityPart::entity_type);
  return part == record.entity.end() ? nullptr : &*part;
}

template <class Table>
auto& quota_slot(Table& table, const QuotaEntityPart* part) {
  if (part == nullptr) return table.absent;
  const std::optional<std::string>& name = part->entity_name;
  return name ? table.named[*name] : table.fallback;
}

// An address has several spellings, and a dual-stack socket shows IPv4 peers as ::ffff:a.b.c.d.
std::string binary_address(std::string_view text) {
  constexpr std::string_view mapped{"\0\0\0\0\0\0\0\0\0\0\xff\xff", 12};
  const auto bytes = ip_address_bytes(text);
  if (!bytes) return std::string{text};
  const std::string_view address = as_text(*bytes);
  return std::string{address.starts_with(mapped) ? address.substr(mapped.size()) : address};
}

}  // namespace

std::string_view quota_key(QuotaKind kind) {
  constexpr std::array keys{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"};
  return keys.at(std::to_underlying(kind));
}

void QuotaTable::rebuild(const raft::MetadataImage& image) {
  *this = {};
  source_ = image.quotas;
  for (const auto& [key, record] : source_) add(*record);
}

void QuotaTable::add(const protocol::ClientQuotaRecord& record) {
  if (std::isnan(record.value) || record.value <= 0) return;
  if (const QuotaEntityPart* ip = quota_entity_part(record, "ip")) {
    if (record.key != "connection_creation_rate") return;
    const std::optional<std::string>& name = ip->entity_name;
    (name ? by_address_.named[binary_address(*name)] : by_address_.fallback) = QuotaRate{record.value};
    return;
  }
  const QuotaEntityPart* user = quota_entity_part(record, "user");
  const QuotaEntityPart* client = quota_entity_part(record, "client-id");
  const auto* kind = std::ranges::find(quota_kinds, record.key, quota_key);
  if (kind == quota_kinds.end() || (user == nullptr && client == nullptr)) return;
  constexpr double nanoseconds_per_percent = 1e7;
  quota_slot(quota_slot(by_user_.at(std::to_underlying(*kind)), user), client) =
      QuotaRate{*kind == QuotaKind::request ? record.value * nanoseconds_per_percent : record.value};
}

std::optional<AppliedQuota> QuotaTable::find(QuotaKind kind, std::string_view user, std::string_view client_id) const {
  const auto in = [&](const ByClient& clients, std::string_view owner) -> std::optional<AppliedQuota> {
    const auto named = clients.named.find(client_id);
    const std::optional<QuotaRate>& of_client = named != clients.named.end() ? named->second : clients.fallback;
    if (of_client) return AppliedQuota{*of_client, owner, client_id};
    if (clients.absent) return AppliedQuota{*clients.absent, owner, {}};
    return std::nullopt;
  };
  const ByName<ByClient>& users = by_user_.at(std::to_underlying(kind));
  if (const auto named = users.named.find(user); named != users.named.end()) {
    if (auto quota = in(named->second, user)) return quota;
  }
  if (auto quota = in(users.fallback, user)) return quota;
  return in(users.absent, {});
}

std::optional<QuotaRate> QuotaTable::connection_rate(std::string_view host) const {
  if (by_address_.named.empty()) return by_address_.fallback;
  const auto named = by_address_.named.find(binary_address(host));
  return named != by_address_.named.end() ? named->second : by_address_.fallback;
}

}  // namespace squall::broker

#include "broker/security/acl/audit_log.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "core/protocol/api.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace audit_text {
namespace {

// The spelling of kafka-acls.sh, by wire value.
constexpr std::array<std::string_view, 8> resource_names{
    "Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"};
constexpr std::array<std::string_view, 16> operation_names{"Unknown",
                                                           "Any",
                                                           "All",
                                                           "Read",
                                                           "Write",
                                                           "Create",
                                                           "Delete",
                                                           "Alter",
                                                           "Describe",
                                                           "ClusterAction",
                                                           "DescribeConfigs",
                                                           "AlterConfigs",
                                                           "IdempotentWrite",
                                                           "CreateTokens",
                                                           "DescribeTokens",
                                                           "TwoPhaseCommit"};

std::string_view name_of(protocol::AclOperation operation) { return operation_names.at(static_cast<std::size_t>(operation)); }

// Cuts between UTF-8 sequences. The event log escapes quotes and control characters.
std::string shortened(std::string_view text) {
  if (text.size() <= AuditLog::text_bytes_max) return std::string{text};
  std::size_t end = AuditLog::text_bytes_max;
  while (end > 0 && (static_cast<std::uint8_t>(text[end]) & 0xc0U) == 0x80U) --end;
  return fmt::format("{}...", text.substr(0, end));
}

std::string describe(const AclRecord& rule) {
  const bool is_prefixed = protocol::AclPattern{rule.pattern_type} == protocol::AclPattern::prefixed;
  return fmt::format("Deny {} {} from {} on {}:{}", shortened(rule.principal), name_of(protocol::AclOperation{rule.operation}),
                     shortened(rule.host), is_prefixed ? "PREFIXED" : "LITERAL", shortened(rule.resource_name));
}

}  // namespace
}  // namespace audit_text

AuditLog::AuditLog(runtime::World& world)
    : world_{world}, suppressed_total_{world.metrics().counter("squall_acl_audit_suppressed_total")} {}

bool AuditLog::admit(const std::string& principal, std::string denial) {
  if (const Instant now = world_.now(); now >= window_end_) {
    window_end_ = now + window;
    lines_ = 0;
    logged_.clear();
  }
  if (lines_ == lines_per_window) return false;
  std::set<std::string>& denials = logged_[principal];
  if (denials.size() == lines_per_principal || !denials.insert(std::move(denial)).second) return false;
  ++lines_;
  return true;
}

void AuditLog::denied(const AclQuery& query, std::int16_t api_key, const AclRecord* rule, std::string_view reason) {
  const std::string principal = audit_text::shortened(query.principal.to_string());
  const std::string host = audit_text::shortened(query.host);
  const std::string_view operation = audit_text::name_of(query.operation);
  const std::string resource = fmt::format("{}:{}", audit_text::resource_names.at(static_cast<std::size_t>(query.resource)),
                                           audit_text::shortened(query.name));
  if (!admit(principal, fmt::format("{} {} {} {}", api_key, operation, host, resource))) {
    ++suppressed_;
    suppressed_total_.add();
    return;
  }
  const protocol::ApiInfo* const api = protocol::api_info(api_key);
  const std::string cause = rule != nullptr ? audit_text::describe(*rule) : std::string{reason};
  world_.emit(runtime::EventName::authorization_denied, {{"principal", principal},
                                                         {"host", host},
                                                         {"api", api != nullptr ? api->name : std::string_view{}},
                                                         {"operation", operation},
                                                         {"resource", resource},
                                                         {"rule", cause},
                                                         {"suppressed", std::exchange(suppressed_, 0)}});
}

}  // namespace squall::broker

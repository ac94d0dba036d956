#include "sim/features/security/keys/user_acl.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace squall::scenarios {
namespace {

constexpr auto user_acl_operations = std::to_array<std::pair<std::string_view, protocol::AclOperation>>({
    {"all", protocol::AclOperation::all},
    {"read", protocol::AclOperation::read},
    {"write", protocol::AclOperation::write},
    {"create", protocol::AclOperation::create},
    {"delete", protocol::AclOperation::remove},
    {"alter", protocol::AclOperation::alter},
    {"describe", protocol::AclOperation::describe},
    {"describe-configs", protocol::AclOperation::describe_configs},
    {"alter-configs", protocol::AclOperation::alter_configs},
    {"idempotent-write", protocol::AclOperation::idempotent_write},
});

constexpr auto user_acl_resources = std::to_array<std::pair<std::string_view, protocol::AclResource>>({
    {"topic", protocol::AclResource::topic},
    {"group", protocol::AclResource::group},
    {"transactional-id", protocol::AclResource::transactional_id},
    {"cluster", protocol::AclResource::cluster},
});

// Removes the first word of `text`. The error lists the valid words.
template <class Meaning, std::size_t Count>
std::expected<Meaning, std::string> take_acl_word(std::string_view& text,
                                                  const std::array<std::pair<std::string_view, Meaning>, Count>& words) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.find_first_not_of(' ', word.size()), text.size()));
  std::string valid;
  for (const auto& [name, meaning] : words) {
    if (name == word) return meaning;
    valid += fmt::format("{}{}", valid.empty() ? "" : ", ", name);
  }
  return std::unexpected(valid);
}

}  // namespace

std::expected<UserAcl, std::string> parse_user_acl(std::string_view text) {
  const auto operation = take_acl_word(text, user_acl_operations);
  if (!operation) return std::unexpected("the first word must be one of " + operation.error());
  const auto resource = take_acl_word(text, user_acl_resources);
  if (!resource) return std::unexpected("the second word must be one of " + resource.error());
  if (*resource == protocol::AclResource::cluster) {
    if (!text.empty()) return std::unexpected("the cluster takes no name");
    text = protocol::cluster_resource_name;
  }
  if (text.empty()) return std::unexpected("a name, a prefix such as orders-*, or * must follow");
  if (text.find('*') < text.size() - 1) return std::unexpected("a * may stand only at the end");
  const bool is_prefix = text.size() > 1 && text.ends_with('*');
  if (is_prefix) text.remove_suffix(1);
  return UserAcl{*operation, *resource, is_prefix ? protocol::AclPattern::prefixed : protocol::AclPattern::literal,
                 std::string{text}};
}

}  // namespace squall::scenarios

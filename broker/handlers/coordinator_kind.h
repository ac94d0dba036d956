// The kinds of coordinator that a broker has. FindCoordinator and Metadata know them only by these rows.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/network/request_context.h"

namespace squall::broker {

class GroupService;
class TransactionService;

struct CoordinatorKind {
  struct Rejection {
    protocol::ErrorCode error{};
    std::string_view message;
  };

  std::int8_t key_type = 0;
  std::string_view topic;
  std::string_view topic_text;  // as the subject of a sentence
  std::string_view key_text;    // as in "the group's partition"
  // Checks the key, and the client's permission on it.
  std::optional<Rejection> (*check)(const RequestContext& context, const std::string& key) = nullptr;
  // May wait. Creates the topic if it does not exist. Returns its partition count, or why it cannot be created.
  std::function<std::expected<std::int32_t, std::string>()> partitions;
};

using CoordinatorKinds = std::vector<CoordinatorKind>;

[[nodiscard]] CoordinatorKind group_coordinator_kind(GroupService& groups);
[[nodiscard]] CoordinatorKind transaction_coordinator_kind(TransactionService& transactions);

}  // namespace squall::broker

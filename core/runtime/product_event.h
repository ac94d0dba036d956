// An event that a node emitted with `World::emit`, as an observer outside the node receives it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/base/time.h"
#include "core/runtime/event_fields.h"

namespace squall::runtime {

// The views are valid only during the observer's call.
struct ProductEvent {
  Instant at;  // on the observer's clock, not the node's
  std::uint32_t node = 0;
  std::string_view node_name;
  EventName name{};
  std::span<const EventField> fields;

  // Empty if there is no such field, or if it has the other type.
  [[nodiscard]] std::optional<std::int64_t> number(std::string_view key) const;
  [[nodiscard]] std::optional<std::string_view> text(std::string_view key) const;
};

// " key=value", with the leading space.
[[nodiscard]] std::string field_text(const EventField& field);
// "leader-elected topic=orders partition=3 …"
[[nodiscard]] std::string to_string(const ProductEvent& event);

}  // namespace squall::runtime

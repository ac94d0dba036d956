// What `World::emit` takes. The names are in `events.h`, apart: whoever emits none need not be compiled again for a new one.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <variant>

namespace squall::runtime {

enum class EventName : std::uint16_t;

struct EventField {
  std::string_view key;
  std::variant<std::int64_t, std::string_view> value;
};

using EventFields = std::initializer_list<EventField>;

}  // namespace squall::runtime

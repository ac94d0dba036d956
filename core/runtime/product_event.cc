#include "core/runtime/product_event.h"

#include <fmt/format.h>

#include "core/runtime/events.h"

namespace squall::runtime {

std::string field_text(const EventField& field) {
  if (const auto* number = std::get_if<std::int64_t>(&field.value)) return fmt::format(" {}={}", field.key, *number);
  return fmt::format(" {}={}", field.key, std::get<std::string_view>(field.value));
}

std::optional<std::int64_t> ProductEvent::number(std::string_view key) const {
  for (const auto& field : fields) {
    if (field.key != key) continue;
    if (const auto* value = std::get_if<std::int64_t>(&field.value)) return *value;
  }
  return std::nullopt;
}

std::optional<std::string_view> ProductEvent::text(std::string_view key) const {
  for (const auto& field : fields) {
    if (field.key != key) continue;
    if (const auto* value = std::get_if<std::string_view>(&field.value)) return *value;
  }
  return std::nullopt;
}

std::string to_string(const ProductEvent& event) {
  std::string result{to_string(event.name)};
  for (const auto& field : event.fields) result += field_text(field);
  return result;
}

}  // namespace squall::runtime

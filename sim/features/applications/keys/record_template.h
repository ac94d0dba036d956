// Text with placeholders, such as {"id": {n}}. Only a brace directly before a letter starts one, so JSON needs no escapes.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "sim/features/applications/keys/record_field.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {

struct TemplateContext {
  std::int64_t number = 1;
  std::int64_t time_ms = 0;
  Random random{0};                 // of this record; equal placeholders sample equal values
  const UserRecord* row = nullptr;  // of the file
};

class RecordTemplate {
 public:
  [[nodiscard]] static std::expected<RecordTemplate, std::string> parse(std::string_view text);

  // Null if the whole template is one field that is null. Fails if the row lacks a field.
  [[nodiscard]] std::expected<std::optional<std::string>, std::string> render(const TemplateContext& context) const;

 private:
  struct Part {
    enum class Kind : std::uint8_t { literal, number, uuid, time, time_ms, sample, field };

    Kind kind = Kind::literal;
    std::string text{};
    std::vector<std::pair<char, std::int64_t>> operations{};  // applied from left to right
    std::size_t width = 0;
    Value distribution{};
    RecordField field{};
    bool is_in_json_string = false;
  };

  [[nodiscard]] static std::expected<Part, std::string> parse_placeholder(std::string_view text);
  [[nodiscard]] static std::optional<std::string> text_of(const Part& part, const TemplateContext& context);

  std::vector<Part> parts_;
};

}  // namespace squall::scenarios

#include "sim/features/applications/keys/record_template.h"

#include <fmt/format.h>

#include <array>
#include <cctype>
#include <chrono>

#include "core/base/config_text.h"

namespace squall::scenarios {
namespace {

std::string template_uuid(Random random) {
  const std::array bits{random.next(), random.next()};
  return fmt::format("{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}", bits[0] >> 32U, bits[0] & 0xFFFFU, (bits[0] >> 16U) & 0xFFFU,
                     0x8000U | (bits[1] & 0x3FFFU), bits[1] >> 16U);
}

std::string template_time(std::int64_t ms) {
  const std::chrono::year_month_day date{std::chrono::sys_days{std::chrono::days{ms / 86'400'000}}};
  return fmt::format("{}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), ms / 3'600'000 % 24,
                     ms / 60'000 % 60, ms / 1'000 % 60, ms % 1'000);
}

// Overflow wraps around.
std::int64_t apply_template_operation(std::int64_t left, char operation, std::int64_t right) {
  if (operation == '/') return left / right;
  if (operation == '%') return left % right;
  const auto one = static_cast<std::uint64_t>(left);
  const auto other = static_cast<std::uint64_t>(right);
  return static_cast<std::int64_t>(operation == '*' ? one * other : operation == '+' ? one + other : one - other);
}

}  // namespace

std::expected<RecordTemplate::Part, std::string> RecordTemplate::parse_placeholder(std::string_view text) {
  using enum Part::Kind;
  Part part{.text = std::string{text}};
  for (const auto& [name, kind] : {std::pair{"uuid", uuid}, {"time", time}, {"time_ms", time_ms}}) {
    if (text == name) return Part{.kind = kind};
  }
  if (const auto named = RecordField::parse(text); named && !named->needs_topic())
    return Part{.kind = field, .text = part.text, .field = *named};
  if (text.ends_with(')')) {
    const auto distribution = Value::parse(text, text.starts_with("choice") ? Unit::word : Unit::count);
    if (!distribution) return std::unexpected(fmt::format("{{{}}}: {}", text, distribution.error()));
    return Part{.kind = sample, .text = part.text, .distribution = *distribution};
  }
  // Sums come last, so that left to right is also the usual precedence.
  static const BytePattern arithmetic =
      BytePattern::parse(R"(n( *[*/%] *[1-9]\d{0,17})*( *[-+] *\d{1,18})*(:0\d\d?)?)").value();
  if (!arithmetic.matches_whole(text)) {
    return std::unexpected("{" + part.text +
                           "} is not a placeholder; use {n}, {n % 10 + 1}, {n:06}, {uuid}, {time}, {time_ms}, {uniform(1, 9)}, "
                           "{choice(a, b)}, {line}, {json:PATH} or {csv:COLUMN}, or write \\{ for a brace");
  }
  part.kind = number;
  constexpr std::string_view operators = "*/%+-:";
  for (std::size_t at = text.find_first_of(operators); at != std::string_view::npos;) {
    const std::size_t next = text.find_first_of(operators, at + 1);
    const std::int64_t operand = config_text::parse_integer(text.substr(at + 1, next - at - 1)).value_or(1);
    if (text[at] == ':') {
      part.width = static_cast<std::size_t>(operand);
    } else {
      part.operations.emplace_back(text[at], operand);
    }
    at = next;
  }
  return part;
}

std::expected<RecordTemplate, std::string> RecordTemplate::parse(std::string_view text) {
  static const BytePattern json_start = BytePattern::parse(R"(\s*(\{\s*"|\[).*)").value();
  if (text.starts_with("{{\"")) return std::unexpected(R"(has doubled braces; write JSON as it is, such as '{"id": {n}}')");
  const bool is_json = json_start.matches_whole(text);
  RecordTemplate parsed;
  bool is_in_string = false;
  while (!text.empty()) {
    if (text.size() > 1 && text[0] == '{' && std::isalpha(static_cast<unsigned char>(text[1])) != 0) {
      if (!text.contains('}')) return std::unexpected(fmt::format("\"{}\" lacks its closing brace", text.substr(0, 20)));
      auto part = parse_placeholder(config_text::trim(text.substr(1, text.find('}') - 1)));
      if (!part) return std::unexpected(part.error());
      part->is_in_json_string = is_json && is_in_string;
      parsed.parts_.push_back(*std::move(part));
      text.remove_prefix(text.find('}') + 1);
      continue;
    }
    if (parsed.parts_.empty() || parsed.parts_.back().kind != Part::Kind::literal) parsed.parts_.push_back({});
    const std::string_view next = text.substr(0, text[0] == '\\' ? 2 : 1);
    if (next == "\"") is_in_string = !is_in_string;
    parsed.parts_.back().text += next == "\\{" ? next.substr(1) : next;
    text.remove_prefix(next.size());
  }
  return parsed;
}

std::optional<std::string> RecordTemplate::text_of(const Part& part, const TemplateContext& context) {
  switch (part.kind) {
    case Part::Kind::literal: return part.text;
    case Part::Kind::number: {
      std::int64_t number = context.number;
      for (const auto& [operation, operand] : part.operations) number = apply_template_operation(number, operation, operand);
      return fmt::format("{:0{}}", number, part.width);
    }
    case Part::Kind::uuid: return template_uuid(context.random.fork("uuid"));
    case Part::Kind::time: return template_time(context.time_ms);
    case Part::Kind::time_ms: return std::to_string(context.time_ms);
    case Part::Kind::sample: {
      Random random = context.random.fork(part.text);
      const Value& from = part.distribution;
      return from.unit() == Unit::word ? from.draw_word(random) : std::to_string(from.draw(random));
    }
    case Part::Kind::field: break;
  }
  return context.row == nullptr ? std::nullopt : part.field.of(*context.row);
}

std::expected<std::optional<std::string>, std::string> RecordTemplate::render(const TemplateContext& context) const {
  std::string out;
  for (const Part& part : parts_) {
    const std::optional<std::string> text = text_of(part, context);
    if (!text) {
      if (context.row == nullptr) return std::unexpected(fmt::format("{{{}}} needs a `file`", part.text));
      if (!part.field.is_json_null(*context.row)) return std::unexpected(fmt::format("there is no {}", part.text));
      if (parts_.size() == 1) return std::optional<std::string>{};
      out += "null";
    } else if (part.is_in_json_string) {
      const std::string quoted = Json{*text}.dump();
      out.append(quoted, 1, quoted.size() - 2);
    } else {
      out += *text;
    }
  }
  return std::optional{std::move(out)};
}

}  // namespace squall::scenarios

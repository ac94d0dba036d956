#include "sim/scenario/language/syntax_remedy.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "sim/scenario/language/limits.h"

namespace squall::scenarios {
namespace {

// The strings and brackets that are open at the end of a valid prefix of a TOML document.
struct OpenSyntax {
  std::string_view quotes;
  bool has_backslash = false;  // in the open string, as an escape
  std::string brackets;

  explicit OpenSyntax(std::string_view text) {
    while (!text.empty()) text.remove_prefix(std::min(text.size(), quotes.empty() ? scan(text) : scan_string(text)));
  }

  // Both return the number of bytes to skip.
  std::size_t scan(std::string_view rest) {
    const char first = rest.front();
    if (first == '#') return rest.find('\n');
    if (first == '[' || first == '{') brackets += first;
    if ((first == ']' || first == '}') && !brackets.empty()) brackets.pop_back();
    if (first != '"' && first != '\'') return 1;
    quotes = rest.substr(0, rest.starts_with(std::string(3, first)) ? 3 : 1);
    has_backslash = false;
    return quotes.size();
  }
  std::size_t scan_string(std::string_view rest) {
    if (rest.front() == '\\' && quotes.front() == '"') {
      has_backslash = true;
      return 2;
    }
    if (!rest.starts_with(quotes)) return 1;
    const std::size_t length = quotes.size() == 1 ? 1 : rest.find_first_not_of(quotes.front());
    quotes = {};
    return length;
  }
};

// The parser counts columns in code points.
std::size_t offset_of_column(std::string_view line, std::uint32_t column) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    if ((static_cast<std::uint8_t>(line[at]) & 0xC0U) != 0x80U && column-- <= 1) return at;
  }
  return line.size();
}

bool is_valid_toml(std::string_view text) {
  ErrorSink errors{""};
  check_text_limits(text, errors);  // a line from a multi-line string has not been checked
  if (errors.first()) return false;
  try {
    static_cast<void>(toml::parse(text));
    return true;
  } catch (const toml::parse_error&) {
    return false;
  }
}

// Whether `text` starts with a string, an array, a table or a valid unquoted value.
bool starts_with_toml_value(std::string_view text) {
  return text.find_first_of("\"'[{") == 0 || is_valid_toml(fmt::format("a={}", text.substr(0, text.find_first_of(",}"))));
}

// For an error outside strings, at byte `at` of `line`.
std::string structure_remedy(std::string_view line, std::size_t at, const OpenSyntax& open) {
  const std::string_view before = line.substr(0, line.substr(0, at).find_last_not_of(" \t") + 1);
  const std::string_view rest = line.substr(at);
  for (const std::string_view key : {"topic", "workload", "application", "fault"}) {
    if (before.empty() && open.brackets.empty() &&
        (rest.starts_with(fmt::format("[{}]", key)) || rest.starts_with(fmt::format("[[{}]]", key))))
      return fmt::format("; write each one as its own table: [[{}]]", key);
  }
  if (open.brackets.ends_with('{') && !before.ends_with('=')) {
    if (rest.empty() || rest.starts_with('#')) return "; close the inline table with } on the same line";
    if (before.ends_with(',') || before.ends_with('{')) return "";
    if (before.size() < at || before.find_last_of("\"']}") == before.size() - 1)
      return "; separate keys with commas, and quote values that contain spaces";
  }
  // The parser reports a duplicate key at the key's start or at its value.
  if (!line.contains('=') || (before.empty() && open.brackets.empty()) || is_valid_toml(line) ||
      (before.ends_with('=') && starts_with_toml_value(rest)))
    return "";
  return "; words and values with units need quotes, as in duration = \"30s\"";
}

}  // namespace

std::string syntax_remedy(std::string_view text, Place place) {
  if (valid_utf8(text) != text) return "; save the file as UTF-8";
  if (text.contains('\r') && !text.contains('\n')) return "; save the file with LF or CRLF line ends";
  std::size_t start = 0;
  for (std::uint32_t number = 1; number < place.line; ++number) start = text.find('\n', start) + 1;
  const std::string_view line = text.substr(start, text.find_first_of("\r\n", start) - start);
  const std::size_t at = offset_of_column(line, place.column);
  if (line.substr(at).starts_with("\u00A0")) return "; replace the no-break space with a plain space";
  if (line.starts_with("```")) return "; remove the Markdown fence";
  if (line.contains("\u201C") || line.contains("\u2018")) return "; use straight quotes";
  const OpenSyntax open{text.substr(0, start + at)};
  if (open.quotes.empty()) return structure_remedy(line, at, open);
  if (at == line.size()) return "; is the closing quote missing?";
  return open.has_backslash ? "; put text with backslashes in single quotes" : "";
}

}  // namespace squall::scenarios

#include <fmt/format.h>

#include <algorithm>

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/limits.h"

namespace squall::scenarios {
namespace {

// Returns the offset of the last byte of the TOML string that opens at `begin`.
std::size_t toml_string_end(std::string_view text, std::size_t begin) {
  const char quote = text[begin];
  const std::string triple(3, quote);
  const bool multiline = text.substr(begin).starts_with(triple);
  for (std::size_t at = begin + (multiline ? 3 : 1); at < text.size(); ++at) {
    if (text[at] == '\\' && quote == '"') {
      ++at;
    } else if (!multiline && (text[at] == quote || text[at] == '\n')) {
      return at;
    } else if (multiline && text.substr(at).starts_with(triple)) {
      return std::min(text.find_first_not_of(quote, at), text.size()) - 1;  // the content may end in quotes
    }
  }
  return text.size() - 1;
}

// Counts the structure of TOML text, outside strings and comments.
struct TomlCounts {
  std::size_t depth = 0;
  std::size_t dots = 0;  // in the current key or value
  std::size_t token_bytes = 0;
  std::size_t items = 0;
  std::size_t named_tables = 0;
  bool in_value = false;

  void add(std::string_view rest) {
    switch (rest.front()) {
      case '.': ++dots; return;
      case '[':
      case '{':
        if (in_value || depth == 0) ++items;
        if (!in_value && depth == 0 && !rest.starts_with("[[topic]]")) ++named_tables;
        ++depth;
        break;
      case ']':
      case '}':
        if (!in_value) named_tables += dots;
        if (depth > 0) --depth;
        break;
      case '=':
        named_tables += dots;
        in_value = true;
        ++items;
        break;
      case ',': ++items; break;
      case '\n': in_value = in_value && depth > 0; break;
      default: ++token_bytes; return;
    }
    dots = token_bytes = 0;
  }

  [[nodiscard]] std::optional<std::string> breach() const {
    if (depth > limits::nesting || dots >= limits::nesting) {
      return fmt::format("nested deeper than the limit of {} levels; check the dots and brackets", limits::nesting);
    }
    if (token_bytes > limits::string_bytes) {
      return fmt::format("a key or string exceeds the limit of {}KiB; shorten it", limits::string_bytes >> 10);
    }
    if (items > limits::items) return fmt::format("exceeds the limit of {} values; split the scenario", limits::items);
    if (named_tables <= limits::named_tables) return std::nullopt;
    return fmt::format("exceeds the limit of {} table headers and dots in keys; split the scenario", limits::named_tables);
  }
};

}  // namespace

void check_text_limits(std::string_view text, ErrorSink& errors) {
  if (text.size() > limits::file_bytes) {
    return errors.report({}, "", fmt::format("exceeds the limit of {}MiB; is it a scenario file?", limits::file_bytes >> 20));
  }
  if (text.contains('\0')) return errors.report({}, "", "is binary or UTF-16; save the scenario as UTF-8 text");
  TomlCounts counts;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::size_t begin = at;
    if (text[at] == '#') {
      at = std::min(text.find('\n', at), text.size()) - 1;
    } else if (text[at] == '"' || text[at] == '\'') {
      at = toml_string_end(text, at);
      counts.token_bytes += at - begin;
    } else {
      counts.add(text.substr(at));
    }
    if (auto message = counts.breach()) {
      const std::string_view before = text.substr(0, begin);
      const Place place{static_cast<std::uint32_t>(std::ranges::count(before, '\n') + 1),
                        static_cast<std::uint32_t>(begin - (before.rfind('\n') + 1) + 1)};
      return errors.report(place, "", std::move(*message));
    }
  }
}

}  // namespace squall::scenarios

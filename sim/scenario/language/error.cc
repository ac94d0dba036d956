#include "sim/scenario/language/error.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <vector>

#include "core/base/text.h"

namespace squall::scenarios {
namespace {

// Optimal string alignment: insertions, deletions, substitutions and swaps of neighbours each cost one.
std::size_t edit_distance(std::string_view left, std::string_view right) {
  const std::size_t width = right.size() + 1;
  std::vector<std::size_t> before(width);
  std::vector<std::size_t> previous(width);
  std::vector<std::size_t> current(width);
  std::iota(previous.begin(), previous.end(), std::size_t{0});
  for (std::size_t i = 1; i <= left.size(); ++i) {
    current[0] = i;
    for (std::size_t j = 1; j < width; ++j) {
      const std::size_t substituted = previous[j - 1] + (left[i - 1] == right[j - 1] ? 0U : 1U);
      current[j] = std::min({previous[j] + 1, current[j - 1] + 1, substituted});
      if (i > 1 && j > 1 && left[i - 1] == right[j - 2] && left[i - 2] == right[j - 1]) {
        current[j] = std::min(current[j], before[j - 2] + 1);
      }
    }
    std::swap(before, previous);
    std::swap(previous, current);
  }
  return previous[width - 1];
}

// Escapes the text and cuts out its middle if it is too long. The end of a message has the remedy.
std::string abridged(std::string_view text, std::size_t size_max) {
  std::string line = printable(text);
  if (line.size() <= size_max) return line;
  const auto boundary = [&](std::size_t at) {
    while ((static_cast<unsigned char>(line[at]) & 0xC0U) == 0x80U) --at;
    return at;
  };
  return line.substr(0, boundary(size_max / 4)) + "..." + line.substr(boundary(line.size() - size_max / 2));
}

}  // namespace

std::string LanguageError::to_string() const {
  std::string text = abridged(file, 300);
  if (place.line > 0) text += fmt::format(":{}:{}", place.line, place.column);
  text += ": ";
  if (!key.empty()) text += abridged(key, 160) + ": ";
  return text + abridged(message, 800);
}

std::string_view nearest_word(std::string_view wrong, std::span<const std::string_view> words) {
  std::string_view best;
  std::size_t best_distance = std::max<std::size_t>(2, wrong.size() / 3) + 1;
  std::size_t steps = 0;
  for (const std::string_view word : words) {
    if (std::max(word.size(), wrong.size()) - std::min(word.size(), wrong.size()) >= best_distance) continue;
    steps += (word.size() + 1) * (wrong.size() + 1);
    if (steps > 2'000'000) break;  // a hint is not worth a wait
    const std::size_t distance = edit_distance(wrong, word);
    if (distance < best_distance) {
      best = word;
      best_distance = distance;
    }
  }
  return best;
}

std::string suggestion(std::string_view wrong, std::span<const std::string_view> words) {
  // A wrong number is not a misspelling of another number.
  const bool is_number = !wrong.empty() && wrong.find_first_not_of("-0123456789") == std::string_view::npos;
  if (const std::string_view near = nearest_word(wrong, words); !near.empty() && !is_number) {
    return fmt::format("; did you mean \"{}\"?", near);
  }
  if (constexpr std::size_t listed_max = 100; words.size() > listed_max) {
    return fmt::format("; valid: {} and {} more", fmt::join(words.first(listed_max), ", "), words.size() - listed_max);
  }
  return words.empty() ? std::string{} : fmt::format("; valid: {}", fmt::join(words, ", "));
}

}  // namespace squall::scenarios

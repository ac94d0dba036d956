#include <fmt/format.h>

#include <array>
#include <charconv>
#include <optional>
#include <system_error>

#include "sim/scenario/language/scenario.h"
#include "sim/scenario/language/typed_text.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {
namespace {

struct Suffix {
  std::string_view text;
  std::int64_t scale;
};

constexpr std::array<Suffix, 7> durations{{{"ns", 1},
                                           {"us", 1'000},
                                           {"ms", 1'000'000},
                                           {"s", 1'000'000'000},
                                           {"m", 60'000'000'000},
                                           {"min", 60'000'000'000},
                                           {"h", 3'600'000'000'000}}};
constexpr std::array<Suffix, 8> sizes{{{"", 1},
                                       {"B", 1},
                                       {"KB", 1'000},
                                       {"MB", 1'000'000},
                                       {"GB", 1'000'000'000},
                                       {"KiB", 1'024},
                                       {"MiB", 1'048'576},
                                       {"GiB", 1'073'741'824}}};

std::string with_suffix(std::int64_t quantity, std::int64_t scale, std::string_view suffix) {
  const std::int64_t whole = quantity / scale;
  const std::int64_t rest = quantity % scale;
  if (rest == 0) return fmt::format("{}{}", whole, suffix);
  const std::int64_t thousandths = rest * 1'000 / scale;
  std::string text = fmt::format("{}.{:03}", whole, thousandths < 0 ? -thousandths : thousandths);
  while (text.back() == '0') text.pop_back();
  if (text.back() == '.') text.pop_back();
  return text + std::string{suffix};
}

// All digits after the point; nothing if there is no end to them.
std::optional<std::string> with_all_digits(std::int64_t quantity, const Suffix& suffix) {
  const std::int64_t whole = quantity / suffix.scale;
  std::int64_t rest = quantity % suffix.scale;
  std::string text = fmt::format("{}{}", quantity < 0 ? "-" : "", whole < 0 ? -whole : whole);
  if (rest != 0) text += '.';
  if (rest < 0) rest = -rest;
  for (std::int64_t place = suffix.scale; rest != 0; rest %= place) {
    if (place % 10 != 0) return std::nullopt;
    place /= 10;
    text += static_cast<char>('0' + rest / place);
  }
  return text + std::string{suffix.text};
}

// Minutes and hours are left out: seconds read better beside each other.
std::string shortest(std::int64_t quantity, std::span<const Suffix> list) {
  std::string best = fmt::format("{}{}", quantity, list.front().text);
  for (const Suffix& suffix : list) {
    if (suffix.text == "min" || suffix.text == "m" || suffix.text == "h" || suffix.text == "B") continue;
    if (quantity / suffix.scale == 0) continue;
    const std::optional<std::string> text = with_all_digits(quantity, suffix);
    if (text && text->size() <= best.size()) best = *text;
  }
  return best;
}

std::string show_largest(std::int64_t quantity, std::span<const Suffix> list) {
  Suffix best = list.front();
  for (const Suffix& suffix : list) {
    if (suffix.text == "min" || suffix.text == "KB" || suffix.text == "MB" || suffix.text == "GB") continue;
    if (suffix.text == "m" || suffix.text == "h") continue;  // seconds read better in a timeline
    if (quantity >= suffix.scale || quantity <= -suffix.scale) best = suffix;
  }
  return with_suffix(quantity, best.scale, best.text);
}

}  // namespace

std::string_view unit_example(Unit unit) {
  switch (unit) {
    case Unit::duration: return "a time such as \"250ms\" or \"4s\"";
    case Unit::count: return "a whole number such as 3";
    case Unit::bytes: return "a size such as 4096 or \"64KiB\"";
    case Unit::rate: return "a rate such as \"500/s\"";
    case Unit::probability: return "a probability such as 0.25 or \"25%\"";
    case Unit::factor: return "a factor such as 3 or \"2.5x\"";
    case Unit::word: return "a word";
  }
  return "";
}

std::optional<std::uint64_t> whole_number(std::string_view text) {
  std::uint64_t number = 0;
  const char* end = text.data() + text.size();
  const auto [read_to, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc{} || read_to != end) return std::nullopt;
  return number;
}

std::optional<SeedRange> parse_seed_range(std::string_view text) {
  const auto seed = [](std::string_view part) -> std::optional<std::uint64_t> {
    if (const auto number = whole_number(part)) return number;
    if (part.contains(',') || plain_spelling(part).find(' ') < plain_spelling(part).find_last_of("0123456789")) {
      return std::nullopt;  // "1,200" and "1 200" may be meant as two seeds
    }
    const auto quantity = parse_quantity(part, Unit::count);  // "10k"
    return quantity && *quantity >= 0 ? std::optional{static_cast<std::uint64_t>(*quantity)} : std::nullopt;
  };
  const std::size_t dots = text.find("..");
  const auto first = seed(text.substr(0, dots));
  const auto last = dots == std::string_view::npos ? first : seed(text.substr(dots + 2));
  if (!first || !last || *first > *last) return std::nullopt;
  return SeedRange{*first, *last};
}

std::string write_quantity(std::int64_t quantity, Unit unit) {
  switch (unit) {
    case Unit::duration: return quantity == 0 ? "0s" : shortest(quantity, durations);
    case Unit::bytes: return shortest(quantity, sizes);
    case Unit::rate: return *with_all_digits(quantity, {"/s", 1'000});
    case Unit::probability: return *with_all_digits(quantity, {"%", 10'000});
    case Unit::factor: return *with_all_digits(quantity, {"x", 1'000});
    case Unit::count:
    case Unit::word: break;
  }
  return fmt::format("{}", quantity);
}

std::string show_quantity(std::int64_t quantity, Unit unit) {
  switch (unit) {
    case Unit::duration: return quantity == 0 ? "0s" : show_largest(quantity, durations);
    case Unit::bytes: return show_largest(quantity, sizes);
    case Unit::rate: return with_suffix(quantity, 1'000, "/s");
    case Unit::probability: return with_suffix(quantity, 10'000, "%");
    case Unit::factor: return with_suffix(quantity, 1'000, "x");
    case Unit::count:
    case Unit::word: break;
  }
  return fmt::format("{}", quantity);
}

}  // namespace squall::scenarios

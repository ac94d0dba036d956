#include "sim/search/generator/choices.h"

#include <algorithm>
#include <bit>
#include <numeric>

#include "core/base/assert.h"

namespace squall::generator {

Choices Choices::in(std::string_view name) const { return {*recipe_, path_ + std::string{name} + '/'}; }

Choices Choices::in(std::string_view name, std::uint64_t number) const { return in(name).in(std::to_string(number)); }

Random Choices::stream(std::string_view name) const {
  const std::string path = path_ + std::string{name};
  std::uint64_t seed = recipe_->seed;
  for (const Recipe::Resample& resample : recipe_->resamples) {
    if (path.starts_with(resample.prefix)) seed = resample.seed;
  }
  return Random{seed}.fork(path);
}

bool Choices::percent(std::string_view name, std::int64_t chance) const { return between(name, 0, 99) < chance; }

std::int64_t Choices::between(std::string_view name, std::int64_t low, std::int64_t high) const {
  return stream(name).between(low, high);
}

std::int64_t Choices::scaled(std::string_view name, std::int64_t low, std::int64_t high) const {
  SQUALL_ASSERT(0 <= low && low <= high, "a scaled range is ordered and not negative");
  Random random = stream(name);
  if (const std::uint64_t extreme = random.below(10); extreme < 2) return extreme == 0 ? low : high;
  const auto bits = [](std::int64_t number) {
    return static_cast<std::int64_t>(std::bit_width(static_cast<std::uint64_t>(number)));
  };
  // Rejection sampling keeps a partly covered power of two in proportion.
  while (true) {
    const std::int64_t width = random.between(bits(low), bits(high));
    const std::int64_t least = width == 0 ? 0 : std::int64_t{1} << (width - 1);
    const std::int64_t value = least + random.between(0, std::max<std::int64_t>(least - 1, 0));
    if (low <= value && value <= high) return value;
    if (high - low < low / 4) return random.between(low, high);
  }
}

Duration Choices::scaled(std::string_view name, Duration low, Duration high) const {
  constexpr std::chrono::microseconds step{1};
  return scaled(name, low / step, high / step) * step;
}

std::size_t Choices::weighted_index(std::string_view name, std::span<const std::int64_t> weights) const {
  const std::int64_t total = std::accumulate(weights.begin(), weights.end(), std::int64_t{0});
  SQUALL_ASSERT(total > 0, "a weighted choice has a candidate");
  std::int64_t left = between(name, 0, total - 1);
  std::size_t index = 0;
  while ((left -= weights[index]) >= 0) ++index;
  return index;
}

std::vector<std::string> Choices::some_of(const std::vector<std::string>& all, std::int64_t chance) const {
  std::vector<std::string> some = all;
  std::erase_if(some, [&](const std::string& one) { return !percent(one, chance); });
  if (some.empty()) some.push_back(one_of("at least one", all));
  return some;
}

}  // namespace squall::generator

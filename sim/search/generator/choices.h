// The random decisions behind a generated scenario. Each decision has a path, such as "fault/3/target", and a random stream of
// its own. Part of a scenario can therefore be sampled again while the rest stays the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "core/base/time.h"

namespace squall::generator {

// When and where a run reached a state.
struct Moment {
  Duration at{};  // since the start of the workloads
  std::string node{};
  std::string partition{};  // such as orders-0; may be empty
};

// Everything that determines a generated scenario.
struct Recipe {
  // The decisions whose paths start with `prefix` use `seed`. The last matching entry wins.
  struct Resample {
    std::string prefix;
    std::uint64_t seed = 0;
  };
  // The run repeats its parent up to `from`, and then gets more faults and load.
  struct Continuation {
    Moment from;
    std::uint64_t seed = 0;
  };

  std::uint64_t seed = 1;      // of all other decisions
  std::uint64_t run_seed = 1;  // of the simulation
  std::vector<Resample> resamples{};
  std::vector<Continuation> continuations{};
  std::string_view required = "all";   // a value of `squall fuzz --focus`: the feature that the scenario must have
  std::vector<std::string> omitted{};  // features of the generator, by name
};

template <class T>
struct Weighted {
  T value;
  std::int64_t weight = 1;
};

// The decisions below one path. The same name always gives the same result.
class Choices {
 public:
  // `recipe` must outlive this object and those derived from it.
  explicit Choices(const Recipe& recipe) : recipe_{&recipe} {}

  [[nodiscard]] Choices in(std::string_view name) const;
  [[nodiscard]] Choices in(std::string_view name, std::uint64_t number) const;

  [[nodiscard]] bool percent(std::string_view name, std::int64_t chance) const;
  // Uniform, with both bounds included.
  [[nodiscard]] std::int64_t between(std::string_view name, std::int64_t low, std::int64_t high) const;
  // Each order of magnitude is equally likely, and each bound is chosen one time in ten.
  [[nodiscard]] std::int64_t scaled(std::string_view name, std::int64_t low, std::int64_t high) const;
  // Likewise, in steps of 1 us.
  [[nodiscard]] Duration scaled(std::string_view name, Duration low, Duration high) const;
  // A subset that is not empty. Each value is in it with `chance` percent.
  [[nodiscard]] std::vector<std::string> some_of(const std::vector<std::string>& all, std::int64_t chance) const;
  // At least one weight must be positive.
  [[nodiscard]] std::size_t weighted_index(std::string_view name, std::span<const std::int64_t> weights) const;

  template <class T>
  [[nodiscard]] T one_of(std::string_view name, std::initializer_list<T> values) const {
    return values.begin()[between(name, 0, std::ssize(values) - 1)];
  }
  template <class T>
  [[nodiscard]] const T& one_of(std::string_view name, const std::vector<T>& values) const {
    return values[static_cast<std::size_t>(between(name, 0, std::ssize(values) - 1))];
  }
  template <class T>
  [[nodiscard]] T weighted(std::string_view name, const std::vector<Weighted<T>>& values) const {
    std::vector<std::int64_t> weights;
    for (const Weighted<T>& one : values) weights.push_back(one.weight);
    return values[weighted_index(name, weights)].value;
  }

 private:
  Choices(const Recipe& recipe, std::string path) : recipe_{&recipe}, path_{std::move(path)} {}
  [[nodiscard]] Random stream(std::string_view name) const;

  const Recipe* recipe_;
  std::string path_;  // empty, or ends with '/'
};

}  // namespace squall::generator

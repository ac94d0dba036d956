// Numbers of a run over virtual time, in few points however long it is: when there are too many, each two become one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

enum class Joined : std::uint8_t { summed, highest };  // of what was told for one point

struct Series {
  std::string name;
  std::string of;  // whose, where there are several of one name
  Joined joined = Joined::highest;
  std::vector<std::int64_t> points;  // may end before the others: zeros are left out there
};

class SeriesSet {
 public:
  static constexpr std::size_t points_max = 60;

  SeriesSet() = default;
  // Time is counted from `begun` on.
  explicit SeriesSet(Instant begun) : begun_{begun} {}
  // `now` does not go back.
  void tell(std::string_view name, std::string_view of, Joined joined, std::int64_t value, Instant now);
  // Multiplies the points of every series with this name.
  void multiply(std::string_view name, std::int64_t factor) {
    for (Series& one : series_) {
      for (std::int64_t& point : one.points) point *= one.name == name ? factor : 1;
    }
  }

  [[nodiscard]] Instant begun() const { return begun_; }
  [[nodiscard]] Duration step() const { return step_; }  // between two points
  // In the order in which they were told of first; those that were never more than 0 are not there.
  [[nodiscard]] const std::vector<Series>& all() const { return series_; }

 private:
  [[nodiscard]] std::size_t point_at(Instant now) const;
  void halve();

  Instant begun_{};
  Duration step_ = std::chrono::seconds{1};
  std::vector<Series> series_;
};

}  // namespace squall::scenarios

// Chooses the polling interval and the timeout of an endpoint from the time that its scrapes take.
#pragma once

#include <deque>
#include <optional>

#include "core/base/time.h"

namespace squall::doctor {

class ScrapePace {
 public:
  // The user's choices. An interval is then extended only if the scrapes do not fit in it, and a timeout never.
  ScrapePace(std::optional<Duration> interval, std::optional<Duration> timeout);

  // Call it for each successful scrape. One slow scrape among fast ones is a pause of the node, and changes nothing.
  void add(Duration scrape_time);

  // A multiple of the configured or default interval.
  [[nodiscard]] Duration interval() const { return interval_; }
  [[nodiscard]] bool is_slow() const { return interval_ > base_; }
  [[nodiscard]] Duration scrape_time() const { return scrape_time_; }  // the reason for the interval
  [[nodiscard]] Duration timeout() const;

 private:
  [[nodiscard]] Duration interval_for(Duration scrape_time) const;

  Duration base_;
  bool is_interval_chosen_;
  std::optional<Duration> timeout_;
  Duration interval_;
  Duration scrape_time_{};
  std::deque<Duration> recent_;
};

}  // namespace squall::doctor

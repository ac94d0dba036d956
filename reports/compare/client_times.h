// Client-side failover times on several targets, side by side.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/json.h"

namespace squall::reports {

inline constexpr std::string_view simulator_label = "simulator";

// One point of the grid on one target.
struct ClientTimes {
  std::string target;
  std::string plane;
  std::string fault;
  std::int64_t brokers = 0;
  std::int64_t partitions = 0;
  std::int64_t topics = 0;
  // One value per run, and at least one. `first_write_s` is 0 if no leader changed.
  std::vector<double> first_write_s;
  std::vector<double> outage_s;
  bool is_computation_free = false;  // server programs in virtual time

  [[nodiscard]] bool is_same_point(const ClientTimes& other) const {
    return plane == other.plane && fault == other.fault && brokers == other.brokers && partitions == other.partitions &&
           topics == other.topics;
  }
};

struct ClientMeasure {
  std::string_view key;  // in JSON
  std::string_view name;
  std::vector<double> ClientTimes::* seconds;
};
inline constexpr std::array client_measures{ClientMeasure{"first_write", "first write", &ClientTimes::first_write_s},
                                            ClientMeasure{"outage", "outage", &ClientTimes::outage_s}};

[[nodiscard]] double median_seconds(const ClientTimes& times, const ClientMeasure& measure);
// "1.25 s" or "31.0 ms"; "-" for zero.
[[nodiscard]] std::string show_failover_time(double seconds);
// "+12%": how far `simulated` is from `real`; "-" if either is zero.
[[nodiscard]] std::string show_simulator_error(double simulated, double real);

// Rows of the same point are grouped, and each real one is compared with the simulator's. The text is empty without rows.
[[nodiscard]] std::string client_times_text(std::span<const ClientTimes> rows);
[[nodiscard]] std::string client_times_html(std::span<const ClientTimes> rows);
[[nodiscard]] Json client_times_json(std::span<const ClientTimes> rows);

}  // namespace squall::reports

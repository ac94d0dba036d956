#include "tools/squall/calibrate/measurements.h"

#include <fmt/format.h>

#include "tools/squall/host/library.h"

namespace squall::tools {
namespace {

constexpr std::string_view measurements_format = "squall-measurements-1";
constexpr std::size_t measurements_bytes_max = 4 << 20;
constexpr double measured_seconds_max = 3'600;

// Keeps the first key that is missing or invalid.
class MeasurementReader {
 public:
  std::string text(JsonView value, std::string_view key) {
    require(value.string().has_value(), key);
    return std::string{value.string().value_or("")};
  }

  std::int64_t count(JsonView value, std::string_view key, std::int64_t least, std::int64_t most) {
    const std::int64_t number = value.integer().value_or(-1);
    require(number >= least && number <= most, key);
    return number;
  }

  reports::ClientTimes row(JsonView json) {
    reports::ClientTimes times;
    times.plane = text(json["plane"], "client_times.plane");
    times.fault = text(json["fault"], "client_times.fault");
    times.brokers = count(json["brokers"], "client_times.brokers", 2, 64);
    times.partitions = count(json["partitions"], "client_times.partitions", 1, 10'000'000);
    times.topics = count(json["topics"], "client_times.topics", 1, 10'000'000);
    for (const reports::ClientMeasure& measure : reports::client_measures) {
      const std::string key = fmt::format("client_times.{}.runs_s", measure.key);
      for (const JsonView run : json[measure.key]["runs_s"].elements()) {
        const double seconds = run.real().value_or(-1);
        require(seconds >= 0 && seconds <= measured_seconds_max, key);
        (times.*measure.seconds).push_back(seconds);
      }
      require(!(times.*measure.seconds).empty(), key);
    }
    return times;
  }

  void require(bool holds, std::string_view key) {
    if (!holds && bad_key_.empty()) bad_key_ = key;
  }
  [[nodiscard]] const std::string& bad_key() const { return bad_key_; }

 private:
  std::string bad_key_;
};

}  // namespace

std::string measurements_json(const Measurements& measurements) {
  return Json::object({{"format", measurements_format},
                       {"target", measurements.target},
                       {"cores", measurements.cores},
                       {"warm_up", measurements.warm_up},
                       {"timeouts", Json::array(measurements.timeouts)},
                       {"held_out", Json::array(measurements.held_out)},
                       {"client_times", reports::client_times_json(measurements.times)}})
             .dump({.indent = 1}) +
         "\n";
}

std::expected<Measurements, std::string> read_measurements(const std::string& path) {
  const auto text = read_input_file(path, measurements_bytes_max);
  if (!text) return std::unexpected(fmt::format("{} cannot be read: {}", path, text.error()));
  const auto json = Json::parse(*text);
  if (!json || (*json)["format"].string() != measurements_format) {
    return std::unexpected(path + " is not a file from `squall calibrate --save`");
  }
  MeasurementReader reader;
  Measurements all;
  all.target = reader.text((*json)["target"], "target");
  all.cores = reader.count((*json)["cores"], "cores", 0, 4096);
  all.warm_up = reader.text((*json)["warm_up"], "warm_up");
  for (const JsonView one : (*json)["timeouts"].elements()) all.timeouts.push_back(reader.text(one, "timeouts"));
  for (const JsonView one : (*json)["held_out"].elements()) all.held_out.push_back(reader.count(one, "held_out", 1, INT64_MAX));
  for (const JsonView one : (*json)["client_times"].elements()) {
    all.times.push_back(reader.row(one));
    all.times.back().target = all.target;
  }
  reader.require(!all.times.empty(), "client_times");
  if (reader.bad_key().empty()) return all;
  return std::unexpected(fmt::format("{}: {} is missing or invalid; correct it, or measure again", path, reader.bad_key()));
}

}  // namespace squall::tools

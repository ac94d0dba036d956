// The command line of kafka_load.
#pragma once

#include <cstdint>
#include <string>

namespace squall::kafka_load {

struct Options {
  std::string mode;
  std::string topic = "load";
  std::string payload = "random";
  std::string codec = "none";
  std::string producer = "plain";
  std::string ca_file;
  std::string directory;
  std::int64_t port = 9092;
  std::int64_t connections = 4;
  std::int64_t in_flight = 5;
  std::int64_t record_bytes = 1024;
  std::int64_t batch_records = 250;
  std::int64_t acks = -1;
  std::int64_t rate = 0;
  std::int64_t milliseconds = 1000;
  std::int64_t megabytes = 1'000'000;
  bool once = false;
  bool driven = false;
};

// Exits with 2 on a usage error.
[[nodiscard]] Options parse_options(int argc, char** argv);

}  // namespace squall::kafka_load

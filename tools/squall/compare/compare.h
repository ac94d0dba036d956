// `squall compare`: how long failovers take under each control plane, by phase, over a grid of clusters and faults.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace squall::tools {

struct CompareArguments {
  std::vector<std::string> planes;  // none: all
  std::vector<std::string> faults;  // none: all
  std::vector<std::string> partitions{"100", "1k"};
  std::vector<std::string> topics;  // none: one for each 5,000 partitions
  std::vector<std::int64_t> brokers{3};
  std::string seeds = "1..3";
  std::uint64_t jobs = 0;                     // processes at a time; 0: one a core
  std::string profile = "nvme-10g";           // of hardware: a name, or a file that `squall calibrate` has written
  std::string csv;                            // a file
  std::string page;                           // a file
  std::string write;                          // a folder for the scenarios, which are not run then
  std::vector<std::string> timeouts;          // KEY=TIME
  std::optional<std::string> equal_timeouts;  // a time; empty: the default
  std::vector<std::string> targets;
  std::optional<std::int64_t> shared_cores;  // none: the profile's
  std::string warm_up;                       // a time; empty: by the number of partitions
  bool json = false;
};

// 0 all was measured; 1 a check failed, or a cluster did not recover; 2 bad usage, or a file that cannot be written.
[[nodiscard]] int compare_command(const CompareArguments& arguments);

}  // namespace squall::tools

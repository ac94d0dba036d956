// Scaling: one simulated byte of data stands for `factor` real bytes.
//
// The hardware keeps its real size. Data takes `factor` times its size on networks, disks and in page caches, and every other
// byte takes its own size. Heartbeats, metadata and request headers therefore cost what they cost in an exact run. The owner of
// the simulation decides what data is.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace squall::sim {

struct DataScale {
  std::uint32_t factor = 1;
  std::function<bool(std::string_view path)> is_data_file;  // called when a file is created
  // False: transfers and reads take the time of their simulated size. Data still takes its real space.
  bool is_timed = true;
};

}  // namespace squall::sim

// `squall sweep --explore`: a run that comes to a place which few runs reach (core/base/reached.h) is continued from there in
// several ways.
//
// A run is one thread, so its process can be forked between two of its steps. Each copy draws what is still to come from a seed
// of its own, goes on to the end of the run, and may branch off again. Copies run one after another, before the run that they
// branched off from goes on; their reports stand before its own on standard output. Their ids replay them without any fork.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "core/base/reached.h"

namespace squall::tools {

class Explorer {
 public:
  // What runs have reached is known to all processes that are forked from here on.
  Explorer();
  ~Explorer();
  Explorer(const Explorer&) = delete;
  Explorer& operator=(const Explorer&) = delete;

  // In the process of a run that has just reached `points` for the first time: returns once in it, with nothing, and once in
  // the process of each branch, with its seed. `ended` is told, in the former, of each branch's wait status.
  std::optional<std::uint64_t> at(const std::vector<const ReachedPoint*>& points,
                                  const std::function<void(std::uint64_t seed, int status)>& ended);
  // In the process of a run that begins.
  void begin_run();
  // Such a process must exit when its run ends.
  [[nodiscard]] bool is_branch() const { return depth_ > 0; }

 private:
  struct Shared;
  // Counts them as reached. 0 if none of them is rare.
  [[nodiscard]] std::uint64_t ways_from(const std::vector<const ReachedPoint*>& points);

  Shared* shared_;
  std::uint64_t depth_ = 0;  // how often the run of this process has branched off
  std::uint64_t left_ = 0;   // branches that it may still have
};

}  // namespace squall::tools

// What a failover took, phase by phase: made from the events of a run, whoever ran it.
//
// The phases follow each other, and one that the control plane had no need for takes no time. A moment counts from the last one
// before it, so that the phases together are the time from the fault until everything worked again.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/partition_map.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "sim/world/trace.h"
#include "tools/squall/compare/grid.h"

namespace squall::scenarios {

enum class FailoverPhase : std::uint8_t {
  detect,       // nobody knows yet: that the controller is gone, and then that a broker is
  elect,        // who is the next controller
  load,         // it learns all that the one before it knew
  decide,       // who leads what the broker led, until that can no longer be lost
  propagate,    // until every one of those partitions is led again
  acknowledge,  // until a client's write to one of them is acknowledged
};
inline constexpr std::array<std::string_view, 6> failover_phase_names{"detect", "elect",     "load",
                                                                      "decide", "propagate", "first write"};

struct Failover {
  std::array<Duration, failover_phase_names.size()> phases{};
  bool controller_replaced = false;

  [[nodiscard]] Duration of(FailoverPhase phase) const { return phases[static_cast<std::size_t>(phase)]; }
};

// Is told every event of a run from its beginning on, and of one fault.
class FailoverWatch {
 public:
  explicit FailoverWatch(ControlPlane plane) : plane_{plane} {}

  void event(const sim::ProductEvent& event);
  // A fault has struck these nodes; the time is taken from `at` on. `goes_on`: when they are as before, if they do not begin
  // anew.
  void struck(const std::vector<std::string>& nodes, Instant at, std::optional<Instant> goes_on);

  // Everything works again, or the fault has passed by and had no consequences.
  [[nodiscard]] bool is_over(Instant now) const;
  [[nodiscard]] Failover measured() const;

 private:
  struct Written {
    Offset end;
    Instant at;
  };

  void role_changed(const sim::ProductEvent& event);
  void ensemble_changed(const sim::ProductEvent& event);
  void controller_elected(const sim::ProductEvent& event);
  void metadata_written(const sim::ProductEvent& event);
  void metadata_replayed(const sim::ProductEvent& event);
  void partition_led(const sim::ProductEvent& event);
  void acknowledged(const sim::ProductEvent& event);

  ControlPlane plane_;
  // Who does what.
  std::string controller_;
  std::string quorum_leader_;  // or the ensemble's
  PartitionMap<std::string, std::string> leaders_;
  // The metadata log: when what ends at an offset was first written, and first known to be committed.
  std::vector<Written> written_;
  std::vector<Written> committed_;
  std::map<std::string, Offset, std::less<>> replayed_;  // by node: how far

  std::optional<Instant> begun_;
  std::optional<Instant> goes_on_;
  bool struck_controller_ = false;
  bool struck_quorum_leader_ = false;
  std::set<std::string, std::less<>> leaderless_;  // partitions that the struck nodes led, and nobody has taken over
  std::set<std::string, std::less<>> taken_over_;

  std::optional<Instant> noticed_;
  std::optional<Instant> elected_;
  std::optional<Instant> loaded_;
  std::optional<Instant> chosen_;   // the first new leader was
  std::optional<Instant> decided_;  // the last one is known to be committed
  std::optional<Instant> led_;
  std::optional<Instant> acknowledged_;
};

}  // namespace squall::scenarios

// Marks places that few runs come to, so that a sweep can tell which of them none has reached, and explore from where one has.
//
//   reached<"quorum: votes for a candidate whose log is as long">();
//
// It costs an addition. A program knows all marks that are linked into it, also those that it never reaches. They are counted
// for the whole process, from one thread. The product only writes them; a fault may be triggered by one.
//
// A new probe changes the generated runs, because their faults wait for the nth probe of any name. A probe whose name starts
// with "regression: " changes nothing: only `expect.reached` reads it, and triggers, searches and reports do not see it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace squall {

class ReachedPoint {
 public:
  // Made before `main`, once for each name.
  explicit ReachedPoint(const char* name);
  ReachedPoint(const ReachedPoint&) = delete;
  ReachedPoint& operator=(const ReachedPoint&) = delete;

  void reach() {
    if (times_++ == 0) tell_first();
  }
  [[nodiscard]] const char* name() const { return name_; }
  [[nodiscard]] std::uint64_t times() const { return times_; }

 private:
  friend void forget_reached();
  friend class ProbePause;
  void tell_first();

  const char* name_;
  std::uint64_t times_ = 0;
};

// All but the regression probes, by name.
[[nodiscard]] const std::vector<ReachedPoint*>& reached_points();
// Includes the regression probes. The order is unspecified.
[[nodiscard]] const std::vector<ReachedPoint*>& all_probes();
// Nothing has been reached.
void forget_reached();

// Is told when a point is reached for the first time since `forget_reached`, on the stack that reaches it.
struct ReachedObserver {
  void (*tell)(void* context, const ReachedPoint& point) = nullptr;
  void* context = nullptr;
};
void observe_reached(ReachedObserver observer);

// Hits during its lifetime are neither counted nor reported. Regression probes still count.
class ProbePause {
 public:
  ProbePause();
  ~ProbePause();
  ProbePause(const ProbePause&) = delete;
  ProbePause& operator=(const ProbePause&) = delete;

 private:
  ReachedObserver observer_;
  std::vector<std::uint64_t> counts_;
};

template <std::size_t size>
struct PointName {
  constexpr PointName(const char (&name)[size]) {  // implicit: a literal is a name
    for (std::size_t at = 0; at < size; ++at) text[at] = name[at];
  }
  char text[size] = {};
};

template <PointName name>
struct NamedPoint {
  static inline ReachedPoint point{name.text};
};

template <PointName name>
void reached() {
  NamedPoint<name>::point.reach();
}

}  // namespace squall

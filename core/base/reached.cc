#include "core/base/reached.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace squall {
namespace {

struct ReachedPoints {
  std::vector<ReachedPoint*> all;
  std::vector<ReachedPoint*> reported;  // without the regression probes
  bool sorted = false;
  ReachedObserver observer;
};

// Not a plain variable: points are made before `main`, in any order.
ReachedPoints& points() {
  static ReachedPoints points;
  return points;
}

bool is_regression_probe(std::string_view name) { return name.starts_with("regression: "); }

}  // namespace

ReachedPoint::ReachedPoint(const char* name) : name_{name} {
  points().all.push_back(this);
  if (!is_regression_probe(name)) points().reported.push_back(this);
}

void ReachedPoint::tell_first() {
  const ReachedObserver& observer = points().observer;
  if (observer.tell != nullptr && !is_regression_probe(name_)) observer.tell(observer.context, *this);
}

const std::vector<ReachedPoint*>& reached_points() {
  ReachedPoints& known = points();
  if (!known.sorted) {
    std::ranges::sort(known.reported, {}, [](const ReachedPoint* one) { return std::string_view{one->name()}; });
    known.sorted = true;
  }
  return known.reported;
}

const std::vector<ReachedPoint*>& all_probes() { return points().all; }

void forget_reached() {
  for (ReachedPoint* point : points().all) point->times_ = 0;
}

void observe_reached(ReachedObserver observer) { points().observer = observer; }

ProbePause::ProbePause() : observer_{std::exchange(points().observer, {})} {
  for (const ReachedPoint* point : reached_points()) counts_.push_back(point->times_);
}

ProbePause::~ProbePause() {
  auto count = counts_.begin();
  for (ReachedPoint* point : reached_points()) point->times_ = *count++;
  observe_reached(observer_);
}

}  // namespace squall

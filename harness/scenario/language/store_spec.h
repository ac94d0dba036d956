// `[store]`: the object store of a cluster with tiered storage.
#pragma once

#include <cstdint>

#include "harness/scenario/language/error.h"
#include "harness/scenario/language/value.h"

namespace squall::scenarios {

struct StoreSpec {
  Value latency = *Value::parse("uniform(10ms, 40ms)", Unit::duration);  // sampled for each request
  Value bandwidth = Value::fixed(100'000'000, Unit::bytes);              // per second and request
  Value page_size = Value::fixed(1000, Unit::count);
  Place place;
};

}  // namespace squall::scenarios

// One step in the life of a record that a produce workload sends.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "core/base/time.h"
#include "core/base/types.h"

namespace squall::scenarios {

struct WriteEvent {
  enum class Kind : std::uint8_t { sent, acknowledged, failed };
  Kind kind = Kind::sent;
  std::string_view partition;  // "orders/0"
  Duration at{};               // since the workloads started
  NodeId broker = no_node;     // that acknowledged the record
};

using WriteObserver = std::function<void(const WriteEvent&)>;

}  // namespace squall::scenarios

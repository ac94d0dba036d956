// `[kubernetes]` and the liveness probes. docs/reference/kubernetes.md is their reference.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "sim/scenario/language/error.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {

// Without `command` and `http`, the probe opens a TCP connection.
struct ProbeSpec {
  ProbeSpec();
  std::vector<std::string> command;
  std::string http;       // the path of a GET request
  std::int64_t port = 0;  // 0: the application's
  Duration initial_delay{};
  Duration period{};
  Duration timeout{};
  std::int64_t failures = 0;
  Duration startup{};  // failures do not count for this long, until the first success

  // How long a process lives if it never passes the probe.
  [[nodiscard]] Duration time_to_kill() const {
    return std::max(initial_delay, startup) + (failures * std::max(period, timeout));
  }
};

struct KubernetesSpec {
  KubernetesSpec();
  Duration grace_period{};
  Value dns_delay;
  std::string dns;          // "stale" or "missing"
  std::string old_address;  // "silent" or "reused"
  std::string volumes;      // "persistent" or "ephemeral"
  std::optional<ProbeSpec> liveness;
  Place place;
};

}  // namespace squall::scenarios

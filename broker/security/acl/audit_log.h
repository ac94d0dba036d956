// Writes denials to the node's log as `authorization-denied` events, at a bounded rate.
//
// Within one window a repeated denial is logged once, and each principal has a share of the lines, so that one noisy client
// neither fills the disk nor hides the others. The next line says how many were left out.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "broker/security/acl/acl_index.h"
#include "core/base/time.h"
#include "core/runtime/metrics.h"
#include "core/runtime/world.h"

namespace squall::broker {

class AuditLog {
 public:
  static constexpr Duration window = std::chrono::seconds{10};
  static constexpr std::size_t lines_per_window = 200;
  static constexpr std::size_t lines_per_principal = 50;
  static constexpr std::size_t text_bytes_max = 300;  // of a name that a client chose

  explicit AuditLog(runtime::World& world);

  // Never waits. `rule` is the deny rule that matched; without one, `reason` is logged in its place.
  void denied(const AclQuery& query, std::int16_t api_key, const AclRecord* rule, std::string_view reason);

 private:
  // Counts the line if it is to be written.
  [[nodiscard]] bool admit(const std::string& principal, std::string denial);

  runtime::World& world_;
  runtime::Counter& suppressed_total_;
  Instant window_end_{};
  std::size_t lines_ = 0;
  std::map<std::string, std::set<std::string>, std::less<>> logged_;  // in this window, by principal
  std::int64_t suppressed_ = 0;                                       // since the last line
};

}  // namespace squall::broker

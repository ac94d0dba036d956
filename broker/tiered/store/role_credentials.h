// Keeps the temporary credentials of an IAM role fresh. From the first `get`, one fiber requests them, and again by half of
// their remaining lifetime. Any number of fibers may call it.
//
// Only S3 decides that credentials have expired: the local clock may be wrong, and AWS extends those of an instance during an
// outage of its metadata service. So the last ones stay in use until a refresh succeeds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/tiered/store/object_store.h"
#include "broker/tiered/store/store_settings.h"
#include "core/base/random.h"
#include "core/runtime/task.h"
#include "core/runtime/wait_queue.h"

namespace squall::broker {

class RoleCredentials {
 public:
  // `settings` must have a role, and outlive this object.
  RoleCredentials(runtime::World& world, const StoreSettings& settings);
  RoleCredentials(const RoleCredentials&) = delete;
  RoleCredentials& operator=(const RoleCredentials&) = delete;

  // Waits only while there have never been credentials.
  [[nodiscard]] StoreResult<AwsCredentials> get();
  // May wait for a refresh, unless `denied` is already replaced. Denials start at most one refresh in ten seconds.
  void renew(const AwsCredentials& denied);
  // Empty if the last refresh succeeded.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  void keep_fresh();
  Duration refresh();  // returns the time until the next one
  void await_due_refresh();

  runtime::World& world_;
  const StoreSettings& settings_;
  Random random_;
  std::optional<AwsCredentials> current_;
  std::string failure_;
  std::uint64_t refreshes_ = 0;  // that have ended
  Duration backoff_{};
  Instant refresh_at_{};  // Invariant: not in the future while a refresh is in flight.
  Instant renews_from_{};
  runtime::WaitQueue changed_;
  runtime::Task<void> refresher_;
};

}  // namespace squall::broker

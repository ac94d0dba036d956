// The signing keys of one OAUTHBEARER listener, kept up to date.
//
// A fiber reloads the keys at the refresh interval, which for a file is at most a second. After a failure the old keys stay in
// use. A login with a known key never waits. An unknown key causes a reload at most once in five seconds, and waits briefly.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "broker/config/sasl_settings.h"
#include "broker/security/sasl/key_set.h"
#include "core/protocol/sasl/oauthbearer.h"
#include "core/runtime/task.h"
#include "core/runtime/wait_queue.h"
#include "core/runtime/world.h"

namespace squall::broker {

class NodeStatus;

class KeySource {
 public:
  // `rules` outlives this.
  KeySource(runtime::World& world, std::string listener, const SignedTokenRules& rules);

  // May wait. Retries an endpoint for `retry_backoff_max`, or until the node is to stop. Then starts the fiber.
  [[nodiscard]] std::expected<void, std::string> load(const NodeStatus& status);
  // May wait, for the fiber to end.
  void stop() { refresher_ = {}; }
  // May wait. Only after `load` has succeeded.
  [[nodiscard]] protocol::sasl::TokenVerdict validate(std::string_view token);

  [[nodiscard]] std::size_t key_count() const { return keys_ ? keys_->size() : 0; }
  [[nodiscard]] std::uint64_t loads() const { return loads_; }
  [[nodiscard]] std::uint64_t failed_loads() const { return failed_loads_; }

 private:
  [[nodiscard]] std::expected<void, std::string> fetch();
  void keep_fresh();
  [[nodiscard]] protocol::sasl::TokenVerdict check(std::string_view token);

  runtime::World& world_;
  std::string listener_;
  const SignedTokenRules& rules_;
  runtime::WaitQueue changed_;
  std::shared_ptr<const KeySet> keys_;
  Instant refresh_at_ = Instant::min();
  Instant next_unknown_key_fetch_ = Instant::min();
  Instant unknown_key_deadline_ = Instant::min();
  std::uint64_t started_loads_ = 0;
  std::uint64_t wanted_loads_ = 0;  // logins with an unknown key wait until this many have ended
  Duration backoff_{};
  std::uint64_t loads_ = 0;
  std::uint64_t failed_loads_ = 0;
  runtime::Task<void> refresher_;
};

}  // namespace squall::broker

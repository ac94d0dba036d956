// The signing keys of one OAUTHBEARER listener, kept up to date.
//
// A login reloads the keys first if they are older than the refresh interval, which for a file is at most a second. It also
// reloads them if it does not know its token's key, at most once in five seconds. After a failure the old keys stay in use.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "broker/config/sasl_settings.h"
#include "broker/security/sasl/key_set.h"
#include "protocol/sasl/oauthbearer.h"
#include "runtime/mutex.h"
#include "runtime/world.h"

namespace squall::broker {

class NodeStatus;

class KeySource {
 public:
  // `rules` outlives this.
  KeySource(runtime::World& world, std::string listener, const SignedTokenRules& rules);

  // May wait. Retries an endpoint for `retry_backoff_max`, or until the node is to stop.
  [[nodiscard]] std::expected<void, std::string> load(const NodeStatus& status);
  // May wait. Only after `load` has succeeded.
  [[nodiscard]] protocol::sasl::TokenVerdict validate(std::string_view token);

  [[nodiscard]] std::size_t key_count() const { return keys_ ? keys_->size() : 0; }
  [[nodiscard]] std::uint64_t loads() const { return loads_; }
  [[nodiscard]] std::uint64_t failed_loads() const { return failed_loads_; }

 private:
  [[nodiscard]] std::expected<void, std::string> fetch();
  void refresh();
  [[nodiscard]] protocol::sasl::TokenVerdict check(std::string_view token);

  runtime::World& world_;
  std::string listener_;
  const SignedTokenRules& rules_;
  runtime::Mutex fetching_;
  std::shared_ptr<const KeySet> keys_;
  Instant refresh_at_ = Instant::min();
  Instant next_unknown_key_fetch_ = Instant::min();
  Duration backoff_{};
  std::uint64_t loads_ = 0;
  std::uint64_t failed_loads_ = 0;
};

}  // namespace squall::broker

#include "broker/security/sasl/key_source.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "base/assert.h"
#include "broker/node/node_status.h"
#include "broker/security/sasl/token_validation.h"
#include "runtime/deadline.h"
#include "runtime/events.h"
#include "runtime/job.h"

namespace squall::broker {

KeySource::KeySource(runtime::World& world, std::string listener, const SignedTokenRules& rules)
    : world_{world}, listener_{std::move(listener)}, rules_{rules}, fetching_{world} {}

std::expected<void, std::string> KeySource::fetch() {
  const auto text = client::read_url(world_, rules_.keys);
  auto keys = text ? KeySet::parse(*text) : std::unexpected(text.error());
  if (!keys) {
    constexpr Duration backoff_min = std::chrono::milliseconds{10};
    ++failed_loads_;
    backoff_ = std::max(std::min(std::max(backoff_ * 2, rules_.retry_backoff), rules_.retry_backoff_max), backoff_min);
    refresh_at_ = runtime::deadline_in(world_, backoff_);
    return std::unexpected(std::move(keys.error()));
  }
  ++loads_;
  backoff_ = {};
  keys_ = std::make_shared<const KeySet>(*std::move(keys));
  const Duration age_max = rules_.keys.is_file() ? std::chrono::seconds{1} : rules_.refresh_interval;
  refresh_at_ = runtime::deadline_in(world_, std::min(age_max, rules_.refresh_interval));
  return {};
}

std::expected<void, std::string> KeySource::load(const NodeStatus& status) {
  const Instant give_up_at = runtime::deadline_in(world_, rules_.retry_backoff_max);
  while (true) {
    auto fetched = fetch();
    if (fetched || rules_.keys.is_file() || refresh_at_ > give_up_at || status.is_stop_requested()) return fetched;
    world_.sleep_until(refresh_at_);
  }
}

void KeySource::refresh() {
  if (const auto fetched = fetch(); !fetched) {
    world_.emit(runtime::EventName::jwks_refresh_failed, {{"listener", listener_}, {"reason", fetched.error()}});
  }
}

protocol::sasl::TokenVerdict KeySource::check(std::string_view token) {
  constexpr Duration estimate = std::chrono::microseconds{200};
  return runtime::compute(world_, estimate, [&, keys = keys_, now = world_.wall_now()](runtime::JobCosts&) {
    return validate_signed_token(token, rules_, *keys, now);
  });
}

protocol::sasl::TokenVerdict KeySource::validate(std::string_view token) {
  constexpr Duration unknown_key_interval = std::chrono::seconds{5};
  SQUALL_ASSERT(keys_ != nullptr, "the keys are loaded before a listener opens");
  // While one login waits for the provider, the others use the old keys.
  if (runtime::has_passed(world_, refresh_at_) && fetching_.try_lock()) {
    const std::lock_guard lock{fetching_, std::adopt_lock};
    refresh();
  }
  const std::uint64_t loads_before = loads_;
  auto verdict = check(token);
  if (verdict || !verdict.error().unknown_key) return verdict;
  {
    const std::lock_guard lock{fetching_};
    if (loads_ == loads_before && runtime::has_passed(world_, next_unknown_key_fetch_)) {
      refresh();
      next_unknown_key_fetch_ = runtime::deadline_in(world_, unknown_key_interval);
    }
  }
  return loads_ == loads_before ? verdict : check(token);
}

}  // namespace squall::broker

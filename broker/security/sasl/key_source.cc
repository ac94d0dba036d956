#include "broker/security/sasl/key_source.h"

#include <algorithm>
#include <utility>

#include "broker/node/node_status.h"
#include "broker/security/sasl/token_validation.h"
#include "core/base/assert.h"
#include "core/base/json.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/job.h"

namespace squall::broker {

KeySource::KeySource(runtime::World& world, std::string listener, const SignedTokenRules& rules)
    : world_{world}, listener_{std::move(listener)}, rules_{rules}, changed_{world} {}

std::expected<void, std::string> KeySource::fetch() {
  ++started_loads_;
  const auto text = client::read_url(world_, rules_.keys);
  auto keys = text ? KeySet::parse(*text) : std::unexpected(text.error());
  if (!keys) {
    constexpr Duration backoff_min = std::chrono::milliseconds{10};
    ++failed_loads_;
    // A key set without a usable key is no outage: the provider has withdrawn the old ones.
    if (keys_ && text && Json::parse(*text).value_or(Json{})["keys"].is_array()) keys_ = std::make_shared<const KeySet>();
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
    if (fetched) refresher_ = runtime::start_task(world_, "jwks refresh", [this] { keep_fresh(); });
    if (fetched || rules_.keys.is_file() || refresh_at_ > give_up_at || status.is_stop_requested()) return fetched;
    world_.sleep_until(refresh_at_);
  }
}

void KeySource::keep_fresh() {
  constexpr Duration interval_min = std::chrono::milliseconds{100};
  constexpr Duration log_interval = std::chrono::seconds{10};
  Instant log_from = Instant::min();
  while (true) {
    const Instant due = std::max(refresh_at_, runtime::deadline_in(world_, interval_min));
    while (started_loads_ >= wanted_loads_ && !runtime::has_passed(world_, due)) (void)changed_.wait(due);
    const auto fetched = fetch();
    changed_.wake_all();
    if (fetched || !runtime::has_passed(world_, log_from)) continue;
    log_from = runtime::deadline_in(world_, log_interval);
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
  constexpr Duration unknown_key_wait = std::chrono::seconds{2};
  SQUALL_ASSERT(keys_ != nullptr, "the keys are loaded before a listener opens");
  const std::uint64_t loads_before = loads_;
  auto verdict = check(token);
  if (verdict || !verdict.error().unknown_key) return verdict;
  if (runtime::has_passed(world_, next_unknown_key_fetch_)) {
    next_unknown_key_fetch_ = runtime::deadline_in(world_, unknown_key_interval);
    unknown_key_deadline_ = runtime::deadline_in(world_, unknown_key_wait);
    wanted_loads_ = started_loads_ + 1;  // a request in flight may be older than the key
    changed_.wake_all();
  }
  const Instant deadline = unknown_key_deadline_;
  while (loads_ + failed_loads_ < wanted_loads_ && !runtime::has_passed(world_, deadline)) (void)changed_.wait(deadline);
  return loads_ == loads_before ? verdict : check(token);
}

}  // namespace squall::broker

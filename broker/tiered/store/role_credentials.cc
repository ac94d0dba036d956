#include "broker/tiered/store/role_credentials.h"

#include <algorithm>
#include <utility>

#include "broker/tiered/store/role_requests.h"
#include "core/runtime/events.h"

namespace squall::broker {

RoleCredentials::RoleCredentials(runtime::World& world, const StoreSettings& settings)
    : world_{world}, settings_{settings}, random_{world.fork_random("s3-credentials")}, changed_{world} {}

StoreResult<AwsCredentials> RoleCredentials::get() {
  if (!refresher_) refresher_ = runtime::start_task(world_, "s3-credentials", [this] { keep_fresh(); });
  if (!current_) await_due_refresh();
  if (current_) return *current_;
  return std::unexpected(StoreError{.kind = StoreErrorKind::denied, .message = "no credentials: " + failure_});
}

void RoleCredentials::renew(const AwsCredentials& denied) {
  if (current_ != denied) return;
  if (const Instant now = world_.now(); now >= renews_from_) {
    renews_from_ = now + std::chrono::seconds{10};
    refresh_at_ = now;
    changed_.wake_all();
  }
  await_due_refresh();
}

void RoleCredentials::await_due_refresh() {
  if (world_.now() < refresh_at_) return;
  const std::uint64_t before = refreshes_;
  while (refreshes_ == before) {
    if (refresher_.done()) throw runtime::FiberCancelled{};  // the node is exiting
    (void)changed_.wait(world_.now() + std::chrono::seconds{1});
  }
}

void RoleCredentials::keep_fresh() {
  while (true) {
    while (world_.now() < refresh_at_) (void)changed_.wait(refresh_at_);
    const Duration pause = refresh();
    const Duration jittered = random_.between(pause * 4 / 5, pause);
    refresh_at_ = world_.now() + jittered;
    ++refreshes_;
    changed_.wake_all();
  }
}

Duration RoleCredentials::refresh() {
  constexpr Duration backoff_max = std::chrono::seconds{30};
  auto session = request_aws_session(world_, settings_);
  for (std::int64_t attempts = 1; !session && attempts < settings_.s3.role.attempts; ++attempts) {
    world_.sleep_until(world_.now() + std::min(settings_.s3.retry_backoff * attempts, backoff_max));
    session = request_aws_session(world_, settings_);
  }
  runtime::Metrics& metrics = world_.metrics();
  metrics.counter("squall_broker_remote_credential_refreshes_total").add(session ? 1U : 0U);
  metrics.counter("squall_broker_remote_credential_errors_total").add(session ? 0U : 1U);
  if (!session) {
    failure_ = std::move(session.error());
    world_.emit(runtime::EventName::remote_storage_failed,
                {{"operation", "credentials"}, {"partition", ""}, {"reason", failure_}, {"suppressed", std::int64_t{0}}});
    backoff_ = std::clamp<Duration>(backoff_ * 2, std::chrono::seconds{1}, backoff_max);
    return backoff_;
  }
  current_ = std::move(session->credentials);
  failure_.clear();
  backoff_ = {};
  metrics.gauge("squall_broker_remote_credential_expiry_timestamp_seconds").set(to_ms(session->expires_at) / 1000);
  const std::int64_t lifetime_ms = to_ms(session->expires_at) - to_ms(world_.wall_now());
  if (lifetime_ms <= 0) return backoff_max;
  return std::chrono::milliseconds{std::clamp<std::int64_t>(lifetime_ms / 2, 1000, 3'600'000)};
}

}  // namespace squall::broker

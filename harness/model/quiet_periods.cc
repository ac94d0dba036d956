#include "harness/model/quiet_periods.h"

#include <algorithm>

namespace squall::scenarios {
namespace {

// TCP doubles its wait after each lost attempt, starting at a second for a connect. No client waits longer than this for one.
constexpr Duration first_connect_retry = std::chrono::seconds{1};
constexpr Duration connect_timeout_max = std::chrono::seconds{10};

bool only_stops_a_process(FaultKind kind) {
  using enum FaultKind;
  return kind == crash || kind == restart || kind == kill_client || kind == power_cut || kind == wipe;
}

// A smaller page cache is permanent, but `Allowances` accounts for it.
bool is_instantaneous(FaultKind kind) {
  using enum FaultKind;
  return only_stops_a_process(kind) || is_voter_change(kind) || kind == reset || kind == reconnect_storm ||
         kind == drop_cache || kind == page_cache;
}

bool never_drops_packets(FaultKind kind) {
  using enum FaultKind;
  return kind == crash || kind == restart || kind == kill_client || kind == reset || kind == reconnect_storm ||
         kind == slow_cpu || kind == disk_stall || kind == disk_slow || kind == disk_limit || kind == drop_cache ||
         kind == page_cache || kind == clock_drift || kind == clock_jump || kind == latency || is_store_fault(kind);
}

bool limits_speed(FaultKind kind) {
  using enum FaultKind;
  return kind == disk_limit || kind == disk_slow || kind == disk_delay || kind == bandwidth || kind == latency ||
         kind == loss || kind == slow_cpu;
}

bool fails_disk_requests(FaultKind kind) {
  using enum FaultKind;
  return kind == disk_full || kind == disk_capacity || kind == fd_limit ||
         (fault_info(kind).harm != Harm::none && !only_stops_a_process(kind));
}

}  // namespace

std::optional<Instant> QuietPeriods::since() const { return since_ && !(probe_ && probe_()) ? since_ : std::nullopt; }

bool QuietPeriods::covers(Instant from) const { return since_ && *since_ <= from && since().has_value(); }

void QuietPeriods::extend(Instant now, Instant until, bool delays) {
  if (since_) interrupted_at_ = now;
  since_.reset();
  healthy_since_.reset();
  starting_ = false;
  disturbed_until_ = std::max({disturbed_until_, now, until});
  if (delays) delayed_until_ = std::max({delayed_until_, now, until});
}

void QuietPeriods::fault(FaultKind kind, Instant now, Duration lasts) {
  injected_kinds_.insert(kind);
  const bool until_heal = lasts == Duration{} && !is_instantaneous(kind);
  extend(now, until_heal ? end_of_time : now + lasts, !only_stops_a_process(kind));
  if (limits_speed(kind)) limited_until_ = std::max(limited_until_, until_heal ? end_of_time : now + lasts);
  if (!silent_from_ && !never_drops_packets(kind)) silent_from_ = now;
  disk_errors_ = disk_errors_ || fails_disk_requests(kind);
  data_destroyed_ = data_destroyed_ || (fault_info(kind).harm == Harm::stored && kind != FaultKind::wipe);
}

void QuietPeriods::fault_target(FaultKind kind, std::uint32_t node) {
  targets_.emplace(kind, node);
  if (!fails_disk_requests(kind)) return;
  disk_errors_ = true;
  disk_error_nodes_.insert(node);
  if (fault_info(kind).harm != Harm::stored) io_error_nodes_.insert(node);
}

void QuietPeriods::disturb(Instant now, bool delays) { extend(now, now, delays); }

void QuietPeriods::healed(Instant now) {
  disturbed_until_ = std::min(disturbed_until_, now);
  delayed_until_ = std::min(delayed_until_, now);
  limited_until_ = std::min(limited_until_, now);
}

void QuietPeriods::close() {
  closed_ = true;
  since_.reset();
  disturbed_until_ = delayed_until_ = end_of_time;
}

bool QuietPeriods::in_aftermath(Instant now) const {
  return !since_ && !closed_ && allowances_.has_room && now > disturbed_until_;
}

Duration QuietPeriods::retransmission_wait() const {
  return silent_from_ ? std::min(disturbed_until_ - *silent_from_, connect_timeout_max) + first_connect_retry : Duration{};
}

Instant QuietPeriods::undelayed_from() const {
  if (delayed_until_ == Instant{} || delayed_until_ == end_of_time) return delayed_until_;
  return delayed_until_ + allowances_.settle + retransmission_wait();
}

void QuietPeriods::sample(Instant now, bool healthy, bool drained) {
  if (!in_aftermath(now)) return;
  if (!drained) retries_end_ = now + allowances_.settle;
  if (!healthy || !drained) {
    healthy_since_.reset();
  } else if (!healthy_since_) {
    healthy_since_ = now;
  }
  // The start of a cluster leaves no broken connections and no long backoffs behind.
  const Duration settle = starting_ ? allowances_.response : allowances_.settle + retransmission_wait();
  const bool settled = healthy_since_ && now >= *healthy_since_ + settle;
  const bool expired =
      drained && now >= std::max(retries_end_, disturbed_until_ + allowances_.aftermath_max + retransmission_wait());
  if (!settled && !expired) return;
  since_ = now;
  silent_from_.reset();
}

}  // namespace squall::scenarios

#include "core/client/consumer_member.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/uuid.h"

namespace squall::client {

using protocol::ErrorCode;
using Kind = GroupRequest::Kind;

namespace {

constexpr std::int32_t leaving_epoch = -1;
constexpr std::int32_t static_leaving_epoch = -2;  // its partitions wait for it until its session ends

}  // namespace

// ---- the application's side ----

void ConsumerMember::subscribe(Instant now) {
  subscribed_ = true;
  states_all_ = true;
  last_poll_ = now;
}

PartitionChange ConsumerMember::begin_change(PartitionChange::Kind kind, std::vector<TopicPartition> partitions) {
  change_ = PartitionChange{.kind = kind, .partitions = std::move(partitions), .generation = owned_in_};
  return *change_;
}

std::optional<PartitionChange> ConsumerMember::polled(Instant now) {
  SQUALL_ASSERT(!change_, "the application ends one change before it polls again");
  expire(now);
  last_poll_ = now;
  if (std::exchange(lost_, false) && !owned_.empty()) return begin_change(PartitionChange::Kind::lost, owned_);
  if (failure_ || !subscribed_) return std::nullopt;
  may_join_ = true;
  if (!target_) return std::nullopt;
  if (auto surplus = without(owned_, *target_); !surplus.empty()) {
    return begin_change(PartitionChange::Kind::revoked, std::move(surplus));
  }
  std::vector<TopicPartition> added = without(*target_, owned_);
  owned_ = *std::exchange(target_, std::nullopt);
  owned_in_ = as_.generation;
  return begin_change(PartitionChange::Kind::assigned, std::move(added));
}

// Others wait for what was let go: the coordinator hears of it at once. Its answer tells what comes next.
void ConsumerMember::change_done() {
  SQUALL_ASSERT(change_.has_value(), "a change ends once");
  if (change_->kind != PartitionChange::Kind::assigned) {
    owned_ = without(owned_, change_->partitions);
    target_.reset();
    states_all_ = true;
  }
  change_.reset();
}

void ConsumerMember::close(Instant now) {
  expire(now);
  leave();
  subscribed_ = false;
}

void ConsumerMember::commit_answered(Instant now, const Membership& as, ErrorCode error) {
  if (error == ErrorCode::none || as != as_) return;
  switch (error) {
    case ErrorCode::stale_member_epoch: states_all_ = true; return;  // the answer that told of the new one may be lost
    case ErrorCode::unknown_member_id:
    case ErrorCode::fenced_instance_id: return take_refusal(now, error);
    case ErrorCode::not_coordinator:
    case ErrorCode::coordinator_not_available: coordinator_known_ = false; return;
    default: return;  // of the commit alone
  }
}

bool ConsumerMember::wants_poll() const {
  return lost_ || target_ || failure_ || (subscribed_ && as_.generation < 0 && !may_join_);
}

// ---- time ----

void ConsumerMember::expire(Instant now) {
  if (!has_joined() || now < last_poll_ + options_.max_poll_interval) return;
  poll_timed_out_ = true;
  leave();
}

Instant ConsumerMember::next_deadline() const {
  if (under_way_) return end_of_time;
  if (leaving_) return Instant{};
  if (!subscribed_ || failure_) return end_of_time;
  if (!coordinator_known_) return ready_at_;
  if (!has_joined()) return may_join_ ? ready_at_ : end_of_time;
  return std::min(std::max(ready_at_, next_heartbeat()), last_poll_ + options_.max_poll_interval);
}

void ConsumerMember::back_off(Instant now) {
  ++failures_;
  ready_at_ = now + options_.retry.after(failures_, random_);
}

// ---- the coordinator's side ----

std::optional<GroupRequest> ConsumerMember::next_request(Instant now) {
  expire(now);
  if (under_way_) return std::nullopt;
  GroupRequest request{.kind = Kind::consumer_heartbeat, .tag = tag_ + 1, .as = as_};
  const bool leaves = leaving_.has_value();
  if (leaves) {
    request.as = *std::exchange(leaving_, std::nullopt);  // to whoever was the coordinator last: it is worth one attempt
  } else if (!subscribed_ || failure_ || now < ready_at_) {
    return std::nullopt;
  } else if (!coordinator_known_) {
    request.kind = Kind::find_coordinator;
  } else if (has_joined() ? now < next_heartbeat() : !may_join_) {
    return std::nullopt;
  } else {
    if (as_.generation < 0) as_ = {.generation = 0, .member_id = Uuid::random(random_).to_string()};
    request.as = as_;
    request.states_all = stated_all_ = std::exchange(states_all_, false) || (owes_report_ && !target_);
    if (request.states_all) {
      owes_report_ = false;
      request.owned = owned_;
      // The coordinator may reassign a partition that this report omits, so only its response can add one. A revocation
      // proceeds.
      if (target_ && *target_ != owned_ && without(owned_, *target_).empty()) {
        target_.reset();
        dropped_target_ = true;
      }
    }
  }
  under_way_ = leaves ? Kind::leave : request.kind;
  tag_ = request.tag;
  return request;
}

void ConsumerMember::answered(Instant now, GroupAnswer answer) {
  if (!under_way_ || answer.tag != tag_) return;
  const Kind kind = *std::exchange(under_way_, std::nullopt);
  if (kind == Kind::leave) return;
  if (kind == Kind::consumer_heartbeat && as_.generation < 0) return;  // asked as a member that it is no more
  if (answer.error != ErrorCode::none) return take_refusal(now, answer.error);
  failures_ = 0;
  if (kind == Kind::find_coordinator) {
    coordinator_known_ = true;
    next_heartbeat_ = now;  // it has to hear that the member lives
    return;
  }
  const bool is_news = answer.as.generation != as_.generation;
  as_ = std::move(answer.as);
  next_heartbeat_ = now + answer.heartbeat_interval;
  // What it has let go since it asked is not in this answer, but it will be in the next.
  if (states_all_) return;
  if (answer.partitions) {
    owes_report_ = !stated_all_;
    dropped_target_ = false;
    std::ranges::sort(*answer.partitions);
    // The application never took these partitions, so no revocation will report them. The coordinator waits for that report.
    if (target_ && !without(without(*target_, owned_), *answer.partitions).empty()) states_all_ = true;
    target_ = std::move(answer.partitions);
  } else if (is_news && !target_) {
    target_ = owned_;
  }
  if (target_ == owned_ && as_.generation == owned_in_) target_.reset();
}

void ConsumerMember::take_refusal(Instant now, ErrorCode error) {
  switch (error) {
    case ErrorCode::fenced_member_epoch: return leave();
    case ErrorCode::unknown_member_id: return lose_membership();
    case ErrorCode::group_id_not_found:
      if (has_joined()) return lose_membership();
      break;
    case ErrorCode::coordinator_load_in_progress:
    case ErrorCode::unreleased_instance_id:  // until the session of the one before has ended
      states_all_ = true;
      return back_off(now);
    default: break;
  }
  if (!protocol::is_retriable(error)) {
    lose_membership();
    failure_ = error;
    return;
  }
  coordinator_known_ = false;
  states_all_ = true;
  back_off(now);
}

void ConsumerMember::unanswered(Instant now, std::uint64_t tag) {
  if (!under_way_ || tag != tag_) return;
  if (*std::exchange(under_way_, std::nullopt) == Kind::leave) return;
  coordinator_known_ = false;
  states_all_ = true;
  back_off(now);
}

void ConsumerMember::leave() {
  if (as_.generation >= 0) {
    leaving_ = {.generation = options_.instance_id ? static_leaving_epoch : leaving_epoch, .member_id = as_.member_id};
  }
  lose_membership();
}

void ConsumerMember::lose_membership() {
  as_ = {};
  states_all_ = true;
  may_join_ = false;
  target_.reset();
  lost_ = !owned_.empty();
}

}  // namespace squall::client

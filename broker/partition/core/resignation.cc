#include "broker/partition/core/resignation.h"

#include <utility>

#include "core/base/assert.h"

namespace squall::broker {

bool Resignation::observe(LeaderEpoch epoch, Role role) {
  const bool is_new_epoch = std::exchange(epoch_, epoch) != epoch;
  role_ = role;
  const bool leads = role == Role::leader || role == Role::forced_leader;
  const bool was_offline = cause_ == Health::offline;
  // An ELR member stays offline, or two damaged replicas would be elected in turn for ever.
  if (leads ? !is_new_epoch : was_offline && role != Role::other) return false;
  cause_ = Health::serving;
  offline_since_.reset();
  return was_offline && role == Role::forced_leader;
}

void Resignation::update(Instant now, Health health) {
  if (role_ != Role::leader && role_ != Role::forced_leader && !acts_as_leader()) return;
  if (health == Health::offline || health == Health::accepting_loss) {
    // Most repairs end sooner than two elections would. With unclean elections, a resignation may lose more than the damage.
    const Duration delay = std::chrono::seconds{health == Health::offline ? 1 : 30};
    if (!offline_since_) offline_since_ = now;
    if (now >= *offline_since_ + delay) cause_ = Health::offline;
    return;
  }
  offline_since_.reset();
  if (health == cause_) return;
  // The next leader may lack the same records.
  const bool hands_over = health == Health::prefers_other_leader && now >= next_handover_;
  SQUALL_ASSERT(!hands_over || role_ != Role::last_leader, "a partition without a leader has no other ISR member to prefer");
  if (hands_over) next_handover_ = now + std::chrono::minutes{1};
  cause_ = hands_over ? health : Health::serving;
}

}  // namespace squall::broker

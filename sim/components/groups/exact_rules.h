// The model permits several outcomes where a cluster can delay timers, reject records or lose the end of a log. The component
// does none of that, so these rules require the one outcome that remains. They compare the model before and after a step.
//
// A comment that starts with "Squall:" marks a harmless difference from Kafka 4.4.
#pragma once

#include "sim/components/framework/component.h"
#include "sim/components/groups/group_view.h"

namespace squall::components::groups_search {

// The facts about a group that its records do not hold. They outlive a coordinator.
struct UnloggedFacts {
  struct CommitEpoch {
    std::int32_t now = 0;
    std::int32_t after_load = 0;  // the lower bound that the log implies
  };

  std::map<std::int64_t, CommitEpoch> commit_epochs;  // by log offset
  Names subscribed_partitions;                        // when the targets were computed
  bool was_loaded = false;
};

// One step of one group, which the model has accepted.
struct Transition {
  ComponentRun& run;
  const Environment& world;
  const Group& before;
  const Group& after;
  const Request* request;  // null for other steps
  const Responses& responses;
  UnloggedFacts& facts;

  [[nodiscard]] bool is(Api api) const { return request != nullptr && request->api == api; }
  // These two need a request. It has no error while it waits.
  [[nodiscard]] Error error() const { return responses.contains(request->id) ? responses.at(request->id).error : Error::none; }
  [[nodiscard]] const std::string& sender() const { return request->member.empty() ? request->new_member : request->member; }
  [[nodiscard]] bool accepts(Api api) const { return is(api) && error() == Error::none; }
  // The id that a member had before the step. It differs for a static member that returns.
  [[nodiscard]] std::string former_id(const std::string& id) const {
    return before.members.contains(id) ? id : before.holder(after.members.at(id).instance);
  }
};

void check_load(const Transition& step);
// These two are for all other steps.
void check_membership(const Transition& step);
void check_responses(const Transition& step);

}  // namespace squall::components::groups_search

// One step of a group coordinator as an observer sees it: the input, the effects, and the state after it.
#pragma once

#include <set>
#include <string>
#include <variant>

#include "broker/groups/core/group_coordinator.h"

namespace squall::broker {

struct GroupStep {
  struct Loaded {};
  struct Tick {};
  struct TopicsDeleted {
    const std::set<std::string>* topics = nullptr;
  };
  struct Request {
    const GroupCall* call = nullptr;
    GroupRequest body;
  };
  struct Marker {
    GroupRequestId request = 0;
    const OffsetsMarker* marker = nullptr;
  };
  using Input = std::variant<Loaded, Tick, TopicsDeleted, Request, Marker>;

  GroupMoment at;
  Input input;
  const GroupEffects& effects;
  const GroupCoordinator& coordinator;
};

}  // namespace squall::broker

// One step of a group coordinator as an observer sees it: the input, the effects, and the state after it.
#pragma once

#include <set>
#include <string>
#include <variant>

#include "broker/groups/core/group_coordinator.h"

namespace squall::broker {

struct GroupStep {
  struct Loaded {};
  // With `groups`, a step is a slice that covers only those.
  struct Tick {
    const GroupIds* groups = nullptr;
    bool checks_retention = false;  // of a slice
  };
  struct TopicsDeleted {
    const std::set<std::string>* topics = nullptr;
    const GroupIds* groups = nullptr;
  };
  struct Request {
    const GroupCall* call = nullptr;
    GroupRequest body;
  };
  struct Marker {
    GroupRequestId request = 0;
    const OffsetsMarker* marker = nullptr;
  };
  // A step of the GroupExtension. `request` is 0 for its load and its timers.
  struct Extension {
    GroupRequestId request = 0;
  };
  using Input = std::variant<Loaded, Tick, TopicsDeleted, Request, Marker, Extension>;

  GroupMoment at;
  Input input;
  const GroupEffects& effects;
  const GroupCoordinator& coordinator;
};

}  // namespace squall::broker

// The five APIs of the share coordinator.
#pragma once

#include "core/protocol/messages/delete_share_group_state.h"
#include "core/protocol/messages/initialize_share_group_state.h"
#include "core/protocol/messages/read_share_group_state.h"
#include "core/protocol/messages/read_share_group_state_summary.h"
#include "core/protocol/messages/write_share_group_state.h"

namespace squall::broker::share {

// What `Request` says about one partition, and what its response says.
template <class Request>
using StateData = typename Request::PartitionData;
template <class Request>
using StateResult = typename Request::Response::PartitionResult;

}  // namespace squall::broker::share

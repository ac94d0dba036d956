// The permissions of Produce and Fetch, which may name topics by id. Call these only if the node has an authorizer.
#pragma once

#include <functional>
#include <vector>

#include "broker/fetch/fetch_reader.h"
#include "broker/network/request_context.h"

namespace squall::broker {

// The error for each topic of the request, in order. Empty if the client may write to all.
[[nodiscard]] std::vector<protocol::ErrorCode> produce_denials(const RequestContext& context, const MetadataSource& metadata,
                                                               TopicNaming naming, const protocol::ProduceRequest& request);

// FetchLimits::check_access: Read on the topic for a consumer, ClusterAction for a follower. It refers to the first two
// arguments, and follows changes of the ACLs while the fetch waits.
[[nodiscard]] std::function<protocol::ErrorCode(const FetchKey&)> fetch_access(const RequestContext& context,
                                                                               const MetadataSource& metadata,
                                                                               const FetchLimits& limits);

}  // namespace squall::broker

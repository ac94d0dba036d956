// Authorization of the controller's requests that name several resources. `take_denied` removes the entries that the client may
// not change from the request, and returns their results; the controller decides on the rest; `add_denied` joins the two.
#pragma once

#include <algorithm>
#include <iterator>

#include "broker/control/control_plane.h"
#include "broker/handlers/authorization.h"
#include "core/protocol/messages/alter_configs.h"

namespace squall::broker {

// Any other request is checked as a whole, before its handler runs.
template <class Request>
[[nodiscard]] typename Request::Response take_denied(const RequestContext& /*context*/, const ControlPlane& /*plane*/,
                                                     Request& /*request*/) {
  return {};
}
[[nodiscard]] protocol::CreateTopicsResponse take_denied(const RequestContext& context, const ControlPlane& plane,
                                                         protocol::CreateTopicsRequest& request);
[[nodiscard]] protocol::DeleteTopicsResponse take_denied(const RequestContext& context, const ControlPlane& plane,
                                                         protocol::DeleteTopicsRequest& request);
[[nodiscard]] protocol::CreatePartitionsResponse take_denied(const RequestContext& context, const ControlPlane& plane,
                                                             protocol::CreatePartitionsRequest& request);
[[nodiscard]] protocol::AlterConfigsResponse take_denied(const RequestContext& context, const ControlPlane& plane,
                                                         protocol::AlterConfigsRequest& request);
[[nodiscard]] protocol::IncrementalAlterConfigsResponse take_denied(const RequestContext& context, const ControlPlane& plane,
                                                                    protocol::IncrementalAlterConfigsRequest& request);

template <class Response>
void add_denied(const RequestContext& /*context*/, Response& response, const Response& denied) {
  if constexpr (requires { denied.responses; }) std::ranges::copy(denied.responses, std::back_inserter(response.responses));
  if constexpr (requires { denied.results; }) std::ranges::copy(denied.results, std::back_inserter(response.results));
}
// Also withholds the settings of new topics from a client without DescribeConfigs (KIP-525).
void add_denied(const RequestContext& context, protocol::CreateTopicsResponse& response,
                const protocol::CreateTopicsResponse& denied);

}  // namespace squall::broker

// CreateAcls, DeleteAcls and DescribeAcls on the metadata image. Callers check the client's permission first.
#pragma once

#include "core/protocol/messages/create_acls.h"
#include "core/protocol/messages/delete_acls.h"
#include "core/protocol/messages/describe_acls.h"
#include "raft/controller/decision.h"

namespace squall::raft {

// Creating an ACL that exists succeeds without a record, so a forwarded request may be sent twice.
[[nodiscard]] Decision<protocol::CreateAclsResponse> decide_create_acls(const DecisionContext& context,
                                                                        const protocol::CreateAclsRequest& request);
[[nodiscard]] Decision<protocol::DeleteAclsResponse> decide_delete_acls(const MetadataImage& image,
                                                                        const protocol::DeleteAclsRequest& request);
// Sorted by resource, then by principal.
[[nodiscard]] protocol::DescribeAclsResponse describe_acls(const MetadataImage& image,
                                                           const protocol::DescribeAclsRequest& request);

}  // namespace squall::raft

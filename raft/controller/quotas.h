// Changing and describing client quotas (KIP-546). The rules and messages are Kafka's.
#pragma once

#include "core/protocol/messages/alter_client_quotas.h"
#include "core/protocol/messages/describe_client_quotas.h"
#include "raft/controller/decision.h"

namespace squall::raft {

// An entity's changes are applied together or not at all. Other entities of the request are not affected by its error.
[[nodiscard]] Decision<protocol::AlterClientQuotasResponse> decide_alter_quotas(
    const MetadataImage& image, const protocol::AlterClientQuotasRequest& request);

[[nodiscard]] protocol::DescribeClientQuotasResponse describe_quotas(const MetadataImage& image,
                                                                     const protocol::DescribeClientQuotasRequest& request);

}  // namespace squall::raft

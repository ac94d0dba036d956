// The SCRAM admin APIs (KIP-554) on the metadata image. Error codes and messages are Kafka's.
#pragma once

#include <string>

#include "core/protocol/messages/alter_user_scram_credentials.h"
#include "core/protocol/messages/describe_user_scram_credentials.h"
#include "core/protocol/sasl/scram.h"
#include "raft/controller/decision.h"

namespace squall::raft {

// A request may change each user once. The response has one result per user, sorted by name.
[[nodiscard]] Decision<protocol::AlterUserScramCredentialsResponse> decide_scram_credentials(
    const MetadataImage& image, const protocol::AlterUserScramCredentialsRequest& request);

// Reveals only mechanisms and iteration counts.
[[nodiscard]] protocol::DescribeUserScramCredentialsResponse describe_scram_credentials(
    const MetadataImage& image, const protocol::DescribeUserScramCredentialsRequest& request);

[[nodiscard]] protocol::UserScramCredentialRecord scram_record(std::string user, protocol::sasl::Mechanism mechanism,
                                                               ByteView salted_password,
                                                               protocol::sasl::ScramParameters parameters);

}  // namespace squall::raft

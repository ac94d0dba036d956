// Decisions on cluster links: an operator's actions (links.cc), and the reports of a link's coordinator (link_reports.cc).
// Both arrive as IncrementalAlterConfigs, and are safe to repeat.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/protocol/messages/incremental_alter_configs.h"
#include "raft/controller/decision.h"
#include "raft/metadata/links.h"

namespace squall::raft {

using LinkRequest = protocol::IncrementalAlterConfigsRequest::AlterConfigsResource;

[[nodiscard]] inline bool is_link_request(const LinkRequest& request) {
  return request.resource_type == protocol::link_resource_type || request.resource_type == protocol::link_report_resource_type;
}

// `resources` counts those of the whole request. After a refusal the caller discards `records`.
[[nodiscard]] Verdict decide_link_request(const DecisionContext& context, const LinkRequest& request, std::size_t resources,
                                          Records& records);

// Gives each accepted action's result the link's epoch after it; see protocol::link_epoch_key.
void add_link_epochs(const MetadataImage& image, Decision<protocol::IncrementalAlterConfigsResponse>& decision);

// Rejects a client's change of a setting that a read-only mirror takes from its source.
[[nodiscard]] Verdict check_mirror_setting(const MetadataImage& image, const std::string& topic, std::string_view key);

// For `decide_link_request`. `fields` are the request's keys, except the action.
[[nodiscard]] Verdict decide_coordinator_report(const DecisionContext& context, const std::string& link_name,
                                                std::string_view action, const ConfigValues& fields, Records& records);

}  // namespace squall::raft

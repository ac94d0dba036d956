#include "broker/zk_mode/config_writes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/zk_mode/metadata_updates.h"
#include "broker/zk_mode/znode_errors.h"
#include "broker/zookeeper/controller/znodes.h"
#include "raft/controller/configs.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

using ZnodeError = zookeeper::ErrorCode;
using Alterations = protocol::IncrementalAlterConfigsRequest::AlterConfigsResource;
using AlterResult = protocol::IncrementalAlterConfigsResponse::AlterConfigsResourceResponse;

// How long a note is kept for brokers that were away, as in Kafka.
constexpr std::int64_t note_kept_ms = 15 * 60 * 1000;

AlterResult refused(const Alterations& asked, ErrorCode code, std::optional<std::string> why = std::nullopt) {
  return {.error_code = protocol::to_wire(code),
          .error_message = std::move(why),
          .resource_type = asked.resource_type,
          .resource_name = asked.resource_name};
}

raft::ConfigResource resource_of(const Alterations& asked) { return static_cast<raft::ConfigResource>(asked.resource_type); }

struct DecidedConfig {
  AlterResult result;
  zookeeper::ConfigMap config;
};

DecidedConfig decide_config(const raft::DecisionContext& context, const Alterations& asked, zookeeper::ConfigMap stands) {
  const ImageUpdate now = updated(context.image, records_of(context.image, asked.resource_name, stands, resource_of(asked)));
  const raft::DecisionContext fresh{*now.image, context.settings, context.schema, context.random};
  protocol::IncrementalAlterConfigsRequest request;
  request.resources = {asked};
  auto decision = raft::decide_alter_configs(fresh, request);
  for (const protocol::MetadataRecord& record : decision.records) {
    const auto* const change = std::get_if<protocol::ConfigRecord>(&record);
    if (change == nullptr) continue;
    if (change->value) {
      stands.insert_or_assign(change->name, *change->value);
    } else {
      stands.erase(change->name);
    }
  }
  return {std::move(decision.response.responses.front()), std::move(stands)};
}

// Notes that were made long before the newest, by the ensemble's clock. They are numbered as they were made, so the first that
// stays is the last to be looked at.
void remove_old_notes(FencedZnodes& znodes, std::int64_t newest_ms, Instant deadline) {
  const std::string parent{zookeeper::config_changes_path};
  auto notes = znodes.call(zookeeper::GetChildrenRequest{.path = parent}, deadline);
  if (!notes) return;
  std::ranges::sort(notes->response.children);
  for (const std::string& name : notes->response.children) {
    const std::string path = zookeeper::child_path(parent, name);
    const auto there = znodes.call(zookeeper::ExistsRequest{.path = path}, deadline);
    if (!there) continue;  // somebody else has removed it
    if (there->response.stat.created_ms >= newest_ms - note_kept_ms) return;
    (void)znodes.call(zookeeper::DeleteRequest{.path = path}, deadline);
  }
}

// Again if somebody else has written in between. A write that is refused may have been done before its answer was lost: then
// there is nothing left to change.
AlterResult alter_entity(FencedZnodes& znodes, const raft::DecisionContext& context, const Alterations& asked,
                         bool validate_only, Instant deadline) {
  const bool is_topic = resource_of(asked) == raft::ConfigResource::topic;
  const std::string parent{is_topic ? zookeeper::topic_configs_path : zookeeper::broker_configs_path};
  const std::string_view entity = !is_topic && asked.resource_name.empty() ? zookeeper::default_entity : asked.resource_name;
  const std::string path = zookeeper::child_path(parent, entity);
  while (true) {
    const auto there = znodes.call(zookeeper::GetDataRequest{.path = path}, deadline);
    if (!there && there.error().code != ZnodeError::no_node) return refused(asked, error_of(there.error().code));
    const auto stands = there ? zookeeper::decode_config(there->response.data.value_or(ByteBuffer{})) : zookeeper::ConfigMap{};
    if (!stands) return refused(asked, ErrorCode::unknown_server_error, path + " cannot be read.");
    auto [result, config] = decide_config(context, asked, *stands);
    if (result.error_code != 0 || validate_only || config == *stands) return result;

    zookeeper::MultiRequest all;
    all.operations.emplace_back(
        zookeeper::CheckRequest{.path = is_topic ? zookeeper::topic_path(asked.resource_name) : parent});
    if (there) {
      all.operations.emplace_back(zookeeper::SetDataRequest{
          .path = path, .data = zookeeper::encode_config(config), .version = there->response.stat.version});
    } else {
      all.operations.emplace_back(zookeeper::CreateRequest{.path = path, .data = zookeeper::encode_config(config)});
    }
    all.operations.emplace_back(
        zookeeper::Create2Request{.path = zookeeper::child_path(zookeeper::config_changes_path, "config_change_"),
                                  .data = zookeeper::encode_config_change(entity, is_topic ? "topics" : "brokers"),
                                  .mode = zookeeper::CreateMode::persistent_sequential});
    const auto written = znodes.call(all, deadline);
    if (!written) return refused(asked, error_of(written.error().code));
    if (error_at(written->response, 0) != ZnodeError::ok) return refused(asked, ErrorCode::unknown_topic_or_partition);
    if (error_at(written->response, 1) != ZnodeError::ok) continue;
    const auto* const note = std::get_if<zookeeper::Create2Response>(&written->response.results.back());
    if (note == nullptr) return refused(asked, error_of(written->response.error()));
    remove_old_notes(znodes, note->stat.created_ms, deadline);
    return result;
  }
}

}  // namespace

protocol::IncrementalAlterConfigsResponse alter_configs(FencedZnodes& znodes, const raft::DecisionContext& context,
                                                        const protocol::IncrementalAlterConfigsRequest& request,
                                                        Instant deadline) {
  protocol::IncrementalAlterConfigsResponse response;
  for (const Alterations& asked : request.resources) {
    const auto same = [&](const Alterations& other) {
      return other.resource_type == asked.resource_type && other.resource_name == asked.resource_name;
    };
    if (std::ranges::count_if(request.resources, same) > 1) {
      response.responses.push_back(refused(asked, ErrorCode::invalid_request, "Each resource must appear at most once."));
    } else if (resource_of(asked) != raft::ConfigResource::topic && resource_of(asked) != raft::ConfigResource::broker) {
      response.responses.push_back(
          refused(asked, ErrorCode::invalid_request, "In ZooKeeper mode only topics and brokers can be configured."));
    } else {
      response.responses.push_back(alter_entity(znodes, context, asked, request.validate_only, deadline));
    }
  }
  return response;
}

}  // namespace squall::broker

#include "broker/handlers/record_access.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "broker/handlers/authorization.h"
#include "broker/security/acl/authorizer.h"
#include "core/protocol/record_batch.h"

namespace squall::broker {
namespace record_access {
namespace {

using protocol::ErrorCode;

// An id that is not published yet is unknown, even if the broker already has its partitions.
ErrorCode check_topic(const RequestContext& context, const MetadataSource& metadata, TopicNaming naming, std::string_view name,
                      Uuid id) {
  Authorizer& authorizer = *context.apis.authorizer();
  const TopicUse use{.connection = context.connection.id,
                     .api_key = context.api_key,
                     .topic_id = naming == TopicNaming::by_id ? id : Uuid{},
                     .topic = naming == TopicNaming::by_id ? std::string_view{} : name};
  if (authorizer.recalls_grant(use)) return ErrorCode::none;
  if (naming == TopicNaming::by_id) {
    const MetadataImage::Topic* const topic = metadata.image()->topics_by_id.get(id);
    if (topic == nullptr) return ErrorCode::unknown_topic_id;
    name = (*topic)->name;
  }
  if (!may_access(context, name)) return ErrorCode::topic_authorization_failed;
  authorizer.remember_grant(use);
  return ErrorCode::none;
}

bool has_transactional_batch(const protocol::ProduceRequest& request) {
  return std::ranges::any_of(request.topic_data, [](const auto& topic) {
    return std::ranges::any_of(topic.partition_data, [](const auto& data) {
      protocol::RecordBatchView batch;
      return protocol::BatchCursor{data.records.bytes}.next(batch) && batch.is_transactional();
    });
  });
}

// Remembers its last decision, because the partitions of a topic usually follow each other.
class FetchAccess {
 public:
  FetchAccess(const RequestContext& context, const MetadataSource& metadata, const FetchLimits& limits)
      : context_{&context}, metadata_{&metadata}, naming_{limits.naming}, from_replica_{limits.from_replica()} {}

  ErrorCode operator()(const FetchKey& key) {
    const std::uint64_t version = acl_version(*context_);
    if (version == version_ && (from_replica_ || (key.topic_id == topic_id_ && key.topic == topic_))) return error_;
    version_ = version;
    topic_id_ = key.topic_id;
    topic_ = key.topic;
    if (from_replica_) {
      error_ =
          may_on_cluster(*context_, AclOperation::cluster_action) ? ErrorCode::none : ErrorCode::topic_authorization_failed;
    } else {
      error_ = check_topic(*context_, *metadata_, naming_, topic_, topic_id_);
    }
    return error_;
  }

 private:
  const RequestContext* context_;
  const MetadataSource* metadata_;
  TopicNaming naming_;
  bool from_replica_;
  std::uint64_t version_ = 0;  // of the ACLs at the last decision; 0: there was none
  Uuid topic_id_;
  std::string topic_;
  ErrorCode error_ = ErrorCode::none;
};

}  // namespace
}  // namespace record_access

std::vector<protocol::ErrorCode> produce_denials(const RequestContext& context, const MetadataSource& metadata,
                                                 TopicNaming naming, const protocol::ProduceRequest& request) {
  using protocol::ErrorCode;
  const auto& topics = request.topic_data;
  std::vector<ErrorCode> denials;
  // A transactional batch without a transactional id is rejected on its way to the log.
  if (request.transactional_id && record_access::has_transactional_batch(request) &&
      !may(context, AclOperation::write, AclResource::transactional_id, *request.transactional_id)) {
    denials.assign(topics.size(), ErrorCode::transactional_id_authorization_failed);
    return denials;
  }
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const ErrorCode error = record_access::check_topic(context, metadata, naming, topics[i].name, topics[i].topic_id);
    if (error == ErrorCode::none) continue;
    denials.resize(topics.size(), ErrorCode::none);
    denials[i] = error;
  }
  return denials;
}

std::function<protocol::ErrorCode(const FetchKey&)> fetch_access(const RequestContext& context, const MetadataSource& metadata,
                                                                 const FetchLimits& limits) {
  return record_access::FetchAccess{context, metadata, limits};
}

}  // namespace squall::broker

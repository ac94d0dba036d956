#include "tests/support/quorum_server.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/protocol/api.h"
#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/envelope.h"
#include "core/protocol/request.h"
#include "core/protocol/writer.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_log.h"
#include "raft/shell/wire.h"
#include "tests/support/frame.h"

namespace squall::raft {
namespace {

// One connection to a controller.
class QuorumSession {
 public:
  QuorumSession(std::string_view cluster_id, QuorumNode& quorum, ControllerNode* controller,
                std::unique_ptr<runtime::Connection> io)
      : cluster_id_{cluster_id}, quorum_{quorum}, controller_{controller}, io_{std::move(io)} {}

  void serve(runtime::World& world) {
    ByteBuffer frame;
    while (tests::read_frame(*io_, frame)) {
      protocol::Reader reader{frame};
      header_ = {};
      if (!protocol::decode_request_header(reader, header_) || !handle(world, reader)) return;
    }
  }

 private:
  bool handle(runtime::World& world, protocol::Reader& reader) {
    switch (header_.request_api_key) {
      case protocol::ApiVersionsRequest::api_key: return api_versions();
      case protocol::VoteRequest::api_key: return ask<protocol::VoteRequest, VoteResponse>(reader);
      case protocol::BeginQuorumEpochRequest::api_key:
        return ask<protocol::BeginQuorumEpochRequest, BeginQuorumEpochResponse>(reader);
      case protocol::EndQuorumEpochRequest::api_key:
        return ask<protocol::EndQuorumEpochRequest, EndQuorumEpochResponse>(reader);
      case protocol::FetchRequest::api_key: return ask<protocol::FetchRequest, FetchResponse>(reader);
      case protocol::FetchSnapshotRequest::api_key: return ask<protocol::FetchSnapshotRequest, FetchSnapshotResponse>(reader);
      case protocol::UpdateRaftVoterRequest::api_key: return ask<protocol::UpdateRaftVoterRequest, UpdateVoterResponse>(reader);
      default: return controller_ != nullptr && handle_broker_request(world, reader);
    }
  }
  bool handle_broker_request(runtime::World& world, protocol::Reader& reader) {
    switch (header_.request_api_key) {
      case protocol::BrokerRegistrationRequest::api_key: return submit<protocol::BrokerRegistrationRequest>(world, reader);
      case protocol::BrokerHeartbeatRequest::api_key: return submit<protocol::BrokerHeartbeatRequest>(world, reader);
      case protocol::AllocateProducerIdsRequest::api_key: return submit<protocol::AllocateProducerIdsRequest>(world, reader);
      case protocol::EnvelopeRequest::api_key: return envelope(reader);
      default: return false;
    }
  }
  [[nodiscard]] WireContext context() const {
    return {.cluster_id = cluster_id_,
            .version = header_.request_api_version,
            .local = quorum_.core().config().local.id,
            .listener = "CONTROLLER"};
  }
  template <class Response>
  bool answer(const Response& response, std::int16_t version) {
    ByteBuffer out;
    {
      protocol::Writer writer{out};
      writer.integer(std::int32_t{0});
      writer.integer(header_.correlation_id);
      const bool versions = header_.request_api_key == protocol::ApiVersionsRequest::api_key;
      if (!versions && version >= Response::flexible_min) writer.unsigned_varint(0);
      if (!encode(writer, version, response)) return false;
    }
    store_be(out.data(), static_cast<std::int32_t>(out.size() - 4));
    return runtime::write_all(*io_, out).has_value();
  }
  template <class Request, class Answer>
  bool ask(protocol::Reader& reader) {
    Request request;
    if (!decode(reader, header_.request_api_version, request)) return false;
    auto question = read(request, context());
    using Response = typename Request::Response;
    if (!question) return answer(refusal<Response>(question.error()), header_.request_api_version);
    if constexpr (std::is_same_v<Answer, FetchResponse> || std::is_same_v<Answer, FetchSnapshotResponse>) {
      const auto answered = quorum_.ask(std::move(*question), bytes_wanted(request));
      if (!answered) return false;
      ByteBuffer bytes(answered->bytes.bytes);
      // The read is short if the log has been truncated.
      if (!bytes.empty() && runtime::pread_full(*answered->bytes.file, bytes, answered->bytes.position) != bytes.size())
        return false;
      auto response = write(std::get<Answer>(answered->body), context(), bytes.size());
      put_records(response, bytes);
      return answer(response, header_.request_api_version);
    } else {
      const auto answered = quorum_.ask(std::move(*question));
      return answered && answer(write(std::get<Answer>(answered->body), context()), header_.request_api_version);
    }
  }
  static void put_records(protocol::FetchResponse& response, ByteView bytes) {
    for (auto& topic : response.responses) {
      for (auto& partition : topic.partitions) partition.records = protocol::Records::of(bytes);
    }
  }
  static void put_records(protocol::FetchSnapshotResponse& response, ByteView bytes) {
    for (auto& topic : response.topics) {
      for (auto& partition : topic.partitions) partition.unaligned_records = protocol::Records::of(bytes);
    }
  }
  template <class Request>
  bool submit(runtime::World& world, protocol::Reader& reader) {
    Request request;
    if (!decode(reader, header_.request_api_version, request)) return false;
    auto answered = controller_->submit(request, world.now() + std::chrono::seconds{5});
    typename Request::Response response;
    if (answered) response = *answered;
    if (!answered) response.error_code = protocol::to_wire(answered.error());
    return answer(response, header_.request_api_version);
  }
  // Echoes the request.
  bool envelope(protocol::Reader& reader) {
    protocol::EnvelopeRequest request;
    if (!decode(reader, header_.request_api_version, request)) return false;
    protocol::EnvelopeResponse response;
    if (controller_->is_active()) response.response_data = request.request_data;
    if (!controller_->is_active()) response.error_code = protocol::to_wire(protocol::ErrorCode::not_controller);
    return answer(response, header_.request_api_version);
  }
  bool api_versions() {
    protocol::ApiVersionsResponse response;
    for (const protocol::ApiInfo& api : protocol::all_apis()) {
      if (!api.on_controller && api.key != protocol::ApiKey::fetch) continue;
      auto& out = response.api_keys.emplace_back();
      out.api_key_ = static_cast<std::int16_t>(api.key);
      out.min_version = api.served().min;
      out.max_version = api.served().max;
    }
    return answer(response, std::min<std::int16_t>(header_.request_api_version, protocol::ApiVersionsResponse::version_max));
  }

  std::string_view cluster_id_;
  QuorumNode& quorum_;
  ControllerNode* controller_;
  std::unique_ptr<runtime::Connection> io_;
  protocol::RequestHeader header_;
};

}  // namespace

void serve_quorum(runtime::World& world, runtime::Listener& listener, std::string_view cluster_id, QuorumNode& quorum,
                  ControllerNode* controller) {
  while (true) {
    auto accepted = listener.accept();
    if (!accepted) return;
    world.spawn("session", [&world, cluster_id, &quorum, controller, io = std::move(*accepted)]() mutable {
      QuorumSession{cluster_id, quorum, controller, std::move(io)}.serve(world);
    });
  }
}

}  // namespace squall::raft

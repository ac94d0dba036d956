// Owns everything that a RequestContext refers to, for requests that have no socket and no body.
#pragma once

#include <vector>

#include "broker/network/api_table.h"
#include "broker/network/request_pipeline.h"

namespace squall::components::acls_search {

class StubConnection final : private broker::RequestPipeline::Host {
 public:
  explicit StubConnection(runtime::World& world) : world_{world} {}

  // Valid until the next call.
  [[nodiscard]] broker::RequestContext request(const broker::Principal& principal, std::string_view host) {
    info_ = {.peer_host = std::string{host}, .listener = &listener, .principal = principal};
    room_.clock = &world_;
    room_.parked_at = end_of_time;
    return {.world = world_,
            .metrics = metrics_,
            .apis = apis,
            .connection = info_,
            .client_id = {},
            .frame = {},
            .body = reader_,
            .response = writer_,
            .files = files_,
            .scratch = scratch_,
            .slot = room_,
            .pipeline = &pipeline_};
  }

  broker::ApiTable apis;
  broker::ListenerState listener;

 private:
  broker::RequestPipeline::Ended send_responses(ByteView, Instant) override { return {}; }
  broker::RequestPipeline::Ended reject_body(std::int16_t, std::int16_t) override { return {}; }
  void interrupt_read() override {}

  runtime::World& world_;
  broker::BrokerMetrics node_metrics_{world_.metrics()};
  broker::ConnectionMetrics metrics_{world_, node_metrics_};
  broker::RequestPipeline pipeline_{world_, metrics_, *this, 1};
  broker::ConnectionInfo info_;
  protocol::Reader reader_{ByteView{}};
  ByteBuffer response_;
  protocol::Writer writer_{response_};
  std::vector<log::FileRange> files_;
  broker::RequestScratch scratch_;
  broker::RequestRoom room_;
};

}  // namespace squall::components::acls_search

// A correct cluster in a quiet period, with service checks that a test feeds itself.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "broker/config/config.h"
#include "core/protocol/api.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/writer.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "sim/features/api/service/exchange_watch.h"
#include "sim/features/api/service/stability_watch.h"
#include "sim/features/replication/cluster_watch.h"
#include "sim/scenario/plan/server_config.h"
#include "tests/harness/service/loaded_run.h"

namespace squall::scenarios {

struct ServiceSetting {
  std::string config = "broker.session.timeout.ms = 1000";
  std::string rate = "'20/s'";
  std::string faults{};
  int controllers = 1;
};

inline Scenario service_scenario(const ServiceSetting& setting) {
  const std::string text = "title = 't'\n[cluster]\nbrokers = 3\ncontrollers = " + std::to_string(setting.controllers) +
                           "\nconfig = { " + setting.config +
                           ", broker.heartbeat.interval.ms = 200, replica.fetch.wait.max.ms = 100, "
                           "replica.fetch.backoff.ms = 100 }\n[[topic]]\nname = 'orders'\nreplication = 3\n"
                           "[[workload]]\nproduce = 'orders'\nrate = " +
                           setting.rate + "\n" + setting.faults + "\n[run]\nduration = '1s'\n";
  auto scenario = parse_scenario(text, "t.toml", "t");
  EXPECT_TRUE(scenario.has_value()) << (scenario ? "" : scenario.error().to_string());
  return scenario.value_or(Scenario{});
}

struct CalmRun : LoadedRun {
  explicit CalmRun(const ServiceSetting& setting = {}) : LoadedRun{service_scenario(setting)} {}
  // The checks see these settings, while the running servers keep theirs.
  void pretend(const ServiceSetting& setting) {
    const Scenario other = service_scenario(setting);
    const auto configs = configure_servers(other, make_plan(other, 1));
    for (ServerNode& server : cluster.servers)
      server.config = std::make_shared<const broker::BrokerConfig>((*configs)[server.node]);
  }
  [[nodiscard]] runtime::ProductEvent event(runtime::EventName name, std::span<const runtime::EventField> fields = {}) const {
    return {.at = cluster.now(), .node = 0, .node_name = "broker-1", .name = name, .fields = fields};
  }
};

struct ServiceTest : testing::Test, CalmRun {
  explicit ServiceTest(const ServiceSetting& setting = {}) : CalmRun{setting} {}

  template <class Request>
  void send(const Request& request, std::string_view client_id = "client") {
    last_request.clear();
    protocol::Writer writer{last_request};
    writer.string(client_id, false, "client_id");
    writer.unsigned_varint(0);
    EXPECT_TRUE(encode(writer, Request::version_max, request).has_value());
    writer.finish();
    watch.requested(
        {sender, 0, static_cast<protocol::ApiKey>(Request::api_key), Request::version_max, cluster.now(), {}, last_request});
  }
  // broker-1 sends `response` to `sender`.
  template <class Response>
  void respond(const Response& response, Duration waited = {}) {
    const auto api = static_cast<protocol::ApiKey>(Response::api_key);
    ByteBuffer bytes;
    {
      protocol::Writer writer{bytes};
      writer.unsigned_varint(0);
      EXPECT_TRUE(encode(writer, Response::version_max, response).has_value());
    }
    watch.answered({.client = sender,
                    .server = 0,
                    .api = api,
                    .version = Response::version_max,
                    .sent = cluster.now() - waited,
                    .first_in_line = cluster.now() - waited,
                    .request = last_request,
                    .response = bytes,
                    .connection = connection});
  }
  void fail_produce(protocol::ErrorCode code, Duration waited = {}) {
    protocol::ProduceResponse response;
    response.responses.emplace_back().partition_responses.emplace_back().error_code = static_cast<std::int16_t>(code);
    response.responses.back().topic_id = cluster.newest_image()->find("orders")->id;
    respond(response, waited);
  }

  std::uint64_t connection = 0;
  NodeIndex sender = cluster.clients.front()->node;
  ByteBuffer last_request = ByteBuffer(16);  // as a Fetch: no client id and min_bytes 0
  DamageWaivers damage{cluster, model, run.checks.waivers()};
  ExchangeWatch watch{cluster, model, run.checks, damage};
  StabilityWatch stability{cluster, model, run.checks, watch.admin_requests()};
  ClusterWatch replicas{cluster, model, run.checks};
};

}  // namespace squall::scenarios

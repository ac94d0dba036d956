// A broker's network layer with TLS and SASL, but without its request handlers.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "broker/config/config.h"
#include "broker/metrics/broker_metrics.h"
#include "broker/network/api_table.h"
#include "broker/network/server.h"
#include "broker/node/node_status.h"
#include "broker/security/sasl/node_sasl.h"
#include "broker/security/tls/node_tls.h"
#include "core/base/bytes.h"
#include "core/runtime/deadline.h"
#include "sim/components/node/simulated_node.h"

namespace squall::components::network_search {

struct ListeningNode : std::enable_shared_from_this<ListeningNode> {
  ListeningNode(ComponentRun& its_run, runtime::World& its_world, const broker::ConfigValues& values)
      : run{its_run}, world{its_world}, config{broker::broker_config_from(values).value().config} {}

  void serve(std::int16_t key, broker::ApiHandler::Handle handle) {
    apis.add({.key = key, .max = 1, .access = broker::Access::anyone(), .handle = std::move(handle)});
  }

  void start() {
    status.set_owner(weak_from_this());
    if (run.expect(tls.load() && sasl.load(status) && server.bind(), "start-fails", "the listeners do not start"))
      server.start();
    status.end_start(true);
  }

  std::unique_ptr<runtime::Connection> connect(std::size_t listener) {
    return world.connect({"node", listeners.at(listener).local.port}, end_of_time).value();
  }

  std::shared_ptr<runtime::File> write_file(const std::string& path, ByteView content) {
    std::shared_ptr<runtime::File> file = world.open(path, runtime::OpenMode::create).value();
    const bool is_written = file->truncate(0) && runtime::pwrite_all(*file, content, 0);
    SQUALL_ASSERT(is_written, "the disk has no faults");
    return file;
  }

  [[nodiscard]] std::int64_t setting(std::string_view name) const { return run.settings().number(name); }

  ComponentRun& run;
  runtime::World& world;
  broker::BrokerConfig config;
  broker::BrokerMetrics metrics{world.metrics()};
  broker::NodeStatus status{world, [] {}};
  broker::NodeTls tls{world, config};
  broker::NodeSasl sasl{world, config, tls, [] { return broker::ImageRef{}; }};
  broker::ApiTable apis;
  std::vector<broker::ListenerState> listeners;
  std::int64_t last_connection = 0;
  broker::Server server{
      {world, config, metrics, status, listeners, last_connection, &sasl, &tls}, broker::ListenerKind::broker, apis};
};

// Without a key, the frame has no request header.
inline ByteBuffer frame_of(std::optional<int> key, int version, std::int32_t correlation_id, ByteView body) {
  ByteBuffer frame;
  protocol::Writer writer{frame};
  writer.integer(static_cast<std::int32_t>(body.size() + (key ? 10 : 0)));
  if (key) {
    for (const int field : {*key, version}) writer.integer(static_cast<std::int16_t>(field));
    writer.integer(correlation_id);
    writer.integer<std::int16_t>(0);  // the client id
  }
  writer.raw(body);
  writer.finish();
  return frame;
}

// Returns nothing if the connection ends first.
inline std::optional<ByteBuffer> receive_frame(runtime::Connection& connection) {
  ByteBuffer bytes(4);
  if (!runtime::read_exactly(connection, bytes)) return std::nullopt;
  bytes.resize(std::min(load_be<std::uint32_t>(bytes.data()), 1U << 22U));
  return runtime::read_exactly(connection, bytes) ? std::optional{std::move(bytes)} : std::nullopt;
}

}  // namespace squall::components::network_search

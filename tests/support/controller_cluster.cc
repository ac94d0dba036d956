#include "tests/support/controller_cluster.h"

#include <utility>

#include "core/log/log_manager.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/runtime/condition.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_log.h"
#include "tests/support/quorum_server.h"

namespace squall::raft {
namespace {

constexpr std::uint16_t port = 9093;
constexpr std::string_view listener_name = "CONTROLLER";

}  // namespace

VoterSet ControllerCluster::voters() const {
  std::vector<Voter> all;
  for (std::size_t index = 0; index < nodes.size(); ++index) {
    all.push_back({.key = {.id = NodeId{static_cast<std::int32_t>(index) + 1}, .directory = {}},
                   .endpoints = {{.name = std::string{listener_name}, .host = nodes[index]->host(), .port = port}},
                   .kraft_versions = {0, 1}});
  }
  return VoterSet{std::move(all)};
}

void ControllerCluster::process(runtime::World& world, std::size_t index) {
  const NodeId id{static_cast<std::int32_t>(index) + 1};
  log::LogManagerOptions log_options;
  log_options.log_dirs = {"/data"};
  log_options.cluster_id = std::string{test_cluster};
  log_options.node_id = id;
  log_options.config_of = [this](std::string_view) { return metadata_log_config(settings.segment_bytes); };
  log::LogManager manager{world, log_options};
  if (const auto opened = manager.open(); !opened) return failures.push_back(opened.error().reason);
  manager.start();
  auto log = manager.create_log({std::string{metadata_topic_name}, squall::PartitionIndex{0}}, metadata_topic_id);
  if (!log) return failures.push_back("no log");
  auto metadata = MetadataLog::open(world, *log, {.dir = "/data/__cluster_metadata-0", .static_voters = voters()});
  if (!metadata) return failures.push_back(metadata.error());

  const auto fail = [this](std::string reason) { failures.push_back(std::move(reason)); };
  QuorumNodeOptions quorum_options;
  quorum_options.quorum.local = {.id = id, .directory = manager.dirs().front().directory_id};
  quorum_options.quorum.endpoints = {{.name = std::string{listener_name}, .host = nodes[index]->host(), .port = port}};
  quorum_options.cluster_id = std::string{test_cluster};
  quorum_options.listener = std::string{listener_name};
  quorum_options.on_failure = fail;
  MetadataLog& metadata_log = **metadata;
  QuorumNode quorum{world, metadata_log, quorum_options};
  ControllerNodeOptions controller_options;
  controller_options.settings = test_settings();
  controller_options.settings.node_id = id;
  controller_options.settings.session_timeout = settings.session_timeout;
  controller_options.settings.migrates = settings.migrates;
  controller_options.bootstrap = bootstrap_records(plain_features, schema);
  controller_options.on_failure = fail;
  controller_options.limits = settings.limits;
  ControllerNode controller{world, quorum, schema, controller_options};
  MetadataLoaderOptions loader_options;
  loader_options.on_image = [this, index](const std::shared_ptr<const MetadataImage>& image, const MetadataDelta& delta) {
    deltas[index].push_back(delta);
    if (on_image) on_image(index, image);
  };
  loader_options.on_failure = fail;
  loader_options.snapshot_bytes = settings.snapshot_bytes;
  loader_options.retention = settings.retention;
  MetadataLoader loader{world, quorum, loader_options};
  auto listener = world.listen({nodes[index]->host(), port});
  if (!listener) return failures.push_back("no listener");
  world.spawn("accept", [&] { serve_quorum(world, **listener, test_cluster, quorum, &controller); });
  quorum.start();
  controller.start();
  loader.start();

  auto running =
      std::make_shared<Running>(Running{.world = &world, .quorum = &quorum, .controller = &controller, .loader = &loader});
  live[index] = running;
  if (on_start) on_start(index, running);
  bool stop = false;
  runtime::Condition stopped{world};
  nodes[index]->set_stop_handler([&] {
    stop = true;
    stopped.notify_all();
  });
  stopped.wait([&] { return stop; });
  live[index] = nullptr;
  loader.stop();
  controller.stop();
  quorum.stop(1s);
  (*listener)->close();
  manager.shutdown();
}

void ControllerCluster::start(std::size_t count, Settings its_settings) {
  settings = its_settings;
  live.resize(count);
  for (std::size_t index = 0; index < count; ++index) {
    add_server({.name = "controller" + std::to_string(index + 1)});
  }
  for (std::size_t index = 0; index < count; ++index) {
    nodes[index]->start("controller", [this, index](runtime::World& world) { process(world, index); });
  }
}

void ControllerCluster::run(std::size_t index, const std::function<void(Running&)>& body) {
  bool ended = false;
  const auto running = live[index];
  ASSERT_NE(running, nullptr) << "node " << index << " does not run";
  nodes[index]->spawn("test", [&ended, body, running] {
    body(*running);
    ended = true;
  });
  EXPECT_TRUE(run_until([&] { return ended; }, 120s)) << "the test's fiber hangs";
}

std::size_t ControllerCluster::wait_for_active(Duration limit) {
  const auto active = [this] {
    for (std::size_t index = 0; index < live.size(); ++index) {
      if (nodes[index]->state() == sim::NodeState::running && live[index] && live[index]->controller->is_active()) return index;
    }
    return live.size();
  };
  (void)run_until([&] { return active() < live.size(); }, limit);
  return active();
}

std::string ControllerCluster::describe() {
  std::string text;
  for (const std::string& reason : failures) text += "\nfailed: " + reason;
  for (std::size_t index = 0; index < live.size(); ++index) {
    text += "\n" + nodes[index]->name() + (nodes[index]->paused() ? " (paused)" : "") + ": ";
    if (live[index] == nullptr) {
      text += "does not run";
      continue;
    }
    const QuorumNode& quorum = *live[index]->quorum;
    text += quorum.core().describe() + " committed " + std::to_string(quorum.committed().value()) + " published " +
            std::to_string(image(index).end_offset.value()) + " replayed " +
            std::to_string(live[index]->controller->core().image()->end_offset.value()) + " log " +
            std::to_string(live[index]->quorum->log().log_start().value()) + ".." +
            std::to_string(live[index]->quorum->log().log_end().value());
  }
  for (const std::string& line : simulation.recent_events(30)) text += "\n  " + line;
  return text;
}

void ControllerCluster::make_brokers(std::size_t index, std::int32_t count) {
  run(index, [count](Running& node) {
    for (std::int32_t id = 0; id < count; ++id) {
      protocol::BrokerRegistrationRequest request;
      request.broker_id = id;
      request.cluster_id = test_cluster;
      request.incarnation_id = Uuid{1000 + static_cast<std::uint64_t>(id), 1};
      request.listeners.push_back({.name = "PLAINTEXT", .host = "b", .port = 9092, .security_protocol = 0});
      for (const auto& [name, levels] : test_features()) {
        request.features.push_back({.name = name, .min_supported_version = levels.min, .max_supported_version = levels.max});
      }
      request.log_dirs = {Uuid{500, static_cast<std::uint64_t>(id)}};
      const auto registered = node.controller->submit(request, node.world->now() + 5s);
      ASSERT_TRUE(registered.has_value());
      ASSERT_EQ(registered->error_code, 0);
      protocol::BrokerHeartbeatRequest heartbeat;
      heartbeat.broker_id = id;
      heartbeat.broker_epoch = registered->broker_epoch;
      heartbeat.current_metadata_offset = node.controller->core().image()->end_offset.value();
      const auto answered = node.controller->submit(heartbeat, node.world->now() + 5s);
      ASSERT_TRUE(answered.has_value());
      ASSERT_FALSE(answered->is_fenced);
    }
  });
}

ErrorCode ControllerCluster::create_topic(Running& node, const std::string& name, Duration patience, std::int32_t partitions) {
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = partitions;
  topic.replication_factor = 1;
  const auto answered = node.controller->submit(request, node.world->now() + patience);
  return answered ? static_cast<ErrorCode>(answered->topics.at(0).error_code) : answered.error();
}

}  // namespace squall::raft

#include "tests/raft/shell/quorum_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/protocol/framing.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/metadata_log.h"
#include "tests/support/quorum_server.h"

namespace squall::raft {
namespace {

constexpr std::uint16_t quorum_port = 9093;

ByteBuffer batch_of(const std::vector<std::string>& names) {
  protocol::RecordBatchBuilder builder;
  builder.start({});
  for (const std::string& name : names) {
    ByteBuffer value;
    {
      protocol::Writer writer{value};
      const auto encoded =
          protocol::encode_metadata_record(writer, 0, protocol::FeatureLevelRecord{.name = name, .feature_level = 1});
      EXPECT_TRUE(encoded.has_value());
    }
    builder.append(1000, std::nullopt, ByteView{value});
  }
  (void)builder.finish();
  return builder.take();
}

}  // namespace

QuorumCluster::QuorumCluster(std::uint64_t seed, std::size_t size) : SimulatedCluster{seed} {
  std::vector<Voter> all;
  for (std::size_t index = 0; index < size; ++index) {
    const std::string name = "node" + std::to_string(index);
    all.push_back({.key = {.id = NodeId{static_cast<std::int32_t>(index)}},
                   .endpoints = {{.name = "CONTROLLER", .host = name, .port = quorum_port}},
                   .kraft_versions = {.min = 0, .max = 1}});
    members.push_back({.node = &add_server({.name = name})});
  }
  voters = VoterSet{std::move(all)};
}

void QuorumCluster::start(std::size_t index) {
  members[index].node->start("quorum", [this, index](runtime::World& world) { run_node(world, index); });
}

void QuorumCluster::start_all() {
  for (std::size_t index = 0; index < members.size(); ++index) start(index);
}

void QuorumCluster::resume_all() {
  for (sim::Node* node : nodes) node->resume();
  restart_all();
}

void QuorumCluster::run_node(runtime::World& world, std::size_t index) {
  Member& member = members[index];
  log::LogManagerOptions disk;
  disk.log_dirs = {"/m"};
  disk.cluster_id = test_cluster_id;
  disk.node_id = NodeId{static_cast<std::int32_t>(index)};
  disk.config_of = [this](std::string_view) { return metadata_log_config(segment_bytes); };
  disk.on_dir_failed = [](const std::string&) {};
  log::LogManager manager{world, std::move(disk)};
  const auto refuse = [&](std::string why) { member.failure = std::move(why); };
  if (const auto opened = manager.open(); !opened) return refuse(opened.error().reason);
  manager.start();
  const auto partition = manager.create_log({std::string{metadata_topic_name}, squall::PartitionIndex{0}}, metadata_topic_id);
  if (!partition) return refuse("no metadata log");
  auto log = MetadataLog::open(world, *partition, {.dir = "/m/__cluster_metadata-0", .static_voters = voters});
  if (!log) return refuse(log.error());
  QuorumNodeOptions options;
  options.quorum.local = {.id = NodeId{static_cast<std::int32_t>(index)}, .directory = Uuid{7, index}};
  options.quorum.endpoints = voters.find(options.quorum.local.id)->endpoints;
  options.cluster_id = test_cluster_id;
  options.listener = "CONTROLLER";
  options.on_failure = refuse;
  if (adjust) adjust(options);
  QuorumNode quorum{world, **log, std::move(options)};
  struct Published {
    Member& member;
    ~Published() { member.quorum = nullptr; }
  };
  member.failure.reset();
  member.read = Offset{0};
  member.quorum = &quorum;
  const Published published{member};
  bool asked_to_stop = false;
  const runtime::FiberId main = world.current_fiber();
  member.node->set_stop_handler([&world, &asked_to_stop, main] {
    asked_to_stop = true;
    world.unpark(main);
  });
  quorum.start();
  world.spawn("serve", [&world, &quorum] {
    const auto listener = world.listen({.host = "", .port = quorum_port});
    if (listener) serve_quorum(world, **listener, test_cluster_id, quorum);
  });
  world.spawn("follow", [this, &world, &quorum, index] { follow(world, quorum, index); });
  world.spawn("propose", [this, &world, &quorum] { propose(world, quorum); });
  while (!asked_to_stop) world.park();
  quorum.stop(2s);
  world.sleep_until(end_of_time);  // the test ends it: the other fibers use what is here
}

void QuorumCluster::follow(runtime::World&, QuorumNode& quorum, std::size_t index) {
  Member& member = members[index];
  for (;;) {
    const std::uint64_t seen = quorum.changes(QuorumNode::Change::any);
    // A snapshot stands for what is not in the log.
    if (member.read < quorum.log().log_start()) member.read = quorum.log().log_start();
    while (member.read < quorum.committed()) {
      const auto batches = quorum.log().read_records(member.read, quorum.committed(), 1 << 20);
      if (quorum.failed()) return;
      if (!batches || batches->empty()) {
        failures.push_back(fmt::format("node {} cannot read what is committed at {}", index, member.read));
        return;
      }
      for (const CommittedBatch& batch : *batches) note(batch, index);
      member.read = batches->back().end;
    }
    (void)quorum.wait_for(QuorumNode::Change::any, seen);
  }
}

Offset QuorumCluster::end_of_committed() const { return committed.empty() ? Offset{0} : committed.rbegin()->second.end; }

void QuorumCluster::note(const CommittedBatch& batch, std::size_t index) {
  Batch read{.end = batch.end, .epoch = batch.epoch, .names = {}};
  for (const auto& record : batch.records) read.names.push_back(std::get<protocol::FeatureLevelRecord>(record).name);
  const Offset end = end_of_committed();
  const auto [known, first] = committed.try_emplace(batch.base, read);
  if (first ? batch.base != end : known->second != read) {
    failures.push_back(fmt::format("node {} has another committed batch at {} than others", index, batch.base));
  }
}

void QuorumCluster::propose(runtime::World& world, QuorumNode& quorum) {
  struct Open {
    LeaderEpoch epoch;
    Offset base;
    std::vector<std::string> names;
  };
  Random random = world.fork_random("proposals");
  std::vector<Open> open;
  for (;;) {
    runtime::sleep_for(world, random.between(Duration{1ms}, Duration{40ms}));
    const Quorum& core = quorum.core();
    std::erase_if(open, [&](const Open& one) {
      if (!core.is_leader() || core.epoch() != one.epoch) return true;  // its fate is not known
      const auto count = static_cast<std::int64_t>(one.names.size());
      if (core.high_watermark() < one.base + count) return false;
      for (std::int64_t i = 0; i < count; ++i) promised.emplace_back(one.base + i, one.names[static_cast<std::size_t>(i)]);
      return true;
    });
    const auto leader = quorum.leader();
    if (!proposing || !leader || !leader->self) continue;
    std::vector<std::string> names;
    for (std::uint64_t count = 1 + random.below(3); count > 0; --count) names.push_back("r" + std::to_string(++proposals));
    const auto base = quorum.propose(leader->epoch, batch_of(names), static_cast<std::int32_t>(names.size()));
    if (base) open.push_back({leader->epoch, *base, std::move(names)});
  }
}

std::size_t QuorumCluster::leader() const {
  std::size_t best = no_leader;
  for (std::size_t index = 0; index < members.size(); ++index) {
    const QuorumNode* quorum = members[index].quorum;
    if (quorum == nullptr || members[index].node->state() != sim::NodeState::running) continue;
    if (!quorum->leader() || !quorum->leader()->self) continue;
    if (best == no_leader || quorum->core().epoch() > members[best].quorum->core().epoch()) best = index;
  }
  return best;
}

void QuorumCluster::run_until_led() {
  run_until([&] { return leader() != no_leader; }, "a leader");
}

void QuorumCluster::expect_recovery() {
  const std::size_t before = promised.size();
  run_until([&] { return promised.size() > before + 20; }, "that records are committed again");
  proposing = false;
  run_for(5s);
  for (const Member& member : members) {
    ASSERT_NE(member.quorum, nullptr) << member.failure.value_or("");
    EXPECT_EQ(member.failure, std::nullopt);
    EXPECT_EQ(member.read, end_of_committed()) << member.node->name();
    EXPECT_EQ(member.quorum->committed(), member.quorum->core().log().end()) << member.node->name();
  }
  proposing = true;
}

void QuorumCluster::expect_promises_kept() const {
  EXPECT_TRUE(failures.empty()) << failures.size() << " failures, the first: " << failures.front();
  for (const auto& [offset, name] : promised) {
    auto batch = committed.upper_bound(offset);
    ASSERT_NE(batch, committed.begin()) << name;
    --batch;
    const auto place = static_cast<std::size_t>(offset - batch->first);
    ASSERT_LT(place, batch->second.names.size()) << name << " is lost";
    ASSERT_EQ(batch->second.names[place], name) << "at offset " << offset.value();
  }
}

}  // namespace squall::raft

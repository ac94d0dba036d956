// Compares the reported loss with the segment files on the simulated disks, read without any client, broker or impact code.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <set>

#include "core/protocol/record_batch.h"
#include "sim/model/payload.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/targets/sim/run_scenario.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

// Producers are not idempotent and never time out, so that every record is acknowledged in the end.
std::string lossy_scenario(std::uint64_t seed) {
  return fmt::format(R"toml(title = "x"
[cluster]
brokers = 3
controllers = 1
[cluster.config]
"unclean.leader.election.enable" = "choice(true, false)"
"broker.session.timeout.ms" = 1000
"broker.heartbeat.interval.ms" = 200
"replica.lag.time.max.ms" = 1500
[[topic]]
name = "t"
partitions = 2
replication = {}
[[workload]]
produce = "t"
clients = 2
rate = "30/s"
acks = "choice(0, 1, 1, all, all)"
idempotence = false
request_timeout = "1s"
delivery_timeout = "5m"
[[workload]]
consume = "t"
request_timeout = "1s"
[[fault]]
every = "exponential(2s)"
partition = {{ from = "leader(t/0)", to = "all.servers", for = "uniform(500ms, 3s)" }}
[[fault]]
every = "exponential(3s)"
power_cut = {{ node = "any.broker", for = "uniform(200ms, 2s)" }}
[[fault]]
every = "exponential(3s)"
crash = {{ node = "leader(t/1)", for = "uniform(200ms, 3s)" }}
[run]
duration = "8s"
[expect]
faults_min = 0
read_min = 0
full_isr_after_heal = "< 30s"
)toml",
                     1 + seed % 3);
}

// The offsets of each stored record, by partition, client and sequence.
using StoredRecords = std::map<std::tuple<std::uint32_t, std::uint16_t, std::uint64_t>, std::set<std::int64_t>>;

void read_segment(ByteView bytes, StoredRecords& stored) {
  protocol::Compressor compressor;
  ByteBuffer scratch;
  protocol::BatchCursor cursor{bytes};
  for (protocol::RecordBatchView batch; cursor.next(batch);) {
    auto reader = protocol::RecordReader::open(batch, compressor, scratch, 1 << 20);
    for (protocol::RecordView record; reader.value().next(record);) {
      const RecordTag tag = read_payload(record.value.value()).value();
      if (tag.workload != probe_workload) stored[{tag.partition, tag.client, tag.sequence}].insert(record.offset.value());
    }
  }
}

StoredRecords read_disks(sim::Simulation& simulation) {
  StoredRecords stored;
  for (std::size_t broker = 0; broker < 3; ++broker) {
    for (const std::string& path : {log_dir(0) + "/t-0", log_dir(0) + "/t-1"}) {
      sim::Disk& disk = simulation.node(broker).disk(path);
      const sim::InodeRef directory = disk.names().find(path);
      if (directory == nullptr) continue;
      for (const auto& [name, inode] : directory->directory->entries) {
        if (name.text().ends_with(".log")) read_segment(disk.peek(fmt::format("{}/{}", path, name.text())).value(), stored);
      }
    }
  }
  return stored;
}

std::uint64_t from_environment(const char* name, std::uint64_t fallback) {
  const char* const text = std::getenv(name);
  return text == nullptr ? fallback : std::stoull(text);
}

TEST(LossProperty, ReportedLossAndDuplicatesMatchTheSegmentFiles) {
  const std::uint64_t first = from_environment("SQUALL_TEST_SEED", 1) * 1000;
  const std::uint64_t runs = from_environment("SQUALL_LOSS_RUNS", 24);
  std::set<LossCause> causes;
  for (std::uint64_t seed = first; seed < first + runs; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    StoredRecords stored;
    RunOptions options;
    options.seed = seed;
    sim::Simulation* simulation = nullptr;
    options.ready = [&](sim::Simulation& one) { simulation = &one; };
    options.after_final_read = [&] { stored = read_disks(*simulation); };
    const RunResult result = run_scenario(parse_scenario(lossy_scenario(seed), "x", "x").value(), options).value();
    EXPECT_TRUE(result.findings.empty()) << result.findings.front().what;
    if (!result.findings.empty()) continue;
    ASSERT_EQ(result.tally.records_failed, 0U);

    const Impact& impact = result.impact;
    EXPECT_TRUE(impact.complete);
    EXPECT_EQ(impact.records_lost, static_cast<std::int64_t>(result.tally.records_acked) - std::ssize(stored));
    std::int64_t extra_copies = 0;
    for (const auto& [record, offsets] : stored) extra_copies += std::ssize(offsets) - 1;
    EXPECT_EQ(impact.records_duplicated, extra_copies);
    for (const Loss& loss : impact.losses) {
      EXPECT_NE(loss.cause, LossCause::unexplained);
      causes.insert(loss.cause);
    }

    // Loss that is detected early never exceeds the real loss.
    const std::string bounded = lossy_scenario(seed) + fmt::format("lost_max = {}\n", impact.records_lost);
    EXPECT_TRUE(run_scenario(parse_scenario(bounded, "x", "x").value(), options).value().findings.empty());
  }
  EXPECT_GE(causes.size(), 3U);
}

}  // namespace
}  // namespace squall::scenarios

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "core/protocol/record_batch_builder.h"
#include "sim/model/content/batch_catalog.h"
#include "sim/scenario/plan/node_config.h"
#include "sim/targets/sim/run_scenario.h"
#include "sim/world/object_store.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

// Has keys, headers, tombstones and gaps at random.
ByteBuffer random_workload_batch(Random& random, std::int64_t base) {
  protocol::RecordBatchBuilder builder;
  builder.start({.codec = static_cast<protocol::Codec>(random.below(protocol::codec_count)), .base_offset = Offset{base}});
  const bool varies = random.chance(1, 2);
  const std::array headers{protocol::RecordHeader{"name", as_bytes("value")}};
  std::int64_t time = 1'000;
  for (std::uint64_t sequence = 0, count = 1 + random.below(30); sequence < count; ++sequence) {
    const auto sometimes = [&] { return varies && sequence > 0 && random.chance(1, 3); };
    time += sometimes() ? -200 : static_cast<std::int64_t>(sequence % 11 / 10);
    base += sometimes() ? 2 : 1;
    ByteBuffer value(sometimes() ? payload_bytes_min + random.below(300) : 100);
    write_payload(value, {.client = 3, .partition = 1, .sequence = sequence, .timestamp_ms = time});
    const auto key = sometimes() ? protocol::NullableBytes{ByteView{value}.first(5)} : std::nullopt;
    const auto kept = sometimes() ? std::nullopt : protocol::NullableBytes{value};
    builder.append_at(Offset{base}, time, key, kept, std::span{headers}.first(sometimes() ? 1 : 0));
  }
  protocol::Compressor compressor;
  const ByteView batch = builder.finish(compressor);
  return {batch.begin(), batch.end()};
}

TEST(Payload, EveryFlippedBitAndEveryOtherLengthIsNoticed) {
  ByteBuffer value(105);
  write_payload(value, {.sequence = 7});
  ASSERT_TRUE(read_payload(value));
  for (std::size_t bit = 0; bit < value.size() * 8; ++bit) {
    ByteBuffer corrupt = value;
    corrupt[bit / 8] ^= static_cast<std::uint8_t>(1U << bit % 8);
    ASSERT_FALSE(read_payload(corrupt)) << bit;
    ASSERT_FALSE(read_payload(ByteView{value}.first(bit / 8)));
  }
}

TEST(GeneratedContent, AFileHoldsNoWorkloadBytesHoweverTheWritesAreSplit) {
  Random random{1};
  ByteBuffer log;
  for (std::int64_t base = 0; base < 10'000; base += 100)
    std::ranges::copy(random_workload_batch(random, base), std::back_inserter(log));
  BatchCatalog catalog;
  sim::PageCache cache{1 << 20};
  sim::FileImage file{cache};
  while (file.size() < log.size()) {
    const ByteView rest = ByteView{log}.subspan(file.size());
    file.write(rest.first(std::min<std::size_t>(rest.size(), 70 + random.below(3'000))), file.size(), {}, &catalog);
  }
  EXPECT_EQ(file.held_bytes(), 0U);
  for (int left = 300; left > 0; --left) {
    const std::uint64_t at = random.below(log.size() - 5'000);
    const std::uint64_t length = random.below(5'000);
    ASSERT_TRUE(std::ranges::equal(file.copy(at, length), ByteView{log}.subspan(at, length)));
  }
}

TEST(GeneratedContent, ReplicasShareDescriptorsAndDeletionFreesThem) {
  Random random{2};
  BatchCatalog catalog;
  const ByteBuffer batch = random_workload_batch(random, 0);
  sim::SourcePosition leader = catalog.find_or_add(batch);
  ASSERT_TRUE(leader.source);
  EXPECT_EQ(catalog.find_or_add(batch).source, leader.source);
  EXPECT_EQ(leader.source->size(), batch.size());
  const std::weak_ptr<const sim::ByteSource> source = std::exchange(leader.source, nullptr);
  EXPECT_TRUE(source.expired());
}

TEST(GeneratedContent, FaultsChangeAGeneratedFileExactlyLikeAHeldOne) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    BatchCatalog catalog;
    sim::PageCache cache{1 << 30};
    sim::FileImage held{cache};
    sim::FileImage generated{cache};
    for (std::int64_t step = 0; step < 40; ++step) {
      for (sim::FileImage* const file : {&held, &generated}) {
        Random random{seed * 1'000 + static_cast<std::uint64_t>(step)};
        sim::FrameCatalog* const used = file == &generated ? &catalog : nullptr;
        const std::uint64_t at = random.below(file->size() + 1);
        ByteBuffer batch = random_workload_batch(random, step % 25 * 100);
        switch (random.below(16)) {
          case 0: file->truncate(at, {}); break;
          case 1: file->power_cut(random, {}); break;
          case 2: file->commit(file->mark()); break;
          case 3: file->lose(file->mark()); break;
          case 4: file->plant({0xff}, at); break;
          case 5: file->write(file->copy(at, file->size() - at), at, {}, used); break;
          case 6: file->write(batch, at + 10, {}, used); break;
          case 7: batch[random.below(batch.size())] ^= 4U; [[fallthrough]];
          default: file->write(batch, file->size(), {}, used);
        }
      }
      ASSERT_EQ(generated.copy(0, generated.size()), held.copy(0, held.size())) << seed << " " << step;
      ASSERT_EQ(generated.durable_size(), held.durable_size());
    }
  }
}

TEST(GeneratedContent, EveryPreloadedBatchIsValid) {
  const PreloadedRecords records{.batches = 1'000'000'000, .batch_records = 7, .first_ms = 5, .span_ms = 604'800'000};
  for (const protocol::Codec codec : {protocol::Codec::none, protocol::Codec::zstd}) {
    const PreloadedBatches batches{records, preloaded_batch_pattern(records, 200, codec)};
    for (std::int64_t index = 0; index < records.batches; index = index * 3 + 1) {
      ByteBuffer bytes(batches.position_of(1));
      batches.read(bytes, batches.position_of(index));
      const protocol::RecordBatchView batch{bytes};
      EXPECT_TRUE(batch.validate());
      EXPECT_EQ(batch.next_offset().value(), (index + 1) * 7);
      EXPECT_EQ(batch.max_timestamp_ms(), records.timestamp_ms(index * 7));
    }
  }
}

TEST(GeneratedContent, KeyedPreloadedBatchesAreValidInAnyPieces) {
  const PreloadedRecords records{.batches = 1'000'000'000, .batch_records = 7, .has_keys = true};
  const PreloadedBatches batches{records, preloaded_batch_pattern(records, 200, protocol::Codec::none)};
  for (std::int64_t index = 0; index < records.batches; index = index * 3 + 1) {
    ByteBuffer bytes(batches.position_of(1));
    for (std::size_t at = 0; at < bytes.size(); at += 3) {
      batches.read(MutableBytes{bytes}.subspan(at, std::min<std::size_t>(3, bytes.size() - at)),
                   batches.position_of(index) + at);
    }
    EXPECT_TRUE(protocol::RecordBatchView{bytes}.validate());
    ByteBuffer last_key(8);
    store_be(last_key.data(), preloaded_key(index, 6));
    EXPECT_FALSE(std::ranges::search(bytes, last_key).empty());
  }
}

TEST(DefaultRetention, PermitsDeletionOnlyOfATopicThatGetsOldEnough) {
  Plan plan;
  plan.topics.push_back({.name = "t", .config = {}, .preload_bytes = 1'000, .age_max = std::chrono::hours{143}});
  EXPECT_FALSE(plan.has_retention("t"));
  plan.topics[0].age_max = std::chrono::days{7};
  EXPECT_TRUE(plan.has_retention("t"));
  plan.topics[0].config = {{"retention.ms", "-1"}};
  EXPECT_FALSE(plan.has_retention("t"));
}

TEST(GeneratedContent, ARunHasTheSameTraceAndHoldsNoRecords) {
  const Scenario scenario = parse_scenario(R"toml(title = "x"
cluster = { brokers = 3, controllers = 1, config = { remote.log.manager.task.interval.ms = 500 } }
store = {}
topic = [{ name = "t", replication = 3, config = { remote.storage.enable = true, segment.ms = 1000 } }]
workload = [{ produce = "t", rate = "20/s", record_size = "uniform(1KB, 8KB)" }, { consume = "t" }]
fault = [{ at = "2s", power_cut = { node = "leader(t/0)", for = "1s" } }]
expect = { remote_reads_min = 0 }
run = { duration = "4s" }
)toml",
                                           "x", "x")
                                .value();
  sim::Simulation* simulation = nullptr;
  std::uint64_t on_disks = 0;
  std::uint64_t in_store = 0;
  RunOptions options;
  options.ready = [&](sim::Simulation& started) { simulation = &started; };
  options.after_final_read = [&] {
    on_disks = in_store = 0;
    for (std::size_t node = 0; node < 3; ++node) {
      simulation->node(node).disk(log_dir(0)).names().for_each_file([&](const std::string& path, const sim::Inode& file) {
        if (path.contains("/t-0/") && path.ends_with(".log")) on_disks += file.image.held_bytes();
      });
    }
    for (const auto& [key, object] : simulation->object_store()->bucket().objects()) {
      if (key.ends_with(".log")) in_store += object.bytes.held_bytes();
    }
  };
  const RunResult held = run_scenario(scenario, options).value();
  EXPECT_GT(std::min(on_disks, in_store), 100'000U);
  options.held_bytes = 0;
  const RunResult generated = run_scenario(scenario, options).value();
  EXPECT_EQ(generated.verdict, Verdict::held);
  EXPECT_EQ(generated.trace, held.trace);
  EXPECT_EQ(on_disks + in_store, 0U);
}

}  // namespace
}  // namespace squall::scenarios

// What does not need a cluster: bytes, records, the disk, the network.
#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <vector>

#include "core/base/crc32c.h"
#include "core/log/files.h"
#include "core/log/partition/validation.h"
#include "core/protocol/compression.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/together.h"
#include "tools/squall/calibrate/calibration.h"

namespace squall::tools {
namespace {

using runtime::Cost;

// Lines of a log, more or less: what compresses neither badly nor too well.
ByteBuffer some_text(std::size_t bytes) {
  ByteBuffer text;
  for (std::uint64_t line = 0; text.size() < bytes; ++line) {
    const std::string one = fmt::format("{} order={} amount={}\n", line, line * 2'654'435'761 % 1'000'003, line * line % 9'973);
    text.insert(text.end(), one.begin(), one.end());
  }
  return text;
}

void calibrate_bytes(Calibration& calibration) {
  CountingWorld& world = calibration.world;
  const ByteBuffer text = some_text(std::size_t{16} << 20);
  std::uint32_t sum = 0;
  calibration.price(Cost::checksummed_byte, [&] {
    for (int round = 0; round < 8; ++round) sum = crc32c(text, sum);
    world.charge(Cost::checksummed_byte, 8 * text.size());
  });
  protocol::Compressor compressor;
  ByteBuffer packed;
  packed.push_back(static_cast<std::uint8_t>(sum));  // so that it was needed
  packed.clear();
  calibration.price(Cost::compressed_byte, [&] {
    compressor.compress(protocol::Codec::lz4, text, packed);
    world.charge(Cost::compressed_byte, text.size());
  });
  ByteBuffer unpacked;
  calibration.price(Cost::decompressed_byte, [&] {
    (void)compressor.decompress(protocol::Codec::lz4, packed, unpacked, text.size());
    world.charge(Cost::decompressed_byte, text.size());
  });
}

Calibrated calibrate_records(Calibration& calibration) {
  constexpr int records = 5'000;
  const ByteBuffer value(100, 'x');
  protocol::RecordBatchBuilder builder;
  builder.start({});
  for (int record = 0; record < records; ++record) builder.append(record, std::nullopt, ByteView{value});
  const MutableBytes batch = builder.finish();
  const log::LogConfig config;
  const log::ValidationRequest request{
      .origin = log::AppendOrigin::client, .config = &config, .now_ms = records, .log_end = Offset{0}, .epoch = LeaderEpoch{0}};
  std::vector<log::BatchInfo> batches;
  bool valid = true;
  calibration.price(Cost::record, [&] {
    for (int round = 0; round < 200; ++round) {
      valid = valid && log::validate(calibration.world, batch, request, batches).has_value();
    }
  });
  if (!valid) return std::unexpected("a batch of records is not valid");
  return {};
}

// How long it takes to replace `count` small files durably, so many at once, as a partition does that gets a new leader epoch.
// Each flushes the disk twice: the file, and its name.
std::expected<Duration, std::string> replace_files(const Calibration& calibration, std::size_t count, std::size_t at_once) {
  CountingWorld& world = calibration.world;
  constexpr std::string_view text = "0\n1\n0 0\n";
  std::vector<std::string> folders;
  for (std::size_t folder = 0; folder < at_once; ++folder) {
    folders.push_back(fmt::format("{}/disk-{}", calibration.directory, folder));
    if (const auto made = world.create_dir(folders.back()); !made && made.error() != runtime::IoError::already_exists) {
      return std::unexpected(folders.back() + " cannot be created");
    }
  }
  std::size_t fibers = 0;
  std::size_t files = 0;
  bool written = true;
  const Instant begun = world.now();
  runtime::together(world, "disk", at_once, [&] {
    const std::string path = folders[fibers++] + "/file";
    for (; files < count; ++files) written = log::write_file_atomically(world, path, as_bytes(text)) && written;
  });
  if (!written) return std::unexpected("files cannot be written to " + calibration.directory);
  return world.now() - begun;
}

Calibrated calibrate_disk(Calibration& calibration) {
  constexpr int alone = 50;
  constexpr int together = 1'000;
  const auto one_by_one = replace_files(calibration, alone, 1);
  if (!one_by_one) return std::unexpected(one_by_one.error());
  const auto all_at_once = replace_files(calibration, together, 64);
  if (!all_at_once) return std::unexpected(all_at_once.error());
  calibration.measured.disk.sync_latency = *one_by_one / (2 * alone);
  const std::int64_t turn_ns = std::max<std::int64_t>((*all_at_once / (2 * together)).count(), 1);
  calibration.measured.disk.iops = static_cast<std::uint64_t>(1'000'000'000 / turn_ns);
  return {};
}

// A message to another thread and back. What both spend on it is in the price of a request.
Calibrated calibrate_network(Calibration& calibration) {
  constexpr int rounds = 2'000;
  CountingWorld& world = calibration.world;
  const auto listener = world.listen({.host = "127.0.0.1", .port = 0});
  if (!listener) return std::unexpected("cannot listen on 127.0.0.1");
  const runtime::Endpoint here = (*listener)->local();
  bool echoed = true;
  std::thread other{[here, &echoed] {
    runtime::LinuxWorld its{quietly()};
    its.run([&] {
      const auto connection = its.connect(here, its.now() + std::chrono::seconds{10});
      std::array<std::uint8_t, 1> byte{};
      while (connection) {
        const auto got = (*connection)->read(byte);
        if (!got || *got == 0) return;
        if (!runtime::write_all(**connection, byte)) break;
      }
      echoed = false;
    });
  }};
  const auto connection = (*listener)->accept();
  std::array<std::uint8_t, 1> byte{};
  bool answered = connection.has_value();
  const Instant begun = world.now();
  const Duration spent = thread_time();
  for (int round = 0; answered && round < rounds; ++round) {
    answered = runtime::write_all(**connection, byte) && (*connection)->read(byte) == std::size_t{1};
  }
  const Duration hop = (world.now() - begun) / (2 * rounds) - (thread_time() - spent) / rounds;
  if (connection) (void)(*connection)->end_writing();
  other.join();
  if (!answered || !echoed) return std::unexpected("a connection over 127.0.0.1 failed");
  calibration.measured.network.latency = std::max(hop, Duration{1'000});
  return {};
}

}  // namespace

Calibrated calibrate_machine(Calibration& calibration) {
  calibrate_bytes(calibration);
  return in_turn({[&] { return calibrate_records(calibration); }, [&] { return calibrate_disk(calibration); },
                  [&] { return calibrate_network(calibration); }});
}

}  // namespace squall::tools

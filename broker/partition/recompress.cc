#include "broker/partition/recompress.h"

#include <vector>

#include "core/log/partition/job_scratch.h"
#include "core/log/partition/validation.h"
#include "core/protocol/record_batch.h"
#include "core/protocol/record_batch_builder.h"
#include "core/runtime/job.h"

namespace squall::broker {
namespace {

using protocol::Codec;

Codec codec_of(TopicCompression compression, Codec of_producer) {
  switch (compression) {
    case TopicCompression::producer: return of_producer;
    case TopicCompression::uncompressed: return Codec::none;
    case TopicCompression::gzip: return Codec::gzip;
    case TopicCompression::snappy: return Codec::snappy;
    case TopicCompression::lz4: return Codec::lz4;
    case TopicCompression::zstd: return Codec::zstd;
  }
  return of_producer;
}

Recompressed rebuild_batch(runtime::JobCosts& costs, ByteView bytes, TopicCompression compression,
                           std::optional<std::int32_t> level, std::size_t limit) {
  const protocol::RecordBatchView batch{bytes};
  if (const auto valid = batch.validate_from_producer(); !valid) return {{}, protocol::error_code_of(valid.error())};
  const Codec wanted = codec_of(compression, batch.codec());
  if (wanted == batch.codec()) return {};
  log::JobScratch scratch;
  auto reader = protocol::RecordReader::open(batch, scratch.compressor(), scratch.buffer(), limit);
  if (!reader) return {{}, protocol::error_code_of(reader.error())};
  protocol::RecordBatchBuilder builder;
  builder.start({.codec = wanted,
                 .compression_level = level,
                 .transactional = batch.is_transactional(),
                 .base_offset = batch.base_offset(),
                 .producer_id = batch.producer_id(),
                 .producer_epoch = batch.producer_epoch(),
                 .base_sequence = batch.base_sequence()});
  protocol::RecordView record;
  std::vector<protocol::RecordHeader> headers;
  while (reader->next(record)) {
    headers.clear();
    protocol::HeaderReader from = record.headers();
    protocol::RecordHeader header;
    while (from.next(header)) headers.push_back(header);
    builder.append(record.timestamp_ms, record.key, record.value, headers);
  }
  if (reader->failed()) return {{}, protocol::ErrorCode::invalid_record};
  if (batch.codec() != Codec::none) costs.charge(runtime::Cost::decompressed_byte, scratch.buffer().size());
  costs.charge(runtime::Cost::compressed_byte, batch.codec() == Codec::none ? bytes.size() : scratch.buffer().size());
  const ByteView built = builder.finish(scratch.compressor());
  return {{built.begin(), built.end()}, protocol::ErrorCode::none};
}

}  // namespace

Recompressed recompress(runtime::World& world, const Partition& partition, ByteView bytes) {
  const TopicCompression compression = partition.compression();
  const std::optional<std::int32_t> level = partition.compression_level();
  const std::size_t limit = log::decompression_limit(partition.log().config());
  return runtime::compute(world, runtime::estimated_time(runtime::Cost::compressed_byte, bytes.size()),
                          [&](runtime::JobCosts& costs) { return rebuild_batch(costs, bytes, compression, level, limit); });
}

}  // namespace squall::broker

#include "sim/model/payload.h"

#include <bit>
#include <cstring>

#include "core/base/assert.h"
#include "core/base/uint128.h"

namespace squall::scenarios {
namespace {

static_assert(std::endian::native == std::endian::little, "the filler is stored in the machine's byte order");

std::uint64_t mix_words(std::uint64_t left, std::uint64_t right) {
  const uint128 product = static_cast<uint128>(left ^ 0x9e3779b97f4a7c15U) * (right ^ 0xbf58476d1ce4e5b9U);
  return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64);
}

std::uint64_t payload_hash(const RecordTag& tag, std::size_t size) {
  const std::uint64_t origin = std::uint64_t{tag.workload} << 48 | std::uint64_t{tag.client} << 32 | tag.partition;
  return mix_words(mix_words(origin, tag.sequence), mix_words(static_cast<std::uint64_t>(tag.timestamp_ms), size));
}

// The filler consists of these. Every other word repeats, so that codecs have something to do.
using FillerBlock = std::uint64_t __attribute__((vector_size(16)));
FillerBlock first_filler_block(std::uint64_t hash) { return FillerBlock{0x21216c6c'61757173U, hash}; }
FillerBlock filler_step(std::uint64_t hash) { return FillerBlock{0, std::rotl(hash, 29) | 1U}; }

// Writes pairs of blocks, and returns the number of blocks that it wrote.
#if defined(__x86_64__)
[[gnu::target("avx2")]] std::size_t write_wide_filler(std::uint8_t* to, std::size_t blocks, FillerBlock first,
                                                      FillerBlock step) {
  using Pair = std::uint64_t __attribute__((vector_size(32)));
  Pair pair{first[0], first[1], first[0], first[1] + step[1]};
  const Pair pair_step{0, 2 * step[1], 0, 2 * step[1]};
#pragma GCC unroll 4
  for (std::size_t left = blocks / 2; left > 0; --left, to += sizeof pair, pair += pair_step)
    std::memcpy(to, &pair, sizeof pair);
  return blocks / 2 * 2;
}
#endif

}  // namespace

void write_payload(MutableBytes into, const RecordTag& tag) {
  SQUALL_ASSERT(into.size() >= payload_bytes_min, "a payload holds its tag");
  const std::uint64_t hash = payload_hash(tag, into.size());
  std::uint8_t* at = into.data();
  store_be(at, static_cast<std::uint32_t>(hash));
  store_be(at + 4, tag.workload);
  store_be(at + 6, tag.client);
  store_be(at + 8, tag.partition);
  store_be(at + 12, tag.sequence);
  store_be(at + 20, tag.timestamp_ms);
  at += payload_bytes_min;
  const std::size_t filler = into.size() - payload_bytes_min;
  FillerBlock block = first_filler_block(hash);
  const FillerBlock step = filler_step(hash);
  std::size_t left = filler / sizeof block;
#if defined(__x86_64__)
  if (left >= 16 && __builtin_cpu_supports("avx2")) {
    const std::size_t written = write_wide_filler(at, left, block, step);
    left -= written;
    at += written * sizeof block;
    block += FillerBlock{0, written * step[1]};
  }
#endif
#pragma GCC unroll 4
  for (; left > 0; --left, at += sizeof block, block += step) {
    std::memcpy(at, &block, sizeof block);
  }
  const FillerBlock last = block;
  std::memcpy(at, &last, filler % sizeof last);
}

std::optional<RecordTag> read_payload_tag(ByteView bytes) {
  if (bytes.size() < payload_bytes_min) return std::nullopt;
  const std::uint8_t* at = bytes.data();
  const RecordTag tag{.workload = load_be<std::uint16_t>(at + 4),
                      .client = load_be<std::uint16_t>(at + 6),
                      .partition = load_be<std::uint32_t>(at + 8),
                      .sequence = load_be<std::uint64_t>(at + 12),
                      .timestamp_ms = load_be<std::int64_t>(at + 20)};
  if (load_be<std::uint32_t>(at) != static_cast<std::uint32_t>(payload_hash(tag, bytes.size()))) return std::nullopt;
  return tag;
}

std::optional<RecordTag> read_payload(ByteView bytes) {
  const std::optional<RecordTag> tag = read_payload_tag(bytes);
  if (!tag) return std::nullopt;
  const std::uint64_t hash = payload_hash(*tag, bytes.size());
  const std::uint8_t* at = bytes.data() + payload_bytes_min;
  const std::size_t filler = bytes.size() - payload_bytes_min;
  FillerBlock block = first_filler_block(hash);
  const FillerBlock step = filler_step(hash);
  FillerBlock differs{};
#pragma GCC unroll 4
  for (std::size_t left = filler / sizeof block; left > 0; --left, at += sizeof block, block += step) {
    FillerBlock found;
    std::memcpy(&found, at, sizeof found);
    differs |= found ^ block;
  }
  const FillerBlock last = block;
  if ((differs[0] | differs[1]) != 0 || std::memcmp(at, &last, filler % sizeof last) != 0) return std::nullopt;
  return tag;
}

}  // namespace squall::scenarios

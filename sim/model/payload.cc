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

// The filler consists of blocks of two words. The first repeats, so that codecs have something to do, and the second counts.
class Filler {
 public:
  explicit Filler(std::uint64_t hash) : first_{hash}, step_{std::rotl(hash, 29) | 1U} {}

  // Calls `visit(position, piece)` for consecutive pieces of the first `size` bytes. Each piece is a number or a vector.
  template <class Visit>
  [[gnu::always_inline]] void for_each_piece(std::size_t size, const Visit& visit) const {
    Pair pair{repeated, first_, repeated, first_ + step_};
    const Pair pair_step{0, 2 * step_, 0, 2 * step_};
    std::size_t at = 0;
#pragma GCC unroll 4
    for (std::size_t left = size / sizeof pair; left > 0; --left, at += sizeof pair, pair += pair_step) visit(at, pair);
    for (; at + sizeof repeated <= size; at += sizeof repeated) visit(at, word_at(at));
    for (std::uint64_t rest = word_at(at); at < size; ++at, rest >>= 8U) visit(at, static_cast<std::uint8_t>(rest));
  }

  [[gnu::always_inline]] void write(MutableBytes into) const {
    for_each_piece(into.size(),
                   [to = into.data()](std::size_t at, const auto& piece) { std::memcpy(to + at, &piece, sizeof piece); });
  }

  [[nodiscard, gnu::always_inline]] bool matches(ByteView bytes) const {
    Pair differs{};
    for_each_piece(bytes.size(), [&differs, from = bytes.data()]<class Piece>(std::size_t at, const Piece& piece) {
      Piece found;
      std::memcpy(&found, from + at, sizeof found);
      differs |= (Pair{} | found) ^ piece;
    });
    return (differs[0] | differs[1] | differs[2] | differs[3]) == 0;
  }

 private:
  using Pair = std::uint64_t __attribute__((vector_size(32)));
  static constexpr std::uint64_t repeated = 0x21216c6c'61757173U;

  [[nodiscard]] std::uint64_t word_at(std::size_t at) const { return at % 16 == 0 ? repeated : first_ + (at / 16 * step_); }

  std::uint64_t first_;
  std::uint64_t step_;
};

#if defined(__x86_64__)
[[gnu::target("avx2"), gnu::flatten]] void write_with_avx2(Filler filler, MutableBytes into) { filler.write(into); }
[[gnu::target("avx2"), gnu::flatten]] bool matches_with_avx2(Filler filler, ByteView bytes) { return filler.matches(bytes); }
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
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return write_with_avx2(Filler{hash}, into.subspan(payload_bytes_min));
#endif
  Filler{hash}.write(into.subspan(payload_bytes_min));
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
  const Filler filler{payload_hash(*tag, bytes.size())};
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return matches_with_avx2(filler, bytes.subspan(payload_bytes_min)) ? tag : std::nullopt;
#endif
  return filler.matches(bytes.subspan(payload_bytes_min)) ? tag : std::nullopt;
}

}  // namespace squall::scenarios

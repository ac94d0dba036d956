#include "sim/serve/input.h"

#include <utility>

#include "core/base/assert.h"
#include "core/protocol/reader.h"
#include "core/protocol/writer.h"

namespace squall::scenarios {
namespace {

// Compressing a block of this size stalls the paced loop for about a millisecond.
constexpr std::size_t input_block_bytes = std::size_t{256} << 10U;
constexpr std::int64_t input_time_max_ns = std::int64_t{1} << 56U;  // two years

}  // namespace

void InputWriter::add(const Input& input) {
  SQUALL_ASSERT(input.data.size() <= input_data_max, "an input fits into a block");
  {
    protocol::Writer writer{open_block_};
    writer.integer<std::int64_t>(input.at.time_since_epoch().count());
    writer.integer(std::to_underlying(input.kind));
    writer.integer(input.connection);
    writer.integer(input.broker);
    writer.integer(static_cast<std::uint32_t>(input.data.size()));
    if (!input.data.empty()) writer.raw(input.data);
  }
  if (open_block_.size() >= input_block_bytes) close_block();
}

void InputWriter::close_block() {
  ByteBuffer block(sizeof(std::uint32_t));
  compressor_.compress(protocol::Codec::zstd, open_block_, block, 1);
  store_be(block.data(), static_cast<std::uint32_t>(block.size() - sizeof(std::uint32_t)));
  blocks_.insert(blocks_.end(), block.begin(), block.end());
  open_block_.clear();
}

ByteBuffer InputWriter::finish() {
  if (!open_block_.empty()) close_block();
  return std::exchange(blocks_, {});
}

std::expected<std::optional<Input>, std::string> InputReader::next() {
  if (position_ == block_.size()) {
    if (blocks_.empty()) return std::nullopt;
    protocol::Reader reader{blocks_};
    const ByteView compressed = reader.take(reader.integer<std::uint32_t>());
    if (reader.failed()) return std::unexpected("a block is truncated");
    if (!compressor_.decompress(protocol::Codec::zstd, compressed, block_, 2 * input_data_max)) {
      return std::unexpected("a block cannot be decompressed");
    }
    blocks_ = reader.rest();
    position_ = 0;
  }
  protocol::Reader reader{ByteView{block_}.subspan(position_)};
  Input input;
  input.at = Instant{Duration{reader.integer<std::int64_t>()}};
  input.kind = static_cast<InputKind>(reader.integer<std::uint8_t>());
  input.connection = reader.integer<std::uint64_t>();
  input.broker = reader.integer<NodeIndex>();
  const ByteView data = reader.take(reader.integer<std::uint32_t>());
  if (reader.failed()) return std::unexpected("an entry is truncated");
  if (input.kind < InputKind::open || input.kind > InputKind::stop) return std::unexpected("an entry has an unknown kind");
  if (input.at < last_ || input.at > Instant{Duration{input_time_max_ns}})
    return std::unexpected("an entry has an invalid time");
  input.data.assign(data.begin(), data.end());
  position_ += reader.position();
  last_ = input.at;
  return input;
}

std::expected<void, std::string> check_inputs(ByteView blocks) {
  InputReader reader{blocks};
  bool stopped = false;
  while (true) {
    const auto next = reader.next();
    if (!next) return std::unexpected(next.error());
    const std::optional<Input>& input = *next;
    if (!input) break;
    if (stopped) return std::unexpected("an entry follows the end of the session");
    stopped = input->kind == InputKind::stop;
  }
  if (!stopped) return std::unexpected("the end of the session is missing");
  return {};
}

}  // namespace squall::scenarios

// Everything that enters a served simulation from outside, and its recording (docs/reference/formats/bundle.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/protocol/compression.h"
#include "sim/model/node_index.h"

namespace squall::scenarios {

enum class InputKind : std::uint8_t { open = 1, bytes = 2, close = 3, command = 4, stop = 5 };

struct Input {
  Instant at{};
  InputKind kind = InputKind::stop;
  std::uint64_t connection = 0;  // for open, bytes and close
  NodeIndex broker = 0;          // for open
  ByteBuffer data{};             // the certificate's user; the bytes; the command's text; why the session failed
};

inline constexpr std::size_t input_data_max = std::size_t{4} << 20U;

// Keeps inputs in compressed blocks.
class InputWriter {
 public:
  // Inputs come in the order of their times.
  void add(const Input& input);
  [[nodiscard]] std::size_t size() const { return blocks_.size() + open_block_.size(); }
  [[nodiscard]] ByteBuffer finish();

 private:
  void close_block();

  protocol::Compressor compressor_;
  ByteBuffer blocks_;
  ByteBuffer open_block_;
};

class InputReader {
 public:
  // `blocks` must outlive the reader.
  explicit InputReader(ByteView blocks) : blocks_{blocks} {}
  // Empty after the last input.
  [[nodiscard]] std::expected<std::optional<Input>, std::string> next();

 private:
  protocol::Compressor compressor_;
  ByteView blocks_;
  ByteBuffer block_;
  std::size_t position_ = 0;
  Instant last_{};
};

// Succeeds if every input can be read, and the last one is the only stop.
[[nodiscard]] std::expected<void, std::string> check_inputs(ByteView blocks);

}  // namespace squall::scenarios

// What has been read from a stream and is not yet taken, frame by frame.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <optional>

#include "broker/zookeeper/wire/frame.h"
#include "core/base/bytes.h"

namespace squall::zookeeper {

class Received {
 public:
  explicit Received(std::size_t bytes_max) : bytes_max_{bytes_max} {}

  // The next whole frame, until the next call of anything here: nullopt if it has not come. A length that cannot be is told by
  // `broken`.
  [[nodiscard]] std::optional<ByteView> take() {
    const ByteView rest = ByteView{buffer_}.subspan(taken_, filled_ - taken_);
    if (rest.size() < frame_length_bytes) return std::nullopt;
    const auto length = frame_length(rest, bytes_max_);
    broken_ = !length.has_value();
    if (broken_ || rest.size() - frame_length_bytes < *length) return std::nullopt;
    taken_ += frame_length_bytes + *length;
    return rest.subspan(frame_length_bytes, *length);
  }
  [[nodiscard]] bool broken() const { return broken_; }

  // Where to read to; then tell how much came.
  [[nodiscard]] MutableBytes room() {
    buffer_.erase(buffer_.begin(), buffer_.begin() + static_cast<std::ptrdiff_t>(taken_));
    filled_ -= std::exchange(taken_, 0);
    buffer_.resize(std::max(filled_ * 2, std::size_t{4096}));
    return MutableBytes{buffer_}.subspan(filled_);
  }
  void add(std::size_t bytes) { filled_ += bytes; }

 private:
  std::size_t bytes_max_;
  ByteBuffer buffer_;
  std::size_t taken_ = 0;
  std::size_t filled_ = 0;
  bool broken_ = false;
};

}  // namespace squall::zookeeper

// Splits one direction of a connection into Kafka frames. Each frame starts with its size.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"

namespace squall::protocol {

inline constexpr std::size_t frame_size_bytes = 4;
inline constexpr std::size_t request_head_bytes = 12;  // size, API key, version and correlation id
inline constexpr std::size_t response_head_bytes = 8;  // size and correlation id

// It copies only a frame that arrives in pieces, and only the part that the caller wants.
class FrameSplitter {
 public:
  FrameSplitter() = default;
  // The head is the start of a frame, and includes its size. A frame that claims to be shorter ends with its head.
  explicit FrameSplitter(std::size_t head_bytes) : head_bytes_{head_bytes} {}

  [[nodiscard]] bool is_between_frames() const { return seen_ == 0; }
  // Whether `next` would read none of the next `count` bytes.
  [[nodiscard]] bool ignores(std::size_t count) const {
    return seen_ >= head_bytes_ && seen_ >= wanted_bytes_ && count <= frame_bytes_ - seen_;
  }

  // Consumes `input` up to the end of the next frame. When its head is complete, `on_head(head, frame_bytes)` returns how many
  // bytes of the frame to keep. The head is always kept.
  // Returns the kept bytes, or none if `input` ends first. They may point into `input`, and are valid until the next call.
  template <class OnHead>
  ByteView next(ByteView& input, const OnHead& on_head) {
    if (seen_ == 0) kept_.clear();
    if (seen_ < head_bytes_) {
      const bool is_in_place = seen_ == 0 && input.size() >= head_bytes_;
      if (!is_in_place && !gather(input, head_bytes_, head_bytes_)) return {};
      const std::uint8_t* const head = is_in_place ? input.data() : kept_.data();
      frame_bytes_ = std::max(frame_size_bytes + load_be<std::uint32_t>(head), head_bytes_);
      wanted_bytes_ = std::clamp<std::size_t>(on_head(head, frame_bytes_), head_bytes_, frame_bytes_);
      if (is_in_place && frame_bytes_ <= input.size()) {
        input = input.subspan(frame_bytes_);
        return {head, wanted_bytes_};
      }
    }
    if (!gather(input, frame_bytes_, wanted_bytes_)) return {};
    seen_ = 0;
    return kept_;
  }

  // Keeps the whole frame.
  ByteView next(ByteView& input) {
    return next(input, [](const std::uint8_t* /*head*/, std::size_t frame_bytes) { return frame_bytes; });
  }

 private:
  // Returns whether it has reached `end`, a position in the frame.
  bool gather(ByteView& input, std::size_t end, std::size_t kept_max) {
    const std::size_t count = std::min(end - seen_, input.size());
    kept_.insert(kept_.end(), input.data(), input.data() + std::min(count, kept_max - kept_.size()));
    input = input.subspan(count);
    seen_ += count;
    return seen_ == end;
  }

  std::size_t head_bytes_ = frame_size_bytes;
  // The remaining members describe the current frame.
  std::size_t frame_bytes_ = 0;
  std::size_t wanted_bytes_ = 0;
  std::size_t seen_ = 0;
  ByteBuffer kept_;
};

}  // namespace squall::protocol

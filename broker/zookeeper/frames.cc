#include "broker/zookeeper/frames.h"

#include <algorithm>
#include <cstring>

#include "broker/zookeeper/wire/frame.h"
#include "core/base/overloaded.h"

namespace squall::zookeeper {
namespace {

constexpr std::size_t buffer_bytes = std::size_t{16} << 10;
// Frames that wait are written together up to so many bytes.
constexpr std::size_t write_bytes = std::size_t{64} << 10;

}  // namespace

runtime::Result<void> FrameReader::fill(std::size_t bytes) {
  if (end_ - begin_ >= bytes) return {};
  if (begin_ > 0) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  // A buffer that had to grow for a long frame is not kept for short ones.
  const std::size_t wanted = std::max(bytes, buffer_bytes);
  if (buffer_.size() < wanted || (end_ == 0 && buffer_.size() > wanted)) {
    buffer_.resize(wanted);
    buffer_.shrink_to_fit();
  }
  while (end_ < bytes) {
    const auto got = connection_.read(MutableBytes{buffer_}.subspan(end_));
    if (!got) return std::unexpected(got.error());
    if (*got == 0) return std::unexpected(runtime::IoError::connection_reset);
    end_ += *got;
  }
  return {};
}

runtime::Result<ByteView> FrameReader::peek(std::size_t bytes) {
  if (const auto filled = fill(bytes); !filled) return std::unexpected(filled.error());
  return ByteView{buffer_}.subspan(begin_, bytes);
}

runtime::Result<ByteView> FrameReader::next() {
  const auto head = peek(frame_length_bytes);
  if (!head) return head;
  const auto length = frame_length(*head, bytes_max_);
  if (!length) return std::unexpected(runtime::IoError::invalid_argument);
  if (const auto filled = fill(frame_length_bytes + *length); !filled) return std::unexpected(filled.error());
  const ByteView frame = ByteView{buffer_}.subspan(begin_ + frame_length_bytes, *length);
  begin_ += frame_length_bytes + *length;
  return frame;
}

void Outbox::add(const ByteBuffer& frames) {
  if (ended_ || frames.empty()) return;
  bytes_ += frames.size();
  auto* last = items_.empty() ? nullptr : std::get_if<ByteBuffer>(&items_.back());
  if (last != nullptr && last->size() + frames.size() <= write_bytes) {
    last->insert(last->end(), frames.begin(), frames.end());
  } else {
    items_.emplace_back(frames);
  }
  news_.notify_all();
}

void Outbox::add(std::shared_ptr<const TreeImage> image) {
  if (ended_) return;
  items_.emplace_back(ImageWriter{std::move(image)});
  news_.notify_all();
}

void Outbox::end() {
  ended_ = true;
  news_.notify_all();
}

runtime::Result<void> Outbox::write(runtime::Connection& connection, Item item) {
  if (const auto* frames = std::get_if<ByteBuffer>(&item)) {
    const auto written = runtime::write_all(connection, *frames);
    bytes_ -= frames->size();
    return written;
  }
  auto& image = std::get<ImageWriter>(item);
  ByteBuffer frame(frame_length_bytes);
  while (image.next(frame)) {
    store_be(frame.data(), static_cast<std::int32_t>(frame.size() - frame_length_bytes));
    if (const auto written = runtime::write_all(connection, frame); !written) return written;
    frame.resize(frame_length_bytes);
  }
  return {};
}

void Outbox::run(runtime::Connection& connection) {
  while (true) {
    if (items_.empty() && ended_) break;
    if (items_.empty()) {
      news_.wait();
      continue;
    }
    Item item = std::move(items_.front());
    items_.pop_front();
    const auto written = write(connection, std::move(item));
    if (!written) {
      ended_ = true;
      connection.close();
    }
    drained_.notify_all();
    if (!written) return;
  }
  (void)connection.end_writing();
}

}  // namespace squall::zookeeper

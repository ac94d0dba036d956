// Frames on a connection, each way by a fiber of its own: one reads them, another writes what anybody has left for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <variant>

#include "broker/zookeeper/ensemble/tree/image.h"
#include "core/runtime/condition.h"
#include "core/runtime/world.h"

namespace squall::zookeeper {

class FrameReader {
 public:
  // `bytes_max`: of a frame, its length not counted.
  FrameReader(runtime::Connection& connection, std::size_t bytes_max) : connection_{connection}, bytes_max_{bytes_max} {}

  // May wait. The next frame without its length; good until the next call. Fails with connection_reset when the stream ends,
  // and with invalid_argument for a length that no frame may have.
  [[nodiscard]] runtime::Result<ByteView> next();
  // May wait. The next bytes as they are, which `next` will find again; for what comes before any frame.
  [[nodiscard]] runtime::Result<ByteView> peek(std::size_t bytes);

 private:
  runtime::Result<void> fill(std::size_t bytes);

  runtime::Connection& connection_;
  std::size_t bytes_max_;
  ByteBuffer buffer_;
  std::size_t begin_ = 0;  // [begin_, end_) has been read from the connection and not taken
  std::size_t end_ = 0;
};

// What is to be sent, in order. `run` is the writing fiber's; all else never waits.
class Outbox {
 public:
  // `drained` is told whenever there is less to send, and at the end.
  Outbox(runtime::World& world, runtime::Condition& drained) : drained_{drained}, news_{world} {}

  // Whole frames.
  void add(const ByteBuffer& frames);
  // The image's pieces, a frame each.
  void add(std::shared_ptr<const TreeImage> image);
  // After what is there now the stream ends; nothing is added any more. So it is, too, once the connection has failed.
  void end();
  [[nodiscard]] bool ended() const { return ended_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  // Until the end, or a failure.
  void run(runtime::Connection& connection);

 private:
  using Item = std::variant<ByteBuffer, ImageWriter>;
  runtime::Result<void> write(runtime::Connection& connection, Item item);

  runtime::Condition& drained_;
  runtime::Condition news_;
  std::deque<Item> items_;
  std::size_t bytes_ = 0;
  bool ended_ = false;
};

}  // namespace squall::zookeeper

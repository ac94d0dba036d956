// A connection as the network sees it: two pipes of bytes, one each way, between two sides.
#pragma once

#include <array>
#include <cstdint>
#include <memory>

#include "core/base/bytes.h"
#include "core/base/fifo.h"
#include "core/base/time.h"
#include "core/runtime/io.h"
#include "sim/world/link.h"
#include "sim/world/scheduler.h"
#include "sim/world/tcp_window.h"
#include "sim/world/traffic.h"

namespace squall::sim {

struct Inode;
class Node;
class NodeWorld;
class SimConnection;

// Bytes first in, first out, in one piece; grows as needed.
class ByteQueue {
 public:
  [[nodiscard]] std::size_t size() const { return end_ - begin_; }
  // So many more at the end, for the caller to fill in before the next call.
  [[nodiscard]] MutableBytes extend(std::size_t count) {
    if (count > capacity_ - end_) make_room(count);
    end_ += count;
    return {bytes_.get() + end_ - count, count};
  }
  // Copies the first bytes out and drops them; into.size() <= size().
  void pop(MutableBytes into);
  // `count` queued bytes, starting `offset` bytes after the first.
  [[nodiscard]] MutableBytes view(std::size_t offset, std::size_t count);
  void clear() { begin_ = end_ = 0; }

 private:
  void make_room(std::size_t count);
  std::unique_ptr<std::uint8_t[]> bytes_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

enum class PipeEnd : std::uint8_t { open, finished, reset };

// One direction. Stream positions count bytes from 0.
// Invariant: acked <= read <= delivered <= departed <= written.
struct Pipe {
  struct Segment {
    std::uint64_t end = 0;  // one past its last byte
    Instant arrival;
    std::uint64_t nic_bytes = 0;  // that still need a turn in the receiver's NIC
  };
  // What is left of a write that waits for the window or for bandwidth.
  struct Transfer {
    std::uint64_t bytes = 0;
    std::uint64_t padding = 0;  // the bytes that a scaled run leaves out (data_scale.h); they go first
    Instant ready;
  };
  // Bytes from send_file. As with sendfile(2), the pipe refers to the file's pages until it delivers them.
  struct FileRange {
    std::weak_ptr<const Inode> inode;
    std::uint64_t rewrites = 0;  // of the inode, at the call
    std::uint64_t file_position = 0;
    std::uint64_t begin = 0;  // stream positions
    std::uint64_t end = 0;
  };
  Fifo<FileRange> file_ranges;
  ByteQueue bytes;         // from `read` to `written` + `corked`
  Fifo<Segment> segments;  // under way, in order
  std::uint64_t written = 0;
  std::uint64_t corked = 0;  // behind `written`, and kept until more is
  std::uint64_t delivered = 0;
  std::uint64_t read = 0;
  std::uint64_t acked = 0;   // what the writer knows to have been read
  std::uint64_t staged = 0;  // through the link, waiting for its turn in the receiver's NIC
  Instant staged_until;
  Instant leaves_at;               // what was written is ready to leave then
  Instant last_arrival;            // keeps the order
  Instant armed_at = end_of_time;  // of the arrival event that counts
  PipeEnd end = PipeEnd::open;     // as sent
  PipeEnd seen = PipeEnd::open;    // as delivered
  Instant end_arrival;
  bool held = false;     // blocked on the way since `held_since`
  bool stalled = false;  // by a fault: the writer has no room
  Instant held_since;
  Instant delayed_until;  // by a fault
  Waiter reader;
  Waiter writer;
  Link* link = nullptr;
  std::uint64_t departed = 0;
  Fifo<Transfer> transfers;  // from `departed` to `written`
  TcpWindow window;
  TcpWindow::Grant piece;  // the part of the first transfer that is leaving
  Flow flow;
  std::uint64_t padding_ahead = 0;  // sent for a message that is not complete yet
  Instant timeout_arrival;          // of the last small write that was lost

  // Brings the bytes from `delivered` to `staged` up to date with files that were truncated or overwritten since send_file.
  void reread_file_ranges();
  [[nodiscard]] std::uint64_t unread() const { return delivered - read; }
  // The bytes of all transfers, with their padding.
  [[nodiscard]] std::uint64_t unsent() const;
  [[nodiscard]] bool under_way() const { return !segments.empty() || staged > delivered || end != seen; }
};

struct StreamSide {
  Node* node = nullptr;
  NodeWorld* world = nullptr;
  SimConnection* handle = nullptr;  // null: not accepted yet, closed, or gone
  bool gone = false;                // closed or crashed: bytes that arrive are answered by a reset
  bool write_shut = false;
  bool reset = false;  // reads (after what was delivered) and writes fail
  runtime::Endpoint local;
  runtime::SocketBuffers buffers;
};

// Pipe i carries bytes from side i to side 1 - i. Side 0 connected, side 1 accepted.
struct Stream {
  std::uint64_t serial = 0;
  std::uint32_t slot = 0;
  const Node* intended = nullptr;                // set if a stale name has led the client to another node than this one
  FaultId forgotten = 0;                         // by what lies between the two, by this fault: nothing of it passes any more
  std::unique_ptr<ConnectionObserver> observer;  // null: nobody
  std::array<Pipe, 2> pipes;
  std::array<StreamSide, 2> sides;
  runtime::FiberId connector;  // that called connect

  void leave(std::size_t side) {
    sides[side].gone = true;
    if (observer) observer->gone(side);
  }
};

}  // namespace squall::sim

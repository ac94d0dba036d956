// The bytes that a scaled run leaves out of a connection (data_scale.h), as load on NICs and links.
//
// A write with data arrives only after its padding has passed. Padding moves one socket buffer at a time, like real bytes, so
// that connections share a NIC and a heartbeat does not wait for a whole Fetch response.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "sim/world/data_scale.h"
#include "sim/world/stream.h"

namespace squall::sim {

class Padding {
 public:
  // `scale` must outlive it.
  Padding(const DataScale& scale, std::uint64_t socket_buffer_bytes);

  // Call before the pipe's newest bytes take their turn on the sender's NIC, at `ready`.
  void send(Stream& stream, std::size_t direction, Instant ready);
  // Call before the pipe delivers segments. Postpones the first one whose padding has not passed.
  void advance(Stream& stream, std::size_t direction, Instant now);

 private:
  struct Write {
    std::uint64_t end = 0;  // stream position
    std::uint64_t in_flight = 0;
    std::uint64_t unsent = 0;
  };
  struct Queue {
    std::uint64_t serial = 0;  // of the stream
    std::uint64_t bytes = 0;   // Invariant: the sum over `writes`.
    std::deque<Write> writes{};
  };
  Queue& queue_of(const Stream& stream, std::size_t direction);

  const DataScale& scale_;
  std::uint64_t buffer_bytes_;
  std::uint64_t piece_bytes_;  // several buffers at a large factor, to limit the events per record
  std::vector<Queue> queues_;  // by stream slot and direction
};

}  // namespace squall::sim

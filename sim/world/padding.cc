#include "sim/world/padding.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/world/node_world.h"

namespace squall::sim {
namespace {

// Returns when the bytes have left the sender's NIC and any limited link.
Instant transmit_padding(Stream& stream, std::size_t direction, Instant ready, std::uint64_t bytes) {
  const StreamSide& sender = stream.sides.at(direction);
  Link& link = *stream.pipes.at(direction).link;
  if (!sender.gone) sender.world->metrics().machine().sent_bytes += bytes;
  Instant departed = sender.node->nic_out().take(ready, bytes);
  if (link.bandwidth.rate() != 0) departed = link.bandwidth.take(departed, bytes);
  return link.shared_bandwidth ? link.shared_bandwidth->take(departed, bytes) : departed;
}

}  // namespace

Padding::Padding(const DataScale& scale, std::uint64_t socket_buffer_bytes)
    : scale_{scale},
      buffer_bytes_{socket_buffer_bytes},
      piece_bytes_{std::max(socket_buffer_bytes, std::uint64_t{256} * scale.factor)} {}

Padding::Queue& Padding::queue_of(const Stream& stream, std::size_t direction) {
  const std::size_t index = std::size_t{2} * stream.slot + direction;
  if (index >= queues_.size()) queues_.resize(index + 1);
  Queue& queue = queues_[index];
  if (queue.serial != stream.serial) queue = {.serial = stream.serial};
  return queue;
}

void Padding::send(Stream& stream, std::size_t direction, Instant ready) {
  const std::uint64_t bytes = stream.observer ? stream.observer->take_data_bytes(direction) * (scale_.factor - 1) : 0;
  if (bytes == 0 || !scale_.is_timed || stream.sides[0].node == stream.sides[1].node) return;
  Queue& queue = queue_of(stream, direction);
  const std::uint64_t first = std::min(bytes, buffer_bytes_ - std::min(buffer_bytes_, queue.bytes));
  if (first > 0) (void)transmit_padding(stream, direction, ready, first);
  queue.writes.push_back({.end = stream.pipes.at(direction).written, .in_flight = first, .unsent = bytes - first});
  queue.bytes += bytes;
}

void Padding::advance(Stream& stream, std::size_t direction, Instant now) {
  Queue& queue = queue_of(stream, direction);
  Pipe& pipe = stream.pipes.at(direction);
  const StreamSide& receiver = stream.sides.at(1 - direction);
  if (receiver.gone) queue = {.serial = stream.serial};
  for (Pipe::Segment& segment : pipe.segments) {
    while (segment.arrival <= now && !queue.writes.empty() && queue.writes.front().end <= segment.end) {
      Write& write = queue.writes.front();
      if (const std::uint64_t arrived = std::exchange(write.in_flight, 0); arrived > 0) {
        SQUALL_ASSERT(arrived <= queue.bytes, "a queue counts the padding of all its writes");
        queue.bytes -= arrived;
        receiver.world->metrics().machine().received_bytes += arrived;
        segment.arrival = receiver.node->nic_in().take(now, arrived);
      } else if (write.unsent > 0) {
        write.in_flight = std::min(write.unsent, piece_bytes_);
        write.unsent -= write.in_flight;
        // A connection moves one buffer per link latency.
        const Duration latency =
            (pipe.link->latency + pipe.link->jitter) / 1024 * static_cast<std::int64_t>(write.in_flight * 1024 / buffer_bytes_);
        segment.arrival = transmit_padding(stream, direction, now, write.in_flight) + latency;
      } else {
        queue.writes.pop_front();
      }
    }
    if (segment.arrival > now || queue.writes.empty()) return;
  }
}

}  // namespace squall::sim

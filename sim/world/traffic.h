// Who looks at the bytes that processes send each other: for reports and checks. It sees each direction of a connection in its
// order, and may not wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::sim {

// Of one connection, as long as there is one. Its sides: 0 connected, 1 accepted.
class ConnectionObserver {
 public:
  virtual ~ConnectionObserver() = default;
  // The side gave them to its kernel.
  virtual void written(std::size_t side, ByteView bytes, Instant at) = 0;
  // The other side took so many more of what this one had written out of its own.
  virtual void taken(std::size_t side, std::size_t count, Instant at) = 0;
  // The side has closed it, or its process is dead.
  virtual void gone(std::size_t side) = 0;
  // In a scaled run (data_scale.h): the bytes of data in the messages that the side has completed since the last call.
  virtual std::uint64_t take_data_bytes(std::size_t /*side*/) { return 0; }
};

class TrafficObserver {
 public:
  virtual ~TrafficObserver() = default;
  // Who looks at what these nodes, by index, will send each other; null: nobody.
  virtual std::unique_ptr<ConnectionObserver> connected(std::uint32_t from, std::uint32_t to) = 0;
};

}  // namespace squall::sim

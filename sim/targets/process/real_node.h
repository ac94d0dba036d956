// A node of a run on real processes: a server or a client.
#pragma once

#include <cstdint>

#include "sim/targets/target.h"

namespace squall::scenarios {

// No method waits.
class RealNode {
 public:
  RealNode() = default;
  RealNode(const RealNode&) = delete;
  RealNode& operator=(const RealNode&) = delete;
  virtual ~RealNode() = default;

  // As in `Target`.
  virtual void restart() = 0;
  virtual void request_stop() = 0;
  [[nodiscard]] virtual ProcessState state() const = 0;
  [[nodiscard]] virtual std::uint32_t incarnation() const = 0;

  // Each does nothing if it does not apply to the node's state.
  virtual void kill() = 0;
  virtual void pause() = 0;
  virtual void resume() = 0;
  // Removes the stored data before the next start.
  virtual void wipe() {}
  [[nodiscard]] virtual bool is_stopping() const = 0;
};

}  // namespace squall::scenarios

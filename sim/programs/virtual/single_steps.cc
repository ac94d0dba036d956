#include "sim/programs/virtual/single_steps.h"

#include <array>
#include <cstdint>

#include "core/base/assert.h"

namespace squall::supervisor {

// If SIGTRAP is blocked, the kernel unblocks it at a step, and removes its handler.
SingleSteps::SingleSteps(Tracee& tracee) : tracee_{tracee}, blocked_{tracee.blocked_signals()} {
  SQUALL_ASSERT(tracee.can_step(), "a step does not run a system call");
  if ((blocked_ & signal_bit(SIGTRAP)) != 0) tracee.set_blocked_signals(blocked_ & ~signal_bit(SIGTRAP));
}

SingleSteps::~SingleSteps() {
  if ((blocked_ & signal_bit(SIGTRAP)) != 0) tracee_.set_blocked_signals(blocked_);
}

bool SingleSteps::step() {
  const auto code = tracee_.get<std::array<std::uint8_t, 2>>(tracee_.registers().rip);
  // SYSCALL, CPUID (processor_features.h), INT3 and INT.
  const bool enters_kernel = (code[0] == 0x0F && (code[1] == 0x05 || code[1] == 0xA2)) || code[0] == 0xCC || code[0] == 0xCD;
  const bool reads_trap_flag = code[0] == 0x9C;  // PUSHF
  if (other_stop_ || enters_kernel || reads_trap_flag) return false;
  if (const TraceStop stop = tracee_.step(); stop.kind != TraceStop::Kind::interrupted) other_stop_ = stop;
  return !other_stop_;
}

}  // namespace squall::supervisor

#include "sim/programs/virtual/processor_features.h"

#include <asm/prctl.h>
#include <cpuid.h>
#include <sys/syscall.h>

#include <array>
#include <cstdint>

#include "sim/programs/virtual/signals.h"

namespace squall::supervisor {

// The JVM uses CPUID as a frequent barrier, and has no use for those instructions.
void trap_feature_queries(Tracee& tracee, std::string_view executable) {
  if (!executable.ends_with("/bin/java")) tracee.inject_call(SYS_arch_prctl, {ARCH_SET_CPUID, 0});
}

bool answer_feature_query(Thread& thread, TraceStop stop) {
  using Instruction = std::array<std::uint8_t, 2>;
  user_regs_struct registers = thread.tracee.registers();
  if (stop.kind != TraceStop::Kind::signal || stop.value != SIGSEGV ||
      thread.tracee.get<Instruction>(registers.rip) != Instruction{0x0F, 0xA2})
    return false;
  const auto leaf = static_cast<unsigned>(registers.rax);
  const auto subleaf = static_cast<unsigned>(registers.rcx);
  std::array<unsigned, 4> values{};
  __cpuid_count(leaf, subleaf, values[0], values[1], values[2], values[3]);
  if (leaf == 1) values[1] &= 0x00FF'FFFFU;  // the number of the core
  if (leaf == 1) values[2] &= ~unsigned{bit_RDRND};
  if (leaf == 7 && subleaf == 0) values[1] &= ~unsigned{bit_RDSEED};
  registers.rax = values[0];
  registers.rbx = values[1];
  registers.rcx = values[2];
  registers.rdx = values[3];
  registers.rip += sizeof(Instruction);
  thread.tracee.set_registers(registers);
  restore_fault_handler(thread);
  return true;
}

}  // namespace squall::supervisor

#include "sim/programs/virtual/signals.h"

#include <sys/eventfd.h>
#include <sys/signalfd.h>

#include <bit>
#include <cerrno>
#include <csignal>

#include "sim/programs/virtual/isolation/isolation.h"

namespace squall::supervisor {
namespace {

constexpr SignalSet stop_signals = signal_bit(SIGSTOP) | signal_bit(SIGTSTP) | signal_bit(SIGTTIN) | signal_bit(SIGTTOU);
constexpr SignalSet harmless_signals =
    stop_signals | signal_bit(SIGCHLD) | signal_bit(SIGURG) | signal_bit(SIGWINCH) | signal_bit(SIGCONT);

SignalSet all_pending_signals(const Tracee& tracee) { return tracee.pending_signals(false) | tracee.pending_signals(true); }

// The kernel also queues ignored signals for a traced thread.
SignalSet due_signals(const Thread& thread, SignalSet pending) {
  const Tracee& tracee = thread.tracee;
  const Word mask = thread.call ? thread.call->signal_mask : 0;
  if (pending != 0) pending &= ~(mask != 0 ? tracee.get<SignalSet>(mask) : tracee.blocked_signals());
  if ((pending & harmless_signals) != 0) pending &= ~harmless_signals | tracee.status_field("SigCgt", 16);
  if ((pending & ~harmless_signals) != 0) pending &= ~tracee.status_field("SigIgn", 16);
  return pending;
}

void update_signal_descriptors(Machine& machine, const Process& process, SignalSet pending) {
  for (const auto& [number, descriptor] : process.descriptors) {
    if ((descriptor->signals.value_or(0) & pending) == 0 || is_ready(*descriptor, POLLIN)) continue;
    eventfd_write(descriptor->copy.get(), 1);
    machine.descriptors_changed = true;
  }
}

// As in Linux, a signal for the process goes to the first thread that accepts it.
Thread* route_signals_of(Machine& machine, Process& process) {
  std::optional<SignalSet> unclaimed;
  SignalSet all = 0;
  Thread* receiver = nullptr;
  for (const auto& thread : machine.threads) {
    if (&thread->process != &process) continue;
    if (!unclaimed) unclaimed = thread->tracee.pending_signals(true);
    const SignalSet pending = *unclaimed | thread->tracee.pending_signals(false);
    all |= pending;
    if (pending == 0 || thread->wait == WaitKind::vfork || thread->wait == WaitKind::storage ||
        thread->wait == WaitKind::delayed)
      continue;
    const SignalSet due = due_signals(*thread, pending) | (thread->call ? pending & thread->call->awaited_signals : 0);
    if (due == 0) continue;
    if (receiver == nullptr && (due & *unclaimed) != 0) receiver = thread.get();
    *unclaimed &= ~due;
    if (thread->call) thread->call->is_interrupted = true;
    thread->wake();
  }
  process.has_pending_signals = all != 0;
  if (all != 0) update_signal_descriptors(machine, process, all);
  return receiver;
}

CallState send_signal(Call& call) {
  const int number = call.integer(call.number == SYS_tgkill || call.number == SYS_rt_tgsigqueueinfo ? 2 : 1);
  if (number == 0) return CallState::resumes;
  call.tracee.run_call();
  call.machine.signals_changed = true;
  call.machine.turn.sent_signal = call.number != SYS_tgkill;
  return CallState::resumes;
}

CallState set_fault_action(Call& call) {
  if (call[1] != 0) call.tracee.read(call[1], call.process.fault_action.data(), sizeof call.process.fault_action);
  return CallState::resumes;
}

CallState wait_for_any_signal(Call& call) {
  if (call.number == SYS_rt_sigsuspend) call.pending.signal_mask = call[0];
  return call.wait(WaitKind::time, 0);
}

CallState wait_for_signal_of_set(Call& call) {
  call.pending.awaited_signals = call.tracee.get<SignalSet>(call[0]);
  if ((all_pending_signals(call.tracee) & call.pending.awaited_signals) != 0) {
    if (call.tracee.run_call() > 0)
      call.tracee.put(call[1], shown_signal(call.machine.shared.ids, call.tracee.get<siginfo_t>(call[1])));
    return CallState::resumes;
  }
  call.set_timeout(call.timeout(2));
  return call.wait(WaitKind::time, -EAGAIN);
}

// A real signalfd shows the signals of whoever polls it, and that is the supervisor.
CallState create_signal_descriptor(Call& call) {
  const bool is_new = call.integer(0) < 0;
  const std::int64_t number =
      is_new ? call.tracee.call(SYS_eventfd2, {0, call.number == SYS_signalfd4 ? call[3] : 0}) : call.integer(0);
  const DescriptorPointer descriptor = call.machine.descriptor(call.process, static_cast<int>(number));
  if (descriptor == nullptr || (!is_new && !descriptor->signals)) return call.returns(number < 0 ? number : -EINVAL);
  descriptor->signals = call.tracee.get<SignalSet>(call[1]);
  call.machine.signals_changed = true;
  return call.returns(number);
}

}  // namespace

Thread* route_signals(Machine& machine) {
  Thread* receiver = nullptr;
  for (Process& process : machine.processes) {
    Thread* const found = route_signals_of(machine, process);
    if (found != nullptr && receiver != nullptr) machine.signals_changed = true;  // it is next
    if (receiver == nullptr) receiver = found;
  }
  return receiver;
}

bool has_due_signal(const Thread& thread) { return due_signals(thread, all_pending_signals(thread.tracee)) != 0; }

bool stops_process(const Thread& thread, int number) {
  const SignalSet bit = signal_bit(number) & stop_signals;
  return bit != 0 && (bit & (thread.tracee.status_field("SigCgt", 16) | thread.tracee.status_field("SigIgn", 16))) == 0;
}

void restore_fault_handler(Thread& thread) {
  Tracee& tracee = thread.tracee;
  const auto& action = thread.process.fault_action;
  if (action[0] == 0) return;
  // The status is slow to read, and programs block SIGSEGV only along with the other faults.
  const SignalSet blocked = tracee.blocked_signals();
  if ((blocked & signal_bit(SIGBUS)) == 0 || (tracee.status_field("SigCgt", 16) & signal_bit(SIGSEGV)) != 0) return;
  const Word copy = tracee.scratch_address(sizeof action);
  tracee.put(copy, action);
  tracee.inject_call(SYS_rt_sigaction, {SIGSEGV, copy, 0, sizeof(SignalSet)});
  tracee.set_blocked_signals(blocked | signal_bit(SIGSEGV));
}

CallState read_signal_descriptor(Call& call, const DescriptorPointer& descriptor) {
  if (call.number != SYS_read || call[2] < sizeof(signalfd_siginfo)) return call.returns(-EINVAL);
  eventfd_t count = 0;
  if (is_ready(*descriptor, POLLIN)) eventfd_read(descriptor->copy.get(), &count);
  const SignalSet wanted = descriptor->signals.value_or(0);
  if ((all_pending_signals(call.tracee) & wanted) == 0) {
    return is_blocking(*descriptor) ? call.wait_for(descriptor, POLLIN, 0) : call.returns(-EAGAIN);
  }
  // The program's buffer holds first the set, then the kernel's description, and then the result.
  static_assert(sizeof(siginfo_t) <= sizeof(signalfd_siginfo));
  call.tracee.put(call[1], wanted);
  if (const auto taken = call.tracee.call(SYS_rt_sigtimedwait, {call[1], call[1], 0, sizeof wanted}); taken < 0) {
    return call.returns(taken);
  }
  const auto info = shown_signal(call.machine.shared.ids, call.tracee.get<siginfo_t>(call[1]));
  signalfd_siginfo result{};
  result.ssi_signo = static_cast<std::uint32_t>(info.si_signo);
  result.ssi_code = info.si_code;
  result.ssi_pid = static_cast<std::uint32_t>(info.si_pid);
  result.ssi_uid = info.si_uid;
  result.ssi_status = info.si_status;
  result.ssi_int = info.si_value.sival_int;
  result.ssi_ptr = std::bit_cast<Word>(info.si_value.sival_ptr);
  call.tracee.put(call[1], result);
  call.machine.signals_changed = true;
  return call.returns(sizeof result);
}

std::vector<HandledCalls> signal_calls() {
  return {{send_signal, {SYS_kill, SYS_tkill, SYS_tgkill, SYS_rt_sigqueueinfo, SYS_rt_tgsigqueueinfo, SYS_pidfd_send_signal}},
          {set_fault_action, {SYS_rt_sigaction}},
          {wait_for_any_signal, {SYS_pause, SYS_rt_sigsuspend}},
          {wait_for_signal_of_set, {SYS_rt_sigtimedwait}},
          {create_signal_descriptor, {SYS_signalfd, SYS_signalfd4}}};
}

}  // namespace squall::supervisor

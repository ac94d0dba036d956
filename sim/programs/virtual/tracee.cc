#include "sim/programs/virtual/tracee.h"

#include <elf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <bit>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include "core/base/assert.h"
#include "core/runtime/linux/unique_fd.h"
#include "sim/programs/virtual/watchdog.h"

namespace squall::supervisor {
namespace {

constexpr int call_stop_signal = SIGTRAP | 0x80;
constexpr Word call_instruction_size = 2;
constexpr useconds_t kernel_poll_us = 100;

struct KernelState {
  char letter = 'Z';
  Duration user_time{};
};

KernelState kernel_state_of(pid_t id) {
  const std::string text = read_whole_file(fmt::format("/proc/{0}/task/{0}/stat", id));
  std::istringstream fields{text.substr(text.rfind(')') + 1)};
  KernelState state;
  fields >> state.letter;
  std::array<std::int64_t, 11> numbers{};  // they end with the user time
  for (std::int64_t& number : numbers) fields >> number;
  state.user_time = Duration{std::chrono::seconds{numbers.back()}} / sysconf(_SC_CLK_TCK);
  return state;
}

}  // namespace

std::string read_whole_file(const std::string& path) {
  const runtime::UniqueFd file{open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  std::string text;
  std::array<char, 4096> block;
  for (ssize_t count = 0; (count = ::read(file.get(), block.data(), block.size())) > 0;) {
    text.append(block.data(), static_cast<std::size_t>(count));
  }
  return text;
}

Tracee::Tracee(pid_t id, Duration spin_limit) : id_{id}, spin_limit_{spin_limit} { static_cast<void>(wait()); }

bool Tracee::set_options() const {
  constexpr long options = PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACEEXIT |
                           PTRACE_O_TRACEEXEC | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK;
  return !final_stop_ && ptrace(PTRACE_SETOPTIONS, id_, 0, options) == 0;
}

TraceStop Tracee::wait(Duration cpu_max) {
  using enum TraceStop::Kind;
  std::optional<Duration> cpu_before;
  Duration asleep{};
  int status = 0;
  while (waitpid(id_, &status, __WALL) < 0) {
    SQUALL_ASSERT(errno == EINTR, "only the supervisor reaps a traced thread");
    // The limits count CPU time and sleep, so a busy machine or a slow disk does not reach them.
    const KernelState state = kernel_state_of(id_);
    if (!cpu_before) cpu_before = state.user_time;
    asleep = state.letter == 'S' ? asleep + Watchdog::interval : Duration{};
    if (state.letter == 'R' && state.user_time - *cpu_before >= cpu_max && !std::exchange(is_interrupting_, true))
      syscall(SYS_tkill, id_, SIGSTOP);
    if (asleep > spin_limit_) final_stop_ = {blocked};
    if (state.letter == 'Z') final_stop_ = {exiting};
    if (final_stop_) return *final_stop_;
  }
  return decode(status);
}

TraceStop Tracee::decode(int status) {
  using enum TraceStop::Kind;
  const int event = status >> 16;
  if (!WIFSTOPPED(status)) exit_status_ = status;
  if (exit_status_ || event == PTRACE_EVENT_EXIT) return *(final_stop_ = {exiting});
  if (event == PTRACE_EVENT_SECCOMP) return {TraceStop::Kind::call};
  if (event == PTRACE_EVENT_EXEC) return {executed};
  if (event == 0 && WSTOPSIG(status) == SIGSTOP && std::exchange(is_interrupting_, false)) return {interrupted};
  if (event == 0) return WSTOPSIG(status) == call_stop_signal ? TraceStop{returned} : TraceStop{signal, WSTOPSIG(status)};
  unsigned long child = 0;
  if (ptrace(PTRACE_GETEVENTMSG, id_, 0, &child) != 0) return *(final_stop_ = {exiting});
  return {cloned, static_cast<int>(child)};
}

TraceStop Tracee::resume(int signal, Duration cpu_max) {
  SQUALL_ASSERT(!awaits_replaced_call(), "a call does not run with untranslated arguments");
  if (const long id = std::exchange(clone_result_, 0); id != 0 && run_to_call_stop())
    ptrace(PTRACE_POKEUSER, id_, offsetof(user_regs_struct, rax), id);
  replaced_.reset();
  if (final_stop_) return *final_stop_;
  ptrace(PTRACE_CONT, id_, 0, static_cast<long>(signal));
  const TraceStop stop = note_stop(wait(cpu_max));
  if (!is_interrupting_ || stop.kind != TraceStop::Kind::call) return stop;
  // The thread has reached a call before the interrupt, which must not affect that call. So it takes the interrupt first.
  user_regs_struct before_call = registers_;
  before_call.rax = std::exchange(before_call.orig_rax, ~Word{});
  before_call.rip -= call_instruction_size;
  set_registers(before_call);
  ptrace(PTRACE_CONT, id_, 0, 0);
  return note_stop(wait());
}

TraceStop Tracee::step() {
  SQUALL_ASSERT(can_step(), "a step does not run a system call");
  replaced_.reset();
  TraceStop stop{TraceStop::Kind::interrupted};
  // An interrupt that came too late stops the thread before the instruction.
  while (stop.kind == TraceStop::Kind::interrupted) {
    if (final_stop_) return *final_stop_;
    ptrace(PTRACE_SINGLESTEP, id_, 0, 0);
    stop = note_stop(wait());
  }
  return stop.kind == TraceStop::Kind::signal && stop.value == SIGTRAP ? TraceStop{TraceStop::Kind::interrupted} : stop;
}

TraceStop Tracee::note_stop(TraceStop stop) {
  is_at_entry_ = stop.kind == TraceStop::Kind::call;
  has_result_ = false;
  if (!final_stop_) ptrace(PTRACE_GETREGS, id_, 0, &registers_);
  return stop;
}

std::string Tracee::vector_registers() const {
  constexpr std::size_t size = 2'688;  // up to AVX-512
  // These bytes say which parts are in use, which depends on when the kernel last saved them.
  constexpr std::size_t header_offset = 464;
  constexpr std::size_t header_size = 112;
  std::string bytes(size, '\0');
  iovec space{bytes.data(), bytes.size()};
  if (ptrace(PTRACE_GETREGSET, id_, NT_X86_XSTATE, &space) != 0) ptrace(PTRACE_GETFPREGS, id_, 0, bytes.data());
  return bytes.erase(header_offset, header_size);
}

bool Tracee::run_to_call_stop() {
  while (!final_stop_) {
    ptrace(PTRACE_SYSCALL, id_, 0, 0);
    if (wait().kind == TraceStop::Kind::returned) return true;
  }
  return false;
}

std::int64_t Tracee::run_call() {
  SQUALL_ASSERT(is_at_entry_, "the call has not run yet");
  if (const std::optional<CallArguments> arguments = replaced_) {
    const std::int64_t result = call(call_number(), *arguments);
    set_result(result);
    return result;
  }
  is_at_entry_ = false;
  return run_to_call_stop() ? ptrace(PTRACE_PEEKUSER, id_, offsetof(user_regs_struct, rax), 0) : -ESRCH;
}

void Tracee::enter_call(long number, const CallArguments& arguments) {
  user_regs_struct changed = registers_;
  changed.orig_rax = changed.rax = static_cast<Word>(number);
  changed.rdi = arguments[0];
  changed.rsi = arguments[1];
  changed.rdx = arguments[2];
  changed.r10 = arguments[3];
  changed.r8 = arguments[4];
  changed.r9 = arguments[5];
  if (!is_at_entry_) changed.rip -= call_instruction_size;
  ptrace(PTRACE_SETREGS, id_, 0, &changed);
  if (!is_at_entry_) {
    // The thread returns to user space to repeat its call instruction, and no handler may run there.
    const SignalSet before = blocked_signals();
    set_blocked_signals(~SignalSet{});
    static_cast<void>(run_to_call_stop());
    set_blocked_signals(before);
    is_at_entry_ = true;
  }
}

std::int64_t Tracee::call(long number, const CallArguments& arguments) {
  enter_call(number, arguments);
  replaced_.reset();
  return run_call();
}

void Tracee::make_other_calls(const std::function<void()>& make) {
  user_regs_struct before{};
  ptrace(PTRACE_GETREGS, id_, 0, &before);
  const bool was_at_entry = is_at_entry_;
  const std::optional<CallArguments> replaced = replaced_;
  const std::size_t staged = staged_bytes_;
  make();
  if (was_at_entry && !is_at_entry_) {
    enter_call(call_number(), arguments());
    ptrace(PTRACE_CONT, id_, 0, 0);  // to the filter's stop
    if (!final_stop_) static_cast<void>(wait());
  }
  ptrace(PTRACE_SETREGS, id_, 0, &before);
  replaced_ = replaced;
  staged_bytes_ = staged;
}

std::int64_t Tracee::inject_call(long number, const CallArguments& arguments) {
  constexpr Word call_instruction = 0x050F;
  const user_regs_struct before = registers_;
  const long code = ptrace(PTRACE_PEEKTEXT, id_, before.rip, 0);
  ptrace(PTRACE_POKETEXT, id_, before.rip, call_instruction);
  registers_.rip += call_instruction_size;
  const std::int64_t result = call(number, arguments);
  ptrace(PTRACE_POKETEXT, id_, before.rip, code);
  set_registers(before);
  return result;
}

bool Tracee::execute(pid_t process, std::span<const pid_t> other_threads) {
  SQUALL_ASSERT(is_at_entry_, "the call has not run yet");
  if (replaced_) enter_call(call_number(), *replaced_);
  is_at_entry_ = false;
  ptrace(PTRACE_SYSCALL, id_, 0, 0);
  std::optional<TraceStop> stop;
  if (other_threads.empty()) stop = wait();
  // The kernel waits until the other threads are reaped.
  for (int status = 0; !stop; usleep(kernel_poll_us)) {
    if (waitpid(id_, &status, __WALL | WNOHANG) > 0) stop = decode(status);
    for (const pid_t other : other_threads) {
      if (stop || waitpid(other, &status, __WALL | WNOHANG) <= 0) continue;
      if (status >> 16 == PTRACE_EVENT_EXEC) stop = decode(status);
      if (!stop) ptrace(PTRACE_CONT, other, 0, 0);
    }
  }
  const bool succeeded = stop->kind == TraceStop::Kind::executed;
  if (succeeded) {
    id_ = process;
    static_cast<void>(run_to_call_stop());
  } else {
    set_result(ptrace(PTRACE_PEEKUSER, id_, offsetof(user_regs_struct, rax), 0));
  }
  ptrace(PTRACE_GETREGS, id_, 0, &registers_);
  return succeeded;
}

void Tracee::set_result(std::int64_t value) {
  replaced_.reset();
  has_result_ = true;
  user_regs_struct changed = registers_;
  changed.rax = static_cast<Word>(value);
  if (is_at_entry_) changed.orig_rax = ~Word{};
  ptrace(PTRACE_SETREGS, id_, 0, &changed);
}

void Tracee::set_registers(const user_regs_struct& registers) {
  registers_ = registers;
  ptrace(PTRACE_SETREGS, id_, 0, &registers_);
}

CallArguments Tracee::arguments() const {
  return {registers_.rdi, registers_.rsi, registers_.rdx, registers_.r10, registers_.r8, registers_.r9};
}

// The seccomp filter stays, and fails every traced call from now on. So the thread still cannot reach the real network.
void Tracee::detach_stopped(pid_t process) {
  if (is_at_entry_) set_result(-EINTR);
  syscall(SYS_tgkill, process, id_, SIGSTOP);
  is_detached_ = ptrace(PTRACE_DETACH, id_, 0, 0) == 0;
}

bool Tracee::is_dying() const {
  if (final_stop_) return final_stop_->kind == TraceStop::Kind::exiting;
  siginfo_t info{};
  return ptrace(PTRACE_GETSIGINFO, id_, 0, &info) != 0 ? errno == ESRCH : info.si_code >> 8 == PTRACE_EVENT_EXIT;
}

int Tracee::reap() {
  while (!exit_status_) {
    ptrace(PTRACE_CONT, id_, 0, 0);
    int status = 0;
    const pid_t ended = waitpid(id_, &status, __WALL);
    if (ended < 0 && errno == ECHILD && is_detached_) return SIGKILL;
    SQUALL_ASSERT(ended > 0 || errno == EINTR, "only the supervisor reaps a traced thread");
    if (ended > 0 && !WIFSTOPPED(status)) exit_status_ = status;
  }
  return *exit_status_;
}

void Tracee::leave_as_zombie() const {
  ptrace(PTRACE_CONT, id_, 0, 0);
  while (kernel_state_of(id_).letter != 'Z') usleep(kernel_poll_us);
}

SignalSet Tracee::blocked_signals() const {
  SignalSet set = 0;
  ptrace(PTRACE_GETSIGMASK, id_, sizeof set, &set);
  return set;
}

void Tracee::set_blocked_signals(SignalSet set) const { ptrace(PTRACE_SETSIGMASK, id_, sizeof set, &set); }

std::vector<siginfo_t> Tracee::queued_signals(bool of_process) const {
  std::array<siginfo_t, 16> queued;
  __ptrace_peeksiginfo_args range{
      .off = 0, .flags = of_process ? unsigned{PTRACE_PEEKSIGINFO_SHARED} : 0U, .nr = queued.size()};
  std::vector<siginfo_t> all;
  for (long count = range.nr; count == range.nr; range.off += queued.size()) {
    count = ptrace(PTRACE_PEEKSIGINFO, id_, &range, queued.data());
    if (count > 0) all.insert(all.end(), queued.begin(), queued.begin() + count);
  }
  return all;
}

SignalSet Tracee::pending_signals(bool of_process) const {
  SignalSet set = 0;
  for (const siginfo_t& one : queued_signals(of_process)) set |= signal_bit(one.si_signo);
  return is_interrupting_ ? set & ~signal_bit(SIGSTOP) : set;
}

siginfo_t Tracee::signal_info() const {
  siginfo_t info{};
  ptrace(PTRACE_GETSIGINFO, id_, 0, &info);
  return info;
}

void Tracee::set_signal_info(const siginfo_t& info) const { ptrace(PTRACE_SETSIGINFO, id_, 0, &info); }

std::uint64_t Tracee::status_field(std::string_view name, int base) const {
  const std::string text = read_whole_file(fmt::format("/proc/{}/status", id_));
  const std::size_t line = text.find(fmt::format("\n{}:\t", name));
  if (line == std::string::npos) return 0;
  return std::strtoull(&text[text.rfind('\t', text.find('\n', line + 1))], nullptr, base);
}

std::string Tracee::name() const {
  const std::string text = read_whole_file(fmt::format("/proc/{}/comm", id_));
  return text.substr(0, text.find('\n'));
}

bool Tracee::read(Word address, void* bytes, std::size_t size) const {
  const iovec local{bytes, size};
  const iovec remote{std::bit_cast<void*>(address), size};
  return size == 0 || process_vm_readv(id_, &local, 1, &remote, 1, 0) == static_cast<ssize_t>(size);
}

bool Tracee::write(Word address, const void* bytes, std::size_t size) const {
  const iovec local{const_cast<void*>(bytes), size};
  const iovec remote{std::bit_cast<void*>(address), size};
  if (size == 0 || process_vm_writev(id_, &local, 1, &remote, 1, 0) == static_cast<ssize_t>(size)) return true;
  // A part of the main stack that was never used is not mapped yet. This way of access grows the stack.
  ptrace(PTRACE_PEEKDATA, id_, address, 0);
  return process_vm_writev(id_, &local, 1, &remote, 1, 0) == static_cast<ssize_t>(size);
}

bool Tracee::read_both(Word first, std::span<std::byte> first_bytes, Word second, std::span<std::byte> second_bytes) const {
  const std::array<iovec, 2> local{{{first_bytes.data(), first_bytes.size()}, {second_bytes.data(), second_bytes.size()}}};
  const std::array<iovec, 2> remote{
      {{std::bit_cast<void*>(first), first_bytes.size()}, {std::bit_cast<void*>(second), second_bytes.size()}}};
  return process_vm_readv(id_, local.data(), 2, remote.data(), 2, 0) == std::ssize(first_bytes) + std::ssize(second_bytes);
}

bool Tracee::write_code(Word address, std::string_view code) const {
  for (std::size_t at = 0; at < code.size(); at += sizeof(Word)) {
    auto word = get<std::array<char, sizeof(Word)>>(address + at);
    code.copy(word.data(), word.size(), at);
    if (ptrace(PTRACE_POKETEXT, id_, address + at, std::bit_cast<Word>(word)) != 0) return false;
  }
  return true;
}

std::optional<std::string> Tracee::read_text(Word address) const {
  std::string text;
  for (std::array<char, 512> block; text.size() < PATH_MAX;) {
    const std::size_t size = block.size() - (address + text.size()) % block.size();  // the next page may not be mapped
    if (!read(address + text.size(), block.data(), size)) return std::nullopt;
    const std::size_t length = strnlen(block.data(), size);
    text.append(block.data(), length);
    if (length < size) break;
  }
  return text;
}

void Tracee::map_scratch() {
  scratch_ = static_cast<Word>(inject_call(
      SYS_mmap, {0, scratch_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, ~Word{}, 0}));
  clear_staged();
}

Word Tracee::stage(const void* bytes, std::size_t size) {
  const Word address = scratch_ + staged_bytes_;
  staged_bytes_ += (size + sizeof(Word) - 1) / sizeof(Word) * sizeof(Word);
  SQUALL_ASSERT(staged_bytes_ <= scratch_bytes, "the arguments of one call fit");
  write(address, bytes, size);
  return address;
}

}  // namespace squall::supervisor

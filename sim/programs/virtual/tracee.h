// One thread under ptrace. It is stopped except during a call of `resume`, `call` or `execute`.
#pragma once

#include <sys/types.h>
#include <sys/user.h>

#include <array>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace squall::supervisor {

using Word = std::uint64_t;
using CallArguments = std::array<Word, 6>;
// Bit 0 is signal 1.
using SignalSet = std::uint64_t;

[[nodiscard]] constexpr SignalSet signal_bit(int number) { return SignalSet{1} << static_cast<unsigned>(number - 1); }

// Empty if the file cannot be read.
[[nodiscard]] std::string read_whole_file(const std::string& path);

struct TraceStop {
  enum class Kind : std::uint8_t {
    call,         // before a system call that the filter traces
    returned,     // after a system call
    signal,       // `value` is about to be delivered
    cloned,       // `value` is the id of a new thread or process
    executed,     // a new image is about to start
    exiting,      // it can only be reaped
    interrupted,  // between two instructions
    spinning,     // the same, in a loop that only another thread can end
    computing,    // the same, after a long time in any other code
    blocked,      // still waiting in the kernel, at the limit
  };

  Kind kind{};
  int value = 0;
};

class Tracee {
 public:
  // Waits for the first stop of a new thread. The limit takes effect only if signals interrupt the waits (watchdog.h).
  Tracee(pid_t id, Duration spin_limit);
  // The same for a thread or a process that `parent` has created.
  Tracee(pid_t id, const Tracee& parent) : Tracee{id, parent.spin_limit_} { scratch_ = parent.scratch_; }

  // The kernel's id, which programs do not see.
  [[nodiscard]] pid_t id() const { return id_; }
  // For the first process of a program; its threads and children inherit the options.
  [[nodiscard]] bool set_options() const;

  // Runs to the next stop, and delivers `signal` if it is not 0. Interrupts it after at least `cpu_max` in its own code.
  [[nodiscard]] TraceStop resume(int signal, Duration cpu_max = Duration::max());
  // Whether no system call is still to run.
  [[nodiscard]] bool can_step() const { return clone_result_ == 0 && (!is_at_entry_ || has_result_); }
  // For single_steps.h.
  [[nodiscard]] TraceStop step();
  // Makes a system call that does not block, in place of the one at which the thread is stopped, or after it.
  // Returns a negative errno value on failure. Call `set_result` before resuming.
  std::int64_t call(long number, const CallArguments& arguments);
  // The same at any other stop. It leaves the registers as they were.
  std::int64_t inject_call(long number, const CallArguments& arguments);
  // Before or after a traced call: lets `make` use `call`, and then returns the thread to the same state.
  void make_other_calls(const std::function<void()>& make);
  // `run_call` and `execute` use these arguments, and the program keeps its own in its registers.
  void replace_arguments(std::optional<CallArguments> arguments) { replaced_ = arguments; }
  // Whether the call has replaced arguments, but has neither run nor a result.
  [[nodiscard]] bool awaits_replaced_call() const { return is_at_entry_ && replaced_; }
  // At the stop `cloned`: the result that the call will have.
  void set_clone_result(pid_t id) { clone_result_ = id; }
  // Lets the call at which the thread is stopped run, and keeps its result.
  std::int64_t run_call();
  // The same for execve, which ends the other threads and gives this one the id of the process. Returns whether it succeeded.
  [[nodiscard]] bool execute(pid_t process, std::span<const pid_t> other_threads);
  // The call at which the thread is stopped returns this value, and is skipped if it has not run.
  void set_result(std::int64_t value);
  // Whether it is stopped before its call.
  [[nodiscard]] bool is_at_entry() const { return is_at_entry_; }

  // Leaves the thread stopped for a debugger, without the call at which it waits. It can then only be killed and reaped.
  void detach_stopped(pid_t process);

  // Whether SIGKILL has reached it.
  [[nodiscard]] bool is_dying() const;
  // Lets a dying thread end, and returns its wait status. The first thread of a process must come last.
  int reap();
  // The same for a first thread that exits before the others. It still has to be reaped.
  void leave_as_zombie() const;

  // As at the last stop.
  [[nodiscard]] const user_regs_struct& registers() const { return registers_; }
  void set_registers(const user_regs_struct& registers);
  // The floating-point and vector registers, in the kernel's format.
  [[nodiscard]] std::string vector_registers() const;
  [[nodiscard]] long call_number() const { return static_cast<long>(registers_.orig_rax); }
  [[nodiscard]] CallArguments arguments() const;

  [[nodiscard]] SignalSet blocked_signals() const;
  void set_blocked_signals(SignalSet set) const;
  [[nodiscard]] std::vector<siginfo_t> queued_signals(bool of_process) const;
  [[nodiscard]] SignalSet pending_signals(bool of_process) const;
  // The signal that is about to be delivered.
  [[nodiscard]] siginfo_t signal_info() const;
  void set_signal_info(const siginfo_t& info) const;
  // The last number in a line of /proc/ID/status.
  [[nodiscard]] std::uint64_t status_field(std::string_view name, int base) const;
  [[nodiscard]] std::string name() const;

  // Both return false for a bad address.
  bool read(Word address, void* bytes, std::size_t size) const;
  bool write(Word address, const void* bytes, std::size_t size) const;
  // Fills two buffers with one system call.
  bool read_both(Word first, std::span<std::byte> first_bytes, Word second, std::span<std::byte> second_bytes) const;
  // For read-only memory.
  [[nodiscard]] bool write_code(Word address, std::string_view code) const;
  // Empty for a bad address. It reads at most PATH_MAX bytes.
  [[nodiscard]] std::optional<std::string> read_text(Word address) const;
  // After execve: gives the process memory for the supervisor's use. A goroutine's stack would be too small.
  void map_scratch();
  static constexpr std::size_t scratch_bytes = std::size_t{1} << 20U;
  // The last `size` bytes of that memory.
  [[nodiscard]] Word scratch_address(std::size_t size) const { return scratch_ + scratch_bytes - size; }
  // Both copy data to the next free part of that memory, where it stays until another thread runs or `clear_staged` is called.
  [[nodiscard]] Word stage(const void* bytes, std::size_t size);
  [[nodiscard]] Word stage_text(const std::string& text) { return stage(text.c_str(), text.size() + 1); }
  void clear_staged() { staged_bytes_ = 0; }

  template <class Value>
  [[nodiscard]] Value get(Word address) const {
    alignas(Value) std::array<char, sizeof(Value)> bytes{};
    read(address, bytes.data(), bytes.size());
    return __builtin_bit_cast(Value, bytes);
  }
  // Does nothing for a null pointer.
  template <class Value>
  void put(Word address, const Value& value) const {
    if (address != 0) write(address, &value, sizeof value);
  }

 private:
  [[nodiscard]] TraceStop wait(Duration cpu_max = Duration::max());
  [[nodiscard]] TraceStop note_stop(TraceStop stop);
  [[nodiscard]] TraceStop decode(int status);
  [[nodiscard]] bool run_to_call_stop();
  void enter_call(long number, const CallArguments& arguments);

  pid_t id_;
  Duration spin_limit_;
  user_regs_struct registers_{};
  bool is_at_entry_ = false;
  bool has_result_ = false;
  bool is_interrupting_ = false;  // the supervisor's SIGSTOP is pending
  bool is_detached_ = false;
  std::optional<TraceStop> final_stop_;  // it has ended or is stuck
  std::optional<int> exit_status_;
  std::optional<CallArguments> replaced_;
  pid_t clone_result_ = 0;
  Word scratch_ = 0;
  std::size_t staged_bytes_ = 0;
};

}  // namespace squall::supervisor

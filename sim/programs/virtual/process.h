// The supervisor's record of a program's processes, threads and descriptors.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/linux/unique_fd.h"
#include "sim/programs/virtual/busy_wait.h"
#include "sim/programs/virtual/isolation/image_loader.h"
#include "sim/programs/virtual/isolation/private_files.h"
#include "sim/programs/virtual/isolation/shown_user.h"
#include "sim/programs/virtual/spin_loop.h"
#include "sim/programs/virtual/tracee.h"

namespace squall::supervisor {

struct EmulatedSocket;
struct ProgramTimer;
struct PendingStorageCall;

// An open file description. The supervisor drops it before the program closes it, so its copy keeps nothing alive.
struct Descriptor {
  enum class Kind : std::uint8_t {
    file,    // regular
    other,   // a directory or device, which never blocks either
    random,  // /dev/random or /dev/urandom
    stream,  // a pipe, an eventfd or the like
    socket,
  };

  Kind kind = Kind::other;
  runtime::UniqueFd copy;  // if it can block: for testing readiness while its thread stays stopped
  FileIdentity identity;
  std::string path;
  bool is_original = false;                                   // a regular file in a private directory, but not the run's copy
  runtime::UniqueFd stored_file;                              // a copy, once a `Storage` has needed it
  std::vector<std::pair<std::string, std::uint8_t>> entries;  // of a directory that is being read
  bool is_epoll = false;
  bool reaches_host = false;  // the host has the other end
  std::shared_ptr<EmulatedSocket> emulated;
  // A timerfd and a signalfd are really an eventfd that the supervisor writes.
  std::shared_ptr<ProgramTimer> timer;
  std::optional<SignalSet> signals;
};
using DescriptorPointer = std::shared_ptr<Descriptor>;

struct Process {
  pid_t id = 0;
  runtime::UniqueFd handle;                      // a pidfd
  std::map<int, DescriptorPointer> descriptors;  // those that it has used
  std::map<int, std::shared_ptr<ProgramTimer>> timers;
  std::optional<Tracee> exited_first_thread;
  std::array<Word, 4> fault_action{};  // the kernel's sigaction for SIGSEGV
  bool has_pending_signals = false;
  CallArguments reserved_memory{};  // by `steady_mappings`: the address and the size
  std::string root;                 // after chroot
  std::optional<ShownUser> user;
  // For image_loader.h.
  LoadedProgram next_program;  // of the current execve
  std::string loaded_program;  // its path, once it runs
  // For fast_calls.h.
  Word vdso = 0;
  std::map<Word, std::uint64_t> stops_by_site;
  bool is_patched = false;
  // For preemption.h.
  ProvenLoops proven_loops;
  bool has_computed_long = false;
};

// A word in private memory is identified by its process and address, and one in shared memory by its file and offset.
struct FutexKey {
  const Process* process = nullptr;
  ino_t file = 0;
  Word position = 0;

  bool operator==(const FutexKey&) const = default;
};

enum class WaitKind : std::uint8_t {
  none,
  time,
  futex,
  descriptors,
  child,
  named_pipe,
  vfork,    // no signal ends this one
  storage,  // nor this one
  delayed,  // nor this one: see thread_delays.h
  busy,     // a thread that never waits is slowed down
};

// A system call that has not returned. It is tried again whenever its wait ends.
struct PendingCall {
  bool is_repeated = false;
  bool is_woken = false;  // by FUTEX_WAKE, or by the other end of a named pipe
  bool is_interrupted = false;
  std::optional<Instant> deadline;
  std::optional<Instant> waits_since;
  std::size_t progress = 0;      // bytes
  Word signal_mask = 0;          // the address of the mask that applies during the call, if any
  DescriptorPointer descriptor;  // on which it blocks; it stays open even if another thread closes it
  SignalSet awaited_signals = 0;
  FutexKey futex;
  std::uint32_t futex_bits = 0;
  std::uint64_t futex_order = 0;
  std::shared_ptr<PendingStorageCall> stored;
  std::vector<pollfd> polled;  // the argument of poll
};

// For thread_delays.h.
struct ThreadDelay {
  std::map<std::uint64_t, bool> is_chosen_by{};  // by fault
  std::uint64_t fault = 0;
  Duration left{};
  std::size_t instructions = 0;  // that run first
  bool is_held = false;
  Duration seen_cpu_time{};
  std::string name{};  // of the thread, as it was last read
  std::uint64_t steps_with_name = 0;
};

struct Thread {
  Tracee tracee;
  Process& process;

  // Invariant: a thread runs only if `wait` is `none`.
  WaitKind wait = WaitKind::none;
  Instant wake_at = end_of_time;
  std::vector<std::pair<DescriptorPointer, short>> watched{};  // with poll events
  std::optional<PendingCall> call{};
  int signal = 0;  // to deliver when it resumes

  std::uint64_t watched_at = 0;  // the machine's count of resumptions when none of `watched` was ready
  std::vector<int> recent_descriptors{};
  Word exit_futex = 0;  // the kernel clears this word when the thread exits
  pid_t vfork_parent = 0;
  Duration cpu_time{};
  BusyWaitDetector polling{};
  Instant segment_arrives{};  // see Call::note_segment
  std::uint32_t calls_without_wait = 0;
  std::uint32_t waits_since_idle = 0;       // since all threads of the program last waited at once
  SpinLoop spin_loop{};                     // in which it is stopped
  std::optional<Instant> computes_since{};  // it has been preempted, and has made no call since
  std::uint64_t rests_in_loops = 0;
  Instant loop_proved_at{};
  bool is_reported_as_endless = false;
  ThreadDelay delay{};

  void wake() {
    wait = WaitKind::none;
    wake_at = end_of_time;
    watched.clear();
  }
};

}  // namespace squall::supervisor

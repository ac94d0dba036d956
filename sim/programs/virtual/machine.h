// One start of a program in virtual time: its processes, its clock and its scheduler.
//
// Invariant: at most one thread of a host runs at a time, and none ever waits in the kernel. A thread whose call would block
// stays stopped, and the call is tried again later. The order of all calls therefore depends only on the seed and on what the
// host's user does.
#pragma once

#include <poll.h>

#include <array>
#include <cstdint>
#include <ctime>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "sim/programs/host.h"
#include "sim/programs/virtual/clock_page.h"
#include "sim/programs/virtual/descriptor_exchange.h"
#include "sim/programs/virtual/isolation/ipc_objects.h"
#include "sim/programs/virtual/isolation/process_ids.h"
#include "sim/programs/virtual/launch.h"
#include "sim/programs/virtual/process.h"
#include "sim/programs/virtual/sockets.h"
#include "sim/programs/virtual/thread_delays.h"

namespace squall::supervisor {

// The hardware that programs see.
inline constexpr unsigned virtual_cores = 2;
inline constexpr std::uint64_t virtual_memory_bytes = std::uint64_t{4} << 30U;
inline constexpr Duration uptime_at_start = std::chrono::hours{1};

class Machine;
class StorageCalls;

// A Unix socket that a program has bound. An abstract name starts with a zero.
struct UnixName {
  std::string shown;
  std::string real;
  std::string host_name;
  FileIdentity file{};
};

// The times of a file besides that of its last write, on the virtual wall clock.
struct AttributeTimes {
  std::optional<Duration> created;
  std::optional<Duration> changed;
  std::optional<Duration> set_access;  // by utimensat, as the next
  std::optional<Duration> set_write;
};

// Shared by the programs of a host.
struct SharedState {
  HostOptions options;
  std::unique_ptr<PrivateFiles> files;
  std::set<std::pair<FileIdentity, FileIdentity>> copied_files;  // originals and their copies
  ProcessIds ids;
  std::vector<UnixName> unix_names;
  std::vector<IpcObject> ipc_objects;
  DescriptorExchange exchange;
  std::shared_ptr<ClockPage> clock_page;
  Duration real_start{};                         // files with a later time stamp were changed in this run
  std::map<FileIdentity, ino_t> inode_numbers;   // as programs see them
  std::map<FileIdentity, Duration> write_times;  // on the virtual wall clock
  std::map<FileIdentity, AttributeTimes> attribute_times;
  std::set<std::string> input_files;
  std::uint32_t udp_ports_used = 0;
  std::vector<Machine*> machines;
  std::uint64_t futex_waits = 0;
  ino_t inodes_used = 1;
  std::map<std::string, UniqueFd> storage_directories;  // as they were at their last use

  [[nodiscard]] ino_t inode_number(const FileIdentity& file);
  // Whether the run has copied the file since it was opened.
  [[nodiscard]] bool has_copy(const Descriptor& descriptor) const;
  // A file system may give a new file the inode of a deleted one.
  void note_new_file(const FileIdentity& file);
  FileIdentity note_new_file(const std::string& real_path);
};

struct MachineName {
  std::string host_name;
  std::uint32_t ip = 0;
};

// The results of a turn, which the host reports after it.
struct TurnResult {
  Notifications notifications;
  std::vector<Problem> problems;
  bool used_host_sockets = false;
  bool may_wake_others = false;  // through a file or a socket with a name
  bool sent_signal = false;      // perhaps to another program
  std::optional<Exit> exit;
  bool is_aborted = false;  // by a fatal problem
};

class Machine {
 public:
  Machine(SharedState& its_shared, const MachineName& its_name, SocketTable& its_table, LaunchedProcess first,
          const Launch& launch, Instant start);
  ~Machine();  // kills all processes
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  // ---- for the host ----
  // Runs threads from `start` on, until all wait, there is something for the host, or a short virtual time has passed.
  [[nodiscard]] TurnResult run(Instant start);
  // When `run` has something to do.
  [[nodiscard]] Instant next_turn();
  void signal_first_process(int number);

  // ---- for system calls ----
  // Null if the descriptor is not open. A thread of the process must be in its call, as for `copy_descriptor`.
  [[nodiscard]] DescriptorPointer descriptor(Process& process, int number);
  [[nodiscard]] UniqueFd copy_descriptor(const Process& process, int number);
  [[nodiscard]] bool has_image() const { return shared.files->has_image(file_layer); }
  // Call before the process closes the descriptors `first` to `last`.
  void forget_descriptors(Process& process, int first, int last);
  void note_close() { descriptors_changed = closed_sockets = turn.used_host_sockets = turn.may_wake_others = true; }
  // Carries out the thread's execve.
  void execute(Thread& thread);
  void report(Problem problem);
  void report_file_change(const std::string& path, bool changes_content = true);
  [[nodiscard]] Duration wall_offset() const { return shared.options.wall_start.time_since_epoch() + clock_skew; }

  SharedState& shared;
  const MachineName& name;
  SocketTable& table;
  const std::size_t file_layer;
  const std::optional<ShownUser> user;  // of its first process, at the start
  const std::int64_t memory_max;        // see `Launch`
  Instant now;                          // at most a turn ahead of the host's timer
  Duration clock_skew{};
  Duration cpu_time{};  // the virtual time in which one of its threads ran
  Random schedule;
  Random entropy;
  std::list<Process> processes;
  std::vector<std::unique_ptr<Thread>> threads;  // in the order of their creation
  std::vector<std::weak_ptr<ProgramTimer>> timers;
  std::shared_ptr<StorageCalls> storage;  // null without `Launch::storage`

  ComputationMeter computation;
  TurnResult turn;
  Sockets sockets{*this};
  bool descriptors_changed = false;  // one may have become ready
  bool signals_changed = false;
  bool closed_sockets = false;
  bool has_own_rights = user && !has_image();  // it may be denied a file that the supervisor can reach
  FilePointer just_opened;                     // no call can have changed its status since
  bool depends_on_others = false;              // another program can make one of its descriptors ready

 private:
  // machine.cc: scheduling
  [[nodiscard]] Thread* choose_thread();
  void poll_waiting_threads();
  [[nodiscard]] bool may_miss_event(const Thread& thread) const;
  [[nodiscard]] bool is_turn_over() const;
  [[nodiscard]] bool step(Thread& thread);
  void permit_fast_calls(const Thread& thread, bool is_draw_due);
  [[nodiscard]] TraceStop resume(Thread& thread, bool& takes_time);
  [[nodiscard]] bool run_pending_call(Thread& thread);
  void handle_signal_stop(Thread& thread, int number);
  void handle_preemption(Thread& thread, TraceStop::Kind kind);
  void report_blocked(const Thread& thread);

  // processes.cc: the life cycle
  Process& add_process(pid_t id);
  void add_child(Thread& parent, pid_t id);
  void start_image(Thread& thread);
  void release_vfork_parent(Thread& thread);
  void end_thread(Thread& thread);
  void end_process(Process& process);
  void end_killed_processes();

  pid_t first_process_;
  std::optional<Exit> first_exit_;
  int stop_signal_ = 0;
  std::set<pid_t> stopping_;  // the processes that got it, and still run
  std::array<FileIdentity, 2> output_pipes_;
  std::uint64_t switch_one_in_;  // calls
  ThreadDelays delays_;
  Thread* current_ = nullptr;
  pid_t last_thread_ = 0;  // that ran
  std::int64_t clock_reads_left_ = 0;
  Instant turn_end_;
  std::uint64_t resumptions_ = 0;
  std::uint64_t last_active_resumption_ = 0;  // from a call that does more than to wait
  std::vector<Thread*> runnable_;
  std::vector<pollfd> polled_;
};

}  // namespace squall::supervisor

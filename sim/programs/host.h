// Runs unmodified Linux programs beside a simulation, in virtual or in real time.
//
// A host belongs to one run and one thread. Its programs advance only within the callbacks that it schedules on its `Timer`.
// They share one file system, apart from temporary files. Their TCP connections end at the host's user, who carries the bytes
// on.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "sim/programs/preemption_points.h"
#include "sim/programs/thread_faults.h"

namespace squall::supervisor {

enum class TimeMode : std::uint8_t { virtual_time, real_time };

// The simulation's clock.
class Timer {
 public:
  virtual ~Timer() = default;
  [[nodiscard]] virtual Instant now() const = 0;
  // Never calls `callback` from within this call. A callback does nothing once its host is destroyed.
  virtual void after(Duration delay, std::move_only_function<void()> callback) = 0;
};

inline constexpr std::uint32_t loopback_ip = 0x7F000001;
[[nodiscard]] constexpr bool is_loopback(std::uint32_t ip) { return ip >> 24U == loopback_ip >> 24U; }

// IPv4, in host byte order. The only IPv6 addresses are :: and ::1, which have the `ip` of their IPv4 counterparts.
struct Address {
  std::uint32_t ip = loopback_ip;
  std::uint16_t port = 0;
  bool is_ipv6 = false;

  auto operator<=>(const Address&) const = default;
  [[nodiscard]] std::string to_string() const;
};

// Unique within a `Program`, across its restarts.
using ConnectionId = std::uint64_t;

// The program's end of a TCP connection in virtual time. The host's user carries out its options.
struct SocketState {
  Address local;
  Address peer;
  int send_buffer = 0;  // 0: not set, as in the next three
  int receive_buffer = 0;
  Duration user_timeout{};
  Duration keepalive_idle{};
  Duration keepalive_interval{};
  int keepalive_probes = 0;
  Duration connect_timeout{};
  bool resets_on_close = false;     // because of SO_LINGER or unread bytes
  std::function<void()> on_change;  // of an option; it must not call the program
};

enum class OutputStream : std::uint8_t { out, error };

struct Exit {
  int code = 0;
  int signal = 0;  // not 0 if a signal ended the process
};

// Something that the host cannot do for a program, or that may keep a run from repeating.
struct Problem {
  enum class Kind : std::uint8_t { unsupported_call, spinning_thread, outside_connection, outside_file, client_settings };

  Kind kind{};
  std::string what;  // a sentence about "it", without a full stop; may contain the program's own text
  std::string remedy;
  bool is_fatal = false;  // the host has killed the program, and does not call `exited`
};

// Called only from the host's timer callbacks. A method may call any method of any `Program`, but must not destroy one.
// In virtual time the program stands still after `output`, `wrote_file` and `received` until the simulation's clock has moved,
// so a `kill` at the same instant hits it before its next system call.
class ProgramListener {
 public:
  virtual ~ProgramListener() = default;

  // Not split into lines.
  virtual void output(OutputStream stream, std::string_view text) = 0;
  // The command's first process has exited, and the host has killed the others. Its output and the `closed` of all its
  // connections came before.
  virtual void exited(Exit exit) = 0;
  // Once for each distinct problem of a program.
  virtual void problem(const Problem& problem) = 0;
  // Virtual time only: it has written to, truncated or renamed a regular file.
  virtual void wrote_file(std::string_view /*path*/) {}

  // Virtual time only: it has started or stopped listening on a TCP port. Each program has its own ports.
  virtual void listening(std::uint16_t /*port*/, bool /*is_listening*/) {}
  // Respond with `accept` or `refuse`, at any time. In virtual time this is called for every address, its own ports included.
  virtual void connecting(ConnectionId connection, Address to) = 0;
  virtual void received(ConnectionId connection, ByteView bytes) = 0;
  // It sends no more, but may still read.
  virtual void input_ended(ConnectionId connection) = 0;
  // It has closed the connection, or has cancelled its connect. `input_ended` need not come first.
  virtual void closed(ConnectionId connection) = 0;
};

class Storage;

struct Launch {
  std::vector<std::string> command;              // run without a shell; the first word is looked up in PATH
  std::string directory;                         // absolute, as the programs see it
  std::map<std::string, std::string> variables;  // added to the host's environment
  std::uint64_t seed = 0;                        // of its thread schedule and its random bytes
  // If Squall runs as root, the program runs as this user. Its scratch folder stays writable.
  std::string user{};
  Storage* storage = nullptr;  // virtual time only; it outlives the command
  // In virtual time, each host name has its own /tmp, /var/tmp and /dev/shm. An entry of these becomes common to all programs
  // when another application looks for a file in it, or when a command that `shares_temporary_files` uses it.
  std::string application{};
  bool shares_temporary_files = false;
  const ThreadFaults* thread_faults = nullptr;  // virtual time only; they may change, and outlive the command
  // Virtual time only: the limit that its cgroup shows, or 0. The host's user enforces it.
  std::int64_t memory_max = 0;
  std::optional<std::uint32_t> ip{};  // virtual time only: replaces the one of `Host::add_program`
  // Virtual time only: the directory of this machine that it sees as "/", or empty. It never changes that directory.
  std::string root{};
  std::map<std::string, std::string> mounts{};  // with a `root`: files and directories of this machine, by their paths in it
};

// One command at a time, with all processes that it starts. It can be started again once it has ended.
// Methods never wait in virtual time, never call the listener, and ignore a connection that no longer exists.
class Program {
 public:
  virtual ~Program() = default;  // kills it

  // The address that the program must use to reach `address`; `connecting` reports the latter. In virtual time both are equal.
  // In real time it is a loopback port of this program alone, which stays the same across restarts.
  [[nodiscard]] virtual std::expected<Address, std::string> route(Address address) = 0;

  [[nodiscard]] virtual std::expected<void, std::string> start(const Launch& launch) = 0;
  // Also while paused.
  [[nodiscard]] virtual bool is_running() const = 0;
  // To the first process; see stop_signal.h. A paused program gets it when it resumes.
  virtual void signal(int number) = 0;
  // Ends all its processes, connections and ports at once. The listener gets no further call about them.
  virtual void kill() = 0;
  virtual void set_paused(bool is_paused) = 0;
  // For stacks.h. The ids are those of this process's /proc, and parents come first.
  [[nodiscard]] virtual std::vector<int> process_ids() const { return {}; }
  virtual void signal_process(int /*id*/, int /*number*/) {}
  // Virtual time only: stops tracing the program, and calls `debug` while its processes are stopped. Then it kills them.
  virtual void lend_to_debugger(const std::function<void()>& /*debug*/) {}
  // Virtual time only: how far its wall clock is ahead.
  virtual void set_clock_skew(Duration /*skew*/) {}
  // Virtual time only: from now on it gets its turns and its monotonic clock from this timer. The timer must outlive it, and
  // must not be behind the previous one.
  virtual void use_timer(Timer& /*timer*/) {}

  virtual void accept(ConnectionId connection) = 0;
  // Also ends an established connection. `error` is an errno value. In real time the connection is reset instead.
  virtual void refuse(ConnectionId connection, int error) = 0;
  // Opens a connection to a port of the program. Empty if it does not listen there.
  [[nodiscard]] virtual std::optional<ConnectionId> connect(std::uint16_t port, Address from) = 0;
  // The same for one of its addresses.
  [[nodiscard]] virtual std::optional<ConnectionId> connect_to(Address to, Address from) { return connect(to.port, from); }
  // Queues any amount.
  virtual void send(ConnectionId connection, ByteView bytes) = 0;
  // The queued bytes that do not fit into the program's socket yet.
  [[nodiscard]] virtual std::size_t unsent(ConnectionId connection) const = 0;
  // Null in real time.
  [[nodiscard]] virtual std::shared_ptr<SocketState> socket_state(ConnectionId /*connection*/) const { return nullptr; }
  // While a connection is held, nothing is read from it, so the program's writes block in the end.
  virtual void hold(ConnectionId connection, bool is_held) = 0;
  // The program reads the end of the stream after the queued bytes. It may still send.
  virtual void end_output(ConnectionId connection) = 0;
  // Closes after the queued bytes, or at once with ECONNRESET. The listener gets no further call about it.
  virtual void close(ConnectionId connection, bool is_reset) = 0;
};

// What a thread may do without a rest before virtual time takes it for a busy-wait, and slows it down.
struct BusyLimits {
  std::uint32_t polls = 128'000;
  std::uint32_t calls = 250'000;
  std::uint32_t waits = 50'000;  // while another thread is always running
};

struct HostOptions {
  WallTime wall_start;  // the programs' wall clock when the timer shows 0; virtual time only
  // Virtual time only: the programs' changes to these directories, /tmp, /var/tmp and /dev/shm are private to the run.
  std::vector<std::string> private_directories{};
  // Virtual time only: the host names that resolve, besides localhost.
  std::map<std::string, std::uint32_t> host_names{};
  std::map<std::string, std::optional<std::uint32_t>> dns_records{};  // see `Host::set_dns_record`
  // Virtual time only: the CPU time without a system call after which a thread is preempted in any code, and the time for which
  // it may be blocked in the kernel.
  Duration spin_limit = std::chrono::seconds{10};
  // Virtual time only: whether programs get the environment of this process.
  bool inherits_variables = true;
  // Virtual time only: new directories below /run, and the outside directory that each shows.
  std::map<std::string, std::string> mounts{};
  // Virtual time only: glob patterns for the entries of /tmp, /var/tmp and /dev/shm that are common from the start.
  std::vector<std::string> common_temporary_files{};
  BusyLimits busy_limits{};
  // Virtual time only. The host adds to it.
  std::shared_ptr<PreemptionPoints> preemptions = std::make_shared<PreemptionPoints>();
};

// Destroy its programs first. No process outlives it, or the process that created it.
class Host {
 public:
  virtual ~Host() = default;

  [[nodiscard]] virtual TimeMode mode() const = 0;
  // In virtual time, `host_name` and `ip` are what the program takes for its own. The listener must outlive the program.
  // Programs in one /24 network are replicas, and a datagram for its first address reaches one of them.
  [[nodiscard]] virtual std::unique_ptr<Program> add_program(std::string host_name, std::uint32_t ip,
                                                             ProgramListener& listener) = 0;
  // Adds to `HostOptions::host_names`.
  virtual void add_host_name(const std::string& /*name*/, std::uint32_t /*ip*/) {}
  // Virtual time only: from now on the name server has this name, and /etc/hosts does not. Without an `ip` it does not resolve.
  virtual void set_dns_record(const std::string& /*name*/, std::optional<std::uint32_t> /*ip*/) {}
  // A port for a program to listen on: `wanted` in virtual time, and a free one in real time.
  [[nodiscard]] virtual std::uint16_t listen_port(std::uint16_t wanted) = 0;

  // An empty directory that lasts as long as the host, as the programs see it. In virtual time it is always /run/squall.
  [[nodiscard]] virtual const std::string& run_directory() const = 0;
  // The path by which this process reads and writes what the programs see at `path`, which is within `run_directory`.
  // For an empty path, it is the prefix of all such results.
  [[nodiscard]] virtual std::string outer_path(const std::string& path) const = 0;
  // Virtual time only: a digest of each file from outside the run that a program has opened, by its path, and of each
  // inherited variable, by "$NAME". It reads the files, so call it only for a run that is to be replayed.
  [[nodiscard]] virtual std::map<std::string, std::string> inputs() const { return {}; }
  // For reading any absolute path: each program's copy of a file, or the directories that hold the names of a directory's
  // entries.
  [[nodiscard]] virtual std::vector<std::string> outer_paths(const std::string& path) { return {path}; }
};

// Whether this machine forbids turning off address randomisation, as Docker does by default.
[[nodiscard]] bool has_random_addresses();
inline constexpr std::string_view random_addresses_effect =
    "address randomisation could not be turned off, and a program may order its work by memory addresses; for exact "
    "replays in Docker, add --security-opt seccomp=unconfined";

// The error names the missing permission and its remedy. The timer must outlive the host.
[[nodiscard]] std::expected<std::unique_ptr<Host>, std::string> make_virtual_host(Timer& timer, HostOptions options);
// While a program runs, this host slows the simulation down to the wall clock.
[[nodiscard]] std::expected<std::unique_ptr<Host>, std::string> make_real_host(Timer& timer, HostOptions options);

}  // namespace squall::supervisor

// The host for virtual time. It gives each program its turns on the simulation's timer, and calls the listener between them.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <set>
#include <utility>

#include "core/base/assert.h"
#include "sim/programs/gaps.h"
#include "sim/programs/host.h"
#include "sim/programs/virtual/call.h"
#include "sim/programs/virtual/core_pin.h"
#include "sim/programs/virtual/name_server.h"
#include "sim/programs/virtual/storage_calls.h"
#include "sim/programs/virtual/watchdog.h"

namespace squall::supervisor {
namespace {

// The limit applies to each kind of problem of each program.
constexpr std::size_t distinct_problems_max = 10;

class VirtualProgram final : public Program {
 public:
  VirtualProgram(Timer& timer, SharedState& shared, std::vector<VirtualProgram*>& all, MachineName name,
                 ProgramListener& listener)
      : timer_{&timer}, shared_{shared}, all_{all}, name_{std::move(name)}, listener_{listener} {
    all_.push_back(this);
  }
  ~VirtualProgram() override { std::erase(all_, this); }
  VirtualProgram(const VirtualProgram&) = delete;
  VirtualProgram& operator=(const VirtualProgram&) = delete;

  std::expected<Address, std::string> route(Address address) override { return address; }

  std::expected<void, std::string> start(const Launch& launch) override {
    SQUALL_ASSERT(machine_ == nullptr, "a program runs one command at a time");
    name_.ip = launch.ip.value_or(name_.ip);
    auto first = launch_traced(*shared_.files, launch, name_.host_name, shared_.options);
    if (!first) return std::unexpected(std::move(first.error()));
    // For applications, the report's time mode says so.
    if (launch.application.empty() && has_random_addresses()) touch_gap<"virtual-time-random-addresses">();
    machine_ = std::make_unique<Machine>(shared_, name_, table_, std::move(*first), launch, timer_->now());
    if (launch.storage != nullptr)
      machine_->storage = std::make_shared<StorageCalls>(*machine_, *launch.storage, [this] { schedule(machine_->now); });
    is_running_ = true;
    is_paused_ = false;
    look_again();
    return {};
  }

  [[nodiscard]] bool is_running() const override { return is_running_; }

  void signal(int number) override {
    if (machine_ != nullptr) machine_->signal_first_process(number);
    look_again();
  }

  void kill() override {
    ++kills_;
    is_running_ = false;
    machine_.reset();
    table_.clear();
    notify_others(false);
  }

  [[nodiscard]] std::vector<int> process_ids() const override {
    std::vector<int> ids;
    if (machine_ != nullptr) std::ranges::transform(machine_->processes, std::back_inserter(ids), &Process::id);
    return ids;
  }

  void signal_process(int id, int number) override {
    if (machine_ == nullptr) return;
    ::kill(id, number);
    machine_->signals_changed = true;
    look_again();
  }

  void set_paused(bool is_paused) override {
    is_paused_ = is_paused;
    look_again();
  }

  void set_clock_skew(Duration skew) override { clock_skew_ = skew; }

  void use_timer(Timer& timer) override {
    timer_ = &timer;
    scheduled_ = std::make_shared<std::set<Instant>>();  // cancels the turns on the previous timer
    look_again();
  }

  void lend_to_debugger(const std::function<void()>& debug) override {
    if (machine_ == nullptr) return;
    for (const auto& thread : machine_->threads) thread->tracee.detach_stopped(thread->process.id);
    debug();
    for (const Process& process : machine_->processes)
      syscall(SYS_pidfd_send_signal, process.handle.get(), SIGKILL, nullptr, 0);
    kill();
  }

  void accept(ConnectionId connection) override {
    if (machine_ != nullptr) machine_->sockets.complete(connection, 0);
    look_again();
  }

  void refuse(ConnectionId connection, int error) override {
    if (machine_ != nullptr) machine_->sockets.complete(connection, error);
    table_.close(connection, true);
    look_again();
  }

  std::optional<ConnectionId> connect(std::uint16_t port, Address from) override {
    return connect_to({is_loopback(from.ip) ? loopback_ip : name_.ip, port}, from);
  }

  std::optional<ConnectionId> connect_to(Address to, Address from) override {
    look_again();
    return machine_ != nullptr ? machine_->sockets.offer(to, from) : std::nullopt;
  }

  void send(ConnectionId connection, ByteView bytes) override {
    if (const auto socket = socket_of(connection); socket && socket->has_shut_reading) touch_gap<"virtual-time-socket-reuse">();
    table_.send(connection, bytes);
    look_again();
  }

  [[nodiscard]] std::size_t unsent(ConnectionId connection) const override { return table_.unsent(connection); }

  [[nodiscard]] std::shared_ptr<SocketState> socket_state(ConnectionId connection) const override {
    return socket_of(connection);
  }

  void hold(ConnectionId connection, bool is_held) override {
    table_.hold(connection, is_held);
    const bool changes = is_held ? held_.insert(connection).second : held_.erase(connection) > 0;
    if (changes && !is_held) poll_table_again();
  }

  void end_output(ConnectionId connection) override {
    note_peer_end(connection);
    table_.end_output(connection);
    poll_table_again();
  }

  void close(ConnectionId connection, bool is_reset) override {
    if (is_reset) return refuse(connection, ECONNRESET);
    accept(connection);
    note_peer_end(connection);
    table_.close(connection, false);
  }

 private:
  [[nodiscard]] SocketPointer socket_of(ConnectionId connection) const {
    return machine_ != nullptr ? machine_->sockets.of_connection(connection) : nullptr;
  }

  void note_peer_end(ConnectionId connection) {
    if (const auto socket = socket_of(connection)) socket->has_peer_ended = true;
  }

  void poll_table_again() {
    must_poll_table_ = true;
    look_again();
  }

  void look_again() {
    if (machine_ == nullptr) return;
    machine_->descriptors_changed = true;
    schedule(machine_->now);
  }

  void schedule(Instant at) {
    at = std::max(at, timer_->now() + Duration{1});
    if (at == end_of_time || is_paused_ || (!scheduled_->empty() && *scheduled_->begin() <= at)) return;
    scheduled_->insert(at);
    timer_->after(at - timer_->now(), [this, at, alive = std::weak_ptr{scheduled_}] {
      if (alive.expired()) return;
      scheduled_->erase(at);
      if (machine_ != nullptr && !is_paused_) take_turn();
    });
  }

  void take_turn() {
    if (machine_->now > timer_->now()) return schedule(machine_->now);
    machine_->clock_skew = clock_skew_;
    const TurnResult turn = machine_->run(timer_->now());
    const bool has_ended = turn.exit || turn.is_aborted;
    if (has_ended) machine_.reset();
    if (turn.may_wake_others || turn.sent_signal) notify_others(turn.sent_signal);
    // The listener may kill the program, and start it again.
    const auto is_same = [this, kills = kills_] { return kills == kills_; };
    for (const auto& notify : turn.notifications) {
      if (is_same()) notify(listener_);
    }
    if (is_same() && has_ended) {
      table_.finish();
    } else if (is_same() && (std::exchange(must_poll_table_, false) || turn.used_host_sockets)) {
      machine_->descriptors_changed = true;
      table_.poll();
    }
    for (const Problem& problem : turn.problems) {
      if (!problem.is_fatal) report(problem);
    }
    if (is_same() && has_ended) {
      kill();
      const auto fatal = std::ranges::find_if(turn.problems, &Problem::is_fatal);
      return fatal != turn.problems.end() ? listener_.problem(*fatal) : listener_.exited(*turn.exit);
    }
    if (machine_ != nullptr) schedule(machine_->next_turn());
  }

  void report(const Problem& problem) {
    std::set<std::string>& known = problems_[problem.kind];
    if (known.size() < distinct_problems_max && known.insert(problem.what).second) listener_.problem(problem);
  }

  void notify_others(bool of_signal) {
    for (VirtualProgram* const other : all_) {
      Machine* const machine = other->machine_.get();
      if (other == this || machine == nullptr || !(of_signal || machine->depends_on_others)) continue;
      machine->descriptors_changed = true;
      machine->signals_changed = machine->signals_changed || of_signal;
      other->schedule(machine->next_turn());
    }
  }

  Timer* timer_;
  SharedState& shared_;
  std::vector<VirtualProgram*>& all_;
  MachineName name_;
  ProgramListener& listener_;
  SocketTable table_{listener_};
  std::unique_ptr<Machine> machine_;
  std::shared_ptr<std::set<Instant>> scheduled_ = std::make_shared<std::set<Instant>>();
  std::set<ConnectionId> held_;
  std::map<Problem::Kind, std::set<std::string>> problems_;
  Duration clock_skew_{};
  std::uint64_t kills_ = 0;
  bool is_running_ = false;  // until the listener is notified
  bool is_paused_ = false;
  bool must_poll_table_ = false;
};

std::optional<std::string> digest_of_input(const std::string& path) {
  if (is_within(path, "/proc") || is_within(path, "/sys") || path.contains("/__pycache__/")) return std::nullopt;
  const UniqueFd file{open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  if (!file) return std::nullopt;  // the run has created it
  ByteBuffer block(std::size_t{64} << 10U);
  std::uint64_t digest = 0;
  for (ssize_t count = 0; (count = read(file.get(), block.data(), block.size())) > 0;) {
    digest = XXH3_64bits_withSeed(block.data(), static_cast<std::size_t>(count), digest);
  }
  return fmt::format("{:016x}", digest);
}

class VirtualHost final : public Host {
 public:
  VirtualHost(Timer& timer, HostOptions options) : timer_{timer} { shared_.options = std::move(options); }
  ~VirtualHost() override { SQUALL_ASSERT(programs_.empty(), "a host outlives its programs"); }
  VirtualHost(const VirtualHost&) = delete;
  VirtualHost& operator=(const VirtualHost&) = delete;

  [[nodiscard]] std::expected<void, std::string> open() {
    if (!watchdog_.is_running()) return std::unexpected(missing_permission("another timer", EAGAIN));
    rlimit files{};  // the supervisor has up to two descriptors for each of the programs' sockets
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    if (static const auto tracing = check_tracing(); !tracing) return tracing;
    auto created = PrivateFiles::create(shared_.options, [this](const FileIdentity& original, const FileIdentity& copy) {
      shared_.note_new_file(copy);
      shared_.inode_numbers[copy] = shared_.inode_number(original);
      shared_.copied_files.emplace(original, copy);
    });
    if (!created) return std::unexpected(std::move(created.error()));
    shared_.files = std::move(*created);
    if (!shared_.exchange.open(shared_.files->store())) return std::unexpected(missing_permission("a Unix socket", errno));
    const std::string clock = clock_file_in(shared_.files->store());
    shared_.clock_page = create_clock_file(clock);
    struct stat status{};
    if (shared_.clock_page == nullptr || stat(clock.c_str(), &status) != 0) {
      return std::unexpected(missing_permission("access to the run's files", errno));
    }
    shared_.real_start = duration_of(status.st_mtim);
    return {};
  }

  [[nodiscard]] TimeMode mode() const override { return TimeMode::virtual_time; }

  std::unique_ptr<Program> add_program(std::string host_name, std::uint32_t ip, ProgramListener& listener) override {
    return std::make_unique<VirtualProgram>(timer_, shared_, programs_, MachineName{std::move(host_name), ip}, listener);
  }

  void add_host_name(const std::string& name, std::uint32_t ip) override { shared_.options.host_names[name] = ip; }
  void set_dns_record(const std::string& name, std::optional<std::uint32_t> ip) override {
    shared_.options.host_names.erase(name);
    shared_.options.dns_records[canonical_host_name(name)] = ip;
  }
  std::uint16_t listen_port(std::uint16_t wanted) override { return wanted; }
  [[nodiscard]] const std::string& run_directory() const override { return run_directory_; }
  [[nodiscard]] std::string outer_path(const std::string& path) const override { return shared_.files->outer_path(path); }
  [[nodiscard]] std::vector<std::string> outer_paths(const std::string& path) override {
    return shared_.files->outer_paths(path);
  }

  [[nodiscard]] std::map<std::string, std::string> inputs() const override {
    std::map<std::string, std::string> digests;
    for (const std::string& path : shared_.input_files) {
      if (auto digest = digest_of_input(is_mounted(path) ? shared_.files->find({}, path, true)->real : path))
        digests[path] = std::move(*digest);
    }
    if (!shared_.options.inherits_variables) return digests;
    // A variable may hold a secret, which a longer digest would help to guess.
    for (const auto& [name, value] : inherited_variables()) {
      digests['$' + name] = fmt::format("{:03x}", XXH3_64bits(value.data(), value.size()) & 0xFFFU);
    }
    return digests;
  }

 private:
  [[nodiscard]] bool is_mounted(const std::string& path) const {
    return std::ranges::any_of(shared_.options.mounts, [&](const auto& one) { return is_within(path, one.first); });
  }

  Timer& timer_;
  CorePin pin_;
  Watchdog watchdog_;
  SharedState shared_;
  std::vector<VirtualProgram*> programs_;
  std::string run_directory_{virtual_run_directory};
};

}  // namespace

std::expected<std::unique_ptr<Host>, std::string> make_virtual_host(Timer& timer, HostOptions options) {
  auto host = std::make_unique<VirtualHost>(timer, std::move(options));
  if (auto opened = host->open(); !opened) return std::unexpected(std::move(opened.error()));
  return host;
}

}  // namespace squall::supervisor

#include "sim/serve/live_outside.h"

#include <fmt/format.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <utility>

#include "core/base/text.h"
#include "sim/engine/cluster_run.h"
#include "sim/serve/whole_file.h"

namespace squall::scenarios {
namespace {

// The cluster keeps serving meanwhile, so that the application can leave its groups.
constexpr Duration command_stop_grace = std::chrono::seconds{5};
// The last requests of a command that has exited may still be in a socket.
constexpr Duration command_drain = std::chrono::milliseconds{50};
// In virtual time. A producer with acks=0 may exit while megabytes of its records are still on their way.
constexpr Duration write_drain_max = std::chrono::seconds{5};
// A simulation that is behind catches up before it takes more input, for at most this long. Otherwise a client that sends as
// fast as it can would keep virtual time, and with it all faults and timeouts, almost still.
constexpr Duration poll_interval_max = std::chrono::milliseconds{100};
constexpr Duration lag_warning_interval = std::chrono::seconds{10};
constexpr std::size_t distinct_warnings_max = 20;

std::uint64_t serve_resident_bytes() {
  std::uint64_t size_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream{"/proc/self/statm"} >> size_pages >> resident_pages;
  return resident_pages * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

// Never throws, even if nobody reads standard error any more.
void print_serve_line(std::string_view prefix, std::string_view text) {
  const std::string line = fmt::format("{}: {}\n", prefix, printable(text));
  static_cast<void>(std::fwrite(line.data(), 1, line.size(), stderr));
}

double serve_seconds(Duration duration) { return std::chrono::duration<double>{duration}.count(); }

Json broker_port_json(const BrokerPort& broker) {
  return Json::object({{"id", broker.id}, {"host", broker.advertised_host}, {"port", broker.port}});
}

}  // namespace

std::expected<void, std::string> LiveOutside::open(const Plan& plan) {
  static_cast<void>(std::signal(SIGCHLD, SIG_DFL));  // if it is ignored, the command's status is lost
  if (!options_.command.empty()) {
    auto guard = supervisor::ChildProcess::start_guard();
    if (!guard) return std::unexpected(guard.error());
    guard_.emplace(std::move(*guard));
  }
  if (auto created = create_credentials(plan); !created) return created;
  sigset_t handled;
  sigemptyset(&handled);
  for (const int signal : {SIGINT, SIGTERM, SIGCHLD}) sigaddset(&handled, signal);
  pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  signals_.reset(signalfd(-1, &handled, SFD_NONBLOCK | SFD_CLOEXEC));
  if (!signals_ || control_.descriptor() < 0) return std::unexpected("too many files are open; raise `ulimit -n`");
  std::uint32_t port = options_.first_port;
  for (const ServerPlan& server : plan.servers) {
    if (!server.is_broker) break;
    if (port > UINT16_MAX)
      return std::unexpected(fmt::format("--port: {} would need port {}; choose a lower one", server.name, port));
    if (auto added = ports_.add(server.id, server.name, static_cast<std::uint16_t>(port)); !added) return added;
    if (port != 0) ++port;
  }
  for (const auto& extension : extensions_) {
    const auto variables = extension->open(control_);
    if (!variables) return std::unexpected(variables.error());
    ++open_extensions_;
    variables_.insert(variables_.end(), variables->begin(), variables->end());
  }
  if (options_.recording_bytes_max > 0) recording_.emplace();
  return {};
}

std::expected<void, std::string> LiveOutside::create_credentials(const Plan& plan) {
  if (!plan.security) return {};
  auto directory = supervisor::TemporaryDirectory::create("squall-credentials");
  if (!directory) return std::unexpected(directory.error());
  credentials_directory_ = std::move(*directory);
  credentials_ =
      std::make_unique<ClientCredentials>(plan, *plan.security, credentials_directory_->path(), options_.address.advertised);
  ports_.secure(*credentials_);
  for (const auto& variable : credentials_->variables({})) variables_.emplace_back(variable);
  return credentials_->write_files(credentials_directory_->path());
}

std::expected<void, std::string> LiveOutside::announce(Cluster& run) {
  std::string bootstrap;
  for (std::size_t at = 0; at < ports_.brokers().size(); ++at) {
    if (run.servers[at].absent) continue;
    bootstrap += fmt::format("{}{}:{}", bootstrap.empty() ? "" : ",", options_.address.advertised, ports_.brokers()[at].port);
  }
  variables_.insert(variables_.begin(), {"BOOTSTRAP_SERVERS", bootstrap});
  Json ready = Json::object();
  std::string line;
  for (auto [name, value] : variables_) {
    if (!line.empty() && !name.starts_with("SQUALL_")) continue;  // the others may hold a password
    line += fmt::format("{}{}={}", line.empty() ? "" : " ", name, value);
    for (char& letter : name) letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    ready.add(name, value);
  }
  ready.add({{"brokers", Json::array(ports_.brokers(), broker_port_json)}, {"pid", getpid()}});
  if (!options_.ready_file.empty() && !tools::write_whole(options_.ready_file, ready.dump() + "\n")) {
    return std::unexpected(options_.ready_file + " cannot be written");
  }
  print_serve_line("ready", line);
  if (const std::string warning = options_.address.warning(); !warning.empty()) warn(warning);
  if (!guard_) return {};
  auto command = supervisor::ChildProcess::start({.command = options_.command,
                                                  .output_descriptor = options_.command_output_to_stderr ? STDERR_FILENO : -1,
                                                  .variables = variables_,
                                                  .guard = guard_->pid()});
  if (!command) return std::unexpected(command.error());
  command_.emplace(std::move(*command));
  return {};
}

void LiveOutside::start_serving(ServedCluster& cluster) {
  cluster_ = &cluster;
  Cluster& run = cluster.run().cluster;
  if (const auto listening = ports_.follow(cluster); !listening) warn(listening.error());
  if (const auto announced = announce(run); !announced) {
    start_error_ = announced.error();
    stop_at_ = Clock::now();
  }
  ready_at_ = Clock::now();
  pacer_ = supervisor::Pacer{ready_at_, run.now()};
  horizon_ = run.now();
}

void LiveOutside::stop_serving() {
  cluster_ = nullptr;
  release();
  // Ctrl-C now ends the program at once.
  signalfd_siginfo ignored{};
  while (read(signals_.get(), &ignored, sizeof ignored) > 0) {
  }
  sigset_t interrupt;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  pthread_sigmask(SIG_UNBLOCK, &interrupt, nullptr);
}

void LiveOutside::release() {
  command_.reset();
  guard_.reset();
  ports_.close();
  credentials_directory_.reset();
  control_.close();
  for (ControlQueue::Call& call : std::exchange(commands_, {})) call.reply.set_value(std::nullopt);
  while (open_extensions_ > 0) extensions_[--open_extensions_]->close();
}

Instant LiveOutside::wait(Instant now, Instant limit) {
  if (const Clock::time_point host = Clock::now(); pacer_.note_lag(host, limit) && host >= next_lag_warning_) {
    next_lag_warning_ = host + lag_warning_interval;
    print_serve_line("warning",
                     fmt::format("the simulation cannot keep pace, and is {:.1f} s behind the wall clock; clients see "
                                 "a slower cluster; reduce the load or free a CPU core",
                                 serve_seconds(pacer_.slipped())));
  }
  if (const auto listening = ports_.follow(*cluster_); !listening) warn(listening.error());
  while (inputs_.empty()) {
    const Duration ahead = limit - pacer_.virtual_time(Clock::now());
    if (ahead <= Duration{} && Clock::now() < last_poll_ + poll_interval_max) break;
    poll_host(std::max(Duration{}, ahead));
    const Clock::time_point host = Clock::now();
    last_poll_ = host;
    check_limits(host);
    const Instant at = std::clamp(pacer_.virtual_time(host), now + Duration{1}, limit);
    for (Input& input : inputs_) input.at = at;
    if (at == limit) break;
  }
  horizon_ = inputs_.empty() ? limit : std::min(limit, inputs_.front().at);
  return horizon_;
}

void LiveOutside::poll_host(Duration timeout) {
  polled_ = {{signals_.get(), POLLIN, 0}, {control_.descriptor(), POLLIN, 0}};
  ports_.watch(*cluster_, polled_);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(timeout);
  const timespec span{.tv_sec = seconds.count(), .tv_nsec = (timeout - seconds).count()};
  if (ppoll(polled_.data(), polled_.size(), &span, nullptr) <= 0) return;
  if (const auto handled = ports_.handle(std::span{polled_}.subspan(2), inputs_); !handled) warn(handled.error());
  if (polled_[0].revents != 0) handle_signals();
  if (polled_[1].revents != 0) handle_control_calls();
}

void LiveOutside::handle_signals() {
  signalfd_siginfo info{};
  while (read(signals_.get(), &info, sizeof info) > 0) {
    const auto signal = static_cast<int>(info.ssi_signo);
    if (signal != SIGCHLD) {
      begin_stop(fmt::format("the command was stopped, because squall received {}", signal == SIGINT ? "SIGINT" : "SIGTERM"),
                 signal);
    }
  }
  const std::optional<supervisor::ExitStatus> status = command_ ? command_->exit_status() : std::nullopt;
  if (!status) return;
  command_.reset();
  stop_at_ = Clock::now() + command_drain;
  if (status->signal == 0) exit_code_ = status->code;
  if (!failure_.empty() || exit_code_ == 0) return;
  failure_ = exit_code_ ? fmt::format("the command exited with code {}", *exit_code_)
                        : fmt::format("the command was killed by signal {} ({})", status->signal, strsignal(status->signal));
}

void LiveOutside::handle_control_calls() {
  for (ControlQueue::Call& call : control_.take()) {
    if (call.query) {
      call.reply.set_value(call.query(cluster_->run()));
    } else {
      inputs_.push_back({.kind = InputKind::command, .data = {call.command.begin(), call.command.end()}});
      commands_.push_back(std::move(call));
    }
  }
  if (control_.stop_requested()) begin_stop("the command was stopped through the control API", SIGTERM);
}

void LiveOutside::begin_stop(std::string failure, int signal) {
  if (stop_at_) return;
  stop_at_ = Clock::now();
  if (!command_) return;
  failure_ = std::move(failure);
  command_->send(signal);
  *stop_at_ += command_stop_grace;
}

void LiveOutside::check_limits(Clock::time_point host) {
  if (options_.timeout && !stop_at_ && host - ready_at_ >= *options_.timeout) {
    begin_stop(
        fmt::format("the command did not exit within {}; if it needs more time, raise --timeout", show(*options_.timeout)),
        SIGTERM);
  }
  if (!stop_at_ && host >= next_memory_check_) {
    next_memory_check_ = host + RunDriver::step;
    if (serve_resident_bytes() > options_.memory_limit_bytes) {
      stop_at_ = host;
      failure_ = fmt::format(
          "serving ended, because squall uses more than {} of memory; simulated disks are in memory, so write less, set "
          "retention.bytes and segment.bytes, or raise --memory-limit",
          show_quantity(static_cast<std::int64_t>(options_.memory_limit_bytes), Unit::bytes));
    }
  }
  if (stop_at_ && host >= *stop_at_ && drain_writes(host)) {
    inputs_.push_back({.kind = InputKind::stop, .data = {failure_.begin(), failure_.end()}});
  }
}

bool LiveOutside::drain_writes(Clock::time_point host) {
  const Instant now = cluster_->run().cluster.now();
  // Bytes that were just read may hold the first such request.
  const bool has_new_bytes = std::ranges::count(inputs_, InputKind::bytes, &Input::kind) > 0;
  if (has_new_bytes || !drain_began_) last_drained_ = host;
  if (!drain_began_) drain_began_ = now;
  // Ending the input drops what is still in a client's send buffer, so it waits for a pause in the traffic.
  if (host - last_drained_ >= command_drain || now - *drain_began_ >= write_drain_max / 2) ports_.end_input();
  return now - *drain_began_ >= write_drain_max || (!has_new_bytes && !cluster_->has_unconfirmed_writes());
}

std::optional<Input> LiveOutside::take(Instant now) {
  if (inputs_.empty() || inputs_.front().at > now) return std::nullopt;
  Input input = std::move(inputs_.front());
  inputs_.pop_front();
  stop_taken_ = input.kind == InputKind::stop;
  record(input);
  return input;
}

void LiveOutside::record(const Input& input) {
  if (!recording_) return;
  recording_->add(input);
  if (recording_->size() <= options_.recording_bytes_max) return;
  recording_.reset();
  warn(fmt::format("the recording exceeds {} MiB, so no bundle will be written", options_.recording_bytes_max >> 20U));
}

std::optional<ByteBuffer> LiveOutside::finish_recording() {
  if (!recording_) return std::nullopt;
  // A violation has ended the run. A replay with the bug fixed must end too, and the last slice must keep its end.
  if (!stop_taken_) recording_->add({.at = horizon_ + Duration{1}, .kind = InputKind::stop});
  return recording_->finish();
}

void LiveOutside::reply(const std::string& text) {
  commands_.front().reply.set_value(text);
  commands_.pop_front();
}

void LiveOutside::warn(std::string_view message) {
  if (warnings_.size() < distinct_warnings_max && warnings_.emplace(message).second) print_serve_line("warning", message);
}

ExtensionReport LiveOutside::report() const {
  ExtensionReport report;
  report.json_key = "serve";
  report.json = Json::object({{"brokers", Json::array(ports_.brokers(), broker_port_json)},
                              {"command_exit_code", exit_code_ ? Json{*exit_code_} : Json{}},
                              {"lag_max_s", serve_seconds(pacer_.lag_max())},
                              {"slipped_s", serve_seconds(pacer_.slipped())}});
  if (pacer_.slipped() > Duration{}) {
    report.text = fmt::format("the simulation did not keep pace: it fell {:.1f} s behind the wall clock\n",
                              serve_seconds(pacer_.slipped()));
  }
  return report;
}

}  // namespace squall::scenarios

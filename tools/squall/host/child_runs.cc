#include "tools/squall/host/child_runs.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <exception>

#include "tools/squall/host/exit_codes.h"

namespace squall::tools {
namespace {

// Between the runs of one process: no run writes a zero.
constexpr char end_of_run = 0;

// What a run has freed stays with its process, and others may need it: one that took more than this is the last one there.
constexpr long resident_max_kib = 512 * 1024;

bool took_much_memory() {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  return used.ru_maxrss > resident_max_kib;
}

// Takes what there is to read. False at the end.
bool read_some(int from, std::string& into) {
  std::array<char, 65536> buffer;
  const ssize_t size = ::read(from, buffer.data(), buffer.size());
  if (size > 0) into.append(buffer.data(), static_cast<std::size_t>(size));
  return size > 0 || (size < 0 && errno == EINTR);
}

// Precedes a job's input on the socket.
struct JobHeader {
  std::size_t subject = 0;
  std::uint64_t seed = 0;
  std::size_t input_size = 0;
};

std::optional<ChildJob> receive_job(int line) {
  JobHeader header;
  if (::recv(line, &header, sizeof header, MSG_WAITALL) != sizeof header) return std::nullopt;
  ChildJob job{header.subject, header.seed, std::string(header.input_size, '\0')};
  if (job.input.empty() || ::recv(line, job.input.data(), job.input.size(), MSG_WAITALL) == std::ssize(job.input)) return job;
  return std::nullopt;
}

}  // namespace

std::string death_of(int status) {
  if (!WIFSIGNALED(status)) return {};
  if (WTERMSIG(status) == SIGKILL) return std::string{killed};
  return WTERMSIG(status) == SIGXCPU ? "exceeded its CPU time limit"
                                     : fmt::format("was terminated by signal {}", WTERMSIG(status));
}

void end_with_parent() { ::prctl(PR_SET_PDEATHSIG, SIGKILL); }

void ChildRuns::stop() {
  for (Child& child : children_) {
    ::kill(child.process, SIGKILL);
    while (::waitpid(child.process, nullptr, 0) < 0 && errno == EINTR) {
    }
    ::close(child.line);
  }
  children_.clear();
}

bool ChildRuns::start(const ChildJob& job) {
  auto free = std::ranges::find_if(children_, [](const Child& child) { return !child.job; });
  if (free == children_.end()) {
    if (!add_child()) return false;
    free = children_.end() - 1;
  }
  free->job = job;
  // A process that has died meanwhile is told of by `wait`.
  const JobHeader header{job.subject, job.seed, job.input.size()};
  (void)::send(free->line, &header, sizeof header, MSG_NOSIGNAL);
  (void)::send(free->line, job.input.data(), job.input.size(), MSG_NOSIGNAL);
  return true;
}

std::size_t ChildRuns::running() const {
  return static_cast<std::size_t>(std::ranges::count_if(children_, [](const Child& child) { return child.job.has_value(); }));
}

std::chrono::duration<double> ChildRuns::cpu_time() const {
  std::chrono::duration<double> total{};
  for (const int who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    rusage used{};
    ::getrusage(who, &used);
    for (const timeval& time : {used.ru_utime, used.ru_stime}) {
      total += std::chrono::seconds{time.tv_sec} + std::chrono::microseconds{time.tv_usec};
    }
  }
  for (const Child& child : children_) {
    clockid_t clock{};
    timespec time{};
    if (::clock_getcpuclockid(child.process, &clock) != 0 || ::clock_gettime(clock, &time) != 0) continue;
    total += std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
  }
  return total;
}

bool ChildRuns::add_child() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return false;
  std::fflush(nullptr);  // or the child would write again what the parent holds
  const pid_t process = ::fork();
  if (process == 0) {
    ::close(ends[0]);  // or it would wait for a job for ever, had the parent died before it began
    serve(ends[1]);
  }
  ::close(ends[1]);
  if (process < 0) {
    ::close(ends[0]);
    return false;
  }
  children_.push_back({process, ends[0], std::nullopt, {}});
  return true;
}

// Nothing may leave this function: the stack above belongs to the parent.
void ChildRuns::serve(int line) const {
  end_with_parent();
  ::dup2(line, STDOUT_FILENO);
  // Ctrl-C is for the parent, which ends its children as it sees fit.
  ::signal(SIGINT, SIG_IGN);
  int code = exit_harness;
  bool is_last = false;
  for (std::size_t run = 1; !is_last; ++run) {
    const std::optional<ChildJob> job = receive_job(line);
    if (!job) break;
    limit_run();
    code = exit_harness;
    is_last = run == runs_each_;
    try {
      code = body_(*job);
    } catch (const std::exception& error) {
      (void)complain(std::string{"internal error: "} + error.what(), false, exit_harness);
      is_last = true;  // no other run is to find what this one has left
    }
    is_last = is_last || took_much_memory();
    if (!is_last) fmt::print("{}{}", end_of_run, static_cast<char>(code));
    std::fflush(stdout);
  }
  std::_Exit(code);
}

void ChildRuns::limit_run() const {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  rlimit limit{};
  ::getrlimit(RLIMIT_CPU, &limit);
  limit.rlim_cur = static_cast<rlim_t>(used.ru_utime.tv_sec + used.ru_stime.tv_sec + limit_.count());
  ::setrlimit(RLIMIT_CPU, &limit);
  std::signal(SIGXCPU, SIG_DFL);  // whoever started the sweep may ignore it
}

EndedRun ChildRuns::reap(Child& child) {
  int status = 0;
  while (::waitpid(child.process, &status, 0) < 0 && errno == EINTR) {
  }
  ::close(child.line);
  EndedRun ended{*child.job, std::move(child.text), {}, 0};
  ended.death = death_of(status);
  if (ended.death.empty()) ended.code = WEXITSTATUS(status);
  return ended;
}

std::vector<EndedRun> ChildRuns::wait(std::chrono::milliseconds patience) {
  std::vector<EndedRun> ended;
  std::vector<pollfd> lines;
  // Who has no job has nothing to say, nor is it told here that it died.
  for (const Child& child : children_) lines.push_back({child.job ? child.line : -1, POLLIN, 0});
  if (::poll(lines.data(), lines.size(), static_cast<int>(patience.count())) <= 0) return ended;
  for (std::size_t index = lines.size(); index-- > 0;) {
    if (lines[index].revents == 0) continue;
    Child& child = children_[index];
    if (!read_some(child.line, child.text)) {
      ended.push_back(reap(child));
      children_.erase(children_.begin() + static_cast<std::ptrdiff_t>(index));
    } else if (const std::size_t size = child.text.size(); size >= 2 && child.text[size - 2] == end_of_run) {
      const int code = child.text.back();
      child.text.resize(size - 2);
      ended.push_back({*std::exchange(child.job, std::nullopt), std::exchange(child.text, {}), {}, code});
    }
  }
  return ended;
}

}  // namespace squall::tools

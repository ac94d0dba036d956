// Runs in processes of their own: a failed assert or a crash ends one run, and no other.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace squall::tools {

struct ChildJob {
  std::size_t subject = 0;  // the caller's index of what is run
  std::uint64_t seed = 0;
  std::string input{};  // what the process cannot find in the caller's memory
};

struct EndedRun {
  ChildJob job;
  std::string output;  // what it wrote to standard output
  std::string death;   // how the process ended, if not by itself: `was terminated by signal 11`
  int code = 0;        // its exit code otherwise
};

// Of processor time, for a run that is made as a whole.
inline constexpr std::chrono::seconds run_limit{300};
// Likewise with server programs. It counts the time to supervise them, and not their own.
inline constexpr std::chrono::seconds hosted_run_limit{1'800};

// Of one process, where they are small: it is replaced before its memory is in too many pieces.
inline constexpr std::size_t small_runs = 100;

// Ways to end that say nothing about the run.
inline constexpr std::string_view killed = "was killed externally or ran out of memory";
inline constexpr std::string_view silent = "exited without a result";

// From a wait status: empty if the process ended by itself.
[[nodiscard]] std::string death_of(int status);

// In a new process: it ends when the one that forked it does, however that ends.
void end_with_parent();

// One thread uses it. When it goes, so do the processes that are left.
class ChildRuns {
 public:
  // Makes one run in a child, and returns the exit code. It sees the caller's memory as it was when the process began.
  using Body = std::function<int(const ChildJob&)>;

  // A process makes up to `runs_each` runs, one after the other: its memory is mapped and its code warm after the first. One
  // that took much memory, or threw, is the last there. One that uses more than `limit` of processor time is killed, however
  // busy the machine is.
  ChildRuns(std::chrono::seconds limit, std::size_t runs_each, Body body)
      : limit_{limit}, runs_each_{runs_each}, body_{std::move(body)} {}
  ~ChildRuns() { stop(); }
  ChildRuns(const ChildRuns&) = delete;
  ChildRuns& operator=(const ChildRuns&) = delete;

  // False if the system has no room for one more process.
  [[nodiscard]] bool start(const ChildJob& job);
  // Kills the processes that are left.
  void stop();
  [[nodiscard]] std::size_t running() const;
  // The CPU time of this process and all its children, including those that have exited.
  [[nodiscard]] std::chrono::duration<double> cpu_time() const;
  // Those that have ended, after at most `patience` of waiting for the first.
  [[nodiscard]] std::vector<EndedRun> wait(std::chrono::milliseconds patience);

 private:
  struct Child {
    pid_t process = 0;
    int line = -1;                // a socket: jobs go there, and what the runs write comes back
    std::optional<ChildJob> job;  // under way
    std::string text;
  };
  [[nodiscard]] bool add_child();
  [[noreturn]] void serve(int line) const;  // in the child
  void limit_run() const;
  [[nodiscard]] static EndedRun reap(Child& child);

  std::chrono::seconds limit_;
  std::size_t runs_each_;
  Body body_;
  std::vector<Child> children_;
};

}  // namespace squall::tools

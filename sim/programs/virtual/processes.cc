// The part of `Machine` that follows processes, threads and descriptors from their creation to their end.
#include <fmt/format.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstring>
#include <utility>

#include "core/base/assert.h"
#include "sim/programs/stop_signal.h"
#include "sim/programs/virtual/futex.h"
#include "sim/programs/virtual/isolation/isolation.h"
#include "sim/programs/virtual/machine.h"
#include "sim/programs/virtual/processor_features.h"

namespace squall::supervisor {
namespace {

Descriptor::Kind descriptor_kind(int copy, const struct stat& status, const std::string& path) {
  using enum Descriptor::Kind;
  if (S_ISSOCK(status.st_mode)) return socket;
  if (S_ISFIFO(status.st_mode) || !path.starts_with('/')) return stream;
  if (!S_ISCHR(status.st_mode)) return S_ISREG(status.st_mode) ? file : other;
  if (status.st_rdev == makedev(1, 8) || status.st_rdev == makedev(1, 9)) return random;
  return isatty(copy) != 0 ? stream : other;
}

}  // namespace

ino_t SharedState::inode_number(const FileIdentity& file) {
  ino_t& number = inode_numbers[file];
  if (number == 0) number = ++inodes_used;
  return number;
}

bool SharedState::has_copy(const Descriptor& descriptor) const {
  if (!descriptor.is_original) return false;
  const auto copy = copied_files.lower_bound({descriptor.identity, {}});
  return copy != copied_files.end() && copy->first == descriptor.identity;
}

void SharedState::note_new_file(const FileIdentity& file) {
  inode_numbers.erase(file);
  write_times.erase(file);
  attribute_times.erase(file);
}

FileIdentity SharedState::note_new_file(const std::string& real_path) {
  struct stat status{};
  lstat(real_path.c_str(), &status);
  const FileIdentity file{status.st_dev, status.st_ino};
  note_new_file(file);
  return file;
}

Machine::Machine(SharedState& its_shared, const MachineName& its_name, SocketTable& its_table, LaunchedProcess first,
                 const Launch& launch, Instant start)
    : shared{its_shared},
      name{its_name},
      table{its_table},
      file_layer{first.file_layer},
      user{first.user},
      memory_max{launch.memory_max},
      now{start},
      schedule{Random{launch.seed}.fork("schedule")},
      entropy{Random{launch.seed}.fork("entropy")},
      first_process_{first.tracee.id()},
      switch_one_in_{std::uint64_t{4} << schedule.below(4)},
      delays_{launch.thread_faults, Random{launch.seed}.fork("delays")} {
  for (const OutputStream stream : {OutputStream::out, OutputStream::error}) {
    UniqueFd& pipe = first.outputs[std::to_underlying(stream)];
    struct stat status{};
    fstat(pipe.get(), &status);
    output_pipes_[std::to_underlying(stream)] = {status.st_dev, status.st_ino};
    table.set_output(stream, std::move(pipe));
  }
  shared.machines.push_back(this);
  shared.ids.add(first_process_);
  Process& process = add_process(first_process_);
  process.user = user;
  process.next_program = std::move(first.program);
  start_image(*threads.emplace_back(new Thread{first.tracee, process}));
}

Machine::~Machine() {
  while (!processes.empty()) end_process(processes.front());
  std::erase(shared.machines, this);
}

void Machine::signal_first_process(int number) {
  if (first_exit_) return;
  std::vector<pid_t> all;
  for (const Process& process : processes) all.push_back(process.id);
  stopping_ = stop_signal_receivers(first_process_, all);
  for (const pid_t process : stopping_) kill(process, number);
  stop_signal_ = number;
  signals_changed = true;
}

UniqueFd Machine::copy_descriptor(const Process& process, int number) {
  UniqueFd copy = shared.exchange.copy(process.handle.get(), current_->tracee, number);
  if (!copy && !current_->tracee.is_dying()) {
    report(
        {Problem::Kind::unsupported_call, "its descriptors cannot be copied", "raise `ulimit -n`, or use --time real", true});
  }
  return copy;
}

DescriptorPointer Machine::descriptor(Process& process, int number) {
  if (const auto known = process.descriptors.find(number); known != process.descriptors.end()) return known->second;
  SQUALL_ASSERT(current_ != nullptr && &current_->process == &process, "the process is in a call");
  const std::string link = fmt::format("/proc/{}/fd/{}", current_->tracee.id(), number);
  struct stat status{};
  if (stat(link.c_str(), &status) != 0) return nullptr;
  constexpr unsigned memory_devices = 1;  // such as /dev/null
  const std::string real = S_ISSOCK(status.st_mode) ? "" : link_target(link);
  const bool may_block = !real.starts_with('/') || S_ISFIFO(status.st_mode) ||
                         (S_ISCHR(status.st_mode) && major(status.st_rdev) != memory_devices);
  UniqueFd copy = may_block ? copy_descriptor(process, number) : UniqueFd{};
  if (may_block && !copy) return nullptr;
  const auto made = std::make_shared<Descriptor>();
  made->identity = {status.st_dev, status.st_ino};
  made->path = shown_path(*this, real);
  made->is_original = S_ISREG(status.st_mode) && status.st_nlink > 0 && !is_within(real, shared.files->store()) &&
                      shared.files->is_private(file_layer, made->path);
  made->kind = descriptor_kind(copy.get(), status, made->path);
  made->is_epoll = real == "anon_inode:[eventpoll]";
  made->emulated = sockets.find(made->identity);
  made->reaches_host = made->emulated != nullptr || std::ranges::count(output_pipes_, made->identity) > 0;
  using enum Descriptor::Kind;
  if (made->kind == stream || made->kind == socket) made->copy = std::move(copy);
  if (made->kind == stream && made->path.starts_with('/')) depends_on_others = true;
  return process.descriptors[number] = made;
}

void Machine::forget_descriptors(Process& process, int first, int last) {
  if (first > last) return;
  process.descriptors.erase(process.descriptors.lower_bound(first), process.descriptors.upper_bound(last));
  note_close();
}

Process& Machine::add_process(pid_t id) {
  Process& process = processes.emplace_back();
  process.id = id;
  process.handle.reset(static_cast<int>(syscall(SYS_pidfd_open, id, 0)));
  return process;
}

void Machine::add_child(Thread& parent, pid_t id) {
  const long number = parent.tracee.call_number();
  const CallArguments arguments = parent.tracee.arguments();
  const Word flags = number == SYS_clone ? arguments[0] : (number == SYS_vfork ? CLONE_VFORK : 0);
  const bool is_thread = (flags & CLONE_THREAD) != 0;
  Process& process = is_thread ? parent.process : add_process(id);
  if (!is_thread) {
    process.descriptors = parent.process.descriptors;
    process.reserved_memory = parent.process.reserved_memory;
    process.fault_action = parent.process.fault_action;
    process.root = parent.process.root;
    process.user = parent.process.user;
    process.loaded_program = parent.process.loaded_program;
    process.vdso = parent.process.vdso;
    process.is_patched = parent.process.is_patched;
  }
  Thread& child = *threads.emplace_back(new Thread{Tracee{id, parent.tracee}, process});
  const pid_t shown = shared.ids.add(id);
  parent.tracee.set_clone_result(shown);
  if ((flags & CLONE_PARENT_SETTID) != 0) parent.tracee.put(arguments[2], shown);
  if ((flags & CLONE_CHILD_SETTID) != 0) child.tracee.put(arguments[3], shown);
  if ((flags & CLONE_CHILD_CLEARTID) != 0) child.exit_futex = arguments[3];
  if ((flags & CLONE_VFORK) != 0) {
    child.vfork_parent = parent.tracee.id();
    parent.wait = WaitKind::vfork;
  }
}

void Machine::release_vfork_parent(Thread& thread) {
  const pid_t parent = std::exchange(thread.vfork_parent, 0);
  for (const auto& other : threads) {
    if (other->wait == WaitKind::vfork && other->tracee.id() == parent) other->wake();
  }
}

void Machine::execute(Thread& thread) {
  Process& process = thread.process;
  const auto is_sibling = [&](const auto& other) { return &other->process == &process && other.get() != &thread; };
  std::vector<pid_t> siblings;
  for (const auto& other : threads) {
    if (is_sibling(other)) siblings.push_back(other->tracee.id());
  }
  if (process.exited_first_thread) siblings.push_back(process.id);
  const pid_t caller = thread.tracee.id();
  if (!thread.tracee.execute(process.id, siblings)) return;
  siblings.push_back(caller);
  for (const pid_t ended : siblings) {
    if (ended != process.id) shared.ids.end_thread(ended);
  }
  std::erase_if(threads, is_sibling);
  process.exited_first_thread.reset();
  process.timers.erase(process.timers.lower_bound(0), process.timers.end());  // the interval timers stay
  process.fault_action = {};
  process.stops_by_site.clear();
  process.is_patched = false;
  process.proven_loops = {};
  process.has_computed_long = false;
  thread.exit_futex = 0;
  forget_descriptors(process, 0, INT_MAX);
  release_vfork_parent(thread);
  start_image(thread);
}

void Machine::start_image(Thread& thread) {
  const LoadedProgram program = std::exchange(thread.process.next_program, {});
  thread.process.loaded_program = program.path;
  const std::string path = program.real.empty() ? link_target(fmt::format("/proc/{}/exe", thread.process.id)) : program.real;
  if (path.empty() && !thread.tracee.is_dying()) {
    return report({Problem::Kind::unsupported_call, "it runs a program that Squall may not read",
                   "make its executable readable, or use --time real", true});
  }
  shared.input_files.insert(shared.files->input_path(file_layer, shared.files->shown_path(path), path));
  constexpr Word code_segment_64 = 0x33;
  if (thread.tracee.registers().cs == code_segment_64) {
    thread.tracee.map_scratch();
    trap_feature_queries(thread.tracee, path);
    steady_mappings(thread.process, thread.tracee);
    if (!program.real.empty() && !load_program(thread.tracee, program) && !thread.tracee.is_dying()) {
      return report({Problem::Kind::unsupported_call, fmt::format("its program {} cannot be loaded", program.path),
                     "check that the file is complete, and that the image cache allows execution", true});
    }
    thread.process.vdso = prepare_image(thread.tracee, path, clock_file_in(shared.files->store()), entropy);
    return;
  }
  if (path.contains("/ld-")) return;  // ldd tries the 32-bit loader, which exits at once
  report({Problem::Kind::unsupported_call, fmt::format("it runs the 32-bit program {}", path),
          "use a 64-bit build, or --time real", true});
}

void Machine::end_thread(Thread& thread) {
  Process& process = thread.process;
  const auto count = std::ranges::count_if(threads, [&](const auto& one) { return &one->process == &process; });
  if (count == 1 || thread.tracee.call_number() != SYS_exit) return end_process(process);
  prepare_robust_mutexes(shared.ids, thread.tracee);
  if (thread.tracee.id() == process.id) {
    process.exited_first_thread.emplace(thread.tracee).leave_as_zombie();
  } else {
    thread.tracee.reap();
    shared.ids.end_thread(thread.tracee.id());
  }
  wake_futex(*this, {.process = &process, .position = thread.exit_futex}, INT_MAX);
  std::erase_if(threads, [&](const auto& one) { return one.get() == &thread; });
  recheck_futexes(*this);
  signals_changed = signals_changed || processes.size() > 1;  // a child may have asked for a signal at its death
}

void Machine::end_process(Process& process) {
  const auto belongs = [&](const auto& thread) { return &thread->process == &process; };
  const auto is_alive = [&](const auto& thread) { return belongs(thread) && !thread->tracee.is_dying(); };
  for (const auto& thread : threads) {
    if (belongs(thread)) prepare_robust_mutexes(shared.ids, thread->tracee);
  }
  if (std::ranges::any_of(threads, is_alive)) kill(process.id, SIGKILL);
  for (const auto& thread : threads) {
    if (!belongs(thread)) continue;
    release_vfork_parent(*thread);
    if (thread->tracee.id() == process.id) {
      process.exited_first_thread = thread->tracee;
    } else {
      thread->tracee.reap();
      shared.ids.end_thread(thread->tracee.id());
    }
  }
  SQUALL_ASSERT(process.exited_first_thread, "a process has a first thread");
  const int status = process.exited_first_thread->reap();
  shared.ids.end_process(process.id, std::move(process.handle));
  if (process.id == first_process_) {
    first_exit_ = WIFEXITED(status) ? Exit{.code = WEXITSTATUS(status)} : Exit{.signal = WTERMSIG(status)};
  }
  const bool died_of_stop = stopping_.erase(process.id) > 0 && WIFSIGNALED(status) && WTERMSIG(status) == stop_signal_;
  if (stopping_.empty()) turn.exit = first_exit_;
  if (turn.exit && died_of_stop && processes.size() > 1) {
    report({Problem::Kind::client_settings,
            "its first process did not pass on the stop signal, so the others were killed, as in a container",
            "forward the signal, or let a wrapper script `exec` the program"});
  }
  current_ = nullptr;
  std::erase_if(threads, belongs);
  forget_descriptors(process, 0, INT_MAX);
  std::erase_if(processes, [&](const Process& one) { return &one == &process; });
  for (const auto& thread : threads) {
    if (thread->wait == WaitKind::child) thread->wake();
  }
  recheck_futexes(*this);
  signals_changed = true;
}

void Machine::end_killed_processes() {
  const auto is_killed = [](const auto& thread) {
    return (thread->tracee.id() == thread->process.id || thread->process.exited_first_thread) && thread->tracee.is_dying();
  };
  for (auto killed = threads.end(); (killed = std::ranges::find_if(threads, is_killed)) != threads.end();) {
    end_process((*killed)->process);
  }
}

}  // namespace squall::supervisor

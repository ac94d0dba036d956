// The system calls that take or return the id of a process or a user, or the machine's name.
#include <fcntl.h>
#include <linux/futex.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#include <algorithm>
#include <bit>
#include <cerrno>

#include "sim/programs/virtual/isolation/isolation.h"

namespace squall::supervisor {
namespace {

// A command whose third argument points to a structure with an id.
struct IdCommand {
  int call;
  int command;
  bool is_result;
  std::size_t offset = 0;
};

constexpr auto id_commands = std::to_array<IdCommand>({{SYS_fcntl, F_SETOWN_EX, false, offsetof(f_owner_ex, pid)},
                                                       {SYS_fcntl, F_GETOWN_EX, true, offsetof(f_owner_ex, pid)},
                                                       {SYS_fcntl, F_GETLK, true, offsetof(struct flock, l_pid)},
                                                       {SYS_fcntl, F_OFD_GETLK, true, offsetof(struct flock, l_pid)},
                                                       {SYS_ioctl, FIOSETOWN, false},
                                                       {SYS_ioctl, SIOCSPGRP, false},
                                                       {SYS_ioctl, TIOCSPGRP, false},
                                                       {SYS_ioctl, TIOCGPGRP, true},
                                                       {SYS_ioctl, TIOCGSID, true}});

// For an id that may stand for a thread, or for a group whose leader has ended.
pid_t real_id_or_group(const ProcessIds& ids, pid_t id) {
  return id <= 0 || ids.real(id) != unused_id ? ids.real(id) : -ids.real(-id);
}

void replace_id(Call& call, std::size_t index) {
  if (call.integer(index) != 0)
    call.replace(index, static_cast<Word>(real_id_or_group(call.machine.shared.ids, call.integer(index))));
}

std::optional<CallState> translate_command(Call& call) {
  const ProcessIds& ids = call.machine.shared.ids;
  if (call.number == SYS_fcntl && call.integer(1) == F_SETOWN) {
    replace_id(call, 2);
    return leave_to_kernel(call);
  }
  for (const IdCommand& one : id_commands) {
    if (one.call != call.number || one.command != call.integer(1)) continue;
    if (!one.is_result) {
      std::array<pid_t, 2> copy{call.tracee.get<pid_t>(call[2])};
      copy.at(one.offset / sizeof(pid_t)) = real_id_or_group(ids, call.tracee.get<pid_t>(call[2] + one.offset));
      call.replace(2, call.tracee.stage(copy.data(), sizeof copy));
    } else if (call.tracee.run_call() == 0) {
      if (const auto id = call.tracee.get<pid_t>(call[2] + one.offset); id > 0)
        call.tracee.put(call[2] + one.offset, ids.shown(id));
    }
    return leave_to_kernel(call);
  }
  return std::nullopt;
}

// kill(-1) reaches the other processes of the caller's program.
CallState signal_all(Call& call) {
  std::int64_t result = -ESRCH;
  for (const Process& other : call.machine.processes) {
    if (&other != &call.process) result = call.tracee.call(SYS_kill, {static_cast<Word>(other.id), call[1]});
  }
  call.machine.signals_changed = true;
  return call.returns(result);
}

std::optional<CallState> get_peer_credentials(Call& call) {
  if (call.integer(1) != SOL_SOCKET || call.integer(2) != SO_PEERCRED) return std::nullopt;
  if (call.tracee.run_call() != 0) return CallState::resumes;
  auto peer = call.tracee.get<ucred>(call[3]);
  for (const Machine* const one : call.machine.shared.machines) {
    const auto process = std::ranges::find(one->processes, peer.pid, &Process::id);
    if (process != one->processes.end()) show_owner(process->user, peer.uid, peer.gid);
  }
  peer.pid = call.machine.shared.ids.shown(peer.pid);
  call.tracee.write(call[3], &peer, std::min<std::size_t>(sizeof peer, call.tracee.get<socklen_t>(call[4])));
  return CallState::resumes;
}

CallState get_id(Call& call) {
  call.is_free = true;
  if (call.is_any(SYS_getpid, SYS_gettid)) count_call_site(call.thread);
  // As in a container. With the parent 1, it would take itself for an orphan.
  if (call.number == SYS_getppid && &call.process == &call.machine.processes.front()) return call.returns(0);
  const std::int64_t real = call.number == SYS_getpid   ? call.process.id
                            : call.number == SYS_gettid ? call.tracee.id()
                                                        : call.tracee.run_call();
  return call.returns(real < 0 ? real : call.machine.shared.ids.shown(static_cast<pid_t>(real)));
}

// The header has a version and an id.
CallState use_capabilities(Call& call) {
  if (call.number == SYS_capset) call.machine.has_own_rights = true;
  auto header = call.tracee.get<std::array<pid_t, 2>>(call[0]);
  header[1] = call.machine.shared.ids.real(header[1]);
  if (header[1] != 0) call.replace(0, call.tracee.stage(header.data(), sizeof header));
  return leave_to_kernel(call);
}

CallState get_user(Call& call) {
  call.is_free = true;
  if (!call.machine.user) return CallState::resumes;
  const id_t id = call.is_any(SYS_getuid, SYS_geteuid, SYS_getresuid) ? call.process.user->id : call.process.user->group;
  if (!call.is_any(SYS_getresuid, SYS_getresgid)) return call.returns(id);
  for (const Word address : {call[0], call[1], call[2]}) call.tracee.put(address, id);
  return call.returns(0);
}

// A process has one id of each kind, which is the effective one. It may change them until it changes its real user.
CallState set_shown_user(Call& call, ShownUser& user) {
  const bool is_of_user = call.is_any(SYS_setuid, SYS_setreuid, SYS_setresuid);
  id_t& own = is_of_user ? user.id : user.group;
  const int count = call.is_any(SYS_setuid, SYS_setgid) ? 1 : call.is_any(SYS_setreuid, SYS_setregid) ? 2 : 3;
  const auto stays = [own](Word id) { return static_cast<id_t>(id) == own || static_cast<int>(id) == -1; };
  if (!user.may_change)
    return call.returns(std::all_of(call.arguments.begin(), call.arguments.begin() + count, stays) ? 0 : -EPERM);
  if (const int effective = call.integer(count == 1 ? 0 : 1); effective != -1) own = static_cast<id_t>(effective);
  user.may_change = !is_of_user || own == 0 || call.integer(0) == 0 || call.integer(0) == -1;
  return call.returns(0);
}

CallState set_user(Call& call) {
  call.is_free = true;
  if (call.process.user) return set_shown_user(call, *call.process.user);
  call.machine.has_own_rights = true;
  if (call.tracee.run_call() != 0 || geteuid() != 0) return CallState::resumes;
  if (call.tracee.status_field("Uid", 10) != 0) chmod(call.machine.shared.files->store().c_str(), S_IRWXU | S_IXGRP | S_IXOTH);
  if (char byte = 0; !call.tracee.read(call.tracee.scratch_address(1), &byte, 1)) {
    call.machine.report({Problem::Kind::unsupported_call, "it changed its user or group, so Squall cannot trace it here",
                         "set the application's `user` instead, or add --cap-add SYS_PTRACE in Docker", true});
  }
  return CallState::resumes;
}

CallState set_file_user(Call& call) {
  call.machine.has_own_rights = true;
  return leave_to_kernel(call);
}

CallState get_machine_name(Call& call) {
  call.is_free = true;
  utsname names{};
  uname(&names);
  std::ranges::fill(names.nodename, '\0');
  call.machine.name.host_name.copy(names.nodename, sizeof names.nodename - 1);
  return call.returns(call.tracee.write(call[0], &names, sizeof names) ? 0 : -EFAULT);
}

}  // namespace

// As in a container, /proc/1 shows the program's first process.
FileUser file_user_of(const Machine& machine) {
  const auto real_id = [&machine](pid_t id) {
    return id == init_id ? machine.processes.front().id : machine.shared.ids.real(id);
  };
  const auto loaded_program = [&machine](pid_t id) {
    const auto has_id = [id](const auto& thread) { return thread->process.id == id || thread->tracee.id() == id; };
    const auto found = std::ranges::find_if(machine.threads, has_id);
    return found == machine.threads.end() ? std::string{} : (*found)->process.loaded_program;
  };
  return {.layer = machine.file_layer, .is_program = true, .real_id = real_id, .loaded_program = loaded_program};
}

std::string read_process_file(const Machine& machine, const std::string& path) {
  std::string text = read_whole_file(machine.shared.files->find(file_user_of(machine), path, true)->real);
  // Replaces the next `count` numbers.
  const auto show = [&](std::size_t at, std::size_t count) {
    for (; count > 0 && (at = text.find_first_of("0123456789", at)) != std::string::npos; --count) {
      std::size_t length = 0;
      pid_t id = machine.shared.ids.shown(std::stoi(text.substr(at), &length));
      if (is_within(path, "/proc/1")) id = id == init_id ? 0 : init_id;
      text.replace(at, length, std::to_string(id));
      at += std::to_string(id).size();
    }
  };
  if (path.ends_with("/children")) show(0, text.size());
  if (path.ends_with("/stat")) {
    show(0, 1);
    show(text.rfind(')'), 3);
  }
  for (const char* const name : {"\nTgid:", "\nPid:", "\nPPid:"}) show(text.find(name), path.ends_with("/status") ? 1 : 0);
  return text;
}

std::optional<CallState> translate_ids(Call& call) {
  if (call.is_any(SYS_fcntl, SYS_ioctl)) return translate_command(call);
  if (call.number == SYS_getsockopt) return get_peer_credentials(call);
  if (call.number == SYS_kill && call.integer(0) == -1) return signal_all(call);
  if (call.number == SYS_kill && call.integer(0) == init_id) return call.returns(0);
  const bool has_two = call.is_any(SYS_tgkill, SYS_rt_tgsigqueueinfo, SYS_setpgid);
  if (has_two || (call.number == SYS_wait4 && call.integer(0) != -1) ||
      call.is_any(SYS_kill, SYS_tkill, SYS_rt_sigqueueinfo, SYS_getpgid, SYS_getsid, SYS_pidfd_open, SYS_prlimit64,
                  SYS_sched_getparam, SYS_sched_getscheduler, SYS_get_robust_list)) {
    replace_id(call, 0);
  }
  if (has_two || (call.number == SYS_waitid && (call.integer(0) == P_PID || call.integer(0) == P_PGID))) replace_id(call, 1);
  return std::nullopt;
}

std::vector<std::pair<int, int>> commands_with_ids() {
  std::vector<std::pair<int, int>> commands{{SYS_fcntl, F_SETOWN}};
  for (const IdCommand& one : id_commands) commands.emplace_back(one.call, one.command);
  return commands;
}

siginfo_t shown_signal(const ProcessIds& ids, siginfo_t info) {
  const bool is_of_child = info.si_signo == SIGCHLD && info.si_code > 0;
  if (is_of_child || info.si_code == SI_USER || info.si_code == SI_TKILL) info.si_pid = ids.shown(info.si_pid);
  if (is_of_child) info.si_utime = info.si_stime = 0;
  return info;
}

void prepare_robust_mutexes(const ProcessIds& ids, const Tracee& tracee) {
  Word head = 0;
  std::size_t size = 0;
  if (syscall(SYS_get_robust_list, tracee.id(), &head, &size) != 0 || head == 0) return;
  auto [entry, offset] = tracee.get<std::array<Word, 2>>(head);
  for (int count = 0; count < ROBUST_LIST_LIMIT && (entry &= ~Word{1}) != head && entry != 0; ++count) {
    const auto word = tracee.get<pid_t>(entry + offset);
    if ((word & FUTEX_TID_MASK) == ids.shown(tracee.id())) tracee.put(entry + offset, (word & ~FUTEX_TID_MASK) | tracee.id());
    entry = tracee.get<Word>(entry);
  }
}

std::vector<HandledCalls> id_calls() {
  return {{get_id, {SYS_getpid, SYS_gettid, SYS_getppid, SYS_getpgid, SYS_getpgrp, SYS_getsid, SYS_setsid}},
          {leave_to_kernel, {SYS_setpgid, SYS_pidfd_open, SYS_sched_getparam, SYS_sched_getscheduler, SYS_get_robust_list}},
          {use_resource_limit, {SYS_prlimit64}},
          {use_capabilities, {SYS_capget, SYS_capset}},
          {get_user, {SYS_getuid, SYS_geteuid, SYS_getresuid, SYS_getgid, SYS_getegid, SYS_getresgid}},
          {set_user, {SYS_setuid, SYS_setreuid, SYS_setresuid, SYS_setgid, SYS_setregid, SYS_setresgid}},
          {set_file_user, {SYS_setfsuid, SYS_setfsgid}},
          {get_machine_name, {SYS_uname}}};
}

}  // namespace squall::supervisor

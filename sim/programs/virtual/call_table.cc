#include "sim/programs/virtual/call_table.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/audit.h>
#include <linux/fs.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <map>
#include <string_view>

#include "core/base/assert.h"
#include "sim/programs/gaps.h"
#include "sim/programs/virtual/futex.h"
#include "sim/programs/virtual/isolation/isolation.h"
#include "sim/programs/virtual/signals.h"
#include "sim/programs/virtual/storage_calls.h"
#include "sim/programs/virtual/switch_points.h"
#include "sim/programs/virtual/timers.h"

namespace squall::supervisor {
namespace {

// clang-format off
// They do not block, wake no other thread, and show neither time nor randomness.
constexpr std::array untraced_calls{
    SYS_mmap, SYS_munmap, SYS_mprotect, SYS_mremap, SYS_madvise, SYS_brk, SYS_mincore, SYS_mlock, SYS_mlock2, SYS_munlock,
    SYS_mlockall, SYS_munlockall, SYS_msync, SYS_membarrier, SYS_memfd_create, SYS_shmdt, SYS_rt_sigprocmask,
    SYS_rt_sigreturn, SYS_rt_sigpending, SYS_sigaltstack, SYS_set_robust_list, SYS_arch_prctl, SYS_prctl, SYS_personality,
    SYS_umask, SYS_getrlimit, SYS_setrlimit, SYS_getgroups, SYS_setgroups,
    SYS_sched_get_priority_max, SYS_sched_get_priority_min, SYS_lseek, SYS_pread64, SYS_preadv, SYS_preadv2, SYS_readahead,
    SYS_fadvise64, SYS_fchdir, SYS_fgetxattr, SYS_flistxattr, SYS_pipe, SYS_pipe2, SYS_socketpair,
    SYS_eventfd, SYS_eventfd2, SYS_epoll_create, SYS_epoll_create1};

// They are traced, unless the stub of fast_calls.h makes them.
constexpr auto calls_of_stub = std::to_array<unsigned>({
    SYS_epoll_wait, SYS_epoll_pwait, SYS_read, SYS_write, SYS_writev, SYS_recvfrom, SYS_sendto, SYS_recvmsg, SYS_sendmsg});

// Programs expect that a kernel may lack these.
constexpr std::array absent_calls{
    SYS_rseq, SYS_clone3, SYS_copy_file_range, SYS_pkey_alloc, SYS_pkey_free,
    SYS_pkey_mprotect, SYS_get_mempolicy, SYS_set_mempolicy, SYS_mbind, SYS_move_pages, SYS_name_to_handle_at,
    SYS_sched_getattr, SYS_sched_setattr, SYS_keyctl, SYS_add_key, SYS_request_key, SYS_getdents};
constexpr unsigned last_known_call = SYS_epoll_pwait2;

// They succeed without an effect. Without a `Storage` no fault loses the page cache, and the supervisor does the scheduling.
constexpr std::array ignored_calls{
    SYS_fsync, SYS_fdatasync, SYS_sync, SYS_syncfs, SYS_sync_file_range, SYS_sched_setaffinity, SYS_sched_setparam,
    SYS_sched_setscheduler, SYS_setpriority, SYS_ioprio_get, SYS_ioprio_set};
// clang-format on

std::array<CallHandler, last_known_call + 1> make_handler_table() {
  std::array<CallHandler, last_known_call + 1> table{};
  for (const auto family : {clock_calls, file_calls, futex_calls, id_calls, path_calls, poll_calls, process_calls, signal_calls,
                            socket_calls, storage_calls, timer_calls, transfer_calls}) {
    for (const auto& [handler, numbers] : family()) {
      for (const long number : numbers) {
        CallHandler& entry = table.at(static_cast<std::size_t>(number));
        SQUALL_ASSERT(entry == nullptr, "a call has one handler");
        entry = handler;
      }
    }
  }
  return table;
}

CallState dispatch_call(Call& call) {
  if (call.number > last_known_call || call.is_any(SYS_openat2, SYS_io_uring_setup)) {
    touch_gap<"virtual-time-old-kernel">();
    return call.returns(-ENOSYS);
  }
  if (switch_point_of(call.thread)) {
    call.set_timeout(Duration{1});
    return call.pending.is_interrupted ? call.returns(0) : call.wait(WaitKind::time, 0);
  }
  for (const auto translate : {translate_ipc, translate_ids, translate_paths, translate_addresses}) {
    if (const std::optional<CallState> state = translate(call)) return *state;
  }
  if (call.machine.storage != nullptr) {
    if (const std::optional<CallState> state = call.machine.storage->handle(call)) return *state;
  }
  static const auto table = make_handler_table();
  const auto number = static_cast<std::size_t>(call.number);
  return number < table.size() && table[number] != nullptr ? table[number](call) : call.unsupported(call_name(call.number));
}

}  // namespace

CallState handle_call(Call& call) {
  if (!call.is_any(SYS_fstat, SYS_newfstatat, SYS_read)) call.machine.just_opened.reset();
  call.tracee.clear_staged();
  call.tracee.replace_arguments(std::nullopt);
  if (dispatch_call(call) == CallState::waiting) return CallState::waiting;
  if (call.tracee.awaits_replaced_call()) call.tracee.run_call();
  if (call.afterwards) call.afterwards();
  return CallState::resumes;
}

std::vector<sock_filter> call_filter(const Storage* storage) {
  std::vector<sock_filter> filter;
  const auto load = [&](unsigned offset) { filter.push_back({BPF_LD | BPF_W | BPF_ABS, 0, 0, offset}); };
  const auto decide = [&](unsigned action) { filter.push_back({BPF_RET | BPF_K, 0, 0, action}); };
  const auto decide_if = [&](std::uint16_t comparison, auto value, bool outcome, unsigned action) {
    filter.push_back({static_cast<std::uint16_t>(BPF_JMP | comparison), !outcome, outcome, static_cast<unsigned>(value)});
    decide(action);
  };
  load(offsetof(seccomp_data, arch));
  constexpr unsigned exit_group_32 = 252;  // a 32-bit program can only exit; see Machine::start_image
  filter.push_back({BPF_JMP | BPF_JEQ, 4, 0, AUDIT_ARCH_X86_64});
  load(offsetof(seccomp_data, nr));
  decide_if(BPF_JEQ, exit_group_32, true, SECCOMP_RET_ALLOW);
  decide(SECCOMP_RET_ERRNO | ENOSYS);
  load(offsetof(seccomp_data, nr));
  // Other calls must not depend on an argument here, or the kernel could not cache the filter's result for them.
  for (const unsigned number : calls_of_stub) {
    filter.push_back({BPF_JMP | BPF_JEQ, 0, 8, number});
    load(offsetof(seccomp_data, args) + 5 * sizeof(Word));
    decide_if(BPF_JEQ, stub_key, false, SECCOMP_RET_TRACE);
    load(offsetof(seccomp_data, instruction_pointer));
    filter.push_back({BPF_ALU | BPF_AND, 0, 0, 0xFFF});
    decide_if(BPF_JEQ, stub_return_offset, false, SECCOMP_RET_TRACE);
    decide(SECCOMP_RET_ALLOW);
  }
  for (const int frequent : {SYS_futex, SYS_poll, SYS_nanosleep}) {
    decide_if(BPF_JEQ, frequent, true, SECCOMP_RET_TRACE);
  }
  if (storage != nullptr) {
    for (const int number : calls_traced_for(*storage)) decide_if(BPF_JEQ, number, true, SECCOMP_RET_TRACE);
    filter.push_back({BPF_JMP | BPF_JEQ, 0, 4, SYS_mmap});
    load(offsetof(seccomp_data, args) + 3 * sizeof(Word));
    decide_if(BPF_JSET, MAP_SHARED, true, SECCOMP_RET_TRACE);
    decide(SECCOMP_RET_ALLOW);
  }
  decide_if(BPF_JEQ, SYS_epoll_ctl, true, SECCOMP_RET_ALLOW);  // frequent; Machine::run makes up for it
  const auto decide_with = [&](int number, unsigned argument, int value, unsigned action) {
    filter.push_back({BPF_JMP | BPF_JEQ, 0, 4, static_cast<unsigned>(number)});
    load(static_cast<unsigned>(offsetof(seccomp_data, args) + argument * sizeof(Word)));
    decide_if(BPF_JEQ, value, true, action);
    load(offsetof(seccomp_data, nr));
  };
  for (const auto& [number, command] : commands_with_ids()) decide_with(number, 1, command, SECCOMP_RET_TRACE);
  decide_with(SYS_prlimit64, 1, RLIMIT_AS, SECCOMP_RET_TRACE);
  decide_with(SYS_prlimit64, 0, 0, SECCOMP_RET_ALLOW);
  for (const int request : {int{FS_IOC_SETFLAGS}, int{FS_IOC_FSSETXATTR}})  // they would change an original
    decide_with(SYS_ioctl, 1, request, SECCOMP_RET_ERRNO | EOPNOTSUPP);
  decide_with(SYS_prctl, 0, PR_SET_DUMPABLE, SECCOMP_RET_ERRNO);  // it would lock the supervisor out
  for (const int number : untraced_calls) decide_if(BPF_JEQ, number, true, SECCOMP_RET_ALLOW);
  for (const int number : ignored_calls) decide_if(BPF_JEQ, number, true, SECCOMP_RET_ERRNO);
  for (const int number : absent_calls) decide_if(BPF_JEQ, number, true, SECCOMP_RET_ERRNO | ENOSYS);
  const auto trace_only_with = [&](unsigned number, unsigned argument, std::initializer_list<int> values) {
    filter.push_back({BPF_JMP | BPF_JEQ, 0, static_cast<std::uint8_t>(2 * values.size() + 2), number});
    load(static_cast<unsigned>(offsetof(seccomp_data, args) + argument * sizeof(Word)));
    for (const int value : values) decide_if(BPF_JEQ, value, true, SECCOMP_RET_TRACE);
    decide(SECCOMP_RET_ALLOW);
  };
  // Only the requests for sockets, which have the type 0x89.
  filter.push_back({BPF_JMP | BPF_JEQ, 0, 7, SYS_ioctl});
  load(offsetof(seccomp_data, args) + sizeof(Word));
  decide_if(BPF_JEQ, FIONREAD, true, SECCOMP_RET_TRACE);
  filter.push_back({BPF_ALU | BPF_RSH, 0, 0, 8});
  decide_if(BPF_JEQ, SIOCGIFNAME >> 8, true, SECCOMP_RET_TRACE);
  decide(SECCOMP_RET_ALLOW);
  trace_only_with(SYS_fcntl, 1, {F_SETLKW, F_OFD_SETLKW});
  trace_only_with(SYS_rt_sigaction, 0, {SIGSEGV});
  decide(SECCOMP_RET_TRACE);
  return filter;
}

std::string call_name(long number) {
  // Those that are unsupported, or may block unexpectedly.
  // clang-format off
  static const std::map<long, std::string_view> names{
    {SYS_open, "open"}, {SYS_openat, "openat"}, {SYS_creat, "creat"}, {SYS_ioctl, "ioctl"}, {SYS_connect, "connect"},
    {SYS_read, "read"}, {SYS_write, "write"}, {SYS_msgget, "msgget"}, {SYS_msgsnd, "msgsnd"}, {SYS_msgrcv, "msgrcv"},
    {SYS_msgctl, "msgctl"}, {SYS_mq_open, "mq_open"}, {SYS_mq_unlink, "mq_unlink"}, {SYS_mq_timedsend, "mq_timedsend"},
    {SYS_mq_timedreceive, "mq_timedreceive"}, {SYS_io_setup, "io_setup"}, {SYS_io_submit, "io_submit"},
    {SYS_io_getevents, "io_getevents"}, {SYS_ptrace, "ptrace"}, {SYS_process_vm_readv, "process_vm_readv"},
    {SYS_process_vm_writev, "process_vm_writev"}, {SYS_perf_event_open, "perf_event_open"}, {SYS_bpf, "bpf"},
    {SYS_userfaultfd, "userfaultfd"}, {SYS_fanotify_init, "fanotify_init"}, {SYS_seccomp, "seccomp"},
    {SYS_unshare, "unshare"}, {SYS_setns, "setns"}, {SYS_mount, "mount"}, {SYS_umount2, "umount2"},
    {SYS_pivot_root, "pivot_root"}, {SYS_settimeofday, "settimeofday"}, {SYS_clock_settime, "clock_settime"},
    {SYS_adjtimex, "adjtimex"}, {SYS_clock_adjtime, "clock_adjtime"}, {SYS_sethostname, "sethostname"},
    {SYS_syslog, "syslog"}, {SYS_tee, "tee"}, {SYS_vmsplice, "vmsplice"}, {SYS_kcmp, "kcmp"},
    {SYS_pidfd_getfd, "pidfd_getfd"}, {SYS_sched_rr_get_interval, "sched_rr_get_interval"}};
  // clang-format on
  const auto found = names.find(number);
  return found == names.end() ? fmt::format("the system call with number {}", number)
                              : fmt::format("the system call {}", found->second);
}

}  // namespace squall::supervisor

// The system calls that open, close, examine and rename files. Results that would differ between two runs are replaced.
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/close_range.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "sim/programs/gaps.h"
#include "sim/programs/virtual/call_table.h"
#include "sim/programs/virtual/named_pipes.h"
#include "sim/programs/virtual/system_files.h"

namespace squall::supervisor {
namespace {

void set_write_time(const Call& call, const FileIdentity& file) {
  call.machine.shared.write_times[file] = call.read_clock(CLOCK_REALTIME);
}

void set_creation_time(const Call& call, const FileIdentity& file) {
  set_write_time(call, file);
  call.machine.shared.attribute_times[file].created = call.read_clock(CLOCK_REALTIME);
}

void note_input_file(const Call& call, const FoundFile& file) {
  SharedState& shared = call.machine.shared;
  const Duration date = call.read_clock(CLOCK_REALTIME);
  const std::string name = shared.files->input_path(call.machine.file_layer, file.path, file.real);
  if (name.empty() || !shared.input_files.insert(name).second || date >= shared.real_start || !file.needs_copy() ||
      !shared.options.inherits_variables)
    return;
  struct stat status{};
  if (stat(file.real.c_str(), &status) == 0 && duration_of(status.st_mtim) > date) touch_gap<"virtual-time-date">();
}

void note_changed_entry(const Call& call, const FoundFile& file) {
  if (file.parent != nullptr) set_write_time(call, file.parent->identity);
}

CallState open_replacement(Call& call, Word flags, const std::string& text) {
  if ((flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY) return call.returns(-EROFS);
  const std::int64_t made =
      call.tracee.call(SYS_memfd_create, {call.tracee.stage_text("squall"), (flags & O_CLOEXEC) != 0 ? MFD_CLOEXEC : 0U});
  if (made < 0) return call.returns(made);
  const UniqueFd copy{open(fmt::format("/proc/{}/fd/{}", call.tracee.id(), made).c_str(), O_WRONLY | O_CLOEXEC)};
  return call.returns(pwrite(copy.get(), text.data(), text.size(), 0) == std::ssize(text) ? made : -EIO);
}

CallState open_file(Call& call) {
  const std::size_t name = call.number == SYS_openat ? 1 : 0;
  const Word flags = call.number == SYS_creat ? O_CREAT | O_WRONLY | O_TRUNC : call[name + 1];
  call.is_free = (flags & (O_CREAT | O_TRUNC)) == 0;
  if (call.file == nullptr) return CallState::resumes;
  const FoundFile& file = *call.file;
  const bool opens_content = (flags & (O_PATH | O_DIRECTORY | O_EXCL)) == 0;
  if (opens_content && (file.type == S_IFIFO || call.pending.descriptor != nullptr)) return open_named_pipe(call, flags);
  if (opens_content && (file.type == S_IFREG || (file.error == ENOENT && file.parent != nullptr))) {
    if (const auto text = replacement_text(call.machine, file.path)) return open_replacement(call, flags, *text);
    if (is_hidden_file(file.path)) return call.returns(-ENOENT);
  }
  const auto number = static_cast<int>(call.tracee.run_call());
  if (number >= 0 && file.type == S_IFREG && file.status) {  // this saves two lookups in /proc
    Descriptor& known = *(call.process.descriptors[number] = std::make_shared<Descriptor>());
    known.kind = Descriptor::Kind::file;
    known.identity = file.identity;
    if (call.is_free) call.machine.just_opened = call.file;
    if (call.is_free) remember_descriptor(call.thread, number);
  }
  const DescriptorPointer opened = number < 0 ? nullptr : call.machine.descriptor(call.process, number);
  if (opened == nullptr || opened->kind != Descriptor::Kind::file) return CallState::resumes;
  SharedState& shared = call.machine.shared;
  if (file.type == S_IFREG) {
    opened->path = file.path;
    opened->is_original = file.needs_copy();
  }
  const bool is_new = file.error != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  if (is_new) shared.note_new_file(opened->identity);
  if (is_new) set_creation_time(call, opened->identity);
  if ((flags & (O_TRUNC | O_EXCL)) == 0) note_input_file(call, file);
  if (call.is_free) return CallState::resumes;
  const bool truncates = (flags & O_TRUNC) != 0;
  if (is_new) note_changed_entry(call, file);
  if (truncates) set_write_time(call, opened->identity);
  call.machine.report_file_change(opened->path, truncates);
  return CallState::resumes;
}

void before_closing(Call& call, int number) {
  const DescriptorPointer closed = call.machine.descriptor(call.process, number);
  call.is_free = closed == nullptr || !closed->copy;
  if (call.is_free) {
    call.process.descriptors.erase(number);
    call.machine.descriptors_changed = true;  // for inotify
  } else {
    if (closed->emulated != nullptr) call.note_segment(*closed->emulated);
    call.machine.forget_descriptors(call.process, number, number);
  }
}

CallState close_descriptor(Call& call) {
  before_closing(call, call.integer(0));
  return CallState::resumes;
}

CallState close_descriptors(Call& call) {
  const auto bound = [&call](std::size_t index) { return call.integer(index) < 0 ? INT_MAX : call.integer(index); };
  if ((call[2] & CLOSE_RANGE_CLOEXEC) == 0) call.machine.forget_descriptors(call.process, bound(0), bound(1));
  return CallState::resumes;
}

CallState duplicate_descriptor(Call& call) {
  const DescriptorPointer original = call.descriptor(0);
  if (original == nullptr) return CallState::resumes;
  if (call.number != SYS_dup) before_closing(call, call.integer(1));
  if (const auto number = static_cast<int>(call.tracee.run_call()); number >= 0) call.process.descriptors[number] = original;
  return CallState::resumes;
}

struct ShownStatus {
  ino_t inode = 0;
  timespec written{};
  timespec changed{};
  timespec accessed{};
  timespec created{};
};

// An input file keeps its modification time, because caches such as Python's compare it.
ShownStatus shown_status(SharedState& shared, const FileIdentity& file, mode_t mode, const timespec& modified) {
  Duration written = shared.options.wall_start.time_since_epoch();
  if (const auto found = shared.write_times.find(file); found != shared.write_times.end()) written = found->second;
  if (S_ISREG(mode) && duration_of(modified) < shared.real_start) written = duration_of(modified);
  const auto found = shared.attribute_times.find(file);
  const AttributeTimes times = found != shared.attribute_times.end() ? found->second : AttributeTimes{};
  const Duration changed = times.changed.value_or(written);
  const Duration created = times.created.value_or(written);
  return {shared.inode_number(file), timespec_of(written),
          timespec_of(written == times.set_write ? changed : std::max(changed, written)),
          timespec_of(times.set_access.value_or(created)), timespec_of(created)};
}

// Whether the supervisor gets the same result for the call's path as the program would.
bool has_same_view(const Call& call) {
  return call.file != nullptr && !call.machine.has_own_rights && !call.has_final_slash && !is_kernel_path(call.file->path);
}

// The kernel's result of a call such as stat, if the supervisor can get it without a second stop.
std::optional<struct stat> known_status(const Call& call) {
  const int flags = call.number == SYS_newfstatat ? call.integer(3) : 0;
  if ((flags & ~(AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW)) != 0) return std::nullopt;
  struct stat status{};
  if (const FoundFile* const file = call.file.get()) {
    if (!has_same_view(call)) return std::nullopt;
    return file->type == S_IFDIR && lstat(file->real.c_str(), &status) == 0 ? status : file->status;
  }
  const DescriptorPointer open =
      call.number == SYS_fstat || (flags == AT_EMPTY_PATH && call[1] != 0) ? call.descriptor(0) : nullptr;
  if (open == nullptr) return std::nullopt;
  if (const FilePointer& file = call.machine.just_opened; file != nullptr && file->identity == open->identity)
    return file->status;
  const runtime::UniqueFd& copy = open->copy ? open->copy : open->stored_file;
  return copy && fstat(copy.get(), &status) == 0 ? std::optional{status} : std::nullopt;
}

CallState get_file_status(Call& call) {
  call.is_free = true;
  const std::optional<struct stat> known = known_status(call);
  if (!known && call.tracee.run_call() != 0) return CallState::resumes;
  const Word address = call[call.number == SYS_newfstatat ? 2 : 1];
  auto status = known ? *known : call.tracee.get<struct stat>(address);
  const ShownStatus shown = shown_status(call.machine.shared, {status.st_dev, status.st_ino}, status.st_mode, status.st_mtim);
  status.st_dev = makedev(0, 1);
  status.st_ino = shown.inode;
  show_owner(call.process.user, status.st_uid, status.st_gid);
  status.st_mtim = shown.written;
  status.st_ctim = shown.changed;
  status.st_atim = shown.accessed;
  const bool is_written = call.tracee.write(address, &status, sizeof status);
  return known ? call.returns(is_written ? 0 : -EFAULT) : CallState::resumes;
}

CallState get_extended_status(Call& call) {
  call.is_free = true;
  struct statx status{};
  const bool is_known = has_same_view(call) &&
                        statx(AT_FDCWD, call.file->real.c_str(), call.integer(2), static_cast<unsigned>(call[3]), &status) == 0;
  if (!is_known && call.tracee.run_call() != 0) return CallState::resumes;
  if (!is_known) status = call.tracee.get<struct statx>(call[4]);
  const ShownStatus shown =
      shown_status(call.machine.shared, {makedev(status.stx_dev_major, status.stx_dev_minor), status.stx_ino}, status.stx_mode,
                   {status.stx_mtime.tv_sec, status.stx_mtime.tv_nsec});
  status.stx_dev_major = 0;
  status.stx_mnt_id = status.stx_dev_minor = 1;
  status.stx_ino = shown.inode;
  show_owner(call.process.user, status.stx_uid, status.stx_gid);
  const auto stamp = [](const timespec& time) {
    return statx_timestamp{time.tv_sec, static_cast<std::uint32_t>(time.tv_nsec), 0};
  };
  status.stx_mtime = stamp(shown.written);
  status.stx_ctime = stamp(shown.changed);
  status.stx_atime = stamp(shown.accessed);
  status.stx_btime = stamp(shown.created);
  const bool is_written = call.tracee.write(call[4], &status, sizeof status);
  return is_known ? call.returns(is_written ? 0 : -EFAULT) : CallState::resumes;
}

CallState get_free_space(Call& call) {
  call.is_free = true;
  if (call.tracee.run_call() != 0) return CallState::resumes;
  auto status = call.tracee.get<struct statfs>(call[1]);
  status.f_blocks = status.f_files = 1U << 25U;
  status.f_bfree = status.f_bavail = status.f_ffree = 1U << 24U;
  status.f_fsid = {};
  if (call.file != nullptr && call.file->path.ends_with("/sys/fs/cgroup")) status.f_type = CGROUP2_SUPER_MAGIC;
  call.tracee.put(call[1], status);
  return CallState::resumes;
}

void rename_open_files(const Machine& caller, const std::string& from, const std::string& to) {
  for (const Machine* const machine : caller.shared.machines) {
    if (machine->file_layer != caller.file_layer && (machine->has_image() || caller.has_image())) continue;
    for (const Process& process : machine->processes) {
      for (const auto& [number, open] : process.descriptors) {
        if (open->is_original && is_within(open->path, from)) open->path.replace(0, from.size(), to);
      }
    }
  }
}

CallState change_entry(Call& call) {
  if (call.tracee.run_call() != 0 || call.file == nullptr) return CallState::resumes;
  const bool renames = call.is_any(SYS_rename, SYS_renameat, SYS_renameat2);
  if (const FoundFile& old = call.source_file != nullptr ? *call.source_file : *call.file; old.error == 0)
    call.machine.shared.attribute_times[old.identity].changed = call.read_clock(CLOCK_REALTIME);
  if (renames) rename_open_files(call.machine, call.source_file->path, call.file->path);
  if (renames) note_changed_entry(call, *call.source_file);
  if (call.file->error != 0 && !renames && !call.is_any(SYS_link, SYS_linkat))
    set_creation_time(call, call.machine.shared.note_new_file(call.file->real));
  note_changed_entry(call, *call.file);
  call.machine.report_file_change(call.file->path, renames);
  return CallState::resumes;
}

// The access time, or with `index` 1 the modification time, that a call such as utimensat sets.
std::optional<Duration> requested_file_time(const Call& call, std::size_t index) {
  const Word list = call[call.is_any(SYS_utime, SYS_utimes) ? 1 : 2];
  if (list == 0) return call.read_clock(CLOCK_REALTIME);
  if (call.number == SYS_utime) return duration_of(timespec{call.tracee.get<std::array<time_t, 2>>(list)[index], 0});
  if (call.number != SYS_utimensat) return duration_of(call.tracee.get<std::array<timeval, 2>>(list)[index]);
  const timespec time = call.tracee.get<std::array<timespec, 2>>(list)[index];
  if (time.tv_nsec == UTIME_OMIT) return std::nullopt;
  return time.tv_nsec == UTIME_NOW ? call.read_clock(CLOCK_REALTIME) : duration_of(time);
}

CallState change_attributes(Call& call) {
  if (call.tracee.run_call() != 0) return CallState::resumes;
  const DescriptorPointer open = call.file == nullptr ? call.descriptor(0) : nullptr;
  if (call.file == nullptr && open == nullptr) return CallState::resumes;
  const FileIdentity file = open != nullptr ? open->identity : call.file->identity;
  AttributeTimes& times = call.machine.shared.attribute_times[file];
  times.changed = call.read_clock(CLOCK_REALTIME);
  if (call.is_any(SYS_chmod, SYS_fchmod, SYS_fchmodat)) return CallState::resumes;
  if (call.number == SYS_truncate) {
    set_write_time(call, file);
  } else {
    if (const auto accessed = requested_file_time(call, 0)) times.set_access = accessed;
    if (const auto written = requested_file_time(call, 1)) times.set_write = call.machine.shared.write_times[file] = *written;
  }
  call.machine.report_file_change(open != nullptr ? open->path : call.file->path, call.number == SYS_truncate);
  return CallState::resumes;
}

}  // namespace

std::vector<HandledCalls> file_calls() {
  return {{open_file, {SYS_open, SYS_openat, SYS_creat}},
          {close_descriptor, {SYS_close}},
          {close_descriptors, {SYS_close_range}},
          {duplicate_descriptor, {SYS_dup, SYS_dup2, SYS_dup3}},
          {get_file_status, {SYS_stat, SYS_lstat, SYS_fstat, SYS_newfstatat}},
          {get_extended_status, {SYS_statx}},
          {get_free_space, {SYS_statfs, SYS_fstatfs}},
          {change_attributes,
           {SYS_chmod, SYS_fchmod, SYS_fchmodat, SYS_truncate, SYS_utime, SYS_utimes, SYS_utimensat, SYS_futimesat}},
          {change_entry,
           {SYS_mkdir, SYS_mkdirat, SYS_mknod, SYS_mknodat, SYS_rmdir, SYS_unlink, SYS_unlinkat, SYS_rename, SYS_renameat,
            SYS_renameat2, SYS_link, SYS_linkat, SYS_symlink, SYS_symlinkat}},
          {leave_to_kernel, {SYS_access, SYS_faccessat, SYS_faccessat2}}};
}

}  // namespace squall::supervisor

// The system calls that open, close, examine and rename files. Results that would differ between two runs are replaced.
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/close_range.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <filesystem>

#include "sim/programs/virtual/call_table.h"
#include "sim/programs/virtual/system_files.h"

namespace squall::supervisor {
namespace {

std::string parent_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

std::string path_argument(const Call& call, std::size_t index, bool has_directory) {
  const int number = has_directory ? call.integer(index - 1) : AT_FDCWD;
  const std::string link = number == AT_FDCWD ? "cwd" : fmt::format("fd/{}", number);
  std::error_code ignored;
  const auto directory = std::filesystem::read_symlink(fmt::format("/proc/{}/{}", call.tracee.id(), link), ignored);
  std::string path = (directory / call.text(index)).lexically_normal();
  if (path.ends_with('/')) path.pop_back();
  // The host has the same links to directories, such as /var/run.
  const auto resolved = std::filesystem::weakly_canonical(parent_of(path) + '/', ignored);
  return resolved.empty() ? path : (resolved / path.substr(path.rfind('/') + 1)).string();
}

void set_write_time(const Call& call, const std::string& path) {
  SharedState& shared = call.machine.shared;
  struct stat status{};
  if (lstat(shared.namespaces->outer_path(path).c_str(), &status) != 0) return;
  shared.write_times[{status.st_dev, status.st_ino}] = call.read_clock(CLOCK_REALTIME);
}

// The descriptor was the lowest free one, so the file in memory gets the same number.
CallState replace_opened_file(Call& call, int number, Word name, Word flags, const std::optional<std::string>& text) {
  call.process.descriptors.erase(number);
  call.tracee.call(SYS_close, {static_cast<Word>(number)});
  if (!text) return call.returns(-ENOENT);
  const std::int64_t made = call.tracee.call(SYS_memfd_create, {name, (flags & O_CLOEXEC) != 0 ? MFD_CLOEXEC : 0U});
  const UniqueFd copy = copy_descriptor(call.process.handle.get(), static_cast<int>(made));
  return call.returns(pwrite(copy.get(), text->data(), text->size(), 0) == std::ssize(*text) ? made : -EIO);
}

CallState open_file(Call& call) {
  const std::size_t name = call.number == SYS_openat ? 1 : 0;
  const Word flags = call.number == SYS_creat ? O_CREAT | O_WRONLY | O_TRUNC : call[name + 1];
  call.is_free = (flags & (O_CREAT | O_TRUNC)) == 0;
  if ((flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY && replacement_text(call.machine, path_argument(call, name, name == 1)))
    return call.returns(-EROFS);
  const auto number = static_cast<int>(call.tracee.run_call());
  if (number == -EOVERFLOW) {
    call.machine.report(
        {Problem::Kind::unsupported_call,
         fmt::format("it cannot change {}, because that or a folder above it has another owner or group", call.text(name)),
         "keep its files in $SQUALL_SCRATCH, or give them your user and primary group"});
  }
  const DescriptorPointer opened = number < 0 ? nullptr : call.machine.descriptor(call.process, number);
  if (opened == nullptr || opened->kind != Descriptor::Kind::file) return CallState::resumes;
  SharedState& shared = call.machine.shared;
  const std::optional<std::string> text = replacement_text(call.machine, opened->path);
  if (text || is_hidden_file(opened->path)) return replace_opened_file(call, number, call[name], flags, text);
  if ((flags & (O_TRUNC | O_EXCL)) == 0) shared.input_files.insert(opened->path);
  if (call.is_free) return CallState::resumes;
  const bool truncates = (flags & O_TRUNC) != 0;
  const bool is_first_use = !shared.write_times.contains(opened->identity);
  if (is_first_use) set_write_time(call, parent_of(opened->path));
  if (is_first_use || truncates) shared.write_times[opened->identity] = call.read_clock(CLOCK_REALTIME);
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
  timespec time{};
};

// An input file keeps its modification time, because caches such as Python's compare it.
ShownStatus shown_status(SharedState& shared, const FileIdentity& file, mode_t mode, const timespec& modified) {
  const ino_t inode = shared.inode_numbers.try_emplace(file, shared.inode_numbers.size() + 2).first->second;
  if (S_ISREG(mode) && duration_of(modified) < shared.real_start) return {inode, modified};
  const auto written = shared.write_times.find(file);
  return {inode,
          timespec_of(written != shared.write_times.end() ? written->second : shared.options.wall_start.time_since_epoch())};
}

CallState get_file_status(Call& call) {
  call.is_free = true;
  if (call.tracee.run_call() != 0) return CallState::resumes;
  const Word address = call[call.number == SYS_newfstatat ? 2 : 1];
  auto status = call.tracee.get<struct stat>(address);
  const ShownStatus shown = shown_status(call.machine.shared, {status.st_dev, status.st_ino}, status.st_mode, status.st_mtim);
  status.st_dev = makedev(0, 1);
  status.st_ino = shown.inode;
  status.st_atim = status.st_ctim = status.st_mtim = shown.time;
  call.tracee.put(address, status);
  return CallState::resumes;
}

CallState get_extended_status(Call& call) {
  call.is_free = true;
  if (call.tracee.run_call() != 0) return CallState::resumes;
  auto status = call.tracee.get<struct statx>(call[4]);
  const ShownStatus shown =
      shown_status(call.machine.shared, {makedev(status.stx_dev_major, status.stx_dev_minor), status.stx_ino}, status.stx_mode,
                   {status.stx_mtime.tv_sec, status.stx_mtime.tv_nsec});
  status.stx_dev_major = 0;
  status.stx_mnt_id = status.stx_dev_minor = 1;
  status.stx_ino = shown.inode;
  status.stx_mtime.tv_sec = shown.time.tv_sec;
  status.stx_mtime.tv_nsec = static_cast<std::uint32_t>(shown.time.tv_nsec);
  status.stx_atime = status.stx_btime = status.stx_ctime = status.stx_mtime;
  call.tracee.put(call[4], status);
  return CallState::resumes;
}

CallState get_free_space(Call& call) {
  call.is_free = true;
  if (call.tracee.run_call() != 0) return CallState::resumes;
  auto status = call.tracee.get<struct statfs>(call[1]);
  status.f_blocks = status.f_files = 1U << 25U;
  status.f_bfree = status.f_bavail = status.f_ffree = 1U << 24U;
  status.f_fsid = {};
  call.tracee.put(call[1], status);
  return CallState::resumes;
}

// The argument `Name` is the path that changes. With `HasDirectory`, it is relative to the argument before it.
template <std::size_t Name, bool HasDirectory>
CallState change_path(Call& call) {
  const std::string path = path_argument(call, Name, HasDirectory);
  if (call.tracee.run_call() != 0) return CallState::resumes;
  const auto is_any = [&](auto... numbers) { return ((call.number == numbers) || ...); };
  const bool renames = is_any(SYS_rename, SYS_renameat, SYS_renameat2);
  if (!renames) set_write_time(call, path);
  if (!is_any(SYS_truncate, SYS_utime, SYS_utimes, SYS_utimensat, SYS_futimesat)) set_write_time(call, parent_of(path));
  call.machine.report_file_change(path, renames || is_any(SYS_truncate));
  return CallState::resumes;
}

// It is traced so that a loop that waits for a file lets others run.
CallState test_access(Call& call) {
  call.is_free = true;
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
          {change_path<0, false>, {SYS_truncate, SYS_mkdir, SYS_rmdir, SYS_unlink, SYS_utime, SYS_utimes}},
          {change_path<1, false>, {SYS_rename, SYS_link, SYS_symlink}},
          {change_path<1, true>, {SYS_mkdirat, SYS_unlinkat, SYS_utimensat, SYS_futimesat}},
          {change_path<2, true>, {SYS_symlinkat}},
          {change_path<3, true>, {SYS_renameat, SYS_renameat2, SYS_linkat}},
          {test_access, {SYS_access, SYS_faccessat, SYS_faccessat2}}};
}

}  // namespace squall::supervisor

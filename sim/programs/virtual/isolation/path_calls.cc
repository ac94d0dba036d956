// The system calls with a path, and those that would show the run's store or change an original through a descriptor.
#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/capability.h>
#include <sys/inotify.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstring>

#include "sim/programs/gaps.h"
#include "sim/programs/virtual/isolation/isolation.h"
#include "sim/programs/virtual/system_files.h"

namespace squall::supervisor {
namespace {

struct PathArgument {
  std::size_t index = 0;
  FileUse use = FileUse::look;
  bool follows = false;        // a link at its end
  bool has_directory = false;  // in the argument before it
};

PathArgument opened_path(std::size_t index, Word flags) {
  PathArgument path{index, FileUse::open, (flags & O_NOFOLLOW) == 0, index == 1};
  if ((flags & O_PATH) != 0) return path;
  if ((flags & (O_CREAT | O_EXCL)) == (O_CREAT | O_EXCL)) return {index, FileUse::create, false, index == 1};
  if ((flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY) path.use = FileUse::change;
  if ((flags & O_CREAT) != 0) path.use = (flags & O_TRUNC) != 0 ? FileUse::overwrite : FileUse::write;
  return path;
}

// The path that a call creates or changes comes last.
std::vector<PathArgument> path_arguments(const Call& call) {
  using enum FileUse;
  const auto follows = [&call](std::size_t flags) { return (call[flags] & AT_SYMLINK_NOFOLLOW) == 0; };
  // The copy of a directory on a read-only mount is writable.
  const auto tested = [&call](std::size_t mode) { return (call[mode] & W_OK) != 0 ? open : look; };
  // clang-format off
  switch (call.number) {
    case SYS_open: return {opened_path(0, call[1])};
    case SYS_openat: return {opened_path(1, call[2])};
    case SYS_creat: return {{0, overwrite, true}};
    case SYS_stat: case SYS_statfs: case SYS_getxattr: case SYS_listxattr: return {{0, look, true}};
    case SYS_lstat: case SYS_readlink: case SYS_lgetxattr: case SYS_llistxattr: return {{0, look}};
    case SYS_access: return {{0, tested(1), true}};
    case SYS_faccessat: return {{1, tested(2), true, true}};
    case SYS_faccessat2: return {{1, tested(2), follows(3), true}};
    case SYS_newfstatat: return {{1, look, follows(3), true}};
    case SYS_statx: return {{1, look, follows(2), true}};
    case SYS_readlinkat: return {{1, look, false, true}};
    case SYS_chdir: case SYS_chroot: return {{0, open, true}};
    case SYS_inotify_add_watch: return {{1, change, (call[2] & IN_DONT_FOLLOW) == 0}};
    case SYS_truncate: case SYS_chmod: case SYS_chown: case SYS_utime: case SYS_utimes: case SYS_setxattr:
    case SYS_removexattr: return {{0, change, true}};
    case SYS_lchown: case SYS_lsetxattr: case SYS_lremovexattr: return {{0, change}};
    case SYS_fchmodat: case SYS_futimesat: return {{1, change, true, true}};
    case SYS_utimensat: return {{1, change, follows(3), true}};
    case SYS_fchownat: return {{1, change, follows(4), true}};
    case SYS_mkdir: case SYS_mknod: return {{0, create}};
    case SYS_mkdirat: case SYS_mknodat: return {{1, create, false, true}};
    case SYS_symlink: return {{1, create}};
    case SYS_symlinkat: return {{2, create, false, true}};
    case SYS_link: return {{0, change}, {1, create}};
    case SYS_linkat: return {{1, change, (call[4] & AT_SYMLINK_FOLLOW) != 0, true}, {3, create, false, true}};
    case SYS_unlink: return {{0, unlink}};
    case SYS_rmdir: return {{0, replace}};
    case SYS_unlinkat: return {{1, call.integer(2) != 0 ? replace : unlink, false, true}};
    case SYS_rename: return {{0, change}, {1, replace}};
    case SYS_renameat: return {{1, change, false, true}, {3, replace, false, true}};
    case SYS_renameat2: return {{1, change, false, true},
                                {3, call.integer(4) == 0 ? replace : call.integer(4) == RENAME_NOREPLACE ? create : change, false, true}};
    default: return {};
  }
  // clang-format on
}

FileUser file_user(const Call& call) {
  FileUser user = file_user_of(call.machine);
  user.process = call.machine.shared.ids.shown(call.process.id);
  user.thread = call.machine.shared.ids.shown(call.tracee.id());
  user.root = call.process.root;
  return user;
}

std::string descriptor_link(const Call& call, int number) {
  return number == AT_FDCWD ? fmt::format("/proc/{}/cwd", call.tracee.id())
                            : fmt::format("/proc/{}/fd/{}", call.tracee.id(), number);
}

std::string descriptor_path(const Call& call, int number) {
  return shown_path(call.machine, link_target(descriptor_link(call, number)));
}

// A file that was opened for reading is the original. This replaces the descriptor by one of the run's copy.
std::optional<CallState> reopen_as_copy(Call& call, FileUse use) {
  const DescriptorPointer descriptor = call.descriptor(0);
  if (descriptor != nullptr && use == FileUse::change && call.machine.user && descriptor->path.starts_with('/')) {
    const FoundFile open{.path = descriptor->path, .real = link_target(descriptor_link(call, call.integer(0)))};
    if (const int error = permission_error(call, open, use)) return call.returns(-error);
  }
  if (descriptor == nullptr || !descriptor->is_original) return std::nullopt;
  const FilePointer file = call.machine.shared.files->find(file_user(call), descriptor->path, false, use);
  const auto& copies = call.machine.shared.copied_files;
  const int error = call.machine.shared.files->prepare(*file, use);
  if (!copies.contains({descriptor->identity, file->identity}) || file->type != S_IFREG)
    return use == FileUse::look ? std::nullopt : std::optional{call.returns(error != 0 ? -error : -EROFS)};
  // Other processes with this descriptor keep the original, and do not get the lock.
  if (call.number == SYS_flock && descriptor.use_count() > 2) touch_gap<"virtual-time-copied-file">();
  Tracee& tracee = call.tracee;
  std::int64_t opened = 0;
  tracee.make_other_calls([&] {
    opened = tracee.call(SYS_open, {tracee.stage_text(file->real), O_RDONLY});
    const auto number = static_cast<Word>(opened);
    tracee.call(SYS_lseek, {number, static_cast<Word>(tracee.call(SYS_lseek, {call[0], 0, SEEK_CUR})), SEEK_SET});
    tracee.call(SYS_dup3, {number, call[0], tracee.call(SYS_fcntl, {call[0], F_GETFD}) == FD_CLOEXEC ? Word{O_CLOEXEC} : 0});
    tracee.call(SYS_close, {number});
  });
  call.process.descriptors.erase(call.integer(0));
  return opened < 0 ? std::optional{call.returns(opened)} : std::nullopt;
}

// A reader must see what was written to the copy since it opened the file.
std::optional<CallState> follow_copy(Call& call) {
  const DescriptorPointer descriptor = call.descriptor(0);
  return descriptor != nullptr && call.machine.shared.has_copy(*descriptor) ? reopen_as_copy(call, FileUse::look)
                                                                            : std::nullopt;
}

std::optional<CallState> translate_execution(Call& call) {
  constexpr std::size_t arguments_max = 100'000;
  const std::size_t index = call.number == SYS_execveat ? 1 : 0;
  std::optional<std::string> text = call.tracee.read_text(call[index]);
  if (!text) return call.returns(-EFAULT);
  call.process.next_program = {};
  if (text->empty() && index == 1 && call.machine.has_image()) text = fmt::format("/proc/self/fd/{}", call.integer(0));
  if (text->empty()) return std::nullopt;
  if (call.machine.user) {
    const FilePointer file = find_file(call, index == 1 ? call.integer(0) : AT_FDCWD, *text, true, FileUse::look);
    if (const int error = permission_error(call, *file, FileUse::open)) return call.returns(-error);
  }
  const auto found = find_executable(*call.machine.shared.files, file_user(call),
                                     descriptor_path(call, index == 1 ? call.integer(0) : AT_FDCWD), *text);
  if (!found) return call.returns(-found.error());
  call.process.next_program = found->program;
  call.replace(index, call.tracee.stage_text(found->path));
  if (found->first_arguments.empty()) return std::nullopt;
  std::vector<Word> words;
  for (const std::string& word : found->first_arguments) words.push_back(call.tracee.stage_text(word));
  if (call.tracee.get<Word>(call[index + 1]) == 0) words.push_back(0);
  for (Word at = call[index + 1] + sizeof(Word); words.back() != 0; at += sizeof(Word)) {
    if (words.size() > arguments_max) return call.returns(-E2BIG);
    words.push_back(call.tracee.get<Word>(at));
  }
  call.replace(index + 1, call.tracee.stage(words.data(), words.size() * sizeof(Word)));
  return std::nullopt;
}

std::optional<CallState> translate_path(Call& call, const PathArgument& argument) {
  const std::optional<std::string> text = call[argument.index] == 0 ? "" : call.tracee.read_text(call[argument.index]);
  if (!text || text->size() >= PATH_MAX) return call.returns(text ? -ENAMETOOLONG : -EFAULT);
  if (text->empty()) {
    if (!argument.has_directory || argument.index != 1) return std::nullopt;
    return argument.use == FileUse::change ? reopen_as_copy(call, argument.use) : follow_copy(call);
  }
  const bool only_reads = argument.use <= FileUse::open;
  const bool has_slash = call.has_final_slash = text->ends_with('/');
  const FilePointer file = find_file(call, argument.has_directory ? call.integer(argument.index - 1) : AT_FDCWD, *text,
                                     argument.follows || (has_slash && only_reads), argument.use);
  call.source_file = std::exchange(call.file, file);
  const auto fail = [&](int error) {
    call.is_free = only_reads;
    return call.returns(-error);
  };
  if (const int error = permission_error(call, *file, argument.use)) return fail(error);
  // A simulated disk also judges the calls that fail, and the supervisor has files of its own in /proc, /sys and /etc.
  const bool is_certain = call.machine.storage == nullptr && !call.pending.is_repeated && !is_within(file->path, "/proc") &&
                          !is_within(file->path, "/sys") && !is_within(file->path, "/etc");
  if (file->error != 0 && (file->real.empty() || (only_reads && is_certain))) return fail(file->error);
  if (has_slash && file->error == 0 && file->type != S_IFDIR && file->is_private() && argument.use != FileUse::create)
    return fail(argument.use == FileUse::write || argument.use == FileUse::overwrite ? EISDIR : ENOTDIR);
  const bool is_setting = is_within(file->path, "/proc/sys") || is_within(file->path, "/sys");
  if (is_setting && !only_reads && call.number != SYS_inotify_add_watch) return fail(EROFS);
  const FoundFile* const source = call.source_file.get();
  if (source != nullptr && source->error == 0 && file->parent != nullptr && !is_within(source->path, "/proc")) {
    if (source->parent == nullptr) return fail(EBUSY);
    if (const auto state = source->is_private() != file->is_private() ? move_across_store(call) : std::nullopt) return state;
    if (source->path == file->path && argument.use == FileUse::replace) return call.returns(0);
  }
  if (file->needs_copy() && !only_reads && call.is_any(SYS_open, SYS_openat, SYS_creat, SYS_truncate))
    note_open_descriptors(call.machine.shared, *file);
  if (const int error = call.machine.shared.files->prepare(*file, argument.use)) return fail(error);
  // A watcher would take each later copy for a new file.
  if (call.number == SYS_inotify_add_watch && !call.machine.shared.files->copy_entries(file_user(call).layer, *file))
    touch_gap<"virtual-time-copied-file">();
  // The kernel rejects the removal of "." and "..".
  const std::string_view last = std::string_view{*text}.substr(text->rfind('/') + 1);
  const std::string real = file->real + (last == "." || last == ".." ? "/." : has_slash ? "/" : "");
  if (real != *text) call.replace(argument.index, call.tracee.stage_text(real));
  return std::nullopt;
}

CallState read_link(Call& call) {
  call.is_free = true;
  const std::size_t buffer = call.number == SYS_readlinkat ? 2 : 1;
  if (call.file == nullptr || call.file->error != 0 || call.integer(buffer + 1) <= 0) return CallState::resumes;
  if (call.file->type != S_IFLNK) return call.returns(-EINVAL);
  if (call.file->link.empty()) return CallState::resumes;
  const std::size_t size = std::min(call.file->link.size(), static_cast<std::size_t>(call.integer(buffer + 1)));
  return call.returns(call.tracee.write(call[buffer], call.file->link.data(), size) ? static_cast<std::int64_t>(size)
                                                                                    : -EFAULT);
}

CallState get_working_directory(Call& call) {
  call.is_free = true;
  std::string path = descriptor_path(call, AT_FDCWD);
  if (const std::string& root = call.process.root; is_within(path, root)) path = path == root ? "/" : path.substr(root.size());
  if (path.ends_with(" (deleted)")) return call.returns(-ENOENT);
  if (path.size() >= call[1]) return call.returns(-ERANGE);
  return call.returns(call.tracee.write(call[0], path.c_str(), path.size() + 1) ? std::ssize(path) + 1 : -EFAULT);
}

// The kernel's root stays, because the process must still reach the run's store.
CallState change_root(Call& call) {
  call.is_free = true;
  if (call.file == nullptr) return call.returns(-ENOENT);
  if (call.file->type != S_IFDIR) return call.returns(call.file->error != 0 ? -call.file->error : -ENOTDIR);
  if ((call.tracee.status_field("CapEff", 16) & (1U << CAP_SYS_CHROOT)) == 0) return call.returns(-EPERM);
  call.process.root = call.file->path;
  return call.returns(0);
}

// /proc lists the processes of the caller's machine.
DirectoryListing list_for(const Call& call) {
  SharedState& shared = call.machine.shared;
  const FilePointer directory = find_file(call, call.integer(0), ".", true, FileUse::look);
  DirectoryListing listing = shared.files->list(file_user(call), *directory);
  if (directory->is_private()) return listing;
  DirectoryListing shown;
  for (const auto& [name, type] : listing) {
    const pid_t id = std::atoi(name.c_str());
    const auto has_it = [&](const Machine* one) {
      return one->name.host_name == call.machine.name.host_name && std::ranges::count(one->processes, id, &Process::id) > 0;
    };
    if (id == 0 || directory->path != "/proc" || std::ranges::any_of(shared.machines, has_it))
      shown[id == 0 ? name : std::to_string(shared.ids.shown(id))] = type;
  }
  return shown;
}

// The entries are sorted, so the store's file system does not matter. The descriptor's position counts them.
CallState read_directory(Call& call) {
  call.is_free = true;
  const DescriptorPointer directory = call.descriptor(0);
  if (directory == nullptr || directory->kind != Descriptor::Kind::other) return CallState::resumes;
  const std::string& path = directory->path;
  const bool has_ids = path == "/proc" || (is_within(path, "/proc") && path.ends_with("/task"));
  if (!has_ids && !call.machine.shared.files->is_private(call.machine.file_layer, path)) return CallState::resumes;
  std::int64_t position = call.tracee.call(SYS_lseek, {call[0], 0, SEEK_CUR});
  if (position < 0) return call.returns(position);
  auto& entries = directory->entries;
  if (position == 0 || entries.empty()) {
    const DirectoryListing listing = list_for(call);
    entries.assign(listing.begin(), listing.end());
  }
  std::string bytes;
  for (; position < std::ssize(entries); ++position) {
    const auto& [name, type] = entries[static_cast<std::size_t>(position)];
    dirent64 entry;
    std::memset(&entry, 0, sizeof entry);
    entry.d_ino = static_cast<ino_t>(position + 2);
    entry.d_off = position + 1;
    entry.d_reclen = static_cast<std::uint16_t>((offsetof(dirent64, d_name) + name.copy(entry.d_name, NAME_MAX) + 8) / 8 * 8);
    entry.d_type = type;
    if (bytes.size() + entry.d_reclen > (call[2] & UINT32_MAX)) break;
    bytes.append(reinterpret_cast<const char*>(&entry), entry.d_reclen);
  }
  if (bytes.empty()) return call.returns(position < std::ssize(entries) ? -EINVAL : 0);
  call.tracee.call(SYS_lseek, {call[0], static_cast<Word>(position), SEEK_SET});
  return call.returns(call.tracee.write(call[1], bytes.data(), bytes.size()) ? std::ssize(bytes) : -EFAULT);
}

// The files of a `Launch::user` already seem to be its own.
CallState change_owner(Call& call) {
  call.is_free = true;
  return call.machine.user ? call.returns(call.file != nullptr ? -call.file->error : 0) : CallState::resumes;
}

}  // namespace

// pread, mmap and record locks are not traced, so they do not make a reader follow the copy.
void note_open_descriptors(const SharedState& shared, const FoundFile& file) {
  for (const Machine* const machine : shared.machines) {
    for (const Process& process : machine->processes) {
      if (std::ranges::any_of(process.descriptors, [&](const auto& one) { return one.second->identity == file.identity; }))
        touch_gap<"virtual-time-copied-file">();
    }
  }
}

std::string shown_path(const Machine& machine, const std::string& real) {
  const SharedState& shared = machine.shared;
  std::string path = shared.files->shown_path(machine.file_layer, real);
  if (!is_within(path, "/proc")) return path;
  for (const std::string_view before : {"/proc/", "/task/"}) {
    if (!path.contains(before)) continue;
    const std::size_t at = path.find(before) + before.size();
    if (const pid_t id = std::atoi(&path[at])) path.replace(at, path.find('/', at) - at, std::to_string(shared.ids.shown(id)));
  }
  return path;
}

FilePointer find_file(const Call& call, int directory, const std::string& text, bool follows, FileUse use) {
  PrivateFiles& files = *call.machine.shared.files;
  std::string path = call.process.root + text;
  if (!text.starts_with('/')) {
    const std::string base = descriptor_path(call, directory);
    if (!base.starts_with('/'))
      return std::make_shared<FoundFile>(FoundFile{.path = "", .error = base.empty() ? EBADF : ENOTDIR});
    path = base + '/' + text;
    if (base.ends_with(" (deleted)") && is_within(text, "..")) path = base.substr(0, base.rfind('/') + 1) + text.substr(2);
  }
  FilePointer file = files.find(file_user(call), replacement_path(call.machine, std::move(path)), follows, use);
  for (Problem& problem : files.take_problems()) call.machine.report(std::move(problem));
  return file;
}

std::optional<CallState> translate_paths(Call& call) {
  if (call.is_any(SYS_execve, SYS_execveat)) return translate_execution(call);
  if (call.is_any(SYS_read, SYS_readv, SYS_fstat)) return follow_copy(call);
  if (call.is_any(SYS_fchmod, SYS_fchown, SYS_fsetxattr, SYS_fremovexattr, SYS_flock))
    return reopen_as_copy(call, FileUse::change);
  for (const PathArgument& argument : path_arguments(call)) {
    if (const auto state = translate_path(call, argument)) return state;
  }
  return std::nullopt;
}

std::vector<HandledCalls> path_calls() {
  return {{read_link, {SYS_readlink, SYS_readlinkat}},
          {get_working_directory, {SYS_getcwd}},
          {change_root, {SYS_chroot}},
          {read_directory, {SYS_getdents64}},
          {change_owner, {SYS_chown, SYS_fchown, SYS_lchown, SYS_fchownat}},
          {leave_to_kernel,
           {SYS_chdir, SYS_getxattr, SYS_lgetxattr, SYS_listxattr, SYS_llistxattr, SYS_setxattr, SYS_lsetxattr, SYS_fsetxattr,
            SYS_removexattr, SYS_lremovexattr, SYS_fremovexattr}}};
}

}  // namespace squall::supervisor

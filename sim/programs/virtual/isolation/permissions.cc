// The file permissions of a `Launch::user`. Its program really runs as root, with the capabilities that override permissions.
// The files of both the user and root count as its own. In an image all files do, so nothing is checked there.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "sim/programs/virtual/isolation/isolation.h"

namespace squall::supervisor {
namespace {

// The kernel reports a missing file.
struct stat shown_status_of(const Machine& machine, const FoundFile& file) {
  struct stat status{};
  status.st_mode = ACCESSPERMS;
  if (file.error == 0) lstat(file.real.c_str(), &status);
  show_owner(machine.user, status.st_uid, status.st_gid);
  return status;
}

// `wanted` has the bits of access(2).
bool has_permission(const Machine& machine, const ShownUser& user, const FoundFile& file, unsigned wanted) {
  const struct stat status = shown_status_of(machine, file);
  const unsigned shift = status.st_uid == user.id ? 6 : status.st_gid == user.group ? 3 : 0;
  return ((status.st_mode >> shift) & wanted) == wanted;
}

unsigned wanted_permissions(const Call& call, FileUse use) {
  if (call.is_any(SYS_open, SYS_openat)) {
    const Word flags = call[call.number == SYS_open ? 1 : 2];
    if ((flags & O_PATH) != 0) return 0;
    return ((flags & O_ACCMODE) != O_WRONLY ? R_OK : 0U) | ((flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY ? W_OK : 0U);
  }
  if (call.is_any(SYS_access, SYS_faccessat, SYS_faccessat2)) return call[call.number == SYS_access ? 1 : 2] & S_IRWXO;
  if (call.is_any(SYS_inotify_add_watch, SYS_getxattr, SYS_lgetxattr)) return R_OK;
  if (call.is_any(SYS_creat, SYS_truncate, SYS_setxattr, SYS_lsetxattr, SYS_fsetxattr, SYS_removexattr, SYS_lremovexattr,
                  SYS_fremovexattr))
    return W_OK;
  return use == FileUse::open ? X_OK : 0;
}

}  // namespace

int permission_error(const Call& call, const FoundFile& file, FileUse use) {
  const Machine& machine = call.machine;
  if (!machine.user || machine.has_image() || is_kernel_path(file.path)) return 0;
  const ShownUser& user = *machine.user;
  for (const FoundFile* above = file.parent.get(); above != nullptr; above = above->parent.get()) {
    if (!has_permission(machine, user, *above, X_OK)) return EACCES;
  }
  if (use == FileUse::create && file.error == 0) return 0;  // it fails with EEXIST
  if (!has_permission(machine, user, file, wanted_permissions(call, use))) return EACCES;
  const bool is_foreign = file.error == 0 && shown_status_of(machine, file).st_uid != user.id;
  if (is_foreign && call.is_any(SYS_chmod, SYS_fchmod, SYS_fchmodat)) return EPERM;
  if (is_foreign && call.is_any(SYS_utime, SYS_utimes, SYS_futimesat, SYS_utimensat)) {
    if (call[call.is_any(SYS_utime, SYS_utimes) ? 1 : 2] != 0) return EPERM;
    return has_permission(machine, user, file, W_OK) ? 0 : EACCES;
  }
  const bool removes = file.error == 0 && (use >= FileUse::unlink || call.is_any(SYS_rename, SYS_renameat, SYS_renameat2));
  const bool creates = file.error == ENOENT && use >= FileUse::write && use != FileUse::unlink;
  if (file.parent == nullptr || !(removes || creates)) return 0;
  if (!has_permission(machine, user, *file.parent, W_OK)) return EACCES;
  const struct stat directory = shown_status_of(machine, *file.parent);
  return is_foreign && (directory.st_mode & S_ISVTX) != 0 && directory.st_uid != user.id ? EPERM : 0;
}

}  // namespace squall::supervisor

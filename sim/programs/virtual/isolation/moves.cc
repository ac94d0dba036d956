// Renames between the run's store and the host. Programs see one file system, but the kernel sees two.
//
// The source is copied next to the destination, and the kernel renames that copy. So the errors are Linux's, and the
// destination changes atomically.
#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "sim/programs/virtual/isolation/isolation.h"

namespace squall::supervisor {
namespace {

// The copy keeps the inode number and the times that programs have seen.
void pass_on_identity(SharedState& shared, const FileIdentity& from, const std::string& copy) {
  const FileIdentity to = shared.note_new_file(copy);
  shared.inode_numbers[to] = shared.inode_number(from);
  if (const auto time = shared.write_times.find(from); time != shared.write_times.end()) shared.write_times[to] = time->second;
}

}  // namespace

std::optional<CallState> move_across_store(Call& call) {
  SharedState& shared = call.machine.shared;
  const FilePointer source = call.source_file;
  if (call.is_any(SYS_link, SYS_linkat) || (call.number == SYS_renameat2 && (call[4] & RENAME_EXCHANGE) != 0)) {
    call.machine.report({Problem::Kind::unsupported_call,
                         "it linked or exchanged " + source->path + " and " + call.file->path + ", which failed with EXDEV",
                         "keep both in its working directory, $SQUALL_SCRATCH or $SQUALL_SHARED"});
    return call.returns(-EXDEV);
  }
  if (is_kernel_path(source->path) || is_kernel_path(call.file->path)) return call.returns(-EXDEV);
  std::string folder = (call.file->is_private() ? shared.files->store() : call.file->parent->real) + "/.moved-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) return call.returns(-errno);
  const std::string copy = folder + "/entry";
  const int error =
      shared.files->copy_tree(file_user_of(call.machine), *source, copy, [&](const FoundFile& one, const auto& to) {
        if (one.type == S_IFREG) note_open_descriptors(shared, one);
        pass_on_identity(shared, one.identity, to);
      });
  call.afterwards = [&machine = call.machine, source, folder, copy, error] {
    std::error_code ignored;  // the call has its result
    if (error == 0 && !std::filesystem::exists(std::filesystem::symlink_status(copy, ignored))) {
      std::filesystem::remove_all(source->real, ignored);
      machine.report_file_change(source->path, false);
    }
    std::filesystem::remove_all(folder, ignored);
  };
  if (error != 0) return call.returns(-error);
  call.replace(call.number == SYS_rename ? 0 : 1, call.tracee.stage_text(copy));
  return std::nullopt;
}

}  // namespace squall::supervisor

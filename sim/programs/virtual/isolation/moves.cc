// Renames between the run's store and the host. Programs see one file system, but the kernel sees two.
//
// The source is copied next to the destination, and the kernel renames that copy. So the destination changes atomically.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <expected>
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

// The kernel gets only the copy, so it cannot check the source. Returns 0 or an errno value.
int source_error(const Call& call) {
  const FoundFile& source = *call.source_file;
  if (is_kernel_path(source.path) || is_kernel_path(call.file->path)) return EXDEV;
  if (call.is_any(SYS_link, SYS_linkat)) return 0;
  std::string text = call.tracee.read_text(call.tracee.arguments().at(call.number == SYS_rename ? 0 : 1)).value_or("");
  if (text.ends_with('/') && source.type != S_IFDIR) return ENOTDIR;
  text.erase(text.find_last_not_of('/') + 1);
  if (const std::string name = text.substr(text.rfind('/') + 1); name == "." || name == "..") return EBUSY;
  if (source.type == S_IFDIR && is_within(call.file->path, source.path)) return EINVAL;
  return access(source.parent->real.c_str(), W_OK) == 0 ? 0 : errno;
}

bool is_new_file(const SharedState& shared, const FoundFile& file) {
  const auto times = shared.attribute_times.find(file.identity);
  return file.type == S_IFREG && times != shared.attribute_times.end() && times->second.created;
}

// A watcher of the host's directory sees the name, so it is not random.
std::expected<std::string, int> create_staging_folder(const std::string& directory) {
  for (int number = 0;; ++number) {
    std::string folder = fmt::format("{}/.squall-move-{}", directory, number);
    if (mkdir(folder.c_str(), S_IRWXU) == 0) return folder;
    if (errno != EEXIST) return std::unexpected(errno);
  }
}

}  // namespace

std::optional<CallState> move_across_store(Call& call) {
  SharedState& shared = call.machine.shared;
  const FilePointer source = call.source_file;
  if (const int error = source_error(call)) return call.returns(-error);
  // Moving an entry of the host into the store would delete it at the end of the run.
  if (call.is_any(SYS_link, SYS_linkat) || (call.number == SYS_renameat2 && (call[4] & RENAME_EXCHANGE) != 0) ||
      (!source->is_private() && !is_new_file(shared, *source))) {
    call.machine.report({Problem::Kind::unsupported_call,
                         fmt::format("it could not move or link {} to {}, and got EXDEV", source->path, call.file->path),
                         "keep both in its working directory, $SQUALL_SCRATCH or $SQUALL_SHARED"});
    return call.returns(-EXDEV);
  }
  const auto created = create_staging_folder(call.file->is_private() ? shared.files->store() : call.file->parent->real);
  if (!created) return call.returns(-created.error());
  const std::string& folder = *created;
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

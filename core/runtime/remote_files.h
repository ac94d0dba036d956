// Files on a mount that may stop responding, such as NFS.
//
// The calls mean the same as those of `World` and `File`, with these differences:
// - They share no thread with any other work of the node.
// - A call fails with `timed_out` after the timeout, and a cancelled fiber leaves at once. The call may still take effect
// later.
// - After `File::sync`, reads come from the device or server instead of the page cache, if the file system permits that.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/io.h"

namespace squall::runtime {

class World;

// It must outlive its files, and its World must outlive it. Its destructor waits for no call.
class RemoteFiles {
 public:
  virtual ~RemoteFiles() = default;
  virtual Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) = 0;
  virtual Result<void> create_dir(const std::string& path) = 0;
  virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  virtual Result<void> remove(const std::string& path) = 0;
  virtual Result<std::vector<DirectoryEntry>> list(const std::string& path) = 0;
  virtual Result<void> sync_dir(const std::string& path) = 0;
};

// A World whose file calls are system calls implements this too.
class RemoteFilesProvider {
 public:
  virtual ~RemoteFilesProvider() = default;
  [[nodiscard]] virtual std::unique_ptr<RemoteFiles> remote_files(Duration timeout) = 0;
};

// Does no I/O. A World that is no `RemoteFilesProvider` has no mounts, and serves the calls from its own disk.
[[nodiscard]] std::unique_ptr<RemoteFiles> create_remote_files(World& world, Duration timeout);

}  // namespace squall::runtime

#include "core/runtime/remote_files.h"

#include "core/runtime/world.h"

namespace squall::runtime {
namespace {

class FilesOfWorld final : public RemoteFiles {
 public:
  explicit FilesOfWorld(World& world) : world_{world} {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override { return world_.open(path, mode); }
  Result<void> create_dir(const std::string& path) override { return world_.create_dir(path); }
  Result<void> rename(const std::string& from, const std::string& to) override { return world_.rename(from, to); }
  Result<void> remove(const std::string& path) override { return world_.remove(path); }
  Result<std::vector<DirectoryEntry>> list(const std::string& path) override { return world_.list(path); }
  Result<void> sync_dir(const std::string& path) override { return world_.sync_dir(path); }

 private:
  World& world_;
};

}  // namespace

std::unique_ptr<RemoteFiles> create_remote_files(World& world, Duration timeout) {
  if (auto* const provider = dynamic_cast<RemoteFilesProvider*>(&world)) return provider->remote_files(timeout);
  return std::make_unique<FilesOfWorld>(world);
}

}  // namespace squall::runtime

// A file that holds the state as of one transaction (docs/reference/formats/ensemble.md): what ImageWriter makes, in checked
// pieces.
#pragma once

#include <memory>
#include <string>

#include "broker/zookeeper/ensemble/tree/image.h"
#include "broker/zookeeper/node_error.h"
#include "core/runtime/world.h"

namespace squall::zookeeper {

class SnapshotFile {
 public:
  // May wait. Makes the file, or empties it.
  static NodeResult<SnapshotFile> create(runtime::World& world, std::string path);
  // May wait.
  NodeResult<void> add(ByteView piece);
  // May wait. Durable when done, under a name that is not: see runtime::World::sync_dir.
  NodeResult<void> finish();
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  SnapshotFile(runtime::World& world, std::string path, std::unique_ptr<runtime::File> file)
      : world_{&world}, path_{std::move(path)}, file_{std::move(file)} {}

  runtime::World* world_;
  std::string path_;
  std::unique_ptr<runtime::File> file_;
  std::uint64_t size_ = 0;
  ByteBuffer frame_;
};

// May wait. Fails if anything of it is broken or missing.
[[nodiscard]] NodeResult<std::shared_ptr<const TreeImage>> read_snapshot(runtime::World& world, const std::string& path);

}  // namespace squall::zookeeper

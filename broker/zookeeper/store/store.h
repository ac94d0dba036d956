// What a server keeps on disk: its epochs, its log and snapshots of its state (docs/reference/formats/ensemble.md).
//
//   epochs                       replaced as a whole
//   log.<zxid>                   the transactions behind that one, up to the next log's
//   snapshot.<zxid>              the state as of it
//
// Calls of one group do not overlap; those of different groups may. After a failure the server must stop.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/zookeeper/ensemble/server/server.h"
#include "broker/zookeeper/node_error.h"
#include "broker/zookeeper/store/snapshot_file.h"
#include "core/runtime/mutex.h"
#include "core/runtime/world.h"

namespace squall::zookeeper {

class Store {
 public:
  // May wait. Makes `directory` if its parent exists, and recovers what is in it into `restored`.
  static NodeResult<std::unique_ptr<Store>> open(runtime::World& world, std::string directory, ServerRestored& restored);

  // ---- the driver's: in the order of the broadcast's disk operations ----
  NodeResult<void> store(Epochs epochs);  // durable when done
  NodeResult<void> append(std::span<const Entry> entries);
  NodeResult<void> truncate(Zxid last);  // durable when done
  // A snapshot that was received takes the place of everything. Durable when done.
  NodeResult<void> install(const SnapshotFile& received, Zxid zxid);

  // ---- the flusher's ----
  // Everything that was appended before is durable when done.
  NodeResult<void> flush();

  // ---- snapshots ----
  // Writes one, and removes what is older than the newest `retain` and not needed for them.
  NodeResult<void> take_snapshot(std::shared_ptr<const TreeImage> image, std::int32_t retain);
  // For a snapshot that a leader sends. The one before it has been installed, or never will be.
  NodeResult<SnapshotFile> receive_snapshot(std::uint64_t link);

 private:
  Store(runtime::World& world, std::string directory, std::unique_ptr<runtime::FileLock> lock);

  struct Log {
    std::shared_ptr<runtime::File> file;
    std::uint32_t salt = 0;
    std::uint64_t size = 0;
    std::uint64_t durable = 0;
  };

  NodeResult<void> recover(ServerRestored& restored);
  NodeResult<void> recover_epochs(Epochs& epochs);
  NodeResult<void> recover_image(ServerRestored& restored);
  NodeResult<void> recover_log(ServerRestored& restored);
  NodeResult<void> begin_log(Zxid after);
  NodeResult<void> open_log(Zxid after, std::uint32_t salt, std::uint64_t end);
  NodeResult<void> remove_logs_behind(Zxid last);
  void add_snapshot(Zxid zxid);
  NodeResult<void> remove_old(std::int32_t retain);
  NodeResult<void> sync_directory();
  runtime::Result<void> sync_log(runtime::File& file);
  [[nodiscard]] std::string path_of(std::string_view kind, Zxid zxid) const;

  runtime::World& world_;
  std::string directory_;
  std::unique_ptr<runtime::FileLock> lock_;
  Random random_;
  std::vector<Zxid> logs_;       // rising
  std::vector<Zxid> snapshots_;  // rising
  std::string received_;         // where the last one was received
  Log log_;                      // the last
  Zxid last_{};                  // appended
  bool begins_log_ = false;      // before the next record: there is a snapshot
  runtime::Mutex sync_turn_{world_};
  runtime::Result<void> last_sync_;  // of a log
};

}  // namespace squall::zookeeper

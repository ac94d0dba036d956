// The simulated disks of a server program. A fiber of its machine repeats each of the program's file calls on them.
//
// A process can die after a call has changed the disk and before it has changed the real file. After a crash the real files
// count, and after a power cut the disks do.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "sim/programs/storage.h"
#include "sim/targets/hosted/disk_mirror.h"
#include "sim/targets/launch/layout.h"

namespace squall::scenarios {

class ServerProgramObserver;

class ServerDisks final : public supervisor::Storage {
 public:
  // This process reaches the server's files by their paths with `root` in front. `abort` ends the run with an error.
  ServerDisks(sim::Node& machine, const NodeLayout& layout, const Plan& plan, const std::string& root,
              ServerProgramObserver& observer, std::function<void(std::string)> abort);

  // Call before each start of the server, after its set-up commands.
  void load();
  // Cuts the machine's power, and leaves only what survives in the real files.
  sim::FaultId power_cut(const sim::PowerCut& fates, Random& random);
  // `fault` flips bits or removes files on the simulated disks. The real files then get the same changes.
  void damage(const std::function<void()>& fault);

  [[nodiscard]] const std::string& directory() const override { return directory_; }
  [[nodiscard]] bool models_reads() const override { return models_reads_; }
  [[nodiscard]] std::map<std::string, WallTime> file_times() const override;
  [[nodiscard]] bool start(const std::shared_ptr<supervisor::StorageCall>& call, std::move_only_function<void()> done) override;

 private:
  struct Operation {
    supervisor::StorageCall& call;
    sim::NodeWorld& world;
    sim::Disk& disk;
    std::string path;                  // on the simulated machine
    sim::InodeRef inode;               // null if there is no such file
    DiskMirror::Pages mapped_pages{};  // that a sync must write first
  };

  void schedule_write_back();
  void write_back_mapped_files(sim::Disk& disk);
  void commit_truncations(sim::Disk& disk);
  void set_result(supervisor::StorageCall& call, const runtime::Result<void>& result) const;
  [[nodiscard]] bool finish_at_once(const Operation& operation);
  // These may wait.
  [[nodiscard]] runtime::Result<void> run(Operation& operation);
  [[nodiscard]] runtime::Result<void> run_on_file(Operation& operation);
  [[nodiscard]] static runtime::Result<void> write(const Operation& operation, ByteBuffer& bytes, std::uint64_t at);
  [[nodiscard]] runtime::Result<void> sync(Operation& operation);

  [[nodiscard]] std::string machine_path(const std::string& path) const;
  void copy_files(const std::function<void()>& copy) const;

  sim::Node& machine_;
  std::string directory_;
  std::string machine_root_;  // the program's path of the simulated machine's "/"
  bool models_reads_;
  ServerProgramObserver& observer_;
  std::function<void(std::string)> abort_;
  DiskMirror mirror_;
  // By the mount and inode of each file mapped since the last start: when a scan first found an unsynced page in it.
  std::map<std::pair<std::string, std::uint64_t>, std::optional<Instant>> mapped_;
  bool is_write_back_scheduled_ = false;
  std::set<std::string> failing_mounts_;  // a change got EIO, and no sync has succeeded since
  // By mount and path: the inode and mark of each truncation since the last journal commit.
  std::map<std::string, std::map<std::string, std::pair<std::uint64_t, std::uint64_t>>> truncations_;
};

}  // namespace squall::scenarios

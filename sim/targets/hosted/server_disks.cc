#include "sim/targets/hosted/server_disks.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <span>
#include <system_error>
#include <utility>
#include <vector>

#include "sim/targets/server_programs.h"
#include "sim/world/file.h"

namespace squall::scenarios {
namespace {

using FileCallKind = supervisor::StorageCall::Kind;

// Otherwise every read finds its bytes in the page cache, and succeeds at once.
bool can_disturb_reads(const Plan& plan) {
  return plan.page_cache || std::ranges::any_of(plan.faults, [](const FaultSpec& fault) {
           using enum FaultKind;
           return fault.kind == disk_eio || fault.kind == disk_delay || fault.kind == power_cut || fault.kind == page_cache ||
                  fault.kind == drop_cache;
         });
}

// The real call finds the other errors again.
int errno_of_fault(const runtime::Result<void>& result) {
  if (result) return 0;
  if (result.error() == runtime::IoError::no_space) return ENOSPC;
  return result.error() == runtime::IoError::io_failure ? EIO : 0;
}

runtime::Result<void> open_with_flags(runtime::World& world, const std::string& path, int flags) {
  using enum runtime::OpenMode;
  const runtime::OpenMode creation = (flags & O_EXCL) != 0 ? create_new : create;
  const auto file = world.open(path, (flags & O_CREAT) != 0 ? creation : read_write);
  if (!file) return std::unexpected(file.error());
  return (flags & O_TRUNC) != 0 && (*file)->size().value_or(0) > 0 ? (*file)->truncate(0) : runtime::Result<void>{};
}

void store_durably(sim::FileImage& image, const DiskMirror::Pages& pages, Instant now) {
  for (const auto& [at, bytes] : pages) {
    if (at < image.size()) image.write(ByteView{bytes}.first(std::min(bytes.size(), image.size() - at)), at, now);
  }
  image.commit(image.mark());
}

}  // namespace

// A ZooKeeper server's disk is mounted at /data, so its whole data directory is on that disk.
ServerDisks::ServerDisks(sim::Node& machine, const NodeLayout& layout, const Plan& plan, const std::string& root,
                         ServerProgramObserver& observer, std::function<void(std::string)> abort)
    : machine_{machine},
      directory_{layout.data_directory()},
      machine_root_{layout.server != nullptr ? directory_ : layout.directory},
      models_reads_{can_disturb_reads(plan)},
      observer_{observer},
      abort_{std::move(abort)},
      mirror_{machine, root + machine_root_, directory_.substr(machine_root_.size())} {}

std::string ServerDisks::machine_path(const std::string& path) const {
  return path == machine_root_ ? "/" : path.substr(machine_root_.size());
}

void ServerDisks::copy_files(const std::function<void()>& copy) const {
  try {
    copy();
  } catch (const std::system_error& error) {
    abort_(fmt::format("cannot copy the files of {} in memory: {}", machine_.name(), error.what()));
  }
}

void ServerDisks::load() {
  mapped_.clear();
  copy_files([this] { mirror_.import_all(); });
}

void ServerDisks::schedule_write_back() {
  if (mapped_.empty() || std::exchange(is_write_back_scheduled_, true)) return;
  machine_.simulation().after(machine_.options().profile.vm.interval, [this] {
    is_write_back_scheduled_ = false;
    for (const auto& disk : machine_.disks()) write_back_mapped_files(*disk);
    schedule_write_back();
  });
}

// A store to mapped memory is no system call, so only a comparison finds it.
void ServerDisks::write_back_mapped_files(sim::Disk& disk) {
  const Instant now = machine_.simulation().now();
  const bool takes_writes = disk.device().stalled_until() <= now && !failing_mounts_.contains(disk.mount());
  disk.names().for_each_file([&](const std::string& path, const sim::Inode& inode) {
    const auto mapped = mapped_.find({disk.mount(), inode.id});
    if (mapped == mapped_.end()) return;
    std::optional<Instant>& dirty_since = mapped->second;
    if (!dirty_since) {
      if (!mirror_.changed_pages(path, inode.image).empty()) dirty_since = now;
    } else if (takes_writes && now - *dirty_since >= machine_.options().profile.vm.expire) {
      store_durably(disk.names().find(path)->image, mirror_.changed_pages(path, inode.image), now);
      dirty_since.reset();
    }
  });
}

sim::FaultId ServerDisks::power_cut(const sim::PowerCut& fates, Random& random) {
  if (!machine_.powered()) return 0;
  observer_.lost_power(machine_.index());
  truncations_.clear();
  std::vector<std::pair<sim::InodeRef, DiskMirror::Pages>> unsynced;
  for (const auto& disk : machine_.disks()) {
    disk->names().for_each_file([&](const std::string& path, const sim::Inode& inode) {
      if (mapped_.contains({disk->mount(), inode.id}))
        unsynced.emplace_back(disk->names().find(path), mirror_.changed_pages(path, inode.image));
    });
  }
  mapped_.clear();
  const sim::FaultId fault = machine_.power_cut(fates);
  // A page is not torn, so that weight counts half for each outcome.
  const std::uint64_t kept = 2 * std::uint64_t{fates.keep} + fates.tear;
  const std::uint64_t dropped = 2 * std::uint64_t{fates.drop} + fates.tear;
  for (auto& [inode, pages] : unsynced) {
    std::erase_if(pages,
                  [&](const auto& page) { return page.first >= inode->image.size() || !random.chance(kept, kept + dropped); });
    store_durably(inode->image, pages, machine_.simulation().now());
  }
  copy_files([this] { mirror_.export_all(); });
  return fault;
}

void ServerDisks::damage(const std::function<void()>& fault) {
  std::vector<std::string> files;
  std::map<const sim::Disk*, std::size_t> earlier_flips;
  for (const auto& disk : machine_.disks()) {
    earlier_flips[disk.get()] = disk->flips().size();
    disk->names().for_each_file([&](const std::string& path, const sim::Inode& /*inode*/) { files.push_back(path); });
  }
  fault();
  copy_files([&] {
    for (const auto& [disk, earlier] : earlier_flips) {
      for (const sim::Disk::Flip& flip : std::span{disk->flips()}.subspan(earlier)) mirror_.flip(flip.path, flip.at, flip.mask);
    }
    for (const std::string& path : files) mirror_.remove_if_lost(path);
  });
}

std::map<std::string, WallTime> ServerDisks::file_times() const {
  std::map<std::string, WallTime> times;
  for (const auto& disk : machine_.disks()) {
    disk->names().for_each_file(
        [&](const std::string& path, const sim::Inode& inode) { times[machine_root_ + path] = inode.modified_at; });
  }
  return times;
}

bool ServerDisks::start(const std::shared_ptr<supervisor::StorageCall>& call, std::move_only_function<void()> done) {
  const std::string path = machine_path(call->path);
  Operation operation{*call, static_cast<sim::NodeWorld&>(machine_.world()), machine_.disk(path), path, nullptr};
  copy_files([&] { operation.inode = mirror_.find_or_import(path); });
  if (finish_at_once(operation)) return true;
  if (call->kind == FileCallKind::write) observer_.writes(machine_.index(), path, call->bytes);
  if (call->kind == FileCallKind::sync && operation.inode && mapped_.contains({operation.disk.mount(), operation.inode->id})) {
    operation.mapped_pages = mirror_.changed_pages(path, operation.inode->image);
    mapped_[{operation.disk.mount(), operation.inode->id}].reset();
  }
  machine_.spawn("file call", [this, call, started = std::move(operation), resume = std::move(done)]() mutable {
    set_result(*call, run(started));
    if (call->error == EIO && call->kind != FileCallKind::read) failing_mounts_.insert(started.disk.mount());
    if (call->error == 0 && call->kind == FileCallKind::sync) failing_mounts_.erase(started.disk.mount());
    resume();
  });
  return false;
}

void ServerDisks::set_result(supervisor::StorageCall& call, const runtime::Result<void>& result) const {
  call.error = errno_of_fault(result);
  if (call.error != 0) observer_.got_disk_error(machine_.index());
  const bool syncs = call.kind == FileCallKind::sync || (call.kind == FileCallKind::write && (call.flags & O_DSYNC) != 0);
  if (syncs && call.error != 0) observer_.failed_to_sync(machine_.index(), machine_path(call.path));
}

bool ServerDisks::finish_at_once(const Operation& operation) {
  supervisor::StorageCall& call = operation.call;
  sim::Inode* const inode = operation.inode.get();
  switch (call.kind) {
    case FileCallKind::space:
      call.total_bytes = operation.disk.capacity_bytes();
      call.free_bytes = call.total_bytes - std::min(call.total_bytes, operation.disk.used_bytes());
      return true;
    case FileCallKind::map:
      if (inode != nullptr) mapped_.try_emplace({operation.disk.mount(), inode->id});
      schedule_write_back();
      return true;
    case FileCallKind::rename:
      if (&machine_.disk(machine_path(call.new_path)) != &operation.disk) call.error = EXDEV;
      return call.error != 0;
    case FileCallKind::unlink: return inode == nullptr || inode->is_directory;
    case FileCallKind::remove_directory: return inode == nullptr || !inode->is_directory;
    case FileCallKind::read:
      if (inode == nullptr || call.at >= inode->image.size()) return true;
      call.size = std::min(call.size, inode->image.size() - call.at);
      if (machine_.has_fault(sim::TimedFaultKind::disk_delay) || !operation.disk.is_cached(*inode, call.at, call.size))
        return false;
      set_result(call, operation.disk.load(operation.world, *inode, operation.path, call.at, call.size));
      return true;
    default: return false;
  }
}

runtime::Result<void> ServerDisks::run(Operation& operation) {
  sim::NodeWorld& world = operation.world;
  switch (operation.call.kind) {
    case FileCallKind::open: return open_with_flags(world, operation.path, operation.call.flags);
    case FileCallKind::make_directory: return world.create_dir(operation.path);
    case FileCallKind::remove_directory:
    case FileCallKind::unlink: return world.remove(operation.path);
    case FileCallKind::rename: return world.rename(operation.path, machine_path(operation.call.new_path));
    default: break;
  }
  if (operation.inode == nullptr) return {};
  if (operation.call.kind == FileCallKind::sync) return sync(operation);
  return operation.inode->is_directory ? runtime::Result<void>{} : run_on_file(operation);
}

runtime::Result<void> ServerDisks::run_on_file(Operation& operation) {
  supervisor::StorageCall& call = operation.call;
  if (call.kind == FileCallKind::read)
    return operation.disk.load(operation.world, *operation.inode, operation.path, call.at, call.size);
  if (call.kind == FileCallKind::write) {
    const auto written = write(operation, call.bytes, call.at);
    const bool is_short = errno_of_fault(written) == ENOSPC && !call.bytes.empty();
    if (!written && !is_short) return written;
    return (call.flags & O_DSYNC) != 0 ? sync(operation) : runtime::Result<void>{};
  }
  sim::SimFile file{operation.world, operation.disk, operation.inode, operation.path, true};
  if (call.kind == FileCallKind::allocate) {
    const auto allocated = file.preallocate(call.size);
    if (!allocated || (call.flags & FALLOC_FL_KEEP_SIZE) != 0 || call.size <= operation.inode->image.size()) return allocated;
  }
  const bool shrinks = call.size < operation.inode->image.size();
  const auto resized = file.truncate(call.size);
  if (resized && shrinks)
    truncations_[operation.disk.mount()][operation.path] = {operation.inode->id, operation.inode->image.mark()};
  return resized;
}

void ServerDisks::commit_truncations(sim::Disk& disk) {
  for (const auto& [path, truncation] : std::exchange(truncations_[disk.mount()], {})) {
    const auto [id, mark] = truncation;
    if (const sim::InodeRef inode = disk.names().find(path); inode && inode->id == id) inode->image.commit(mark);
  }
}

// The simulator shortens some writes at random. Linux does so only on a full disk, and programs rely on that.
runtime::Result<void> ServerDisks::write(const Operation& operation, ByteBuffer& bytes, std::uint64_t at) {
  sim::NodeWorld& world = operation.world;
  if (!world.begin_io(sim::DiskCall::write, operation.path)) return std::unexpected(runtime::IoError::closed);
  for (std::size_t done = 0; done < bytes.size();) {
    const ByteView rest = ByteView{bytes}.subspan(done);
    const auto count = operation.disk.write(world, operation.inode, operation.path, {&rest, 1}, at + done);
    if (!count) {
      bytes.resize(done);
      return std::unexpected(world.failed(sim::Crossing::file_write, count.error()));
    }
    done += *count;
  }
  world.record(sim::Crossing::file_write, at, bytes.size(), sim::digest_of(ByteView{bytes}));
  return {};
}

runtime::Result<void> ServerDisks::sync(Operation& operation) {
  for (auto& [at, bytes] : operation.mapped_pages) {
    const std::uint64_t size = operation.inode->image.size();  // another thread may have truncated the file
    if (at >= size) break;
    bytes.resize(std::min(bytes.size(), size - at));
    if (const auto written = write(operation, bytes, at); !written) return written;
  }
  sim::NameTree& names = operation.disk.names();
  const std::uint64_t mark = names.mark();
  const auto synced = operation.inode->is_directory
                          ? operation.world.sync_dir(operation.path)
                          : sim::SimFile{operation.world, operation.disk, operation.inode, operation.path, true}.sync();
  // Another thread has renamed the directory meanwhile.
  if (!synced && synced.error() == runtime::IoError::not_found) names.sync(operation.inode, mark);
  // On ext4 and XFS, the sync of a new file commits the journal with its directory entry. Programs are written for those.
  if (synced && !names.is_durable(operation.path)) {
    names.commit(mark);
    commit_truncations(operation.disk);
  }
  return synced;
}

}  // namespace squall::scenarios

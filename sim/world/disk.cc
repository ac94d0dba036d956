#include "sim/world/disk.h"

#include <fmt/core.h>

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "core/base/assert.h"
#include "sim/world/disk_timer.h"
#include "sim/world/node_world.h"
#include "sim/world/simulation.h"

namespace squall::sim {

using runtime::IoError;
using runtime::Result;

namespace {

// As in core/runtime/linux/file.cc.
constexpr Duration slow_write = std::chrono::milliseconds{10};
constexpr Duration slow_writes_last = std::chrono::seconds{1};

// Charges the CPU time for the data that `bytes` appended bytes stand for, apart from these bytes themselves.
// A follower parses no records, so their number is not derived from the bytes.
void charge_scaled_append(NodeWorld& world, const DataScale& scale, std::uint64_t bytes) {
  if (world.scheduler().running() == nullptr) return;
  const std::uint64_t records = std::exchange(world.scheduler().work().parsed_records, 0);
  if (!scale.is_timed) return;
  world.charge(runtime::Cost::checksummed_byte, bytes * (scale.factor - 1));
  world.charge(runtime::Cost::record, records * (scale.factor - 1));
  world.scheduler().work().parsed_records = 0;
}

}  // namespace

Disk::Disk(Node& node, std::string mount, const DiskProfile& profile, std::uint64_t capacity_bytes, Random random)
    : node_{node},
      mount_{std::move(mount)},
      original_capacity_{capacity_bytes != 0 ? capacity_bytes : profile.capacity_bytes},
      device_{profile, &node.disk_limits()},
      names_{node.page_cache()},
      random_{random} {
  names_.make_durable_path(mount_);
}

std::optional<ByteBuffer> Disk::peek(std::string_view path) const {
  const InodeRef inode = names_.find(path);
  if (!inode || inode->is_directory) return std::nullopt;
  return inode->image.copy(0, inode->image.size());
}

runtime::DiskSpace Disk::peek_space() const {
  if (recount_due_ && !peeked_excess_) {
    std::uint64_t counted = 0;
    names_.for_each_file([&](const std::string&, const Inode& inode) { counted += inode.space(); });
    peeked_excess_ = used_bytes_ - counted;
  }
  const std::uint64_t used = used_bytes_ - (recount_due_ ? peeked_excess_.value_or(0) : 0);
  return {.total_bytes = capacity_bytes(), .usable_bytes = capacity_bytes() - std::min(used, capacity_bytes())};
}

// ---- waiting ----

// A stall that begins while a request is under way holds that one up as well.
void Disk::wait_for(NodeWorld& world, const std::string& path, Instant done) {
  hit_all(path, slowdowns_, limits_);
  while (node_.simulation().now() < done) {
    const bool stalled = device_.stalled_until() > node_.simulation().now();
    if (stalled) hit_all(path, stalls_);
    // A fault that has ended may have left a long queue, which the heal must end too.
    const bool is_backlogged = done - node_.simulation().now() > std::chrono::seconds{5};
    if (!stalled && !is_backlogged && !is_slowed()) {
      awaited_until_ = std::max(awaited_until_, done);
      world.count_usage(Usage::disk_waits, static_cast<std::uint64_t>((done - node_.simulation().now()).count()));
      world.wait_uncancelled(done);
    } else if (!waiters_.wait(world, done)) {
      done = {};  // released early, but another stall may still be active
    }
    if (node_.simulation().now() >= done) done = std::max(done, device_.stalled_until());
  }
}

void Disk::wait_for_metadata(NodeWorld& world, const std::string& path, Access access) {
  const Instant now = node_.simulation().now();
  const bool queues = access == Access::change && is_slowed();
  if (queues) run_flushers();
  const Instant done = queues ? device_.write(now, 0) : device_.stalled_until();
  if (done > now) wait_for(world, path, done);
}

bool Disk::wait_in_write(Thread thread, NodeWorld& world, const std::string& path, Instant until) {
  const bool has_helpers = node_.options().profile.helper_threads != 0;
  const bool blocks_all = thread == Thread::main && has_helpers;
  const Instant begun = node_.simulation().now();
  if (blocks_all) node_.block_other_fibers();
  const bool whole = waiters_.wait(world, until);
  if (blocks_all) node_.unblock_other_fibers();
  const Instant now = node_.simulation().now();
  if (has_helpers && now - begun >= slow_write)
    world.pools.of(world.metrics().disk_of(path)).slow_until = now + slow_writes_last;
  return whole;
}

// A blocking call has sampled its own delay.
void Disk::wait_before_write(Thread thread, NodeWorld& world, const std::string& path) {
  if (thread == Thread::main && node_.has_fault(TimedFaultKind::disk_delay)) {
    if (const auto until = node_.sample_disk_delay(path)) wait_in_write(thread, world, path, *until);
  }
  while (node_.simulation().now() < hangs_.strongest({})) {
    hit_all(path, hangs_);
    wait_in_write(thread, world, path, hangs_.strongest({}));
  }
}

// ---- files ----

Result<std::size_t> Disk::read(NodeWorld& world, Inode& inode, const std::string& path, MutableBytes into, std::uint64_t at) {
  const auto available = [&] {
    const std::uint64_t size = inode.image.size();
    return at >= size ? 0 : static_cast<std::size_t>(std::min<std::uint64_t>(into.size(), size - at));
  };
  std::size_t count = available();
  // The Linux runtime lets a helper confirm the end of the file.
  if (count == 0 && !into.empty()) count = BlockingCall::run(world, path, available);
  if (count == 0) return 0;
  if (count > 1 && world.draw_short()) count = 1 + world.io_random().below(count);
  if (auto loaded = load(world, inode, path, at, count); !loaded) return std::unexpected{loaded.error()};
  count = std::min(count, available());  // the load may have waited
  inode.image.read(into.first(count), at);
  return count;
}

Result<std::size_t> Disk::write(NodeWorld& world, const InodeRef& inode, const std::string& path,
                                std::span<const ByteView> from, std::uint64_t at) {
  runtime::DiskMetrics& disk = world.metrics().disk_of(path);
  const auto write_by = [&](Thread thread) {
    const auto written = write_on(thread, world, inode, path, from, at);
    disk.written_bytes += written.value_or(0) * inode->weight;
    return written;
  };
  std::uint64_t bytes = 0;
  for (const ByteView view : from) bytes += view.size();
  if (inode->weight > 1) charge_scaled_append(world, *node_.page_cache().scale(), bytes);
  if (world.pools.offloads_write(disk, bytes)) {
    return run_timed(
        world, path, &runtime::DiskMetrics::writes, [&] { return write_by(Thread::helper); }, BlockingCall::Pool::writes);
  }
  const DiskTimer timer{world, disk, &runtime::DiskMetrics::writes};
  return write_by(Thread::main);
}

Result<std::size_t> Disk::write_on(Thread thread, NodeWorld& world, const InodeRef& inode, const std::string& path,
                                   std::span<const ByteView> from, std::uint64_t at) {
  std::uint64_t total = 0;
  for (const ByteView view : from) total += view.size();
  if (total == 0) return 0;
  wait_before_write(thread, world, path);
  if (should_fail(DiskOperation::write, path, at, total)) return std::unexpected{IoError::io_failure};
  if (total > 1 && world.draw_short()) total = 1 + world.io_random().below(total);
  FileImage& image = inode->image;
  const std::uint64_t weight = inode->weight;
  const std::uint64_t space_end = std::max(image.size(), inode->preallocated);
  const std::uint64_t growth = at + total > space_end ? at + total - std::max(at, space_end) : 0;
  if (const std::uint64_t capacity = capacity_bytes(); growth > 0 && used_bytes_ + growth * weight > capacity) {
    const bool estimated = recount_due_;
    recount();
    if (!estimated || used_bytes_ + growth * weight > capacity) hit_all(path, capacities_, fills_);
    const std::uint64_t room = capacity > used_bytes_ ? (capacity - used_bytes_) / weight : 0;
    if (growth > room) {
      if (fills_.empty() && capacity >= original_capacity_) node_.simulation().disk_filled(node_);
      if (total - growth + room == 0) return std::unexpected{IoError::no_space};
      total -= growth - room;
    }
  } else if (growth > 0 && used_bytes_ + growth * weight > original_capacity_) {
    hit_all(path, capacities_);  // only an enlargement has made room
  }
  const std::uint64_t space_before = inode->space();
  std::uint64_t left = total;
  std::uint64_t position = at;
  ByteBuffer joined;  // one call is one write: its fate after a power cut is one
  ByteView bytes = from.front();
  if (bytes.size() < total) {
    joined.reserve(total);
    for (const ByteView view : from) {
      const ByteView part = view.first(static_cast<std::size_t>(std::min<std::uint64_t>(view.size(), left)));
      joined.insert(joined.end(), part.begin(), part.end());
      left -= part.size();
    }
    bytes = joined;
  }
  bytes = bytes.first(static_cast<std::size_t>(total));
  run_flushers();
  if (position < image.size()) ++inode->rewrites;
  image.write(bytes, position, node_.simulation().now(), node_.simulation().catalog_for_write(total));
  inode->modified_at = node_.clock().wall(node_.simulation().now());
  dirty_bytes_ += total * weight;
  world.count_usage(Usage::disk_writes, total * weight);
  used_bytes_ += inode->space() - std::min(space_before, inode->space());
  list_dirty(inode);
  if (!phantoms_.empty() || !misdirected_.empty()) damage_last_write(*inode, path, bytes, position);
  throttle_writer(thread, world, path, total * weight);
  return static_cast<std::size_t>(total);
}

Result<void> Disk::sync(NodeWorld& world, Inode& inode, const std::string& path) {
  const std::uint64_t mark = inode.image.mark();
  return run_timed(world, path, &runtime::DiskMetrics::syncs, [&] { return sync_until(world, inode, path, mark); });
}

Result<void> Disk::sync_until(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t mark) {
  run_flushers();
  const bool has_changes = inode.image.unsynced_changes() > 0 || inode.written_back_at > node_.simulation().now();
  std::uint64_t dirty = inode.dirty_bytes_before(mark);
  // Other requests come between the batches of a large sync.
  for (std::uint64_t batch = 0; dirty > (batch = write_queue_bytes(node_.simulation().now()));) {
    write_oldest(inode, batch, node_.simulation().now());
    wait_for(world, path, device_.free_at());
    run_flushers();
    dirty = inode.dirty_bytes_before(mark);
  }
  const Instant now = node_.simulation().now();
  const Instant written = dirty > 0 ? device_.write(now, dirty) : now;
  const Instant flushed = has_changes ? device_.flush(now) : now;
  wait_for(world, path, std::max(written, flushed));
  const bool fails = should_fail(DiskOperation::sync, path, 0, UINT64_MAX);
  const bool loses = count_down(failing_syncs_, path);
  settle(inode, mark, fails || loses);
  if (fails || loses) return std::unexpected{IoError::io_failure};
  return {};
}

Result<void> Disk::truncate(NodeWorld& world, const InodeRef& inode, const std::string& path, std::uint64_t size) {
  return BlockingCall::run(world, path, [&]() -> Result<void> {
    wait_for_metadata(world, path, Access::change);
    if (should_fail(DiskOperation::truncate, path, 0, UINT64_MAX)) return std::unexpected{IoError::io_failure};
    const std::uint64_t before = inode->space();
    if (size < inode->image.size()) ++inode->rewrites;
    if (size <= inode->image.size()) inode->preallocated = 0;
    inode->image.truncate(size, node_.simulation().now());
    inode->modified_at = node_.clock().wall(node_.simulation().now());
    used_bytes_ += inode->space();
    used_bytes_ -= std::min(used_bytes_, before);
    list_dirty(inode);
    return {};
  });
}

Result<void> Disk::preallocate(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t size) {
  return BlockingCall::run(world, path, [&]() -> Result<void> {
    wait_for_metadata(world, path, Access::change);
    const std::uint64_t before = inode.space();
    if (size <= before / inode.weight) return {};
    const std::uint64_t room = capacity_bytes() - std::min(used_bytes(), capacity_bytes());
    if (size > (before + room) / inode.weight) {
      hit_all(path, capacities_, fills_);
      return std::unexpected{IoError::no_space};
    }
    inode.preallocated = size;
    used_bytes_ += inode.space() - before;
    return {};
  });
}

Result<void> Disk::sync_dir(NodeWorld& world, const std::string& path) {
  const std::uint64_t mark = names_.mark();
  return run_timed(world, path, &runtime::DiskMetrics::syncs, [&]() -> Result<void> {
    if (!world.has_descriptor()) return std::unexpected{IoError::too_many_open};
    const InodeRef directory = names_.find(path);
    if (!directory) return std::unexpected{IoError::not_found};
    if (!directory->is_directory) return std::unexpected{IoError::not_a_directory};
    run_flushers();
    if (names_.unsynced_changes() > 0) wait_for(world, path, device_.flush(node_.simulation().now()));
    if (should_fail(DiskOperation::sync, path, 0, UINT64_MAX)) return std::unexpected{IoError::io_failure};
    names_.sync(directory, mark);
    return {};
  });
}

void Disk::recount() {
  recount_due_ = false;
  used_bytes_ = 0;
  names_.for_each_file([this](const std::string&, Inode& inode) { used_bytes_ += inode.space(); });
}

// ---- power ----

void Disk::power_cut(const PowerCut& weights, FaultId fault) {
  run_flushers();
  std::unordered_map<const Inode*, std::string> paths;  // looked up only
  names_.for_each_file([&](const std::string& path, const Inode& inode) { paths.emplace(&inode, path); });
  const auto lost = [](const Fates& fates) { return fates.dropped + fates.torn; };
  for (const InodeRef& inode : dirty_files_) {
    const Fates fates = inode->image.power_cut(random_, weights);
    const auto path = paths.find(inode.get());
    if (path != paths.end()) hit(fault, path->second, lost(fates));  // what was removed is missed by nobody
  }
  const Fates of_names = names_.power_cut(random_, weights);
  hit(fault, mount_, lost(of_names));
  forget_dirty();
  names_mark_ = names_.mark();
  reset_device();
  update_device();
  recount();
}

}  // namespace squall::sim

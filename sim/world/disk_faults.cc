// Faults of a disk.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sim/world/disk.h"
#include "sim/world/node_world.h"
#include "sim/world/simulation.h"

namespace squall::sim {

FaultTarget Disk::target() const { return FaultTarget::part_of(node_.name(), mount_); }

FaultId Disk::inject(std::string_view kind) { return node_.simulation().inject(kind, target()); }

void Disk::hit(FaultId fault, std::string_view path, std::uint64_t effects) {
  if (fault != 0) node_.simulation().ledger().hit_file(fault, node_.simulation().now(), path, effects);
}

FaultId Disk::inject_removable(std::string_view kind) {
  return node_.simulation().inject(kind, target(), [this](FaultId fault) { remove_fault(fault); });
}

void Disk::remove_fault(FaultId fault) {
  const auto remove_from = [fault](auto&... lists) { (lists.remove(fault), ...); };
  remove_from(stalls_, hangs_, slowdowns_, limits_, rules_, capacities_, fills_, failing_syncs_, phantoms_, misdirected_);
  update_device();
}

void Disk::reset_device() {
  run_flushers();
  device_.reset(node_.simulation().now());
  flusher_.due = node_.simulation().now() + Duration{1};  // after `update_device` has applied the remaining faults
  last_read_ = {};
  reads_ahead_.clear();
}

void Disk::update_device() {
  run_flushers();
  flusher_.recent = {};
  flusher_.paced_until = {};
  const auto lower = [](std::uint64_t one, std::uint64_t other) {
    return one == 0 || other == 0 ? one + other : std::min(one, other);
  };
  Limit lowest;
  for (const auto& [id, one] : limits_)
    lowest = {lower(lowest.iops, one.iops), lower(lowest.bytes_per_second, one.bytes_per_second)};
  device_.limit(lowest.iops, lowest.bytes_per_second);
  device_.set_slowness(slowdowns_.strongest(100));
  device_.stall_until(stalls_.strongest({}));
}

FaultId Disk::inject_countdown(std::string_view kind, ActiveFaults<Countdown>& faults, Countdown countdown) {
  const FaultId fault = inject_removable(kind);
  if (countdown.left > 0) faults.add(fault, std::move(countdown));
  return fault;
}

bool Disk::count_down(ActiveFaults<Countdown>& faults, const std::string& path) {
  const auto fault = std::ranges::find_if(faults, [&](const auto& one) { return path.starts_with(one.effect.path_prefix); });
  if (fault == faults.end()) return false;
  hit(fault->id, path);
  if (--fault->effect.left == 0) node_.simulation().end_fault(fault->id);
  return true;
}

// ---- time ----

FaultId Disk::stall(Duration duration) {
  Simulation& simulation = node_.simulation();
  const Instant until = simulation.now() + duration;
  const FaultId fault = simulation.inject("disk-stall", target(), [this, until](FaultId id) {
    if (stalls_.contains(id) && node_.simulation().now() < until) {
      reset_device();  // the queued requests were scheduled for after `until`
      release_waiters();
    }
    remove_fault(id);
  });
  stalls_.add(fault, until);
  update_device();
  simulation.end_fault_at(until, fault);
  return fault;
}

FaultId Disk::hang(Duration duration) {
  const FaultId fault = stall(duration);
  hangs_.add(fault, node_.simulation().now() + duration);
  return fault;
}

FaultId Disk::slow(std::uint64_t percent) {
  if (percent == 100) return 0;
  const FaultId fault = inject_removable("disk-slow");
  slowdowns_.add(fault, percent);
  update_device();
  return fault;
}

FaultId Disk::limit(std::uint64_t iops, std::uint64_t bytes_per_second) {
  if (iops == 0 && bytes_per_second == 0) return 0;
  const FaultId fault = inject_removable("disk-limit");
  limits_.add(fault, {iops, bytes_per_second});
  update_device();
  return fault;
}

// ---- errors ----

FaultId Disk::fail(ErrorRule rule) {
  const FaultId fault = inject_removable("disk-error");
  rules_.add(fault, std::move(rule));
  return fault;
}

bool Disk::a_rule_hits(DiskOperation operation, const std::string& path, std::uint64_t at, std::uint64_t length) {
  for (auto& [fault, rule] : rules_) {
    if (rule.operation != operation || rule.times == 0 || !path.starts_with(rule.path_prefix)) continue;
    const std::uint64_t end = length > UINT64_MAX - at ? UINT64_MAX : at + length;
    if (end <= rule.from || at >= rule.to) continue;
    if (defers_last_errors_ && rule.times == 1 && rule.one_in == 1) continue;
    if (rule.one_in > 1 && random_.below(rule.one_in) != 0) continue;
    if (rule.times != UINT32_MAX) --rule.times;
    hit(fault, path);
    return true;
  }
  return false;
}

FaultId Disk::set_capacity(std::uint64_t bytes) {
  if (bytes == original_capacity_) {
    capacities_.clear();
    return 0;
  }
  const FaultId fault = inject_removable("disk-full");
  capacities_.add(fault, bytes);
  return fault;
}

FaultId Disk::fill(Duration duration) {
  const Instant until = node_.simulation().now() + duration;
  const FaultId fault = inject_removable("disk-full");
  fills_.add(fault, {used_bytes(), until});
  node_.simulation().end_fault_at(until, fault);
  return fault;
}

std::uint64_t Disk::capacity_bytes() const {
  std::uint64_t capacity = capacities_.newest(original_capacity_);
  for (const auto& [id, one] : fills_) {
    if (node_.simulation().now() < one.until) capacity = std::min(capacity, one.capacity_bytes);
  }
  return capacity;
}

bool Disk::lacks_space_for_directory(const std::string& path) {
  const std::uint64_t capacity = capacity_bytes();
  if (used_bytes_ < capacity || used_bytes() < capacity) return false;  // the first is an upper bound, and cheap
  if (names_.find(path)) return false;                                  // mkdir reports that it exists
  hit_all(path, capacities_, fills_);
  if (fills_.empty() && capacity >= original_capacity_) node_.simulation().disk_filled(node_);
  return true;
}

FaultId Disk::fail_next_syncs(std::uint32_t count) { return inject_countdown("failed-sync", failing_syncs_, {count, {}}); }

// ---- damage ----

FaultId Disk::rot(std::string_view path, std::uint64_t at, std::uint8_t mask) {
  const FaultId fault = inject("bit-rot");
  const InodeRef inode = names_.find(path);
  if (!inode || inode->is_directory || at >= inode->image.size()) return fault;
  rot_byte(*inode, at, mask);
  flips_.push_back({std::string{path}, at, mask});
  hit(fault, path);
  return fault;
}

void Disk::rot_byte(Inode& inode, std::uint64_t at, std::uint8_t mask) {
  ByteBuffer byte(1);
  inode.image.read(byte, at);
  byte[0] = static_cast<std::uint8_t>(byte[0] ^ mask);
  inode.image.plant(std::move(byte), at);
  node_.page_cache().evict(inode.image, at / inode.image.block_bytes());
}

FaultId Disk::rot_anywhere() {
  const FaultId fault = inject("bit-rot");
  std::uint64_t total = 0;
  names_.for_each_file([&](const std::string&, const Inode& inode) { total += inode.image.size(); });
  if (total == 0) return fault;
  std::uint64_t at = random_.below(total);
  const auto mask = static_cast<std::uint8_t>(1U << random_.below(8));
  names_.for_each_file([&, done = false](const std::string& path, Inode& inode) mutable {
    if (done) return;
    if (at >= inode.image.size()) {
      at -= inode.image.size();
      return;
    }
    rot_byte(inode, at, mask);
    flips_.push_back({path, at, mask});
    hit(fault, path);
    done = true;
  });
  return fault;
}

FaultId Disk::phantom_writes(std::uint32_t count, std::string path_prefix) {
  return inject_countdown("phantom-write", phantoms_, {count, std::move(path_prefix)});
}

FaultId Disk::misdirect_writes(std::uint32_t count, std::string path_prefix) {
  return inject_countdown("misdirected-write", misdirected_, {count, std::move(path_prefix)});
}

void Disk::damage_last_write(Inode& inode, const std::string& path, ByteView bytes, std::uint64_t at) {
  if (count_down(phantoms_, path)) {
    inode.image.plant_old_bytes_of_last_change();
    if (on_lost_write_) on_lost_write_(path);
    return;
  }
  if (!count_down(misdirected_, path)) return;
  inode.image.plant_old_bytes_of_last_change();
  if (const std::uint64_t sectors = inode.image.size() / sector_bytes; sectors >= 2) {
    const std::uint64_t own = at / sector_bytes;
    const std::uint64_t elsewhere = (own + 1 + random_.below(sectors - 1)) % sectors;
    inode.image.plant({bytes.begin(), bytes.end()}, elsewhere * sector_bytes + at % sector_bytes);
  }
  if (on_lost_write_) on_lost_write_(path);
}

FaultId Disk::lose(const std::string& path) {
  const FaultId fault = inject("lost-file");
  std::vector<std::string> files;
  names_.for_each_file([&](const std::string& file, const Inode&) {
    if (file == path || file.starts_with(path + "/")) files.push_back(file);
  });
  for (const std::string& file : files) {
    if (names_.remove(file)) hit(fault, file);
  }
  (void)names_.remove(path);
  names_.commit(names_.mark());
  name_removed();
  return fault;
}

FaultId Disk::wipe() {
  const FaultId fault = inject("wiped-disk");
  wipe(fault);
  return fault;
}

void Disk::wipe(FaultId fault) {
  names_.for_each_file([&](const std::string& path, const Inode&) { hit(fault, path); });
  names_.wipe();
  names_.make_durable_path(mount_);
  forget_dirty();
  used_bytes_ = 0;
  peeked_excess_.reset();
}

void Disk::release_waiters() { waiters_.release_all(node_.simulation().scheduler()); }

void Disk::heal() {
  original_capacity_ = std::max(original_capacity_, capacities_.newest(0));  // an enlargement is no damage
  const auto clear = [](auto&... lists) { (lists.clear(), ...); };
  clear(stalls_, hangs_, slowdowns_, limits_, rules_, capacities_, fills_, failing_syncs_, phantoms_, misdirected_);
  reset_device();
  update_device();
  release_waiters();
}

}  // namespace squall::sim

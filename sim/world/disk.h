// A virtual disk: files and names with two images each, a page cache above, a device queue below, and its faults.
//
// What it models. Writes go to the page cache, and are written back and throttled as in Linux (writeback.cc); `sync` writes the
// file's dirty bytes and flushes. Reads of chunks that are not in the page cache wait for the device (disk_reads.cc).
// A process crash loses nothing; a power cut loses what was neither synced nor written back, by drawn fates.
// A sync of a file or directory saves only what preceded the call. Syncs, cold reads, truncation and all calls on directory
// entries are blocking calls (sim/world/blocking_call.h). A write runs on the process's only thread, so a slow one stops all
// fibers; for a second after it, writes are blocking calls too.
//
// The fault model: what each does, and what the product must survive.
//   stall            no request completes until it ends. Deadlines above must hold; nothing may be acknowledged early.
//   hang             a stall in which writes to the page cache block too, as when the file system's journal is stuck.
//   slow, limits     every request takes longer, or fewer fit into a second. Queues grow; back-pressure must reach clients.
//   small cache      reads are cold. A lagging consumer must not starve the rest.
//   EIO              reads or writes in a range, or one in so many, fail. A failed read of one range fails that request; a
//                    failed write takes the log directory offline. So does a name that cannot be made, moved or removed, as
//                    where the file system has gone read-only.
//   ENOSPC           writes beyond the capacity fail (perhaps after a part), and so does mkdir. Nothing acknowledged may
//                    be lost.
//   failed sync      the sync fails and what it should have made durable is lost at the next power cut although reads show it
//                    and later syncs succeed: the directory must be treated as failed.
//   power cut        each unsynced write is kept, dropped or torn at sectors, each unsynced name kept or dropped. Recovery must
//                    end with a valid prefix that holds everything that was synced.
//   bit rot          a stored bit flips. Checksums must catch it.
//   phantom write    a write succeeds, and so does its sync, but the platter keeps the old bytes: seen once the chunk has left
//                    the page cache. Checksums or epochs must catch it.
//   misdirected write  likewise, and the bytes land at another place of the same file.
//   wiped disk       comes back empty. A node must not pretend that it remembers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/random.h"
#include "core/base/time.h"
#include "core/runtime/io.h"
#include "sim/world/active_faults.h"
#include "sim/world/device.h"
#include "sim/world/directory.h"
#include "sim/world/fault_waiters.h"
#include "sim/world/file_image.h"
#include "sim/world/ledger.h"
#include "sim/world/profile.h"

namespace squall::sim {

class Node;
class NodeWorld;

// name: a directory entry is created, renamed or removed. open: a file is opened or locked, or a directory is listed.
enum class DiskOperation : std::uint8_t { read, write, sync, name, truncate, open };

// Which operations an EIO hits: all fields must match.
struct ErrorRule {
  DiskOperation operation = DiskOperation::read;
  std::string path_prefix{};  // empty: every file
  std::uint64_t from = 0;
  std::uint64_t to = UINT64_MAX;
  std::uint32_t one_in = 1;          // of those that match
  std::uint32_t times = UINT32_MAX;  // then it is over
};

class Disk {
 public:
  Disk(Node& node, std::string mount, const DiskProfile& profile, std::uint64_t capacity_bytes, Random random);

  // ---- faults; each returns its entry in the ledger, by which `Simulation::end_fault` ends it ----
  // The highest slowness, the lowest limits and the newest capacity apply. Counts add up.
  FaultId stall(Duration duration);
  FaultId hang(Duration duration);
  FaultId slow(std::uint64_t percent);                                // 100: as the profile says
  FaultId limit(std::uint64_t iops, std::uint64_t bytes_per_second);  // 0: as the profile says
  FaultId fail(ErrorRule rule);
  // While it is set, a rule that fails every operation keeps its last error for later.
  void defer_last_errors(bool defers) { defers_last_errors_ = defers; }
  FaultId set_capacity(std::uint64_t bytes);
  FaultId fill(Duration duration);  // until then it holds no more than it does now
  FaultId fail_next_syncs(std::uint32_t count);
  FaultId rot(std::string_view path, std::uint64_t at, std::uint8_t mask = 1);  // flips the bits of `mask`; seen at once
  // Flips one drawn bit in a drawn file; nothing when all files are empty.
  FaultId rot_anywhere();
  FaultId phantom_writes(std::uint32_t count, std::string path_prefix = {});  // the next so many
  FaultId misdirect_writes(std::uint32_t count, std::string path_prefix = {});
  // `listener` is called with the file's path at each phantom or misdirected write.
  void on_lost_write(std::function<void(const std::string&)> listener) { on_lost_write_ = std::move(listener); }
  FaultId wipe();
  FaultId lose(const std::string& path);  // durably removes a file, or a directory with its files
  // Lifts everything but what is already damaged.
  void heal();
  void double_capacity() { original_capacity_ = 2 * std::min<std::uint64_t>(original_capacity_, INT64_MAX / 2); }

  struct Flip {
    std::string path;
    std::uint64_t at = 0;
    std::uint8_t mask = 0;
  };
  // The bits that `rot` and `rot_anywhere` have flipped, oldest first.
  [[nodiscard]] const std::vector<Flip>& flips() const { return flips_; }

  [[nodiscard]] const std::string& mount() const { return mount_; }
  [[nodiscard]] std::uint64_t capacity_bytes() const;
  [[nodiscard]] std::uint64_t used_bytes() {
    if (recount_due_) recount();
    return used_bytes_;
  }
  [[nodiscard]] std::uint64_t dirty_bytes() const { return dirty_bytes_; }
  [[nodiscard]] Device& device() { return device_; }
  // Whether a fiber waits for this disk.
  [[nodiscard]] bool is_awaited(Instant now) const { return std::max(waiters_.last_end(), awaited_until_) > now; }
  [[nodiscard]] NameTree& names() { return names_; }
  void reseed(Random random) { random_ = random; }
  // For checks and tests: the bytes that reads would show, without cost; nothing when there is no such file.
  [[nodiscard]] std::optional<ByteBuffer> peek(std::string_view path) const;
  [[nodiscard]] runtime::DiskSpace peek_space() const;

  // ---- for files; from a fiber of `world`, may wait ----
  runtime::Result<std::size_t> read(NodeWorld& world, Inode& inode, const std::string& path, MutableBytes into,
                                    std::uint64_t at);
  runtime::Result<std::size_t> write(NodeWorld& world, const InodeRef& inode, const std::string& path,
                                     std::span<const ByteView> from, std::uint64_t at);
  runtime::Result<void> sync(NodeWorld& world, Inode& inode, const std::string& path);
  // Whether `load` would not wait for the device.
  [[nodiscard]] bool is_cached(const Inode& inode, std::uint64_t at, std::uint64_t length) const;
  // Brings the range into the page cache: what send_file needs.
  runtime::Result<void> load(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t at, std::uint64_t length);
  runtime::Result<void> truncate(NodeWorld& world, const InodeRef& inode, const std::string& path, std::uint64_t size);
  // Like fallocate with FALLOC_FL_KEEP_SIZE. It takes all of the space or none.
  runtime::Result<void> preallocate(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t size);
  runtime::Result<void> sync_dir(NodeWorld& world, const std::string& path);
  // Inside a blocking call on directory entries or a file's size. These are cached and journalled in the background, so they
  // take no time on a healthy disk. They wait for a stalled one, and changes queue on a slow or limited one.
  enum class Access : std::uint8_t { read, change };
  void wait_for_metadata(NodeWorld& world, const std::string& path, Access access);
  // Whether an EIO is due for what makes, moves or removes `path`.
  [[nodiscard]] bool refuses_name(const std::string& path) { return should_fail(DiskOperation::name, path, 0, UINT64_MAX); }
  // Whether an EIO is due for a call that opens, locks or lists `path`.
  [[nodiscard]] bool fails_open(const std::string& path) { return should_fail(DiskOperation::open, path, 0, UINT64_MAX); }
  // Whether the disk is too full for the block that a new directory needs.
  [[nodiscard]] bool lacks_space_for_directory(const std::string& path);
  // A removed file's bytes are free again once nothing holds it.
  void name_removed() {
    recount_due_ = true;
    peeked_excess_.reset();
  }

  // ---- for the node ----
  // The power is cut, by `fault`: of each unsynced change its fate is drawn.
  void power_cut(const PowerCut& weights, FaultId fault);
  // Ends the waits that faults have caused.
  void release_waiters();
  // The whole machine is wiped, by `fault`.
  void wipe(FaultId fault);
  // Starts the write-back of the files that have been dirty since `before`. True while anything is dirty.
  bool write_back(Instant now, Instant before);
  // Submits the write-back that has become due, on all disks of the machine.
  void run_flushers();

 private:
  struct Limit {
    std::uint64_t iops = 0;  // 0: none
    std::uint64_t bytes_per_second = 0;
  };
  struct Fill {
    std::uint64_t capacity_bytes = 0;
    Instant until;
  };
  // Affects the next `left` operations on matching files.
  struct Countdown {
    std::uint32_t left = 0;
    std::string path_prefix;
  };
  struct Flusher {
    bool is_awake = false;
    Instant due{};              // of its next batch of requests
    std::size_t next_file = 0;  // in `dirty_files_`, or its size
    InodeRef file{};            // whose turn it is
    std::uint64_t turn_bytes = 0;
    DeviceWork recent{};    // estimates the bandwidth that write-back gets
    Instant paced_until{};  // throttled writers have used their rate up to this time
  };
  struct DeviceRead {
    std::uint64_t inode = 0;
    std::uint64_t from = 0;
    std::uint64_t to = 0;
    Instant done{};
    std::uint64_t requests = 0;     // that it stands for in a scaled run
    std::int64_t device_bytes = 0;  // the device's total after it
  };
  FaultId inject_removable(std::string_view kind);
  FaultId inject_countdown(std::string_view kind, ActiveFaults<Countdown>& faults, Countdown countdown);
  void remove_fault(FaultId fault);
  void update_device();
  void reset_device();
  // Whether one of the faults affects this operation. If so, it is counted for the oldest.
  [[nodiscard]] bool count_down(ActiveFaults<Countdown>& faults, const std::string& path);
  [[nodiscard]] bool is_slowed() const { return !slowdowns_.empty() || !limits_.empty(); }
  template <class... Effects>
  void hit_all(std::string_view path, const ActiveFaults<Effects>&... faults) {
    const auto hit_each = [&](const auto& list) {
      for (const auto& fault : list) hit(fault.id, path);
    };
    (hit_each(faults), ...);
  }
  [[nodiscard]] bool should_fail(DiskOperation operation, const std::string& path, std::uint64_t at, std::uint64_t length) {
    return !rules_.empty() && a_rule_hits(operation, path, at, length);
  }
  [[nodiscard]] bool a_rule_hits(DiskOperation operation, const std::string& path, std::uint64_t at, std::uint64_t length);
  void wait_for(NodeWorld& world, const std::string& path, Instant done);
  void read_cold(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t at, std::uint64_t length);
  void read_ahead(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t at);
  // Returns when the uncached chunks of the range arrive; the start of time if there are none.
  Instant submit_read(NodeWorld& world, const Inode& inode, const std::string& path, std::uint64_t from, std::uint64_t to);
  [[nodiscard]] Instant read_ahead_done(const Inode& inode, std::uint64_t at, std::uint64_t length) const;
  enum class Thread : std::uint8_t { main, helper };
  runtime::Result<std::size_t> write_on(Thread thread, NodeWorld& world, const InodeRef& inode, const std::string& path,
                                        std::span<const ByteView> from, std::uint64_t at);
  // False if the heal ended the wait.
  bool wait_in_write(Thread thread, NodeWorld& world, const std::string& path, Instant until);
  void wait_before_write(Thread thread, NodeWorld& world, const std::string& path);
  void throttle_writer(Thread thread, NodeWorld& world, const std::string& path, std::uint64_t bytes);
  runtime::Result<void> sync_until(NodeWorld& world, Inode& inode, const std::string& path, std::uint64_t mark);
  void damage_last_write(Inode& inode, const std::string& path, ByteView bytes, std::uint64_t at);
  [[nodiscard]] FaultTarget target() const;
  FaultId inject(std::string_view kind);
  void hit(FaultId fault, std::string_view path, std::uint64_t effects = 1);
  void list_dirty(const InodeRef& inode);
  void forget_dirty();
  void cleaned(Inode& inode, std::uint64_t bytes);
  // The changes before `mark` become durable, or are lost by a failed sync.
  void settle(Inode& inode, std::uint64_t mark, bool is_lost);
  void write_oldest(Inode& inode, std::uint64_t bytes, Instant at);
  // The most that the flusher or one sync has in the device's queue.
  [[nodiscard]] std::uint64_t write_queue_bytes(Instant at) const;
  void wake_flusher();
  [[nodiscard]] bool choose_file_to_flush();
  // No other request arrives for `undisturbed` after `at`.
  void flush_batch(Instant at, Duration undisturbed);
  void recount();
  void rot_byte(Inode& inode, std::uint64_t at, std::uint8_t mask);

  Node& node_;
  std::string mount_;
  std::uint64_t original_capacity_;
  FaultWaiters waiters_;
  Instant awaited_until_;         // by a fiber that no fault holds
  std::uint64_t used_bytes_ = 0;  // or more, while a recount is due: to walk all files is dear
  bool recount_due_ = false;
  mutable std::optional<std::uint64_t> peeked_excess_;  // of `used_bytes_`, as `peek_space` found it; the run never reads it
  std::uint64_t dirty_bytes_ = 0;
  std::uint64_t names_mark_ = 0;  // names as old as the last write-back
  Device device_;
  NameTree names_;
  Random random_;
  ActiveFaults<ErrorRule> rules_;
  std::vector<Flip> flips_;
  std::vector<InodeRef> dirty_files_;  // in the order of the flusher's turns
  std::function<void(const std::string&)> on_lost_write_;
  ActiveFaults<Instant> stalls_;  // their ends; every hang is also a stall
  ActiveFaults<Instant> hangs_;
  ActiveFaults<std::uint64_t> slowdowns_;  // percent
  ActiveFaults<Limit> limits_;
  ActiveFaults<std::uint64_t> capacities_;
  ActiveFaults<Fill> fills_;
  ActiveFaults<Countdown> failing_syncs_;
  ActiveFaults<Countdown> phantoms_;
  ActiveFaults<Countdown> misdirected_;
  bool defers_last_errors_ = false;
  Flusher flusher_;
  DeviceRead last_read_;
  std::vector<DeviceRead> reads_ahead_;  // their chunks are resident, but readers wait until they are done
};

}  // namespace squall::sim

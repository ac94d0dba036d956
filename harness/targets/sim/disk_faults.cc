// What faults do to the disks that hold a server's log directories.
#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "harness/faults/fault_scheduler.h"
#include "harness/plan/ensemble_config.h"
#include "harness/plan/server_config.h"

namespace squall::scenarios {
namespace {

// One of the first `count` disks with log directories, drawn; the disk at "/" holds nothing of a server's.
sim::Disk* data_disk(sim::Node& node, std::int64_t count, Random& random) {
  std::vector<sim::Disk*> disks;
  for (const auto& disk : node.disks()) {
    if (disk->mount() != "/") disks.push_back(disk.get());
  }
  if (disks.empty()) return nullptr;
  return disks[random.below(std::min(static_cast<std::size_t>(count), disks.size()))];
}

}  // namespace

struct FaultScheduler::StruckDisk {
  const FaultSpec& spec;
  const ServerNode* server;  // null: one of the ensemble
  sim::Disk& disk;
  std::string name;
  Random& random;

  [[nodiscard]] std::uint64_t drawn(std::string_view parameter) const { return FaultScheduler::drawn(spec, parameter, random); }
};

void FaultScheduler::strike_disk(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into) {
  const ServerNode* server = server_at(run_, node);
  if (server == nullptr && ensemble_at(run_, node) == nullptr) return;
  sim::Disk* disk = data_disk(node, server == nullptr ? 1 : run_.plan.disks_of(*server->plan), random);
  if (disk == nullptr) return;
  const StruckDisk struck{
      .spec = spec, .server = server, .disk = *disk, .name = node.name() + ":" + disk->mount(), .random = random};
  run_.settle_clients();
  if (fault_info(spec.kind).harm == Harm::stored) {
    if (server != nullptr) run_.atlas.damaged(server->plan->id);
    if (server == nullptr) run_.checks.znodes().damaged();
  }
  switch (spec.kind) {
    case FaultKind::disk_stall:
    case FaultKind::disk_slow:
    case FaultKind::disk_limit: return into.push_back(slow_disk(struck));
    case FaultKind::disk_full:
    case FaultKind::disk_capacity: return into.push_back(fill_disk(struck));
    case FaultKind::disk_eio:
    case FaultKind::disk_fail_sync: return into.push_back(fail_disk(struck));
    default: return into.push_back(damage_disk(struck));
  }
}

FaultScheduler::Strike FaultScheduler::slow_disk(const StruckDisk& struck) {
  sim::Disk& disk = struck.disk;
  Strike strike{.lasts = struck.spec.value("for").draw_duration(struck.random), .fault = 0, .text = {}};
  run_.atlas.slowed(run_.now(), run_.now() + strike.lasts);
  if (struck.spec.kind == FaultKind::disk_stall) {
    strike.fault = disk.stall(strike.lasts);
    strike.text = fmt::format("{} stands still for {}", struck.name, show(strike.lasts));
  } else if (struck.spec.kind == FaultKind::disk_slow) {
    const std::uint64_t factor = struck.drawn("factor");
    strike.fault = disk.slow(factor * 100 / factor_one);
    strike.text = fmt::format("{} {} slower for {}", struck.name,
                              show_quantity(static_cast<std::int64_t>(factor), Unit::factor), show(strike.lasts));
    later(strike.lasts, [&disk] { disk.slow(100); });
  } else {
    const std::uint64_t iops = struck.drawn("iops");
    const std::uint64_t limit = struck.drawn("limit");
    strike.fault = disk.limit(iops, limit);
    strike.text = fmt::format("{} limited to {} requests and {} bytes a second (0: any) for {}", struck.name, iops, limit,
                              show(strike.lasts));
    later(strike.lasts, [&disk] { disk.limit(0, 0); });
  }
  return strike;
}

FaultScheduler::Strike FaultScheduler::fill_disk(const StruckDisk& struck) {
  sim::Disk& disk = struck.disk;
  Strike strike{};
  if (struck.spec.kind == FaultKind::disk_capacity) {
    strike.fault = disk.set_capacity(struck.drawn("bytes"));
    strike.text =
        fmt::format("{} has {} now", struck.name, show_quantity(static_cast<std::int64_t>(disk.capacity_bytes()), Unit::bytes));
    return strike;
  }
  strike.lasts = struck.spec.value("for").draw_duration(struck.random);
  strike.fault = disk.fill(strike.lasts);
  strike.text = fmt::format("{} full for {}", struck.name, show(strike.lasts));
  return strike;
}

FaultScheduler::Strike FaultScheduler::fail_disk(const StruckDisk& struck) {
  Strike strike{};
  if (struck.spec.kind == FaultKind::disk_fail_sync) {
    const std::uint64_t syncs = struck.drawn("syncs");
    strike.fault = struck.disk.fail_next_syncs(static_cast<std::uint32_t>(syncs));
    strike.text = fmt::format("{} fails its next {} syncs", struck.name, syncs);
  } else {
    const std::string op = struck.spec.value("op").draw_word(struck.random);
    sim::ErrorRule rule;
    rule.operation = op == "read"   ? sim::DiskOperation::read
                     : op == "sync" ? sim::DiskOperation::sync
                     : op == "name" ? sim::DiskOperation::name
                                    : sim::DiskOperation::write;
    rule.path_prefix = struck.disk.mount();
    rule.one_in = static_cast<std::uint32_t>(std::max<std::uint64_t>(1, struck.drawn("one_in")));
    rule.times = static_cast<std::uint32_t>(struck.drawn("times"));
    strike.text = fmt::format("{} fails {} of its {}s, one in {}", struck.name, rule.times, op, rule.one_in);
    strike.fault = struck.disk.fail(std::move(rule));
  }
  if (struck.server != nullptr) run_.atlas.sync_failed(struck.server->plan->id);
  return strike;
}

// What is on the disk is not what was written, and nothing says so.
FaultScheduler::Strike FaultScheduler::damage_disk(const StruckDisk& struck) {
  Strike strike{};
  if (struck.spec.kind == FaultKind::bit_rot) {
    const std::uint64_t flips = struck.drawn("flips");
    for (std::uint64_t flip = 0; flip < flips; ++flip) strike.fault = struck.disk.rot_anywhere();
    strike.text = fmt::format("{} bits of {} flip", flips, struck.name);
    return strike;
  }
  const std::uint64_t writes = struck.drawn("writes");
  const auto count = static_cast<std::uint32_t>(writes);
  if (struck.spec.kind == FaultKind::phantom_write) {
    strike.fault = struck.disk.phantom_writes(count);
    strike.text = fmt::format("{} loses its next {} writes, silently", struck.name, writes);
  } else {
    SQUALL_ASSERT(struck.spec.kind == FaultKind::misdirected_write, "every fault of disks has its action");
    strike.fault = struck.disk.misdirect_writes(count);
    strike.text = fmt::format("{} puts its next {} writes elsewhere", struck.name, writes);
  }
  return strike;
}

}  // namespace squall::scenarios

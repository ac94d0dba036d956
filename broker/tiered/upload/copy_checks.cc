#include "broker/tiered/upload/copy_checks.h"

#include <algorithm>
#include <array>

#include "broker/tiered/upload/remote_policy.h"
#include "core/base/reached.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

void report_damaged_copy(TieredContext& context, const log::Log& log, const RemotePartition& remote, const RemoteSegment& copy,
                         std::string_view reason) {
  reached<"tiered: a check finds a missing or corrupt object">();
  const Lineage lineage = lineage_of(log);
  const auto gap =
      first_uncopied(remote, std::max(copy.start_offset, log.log_start_offset()), end_in_lineage(copy, lineage), lineage);
  std::string remedy = "none is needed: no retained record depends on this copy";
  if (gap && gap->from < log.local_log_start_offset()) {
    remedy = fmt::format(
        "this broker has no other copy of the offsets {} to {}; check its store settings, restore the object from a "
        "backup, or move the leadership to a replica that has them locally",
        gap->from, std::min(gap->to, log.local_log_start_offset()) - 1);
  } else if (gap) {
    remedy = "none is needed: the local records are kept, and uploaded again unless remote.log.copy.disable is set";
  }
  const std::string partition = partition_name(remote_id_of(log));
  context.world.emit(runtime::EventName::remote_data_damaged, {{"partition", partition},
                                                               {"from", copy.start_offset.value()},
                                                               {"to", copy.end_offset.value()},
                                                               {"reason", reason},
                                                               {"remedy", remedy}});
}

// Records the result if it is new.
TieredStep verify_recorded_copy(TieredContext& context, const Leadership& leader, const RemoteSegment& copy) {
  if (!leader.is_current()) return {};
  const RemotePartitionId id = remote_id_of(leader.log());
  const auto verified = context.stored(id).verify(context.world, copy);
  if (!verified && !is_object_damage(verified.error())) return std::unexpected(verified.error().message);
  if (verified) context.world.metrics().counter("squall_broker_remote_scrubbed_bytes_total").add(copy.size_bytes);
  // The copy may have been deleted during the download.
  const auto is_recorded_as = [&](bool is_damaged) {
    const RemoteSegmentRef recorded = leader.is_current() ? context.recorded(id, copy.id) : nullptr;
    return recorded != nullptr && recorded->state == RemoteSegmentState::copy_finished && recorded->is_damaged == is_damaged;
  };
  const RemoteCopyHealth health{.segment = copy.id, .is_damaged = !verified};
  if (!is_recorded_as(!health.is_damaged)) return {};
  if (auto published = context.metadata.publish(id, std::array<RemoteChange, 1>{health}); !published) return published;
  if (!is_recorded_as(health.is_damaged)) return {};
  if (!verified) {
    report_damaged_copy(context, leader.log(), *context.metadata.find(id), copy, verified.error().message);
    return {};
  }
  reached<"tiered: a damaged copy is intact again">();
  const std::string partition = partition_name(id);
  context.world.emit(runtime::EventName::remote_data_restored, {{"partition", partition},
                                                                {"from", copy.start_offset.value()},
                                                                {"to", copy.end_offset.value()},
                                                                {"reason", "the objects are intact again"}});
  return {};
}

}  // namespace

TaskResult confirm_next_copy(TieredContext& context, const RemotePartitionId& id) {
  const PartitionRef partition = context.replica(id);
  const RemotePartition* const remote = context.metadata.find(id);
  if (partition == nullptr || remote == nullptr || !partition->log().config().remote_storage) return TaskResult::done;
  log::Log& log = partition->log();
  std::vector<RemoteSegmentRef> copies;
  (void)remote->copied_end(context.seen_end(log), lineage_of(log), [&](const RemoteSegmentRef& copy) {
    copies.push_back(copy);
    return false;
  });
  if (copies.empty()) return TaskResult::done;
  std::string reason;
  for (const RemoteSegmentRef& copy : copies) {
    const auto state = context.stored(id).end_state(*copy);
    if (!partition->online()) return TaskResult::done;
    if (state) {
      context.saw_copy(log, *copy);
      context.update_copied_end(log);
      return TaskResult::more;
    }
    if (is_object_damage(state.error())) {
      // After an error, the next attempt repeats this.
      (void)verify_recorded_copy(context, {.partition = partition, .epoch = partition->leader_epoch()}, *copy);
    }
    if (context.recorded(id, copy->id) != copy) return TaskResult::more;  // deleted, or recorded as damaged
    reason = fmt::format(
        "the local records from offset {} are kept, because this broker cannot read the copy that broker {} has "
        "uploaded; all brokers need the same bucket, key.prefix and storage.root ({})",
        copy->start_offset, copy->broker, state.error().message);
  }
  reached<"tiered: a replica keeps records whose copy it cannot read">();
  context.failures.report("confirm", partition_name(id), reason);
  return TaskResult::failed;
}

TieredStep check_listed_copies(TieredContext& context, const Leadership& leader, const std::vector<ListedObject>& listed) {
  const RemotePartition* const remote = leader.is_current() ? context.metadata.find(remote_id_of(leader.log())) : nullptr;
  if (remote == nullptr) return {};
  std::map<Uuid, std::size_t> objects;
  for (const ListedObject& object : listed) {
    const RemoteSegmentRef copy = remote->segment(object.name.segment);
    if (copy == nullptr || object.info.key.ends_with(".end")) continue;
    if (!object.is_data() || object.info.size == copy->size_bytes) ++objects[copy->id];
  }
  std::vector<RemoteSegmentRef> suspects;
  for (const auto& [id, copy] : remote->segments()) {
    const bool looks_whole = objects[id] == segment_objects.size();
    if (copy->state == RemoteSegmentState::copy_finished && looks_whole == copy->is_damaged) suspects.push_back(copy);
  }
  for (const RemoteSegmentRef& copy : suspects) {
    if (auto verified = verify_recorded_copy(context, leader, *copy); !verified) return verified;
  }
  return {};
}

RemoteScrubber::RemoteScrubber(TieredContext& context)
    : context_{context}, bytes_per_second_{context.config.integer("squall.remote.scrub.bytes.per.second")} {
  (void)context.world.metrics().counter("squall_broker_remote_scrubbed_bytes_total");
}

TaskResult RemoteScrubber::scrub_next(const RemotePartitionId& id) {
  constexpr std::uint64_t charged_bytes_min = std::uint64_t{256} << 10U;  // limits the requests for small segments
  runtime::World& world = context_.world;
  const PartitionRef partition = context_.replica(id);
  if (partition == nullptr || !partition->leads() || !partition->log().config().remote_storage) {
    passes_.erase(id);
    return TaskResult::done;
  }
  const auto [entry, is_new] = passes_.try_emplace(id);
  Pass& pass = entry->second;
  if (is_new) {
    // A pass can take longer than a leadership, so each leader epoch starts at another segment.
    constexpr std::uint64_t golden_ratio = 0x9E37'79B9'7F4A'7C15;
    pass.last.most_significant = golden_ratio * static_cast<std::uint64_t>(partition->leader_epoch().value());
    pass.due = runtime::deadline_in(world, context_.settings.orphan_interval);
  }
  const RemotePartition* const remote = context_.metadata.find(id);
  if (remote == nullptr || world.now() < pass.due) return TaskResult::idle;
  const auto next = std::find_if(remote->segments().upper_bound(pass.last), remote->segments().end(), [](const auto& one) {
    return one.second->state == RemoteSegmentState::copy_finished && !one.second->is_damaged;
  });
  if (next == remote->segments().end()) {
    pass = {.last = {}, .due = runtime::deadline_in(world, context_.settings.orphan_interval)};
    return TaskResult::idle;
  }
  const RemoteSegmentRef copy = next->second;
  pass.last = copy->id;
  const auto verified = verify_recorded_copy(context_, {.partition = partition, .epoch = partition->leader_epoch()}, *copy);
  if (!verified) context_.failures.report("scrub", partition_name(id), verified.error());
  const auto bytes = static_cast<std::int64_t>(std::max(copy->size_bytes, charged_bytes_min));
  runtime::sleep_for(world, Duration{bytes * 1'000'000'000 / bytes_per_second_});
  return verified ? TaskResult::more : TaskResult::failed;
}

}  // namespace squall::broker

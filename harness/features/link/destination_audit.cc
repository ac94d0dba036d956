#include "harness/features/link/destination_audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "client/admin.h"
#include "client/consumer.h"
#include "client/group_channel.h"
#include "harness/features/groups/history/group_checks.h"
#include "harness/features/link/moved_clients.h"
#include "protocol/mirror_notes.h"
#include "raft/metadata/links.h"
#include "raft/metadata/mirror_end.h"

namespace squall::scenarios {
namespace {

constexpr Duration audit_timeout = std::chrono::seconds{2};
constexpr Duration audit_pause = std::chrono::milliseconds{500};

// The partitions that the destination has of the mirrored topics.
std::vector<client::TopicPartition> destination_partitions(const LinkRunState& link) {
  std::vector<client::TopicPartition> names;
  for (const auto& [directory, partition] : link.mirrors.partitions()) {
    if (link.destination.view().partition(partition.name.topic, partition.name.partition.value()))
      names.push_back(partition.name);
  }
  return names;
}

// What a read_committed consumer got from one partition.
struct DestinationRead {
  Offset start{0};
  Offset end{0};
  std::map<Offset, std::optional<RecordTag>> records{};
};

std::optional<DestinationRead> read_committed_range(client::Consumer& consumer, runtime::World& world,
                                                    const MirroredPartition& partition, Offset end, Instant deadline) {
  const client::TopicPartition& name = partition.name;
  const Offset preloaded = partition.source.preloaded_end(partition.mirrored);
  consumer.assign(std::array{name});
  const auto start = consumer.seek_to(name, client::OffsetSpec::earliest(), deadline);
  if (!start) return std::nullopt;
  DestinationRead read{.start = *start, .end = end};
  while (consumer.position(name) < end) {
    if (world.now() >= deadline) return std::nullopt;
    const auto polled = consumer.poll(world.now() + audit_pause);
    if (!polled) world.sleep_until(world.now() + audit_pause);
    for (const client::ConsumedRecord& one : polled.value_or(std::span<const client::ConsumedRecord>{})) {
      read.records[one.record.offset] = one.record.value ? read_payload(*one.record.value) : std::nullopt;
    }
    // The check mirror_is_prefix has compared the files with the preloaded batches.
    if (!read.records.empty() && consumer.position(name) < preloaded) (void)consumer.seek(name, preloaded);
  }
  // Retention may have overtaken the consumer.
  read.start = consumer.seek_to(name, client::OffsetSpec::earliest(), deadline).value_or(*start);
  return read;
}

void judge_mirrored_records(LinkRunState& link, const MirroredPartition& partition, const DestinationRead& read) {
  const Check& check = link.checks.transactions;
  const std::string name = partition.name.to_string();
  const bool keeps_all = !link.mirrors.may_be_compacted(partition.name.topic);
  for (const CommittedLog::Step& step : partition.source.path_to(partition.mirrored)) {
    for (const LoggedRecord& record : partition.source[step.index].batch.records) {
      const bool is_read = read.records.contains(record.offset);
      if (step.outcome != CommittedLog::Outcome::visible) {
        check.expect(!is_read, "uncommitted_read", partition.subject(),
                     "a read_committed consumer of the destination gets offset {} of {}, which is not committed", record.offset,
                     name);
      } else if (keeps_all && record.offset >= read.start && record.offset < read.end) {
        check.expect(is_read, "committed_missed", partition.subject(),
                     "a read_committed consumer of the destination misses the committed offset {} of {}", record.offset, name);
      }
    }
  }
}

// The mirror may lack a tombstone that it has passed only if it also lacks the records that the tombstone deletes.
void judge_deleted_keys(LinkRunState& link, const MirroredPartition& partition, const DestinationRead& read) {
  const CommittedLog& source = partition.source;
  if (!source.contains(source.head(), partition.mirrored)) return;
  std::map<std::uint64_t, const LoggedRecord*> newest;
  std::map<std::uint64_t, const LoggedRecord*> newest_read;
  const Offset end = std::min(read.end, source.end_of(partition.mirrored));
  for (const CommittedLog::Step& step : source.path_to(source.head())) {
    for (const LoggedRecord& record : source[step.index].batch.records) {
      if (step.outcome == CommittedLog::Outcome::visible && record.key) newest[*record.key] = &record;
    }
  }
  for (const CommittedLog::Step& step : source.path_to(partition.mirrored)) {
    for (const LoggedRecord& record : source[step.index].batch.records) {
      if (step.outcome != CommittedLog::Outcome::visible || !record.key || record.offset >= end) continue;
      const LoggedRecord*& seen = newest_read[*record.key];
      if (read.records.contains(record.offset)) seen = &record;
      if (!record.is_tombstone || newest[*record.key] != &record) continue;
      link.checks.prefix.expect(seen == nullptr || seen->is_tombstone || seen->offset < read.start, "deleted_key",
                                partition.subject(),
                                "the destination still has a value of the key that the source deleted at offset {} of {}",
                                record.offset, partition.name.to_string());
    }
  }
}

// The link must name the offsets that it skipped, and the transactions that its end aborted.
void judge_notes(LinkRunState& link, const MirroredPartition& partition, const raft::ConfigValues& settings) {
  const LinkChecks& checks = link.checks;
  const std::int32_t index = partition.name.partition.value();
  const protocol::MirrorNotes notes = protocol::mirror_notes_of(settings, index);
  if (link.mirrors.may_be_compacted(partition.name.topic) || partition.source_lost_records) return;
  if (partition.skipped > 0 && settings.contains(protocol::mirror_starts_known_key)) {
    checks.prefix.expect(notes.gap_to >= partition.skipped_end && notes.gap_offsets >= partition.skipped_later, "gap_not_named",
                         partition.subject(),
                         "the mirror skipped at least {} records of {} up to offset {}, but the link names {} offsets up to {}",
                         partition.skipped_later, partition.name.to_string(), partition.skipped_end, notes.gap_offsets,
                         notes.gap_to);
  }
  // A later leader with another log end has other open transactions, which only its events name.
  if (partition.own_from != raft::mirror_ends(settings)[index].offset ||
      notes.transactions.size() == protocol::noted_transactions_max)
    return;
  for (const CommittedLog::Step& step : partition.source.path_to(partition.mirrored)) {
    const LoggedBatch& batch = partition.source[step.index].batch;
    if (step.outcome != CommittedLog::Outcome::open || batch.base < partition.source_start) continue;
    const bool is_named = std::ranges::any_of(notes.transactions, [&](const protocol::NotedTransaction& one) {
      return one.producer == batch.producer && one.first_offset != no_offset;
    });
    checks.transactions.expect(is_named, "abort_not_named", partition.subject(),
                               "the transaction at offset {} of {} was aborted, but the link does not name it", batch.base,
                               partition.name.to_string());
  }
}

void judge_own_records(LinkRunState& link, const MirroredPartition& partition, const DestinationRead& read) {
  const Check& check = link.checks.writes;
  const std::string name = partition.name.to_string();
  std::map<std::uint64_t, Offset> found;
  for (auto at = read.records.lower_bound(*partition.own_from); at != read.records.end(); ++at) {
    const auto& [offset, tag] = *at;
    const bool was_sent = tag && tag->workload == link_workload && tag->sequence < link.writes.size();
    if (!check.expect(was_sent, "invented", partition.subject(),
                      "offset {} of {} holds a record that no client sent to the destination", offset, name))
      return;
    check.expect(found.emplace(tag->sequence, offset).second, "duplicate", partition.subject(),
                 "offset {} of {} holds a duplicate", offset, name);
  }
  for (std::size_t sequence = 0; sequence < link.writes.size(); ++sequence) {
    const DestinationWrite& write = link.writes[sequence];
    if (!write.acknowledged || write.partition != partition.name) continue;
    const auto copy = found.find(sequence);
    // A transactional record has no known offset.
    const bool may_be_deleted = std::max(write.offset, *partition.own_from) < read.start;
    if (copy == found.end() && may_be_deleted && link.run.plan.has_retention(partition.name.topic)) continue;
    check.expect(copy != found.end() && (write.offset == no_offset || write.offset == copy->second), "lost",
                 partition.subject(), "the destination acknowledged a record of {} at offset {}, but does not have it there",
                 name, write.offset);
  }
}

}  // namespace

std::optional<OffsetsByGroup> fetch_group_offsets(const LinkRunState& link, client::Cluster& cluster, bool require_stable) {
  std::map<std::string, std::set<client::TopicPartition>> groups;
  for (const WorkloadPlan& workload : link.run.plan.workloads) {
    if (!workload.group && !workload.transactions.is_pipeline()) continue;
    for (const auto& [directory, partition] : link.mirrors.partitions()) {
      if (workload.group ? workload.uses(partition.name.topic) : partition.name.topic == workload.transactions.input)
        groups[workload.group.value_or(workload.transactions.group).name].insert(partition.name);
    }
  }
  OffsetsByGroup offsets;
  for (const auto& [group, partitions] : groups) {
    client::GroupChannelOptions options;
    options.group = group;
    options.require_stable = require_stable;
    options.request_timeout = audit_timeout;
    client::GroupChannel channel{cluster, std::move(options)};
    (void)channel.ask({.kind = client::GroupRequest::Kind::find_coordinator});
    const auto committed = channel.committed(std::nullopt, std::vector(partitions.begin(), partitions.end()),
                                             cluster.world().now() + audit_timeout);
    channel.close();
    if (!committed) return std::nullopt;
    for (const client::GroupOffset& one : *committed) {
      if (one.offset != no_offset) offsets[{group, one.partition}] = one.offset;
    }
  }
  return offsets;
}

void judge_mirrored_offsets(LinkRunState& link, const OffsetsByGroup& mirrored) {
  Cluster& run = link.run;
  const Check& check = link.checks.offsets;
  for (const auto& [key, offset] : mirrored) {
    const auto& [group, name] = key;
    const MirroredPartition& partition = *link.mirrors.find(name);
    // A mirror that skips deleted records moves its high watermark without an event.
    const Offset end = partition.own_from.value_or(std::max(partition.mirror_end, partition.source_start));
    check.expect(offset <= end, "beyond_mirror", partition.subject(group),
                 "the destination has offset {} of {} for group \"{}\", but the mirror ends at {}", offset, name.to_string(),
                 group, end);
    const auto is_its_pipeline = [&key = key](const WorkloadPlan& one) {
      return one.transactions.is_pipeline() && one.transactions.group.name == key.first;
    };
    if (std::ranges::any_of(run.plan.workloads, is_its_pipeline)) continue;
    const PartitionId id = link.model.history.partition_id(name.topic, name.partition.value());
    const std::int64_t highest = link.groups.commits.highest_sent(group, id);
    check.expect(offset.value() <= highest, "never_committed", partition.subject(group),
                 "the destination has offset {} of {} for group \"{}\", but its highest commit at the source is {}", offset,
                 name.to_string(), group, highest);
  }
}

std::optional<std::string> find_unmirrored_offset(const LinkRunState& link, const OffsetsByGroup& source,
                                                  const OffsetsByGroup& mirrored) {
  const auto image = link.destination.image();
  for (const auto& [key, offset] : source) {
    const auto mirror = image == nullptr ? std::nullopt : raft::find_mirror(*image, key.second.topic);
    const bool is_complete =
        mirror && (mirror->state == raft::MirrorState::active || mirror->state == raft::MirrorState::promoted);
    if (!is_complete || link.mirrors.find(key.second)->source_lost_records) continue;
    const auto copy = mirrored.find(key);
    const Offset found = copy == mirrored.end() ? no_offset : copy->second;
    // A pipeline whose output is not mirrored goes on at the source.
    const auto stays = [&, &key = key](const WorkloadPlan& one) {
      return one.transactions.is_pipeline() && one.transactions.group.name == key.first && !moves_to_destination(link, one);
    };
    if (found == offset || (link.is_writable && std::ranges::any_of(link.run.plan.workloads, stays))) continue;
    return fmt::format("group \"{}\" has committed offset {} of {} at the source, but {} at the destination", key.first, offset,
                       key.second.to_string(), found == no_offset ? "none" : fmt::to_string(found.value()));
  }
  return std::nullopt;
}

void probe_mirrors(LinkRunState& link, runtime::World& world) {
  client::ProducerOptions options;
  options.idempotence = false;
  options.linger = Duration{};
  options.request_timeout = options.delivery_timeout = options.block_max = audit_timeout;
  client::Producer producer{world, link.destination.client_options("probe"), std::move(options)};
  client::Cluster cluster{world, link.destination.client_options("probe")};
  for (std::size_t turn = 0; !link.is_writable && link.run.sending; ++turn) {
    if (const auto partitions = destination_partitions(link); !partitions.empty()) {
      const client::TopicPartition& name = partitions[turn % partitions.size()];
      const DestinationRecord record{link, name};
      const auto offset = producer.send_and_wait(record.record());
      link.checks.read_only.expect(!offset || link.is_writable, "write_accepted", link.mirrors.find(name)->subject(),
                                   "the mirror {} accepted a write at offset {}", name.to_string(), offset.value_or(no_offset));
      const auto mirrored = fetch_group_offsets(link, cluster);
      if (mirrored && !link.has_moved) judge_mirrored_offsets(link, *mirrored);
    }
    world.sleep_until(world.now() + audit_pause);
  }
  cluster.close();
  producer.close(world.now());
}

void read_destination(LinkRunState& link, runtime::World& world, Instant deadline) {
  const LinkChecks& checks = link.checks;
  client::ConsumerOptions options;
  options.reset = client::OffsetReset::earliest;
  options.isolation = client::IsolationLevel::read_committed;
  options.fetch_wait_max = std::chrono::milliseconds{10};
  options.request_timeout = audit_timeout;
  client::Consumer consumer{world, link.destination.client_options("sweep"), std::move(options)};
  client::Admin admin{world, link.destination.client_options("sweep")};
  for (const client::TopicPartition& name : destination_partitions(link)) {
    const MirroredPartition& partition = *link.mirrors.find(name);
    const auto end_for = [&](client::IsolationLevel isolation) {
      return admin.list_offset(name, client::OffsetSpec::latest(), world.now() + audit_timeout, isolation)
          .value_or(client::FoundOffset{})
          .offset;
    };
    // A transaction of a moved client may have yet to time out. A mirror that has stopped keeps its open transactions.
    Offset stable = no_offset;
    Offset end = no_offset;
    while (world.now() < deadline) {
      stable = end_for(client::IsolationLevel::read_committed);
      end = partition.own_from ? end_for(client::IsolationLevel::read_uncommitted) : stable;
      if (stable == end && end != no_offset) break;
      world.sleep_until(world.now() + audit_pause);
    }
    if (!checks.transactions.expect(stable == end, "stays_open", partition.subject(),
                                    "a transaction stays open at offset {} of {} at the destination", stable,
                                    name.to_string())) {
      break;
    }
    const auto read = read_committed_range(consumer, world, partition, end, deadline);
    if (!checks.catches_up.expect(read.has_value(), "unreadable", partition.subject(),
                                  "a consumer cannot read {} at the destination", name.to_string()))
      break;
    judge_mirrored_records(link, partition, *read);
    if (link.mirrors.may_be_compacted(name.topic)) judge_deleted_keys(link, partition, *read);
    if (const auto image = link.destination.image())
      judge_notes(link, partition, image->config_of(raft::ConfigResource::topic, name.topic));
    if (partition.own_from) judge_own_records(link, partition, *read);
  }
  admin.close();
  consumer.close();
}

}  // namespace squall::scenarios

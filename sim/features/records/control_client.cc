#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "core/base/reached.h"
#include "core/base/sort.h"
#include "core/client/admin.h"
#include "core/client/consumer.h"
#include "core/client/producer.h"
#include "core/protocol/error_code.h"
#include "core/runtime/task.h"
#include "sim/engine/retention_bound.h"
#include "sim/features/quorum/history/metadata_durable.h"
#include "sim/features/records/read_pace.h"
#include "sim/features/records/reader.h"
#include "sim/model/atlas_waivers.h"
#include "sim/model/payload.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

constexpr Duration try_for = std::chrono::seconds{2};
constexpr Duration rest = std::chrono::milliseconds{50};
constexpr Duration final_read_stall_max = std::chrono::seconds{120};

client::TopicPartition named(const PartitionHistory& history) { return {history.topic(), PartitionIndex{history.partition()}}; }

// What will not pass by trying again; that too few brokers are there, for a start, will.
bool is_final(protocol::ErrorCode code) {
  using enum protocol::ErrorCode;
  return code == invalid_config || code == invalid_topic_exception || code == invalid_partitions || code == policy_violation;
}

bool create_topic(const Cluster& cluster, MetadataDurable& metadata, client::Admin& admin, const TopicPlan& topic,
                  Instant deadline, std::string& why, bool& refused) {
  const std::array wanted{client::NewTopic{
      .name = topic.name, .partitions = topic.partitions, .replication_factor = topic.replication, .configs = topic.config}};
  const auto outcomes = admin.create_topics(wanted, deadline);
  if (!outcomes) {
    why = outcomes.error().to_string();
    return false;
  }
  const client::Outcome& outcome = outcomes->front();
  if (!outcome.done() && outcome.code != protocol::ErrorCode::topic_already_exists) {
    why = "topic " + topic.name + ": " + outcome.message;
    if (is_final(outcome.code)) refused = true;
    return false;
  }
  if (cluster.plan.is_outside_topic(topic.name)) return true;            // the application may delete or widen it
  if (!outcome.done() && !cluster.plan.is_first_cluster()) return true;  // a link has created it, and may have widened it
  // After the heal, an existing topic may have been widened.
  outcome.done() ? metadata.created(topic.name, topic.partitions) : metadata.widened(topic.name, topic.partitions);
  return true;
}

// A write below replica.fetch.min.bytes is replicated only when the followers' fetches time out.
Duration probe_timeout(const Cluster& cluster) {
  const auto setting = [&](std::string_view key, std::int64_t otherwise) {
    return parse_quantity(cluster.plan.broker_value(key).value_or(""), Unit::count).value_or(otherwise);
  };
  if (setting("replica.fetch.min.bytes", 1) <= 1) return control_read_timeout(cluster);
  return control_read_timeout(cluster) + 2 * std::chrono::milliseconds{setting("replica.fetch.wait.max.ms", 500)};
}

// Each probe has its own key, so that the cleaner keeps it. A transactional topic may be compacted too.
bool probe_needs_key(const Plan& plan, const PartitionHistory& history) {
  return plan.is_table(history.topic()) ||
         (plan.is_first_cluster() ? history.has_gaps() : plan.may_be_compacted(history.topic()));
}

// One write and one read of it.
bool works(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, runtime::World& world, client::Producer& producer,
           client::Consumer& consumer, PartitionId id, ClientId client, Instant deadline) {
  PartitionHistory& history = model.history.partition(id);
  const client::TopicPartition partition = named(history);
  const std::int64_t now_ms = to_ms(world.wall_now());
  const RecordTag tag{.workload = probe_workload,
                      .client = client,
                      .partition = id,
                      .sequence = history.next_sequence(client, now_ms),
                      .timestamp_ms = now_ms};
  history.records().sender(client).is_probe = true;
  std::array<std::uint8_t, 64> payload{};
  write_payload(payload, tag);
  const Instant sent = cluster.now();
  const bool is_table = cluster.plan.is_table(history.topic());  // a table has its own history
  const bool needs_key = probe_needs_key(cluster.plan, history);
  const auto offset = producer.send_and_wait({.topic = partition.topic,
                                              .partition = partition.partition,
                                              .timestamp_ms = tag.timestamp_ms,
                                              .key = needs_key ? protocol::NullableBytes{ByteView{payload}} : std::nullopt,
                                              .value = ByteView{payload},
                                              .headers = {}});
  if (!offset) return false;
  history.records().note_probe(offset->value());
  if (!is_table) {
    checks.acked({.partition = id,
                  .client = client,
                  .first_sequence = tag.sequence,
                  .count = 1,
                  .base_offset = offset->value(),
                  .sent = sent,
                  .at = cluster.now(),
                  .probe = true});
  }
  if (!consumer.seek(partition, *offset)) return false;
  while (world.now() < deadline) {
    const auto polled = consumer.poll(std::min(deadline, world.now() + try_for));
    if (!polled) {
      world.sleep_until(world.now() + rest);
      if (!consumer.seek(partition, *offset)) return false;
      continue;
    }
    for (const client::ConsumedRecord& record : *polled) {
      if (*record.partition == partition && record.record.offset == *offset) return true;
    }
  }
  return false;
}

// Retention explains a log start only as far as a broker has reported a deletion, or else as its limits reach. Admin clients
// report DeleteRecords themselves.
void allow_retention(const Cluster& cluster, const ClusterModel& model, PartitionHistory& history, Offset log_start) {
  if (cluster.inspector == nullptr) {
    history.allow_deletion_below(permitted_log_start(cluster, model, history.topic(), history.partition(), log_start.value()));
  } else if (cluster.plan.has_retention(history.topic())) {
    history.allow_deletion_below(std::min(log_start.value(), history.highest_log_start()));
  }
}

Duration stall_limit(const ClusterModel& model, PartitionId id, Duration request_timeout) {
  if (model.atlas.service_of(id) == Service::none) return {};
  return model.atlas.lost_partitions().contains(id) ? lost_partition_limit
                                                    : std::max(final_read_stall_max, 2 * request_timeout);
}

// Returns the offset from which it read everything up to `end`; nothing if it stalled, or the deadline came first.
std::optional<Offset> sweep_one(const Cluster& cluster, ClusterModel& model, runtime::World& world, client::Consumer& consumer,
                                Reader& reader, PartitionId id, Offset end, Instant deadline, Duration request_timeout) {
  PartitionHistory& history = model.history.partition(id);
  const client::TopicPartition partition = named(history);
  std::optional<Offset> from = consumer.position(partition);
  bool met_corruption = false;
  std::optional<Offset> furthest = from;
  Instant progressed_at = world.now();
  while (world.now() < std::min(deadline, progressed_at + stall_limit(model, id, request_timeout))) {
    const auto position = consumer.position(partition);
    if (position && *position >= end) return from;
    if (position > furthest) {
      furthest = position;
      progressed_at = world.now();
    }
    const auto polled = consumer.poll(std::min(deadline, world.now() + try_for));
    const std::int64_t reached = consumer.position(partition).value_or(Offset{0}).value();
    const auto skip_to = [&](std::int64_t offset) {
      if (offset > reached && consumer.seek(partition, Offset{offset})) reader.moved(partition);
    };
    if (polled) {
      // The final restore checks a table's own records.
      const bool is_table = cluster.plan.is_table(history.topic());
      const auto is_table_write = [&](const client::ConsumedRecord& one) {
        return is_table && !is_preloaded_value(one.record.value.value_or(ByteView{}));
      };
      reader.observe({polled->begin(), std::ranges::find_if(*polled, is_table_write)});
      skip_to(polled->empty() ? history.first_readable(reached, &corrupt_batch_waiver) : history.first_unverified(reached));
      continue;
    }
    if (polled.error().failure == client::Failure::corrupt) {
      if (!std::exchange(met_corruption, true)) ++model.tally.corruption_detected;
      reader.met_corruption(partition);
      // The records after a corrupt batch are not lost. Unless a fault permits it, the checks report the skipped ones.
      skip_to(std::max(reached + 1, history.first_readable(reached, &corrupt_batch_waiver)));
      if (model.atlas.lost_partitions().contains(id))
        furthest = consumer.position(partition);  // a corrupt log end may be far away
      continue;
    }
    if (polled.error().failure == client::Failure::out_of_range) {
      const Instant stalled_at = std::min(deadline, progressed_at + stall_limit(model, id, request_timeout));
      static_cast<void>(consumer.seek_to(partition, client::OffsetSpec::earliest(), stalled_at));
      if (const auto start = consumer.position(partition))
        allow_retention(cluster, model, history, *start);  // it goes on meanwhile
      from = consumer.position(partition);
      reader.moved(partition);
    }
    world.sleep_until(world.now() + rest);
  }
  return std::nullopt;
}

using Partitions = std::span<const PartitionId>;

void probe(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, runtime::World& world, Partitions share,
           Instant deadline, const OnProbed& tell, const std::set<PartitionId>* lost) {
  const ClientId id = model.next_client++;
  const Duration timeout = probe_timeout(cluster);
  client::ProducerOptions producing;
  producing.idempotence = false;
  producing.linger = Duration{};
  producing.request_timeout = timeout;
  producing.delivery_timeout = timeout;
  producing.block_max = try_for;
  // A retry could write a key twice. The loop below sends a new record instead.
  if (std::ranges::any_of(share, [&](PartitionId one) { return probe_needs_key(cluster.plan, model.history.partition(one)); }))
    producing.retries = 0;
  client::ConsumerOptions consuming;
  consuming.reset = client::OffsetReset::none;
  consuming.fetch_wait_max = std::chrono::milliseconds{100};
  consuming.request_timeout = control_read_timeout(cluster);
  client::Producer producer{world, cluster.cluster_options("probe", timeout), producing};
  client::Consumer consumer{world, cluster.cluster_options("probe", try_for), consuming};
  for (const PartitionId partition : share) {
    const std::array assigned{named(model.history.partition(partition))};
    consumer.assign(assigned);
    bool worked = false;
    while (!worked && world.now() < deadline && (lost == nullptr || !lost->contains(partition))) {
      worked =
          works(cluster, model, checks, world, producer, consumer, partition, id, std::min(deadline, world.now() + timeout));
      if (!worked) world.sleep_until(world.now() + rest);
    }
    tell(model.history.partition(partition), worked);
  }
  consumer.close();
  producer.close(world.now() + try_for);
}

// Without a quorum, a broker may never learn that it was deposed, and its metadata names itself as the leader.
void use_newest_leader(Cluster& cluster, const client::TopicPartition& partition, client::Cluster& known, Instant deadline) {
  if (!known.topic(partition.topic, deadline)) return;
  const auto newest = cluster.view().partition(partition.topic, partition.partition.value());
  if (newest && known.learn_leader(partition.topic, partition.partition, newest->leader, newest->leader_epoch))
    reached<"regression: the final read is told of a deposed leader">();
}

void sweep(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, ImpactMeter& impact, runtime::World& world,
           Partitions share, Instant deadline) {
  client::ConsumerOptions options;
  options.reset = client::OffsetReset::none;
  options.fetch_wait_max = std::chrono::milliseconds{10};
  options.poll_records_max = 100'000;
  options.request_timeout = final_read_timeout(cluster);
  client::Consumer consumer{world, cluster.cluster_options("sweep", options.request_timeout), options};
  client::Admin admin{world, cluster.cluster_options("sweep", options.request_timeout)};
  Reader reader{cluster, model, checks, impact, consumer, nullptr};
  for (const PartitionId id : share) {
    PartitionHistory& history = model.history.partition(id);
    if (cluster.plan.is_table(history.topic()) && history.preload().batches == 0) continue;  // it has a final restore instead
    const client::TopicPartition partition = named(history);
    const auto step_deadline = [&] {
      return std::min(deadline, world.now() + stall_limit(model, id, options.request_timeout));
    };
    if (model.atlas.stranded().contains(id) && model.atlas.service_of(id) != Service::none) {
      use_newest_leader(cluster, partition, admin.cluster(), step_deadline());
      use_newest_leader(cluster, partition, consumer.cluster(), step_deadline());
    }
    const auto begin = admin.list_offset(partition, client::OffsetSpec::earliest(), step_deadline());
    auto end = admin.list_offset(partition, client::OffsetSpec::latest(), step_deadline());
    // Below its min ISR, a new leader cannot confirm its high watermark, but it serves the records before that.
    if (!end && model.atlas.service_of(id) == Service::reads) end.emplace().offset = Offset{history.end()};
    consumer.assign(std::array{partition});
    std::optional<Offset> from;
    if (begin && end && consumer.seek(partition, begin->offset)) {
      allow_retention(cluster, model, history, begin->offset);
      reader.watch(partition, id);
      from = sweep_one(cluster, model, world, consumer, reader, id, end->offset, deadline, options.request_timeout);
    }
    // In any other partition, the unread records count as lost.
    if (!from && model.atlas.lost_partitions().contains(id))
      checks.read_abandoned(id, consumer.position(partition).value_or(Offset{0}).value(), model.atlas.why_lost(id));
    if (const CompactedKeys* const keys = history.compacted_keys())
      impact.ledger_of(history.topic(), history.partition())->compacted(keys->replaced());
    if (from) impact.fully_read(id, from->value(), end->offset.value());
  }
  admin.close();
  consumer.close();
}

// One client after the other for a few partitions; where there are thousands, several clients have their share each.
void share_out(Partitions all, runtime::World& world, std::string_view name, const std::function<void(Partitions)>& body) {
  constexpr std::size_t least = 256;
  constexpr std::size_t clients_max = 64;
  const std::size_t clients = std::clamp<std::size_t>(all.size() / least, 1, clients_max);
  if (clients == 1) return body(all);
  std::vector<runtime::Task<void>> tasks;
  for (std::size_t i = 0; i < clients; ++i) {
    const std::size_t from = all.size() * i / clients;
    const std::size_t to = all.size() * (i + 1) / clients;
    tasks.push_back(runtime::start_task(world, name, [&body, share = all.subspan(from, to - from)] { body(share); }));
  }
  for (runtime::Task<void>& task : tasks) static_cast<void>(task.join());
}

}  // namespace

bool create_declared_topics(const Cluster& cluster, MetadataDurable& metadata, runtime::World& world, Instant deadline,
                            std::string& why) {
  client::Admin admin{world, cluster.cluster_options("control", try_for)};
  bool refused = false;
  for (const TopicPlan& topic : cluster.plan.topics) {
    while (!create_topic(cluster, metadata, admin, topic, std::min(deadline, world.now() + try_for), why, refused)) {
      if (refused || world.now() >= deadline) return false;
      world.sleep_until(world.now() + rest);
    }
  }
  admin.close();
  return true;
}

void probe_partitions(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, runtime::World& world,
                      std::span<const PartitionId> partitions, Instant deadline, const OnProbed& tell,
                      const std::set<PartitionId>* lost) {
  share_out(partitions, world, "probe",
            [&](Partitions share) { probe(cluster, model, checks, world, share, deadline, tell, lost); });
}

void sweep_partitions(Cluster& cluster, ClusterModel& model, HistoryChecks& checks, ImpactMeter& impact, runtime::World& world,
                      Instant deadline) {
  std::vector<PartitionId> partitions = model.partitions;
  stable_sort_by(partitions, [&](PartitionId id) { return model.atlas.lost_partitions().contains(id); });
  share_out(partitions, world, "sweep",
            [&](Partitions share) { sweep(cluster, model, checks, impact, world, share, deadline); });
}

void list_declared_topics(const Cluster& cluster, MetadataDurable& metadata, runtime::World& world, Instant deadline) {
  deadline = std::min(deadline, world.now() + final_read_stall_max);
  client::Admin admin{world, cluster.cluster_options("sweep", try_for)};
  auto listed = admin.list_topics(deadline);
  // A broker's metadata fetch can hang for its whole request timeout after the controller lost power.
  const Instant patience = world.now() + (deadline - world.now()) / 2;
  const auto lacks_a_partition = [&](const client::TopicInfo& topic) {
    return std::ranges::count(cluster.plan.topics, topic.name, &TopicPlan::name) > 0 &&
           cluster.view().partition(topic.name, static_cast<std::int32_t>(topic.partitions.size())).has_value();
  };
  // An admin workload may have stopped long ago. In the simulator, each server's metadata is inspected instead.
  std::vector<std::string> topics =
      cluster.target.server_programs() != nullptr ? metadata.known_topics() : std::vector<std::string>{};
  std::erase_if(topics,
                [&](const std::string& name) { return std::ranges::count(cluster.plan.topics, name, &TopicPlan::name) > 0; });
  if (listed && (!topics.empty() || std::ranges::any_of(*listed, lacks_a_partition))) {
    const std::optional<Offset> end = cluster.metadata_written();
    while (end && !cluster.brokers_have_heard(*end) && world.now() < patience) world.sleep_until(world.now() + rest);
    listed = admin.list_topics(deadline);
  }
  // The metadata offsets of server programs are unknown, so a broker that lags is asked again.
  const auto contradicts_listing = [&](const std::string& topic) {
    return metadata.contradicts(topic, std::ranges::count(*listed, topic, &client::TopicInfo::name) > 0);
  };
  while (listed && std::ranges::any_of(topics, contradicts_listing) && world.now() < patience) {
    world.sleep_until(world.now() + std::chrono::seconds{1});
    listed = admin.list_topics(deadline);
  }
  if (listed) {
    for (const TopicPlan& topic : cluster.plan.topics) topics.push_back(topic.name);
    for (const std::string& topic : topics) {
      if (cluster.plan.is_outside_topic(topic)) continue;
      const auto found = std::ranges::find(*listed, topic, &client::TopicInfo::name);
      std::optional<std::int32_t> partitions;
      if (found != listed->end()) partitions = static_cast<std::int32_t>(found->partitions.size());
      metadata.listed(topic, partitions, cluster.now());
    }
  }
  admin.close();
}

}  // namespace squall::scenarios

// Replication, topics and partitions, in one pass over the local replicas.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>

#include "broker/monitoring/collectors.h"
#include "core/log/cleaner/coordination.h"

namespace squall::broker {
namespace {

using runtime::Labels;

class PartitionCollector {
 public:
  PartitionCollector(const MonitoredNode& node, runtime::MetricPage& page) : node_{node}, page_{page} {}

  // All local replicas of one topic.
  void add_topic(std::span<const PartitionRef> replicas);
  void add_totals();

 private:
  struct FollowerTotals {
    std::int64_t out_of_sync = 0;
    std::int64_t lag = 0;
  };

  void add_topic_settings(const std::string& name, const TopicImage* topic, const Labels& labels);
  void count_leader(const Partition& partition, std::size_t adding);
  void count_held_records(const log::Log& log);
  void add_replica(const Partition& partition, const Labels& labels);
  void add_leader(const Partition& partition, std::size_t adding, const Labels& labels);

  const MonitoredNode& node_;
  runtime::MetricPage& page_;
  runtime::MetricPage::Family& leader_ = page_.family("squall_partition_leader");
  runtime::MetricPage::Family& size_ = page_.family("squall_partition_size_bytes");
  runtime::MetricPage::Family& log_end_ = page_.family("squall_partition_log_end_offset");
  runtime::MetricPage::Family& info_ = page_.family("squall_partition_info");
  runtime::MetricPage::Family& in_sync_ = page_.family("squall_partition_in_sync_replicas");
  runtime::MetricPage::Family& log_start_ = page_.family("squall_partition_log_start_offset");
  runtime::MetricPage::Family& high_watermark_ = page_.family("squall_partition_high_watermark");
  runtime::MetricPage::Family& produced_ = page_.family("squall_partition_produced_bytes_total");
  runtime::MetricPage::Family& fetched_ = page_.family("squall_partition_fetched_bytes_total");

  std::size_t replicas_ = 0;
  std::size_t exported_ = 0;
  std::size_t offline_ = 0;
  std::size_t leaders_ = 0;
  std::size_t preferred_ = 0;
  std::size_t under_replicated_ = 0;
  std::size_t under_min_isr_ = 0;
  std::size_t at_min_isr_ = 0;
  std::size_t omitted_topics_ = 0;
  std::uint64_t omitted_topics_bytes_ = 0;
  std::map<NodeId, FollowerTotals> followers_;
  std::map<NodeId, std::int64_t> held_records_;
};

// A follower that has not fetched in this leadership is taken to have everything if it is in sync, and otherwise nothing.
std::int64_t follower_lag(const Partition& partition, const ReplicaProgress& follower, bool is_in_sync) {
  const log::Log& log = partition.log();
  if (follower.log_end() == no_offset && is_in_sync) return 0;
  return std::max<std::int64_t>(log.log_end_offset() - std::max(follower.log_end(), log.log_start_offset()), 0);
}

void PartitionCollector::add_topic(std::span<const PartitionRef> replicas) {
  const std::string& name = replicas.front()->name().topic;
  const MetadataImage::Topic topic = node_.applied.image().find(name);
  const Labels of_topic = Labels{}.with("topic", name);
  std::uint64_t bytes = 0;
  for (const PartitionRef& partition : replicas) {
    ++replicas_;
    if (!partition->online()) {
      ++offline_;
      continue;
    }
    const std::int32_t index = partition->name().partition.value();
    const PartitionImage* const known = topic == nullptr ? nullptr : topic->partition(index);
    const std::size_t adding = known == nullptr ? 0 : known->adding_replicas().size();
    const std::vector<NodeId>& assigned = partition->core().registration().replicas;
    bytes += partition->log().size_bytes();
    count_held_records(partition->log());
    if (!assigned.empty() && assigned.front() == node_.config.node_id) ++preferred_;
    if (partition->leads()) count_leader(*partition, adding);
    if (exported_ == exported_replicas_max) continue;
    ++exported_;
    const Labels labels = of_topic.with("partition", index);
    add_replica(*partition, labels);
    if (partition->leads()) add_leader(*partition, adding, labels);
  }
  if (node_.metrics.traffic.topic_entry(name).first == overflow_label) {
    ++omitted_topics_;
    omitted_topics_bytes_ += bytes;
    return;
  }
  page_.family("squall_topic_size_bytes").add(of_topic, bytes);
  add_topic_settings(name, topic.get(), of_topic);
}

void PartitionCollector::add_topic_settings(const std::string& name, const TopicImage* topic, const Labels& labels) {
  if (const PartitionImage* const first = topic == nullptr ? nullptr : topic->partition(0)) {
    page_.family("squall_topic_partitions").add(labels, topic->partitions.size());
    page_.family("squall_topic_replication_factor").add(labels, first->replicas.size() - first->adding_replicas().size());
  }
  const TopicConfig* const config = node_.partitions.table().applied_config(name);
  if (config == nullptr) return;
  const auto add = [&, &family = page_.family("squall_topic_setting")](std::string_view key, std::int64_t value) {
    family.add(labels.with("name", key), value == log::unlimited ? -1 : value);
  };
  add("min.insync.replicas", config->min_insync_replicas);
  add("unclean.leader.election.enable", config->unclean_leader_election ? 1 : 0);
  add("retention.ms", config->log.retention_ms);
  add("retention.bytes", config->log.retention_bytes);
  add("segment.bytes", config->log.segment_bytes);
  add("segment.ms", config->log.segment_ms);
  add("flush.messages", config->log.flush_messages);
  add("flush.ms", config->log.flush_ms);
  add("cleanup.policy.compact", config->log.cleanup_compact ? 1 : 0);
}

void PartitionCollector::count_leader(const Partition& partition, std::size_t adding) {
  const LeaderState& leader = *partition.core().leader();
  const std::vector<NodeId>& in_sync = leader.in_sync();
  ++leaders_;
  if (in_sync.size() + adding < partition.core().registration().replicas.size()) ++under_replicated_;
  if (std::ssize(in_sync) < leader.effective_min_in_sync()) ++under_min_isr_;
  if (std::ssize(in_sync) == leader.effective_min_in_sync()) ++at_min_isr_;
  for (const ReplicaProgress& follower : leader.followers()) {
    const bool is_in_sync = std::ranges::count(in_sync, follower.id()) > 0;
    FollowerTotals& totals = followers_[follower.id()];
    totals.out_of_sync += is_in_sync ? 0 : 1;
    totals.lag += follower_lag(partition, follower, is_in_sync);
  }
}

void PartitionCollector::count_held_records(const log::Log& log) {
  const log::CompactionState* const state = log::find_compaction(log);
  if (state == nullptr || !state->held || !log.config().cleanup_compact) return;
  const log::HeldRecords held = *state->held;
  const bool is_in_log = held.until > log.log_start_offset();
  for (const auto& [peer, passed] : state->peers) held_records_[peer] += is_in_log && passed < held.until ? held.count : 0;
}

void PartitionCollector::add_replica(const Partition& partition, const Labels& labels) {
  leader_.add(labels, partition.core().registration().leader.value());
  size_.add(labels, partition.log().size_bytes());
  log_end_.add(labels, partition.log().log_end_offset().value());
  if (partition.leads() || partition.traffic().fetched_bytes > 0) fetched_.add(labels, partition.traffic().fetched_bytes);
}

void PartitionCollector::add_leader(const Partition& partition, std::size_t adding, const Labels& labels) {
  const log::Log& log = partition.log();
  const LeaderState& leader = *partition.core().leader();
  std::string replicas;
  for (const NodeId id : partition.core().registration().replicas) {
    replicas.append(replicas.empty() ? "" : ",").append(fmt::format_int{id.value()}.c_str());
  }
  info_.add(labels.with("replicas", replicas), 1);
  in_sync_.add(labels, leader.in_sync().size());
  log_start_.add(labels, log.log_start_offset().value());
  high_watermark_.add(labels, log.high_watermark().value());
  produced_.add(labels, partition.traffic().produced_bytes);
  if (adding > 0) page_.family("squall_partition_adding_replicas").add(labels, adding);
  for (const ReplicaProgress& follower : leader.followers()) {
    if (std::ranges::count(leader.in_sync(), follower.id()) > 0) continue;
    page_.family("squall_partition_follower_lag_records")
        .add(labels.with("follower", follower.id().value()), follower_lag(partition, follower, false));
  }
  if (const log::ProducerEntry* const open = log.producers().oldest_open_transaction()) {
    const Duration age = node_.world.metrics().machine().wall_now - wall_time_ms(open->txn_began_ms);
    page_.family("squall_partition_open_transaction_age_seconds").add(labels, age);
    page_.family("squall_partition_last_stable_offset_lag_records")
        .add(labels, log.high_watermark() - log.last_stable_offset());
  }
}

void PartitionCollector::add_totals() {
  page_.set("squall_broker_partitions", replicas_);
  page_.set("squall_broker_leader_partitions", leaders_);
  page_.set("squall_broker_preferred_leader_partitions", preferred_);
  page_.set("squall_broker_under_replicated_partitions", under_replicated_);
  page_.set("squall_broker_under_min_isr_partitions", under_min_isr_);
  page_.set("squall_broker_at_min_isr_partitions", at_min_isr_);
  page_.set("squall_broker_offline_replicas", offline_);
  for (const auto& [id, totals] : followers_) {
    const Labels labels = Labels{}.with("follower", id.value());
    page_.family("squall_follower_out_of_sync_partitions").add(labels, totals.out_of_sync);
    page_.family("squall_follower_lag_records").add(labels, totals.lag);
    (void)follower_shrink_counter(node_.world, id);  // so that its first count is an increase
  }
  for (const auto& [id, count] : held_records_)
    page_.family("squall_broker_cleaner_held_records").add(Labels{}.with("replica", id.value()), count);
  if (omitted_topics_ > 0)
    page_.family("squall_topic_size_bytes").add(Labels{}.with("topic", overflow_label), omitted_topics_bytes_);
  count_omitted(page_, "partitions", replicas_ - offline_ - exported_);
  count_omitted(page_, "topics", omitted_topics_);
}

}  // namespace

void collect_partitions(const MonitoredNode& node, runtime::MetricPage& page) {
  PartitionCollector collector{node, page};
  if (node.partitions.is_loaded()) {
    const PartitionTable& table = node.partitions.table();
    node.metrics.traffic.retain_topics([&](std::string_view topic) { return table.knows(topic); });
    const std::vector<PartitionRef> all = table.all();
    for (auto first = all.begin(); first != all.end();) {
      const auto last =
          std::find_if(first, all.end(), [&](const auto& one) { return one->topic_id() != (*first)->topic_id(); });
      collector.add_topic({first, last});
      first = last;
    }
  }
  collector.add_totals();
  if (!node.storage.is_open()) return;
  page.family("squall_broker_unopened_logs").add(Labels{}, std::uint64_t{node.storage.logs().unopened_count()});
  for (const log::LogDirInfo& dir : node.storage.logs().dirs()) {
    page.family("squall_broker_log_directory_offline").add(Labels{}.with("dir", dir.path), !dir.online);
  }
}

}  // namespace squall::broker

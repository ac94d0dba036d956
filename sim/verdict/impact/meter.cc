#include "sim/verdict/impact/meter.h"

#include <fmt/format.h>

#include "core/runtime/events.h"
#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

// Failures inside the client get the name of the error that Kafka's Java client reports for them.
std::string_view kafka_error_name(const client::Error& error) {
  switch (error.failure) {
    case client::Failure::refused: return protocol::to_string(error.code);
    case client::Failure::disconnected: return "NETWORK_EXCEPTION";
    case client::Failure::timed_out: return "REQUEST_TIMED_OUT";
    case client::Failure::unsupported: return "UNSUPPORTED_VERSION";
    case client::Failure::corrupt: return "CORRUPT_MESSAGE";
    case client::Failure::out_of_range: return "OFFSET_OUT_OF_RANGE";
    case client::Failure::too_large: return "MESSAGE_TOO_LARGE";
    case client::Failure::queue_full: return "QUEUE_FULL";  // librdkafka's
    case client::Failure::invalid: return "INVALID_REQUEST";
    default: return "UNKNOWN_SERVER_ERROR";
  }
}

// A new group waits for members, and once more if some joined meanwhile.
Duration startup_time(const Plan& plan, const WorkloadPlan& workload) {
  const bool is_pipeline = workload.transactions.is_pipeline();
  // Such a group has its first assignment at the second heartbeat, whose interval is a broker setting.
  if (const std::optional<GroupPlan>& other = workload.other_group) {
    const auto interval_ms = parse_quantity(
        plan.broker_value(fmt::format("group.{}.heartbeat.interval.ms", other->protocol)).value_or("5000"), Unit::count);
    return std::chrono::seconds{1} + std::chrono::milliseconds{interval_ms.value_or(0)} + workload.max_wait;
  }
  if (!workload.group && !is_pipeline) return std::chrono::seconds{1} + workload.max_wait;
  const auto delay_ms = parse_quantity(plan.broker_value("group.initial.rebalance.delay.ms").value_or("3000"), Unit::count);
  const GroupPlan& group = workload.group ? *workload.group : workload.transactions.group;
  return 2 * std::chrono::milliseconds{delay_ms.value_or(0)} + group.heartbeat_interval + workload.max_wait;
}

}  // namespace

ImpactMeter::ImpactMeter(Cluster& cluster, ClusterModel& model, CheckList& checks)
    : cluster_{cluster}, model_{model}, checks_{checks} {
  for (const TopicPlan& topic : cluster.plan.topics) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) meter_partition(topic, index);
  }
}

MeteredPartition* ImpactMeter::meter_partition(const TopicPlan& topic, std::int32_t index) {
  const auto uses_it = [&](const WorkloadPlan& one) {
    return one.uses(topic.name) && (one.kind == WorkloadKind::produce || one.kind == WorkloadKind::consume);
  };
  PartitionHistory& history = model_.history.partition(model_.history.partition_id(topic.name, index));
  if (std::ranges::none_of(cluster_.plan.workloads, uses_it) && (!topic.is_preloaded() || cluster_.plan.outside_clients))
    return nullptr;
  partitions_.push_back({topic.name, index, history.name(), RecordLedger{history.records()}});
  partitions_.back().records = &history.records();
  const std::string directory = fmt::format("{}-{}", topic.name, index);
  return by_directory_[directory] = by_event_name_[directory] = &partitions_.back();
}

void ImpactMeter::subscribe(const WorkloadPlan& workload, MeteredPartition& partition) {
  if (workload.kind != WorkloadKind::consume || !workload.uses(partition.topic)) return;
  const Instant stop = workload.stop ? cluster_.begun + *workload.stop : end_of_time;
  consumer(workload).subscribe(partition, {cluster_.begun + workload.start, stop, startup_time(cluster_.plan, workload),
                                           workload.max_wait, workload.from_earliest, workload.reads_preload});
}

void ImpactMeter::partition_added(const TopicPlan& topic, std::int32_t index) {
  MeteredPartition* const partition = meter_partition(topic, index);
  if (partition == nullptr) return;
  partition->added_at = partition->existing_at = cluster_.now();
  by_id_.resize(model_.history.size());
  by_id_[model_.history.partition_id(topic.name, index)] = partition;
  for (const WorkloadPlan& workload : cluster_.plan.workloads) subscribe(workload, *partition);
}

std::optional<std::int64_t> ImpactMeter::lose_only_copies(PartitionId id, std::span<const NodeId> survivors) {
  MeteredPartition* const partition = find(id);
  // Only server events show where the survivors' logs end.
  if (!survivors.empty() && (partition == nullptr || cluster_.inspector == nullptr)) return std::nullopt;
  if (partition == nullptr) return 0;
  partition->gone_from = partition->ledger.keep_only(survivors, partition->log_start, cluster_.now());
  check_loss();
  return partition->gone_from;
}

void ImpactMeter::start() {
  // The restart that loads existing data is no part of an incident.
  if (std::ranges::any_of(cluster_.plan.topics, &TopicPlan::is_preloaded)) journal_.forget_entries();
  for (MeteredPartition& partition : partitions_) {
    const PartitionId id = model_.history.partition_id(partition.topic, partition.index);
    if (id >= by_id_.size()) by_id_.resize(id + 1);
    by_id_[id] = &partition;
    note_existing_data(partition);
    const PreloadedRecords& preload = model_.history.partition(id).preload();
    preloaded_ += preload.end();
    partition.preload_span = std::chrono::milliseconds{preload.span_ms};
    partition.existing_at = cluster_.now();
  }
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (workload.kind != WorkloadKind::consume) continue;
    ConsumerMeter& meter = add_consumer(workload);
    by_workload_[workload.index] = &meter;
    for (MeteredPartition& partition : partitions_) subscribe(workload, partition);
  }
  if (cluster_.inspector == nullptr) poll_leaders();
  for (const auto& client : cluster_.clients) {
    const WorkloadPlan& workload = cluster_.plan.workloads[client->workload];
    members_.push_back(workload.kind == WorkloadKind::consume ? &consumer(workload).member(client->name) : nullptr);
  }
}

void ImpactMeter::note_existing_data(MeteredPartition& partition) {
  const auto leader =
      std::ranges::find(cluster_.servers, partition.leader(), [](const ServerNode& one) { return one.plan->id; });
  const ServerInspector* const process = leader == cluster_.servers.end() ? nullptr : cluster_.inspect(*leader);
  const std::optional<LogExtent> log =
      process == nullptr ? std::nullopt : process->log_extent(partition.topic, partition.index);
  if (!log) return;
  partition.log_start = std::max(partition.log_start, log->start.value());
  partition.existing_end = log->end.value();
  partition.commits.advance(partition.existing_end, cluster_.now());
}

RecordLedger* ImpactMeter::ledger_of(std::string_view topic, std::int32_t partition) {
  const auto found = by_directory_.find(fmt::format("{}-{}", topic, partition));
  return found == by_directory_.end() ? nullptr : &found->second->ledger;
}

void ImpactMeter::disk_filled(const std::string& node) {
  if (std::ranges::count(full_disks_, node, &FullDisk::node) == 0) full_disks_.push_back({node, cluster_.now()});
  journal_.add({cluster_.now(), node, {}, recorded::DiskFilled{}});
}

void ImpactMeter::prune_commit_times() {
  next_pruning_ = cluster_.now() + std::chrono::seconds{30};
  for (MeteredPartition& partition : partitions_) partition.lowest_position = partition.commits.end();
  for (const ConsumerMeter& one : consumers_) one.report_positions();
  for (MeteredPartition& partition : partitions_) partition.commits.forget_below(partition.lowest_position);
}

void ImpactMeter::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  switch (event.name) {
    case records_appended:
    case high_watermark_moved: return replica_event(event);
    case isr_shrunk:
    case isr_expanded:
      if (journal_isr(event)) return;
      break;
    case leader_elected:
    case log_truncated:
    case log_recovered:
    case log_removed:
    case log_start_moved: replica_event(event); break;
    case disk_full: cluster_.record.disk_full_at[event.node] = event.at; break;
    default: break;
  }
  if (event.name == leader_elected || event.name == group_rebalancing || event.name == group_stable) disturbed_ = event.at;
  if (event.name != group_rebalancing || !cluster_.stopping) journal_.event(event);
}

void ImpactMeter::replica_event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  // These events begin with the partition and, if they have one, the offset.
  if (cluster_.server_at(event.node) == nullptr) return;
  MeteredPartition* const* const found = by_event_name_.find(std::get<std::string_view>(event.fields[0].value));
  if (found == nullptr) return;
  MeteredPartition& partition = **found;
  RecordLedger& ledger = partition.ledger;
  const NodeId broker = cluster_.server_at(event.node)->plan->id;
  const auto offset = [&] { return std::get<std::int64_t>(event.fields[1].value); };
  const std::int64_t lost_before = ledger.lost();
  switch (event.name) {
    case high_watermark_moved:
      if (broker == ledger.leader()) partition.commits.advance(offset(), event.at);
      break;
    case log_start_moved: partition.log_start = std::max(partition.log_start, offset()); break;
    case leader_elected: elected(partition, broker, event); break;
    case records_appended:
      ledger.log_ends(broker, offset(), event.at);  // a wiped log has no event of its own
      ledger.log_ends(broker, std::get<std::int64_t>(event.fields[2].value) + 1, event.at);
      break;
    case log_removed: ledger.log_ends(broker, 0, event.at); break;
    default: ledger.log_ends(broker, offset(), event.at);
  }
  if (ledger.lost() == lost_before) return;
  partition.acked_end = 0;
  check_loss();
}

void ImpactMeter::elected(MeteredPartition& partition, NodeId leader, const runtime::ProductEvent& event) {
  const std::string_view topic_id = event.text("topic_id").value_or("");
  const std::int64_t epoch = event.number("epoch").value_or(0);
  const std::int64_t start = event.number("log_end").value_or(0);
  // A lagging broker may take up an epoch that is already over. A broker that lost its metadata starts from a low one.
  const bool is_current =
      topic_id != partition.topic_id || epoch >= partition.leader_epoch || leader == partition.ledger.leader();
  partition.ledger.elected(
      {event.at, leader, epoch, start, event.number("last_epoch").value_or(-1), event.number("unclean") == 1}, is_current,
      partition.log_start);
  if (!is_current) return;
  if (epoch > 0) (void)journal_isr(event);
  partition.topic_id = topic_id;
  partition.leader_epoch = epoch;
  partition.acked_end = std::min(partition.acked_end, start);
  partition.commits.truncate(start);
  partition.log_start = std::min(partition.log_start, start);
  for (ConsumerMeter& one : consumers_) one.truncated({partition.topic, PartitionIndex{partition.index}}, start);
}

bool ImpactMeter::journal_isr(const runtime::ProductEvent& event) {
  const auto found = by_directory_.find(event.text("partition").value_or(""));
  if (found == by_directory_.end()) return false;
  const auto view = cluster_.view().partition(found->second->topic, found->second->index);
  if (!view || view->leader_epoch.value() != event.number("epoch")) return false;
  if (event.number("in_sync").value_or(std::ssize(view->in_sync)) != std::ssize(view->in_sync)) return false;
  std::vector<std::int32_t> isr;
  for (const NodeId one : view->in_sync) isr.push_back(one.value());
  std::ranges::sort(isr);
  if (std::exchange(found->second->isr, isr) == isr) return true;
  journal_.add({event.at, std::string{event.node_name}, EventSubject::of_partition(found->second->topic, found->second->index),
                recorded::IsrChanged{std::move(isr), view->replicas.size()}});
  return true;
}

bool ImpactMeter::is_scheduled(const WorkloadPlan& workload) const {
  const Duration elapsed = cluster_.now() - cluster_.begun;
  return !cluster_.is_standby && elapsed >= workload.start && elapsed < workload.stop.value_or(Duration::max());
}

bool ImpactMeter::has_uncommitted_input(const WorkloadPlan& pipeline) {
  const std::string& topic = pipeline.transactions.input;
  const auto& workloads = cluster_.plan.workloads;
  // The high watermark of such a topic includes markers and aborted records.
  const bool is_transactional = std::ranges::any_of(
      workloads, [&](const WorkloadPlan& one) { return one.kind == WorkloadKind::transactions && one.topic == topic; });
  for (std::int32_t index = 0; std::cmp_less(index, cluster_.added_partitions.count(topic)); ++index) {
    const PartitionId id = model_.history.partition_id(topic, index);
    const std::int64_t end = is_transactional || find(id) == nullptr ? transactional_ends_[id] : find(id)->commits.end();
    if (end > std::max({pipeline_offsets_[pipeline.index][id], log_start(id), model_.history.partition(id).preload().end()}))
      return true;
  }
  return false;
}

void ImpactMeter::sample_pipelines() {
  const Instant now = cluster_.now();
  for (const WorkloadPlan& one : cluster_.plan.workloads) {
    if (!one.transactions.is_pipeline() || cluster_.is_standby) continue;
    const auto is_live = [&](const auto& client) { return client->workload == one.index && !client->finished; };
    const bool has_started =
        pipeline_offsets_.contains(one.index) || now >= cluster_.begun + one.start + startup_time(cluster_.plan, one);
    const bool is_expected =
        has_started && is_scheduled(one) && !cluster_.stopping && std::ranges::any_of(cluster_.clients, is_live);
    CommitGapMeter& gap = commit_gap(one.transactions.group.name);
    is_expected&& has_uncommitted_input(one) ? gap.waiting(now, now) : gap.nothing_waits(now);
  }
}

// A paused or killed writer has no record in flight. Its outage starts when its next one is certainly due.
void ImpactMeter::sample_stopped_writers(bool is_last) {
  using enum WorkloadKind;
  for (std::size_t at = 0; at < cluster_.clients.size(); ++at) {
    const ClientNode& client = *cluster_.clients[at];
    const WorkloadPlan& workload = cluster_.plan.workloads[client.workload];
    if (workload.kind != produce && workload.kind != transactions && workload.kind != table) continue;
    if (workload.transactions.is_pipeline()) continue;  // its partitions move to other members, and its commit gap shows that
    const bool is_stopped = !is_last && cluster_.sending && !client.finished &&
                            (client.keep_down || cluster_.target.state(client.node) == ProcessState::paused);
    if (is_stopped && is_scheduled(workload)) {
      stopped_since_.try_emplace(at, cluster_.now());
    } else if (const auto since = stopped_since_.extract(at)) {
      const Duration interval = workload.interval_after(since.mapped() - cluster_.begun - workload.start);
      stopped_writers_[workload.index].add(since.mapped() + interval / cluster_.plan.scale, cluster_.now());
    }
  }
}

void ImpactMeter::sample(SeriesSet& series) {
  const Instant now = cluster_.now();
  if (cluster_.inspector == nullptr) poll_leaders();
  for (std::size_t at = 0; at < members_.size(); ++at) {
    if (members_[at] != nullptr)
      members_[at]->paused = cluster_.target.state(cluster_.clients[at]->node) == ProcessState::paused;
  }
  for (const auto& entries = cluster_.timeline.entries(); timeline_entries_ < entries.size(); ++timeline_entries_) {
    if (entries[timeline_entries_].kind != EntryKind::event) disturbed_ = now;
  }
  sample_pipelines();
  sample_stopped_writers(/*is_last=*/false);
  if (now >= next_pruning_) prune_commit_times();
  for (ConsumerMeter& one : consumers_) {
    one.sample(now, disturbed_);
    series.tell("lag", one.name(), Joined::highest, one.lag().records, now);
  }
  const auto latency = std::chrono::ceil<std::chrono::milliseconds>(std::exchange(recent_latency_, {}));
  series.tell("produce latency ms", "", Joined::highest, latency.count(), now);
  series.tell("client errors", "", Joined::summed, std::exchange(recent_errors_, 0), now);
  check_outages();
  check_consumers();
  check_skips();
  check_commit_gaps();
  check_operations();
}

OperationMeter& ImpactMeter::operation(const WorkloadPlan& workload, Operation kind) {
  const std::pair key{workload.index, kind};
  if (const auto found = operations_.find(key); found != operations_.end()) return found->second;
  const bool shares_name = std::ranges::count(cluster_.plan.workloads, workload.name, &WorkloadPlan::name) > 1;
  const std::string name = shares_name ? fmt::format("{} (workload {})", workload.name, workload.index + 1) : workload.name;
  return operations_.try_emplace(key, name, kind, [&target = cluster_.target] { return target.now(); }).first->second;
}

CommittedReads& ImpactMeter::committed_reads(const WorkloadPlan& workload) {
  return committed_reads_.try_emplace(workload.index, operation(workload, Operation::committed_read), model_.history)
      .first->second;
}

// Transactions commit in any order, so the end falls only if the log may have lost its tail.
void ImpactMeter::record_committed(PartitionId id, std::int64_t offset) {
  std::int64_t& end = transactional_ends_[id];
  if (offset >= end || !model_.history.partition(id).losses().empty()) end = offset + 1;
}

void ImpactMeter::add_produce_latency(Duration latency) {
  produce_[std::to_underlying(AcksMode::all)].add(latency);
  recent_latency_ = std::max(recent_latency_, latency);
}

ImpactMeter::Stream ImpactMeter::open_stream(PartitionId partition, ClientId client, const WorkloadPlan& workload) {
  MeteredPartition* const metered = find(partition);
  SQUALL_ASSERT(metered != nullptr, "every partition that a workload writes is metered");
  const AcksMode acks = workload.acks == "0" ? AcksMode::none : workload.acks == "1" ? AcksMode::leader : AcksMode::all;
  RecordLedger::Sender& sender = metered->ledger.sender(client, acks, workload.linger);
  sender.workload = workload.index;
  return {metered, &sender};
}

void ImpactMeter::sent(const Stream& stream) {
  // Rounded send times form longer ranges.
  constexpr std::uint64_t exact_records = 1'000'000;
  const Duration tolerance = std::chrono::microseconds{model_.tally.records_sent < exact_records ? 0 : 50};
  stream.sender->records.sent.push(cluster_.now(), tolerance);
  stream.sender->outages.sent(cluster_.now());
  if (on_write_) on_write_({WriteEvent::Kind::sent, stream.partition->name, cluster_.now() - cluster_.begun});
}

void ImpactMeter::acknowledged(const Stream& stream, std::uint64_t sequence, std::int64_t bytes, const Acknowledgement& ack) {
  const SendTimes& sent = stream.sender->records.sent;
  const auto index = static_cast<std::int64_t>(sequence);
  stream.partition->ledger.acknowledged(*stream.sender, index, ack);
  stream.partition->acked_end = ack.offset + 1;
  if (cluster_.inspector == nullptr) commit_on_acknowledgement(stream, ack);
  stream.sender->outages.acknowledged(ack.at, index + 1 < sent.size() ? sent.at(index + 1) : ack.at);
  if (on_write_) on_write_({WriteEvent::Kind::acknowledged, stream.partition->name, ack.at - cluster_.begun, ack.broker});
  const Duration latency = std::max(ack.at - sent.at(index), Duration{});
  produce_[std::to_underlying(stream.sender->acks)].add(latency);
  recent_latency_ = std::max(recent_latency_, latency);
  for (Load* const load : {&stream.partition->load, &broker_load_[ack.broker]}) {
    ++load->records;
    load->bytes += bytes;
  }
}

void ImpactMeter::rejected(const Stream& stream, const client::Error& cause) {
  error("producer", cause);
  ++rejections_[kafka_error_name(cause)];
  failed(stream, cause);
}

void ImpactMeter::failed(const Stream& stream, const client::Error& cause) {
  // A period ends when records are acknowledged and none fails for this long.
  constexpr Duration recovery_min = std::chrono::seconds{10};
  const Instant now = cluster_.now();
  const bool has_acked = model_.tally.records_acked > acked_at_failure_;
  acked_at_failure_ = model_.tally.records_acked;
  if (failed_sends_.empty() || (has_acked && now - failed_sends_.back().end >= recovery_min)) failed_sends_.push_back({now});
  failed_sends_.back().end = now;
  failed_sends_.back().records += cluster_.plan.scale;
  ++failed_;
  ++failures_[kafka_error_name(cause)];
  stream.sender->outages.failed(cluster_.now());
  if (on_write_) on_write_({WriteEvent::Kind::failed, stream.partition->name, cluster_.now() - cluster_.begun});
}

ConsumerMeter& ImpactMeter::consumer(const WorkloadPlan& workload) { return *by_workload_.at(workload.index); }

const ConsumerMeter* ImpactMeter::find_consumer(const WorkloadPlan& workload) const {
  const auto found = by_workload_.find(workload.index);
  return found == by_workload_.end() ? nullptr : found->second;
}

ConsumerMeter& ImpactMeter::add_consumer(const WorkloadPlan& workload) {
  const bool is_group = workload.any_group().has_value();
  const std::string& name = is_group ? workload.any_group()->name : workload.name;
  const auto found = std::ranges::find_if(
      consumers_, [&](const ConsumerMeter& one) { return one.is_group() == is_group && one.name() == name; });
  constexpr std::int64_t week_minutes = 10'080;
  const auto retention = parse_quantity(cluster_.plan.broker_value("offsets.retention.minutes").value_or(""), Unit::count);
  const std::chrono::minutes kept{std::min(retention.value_or(week_minutes), 1'000 * week_minutes)};
  const ConsumerMeter::Settings settings{is_group, kept, cluster_.plan.scale, workload.group ? &commit_gap(name) : nullptr};
  if (found == consumers_.end()) return consumers_.emplace_back(name, settings);
  // Workloads without a name of their own share one, but read independently.
  return is_group ? *found : consumers_.emplace_back(fmt::format("{} (workload {})", name, workload.index + 1), settings);
}

std::int64_t ImpactMeter::read(ConsumerMeter* consumer, const client::TopicPartition& name, PartitionId id,
                               std::span<const ObservedRecord> records) {
  MeteredPartition* const partition = find(id);
  if (partition == nullptr) return 0;
  const Instant now = cluster_.now();
  std::int64_t of_workloads = 0;
  const auto [first_new, reading_since] =
      consumer == nullptr ? ConsumerMeter::Receipt{}
                          : consumer->received(name, records.front().offset, records.back().offset + 1, now);
  while (!records.empty()) {
    const ObservedRecord& first = records.front();
    const auto count = static_cast<std::int64_t>(consecutive_records(records));
    records = records.subspan(static_cast<std::size_t>(count));
    if (first.state != TagState::intact || first.foreign) continue;
    const auto found = partition->ledger.senders().find(first.tag.client);
    if (found == partition->ledger.senders().end()) continue;
    const RecordLedger::Sender* const sender = &found->second;
    of_workloads += count;
    for (std::int64_t at = std::max(first_new, first.offset) - first.offset; at < count; ++at) {
      const Instant sent = sender->records.sent.at(static_cast<std::int64_t>(first.tag.sequence) + at);
      if (sent >= reading_since) end_to_end_[std::to_underlying(sender->acks)].add(now - sent);
    }
  }
  const std::int64_t duplicated = partition->ledger.duplicated();
  if (duplicated != std::exchange(partition->checked_duplicates, duplicated)) check_duplicates(*partition);
  return of_workloads;
}

bool ImpactMeter::all_committed() const {
  return std::ranges::all_of(partitions_,
                             [](const MeteredPartition& one) { return one.commits.end() >= one.ledger.leader_log_end(); });
}

void ImpactMeter::fully_read(PartitionId id, std::int64_t log_start, std::int64_t end) {
  saw_log_start(id, log_start);
  MeteredPartition* const partition = find(id);
  // Records above the high watermark cannot be read, but are not lost.
  if (partition == nullptr || end < partition->ledger.leader_log_end()) return;
  // A log that starts later than any deletion explains has lost its head.
  partition->ledger.fully_read(std::min(log_start, partition->log_start), cluster_.now());
  if (partition->ledger.lost() > 0) check_loss();
  if (partition->ledger.duplicated() > 0) check_duplicates(*partition);
}

std::int64_t ImpactMeter::log_start(PartitionId id) const { return find(id) == nullptr ? 0 : find(id)->log_start; }

void ImpactMeter::error(std::string_view client, const client::Error& error) {
  // The first is the client's own shutdown, the second a normal step of joining a group.
  if (error.failure == client::Failure::closed || error.code == protocol::ErrorCode::member_id_required || cluster_.stopping)
    return;
  ++errors_[{client, kafka_error_name(error)}];
  ++recent_errors_;
}

}  // namespace squall::scenarios

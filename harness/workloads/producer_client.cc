#include <fmt/format.h>

#include <array>

#include "base/assert.h"
#include "client/partitioner.h"
#include "client/producer.h"
#include "harness/checks/history/payload.h"
#include "harness/impact/meter.h"
#include "harness/workloads/client_versions.h"
#include "harness/workloads/workloads.h"

namespace squall::scenarios {
namespace {

using protocol::Codec;

Codec codec_named(std::string_view name) {
  if (name == "gzip") return Codec::gzip;
  if (name == "snappy") return Codec::snappy;
  if (name == "lz4") return Codec::lz4;
  if (name == "zstd") return Codec::zstd;
  return Codec::none;
}

// To which partition the next record goes.
enum class Choice : std::uint8_t { in_turn, sticky, random, by_key };

Choice choice_named(std::string_view name) {
  if (name == "sticky") return Choice::sticky;
  if (name == "random") return Choice::random;
  if (name == "key") return Choice::by_key;
  return Choice::in_turn;
}

// A record between `send` and its fate.
struct Outstanding {
  PartitionId partition = 0;
  std::uint64_t sequence = 0;
  Instant sent;
  ImpactMeter::Stream stream;
  std::int64_t bytes = 0;
};

class ProducerClient final : public client::DeliveryListener {
 public:
  ProducerClient(RunContext& run, ClientNode& node, runtime::World& world)
      : run_{run},
        node_{node},
        world_{world},
        plan_{run.plan.workloads[node.workload]},
        random_{world.fork_random("workload")},
        id_{run.next_client++},
        producer_{world, cluster_options(), options()} {
    for (const TopicPlan& topic : run_.plan.topics) {
      if (topic.name != plan_.topic) continue;
      for (std::int32_t index = 0; index < topic.partitions; ++index) {
        partitions_.push_back(run_.checks.history().partition_id(topic.name, index));
        if (effectively_idempotent()) run_.checks.history().partition(partitions_.back()).set_idempotent(id_);
      }
    }
    payload_.resize(static_cast<std::size_t>(std::max<std::int64_t>(plan_.record_size_max, payload_bytes_min)));
    streams_.resize(partitions_.size());
    last_acknowledged_.resize(partitions_.size());
    node_.settle = [this] { report_pending(); };
  }
  ~ProducerClient() {
    report_pending();
    node_.settle = nullptr;
    for (const ImpactMeter::Stream& stream : streams_) {
      if (stream.sender != nullptr) stream.sender->outages.close(run_.now());
    }
  }

  void run() {
    const Instant begin = run_.begun + plan_.start;
    sleep_to(begin);
    run_.checks.availability().sending(plan_.index, run_.now());
    // Clients of one workload take turns instead of sending in step.
    const auto first_interval = static_cast<std::uint64_t>(plan_.interval_after({}).count());
    Duration due{first_interval == 0 ? 0 : static_cast<std::int64_t>(random_.below(first_interval))};
    const Duration late = run_.now() - begin;  // a restarted client continues the schedule
    const Instant origin = world_.now();
    std::int64_t sent = 0;
    while (run_.sending && !over() && (plan_.records == 0 || sent < plan_.records)) {
      if (plan_.interval_ns > 0) {
        const Instant next = origin + due;
        if (next > world_.now()) world_.sleep_until(std::min(next, world_.now() + std::chrono::milliseconds{200}));
        if (next > world_.now()) continue;  // a long wait is taken in pieces, to notice the end
        due += plan_.interval_after(late + due);
        // A client that was frozen does not send all that it missed at once.
        if (origin + due + std::chrono::seconds{1} < world_.now()) due = world_.now() - origin;
      } else if (sent % 64 == 63) {
        world_.yield();
      }
      send_one();
      ++sent;
    }
    run_.checks.availability().stopped(plan_.index, run_.now());
    static_cast<void>(producer_.flush(world_.now() + plan_.delivery_timeout));
    producer_.close(world_.now() + plan_.request_timeout);
    report_pending();
  }

  void on_delivery(std::uint64_t tag, const client::Delivery& delivery) override {
    const Outstanding record = outstanding_[tag];
    free_.push_back(static_cast<std::uint32_t>(tag));
    if (!delivery.acknowledged()) {
      run_.impact->failed(record.stream);
      ++run_.checks.tally().records_failed;
      ++run_.checks.tally().client_errors;
      return;
    }
    if (run_.healed) node_.goes_on = true;
    last_acknowledged_[static_cast<std::size_t>(delivery.partition.value())] = {record.sent, delivery.offset.value()};
    const Instant now = run_.now();
    const std::int64_t offset = delivery.offset.value();
    run_.impact->acknowledged(record.stream, record.sequence, record.bytes,
                              {now, delivery.broker, offset, delivery.retried && !effectively_idempotent()});
    if (pending_.count > 0 && pending_.partition == record.partition && pending_.at == now &&
        pending_.first_sequence + pending_.count == record.sequence && offset >= 0 && survives_ &&
        pending_.base_offset + pending_.count == offset) {
      ++pending_.count;
      return;
    }
    report_pending();
    pending_ = AckedBatch{.partition = record.partition,
                          .client = id_,
                          .first_sequence = record.sequence,
                          .count = 1,
                          .base_offset = survives_ ? offset : -1,
                          .sent = record.sent,
                          .at = now};
    run_.checks.availability().acknowledged(plan_.index, now);
  }

 private:
  [[nodiscard]] bool effectively_idempotent() const { return plan_.idempotence && plan_.acks == "all" && plan_.in_flight <= 5; }

  [[nodiscard]] client::ClusterOptions cluster_options() const {
    client::ClusterOptions options = client_options(run_, node_);
    options.retry.most = plan_.retry_backoff_max;
    return options;
  }

  [[nodiscard]] client::ProducerOptions options() {
    client::ProducerOptions options;
    options.acks = plan_.acks == "0" ? client::Acks::none : plan_.acks == "1" ? client::Acks::leader : client::Acks::all;
    options.idempotence = effectively_idempotent();
    options.compression = codec_named(plan_.compression);
    options.batch_bytes = static_cast<std::size_t>(plan_.batch_size);
    options.linger = plan_.linger;
    options.in_flight_max = static_cast<std::size_t>(plan_.in_flight);
    options.first_sequence = static_cast<std::int32_t>(plan_.first_sequence);
    options.request_timeout = plan_.request_timeout;
    options.delivery_timeout = plan_.delivery_timeout;
    options.retry.most = plan_.retry_backoff_max;
    options.on_error = [&run = run_](const client::Error& error) { run.impact->error("producer", error); };
    options.on_sequence_lost = [this](PartitionIndex index, const client::Error& error) { sequence_lost(index, error); };
    options.block_max = std::chrono::seconds{2};
    options.request_bytes_max =
        std::max<std::size_t>(std::size_t{1} << 20, static_cast<std::size_t>(plan_.record_size_max) * 2);
    return options;
  }

  // Only the permitted loss of the last acknowledged batch explains it, or its deletion before a change of leader.
  void sequence_lost(PartitionIndex index, const client::Error& error) {
    if (run_.quiet.had_injected_error(node_.node, error.code)) return;
    const auto at = static_cast<std::size_t>(index.value());
    const PartitionHistory& history = run_.checks.history().partition(partitions_[at]);
    const auto [sent, offset] = last_acknowledged_[at];
    const bool permitted = history.excused(sent, INT64_MAX - 1) || history.may_have_missed_deleted_record(sent, offset) ||
                           run_.inspector == nullptr;
    run_.checks.service().responses->expect(permitted, run_.now(), [&] {
      return fmt::format("{} got {} from {} for the batch that follows its last acknowledged one, but no loss is permitted",
                         node_.name, protocol::to_string(error.code), history.name());
    });
  }

  [[nodiscard]] bool over() const { return plan_.stop && run_.now() >= run_.begun + *plan_.stop; }

  void sleep_to(Instant simulated) {
    while (run_.sending && run_.now() < simulated) {
      const Duration left = simulated - run_.now();
      world_.sleep_until(world_.now() + std::min<Duration>(left, std::chrono::milliseconds{500}));
    }
  }

  [[nodiscard]] std::size_t choose_partition(std::int64_t key) {
    const std::size_t count = partitions_.size();
    if (choice_ == Choice::random) return random_.below(count);
    if (choice_ == Choice::by_key && key > 0) {
      std::array<std::uint8_t, 8> bytes{};
      store_be(bytes.data(), key);
      return static_cast<std::size_t>(client::partition_for_key(bytes, count).value());
    }
    if (choice_ == Choice::sticky) return (turn_++ / 100) % count;
    return turn_++ % count;
  }

  void send_one() {
    const std::int64_t key = plan_.keys.draw(random_);
    const std::size_t chosen = choose_partition(key);
    const PartitionId partition = partitions_[chosen];
    PartitionHistory& history = run_.checks.history().partition(partition);
    const std::int64_t now_ms = to_ms(world_.wall_now());
    const RecordTag tag{.workload = static_cast<std::uint16_t>(plan_.index),
                        .client = id_,
                        .partition = partition,
                        .sequence = history.next_sequence(id_, now_ms),
                        .timestamp_ms = now_ms};
    const auto size = static_cast<std::size_t>(std::max<std::int64_t>(payload_bytes_min, plan_.record_size.draw(random_)));
    const MutableBytes payload{payload_.data(), std::min(size, payload_.size())};
    write_payload(payload, tag);

    client::ProducerRecord record{.topic = plan_.topic,
                                  .partition = PartitionIndex{static_cast<std::int32_t>(chosen)},
                                  .timestamp_ms = tag.timestamp_ms,
                                  .key = {},
                                  .value = ByteView{payload},
                                  .headers = {}};
    std::array<std::uint8_t, 8> key_bytes{};
    if (key > 0) {
      store_be(key_bytes.data(), key);
      record.key = ByteView{key_bytes};
    }
    headers_.assign(static_cast<std::size_t>(plan_.headers), protocol::RecordHeader{"scenario", as_bytes("header")});
    record.headers = headers_;

    std::uint32_t slot = 0;
    if (free_.empty()) {
      slot = static_cast<std::uint32_t>(outstanding_.size());
      outstanding_.emplace_back();
    } else {
      slot = free_.back();
      free_.pop_back();
    }
    ImpactMeter::Stream& stream = streams_[chosen];
    if (stream.sender == nullptr) stream = run_.impact->open_stream(partition, id_, plan_);
    outstanding_[slot] = {partition, tag.sequence, run_.now(), stream, std::ssize(payload)};
    run_.impact->sent(stream);
    ++run_.checks.tally().records_sent;
    const auto sent = producer_.send(record, this, slot);
    if (sent) return;
    run_.impact->error("producer", sent.error());
    run_.impact->failed(stream);
    free_.push_back(slot);
    ++run_.checks.tally().client_errors;
    if (plan_.interval_ns == 0) world_.sleep_until(world_.now() + std::chrono::milliseconds{10});
  }

  void report_pending() {
    if (pending_.count == 0) return;
    const AckedBatch batch = std::exchange(pending_, AckedBatch{});
    run_.checks.acked(batch);
  }

  RunContext& run_;
  ClientNode& node_;
  runtime::World& world_;
  const WorkloadPlan& plan_;
  Choice choice_ = choice_named(plan_.partition);
  Random random_;
  ClientId id_;
  std::vector<PartitionId> partitions_;
  std::vector<ImpactMeter::Stream> streams_;  // opened with the first record
  // By partition index: when the last acknowledged record was sent, and its offset.
  std::vector<std::pair<Instant, std::int64_t>> last_acknowledged_;
  std::vector<Outstanding> outstanding_;
  std::vector<std::uint32_t> free_;
  std::vector<protocol::RecordHeader> headers_;
  ByteBuffer payload_;
  // With acks=1 a record that its leader alone holds may be lost with it, and its offset given to another.
  bool survives_ = plan_.acks != "1" || run_.plan.replication_of(plan_.topic) == 1;
  AckedBatch pending_;
  std::uint64_t turn_ = 0;
  client::Producer producer_;
};

}  // namespace

void run_producer(RunContext& run, ClientNode& client, runtime::World& world) {
  ProducerClient producer{run, client, world};
  producer.run();
}

}  // namespace squall::scenarios

#include "harness/features/link/moved_clients.h"

#include <algorithm>
#include <utility>

#include "client/group_consumer.h"
#include "client/transactional_producer.h"
#include "harness/verdict/impact/meter.h"
#include "raft/metadata/metadata_image.h"

namespace squall::scenarios {
namespace {

constexpr Duration moved_client_timeout = std::chrono::seconds{5};
constexpr Duration moved_client_pause = std::chrono::milliseconds{100};

std::vector<std::string> mirrored_topics_of(const LinkRunState& link, const WorkloadPlan& workload) {
  std::vector<std::string> topics = workload.all_topics();
  std::erase_if(topics, [&](const std::string& topic) { return !link.mirrors.is_mirrored(topic); });
  return topics;
}

class MovedProcess final : public client::RebalanceListener {
 public:
  MovedProcess(LinkRunState& link, MovedClient& own, runtime::World& world, std::int32_t partitions)
      : link_{link},
        own_{own},
        world_{world},
        plan_{link.run.plan.workloads[own.original->workload]},
        partitions_{partitions} {}
  virtual ~MovedProcess() = default;

  void run() {
    if (plan_.group) return consume();
    if (plan_.kind != WorkloadKind::transactions) return produce();
    while (keeps_writing()) {
      transact();
      pause();
    }
  }

  void on_assigned(std::int32_t /*generation*/, std::span<const client::TopicPartition> /*partitions*/) override { works(); }
  void on_revoked(std::span<const client::TopicPartition> /*partitions*/) override {}
  void on_lost(std::span<const client::TopicPartition> /*partitions*/) override {}

 private:
  [[nodiscard]] bool keeps_writing() const { return !link_.writers_stop && (link_.run.sending || !own_.works_since); }
  void works() {
    if (!own_.works_since) own_.works_since = link_.run.now();
  }
  // The rate is limited, because the checks need few records.
  void pause() { world_.sleep_until(world_.now() + moved_client_pause); }
  [[nodiscard]] Instant deadline() const { return world_.now() + moved_client_timeout; }
  [[nodiscard]] client::ClusterOptions cluster() const { return link_.destination.client_options(own_.original->name); }
  [[nodiscard]] DestinationRecord next_record() { return {link_, {plan_.topic, PartitionIndex{turn_++ % partitions_}}}; }

  [[nodiscard]] client::ProducerOptions producer_options() const {
    client::ProducerOptions options;
    options.linger = Duration{};
    options.request_timeout = options.block_max = moved_client_timeout;
    options.delivery_timeout = 2 * moved_client_timeout;
    return options;
  }

  void produce() {
    client::ProducerOptions options = producer_options();
    // It has one batch in flight, so only the state of a producer at the source with the same id explains these.
    options.on_error = [this](const client::Error& error) {
      using enum protocol::ErrorCode;
      link_.checks.writes.expect(
          error.code != out_of_order_sequence_number && error.code != invalid_producer_epoch && error.code != invalid_txn_state,
          "rejected", {}, "the destination rejects a new idempotent producer of {} with {}", plan_.topic,
          protocol::to_string(error.code));
    };
    client::Producer producer{world_, cluster(), std::move(options)};
    for (; keeps_writing(); pause()) {
      const DestinationRecord record = next_record();
      const auto offset = producer.send_and_wait(record.record());
      if (!offset) continue;
      record.acknowledged(*offset);
      works();
    }
    producer.close(deadline());
  }

  // Returns at the first error. It has the transactional id of the client at the source.
  void transact() {
    client::TransactionalProducer producer{
        world_, cluster(), producer_options(), {.transactional_id = own_.original->name, .timeout = 2 * moved_client_timeout}};
    if (!producer.init(deadline())) return;
    for (; keeps_writing(); pause()) {
      const DestinationRecord first = next_record();
      const DestinationRecord second = next_record();
      if (!producer.begin() || !producer.send(first.record()) || !producer.send(second.record()) ||
          !producer.commit(deadline())) {
        return;
      }
      first.acknowledged();
      second.acknowledged();
      works();
    }
  }

  void consume() {
    const GroupPlan& group = *plan_.group;
    client::GroupConsumerOptions options;
    options.consumer.reset = client::OffsetReset::earliest;
    options.consumer.request_timeout = moved_client_timeout;
    options.group = group.name;
    if (group.protocol == "consumer") options.protocol = client::GroupProtocol::consumer;
    if (group.protocol == "cooperative") options.assignors = {client::Assignor::cooperative_sticky};
    options.session_timeout = group.session_timeout;
    options.heartbeat_interval = group.heartbeat_interval;
    options.max_poll_interval = std::min<Duration>(group.max_poll_interval, std::chrono::seconds{20});
    options.commit_interval = group.commit_interval;
    client::GroupConsumer consumer{world_, cluster(), std::move(options), this};
    consumer.subscribe(mirrored_topics_of(link_, plan_));
    while (!link_.readers_stop) {
      if (!consumer.poll(world_.now() + 5 * moved_client_pause)) pause();
      for (const client::GroupOffset& position : consumer.positions()) own_.positions[position.partition] = position.offset;
    }
    consumer.close(deadline());
  }

  LinkRunState& link_;
  MovedClient& own_;
  runtime::World& world_;
  const WorkloadPlan& plan_;
  std::int32_t partitions_;
  std::int32_t turn_ = 0;
};

}  // namespace

DestinationRecord::DestinationRecord(LinkRunState& link, client::TopicPartition partition)
    : link_{&link}, partition_{std::move(partition)}, sequence_{link.writes.size()}, payload_(payload_bytes_min) {
  write_payload(payload_, {.workload = link_workload, .sequence = sequence_});
  link.writes.push_back({.partition = partition_});
}

client::ProducerRecord DestinationRecord::record() const {
  return {.topic = partition_.topic,
          .partition = partition_.partition,
          .timestamp_ms = std::nullopt,
          .key = ByteView{payload_},
          .value = ByteView{payload_},
          .headers = {}};
}

void DestinationRecord::acknowledged(Offset offset) const {
  link_->writes[sequence_].acknowledged = true;
  link_->writes[sequence_].offset = offset;
}

bool moves_to_destination(const LinkRunState& link, const WorkloadPlan& workload) {
  const bool writes = workload.kind == WorkloadKind::produce || workload.kind == WorkloadKind::transactions || workload.table;
  return (writes || workload.group) && !mirrored_topics_of(link, workload).empty();
}

void stop_source_clients(LinkRunState& link) {
  Cluster& run = link.run;
  const Duration elapsed = run.now() - run.begun;
  for (WorkloadPlan& workload : run.plan.workloads) {
    if (!moves_to_destination(link, workload)) continue;
    workload.stop = std::min(workload.stop.value_or(elapsed), elapsed);
    if (!workload.group) continue;
    for (const std::string& topic : workload.all_topics()) link.meter.consumer(workload).unsubscribe(topic, run.now());
  }
}

void start_moved_clients(LinkRunState& link) {
  const auto image = link.destination.image();
  for (MovedClient& own : link.clients) {
    const std::vector<std::string> topics = mirrored_topics_of(link, link.run.plan.workloads[own.original->workload]);
    const auto existing = std::ranges::find_if(topics, [&](const std::string& name) { return image->find(name) != nullptr; });
    if (existing == topics.end()) continue;
    const auto topic = image->find(*existing);
    own.started = true;
    const auto main = [&link, &own, partitions = static_cast<std::int32_t>(topic->partitions.size())](runtime::World& world) {
      MovedProcess{link, own, world, partitions}.run();
      own.finished = true;
    };
    link.run.target.start_client(own.node, "client", main, nullptr);
  }
}

}  // namespace squall::scenarios

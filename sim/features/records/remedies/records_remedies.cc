// The settings of producers and consumers that `squall explain` tries.
#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "sim/analysis/feature_remedies.h"

namespace squall::scenarios {
namespace {

void add_delivery_remedies(RemedyList& list, const WorkloadPlan& producer) {
  using enum HarmKind;
  using namespace std::chrono_literals;
  const ClientPlan& client = producer.client;
  if (producer.acks != "all") list.add({loss, skipped}, {{"acks", "all"}});
  if (!producer.idempotence) {
    std::vector<Override> settings{{"idempotence", "true"}};
    if (producer.acks != "all") settings.push_back({"acks", "all"});
    if (producer.in_flight > 5) settings.push_back({"produce.in_flight", "5"});
    if (client.retries == 0) settings.push_back({"retries", "2147483647"});
    list.add({duplicates}, std::move(settings));
  }
  if (producer.idempotence && producer.fleet == 0)
    list.set_on_servers({duplicates}, "producer.id.expiration.ms", "86400000", "more memory on the brokers");
  if (client.retries < 1'000) list.add({failed_sends}, {{"retries", "2147483647"}});
  const Duration delivery = producer.delivery_timeout;
  list.lengthen({failed_sends}, "produce.delivery_timeout", delivery, std::max<Duration>(2min, 3 * delivery),
                "a send can stay open for longer");
  if (client.buffer_records > 0)
    list.add({failed_sends}, {{"buffer_records", std::to_string(20 * client.buffer_records)}}, "more memory");
  list.add({failed_sends}, {{"produce.buffer_size", std::to_string(std::max<std::int64_t>(32 << 20, 8 * client.buffer_size))}},
           "more memory");
  list.lengthen({failed_sends}, "produce.max_block", client.max_block, std::max<Duration>(1min, 3 * client.max_block),
                "the application blocks for longer");
  if (producer.record_size_max + 1'000 > client.request_size)
    list.add({failed_sends}, {{"produce.request_size", std::to_string(2 * producer.record_size_max)}});
  if (4 * producer.request_timeout < delivery)
    list.lengthen({duplicates}, "produce.request_timeout", producer.request_timeout, 4 * producer.request_timeout);
}

void add_throughput_remedies(RemedyList& list, const WorkloadPlan& producer) {
  using enum HarmKind;
  using namespace std::chrono_literals;
  const HarmKinds speed{latency, median_latency, failed_sends, write_outage};
  list.shorten({latency, median_latency}, "produce.linger", producer.linger, 1ms, "smaller batches");
  list.lengthen(speed, "produce.linger", producer.linger, 20ms);
  list.add(speed, {{"produce.batch_size", std::to_string(std::clamp<std::int64_t>(8 * producer.batch_size, 16'384, 524'288))}});
  if (producer.in_flight < 5) list.add(speed, {{"produce.in_flight", "5"}});
  if (producer.compression == "none")
    list.add({latency, failed_sends, write_outage, lag, expired, under_replication}, {{"produce.compression", "lz4"}},
             "your records may compress less");
  if (producer.client.send_buffer > 0) list.add(speed, {{"produce.send_buffer", "0"}, {"socket.receive.buffer.bytes", "-1"}});
  if (producer.keys.greatest() > 0 && producer.partition != "round-robin")
    list.add({lag, expired, latency}, {{"produce.partition", "round-robin"}}, "records with one key lose their order");
  if (producer.acks == "all") list.add(speed, {{"acks", "1"}}, risk_of_loss);
}

// `kind` is the prefix of the workload's keys.
void add_connection_remedies(RemedyList& list, const WorkloadPlan& workload, const std::string& kind, HarmKinds helps) {
  using namespace std::chrono_literals;
  const ClientPlan& client = workload.client;
  const Duration timeout =
      std::clamp<Duration>(workload.request_timeout / 4, 1s + 2 * workload.max_wait, 5s + 2 * workload.max_wait);
  list.shorten(helps, kind + ".request_timeout", workload.request_timeout, timeout, "requests time out on a slow broker");
  list.shorten(helps, kind + ".metadata_max_age", client.metadata_max_age, 1s, "more Metadata requests");
  list.shorten(helps, kind + ".connect_timeout", client.connect_timeout, 1s, "connections time out on a slow network");
  list.shorten(helps, kind + ".max_idle", client.max_idle, 4s, "more connections are opened");
  for (const auto& [key, first, most] :
       {std::tuple{".reconnect_backoff", client.reconnect_backoff, client.reconnect_backoff_max},
        std::tuple{".retry_backoff", client.retry_backoff, workload.retry_backoff_max}}) {
    if (first > 200ms) list.add(helps, {{kind + key, "100ms"}, {kind + key + "_max", "500ms"}}, "more retries");
    if (first <= 200ms) list.shorten(helps, kind + key + "_max", most, std::max<Duration>(first, 200ms), "more retries");
  }
  if (!client.rebootstraps) list.add(helps, {{kind + ".metadata_recovery", "rebootstrap"}});
}

void add_consumer_remedies(RemedyList& list, const WorkloadPlan& consumer) {
  using enum HarmKind;
  using namespace std::chrono_literals;
  const HarmKinds pace{lag, expired, read_outage};
  if (!consumer.from_earliest) list.add({skipped}, {{"consume.from", "earliest"}}, "a reset reads old records again");
  std::int64_t partitions = 0;
  for (const TopicPlan& topic : list.plan.topics) partitions += consumer.uses(topic.name) ? topic.partitions : 0;
  for (const std::int64_t factor : {2, 4}) {
    const std::int64_t clients = factor * static_cast<std::int64_t>(consumer.clients);
    const Override more{"consume.clients", std::to_string(std::min(clients, partitions))};
    if (std::cmp_less(consumer.clients, partitions)) list.add({lag, expired}, {more}, "more instances to run");
    if (clients > partitions)
      list.add({lag, expired}, {{"partitions", std::to_string(clients)}, {more.key, std::to_string(clients)}},
               "keys move to other partitions");
  }
  list.add(pace, {{"consume.max_bytes", std::to_string(std::max<std::int64_t>(1 << 20, 8 * consumer.max_bytes))}},
           "more memory");
  if (consumer.client.fetch_size < 8 << 20) list.add(pace, {{"consume.fetch_size", "50MiB"}}, "more memory");
  if (consumer.client.receive_buffer > 0)
    list.add({lag, expired}, {{"consume.receive_buffer", "0"}, {"socket.send.buffer.bytes", "-1"}});
  if (consumer.min_bytes > 1) list.add(pace, {{"consume.min_bytes", "1"}}, "more fetches");
  list.shorten(pace, "consume.max_wait", consumer.max_wait, 500ms, "more fetches");
  list.shorten(pace, "consume.fetch_backoff", consumer.client.fetch_backoff, 100ms, "more retries");
}

}  // namespace

void add_records_remedies(RemedyList& list) {
  using enum HarmKind;
  for (const WorkloadPlan* producer : list.workloads(WorkloadKind::produce)) {
    add_delivery_remedies(list, *producer);
    add_connection_remedies(list, *producer, "produce", {write_outage, failed_sends, latency, loss});
    add_throughput_remedies(list, *producer);
  }
  for (const WorkloadPlan* consumer : list.workloads(WorkloadKind::consume)) {
    add_consumer_remedies(list, *consumer);
    add_connection_remedies(list, *consumer, "consume", {read_outage, lag, skipped, commit_gap});
  }
}

}  // namespace squall::scenarios

#include "sim/features/applications/feed/feeder.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster.h"
#include "sim/scenario/language/keys.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

constexpr Duration feed_patience = std::chrono::days{20};
constexpr Duration feed_request_timeout = std::chrono::seconds{5};
constexpr Duration feed_pause = std::chrono::milliseconds{100};

}  // namespace

protocol::NullableBytes fed_bytes(const std::optional<std::string>& text) {
  return text ? protocol::NullableBytes{as_bytes(*text)} : std::nullopt;
}

std::vector<protocol::RecordHeader> fed_headers(const UserRecord& record) {
  std::vector<protocol::RecordHeader> headers;
  headers.reserve(record.headers.size());
  for (const auto& [name, value] : record.headers) headers.push_back({name, fed_bytes(value)});
  return headers;
}

std::uint32_t fed_record_digest(const UserRecord& record) {
  const std::string text = fmt::format("{}/{}/", record.key.value_or(""), record.value.value_or(""));
  return static_cast<std::uint32_t>(XXH3_64bits(text.data(), text.size()));
}

Feeder::Feeder(Cluster& cluster, ImpactMeter& impact, FeedSpec spec, std::size_t number)
    : cluster_{cluster},
      impact_{impact},
      spec_{std::move(spec)},
      client_id_{fmt::format("squall-feed-{}", number)},
      records_{FeedRecords::create(spec_, SchemaRegistry{cluster.scenario.schemas}.codecs_of(spec_.topic)).value()},
      random_{Random{cluster.seed}.fork(client_id_)} {
  const auto topic = std::ranges::find(cluster.plan.topics, spec_.topic, &TopicPlan::name);
  SQUALL_ASSERT(topic != cluster.plan.topics.end(), "the topic of a feed is declared");
  partitions_ = topic->partitions;
  keeps_latest_ = std::ranges::count(cluster.plan.faults, FaultKind::bad_input, &FaultSpec::kind) > 0;
}

std::string Feeder::name() const {
  return fmt::format("the feed \"{}\"", printable(spec_.name.empty() ? spec_.topic : spec_.name));
}

client::ClusterOptions Feeder::connection_options() const {
  client::ClusterOptions options = cluster_.cluster_options(client_id_, feed_request_timeout);
  options.metadata_max_age = std::chrono::seconds{1};  // to find added partitions
  return options;
}

client::ProducerOptions Feeder::producer_options() {
  client::ProducerOptions options;
  options.compression = protocol::codec_named(spec_.compression.to_string()).value_or(protocol::Codec::none);
  options.linger = {};
  options.request_bytes_max = options.memory_bytes / 2;
  options.request_timeout = feed_request_timeout;
  options.block_max = options.delivery_timeout = feed_patience;
  options.on_error = [this](const client::Error& error) {
    last_error_ = error.to_string();
    impact_.error("producer", error);
  };
  return options;
}

void Feeder::slow_down(std::int64_t rate, Duration time) {
  if (records_.count() == INT64_MAX && !spec_.stop && rate < spec_.rate.least())
    postponed_ += time - time / spec_.rate.least() * rate;
}

// A broker may acknowledge a write until it learns of the deletion.
void Feeder::topic_deleted() { deleted_until_ = cluster_.now() + feed_request_timeout; }

void Feeder::keep_latest(UserRecord record, std::int32_t partition) {
  constexpr std::size_t latest_max = 100;  // the largest `count` of bad_input
  record.partition = partition;
  latest_.push_back(std::move(record));
  if (latest_.size() > latest_max) latest_.pop_front();
}

// Returns false if the feed ends first. When the run ends, a feed with a known number of records sends the rest at once.
bool Feeder::await_turn(runtime::World& world) const {
  const std::int64_t interval_ns = std::int64_t{1'000'000'000'000} / spec_.rate.least();
  const Duration due{spec_.start.least() + (next_ - 1 - spec_.preload) * interval_ns};
  if (spec_.stop && due.count() >= spec_.stop->least()) return false;
  while (cluster_.sending && cluster_.now() < cluster_.begun + postponed_ + due)
    world.sleep_until(world.now() + std::min<Duration>(cluster_.begun + postponed_ + due - cluster_.now(), feed_pause));
  return cluster_.sending || records_.count() != INT64_MAX;
}

// Returns false if the record must be sent again, because the producer does not know an added partition yet.
template <class Producer>
bool Feeder::send(runtime::World& world, Producer& producer) {
  const std::int64_t number = next_;
  const auto record = records_.record(number, random_, world.wall_now().time_since_epoch().count());
  if (!record) {
    last_error_ = record.error().message;
    ++failed_;
    return true;
  }
  const std::vector<protocol::RecordHeader> headers = fed_headers(*record);
  const protocol::NullableBytes key = fed_bytes(record->key);
  const auto image = cluster_.newest_image();
  if (const auto topic = image == nullptr ? nullptr : image->find(spec_.topic))
    partitions_ = std::max(partitions_, static_cast<std::int32_t>(topic->partitions.size()));
  auto partition = static_cast<std::int32_t>((record->partition >= 0 ? record->partition : number - 1) % partitions_);
  if (key && record->partition < 0) partition = client::partition_for_key(*key, static_cast<std::size_t>(partitions_)).value();
  const auto tag = static_cast<std::uint64_t>(number);
  const Instant begun = cluster_.now();
  const client::Result<void> sent = producer.send(
      {spec_.topic, PartitionIndex{partition}, record->timestamp_ms, key, fed_bytes(record->value), headers}, this, tag);
  if (!sent) {
    last_error_ = sent.error().to_string();
    if (sent.error().failure == client::Failure::invalid) return false;
    ++failed_;
    return true;
  }
  in_flight_[tag] = {partition, -1, fed_record_digest(*record), std::ssize(record->value.value_or("")), begun};
  if (keeps_latest_) keep_latest(*record, partition);
  outages_.try_emplace(partition, Duration{}).first->second.sent(begun);
  return true;
}

void Feeder::on_delivery(std::uint64_t tag, const client::Delivery& delivery) {
  const auto entry = in_flight_.extract(tag);
  SQUALL_ASSERT(!entry.empty(), "a record is delivered once, after it was sent");
  Acknowledged record = entry.mapped();
  const Instant now = cluster_.now();
  if (delivery.error) {
    if (delivery.error->failure != client::Failure::closed) last_error_ = delivery.error->to_string();
    ++failed_;
    return outages_.at(record.partition).failed(now);
  }
  ++deliveries_;
  outages_.at(record.partition).acknowledged(now, now);
  impact_.add_produce_latency(now - std::exchange(record.at, now));
  record.offset = delivery.offset.value();
  acknowledged_.push_back(record);
}

// A transaction that fails before its commit is written again, by a new producer that aborts the old one. After a failed commit
// it is not, because it may have been committed.
void Feeder::write_transactions(runtime::World& world, std::int64_t last, bool is_paced) {
  using State = client::TransactionalProducer::State;
  constexpr int attempts_max = 10;
  std::unique_ptr<client::TransactionalProducer> producer;
  const auto replace_producer = [&] {
    do {
      if (producer != nullptr) world.sleep_until(world.now() + feed_pause);
      producer = std::make_unique<client::TransactionalProducer>(
          world, connection_options(), producer_options(), client::TransactionOptions{client_id_, std::chrono::minutes{15}});
      if (const auto ready = producer->init(world.now() + feed_patience); !ready) last_error_ = ready.error().to_string();
    } while (producer->state() != State::ready);
  };
  const auto has_next = [&] { return next_ <= last && (!is_paced || await_turn(world)); };
  replace_producer();
  for (int attempts = 0; has_next();) {
    const std::int64_t first = next_;
    const std::int64_t failed_before = failed_;
    const std::size_t acknowledged_before = acknowledged_.size();
    const bool has_begun = producer->begin().has_value();
    SQUALL_ASSERT(has_begun, "the producer is ready");
    for (; next_ - first < spec_.transaction_size.least() && producer->state() == State::in_transaction && has_next(); ++next_)
      send(world, *producer);
    const Instant deadline = world.now() + feed_patience;
    const bool aborts = schema::comes_true(spec_.abort, random_.fork(fmt::format("abort {}", first)));
    const bool is_written = producer->flush(deadline).has_value();
    const bool has_ended = is_written && (aborts ? producer->abort(deadline) : producer->commit(deadline)).has_value();
    if (!has_ended) replace_producer();
    if (aborts || !has_ended) acknowledged_.resize(acknowledged_before);
    attempts = is_written ? 0 : (attempts + 1) % attempts_max;
    if (attempts > 0) next_ = first;
    if (!has_ended) failed_ = failed_before + next_ - first;
  }
}

void Feeder::write(runtime::World& world, std::int64_t last, bool is_paced) {
  if (next_ > last) return;
  if (spec_.transaction_size.least() > 0) return write_transactions(world, last, is_paced);
  client::Producer producer{world, connection_options(), producer_options()};
  for (; next_ <= last && (!is_paced || await_turn(world)); ++next_) {
    while (!send(world, producer)) world.sleep_until(world.now() + feed_pause);
  }
  producer.close();
}

void Feeder::preload(runtime::World& world) { write(world, std::min(spec_.preload, records_.count()), false); }
void Feeder::run(runtime::World& world) { write(world, records_.count(), true); }

}  // namespace squall::scenarios

#include "sim/features/records/client_fleet.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "sim/engine/client_versions.h"

namespace squall::scenarios {
namespace {

struct KeptDelivery final : client::DeliveryListener {
  void on_delivery(std::uint64_t /*tag*/, const client::Delivery& one) override { delivery = one; }
  client::Delivery delivery;
};

std::optional<ByteBuffer> copy_of_field(protocol::NullableBytes bytes) {
  return bytes ? std::optional{ByteBuffer{bytes->begin(), bytes->end()}} : std::nullopt;
}

}  // namespace

ClientFleet::ClientFleet(const Cluster& cluster, ClientNode& node, runtime::World& world, client::ProducerOptions options,
                         std::int64_t callers_max, Resends resends)
    : cluster_{cluster},
      node_{node},
      world_{world},
      options_{std::move(options)},
      callers_left_{callers_max},
      resends_{std::move(resends)} {}

client::Result<void> ClientFleet::send(const client::ProducerRecord& record, client::DeliveryListener& listener,
                                       std::uint64_t tag) {
  if (callers_left_ == 0) return std::unexpected{client::Error{.failure = client::Failure::queue_full}};
  --callers_left_;
  while (!callers_.empty() && callers_.front().done()) callers_.pop_front();
  const std::vector<protocol::RecordHeader> headers{record.headers.begin(), record.headers.end()};
  callers_.push_back(runtime::start_task(
      world_, "caller",
      [this, &listener, tag, record, headers, key = copy_of_field(record.key), value = copy_of_field(record.value)] {
        client::ProducerRecord own = record;
        if (key) own.key = ByteView{*key};
        if (value) own.value = ByteView{*value};
        own.headers = headers;
        listener.on_delivery(tag, call(own, tag));
        ++callers_left_;
      }));
  return {};
}

void ClientFleet::finish() {
  for (runtime::Task<void>& caller : callers_) static_cast<void>(caller.join());
  callers_.clear();
}

client::Delivery ClientFleet::call(const client::ProducerRecord& record, std::uint64_t tag) {
  constexpr int attempts_max = 3;
  bool may_be_appended = false;
  for (int attempt = 1;; ++attempt) {
    cluster_.record.count(attempt == 1 ? Repeated::call : Repeated::caller_retry, cluster_.now());
    if (may_be_appended) resends_.on_caller_retry(tag);
    client::Delivery delivery = run_client(record, tag);
    delivery.topic = record.topic;
    delivery.retried = delivery.retried || attempt > 1;
    may_be_appended = may_be_appended || !delivery.certainly_not_appended;
    delivery.certainly_not_appended = !may_be_appended;
    if (delivery.acknowledged() || attempt == attempts_max || !cluster_.sending) return delivery;
    world_.sleep_until(world_.now() + options_.retry.least);
  }
}

client::Delivery ClientFleet::run_client(const client::ProducerRecord& record, std::uint64_t tag) {
  client::ClusterOptions servers = client_options(cluster_, node_);
  servers = with_next_server(servers, random_.below(servers.bootstrap.size()));
  KeptDelivery kept;
  client::ProducerOptions options = options_;
  options.on_error = [this, tag](const client::Error& error) {
    options_.on_error(error);
    resends_.on_client_error(tag);
  };
  client::Producer producer{world_, std::move(servers), std::move(options)};
  const WatchedProducer watched{node_, producer};
  if (const auto sent = producer.send(record, &kept, tag); !sent) {
    kept.delivery.error = sent.error();
    kept.delivery.certainly_not_appended = true;
  }
  producer.close();
  return kept.delivery;
}

}  // namespace squall::scenarios

#include "sim/world/object_store.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/runtime/deadline.h"
#include "sim/world/node_world.h"
#include "sim/world/simulation.h"
#include "sim/world/throttle.h"

namespace squall::sim {
namespace {

Duration transfer_time(std::uint64_t bytes, std::uint64_t bytes_per_second) {
  return Throttle{bytes_per_second}.take(Instant{}, bytes) - Instant{};
}

std::optional<runtime::HttpResponse> rejection_for(StoreEffect effect) {
  switch (effect) {
    case StoreEffect::error: return s3_error_response(500, "InternalError");
    case StoreEffect::denied: return s3_error_response(403, "InvalidAccessKeyId");
    case StoreEffect::no_bucket: return s3_error_response(404, "NoSuchBucket");
    case StoreEffect::throttle: return s3_error_response(503, "SlowDown");
    default: return std::nullopt;
  }
}

runtime::HttpRequest with_flipped_bit(runtime::HttpRequest request, std::size_t at) {
  request.body[at] = static_cast<char>(static_cast<unsigned char>(request.body[at]) ^ 1U);
  std::erase_if(request.headers, [](const auto& header) { return header.first.starts_with("x-amz-checksum-"); });
  return request;
}

}  // namespace

ObjectStore::ObjectStore(Simulation& simulation, ObjectStoreOptions options)
    : simulation_{simulation},
      options_{std::move(options)},
      random_{simulation.fork_random("object store")},
      bucket_{options_.page_size} {
  bucket_.on_damaged_read = [this](FaultId fault) { simulation_.hit(fault); };
}

void ObjectStore::reseed() { random_ = simulation_.fork_random("object store"); }

std::expected<runtime::HttpResponse, std::string> ObjectStore::request(NodeWorld& world, const runtime::HttpRequest& request) {
  ++requests_;
  const Treatment treatment = sample_treatment(world.node().index(), request);
  world.record(Crossing::http_request, request.body.size(), digest_of(request.method),
               combine(digest_of(request.url), digest_of(request.body)));
  auto response = exchange(world, request, treatment);
  if (treatment.failure || !response) ++failed_requests_;
  world.record(Crossing::http_response, response ? static_cast<std::uint64_t>(response->status) : 0, 0,
               digest_of(response ? response->body : response.error()));
  return response;
}

ObjectStore::Treatment ObjectStore::sample_treatment(std::uint32_t node, const runtime::HttpRequest& request) {
  const bool is_write = request.method != "GET";
  Treatment treatment{.latency = options_.latency(random_), .bytes_per_second = options_.bytes_per_second};
  for (const StoreFault& fault : faults_) {
    const bool is_slow = fault.effect == StoreEffect::slow;
    if (std::ranges::count(fault.nodes, node) == 0 || (treatment.failure && !is_slow)) continue;
    if (fault.effect == StoreEffect::corrupt && (request.method != "PUT" || request.body.empty())) continue;
    if ((fault.effect >= StoreEffect::applied && !is_write) || !random_.chance(fault.per_million, 1'000'000)) continue;
    simulation_.hit(fault.id);
    if (fault.effect == StoreEffect::corrupt) {
      treatment.flipped_at = random_.below(request.body.size());
      continue;
    }
    if (is_slow) {
      treatment.latency += fault.delay;
      if (fault.bytes_per_second > 0) treatment.bytes_per_second = std::min(treatment.bytes_per_second, fault.bytes_per_second);
      continue;
    }
    constexpr std::array outcomes{StoreEffect::applied, StoreEffect::lost, StoreEffect::late};
    treatment.failure = fault.effect == StoreEffect::unknown ? outcomes.at(random_.below(outcomes.size())) : fault.effect;
    if (treatment.failure == StoreEffect::late) treatment.late_by = random_.between(Duration{}, fault.delay);
  }
  return treatment;
}

// Returns when the transfer ends. It waits for all but the last second of a limited one, which speeds up when its fault ends.
Instant ObjectStore::start_transfer(NodeWorld& world, std::uint64_t bytes, std::uint64_t bytes_per_second, Instant deadline) {
  constexpr Duration step = std::chrono::seconds{1};
  while (bytes_per_second < options_.bytes_per_second && bytes > bytes_per_second && simulation_.now() + step <= deadline) {
    world.wait_full(simulation_.now() + step);
    bytes -= bytes_per_second;
    bytes_per_second = options_.bytes_per_second;
    for (const StoreFault& fault : faults_) {
      if (fault.bytes_per_second == 0 || std::ranges::count(fault.nodes, world.node().index()) == 0) continue;
      bytes_per_second = std::min(bytes_per_second, fault.bytes_per_second);
    }
  }
  return simulation_.now() + transfer_time(bytes, bytes_per_second);
}

std::expected<runtime::HttpResponse, std::string> ObjectStore::exchange(NodeWorld& world, const runtime::HttpRequest& request,
                                                                        const Treatment& treatment) {
  const Instant deadline = runtime::later(simulation_.now(), request.timeout);
  const auto completes_at = [&](Instant at, Instant limit) {
    world.wait_full(std::min(at, limit));
    return at <= limit;
  };
  const auto timed_out = [] { return std::unexpected{std::string{"the request timed out"}}; };
  // At least 1 ns, so that the response comes after the request is applied.
  const Duration one_way = std::max(treatment.latency / 2, Duration{1});
  const bool is_data = options_.scale != nullptr && request.method != "POST" &&
                       std::string_view{request.url}.substr(0, request.url.find('?')).ends_with(".log");
  const std::uint64_t weight = !is_data ? 1 : options_.scale->is_timed ? options_.scale->factor : 0;
  const Instant sent_at = start_transfer(world, request.body.size() * weight, treatment.bytes_per_second, deadline);
  const Instant stalls_at = std::min(deadline, runtime::later(sent_at, request.stall_timeout));
  const std::optional<StoreEffect>& failure = treatment.failure;
  const bool is_delivered = !failure || failure == StoreEffect::applied || failure == StoreEffect::late;
  PendingResponse pending;
  // Only a confirmed write is corrupted. No client could keep a late one from replacing the object that it has verified.
  if (treatment.flipped_at && !failure && sent_at + 2 * one_way <= stalls_at) {
    pending = deliver(world, with_flipped_bit(request, *treatment.flipped_at), sent_at, sent_at + one_way);
  } else if (is_delivered && sent_at <= deadline) {
    pending = deliver(world, request, sent_at, sent_at + one_way + treatment.late_by);
  }
  if (!completes_at(failure == StoreEffect::timeout ? end_of_time : sent_at + 2 * one_way, stalls_at)) return timed_out();
  if (failure) {
    if (auto rejection = rejection_for(*failure)) return *std::move(rejection);
    return std::unexpected{failure == StoreEffect::refuse ? "connection refused" : "connection reset by peer"};
  }
  runtime::HttpResponse response = std::move(*pending).value_or(runtime::HttpResponse{});
  if (response.body.size() > request.response_bytes_max) return std::unexpected{"the response is too large"};
  if (simulation_.now() > stalls_at) return timed_out();  // the node was paused
  const Instant received_at = start_transfer(world, response.body.size() * weight, treatment.bytes_per_second, deadline);
  if (!completes_at(received_at, deadline)) return timed_out();
  return response;
}

ObjectStore::PendingResponse ObjectStore::deliver(NodeWorld& world, const runtime::HttpRequest& request, Instant sent_at,
                                                  Instant applied_at) {
  const std::size_t writes = request.method == "GET" ? 0 : 1;
  pending_writes_ += writes;
  auto pending = std::make_shared<std::optional<runtime::HttpResponse>>();
  auto apply = [this, request, pending, writes] {
    pending_writes_ -= writes;
    const auto elapsed = std::chrono::floor<std::chrono::milliseconds>(simulation_.now().time_since_epoch());
    *pending =
        bucket_.handle(request, simulation_.options().wall_start + elapsed, simulation_.catalog_for_write(request.body.size()));
  };
  // A world outlives its process.
  simulation_.at(sent_at, [this, &world, applied_at, writes, apply = std::move(apply)]() mutable {
    if (world.dead()) {
      pending_writes_ -= writes;
    } else {
      simulation_.at(applied_at, std::move(apply));
    }
  });
  return pending;
}

FaultId ObjectStore::inject(StoreFault fault, std::string_view kind, std::string target) {
  fault.id = simulation_.inject(kind, std::move(target), [this](FaultId id) { end_fault(id); });
  return faults_.emplace_back(std::move(fault)).id;
}

FaultId ObjectStore::damage_objects(std::size_t count, bool corrupts, Random& random) {
  const FaultId fault = simulation_.inject("store_damage", "store", [this](FaultId id) { end_fault(id); });
  Damage damage;
  for (const bool intact : {true, false}) {
    std::vector<std::pair<const std::string, StoredObject>*> candidates;
    for (auto& entry : bucket_.objects()) {
      const StoredObject& object = entry.second;
      if ((object.damage == 0) == intact && object.damage != fault && !object.bytes.empty()) candidates.push_back(&entry);
    }
    for (; count > 0 && !candidates.empty(); --count) {
      std::swap(candidates[random.below(candidates.size())], candidates.back());
      auto& [key, object] = *candidates.back();
      candidates.pop_back();
      if (intact) {
        for (auto& earlier : damages_) earlier.effect.erase(key);  // it has been overwritten since
      }
      object.damage = fault;
      object.flipped_at = corrupts ? std::optional<std::size_t>{random.below(object.bytes.size())} : std::nullopt;
      damage[key] = object.flipped_at;
    }
  }
  damages_.add(fault, std::move(damage));
  return fault;
}

void ObjectStore::end_fault(FaultId fault) {
  std::erase_if(faults_, [fault](const StoreFault& one) { return one.id == fault; });
  if (!damages_.remove(fault)) return;
  for (auto& [key, object] : bucket_.objects()) {
    if (object.damage != fault) continue;
    object.damage = 0;
    for (const auto& [other, damage] : damages_) {
      if (!damage.contains(key)) continue;
      object.damage = other;
      object.flipped_at = damage.at(key);
    }
  }
}

void ObjectStore::heal() {
  faults_.clear();
  damages_.clear();
  for (auto& [key, object] : bucket_.objects()) object.damage = 0;
}

}  // namespace squall::sim

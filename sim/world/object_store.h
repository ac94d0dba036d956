// The simulated object store behind `World::http`: an S3 bucket, the time that requests take, and faults.
//
// A request is applied when its last byte has arrived, even if its sender has timed out or was cancelled by then. A crash stops
// only a request that is still being sent. The store is outside the simulated network, so an isolated node still reaches it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/random.h"
#include "core/base/time.h"
#include "core/runtime/http.h"
#include "sim/world/active_faults.h"
#include "sim/world/data_scale.h"
#include "sim/world/ledger.h"
#include "sim/world/s3_bucket.h"

namespace squall::sim {

class NodeWorld;
class Simulation;

struct ObjectStoreOptions {
  std::function<Duration(Random&)> latency = [](Random&) { return Duration{std::chrono::milliseconds{20}}; };  // round trip
  std::uint64_t bytes_per_second = 100'000'000;                                                                // per request
  std::size_t page_size = 1000;
  const DataScale* scale = nullptr;  // null in an exact run
};

enum class StoreEffect : std::uint8_t {
  // The request is not applied.
  refuse,     // the connection is refused
  timeout,    // there is no response
  error,      // 500 InternalError
  denied,     // 403 InvalidAccessKeyId
  no_bucket,  // 404 NoSuchBucket
  throttle,   // 503 SlowDown
  // The request takes `delay` longer, and is limited to `bytes_per_second` unless that is 0.
  slow,
  // The connection of a write or delete is reset.
  applied,  // after it was applied
  lost,     // before
  late,     // before, and it is applied up to `delay` later
  unknown,  // one of these three, sampled for each request
  // A PUT succeeds with one flipped bit, as on a server that ignores its checksum.
  corrupt,
};

struct StoreFault {
  StoreEffect effect = StoreEffect::refuse;
  std::vector<std::uint32_t> nodes{};     // whose requests it affects
  std::uint32_t per_million = 1'000'000;  // the share of those requests
  Duration delay{};
  std::uint64_t bytes_per_second = 0;
  FaultId id = 0;
};

class ObjectStore {
 public:
  ObjectStore(Simulation& simulation, ObjectStoreOptions options);

  // From a fiber of `world`; waits.
  [[nodiscard]] std::expected<runtime::HttpResponse, std::string> request(NodeWorld& world,
                                                                          const runtime::HttpRequest& request);

  // ---- faults; each lasts until `end_fault` or `heal` ----
  // `kind` and `target` are for the fault statistics.
  FaultId inject(StoreFault fault, std::string_view kind, std::string target);
  // Hides or corrupts up to `count` random objects, intact ones first. An object is restored when its last fault ends.
  FaultId damage_objects(std::size_t count, bool corrupts, Random& random);
  void end_fault(FaultId fault);
  // Late writes that are already scheduled still happen.
  void heal();
  void reseed();

  [[nodiscard]] S3Bucket& bucket() { return bucket_; }
  [[nodiscard]] const S3Bucket& bucket() const { return bucket_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  // The requests that a fault or a timeout has failed.
  [[nodiscard]] std::uint64_t failed_requests() const { return failed_requests_; }
  // Writes and deletes that have been sent and not applied yet.
  [[nodiscard]] std::size_t pending_writes() const { return pending_writes_; }

 private:
  // What the faults do to one request.
  struct Treatment {
    std::optional<StoreEffect> failure{};
    Duration latency{};
    Duration late_by{};
    std::optional<std::size_t> flipped_at{};
    std::uint64_t bytes_per_second = 0;
  };
  using PendingResponse = std::shared_ptr<std::optional<runtime::HttpResponse>>;

  [[nodiscard]] Treatment sample_treatment(std::uint32_t node, const runtime::HttpRequest& request);
  [[nodiscard]] Instant start_transfer(NodeWorld& world, std::uint64_t bytes, std::uint64_t bytes_per_second, Instant deadline);
  [[nodiscard]] std::expected<runtime::HttpResponse, std::string> exchange(NodeWorld& world,
                                                                           const runtime::HttpRequest& request,
                                                                           const Treatment& treatment);
  PendingResponse deliver(NodeWorld& world, const runtime::HttpRequest& request, Instant sent_at, Instant applied_at);

  Simulation& simulation_;
  ObjectStoreOptions options_;
  Random random_;
  S3Bucket bucket_;
  std::vector<StoreFault> faults_;
  using Damage = std::map<std::string, std::optional<std::size_t>>;  // `StoredObject::flipped_at` by key
  ActiveFaults<Damage> damages_;
  std::uint64_t requests_ = 0;
  std::uint64_t failed_requests_ = 0;
  std::size_t pending_writes_ = 0;
};

}  // namespace squall::sim

// The simulated object store: when requests take effect, its faults, and its listings.
#include "sim/world/object_store.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>

#include "tests/sim/fixture.h"

namespace squall::sim {
namespace {

using testing::HasSubstr;
using testing::Not;

runtime::HttpRequest store_request(std::string method, const std::string& path, std::string body = {}) {
  return {.method = std::move(method),
          .url = "http://s3.sim/squall" + path,
          .headers = {{"authorization", "AWS4-HMAC-SHA256 Credential=simulated/20260101"}},
          .body = std::move(body),
          .timeout = 2s};
}

// A round trip takes 20 ms, and a byte 1 ms.
class SimulatedStore : public testing::Test {
 protected:
  void start(const std::function<void(runtime::World&)>& body) { node.start("main", body); }
  void run(const std::function<void(runtime::World&)>& body) {
    start(body);
    simulation.run_for(30s);
    EXPECT_EQ(node.state(), NodeState::off);
  }
  void inject(StoreEffect effect) { store.inject({.effect = effect, .nodes = {node.index()}, .delay = 10s}, "fault", "store"); }
  runtime::HttpResponse apply(const runtime::HttpRequest& request) { return store.bucket().handle(request, WallTime{}); }
  [[nodiscard]] bool has_object() const { return store.bucket().objects().contains("a"); }

  Simulation simulation{quiet(1)};
  Node& node = simulation.add_node({.name = "a"});
  ObjectStore& store = simulation.add_object_store({.bytes_per_second = 1000, .page_size = 2});
};

TEST_F(SimulatedStore, RequestTakesItsLatencyAndTransferTime) {
  run([](runtime::World& world) {
    EXPECT_EQ(world.http(store_request("PUT", "/a", std::string(100, 'x'))).value().status, 200);
    EXPECT_EQ(world.now(), at(120ms));
    runtime::HttpRequest read = store_request("GET", "/a");
    read.headers.emplace_back("range", "bytes=90-199");
    EXPECT_EQ(world.http(read).value().body, std::string(10, 'x'));
    EXPECT_EQ(world.now(), at(150ms));
  });
}

TEST_F(SimulatedStore, StallTimeoutEndsASilentRequestButNotASlowOne) {
  run([&](runtime::World& world) {
    runtime::HttpRequest put = store_request("PUT", "/a", std::string(5000, 'x'));
    put.timeout = Duration::max();
    put.stall_timeout = 1s;
    EXPECT_TRUE(world.http(put));
    inject(StoreEffect::timeout);
    EXPECT_FALSE(world.http(put));
    EXPECT_EQ(world.now(), at(11020ms));
  });
}

TEST_F(SimulatedStore, LimitedTransferSpeedsUpWhenItsFaultEnds) {
  store.inject({.effect = StoreEffect::slow, .nodes = {node.index()}, .bytes_per_second = 1}, "fault", "store");
  simulation.at(at(500ms), [&] { store.heal(); });
  run([](runtime::World& world) {
    EXPECT_TRUE(world.http(store_request("PUT", "/a", std::string(101, 'x'))));
    EXPECT_EQ(world.now(), at(1120ms));
  });
}

TEST_F(SimulatedStore, CrashStopsAWriteThatIsStillBeingSent) {
  start([](runtime::World& world) { EXPECT_FALSE(world.http(store_request("PUT", "/a", std::string(100, 'x')))); });
  simulation.run_for(50ms);
  node.crash();
  simulation.run_for(30s);
  EXPECT_FALSE(has_object());
  EXPECT_EQ(store.pending_writes(), 0U);
}

TEST_F(SimulatedStore, LateWriteIsAppliedAfterItsFailureAndTheExitOfItsSender) {
  inject(StoreEffect::late);
  run([&](runtime::World& world) {
    EXPECT_FALSE(world.http(store_request("PUT", "/a", "x")));
    EXPECT_FALSE(has_object());
    EXPECT_EQ(store.pending_writes(), 1U);
  });
  EXPECT_TRUE(has_object());
  EXPECT_EQ(simulation.ledger().effective(), 1U);
}

TEST_F(SimulatedStore, OnlyAnAppliedWriteTakesEffectAmongTheFailedOnes) {
  run([&](runtime::World& world) {
    using enum StoreEffect;
    for (const auto& [effect, status] : {std::pair{refuse, 0},
                                         {timeout, 0},
                                         {error, 500},
                                         {denied, 403},
                                         {no_bucket, 404},
                                         {throttle, 503},
                                         {lost, 0},
                                         {applied, 0}}) {
      inject(effect);
      EXPECT_EQ(world.http(store_request("PUT", "/a", "x")).value_or(runtime::HttpResponse{}).status, status);
      EXPECT_EQ(has_object(), effect == applied);
      store.heal();
    }
  });
  EXPECT_EQ(store.failed_requests(), 8U);
}

TEST_F(SimulatedStore, DamageLastsUntilItsFaultEnds) {
  apply(store_request("PUT", "/a", "bytes"));
  Random random{1};
  const FaultId flip = store.damage_objects(1, true, random);
  EXPECT_NE(apply(store_request("GET", "/a")).body, "bytes");
  store.end_fault(flip);
  store.damage_objects(1, false, random);
  EXPECT_EQ(apply(store_request("GET", "/a")).status, 404);
  EXPECT_THAT(apply(store_request("GET", "?list-type=2")).body, Not(HasSubstr("<Key>")));
  store.heal();
  EXPECT_EQ(apply(store_request("GET", "/a")).body, "bytes");
}

TEST_F(SimulatedStore, ListingContinuesAfterADeletedKey) {
  for (const char* key : {"/o", "/p%3D1", "/p%3D2", "/p%3D3", "/q"}) apply(store_request("PUT", key, "x"));
  EXPECT_THAT(apply(store_request("GET", "?list-type=2&prefix=p%3D")).body,
              HasSubstr("<IsTruncated>true</IsTruncated><NextContinuationToken>p=2<"));
  apply(store_request("DELETE", "/p%3D2"));
  const std::string rest = apply(store_request("GET", "?continuation-token=p%3D2&list-type=2&prefix=p%3D")).body;
  EXPECT_THAT(rest, HasSubstr("<ListBucketResult><Contents><Key>p=3</Key><Size>1</Size><LastModified>1970-01-01T00:00:00.000Z"
                              "</LastModified></Contents><IsTruncated>false<"));
}

TEST_F(SimulatedStore, MultipartUploadIsInvisibleUntilItCompletesOnce) {
  EXPECT_THAT(apply(store_request("POST", "/a?uploads=")).body, HasSubstr("<UploadId>upload-00000001<"));
  std::string parts;
  for (const char* number : {"1", "2"}) {
    const auto stored = apply(store_request("PUT", fmt::format("/a?partNumber={}&uploadId=upload-00000001", number), number));
    parts += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", number, stored.headers.at(0).second);
  }
  EXPECT_FALSE(has_object());
  EXPECT_THAT(apply(store_request("GET", "?uploads=")).body, HasSubstr("<Upload><Key>a</Key>"));
  EXPECT_EQ(apply(store_request("POST", "/a?uploadId=upload-00000001", parts)).status, 200);
  EXPECT_EQ(apply(store_request("GET", "/a")).body, "12");
  EXPECT_THAT(apply(store_request("POST", "/a?uploadId=upload-00000001", parts)).body, HasSubstr("NoSuchUpload"));
}

}  // namespace
}  // namespace squall::sim

// Overlapping, nested and adjacent pairs of every fault kind that has a duration.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "core/client/connection.h"
#include "core/protocol/messages/list_groups.h"
#include "sim/world/object_store.h"
#include "tests/harness/faults/composition.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using sim::TimedFaultKind;
using Stepped = const SteppedRun&;
using Measure = std::function<std::int64_t(Stepped)>;

struct PairCase {
  std::string kind;
  Measure measure;
  std::array<std::string, 2> parameters{};           // of the faults A and B
  std::array<std::int64_t, 4> expected{0, 1, 1, 1};  // under neither, A, B and both
  std::string settings{};
  std::optional<std::int64_t> expected_if_b_is_older{};  // under both
  int lead_s = 0;                                        // the time from the injection until `for` starts
};

bool broker_is_stopped(Stepped run) { return SteppedRun::is_stopped(run.broker); }
bool client_is_stopped(Stepped run) { return SteppedRun::is_stopped(run.client); }
bool link_is_blocked(Stepped run) { return run.link.blocked(); }
bool disk_is_stalled(Stepped run) { return run.disk.device().stalled_until() > run.simulation.now(); }

std::int64_t cpu_factor(Stepped run) {
  constexpr auto cost = runtime::Cost::request;
  return static_cast<std::int64_t>(run.broker.price_ps(cost) /
                                   run.broker.options().profile.price_ps.at(std::to_underlying(cost)));
}

std::int64_t drift_ppm(Stepped run) {
  const Instant now = run.simulation.now();
  return (run.broker.clock().monotonic(now + 1s) - run.broker.clock().monotonic(now) - 1s) / 1us;
}

std::int64_t nic_limit(Stepped run) {
  const std::uint64_t rate = run.broker.nic_out().rate();
  return rate == run.broker.options().profile.network.bytes_per_second ? 0 : static_cast<std::int64_t>(rate);
}

std::int64_t loss_percent(Stepped run) {
  std::int64_t delivered = 100;
  for (const auto& loss : run.link.losses) delivered = delivered * (1'000'000 - loss.effect) / 1'000'000;
  return 100 - delivered;
}

Duration megabyte_read_time(sim::Device device) {
  device.reset();
  return device.read({}, 1'000'000) - Instant{};
}

std::int64_t disk_factor(Stepped run) {
  return megabyte_read_time(run.disk.device()) / megabyte_read_time(sim::Device{run.broker.options().profile.disk});
}

std::int64_t spare_descriptors_in_thousands(Stepped run) {
  std::size_t thousands = 0;
  while (thousands < 9 && run.broker.has_descriptor((thousands + 1) * 1000, sim::DescriptorUse::open)) ++thousands;
  return static_cast<std::int64_t>(thousands);
}

Measure is_sampled(TimedFaultKind kind) {
  return [kind](Stepped run) { return run.broker.sample(kind) != nullptr; };
}

PairCase delay_case(std::string kind, TimedFaultKind timed, const std::string& parameters) {
  const auto longest_us = [timed](Stepped run) {
    const sim::TimedFault* fault = run.broker.sample(timed);
    return fault == nullptr ? 0 : fault->options.delay_max / 1us;
  };
  return {std::move(kind), longest_us, {parameters + "='10us'", parameters + "='30us'"}, {0, 10, 30, 30}};
}

// The error code of a request, or else its duration in units of 100 ms.
std::int64_t request_outcome(Stepped run) {
  return run.on(run.client, [&](runtime::World& world) -> std::int64_t {
    const auto connection =
        client::Connection::open(world, run.run.cluster.target.endpoint(run.broker.index(), ListenerKind::client), {}).value();
    const Instant sent = world.now();
    const auto response = connection->call(protocol::ListGroupsRequest{}, sent + 450ms);
    return response && response->error_code != 0 ? response->error_code : (world.now() - sent) / 100ms;
  });
}

PairCase request_case(std::string kind, const std::string& a, const std::string& b, std::array<std::int64_t, 4> expected,
                      std::optional<std::int64_t> if_b_is_older = {}) {
  return {std::move(kind), request_outcome, {"api='ListGroups', " + a, "api='ListGroups', " + b}, expected, "", if_b_is_older};
}

// 1 if a fault fails a write, or else its duration in units of 100 ms.
std::int64_t store_outcome(Stepped run) {
  return run.on(run.broker, [&](runtime::World& world) -> std::int64_t {
    runtime::HttpRequest request;
    request.method = "DELETE";
    request.url = fmt::format("{}/{}/absent", sim::store_endpoint, sim::store_bucket);
    const Instant sent = world.now();
    const auto response = world.http(request);
    return !response || response->status >= 500 ? 1 : (world.now() - sent) / 100ms;
  });
}

// 1 if the store's only object is missing, and 2 if it is corrupt. The first call creates it.
std::int64_t object_damage(Stepped run) {
  sim::StoredObject& object = run.simulation.object_store()->bucket().objects()["unrelated"];
  object.bytes = sim::Extents{ByteBuffer(8)};
  return object.damage == 0 ? 0 : object.is_hidden() ? 1 : 2;
}

std::vector<PairCase> pair_cases() {
  const std::string store = "store = { latency = '1ms' }";
  const std::string always = "rate='100%'";
  return {
      {"pause", broker_is_stopped},
      {"crash", broker_is_stopped},
      {"power_cut", broker_is_stopped},
      {"restart", broker_is_stopped},
      {"wipe", broker_is_stopped},
      {"zombie_producer", client_is_stopped},
      {"kill_client", client_is_stopped},
      {"slow_cpu", cpu_factor, {"factor='2x'", "factor='5x'"}, {1, 2, 5, 5}, "cluster = { costs = { request = '10us' } }"},
      {"memory_hog",
       [](Stepped run) { return static_cast<std::int64_t>(run.broker.taken_memory()); },
       {"bytes=100", "bytes=300"},
       {0, 100, 300, 400}},
      {"clock_drift", drift_ppm, {"ppm=100", "ppm=-300"}, {0, 100, -300, -300}},
      {"partition",
       [](Stepped run) { return std::to_underlying(run.link.partition()); },
       {"mode='black_hole'", "mode='refuse'"},
       {0, 2, 3, 3}},
      {"clog", link_is_blocked},
      {"flapping", link_is_blocked, {"down='1m'", "down='1500ms', up='500ms'"}},
      {"latency",
       [](Stepped run) { return (run.link.latency - run.link.usual_latency) / 1ms; },
       {"add='10ms'", "add='30ms'"},
       {0, 10, 30, 40}},
      {"loss", loss_percent, {"rate='10%'", "rate='20%'"}, {0, 10, 20, 28}},
      {"bandwidth", nic_limit, {"limit=90000", "limit=50000"}, {0, 90'000, 50'000, 50'000}},
      {"disk_stall", disk_is_stalled},
      {"disk_hang", disk_is_stalled},
      {"disk_slow", disk_factor, {"factor='2x'", "factor='5x'"}, {1, 2, 5, 5}},
      {"disk_limit",
       [](Stepped run) { return megabyte_read_time(run.disk.device()) / 100ms; },
       {"iops=5", "limit=2000000"},
       {0, 2, 5, 5}},
      {"disk_full", [](Stepped run) { return run.disk.capacity_bytes() < run.broker.options().profile.disk.capacity_bytes; }},
      {"fd_limit", spare_descriptors_in_thousands, {"spare=5500", "spare=2500"}, {9, 5, 2, 2}},
      {"connection_stall", is_sampled(TimedFaultKind::connection_stall), {"rate='0%'", always}, {0, 0, 1, 1}},
      {"short_io", is_sampled(TimedFaultKind::short_io), {"rate='0%'", always}, {0, 0, 1, 1}},
      delay_case("fiber_delay", TimedFaultKind::fiber_delay, always + ", max"),
      delay_case("disk_delay", TimedFaultKind::disk_delay, always + ", max"),
      delay_case("connection_delay", TimedFaultKind::connection_delay, always + ", max"),
      delay_case("dns", TimedFaultKind::dns_slow, "mode='slow', max"),
      request_case("request_delay", always + ", node='client.1', by='100ms'", always + ", node='client.1', by='300ms'",
                   {0, 1, 3, 3}),
      request_case("response_delay", "count=0, by='100ms'", "count=0, by='300ms'", {0, 1, 3, 3}),
      request_case("response_drop", "count=0, close_after='100ms'", "count=0, close_after='300ms'", {0, 1, 3, 3}, 1),
      request_case("request_error", "count=0, error='COORDINATOR_NOT_AVAILABLE'", "count=0, error='NOT_COORDINATOR'",
                   {0, 15, 16, 16}, 15),
      {"store_outage", store_outcome, {"mode='refuse'", "mode='error'"}, {0, 1, 1, 1}, store},
      {"store_throttle", store_outcome, {"rate='0%'", always}, {0, 0, 1, 1}, store},
      {"store_unknown", store_outcome, {"rate='0%'", always}, {0, 0, 1, 1}, store},
      {"store_slow", store_outcome, {"add='100ms'", "add='300ms'"}, {0, 1, 3, 4}, store},
      {"store_damage", object_damage, {"mode='missing'", "mode='corrupt'"}, {0, 1, 2, 2}, store, 1},
      {.kind = "expire_certificate",
       .measure = [](Stepped run) { return run.run.cluster.servers.front().certificate_expires.has_value(); },
       .settings = "security = { protocol = 'SSL' }",
       .lead_s = 1},
  };
}

struct Window {
  int from_s = 0;
  int until_s = 0;
  [[nodiscard]] bool contains(int second) const { return from_s <= second && second < until_s; }
};
using Windows = std::array<Window, 2>;

// Overlapping, nested and adjacent, each with A first and with B first.
constexpr auto pair_windows = std::to_array<Windows>({
    {{{2, 6}, {4, 8}}},
    {{{12, 16}, {10, 14}}},
    {{{18, 24}, {20, 22}}},
    {{{28, 30}, {26, 32}}},
    {{{34, 36}, {36, 38}}},
    {{{42, 44}, {40, 42}}},
});

std::int64_t expected_at(const PairCase& pair, int second) {
  for (const auto& [a, b] : pair_windows) {
    const std::size_t active = (a.contains(second) ? 1U : 0U) + (b.contains(second) ? 2U : 0U);
    if (active == 3 && b.from_s < a.from_s) return pair.expected_if_b_is_older.value_or(pair.expected.back());
    if (active != 0) return pair.expected.at(active);
  }
  return pair.expected.front();
}

class FaultPair : public testing::TestWithParam<std::size_t> {};

TEST_P(FaultPair, EachFaultLastsForItsOwnDuration) {
  const PairCase pair = pair_cases().at(GetParam());
  std::string faults;
  for (const Windows& windows : pair_windows) {
    for (std::size_t which = 0; which < 2; ++which) {
      const auto [from_s, until_s] = windows.at(which);
      const std::string& parameters = pair.parameters.at(which);
      faults += fmt::format("{{ at='{}s', {}={{ for='{}s'{}{} }} }},\n", from_s, pair.kind, until_s - from_s - pair.lead_s,
                            parameters.empty() ? "" : ", ", parameters);
    }
  }
  run_in_steps(pair.settings, faults, [&](Stepped run) {
    for (int second = 1; second < 46; second += 2) {
      run.advance_to(second * 1s);
      EXPECT_EQ(pair.measure(run), expected_at(pair, second)) << "at " << second << " s";
    }
    if (sim::ObjectStore* store = run.simulation.object_store()) store->bucket().objects().erase("unrelated");
  });
}

INSTANTIATE_TEST_SUITE_P(Kinds, FaultPair, testing::Range(std::size_t{0}, pair_cases().size()),
                         [](const auto& one) { return pair_cases().at(one.param).kind; });

// A swizzle clogs its node from a random time in its first half to one in its second half.
TEST(SwizzlePair, ClogsWheneverEitherFaultAloneWould) {
  const auto clogged_times = [](std::initializer_list<std::size_t> included) {
    std::string faults;
    for (const Windows& windows : pair_windows) {
      for (const std::size_t which : included) {
        const auto [from_s, until_s] = windows.at(which);
        faults += fmt::format("{{ name='at-{0}', at='{0}s', swizzle={{ for='{1}s' }} }},\n", from_s, until_s - from_s);
      }
    }
    std::bitset<450> clogged;
    run_in_steps("", faults, [&](Stepped run) {
      for (std::size_t step = 0; step < clogged.size(); ++step) {
        run.advance_to(static_cast<int>(step) * 100ms);
        clogged[step] = run.link.blocked();
      }
    });
    return clogged;
  };
  const auto a = clogged_times({0});
  const auto b = clogged_times({1});
  EXPECT_TRUE((a & b).any());
  EXPECT_EQ(clogged_times({0, 1}), a | b);
}

TEST(FaultPairs, EveryKindWithADurationHasACase) {
  // The last two never overlap their own kind on one node. mixed_kinds_test.cc pairs them with a crash.
  std::vector<std::string> tested{"swizzle", "replace_voter", "rolling_restart"};
  tested.emplace_back("http_error");    // see tests/applications/http_test.py
  tested.emplace_back("drain");         // see kubernetes_test.py
  tested.emplace_back("deploy");        // see application/program_runs_test.cc
  tested.emplace_back("kafka_error");   // see tests/hosted/error_rows_test.py
  tested.emplace_back("message_hold");  // see message_hold_test.cc
  for (const PairCase& pair : pair_cases()) tested.push_back(pair.kind);
  for (const FaultInfo& fault : all_faults()) {
    EXPECT_EQ(std::ranges::count(tested, fault.name), std::ranges::count(fault.parameters, "for", &ParameterInfo::name))
        << fault.name;
  }
}

}  // namespace
}  // namespace squall::scenarios

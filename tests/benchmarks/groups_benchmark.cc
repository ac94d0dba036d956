// The group coordinator with 10,000 groups of ten members, each of the classic protocol.
//
// Expected, before the first run: a heartbeat costs the way to its group and member and a reply, 3 us; a member holds its
// subscription, its assignment and some strings, 1 KiB.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include <string>
#include <vector>

#include "broker/groups/core/group_coordinator.h"
#include "core/base/assert.h"

namespace squall::broker {
namespace {

constexpr std::size_t groups = 10'000;
constexpr std::size_t members = 10;
constexpr std::int16_t joins_at_once = 3;  // the last version that needs no id first

struct NoTopics final : GroupTopics {
  std::optional<Topic> find(std::string_view) const override { return std::nullopt; }
  std::optional<std::string> name_of(Uuid) const override { return std::nullopt; }
  std::expected<std::set<std::string>, std::string> matching(const std::string&) const override { return {}; }
};

double heap_mib() { return static_cast<double>(mallinfo2().uordblks) / (1 << 20); }

struct IdleGroups {
  IdleGroups() : heap_before{heap_mib()}, core{{}, Random{7}} {
    for (std::size_t i = 0; i < groups; ++i) join("group-" + std::to_string(i));
    while (beats.size() < groups * members) complete();
  }

  // Whoever has joined in the last seconds is waited for once more.
  void complete() {
    at.now = core.next_deadline();
    const GroupEffects joined = core.tick(at);
    for (const GroupReply& reply : joined.replies) {
      const auto& response = std::get<protocol::JoinGroupResponse>(reply.answer);
      beats.push_back({.group_id = group_of[reply.request - 1],
                       .generation_id = response.generation_id,
                       .member_id = response.member_id,
                       .group_instance_id = std::nullopt});
      if (response.leader == response.member_id) sync(group_of[reply.request - 1], response);
    }
  }

  void join(const std::string& group) {
    protocol::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = 45'000;
    request.rebalance_timeout_ms = 300'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", ByteBuffer(40)});
    for (std::size_t i = 0; i < members; ++i) {
      group_of.push_back(group);
      (void)core.step(call(joins_at_once), request);
    }
  }
  void sync(const std::string& group, const protocol::JoinGroupResponse& joined) {
    protocol::SyncGroupRequest request;
    request.group_id = group;
    request.generation_id = joined.generation_id;
    request.member_id = joined.member_id;
    for (const auto& member : joined.members) request.assignments.push_back({member.member_id, ByteBuffer(40)});
    (void)core.step(call(joins_at_once), request);
  }
  GroupCall call(std::int16_t version) {
    return {.at = at, .request = ++last, .version = version, .client_id = "client", .client_host = "10.0.0.1"};
  }

  double heap_before;
  NoTopics topics;
  GroupMoment at{.now = Instant{}, .wall_ms = 1'700'000'000'000, .topics = &topics};
  GroupRequestId last = 0;
  GroupCoordinator core;
  std::vector<std::string> group_of;  // by request
  std::vector<protocol::HeartbeatRequest> beats;
};

void heartbeats(benchmark::State& state) {
  IdleGroups idle;
  const double heap = heap_mib() - idle.heap_before;
  std::size_t next = 0;
  for (auto _ : state) {
    const GroupEffects effects = idle.core.step(idle.call(4), idle.beats[next]);
    const auto& answer = std::get<protocol::HeartbeatResponse>(effects.replies.at(0).answer);
    SQUALL_ASSERT(answer.error_code == 0, "the member is known");
    next = (next + 7919) % idle.beats.size();  // not in the order in which they lie in memory
  }
  state.SetItemsProcessed(state.iterations());
  state.counters["MiB with the benchmark's own"] = heap;
}
BENCHMARK(heartbeats);

}  // namespace
}  // namespace squall::broker

BENCHMARK_MAIN();

#include "tools/squall/compare/client_failover.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/assert.h"

namespace squall::scenarios {
namespace {

// What a fault or a leader change causes starts within this time.
constexpr Duration client_aftermath = std::chrono::seconds{3};
constexpr Duration client_recovery_limit = std::chrono::minutes{5};
// A cluster with a longer wait before the fault is still starting, or overloaded.
constexpr Duration client_backlog_max = std::chrono::seconds{3};

}  // namespace

void ClientFailoverWatch::write(const WriteEvent& event) {
  now_ = event.at;
  auto found = partitions_.find(event.partition);
  if (found == partitions_.end()) found = partitions_.emplace(event.partition, Partition{}).first;
  Partition& partition = found->second;
  if (event.kind == WriteEvent::Kind::sent) {
    partition.pending.push_back(event.at);
    if (!partition.waiting_since) partition.waiting_since = event.at;
    return;
  }
  SQUALL_ASSERT(!partition.pending.empty(), "a record is sent before it is acknowledged or fails");
  partition.pending.pop_front();
  if (event.kind == WriteEvent::Kind::acknowledged) acknowledged(partition, event);
}

void ClientFailoverWatch::acknowledged(Partition& partition, const WriteEvent& event) {
  if (injected_) {
    outage_ = std::max(outage_, event.at - std::max(partition.waiting_since.value_or(event.at), *injected_));
    if (partition.leader != no_node && partition.leader != event.broker) {
      if (!first_write_) first_write_ = event.at - *injected_;
      last_change_ = std::max(last_change_, event.at);
    }
  }
  partition.leader = event.broker;
  partition.waiting_since = partition.pending.empty() ? std::nullopt : std::optional{event.at};
}

void ClientFailoverWatch::injected(Duration at, Duration lasts) {
  injected_ = at;
  last_change_ = fault_.fate == Fate::gone ? at : at + lasts;
  Duration backlog{};
  std::set<NodeId> leaders;
  for (const auto& [name, partition] : partitions_) {
    backlog = std::max(backlog, at - partition.waiting_since.value_or(at));
    if (partition.leader != no_node) leaders.insert(partition.leader);
  }
  if (std::ssize(leaders) < brokers_) not_ready_ = "a broker had acknowledged no write";
  if (backlog > client_backlog_max) not_ready_ = "a write had waited for " + show_rounded(backlog);
}

bool ClientFailoverWatch::is_over() const {
  const Duration end = last_change_ + client_aftermath;
  if (!injected_ || now_ < end) return false;
  // A broker that shuts down may serve for any time before it hands over.
  if (fault_.victim == Victim::broker && !first_write_) return false;
  return std::ranges::none_of(partitions_, [&](const auto& one) { return one.second.waiting_since.value_or(end) < end; });
}

bool ClientFailoverWatch::is_overdue() const {
  return injected_ && (!not_ready_.empty() || now_ > *injected_ + client_recovery_limit);
}

std::expected<ClientFailover, std::string> ClientFailoverWatch::measured() const {
  if (!injected_) return std::unexpected("the fault was not injected");
  if (!not_ready_.empty()) {
    return std::unexpected(not_ready_ + " before the fault; raise --warm-up, or use fewer partitions or an idle machine");
  }
  if (!is_over()) return std::unexpected(fmt::format("the cluster did not recover within {}", show(client_recovery_limit)));
  return ClientFailover{.first_write = first_write_.value_or(Duration{}), .outage = outage_};
}

std::expected<ClientFailover, std::string> measure_client_failover(const TargetChoice& target, const GridPoint& point,
                                                                   std::uint64_t seed) {
  const auto scenario = point.parsed();
  if (!scenario) return std::unexpected(scenario.error());
  ClientFailoverWatch watch{point.fault, point.brokers};
  bool ended = false;
  RunOptions options;
  options.seed = seed;
  options.ends_process = !target.is_real();
  options.on_write = [&](const WriteEvent& event) {
    if (!ended) watch.write(event);
  };
  options.on_fault = [&](const Firing& firing) { watch.injected(firing.at, firing.lasts); };
  options.progress = [&](const Progress& progress) {
    ended = ended || watch.is_over() || watch.is_overdue();
    if (ended) options.until = progress.at.time_since_epoch();
  };
  const auto result = run_scenario_on(target, *scenario, options);
  if (!result) return std::unexpected(result.error().to_string());
  if (!result->findings.empty()) {
    return std::unexpected(fmt::format("{}: {}", result->findings.front().check, result->findings.front().what));
  }
  return watch.measured();
}

}  // namespace squall::scenarios

#include "reports/run/wait_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
#include <vector>

#include "core/base/sort.h"
#include "reports/run/cluster_report.h"
#include "reports/run/json.h"
#include "sim/analysis/wait_settings.h"

namespace squall::scenarios {
namespace {

// The names in JSON, in the order of the enums.
constexpr auto awaited_names = std::to_array<std::string_view>(
    {"unknown",         "client",         "controller", "ensemble",        "leader",    "only-replica", "any-replica",
     "in-sync-replica", "min-isr",        "election",   "follower",        "link",      "old-leader",   "metadata",
     "connection",      "backoff",        "fetch-wait", "in-flight-limit", "error",     "server",       "silent-member",
     "busy-member",     "evicted-member", "heartbeat",  "first-rebalance", "rebalance", "application",  "transaction",
     "record-lock",     "expired-lock",   "assignment"});
constexpr auto obstacle_names = std::to_array<std::string_view>({"",
                                                                 "lost",
                                                                 "down",
                                                                 "exited",
                                                                 "paused",
                                                                 "loading-logs",
                                                                 "starting",
                                                                 "replica-offline",
                                                                 "link-cut",
                                                                 "catching-up",
                                                                 "silent-connection",
                                                                 "retransmission",
                                                                 "cpu",
                                                                 "threads",
                                                                 "controller-thread",
                                                                 "disk",
                                                                 "network-in",
                                                                 "network-out",
                                                                 "link-bandwidth",
                                                                 "tcp-window",
                                                                 "connection-quota",
                                                                 "quota",
                                                                 "fault"});
constexpr auto wait_end_names = std::to_array<std::string_view>(
    {"", "fault-ended", "broker-session", "replica-lag", "leader-moved", "controller-election", "request-timeout",
     "connect-timeout", "member-session", "poll-interval", "transaction-timeout", "abandoned", "run-ended"});
static_assert(awaited_names.size() == std::to_underlying(Awaited::assignment) + 1U);
static_assert(obstacle_names.size() == std::to_underlying(Obstacle::Kind::fault) + 1U);
static_assert(wait_end_names.size() == std::to_underlying(WaitEnd::run_ended) + 1U);

Json text_or_null_json(std::string_view text) { return text.empty() ? Json{} : Json{text}; }

std::string setting_value_text(const WaitSetting& setting) {
  if (const auto* const time = std::get_if<Duration>(&setting.value)) return show(*time);
  if (const auto* const count = std::get_if<std::int64_t>(&setting.value)) return std::to_string(*count);
  if (const auto* const flag = std::get_if<bool>(&setting.value)) return *flag ? "true" : "false";
  return "";
}

std::string_view topic_of_outage(const Outage& outage) {
  return std::string_view{outage.partition}.substr(0, outage.partition.rfind('/'));
}

std::int64_t rounded_percent(std::int64_t part, std::int64_t whole) { return (in_proportion(200, part, whole) + 1) / 2; }

std::string_view ending_text(WaitEnd end) {
  switch (end) {
    case WaitEnd::fault_ended: return "until the fault ended";
    case WaitEnd::request_timeout: return "until a request timed out";
    case WaitEnd::connect_timeout: return "until a connection attempt timed out";
    case WaitEnd::run_ended: return "until the run ended";
    default: return "";
  }
}

std::string with_ending(std::string_view text, WaitEnd end) {
  return ending_text(end).empty() ? std::string{text} : fmt::format("{} {}", text, ending_text(end));
}

// For the states in which the partition cannot serve the request.
std::string_view partition_wait_text(const WaitPart& part) {
  using enum Awaited;
  const bool has_ended = part.ended_by != WaitEnd::run_ended;
  const bool has_changed = part.ended_by == WaitEnd::broker_session || part.ended_by == WaitEnd::replica_lag ||
                           part.ended_by == WaitEnd::leader_moved;
  if (part.ended_by == WaitEnd::abandoned) {
    const bool lacks_replica = part.wait.awaited >= only_replica && part.wait.awaited <= min_isr;
    if (part.wait.awaited == controller || part.wait.awaited == ensemble) return "for lack of a controller";
    if (part.wait.awaited != follower) return lacks_replica ? "for lack of a replica" : "for lack of a leader";
  }
  switch (part.wait.awaited) {
    case controller:
      if (part.ended_by == WaitEnd::controller_election) return "until a new controller was elected";
      return has_ended ? "until a controller was back" : "until the run ended, for lack of a controller";
    case ensemble: return "until ZooKeeper had a leader";
    case election: return "until a leader was elected";
    case leader:
      if (has_changed) return "until a new leader was elected";
      return has_ended ? "until the leader was back, before any failover" : "until the run ended, for lack of a leader";
    case follower: return has_changed ? "until a follower left the ISR" : "for a follower that stayed in the ISR";
    default: break;
  }
  if (!has_ended) return "until the run ended, for lack of a replica";
  if (part.wait.awaited == min_isr) return "until enough replicas were back";
  if (part.wait.awaited == any_replica) return "until a replica was back";
  return part.wait.awaited == only_replica ? "until the only replica was back" : "until a replica that could lead was back";
}

std::string_view group_wait_text(const WaitPart& part) {
  using enum Awaited;
  switch (part.wait.awaited) {
    case silent_member:
      return part.ended_by == WaitEnd::member_session ? "until a silent member was evicted" : "for a silent member";
    case busy_member:
      return part.ended_by == WaitEnd::poll_interval ? "until a member that did not poll left"
                                                     : "until a member had finished the records of its poll";
    case evicted_member: return "in work that the member could not commit, because it had exceeded its poll interval";
    case heartbeat: return "until each member's next heartbeat";
    case first_rebalance: return "until the new group's first rebalance";
    case rebalance: return "until the rebalance ended";
    case application: return "in the consumer's own work";
    case record_lock: return "for a record that another member had locked";
    case expired_lock: return "in work on records whose locks had expired";
    case assignment: return "until a running member was assigned the partition";
    default:
      return part.ended_by == WaitEnd::transaction_timeout ? "until an open transaction timed out"
                                                           : "until an open transaction ended";
  }
}

}  // namespace

std::string WaitReport::node_name(RecordIndex node) const {
  return node < result_.nodes.size() ? result_.nodes[node] : "a server";
}

std::string WaitReport::user_name(const ResourceUser& user) const {
  switch (user.kind) {
    case ResourceUser::Kind::workload: return plan_.workloads.at(user.index).name;
    case ResourceUser::Kind::client: return node_name(user.index);
    case ResourceUser::Kind::replication: return "replication";
    case ResourceUser::Kind::reassignment: return "the replicas of a reassignment";
    case ResourceUser::Kind::catch_up: return "the catch-up after " + result_.record.faults.at(user.index).name;
    case ResourceUser::Kind::topic: return "topic " + plan_.topics.at(user.index).name;
    case ResourceUser::Kind::files: return "the files of its logs";
    default: return "background work";
  }
}

std::string WaitReport::resource_text(const Obstacle& obstacle) const {
  using enum Obstacle::Kind;
  const std::string node = node_name(obstacle.node);
  switch (obstacle.kind) {
    case cpu: return "the processor of " + node;
    case threads: return "the I/O threads of " + node;
    case controller_thread: return "the controller's thread on " + node;
    case disk: return "the disk of " + node;
    case network_in: return "the incoming bandwidth of " + node;
    case network_out: return "the outgoing bandwidth of " + node;
    case link_bandwidth: return fmt::format("the bandwidth between {} and {}", node_name(obstacle.peer), node);
    case tcp_window: return fmt::format("the TCP window between {} and {}", node_name(obstacle.peer), node);
    case connection_quota: return "the connection quota of " + node;
    default: return "the client's quota on " + node;
  }
}

std::string WaitReport::users_text(const ResourceShares& users) const {
  constexpr std::size_t shown_max = 4;
  std::vector<std::pair<ResourceUser, std::int64_t>> ranked{users.begin(), users.end()};
  stable_sort_by(ranked, [](const auto& one) { return -one.second; });
  std::int64_t total = 0;
  for (const auto& [user, amount] : ranked) total += amount;
  // On server programs no work is attributed.
  if (std::ranges::all_of(ranked, [](const auto& one) { return one.first.kind == ResourceUser::Kind::background; })) return "";
  std::vector<std::string> texts;
  for (const auto& [user, amount] : ranked | std::views::take(shown_max)) {
    if (const std::int64_t percent = rounded_percent(amount, total); percent > 0)
      texts.push_back(
          fmt::format("{} {}%{}", user_name(user), percent, user.reads_disk ? " (reads that missed the page cache)" : ""));
  }
  std::int64_t others = 0;
  for (const auto& [user, amount] : ranked | std::views::drop(shown_max)) others += amount;
  if (rounded_percent(others, total) > 0) texts.push_back(fmt::format("others {}%", rounded_percent(others, total)));
  return fmt::format("{}", fmt::join(texts, ", "));
}

std::string WaitReport::slowness_text(const WaitPart& part) const {
  const Obstacle& obstacle = part.wait.obstacle;
  std::string text = obstacle.is_resource()
                         ? "for " + resource_text(obstacle)
                         : fmt::format("for a response from {} that a fault delayed", node_name(part.wait.server));
  if (part.ended_by == WaitEnd::broker_session || part.ended_by == WaitEnd::replica_lag)
    return text +
           (part.wait.awaited == Awaited::follower ? ", until a follower left the ISR" : ", until a new leader was elected");
  return text;
}

std::string WaitReport::client_wait_text(const WaitPart& part) const {
  using enum Awaited;
  const Wait& wait = part.wait;
  const std::string peer = node_name(wait.server);
  switch (wait.awaited) {
    case link: return with_ending("without a link to " + peer, part.ended_by);
    case old_leader:
      return with_ending(wait.log == AwaitedLog::records ? "on the old leader" : "on the old coordinator", part.ended_by);
    case metadata:
      if (wait.server == not_recorded) return "until the client refreshed its metadata";
      if (wait.phase == RequestPhase::answered) return with_ending("with outdated metadata from " + peer, part.ended_by);
      return with_ending("for metadata from " + peer, part.ended_by);
    case backoff: return "until the client retried";
    case fetch_wait: return "until the client's earlier fetch returned";
    case in_flight_limit: return "for the client's earlier requests to " + peer;
    case error:
      if (wait.error == protocol::ErrorCode::none) return with_ending("with failing connections to " + peer, part.ended_by);
      return with_ending(fmt::format("with {} from {}", protocol::to_string(wait.error), peer), part.ended_by);
    default: break;
  }
  if (wait.obstacle.kind == Obstacle::Kind::silent_connection)
    return with_ending("on a dead connection to " + peer, part.ended_by);
  if (wait.obstacle.kind == Obstacle::Kind::retransmission)
    return part.ended_by == WaitEnd::other ? "until TCP retransmitted" : with_ending("for a TCP retransmission", part.ended_by);
  return with_ending(
      fmt::format("for {} {}", wait.phase == RequestPhase::connecting ? "a connection to" : "a response from", peer),
      part.ended_by);
}

std::string WaitReport::awaited_text(const WaitPart& part) const {
  using enum Awaited;
  const Wait& wait = part.wait;
  if (wait.awaited == unknown) return result_.record.has_waits ? "for an unknown reason" : "that this run did not measure";
  if (wait.awaited == client)
    return wait.obstacle ? fmt::format("until {} was back", node_name(wait.obstacle.node)) : "until a consumer was back";
  if (wait.awaited == server || (wait.awaited == follower && wait.obstacle.is_resource())) return slowness_text(part);
  if (wait.awaited >= silent_member) return std::string{group_wait_text(part)};
  if (wait.awaited >= link) return client_wait_text(part);
  constexpr std::array logs{"", " for the group's offsets", " for the transaction's state", " for the share group's state"};
  return fmt::format("{}{}", partition_wait_text(part), logs.at(std::to_underlying(wait.log)));
}

// The obstacle with the most time, of those that neither the state nor a fault's description tells.
std::string WaitReport::detail_text(const WaitPart& part) const {
  using enum Obstacle::Kind;
  for (const auto& [obstacle, time] : part.obstacles) {
    const std::string node = node_name(obstacle.node);
    if (time < part.length / 5) break;
    if (obstacle.kind == exited || (obstacle.kind == starting && obstacle.exit != not_recorded))
      return fmt::format(", after a fatal error of {}", node);
    if (obstacle.kind == link_cut && obstacle.fault != not_recorded &&
        result_.record.faults.at(obstacle.fault).kind == FaultKind::dns)
      return fmt::format(", while the DNS name of {} did not resolve to its new address", node);
    if (obstacle.kind == replica_offline) return fmt::format(", with the replica on {} offline", node);
    if (obstacle.kind == loading_logs) return fmt::format(", with {} loading its logs", node);
    if (obstacle.kind == catching_up) return fmt::format(", with {} catching up", node);
    if (obstacle.is_resource() && part.wait.awaited != Awaited::server && part.wait.awaited != Awaited::follower)
      return ", limited by " + resource_text(obstacle);
  }
  return "";
}

std::string WaitReport::part_text(const WaitPart& part, std::string_view topic) const {
  std::string text = awaited_text(part) + detail_text(part);
  const std::optional<WaitSetting> setting = setting_of(plan_, part, topic);
  if (!setting) return text;
  const std::string value = setting_value_text(*setting);
  return fmt::format("{} ({}{}{})", text, setting->key, value.empty() ? "" : " = ", value);
}

std::string WaitReport::outage_text(const LongWait& wait) const {
  constexpr std::size_t shown_max = 3;
  std::vector<Duration> lengths;
  for (const WaitPart& part : wait.parts) lengths.push_back(part.length);
  std::ranges::sort(lengths, std::greater{});
  const Duration length_min = lengths.at(std::min(shown_max, lengths.size()) - 1);
  std::vector<std::string> texts;
  Duration rest{};
  for (const WaitPart& part : wait.parts) {
    if (part.length >= length_min && texts.size() < shown_max) {
      texts.push_back(fmt::format("{} {}", show_rounded(part.length), part_text(part, topic_of_outage(wait.outage))));
    } else {
      rest += part.length;
    }
  }
  return fmt::format("{} {}{} from {}: {}{}", wait.outage.partition, wait.outage.kind == OutageKind::write ? "writes" : "reads",
                     wait.outage.group.empty() ? "" : fmt::format(" by \"{}\"", wait.outage.group),
                     show_moment(wait.outage.begin), fmt::join(texts, ", then "),
                     rest > Duration{} ? fmt::format(", and {} in shorter waits", show_rounded(rest)) : "");
}

std::string WaitReport::totals_text(std::span<const WaitPart> parts) const {
  constexpr std::size_t shown_max = 3;
  constexpr std::int64_t percent_min = 10;
  std::vector<std::string> texts;
  for (const WaitPart& part : parts | std::views::take(shown_max)) {
    const std::int64_t percent = rounded_percent(part.length.count(), total_length(parts).count());
    if (texts.empty() || percent >= percent_min) texts.push_back(fmt::format("{}% {}", percent, part_text(part, "")));
  }
  return fmt::format("{}", fmt::join(texts, ", "));
}

Json WaitReport::part_json(const WaitPart& part, std::string_view topic) const {
  const std::optional<WaitSetting> setting = setting_of(plan_, part, topic);
  const Obstacle obstacle = part.obstacles.empty() ? Obstacle{} : part.obstacles.front().first;
  std::int64_t total = 0;
  for (const auto& [user, amount] : part.users) total += amount;
  const auto user_json = [&](const auto& one) {
    return Json::object({{"name", user_name(one.first)},
                         {"ratio", static_cast<double>(one.second) / static_cast<double>(total)},
                         {"workload", one.first.kind == ResourceUser::Kind::workload ? Json{one.first.index + 1} : Json{}},
                         {"reassignment", one.first.kind == ResourceUser::Kind::reassignment},
                         {"reads_disk", one.first.reads_disk}});
  };
  return Json::object({{"until", awaited_text(part) + detail_text(part)},
                       {"setting", setting ? Json{setting->key} : Json{}},
                       {"value", text_or_null_json(setting ? setting_value_text(*setting) : "")},
                       {"awaited", awaited_names.at(std::to_underlying(part.wait.awaited))},
                       {"obstacle", text_or_null_json(obstacle_names.at(std::to_underlying(obstacle.kind)))},
                       {"node", obstacle.node == not_recorded ? Json{} : Json{node_name(obstacle.node)}},
                       {"fault", obstacle.fault == not_recorded ? Json{} : Json{result_.record.faults.at(obstacle.fault).name}},
                       {"ended_by", text_or_null_json(wait_end_names.at(std::to_underlying(part.ended_by)))},
                       {"users", Json::array(part.users, user_json)}});
}

Json WaitReport::outage_json(const LongWait& wait) const {
  Json parts = Json::array();
  Instant end = wait.outage.begin;
  for (const WaitPart& part : wait.parts) {
    Json json = part_json(part, topic_of_outage(wait.outage));
    end += part.length;
    json.add("end_s", seconds_json(end));
    parts.push_back(std::move(json));
  }
  return Json::object({{"partition", wait.outage.partition},
                       {"kind", wait.outage.kind == OutageKind::write ? "write" : "read"},
                       {"begin_s", seconds_json(wait.outage.begin)},
                       {"end_s", seconds_json(wait.outage.end)},
                       {"parts", std::move(parts)}});
}

Json WaitReport::totals_json(std::span<const WaitPart> parts) const {
  return Json::array(parts, [&, total = total_length(parts)](const WaitPart& part) {
    Json json = part_json(part, "");
    json.add("ratio", static_cast<double>(part.length.count()) / static_cast<double>(total.count()));
    return json;
  });
}

}  // namespace squall::scenarios

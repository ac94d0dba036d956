#include "sim/features/link/link_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/config/config.h"
#include "core/client/transactional_producer.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/links.h"
#include "sim/features/link/link_steps.h"
#include "sim/features/link/mirror_settings.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {
namespace {

const CheckInfo link_drill_check{
    "link_drill", CheckKind::safety, Listed::if_used,
    "After the heal, a link copies exactly what it selects, stops while it is paused, and is promoted "
    "only when its requests succeed and no transaction is open. It runs if expect.enforced names it."};

// The name of the link, and of the topic and the group that it selects.
constexpr const char* drill_name = "drill";
// One is excluded, and the pattern matches only a part of the other.
constexpr std::array drill_unselected{"drill-excluded", "no-drill"};

struct DrainRequest {
  const char* api;
  const char* error;
  bool to_destination = false;
};
constexpr auto drain_requests = std::to_array<DrainRequest>({
    {"ListGroups", "COORDINATOR_LOAD_IN_PROGRESS"},
    {"OffsetFetch", "COORDINATOR_LOAD_IN_PROGRESS"},
    {"OffsetCommit", "COORDINATOR_LOAD_IN_PROGRESS", true},
    {"FindCoordinator", "COORDINATOR_NOT_AVAILABLE", true},
    {"ListOffsets", "OFFSET_NOT_AVAILABLE"},
    {"ListOffsets", "OFFSET_NOT_AVAILABLE", true},
    {"DescribeConfigs", "UNKNOWN_TOPIC_OR_PARTITION"},
    {"Metadata", "UNKNOWN_TOPIC_OR_PARTITION"},
});

// The clients of one cluster.
class DrillSide {
 public:
  DrillSide(const Cluster& cluster, runtime::World& world, Instant deadline)
      : options{cluster.cluster_options("operator", link_request_timeout)}, admin{world, options}, deadline_{deadline} {}

  // Empty if the request fails.
  std::string committed(const std::string& group) {
    protocol::OffsetFetchRequest request;
    request.group_id = group;
    request.topics.reset();
    const auto response = call_coordinator(request);
    if (!response || response->error_code != 0) return {};
    if (response->topics.empty()) return "none";
    const auto& found = response->topics.front().partitions.at(0);
    return fmt::format("{} '{}' in epoch {}", found.committed_offset, found.metadata.value_or(""),
                       found.committed_leader_epoch);
  }

  bool commit(const std::string& group, std::int64_t offset, const std::string& metadata) {
    protocol::OffsetCommitRequest request;
    request.group_id = group;
    request.topics.emplace_back().name = drill_name;
    request.topics[0].partitions.push_back(
        {.partition_index = 0, .committed_offset = offset, .committed_leader_epoch = 0, .committed_metadata = metadata});
    const auto response = call_coordinator(request);
    return response && response->topics.at(0).partitions.at(0).error_code == 0;
  }

  std::int64_t offset(client::OffsetSpec which) {
    const auto found = admin.list_offset({drill_name, PartitionIndex{0}}, which, deadline_);
    return found ? found->offset.value() : -1;
  }

  client::ClusterOptions options;
  client::Admin admin;

 private:
  template <class Request>
  std::optional<typename Request::Response> call_coordinator(const Request& request) {
    constexpr std::int16_t last_with_one_group = 7;
    client::GroupChannelOptions group;
    group.group = request.group_id;
    group.request_timeout = link_request_timeout;
    client::GroupChannel channel{admin.cluster(), std::move(group)};
    (void)channel.ask({.kind = client::GroupRequest::Kind::find_coordinator});
    const auto endpoint = channel.coordinator();
    channel.close();
    if (!endpoint) return std::nullopt;
    const auto connection = client::Connection::open(admin.cluster().world(), *endpoint, options.connection);
    if (!connection) return std::nullopt;
    client::ResponseBody body;
    auto response = (*connection)->call(request, body, deadline_, last_with_one_group);
    return response ? std::optional{*std::move(response)} : std::nullopt;
  }

  Instant deadline_;
};

// Each step returns whether the drill can go on. The source's own checks cover a request that fails there.
class LinkDrill {
 public:
  LinkDrill(LinkRunState& link, runtime::World& world, Instant deadline) : link_{link}, world_{world}, deadline_{deadline} {}

  void run() {
    if (create() && change_source() && await_copy("at first") && change_while_paused() && change_source() &&
        await_copy("after a change") && promote())
      check_unselected();
    source_.admin.close();
    destination_.admin.close();
  }

 private:
  bool maybe() { return random_.below(2) == 0; }
  std::int64_t up_to(std::int64_t most) {
    return static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(most) + 1));
  }

  bool poll(const std::function<bool()>& is_done) {
    const Instant limit = std::min(deadline_, world_.now() + 50 * pass_time() + 4 * link_request_timeout);
    for (; !is_done(); runtime::sleep_for(world_, pass_time() / 2)) {
      if (world_.now() >= limit) return false;
    }
    return true;
  }
  // A pass has up to ten round trips.
  [[nodiscard]] Duration pass_time() const { return interval_ + 20 * Duration{link_.spec.wan.latency.least()}; }

  template <class Result>
  bool succeeds(const Result& result, std::string_view action) {
    check_.expect(result.has_value(), "rejected", {}, "cannot {} the link: {}", action, result ? "" : result.error().message);
    return result.has_value();
  }

  bool create() {
    std::vector<client::NewTopic> topics;
    for (const char* name : {drill_name, drill_unselected[0], drill_unselected[1]}) {
      topics.push_back({name,
                        1,
                        1,
                        {{"retention.bytes", "-1"},
                         {"min.insync.replicas", "1"},
                         {"segment.jitter.ms", "1"},
                         {"unclean.leader.election.enable", "false"}}});
    }
    const auto created = source_.admin.create_topics(topics, deadline_);
    if (!created || !created->front().done() || !producer_.init(deadline_)) return false;
    for (const char* group : drill_unselected) {
      if (!poll([&] { return source_.commit(group, 0, ""); })) return false;
    }
    client::LinkSettings settings = scenario_link_settings(link_.source);
    std::erase_if(settings, [](const auto& one) { return one.first.starts_with("topic") || one.first.starts_with("groups"); });
    settings["topics.pattern"] = settings["groups.pattern"] = "drill.*";
    settings["topics.exclude.pattern"] = settings["groups.exclude.pattern"] = "dri|.*-excluded";
    settings["topic.settings.exclude"] = "segment.jitter.ms";
    settings["topic.config.min.insync.replicas"] = "1";
    settings["follow.log.start"] = follows_start_ ? "true" : "false";
    settings["sync.interval.ms"] = std::to_string(to_ms(interval_));
    return succeeds(links_.create(drill_name, settings, deadline_), "create");
  }

  bool write() {
    const client::ProducerRecord record{drill_name, PartitionIndex{0}, {}, as_bytes("key"), as_bytes("value"), {}};
    end_ += 2;  // with the marker
    return producer_.send(record) && producer_.flush(deadline_);
  }

  bool change_source() {
    if (end_ > 0 && maybe()) {
      const auto start = source_.admin.delete_records(partition_, Offset{up_to(end_)}, deadline_);
      if (!start) return false;
      if (follows_start_) start_ = start->value();
    }
    if ((end_ == 0 || maybe()) && !(producer_.begin() && write() && producer_.commit(deadline_))) return false;
    if (maybe() && !source_.admin.create_partitions(drill_name, ++partitions_, deadline_)) return false;
    std::vector<client::ConfigChange> changes;
    for (const char* key : {"segment.ms", "retention.ms", "delete.retention.ms", "max.message.bytes"}) {
      if (maybe())
        changes.push_back({key, client::AlterOperation::remove, std::nullopt});
      else
        changes.push_back({key, client::AlterOperation::set, std::to_string(900'000'000 + up_to(1))});
    }
    if (!source_.admin.alter_configs(client::ConfigResource::topic, drill_name, changes, deadline_)) return false;
    // The offset may go back, or beyond the end. Sometimes only its metadata changes.
    if (random_.below(4) != 0) committed_ = up_to(end_ + 2);
    metadata_ += "m";
    return poll([this] { return source_.commit(drill_name, committed_, metadata_); });
  }

  [[nodiscard]] std::string expected_commit() const {
    return fmt::format("{} '{}' in epoch -1", std::min(committed_, end_), metadata_);
  }
  std::string mirrored_data() {
    const std::int64_t start = destination_.offset(client::OffsetSpec::earliest());
    const std::int64_t end = destination_.offset(client::OffsetSpec::latest());
    return fmt::format("offsets {}..{} and commit {}", start, end, destination_.committed(drill_name));
  }

  std::optional<std::string> metadata_difference() {
    const auto image = link_.mirrors.image();
    if (image == nullptr || !raft::find_mirror(*image, drill_name)) return "the mirror is missing";
    if (std::ssize(image->find(drill_name)->partitions) != partitions_)
      return "the mirror has other partitions than its source";
    return find_unfollowed_setting(link_.source, *image, drill_name);
  }

  bool await_copy(std::string_view when) {
    const std::string expected = fmt::format("offsets {}..{} and commit {}", start_, end_, expected_commit());
    std::optional<std::string> difference;
    const bool is_equal = poll([&] {
      difference = metadata_difference();
      if (const std::string found = difference ? expected : mirrored_data(); found != expected)
        difference = fmt::format("the mirror has {}, instead of {}", found, expected);
      return !difference;
    });
    check_.expect(is_equal, "not_copied", {}, "{}, {}", when, difference.value_or(""));
    return is_equal;
  }

  bool change_while_paused() {
    if (maybe()) return true;
    if (!succeeds(links_.pause(drill_name, scope_, deadline_), "pause")) return false;
    runtime::sleep_for(world_, pass_time() + std::chrono::milliseconds{200});  // until all brokers know
    const std::string before = mirrored_data();
    if (!change_source()) return false;
    runtime::sleep_for(world_, 2 * pass_time());
    const std::string after = mirrored_data();
    check_.expect(after == before, "copied_while_paused", {}, "a paused mirror has changed from {} to {}", before, after);
    return succeeds(links_.resume(drill_name, scope_, deadline_), "resume") && await_copy("after a pause");
  }

  // A drain must wait for a transaction that has records or group offsets.
  bool drain_with_open_transaction() {
    const bool has_records = random_.below(3) == 0;
    if (!has_records) {
      committed_ = up_to(end_);
      metadata_.clear();
    }
    const std::array offsets{client::GroupOffset{.partition = partition_, .offset = Offset{committed_}}};
    if (!producer_.begin() || !(has_records ? write() : producer_.send_offsets({drill_name}, offsets, deadline_).has_value()))
      return false;
    (void)links_.promote(drill_name, scope_, world_.now() + 4 * pass_time());
    const bool waits = protocol::is_fetching(raft::find_mirror(*link_.mirrors.image(), drill_name)->state);
    if (!producer_.commit(deadline_)) return false;
    check_.expect(waits, "promoted_early", {}, "the drain ends while a transaction with {} is open",
                  has_records ? "records" : "group offsets");
    return waits;
  }

  // Each request of this API from the link's coordinator fails. `rejected` counts them.
  std::optional<AppliedFault> reject(const DrainRequest& request, const std::shared_ptr<std::size_t>& rejected) {
    FaultSpec spec;
    spec.kind = FaultKind::request_error;
    spec.values = {{"api", Value::word(request.api)},
                   {"error", Value::word(random_.below(4) == 0 ? "retriable" : request.error)},
                   {"client_id", Value::word("squall-link-drill-coordinator")},
                   {"nth", Value::fixed(1, Unit::count)},
                   {"count", Value::fixed(0, Unit::count)},
                   {"for", Value::fixed(0, Unit::duration)}};
    RequestScope scope{
        [](NodeIndex) { return true; }, {}, "the drill's link", "brokers", [rejected](const auto&...) { ++*rejected; }};
    for (const ServerNode& server : (request.to_destination ? link_.destination : link_.source).servers)
      scope.servers.push_back(server.node);
    return link_.source.target.fault_injector()->inject_on_requests(spec, scope, random_);
  }

  // A drain takes two complete passes, so it must not end while one of its requests keeps failing.
  bool drain_with_failing_requests() {
    bool waits = true;
    std::function<void()> end_fault = [] {};
    for (bool is_draining = false; const DrainRequest& request : drain_requests) {
      if (!waits || random_.below(3) == 0) continue;
      const auto rejected = std::make_shared<std::size_t>(0);
      const auto fault = reject(request, rejected);
      if (!fault) break;
      std::exchange(end_fault, fault->cancel)();
      if (!std::exchange(is_draining, true)) (void)links_.promote(drill_name, scope_, world_.now() + pass_time());
      const Instant limit = world_.now() + 4 * pass_time();
      while (*rejected <= 2 * link_.source.servers.size() && world_.now() < limit) runtime::sleep_for(world_, interval_);
      waits = protocol::is_fetching(raft::find_mirror(*link_.mirrors.image(), drill_name)->state);
      check_.expect(waits, "promoted_early", {}, "the drain ends while {} fails", request.api);
      if (*rejected == 0) break;  // a slow pass could also avoid the next fault
    }
    const bool is_cancelled = waits && succeeds(links_.resume(drill_name, scope_, deadline_), "resume");
    end_fault();
    return is_cancelled;
  }

  bool promote() {
    if (!drain_with_failing_requests() || !change_source() || (random_.below(4) != 0 && !drain_with_open_transaction()))
      return false;
    if (!succeeds(links_.promote(drill_name, scope_, deadline_), "promote")) return false;
    const std::string copied = destination_.committed(drill_name);
    const auto difference = metadata_difference();
    check_.expect(!difference, "not_drained", {}, "after the promotion, {}", difference.value_or(""));
    check_.expect(copied.empty() || copied == expected_commit(), "not_drained", {},
                  "the promoted mirror has commit {}, instead of {}", copied, expected_commit());
    // The group's own commit is neither limited to the mirrored records nor overwritten.
    if (!destination_.commit(drill_name, end_ + 1, "own")) return false;
    runtime::sleep_for(world_, pass_time());
    const std::string own = destination_.committed(drill_name);
    check_.expect(own.empty() || own == fmt::format("{} 'own' in epoch 0", end_ + 1), "commit_replaced", {},
                  "a commit of offset {} after the promotion is read as {}", end_ + 1, own);
    return true;
  }

  void check_unselected() {
    const auto image = link_.mirrors.image();
    for (const char* name : drill_unselected) {
      const std::string commit = destination_.committed(name);
      check_.expect(image->find(name) == nullptr && (commit.empty() || commit == "none"), "unselected", {},
                    "the link has copied the topic or group {}", name);
    }
    const raft::ConfigValues& settings = image->config_of(raft::ConfigResource::topic, drill_name);
    check_.expect(settings.contains("min.insync.replicas") && !settings.contains("segment.jitter.ms") &&
                      !settings.contains("unclean.leader.election.enable"),
                  "local_setting", {}, "the link has changed a local setting of {}", drill_name);
  }

  LinkRunState& link_;
  runtime::World& world_;
  Instant deadline_;
  Check check_{link_.checks.list, link_drill_check};
  Random random_ = world_.fork_random("link drill");
  const broker::BrokerConfig& config_ = *std::ranges::find_if(link_.source.servers, &ServerNode::is_current_broker)->config;
  Duration interval_ = std::max<Duration>(config_.milliseconds("replica.fetch.wait.max.ms") / 4, std::chrono::milliseconds{20});
  DrillSide source_{link_.source, world_, deadline_};
  DrillSide destination_{link_.destination, world_, deadline_};
  client::LinkAdmin links_{destination_.admin};
  client::TransactionalProducer producer_{
      world_,
      source_.options,
      {},
      {.transactional_id = drill_name, .timeout = config_.milliseconds("transaction.max.timeout.ms")}};
  client::TopicPartition partition_{drill_name, PartitionIndex{0}};
  std::vector<std::string> scope_ = std::vector<std::string>(random_.below(2), drill_name);  // empty: the whole link
  bool follows_start_ = random_.below(3) != 0;
  // The mirror's expected state.
  std::int32_t partitions_ = 1;
  std::int64_t start_ = 0;
  std::int64_t end_ = 0;
  std::int64_t committed_ = 0;
  std::string metadata_;
};

}  // namespace

bool has_link_drill(const LinkRunState& link) {
  return std::ranges::count(link.source.scenario.expect.enforced, link_drill_check.name) > 0 && !link.source.region_lost_at;
}

void run_link_drill(LinkRunState& link, runtime::World& world, Instant deadline) { LinkDrill{link, world, deadline}.run(); }

}  // namespace squall::scenarios

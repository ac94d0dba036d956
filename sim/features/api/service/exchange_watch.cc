#include "sim/features/api/service/exchange_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "core/base/crc32c.h"
#include "core/base/reached.h"
#include "core/protocol/api.h"
#include "core/runtime/events.h"
#include "raft/metadata/links.h"
#include "raft/metadata/metadata_image.h"
#include "raft/quorum/config.h"
#include "sim/engine/allowances.h"
#include "sim/scenario/language/client_apis.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {
namespace {

using protocol::ApiKey;
using KafkaError = protocol::ErrorCode;

// Whether a key or a value of any setting contains `word` at the start.
bool settings_mention(const Plan& plan, std::string_view word) {
  const auto in = [word](const DrawnConfig& config) {
    return std::ranges::any_of(config,
                               [word](const auto& one) { return one.first.contains(word) || one.second.contains(word); });
  };
  return in(plan.config) || in(plan.broker_config) ||
         std::ranges::any_of(plan.topics, [&](const TopicPlan& topic) { return in(topic.config); });
}

// The quiet periods and allowances are those of one cluster, without a WAN.
bool is_from_other_cluster(const Cluster& cluster, const Exchange& exchange) { return !cluster.has_node(exchange.client); }

// A broker whose metadata lags has not learned of the cutover yet.
bool has_read_only_mirror(const Cluster& cluster, NodeIndex server) {
  const ServerInspector* const process = cluster.inspector->server(server);
  const auto image = process == nullptr ? nullptr : process->image();
  return image != nullptr && std::ranges::any_of(cluster.plan.topics, [&](const TopicPlan& topic) {
           const auto mirror = raft::find_mirror(*image, topic.name);
           return mirror && !protocol::is_writable(mirror->state);
         });
}

bool is_group_api(ApiKey api) { return client_api_of(std::to_underlying(api)).timing == ApiTiming::of_group; }

bool waits_for_coordinator_log(ApiKey api) {
  const bool is_of_share_state = api >= ApiKey::initialize_share_group_state && api <= ApiKey::read_share_group_state_summary;
  return is_of_share_state || client_api_of(std::to_underlying(api)).timing == ApiTiming::after_commit;
}

bool is_transaction_api(ApiKey api) { return api >= ApiKey::add_partitions_to_txn && api <= ApiKey::txn_offset_commit; }

// The transaction checks judge whether a producer was fenced for a cause.
bool is_transaction_outcome(ApiKey api, KafkaError code) {
  using enum protocol::ErrorCode;
  constexpr std::array codes{invalid_producer_epoch,    producer_fenced,       invalid_producer_id_mapping,
                             invalid_txn_state,         transaction_abortable, concurrent_transactions,
                             coordinator_not_available, not_coordinator,       coordinator_load_in_progress,
                             network_exception};
  return (api == ApiKey::produce || api == ApiKey::init_producer_id) && std::ranges::count(codes, code) > 0;
}

bool has_transactional_id(const Exchange& exchange) { return !read_request_head(exchange).transactional_id.empty(); }

// A client may keep asking for a topic that an admin client has deleted, or has failed to create.
bool reports_only_absent_topics(const Cluster& cluster, const ResponseSummary& summary) {
  return std::ranges::all_of(summary.errors, [&](const ResponsePart& error) {
    if (error.code != KafkaError::unknown_topic_or_partition ||
        std::ranges::count(cluster.plan.topics, error.topic, &TopicPlan::name) > 0)
      return false;
    return !cluster.plan.is_cluster() || !cluster.view().partition(error.topic, 0);  // a single node's view has every topic
  });
}

// Other requests may be forwarded, and fail on the controller's disk.
bool is_served_locally(ApiKey api) { return api == ApiKey::produce || api == ApiKey::fetch || api == ApiKey::list_offsets; }

// A throttled connection is not read, so its requests wait without a fault.
bool may_be_over_quota(Cluster& cluster, const Exchange& exchange) {
  const ClientNode* client = cluster.plan.security ? cluster.client_at(exchange.client) : nullptr;
  if (client == nullptr) return false;
  const WorkloadPlan& workload = cluster.plan.workloads[client->workload];
  const auto limits_it = [&](const WorkloadPlan& one) { return one.user == workload.user && !one.quota.empty(); };
  return std::ranges::count(workload.operations, AdminOperation::test_access) > 0 ||
         std::ranges::any_of(cluster.plan.workloads, limits_it);
}

// Reads from the object store fail while a fault affects it, and in its aftermath.
bool is_store_failure(Cluster& cluster, const ClusterModel& model, const Exchange& exchange, KafkaError code) {
  const bool reads = exchange.api == ApiKey::fetch || exchange.api == ApiKey::list_offsets;
  if (!cluster.plan.store || !reads || model.quiet.covers(exchange.sent)) return false;
  // A lookup also times out while __remote_log_metadata is unavailable.
  if (code == KafkaError::request_timed_out) return exchange.api == ApiKey::list_offsets;
  return std::ranges::any_of(cluster.target.fault_statistics().entries(), [code](const FaultEntry& fault) {
    const std::optional<FaultKind> kind = fault.effects > 0 ? fault_kind_of(fault) : std::nullopt;
    if (!kind || !is_store_fault(*kind)) return false;
    return code == KafkaError::kafka_storage_error || (code == KafkaError::corrupt_message && kind == FaultKind::store_damage);
  });
}

std::uint64_t route_key(const Exchange& exchange, ApiKey api) {
  return std::uint64_t{exchange.client} << 40U | std::uint64_t{exchange.server} << 16U | static_cast<std::uint16_t>(api);
}

// The round trips for an index and for blocks, after those of the reads that queue before it.
Duration store_read_time(const Plan& plan) {
  if (!plan.store) return {};
  constexpr std::int64_t round_trips = 16;
  constexpr Duration longest = std::chrono::minutes{1};
  if (plan.broker_value("remote.log.manager.fetch.max.bytes.per.second")) return longest;
  return round_trips * std::min(Duration{plan.store->latency.greatest()}, longest);
}

}  // namespace

ExchangeWatch::ExchangeWatch(Cluster& cluster, ClusterModel& model, CheckList& checks, DamageWaivers& damage)
    : cluster_{cluster},
      model_{model},
      responses_{checks, responses_valid_check},
      timely_{checks, timely_when_quiet_check},
      bounded_{checks, work_bounded_check},
      committed_(cluster.first_node + cluster.servers.size()),
      appended_(cluster.first_node + cluster.servers.size()),
      remote_read_at_(cluster.first_node + cluster.servers.size()),
      cache_waits_(cluster.first_node + cluster.servers.size()),
      damage_{damage},
      has_api_tests_{std::ranges::any_of(cluster.plan.workloads, &WorkloadPlan::tests_api)},
      may_compact_{settings_mention(cluster.plan, "compact")},
      may_throttle_{settings_mention(cluster.plan, "throttled")},
      disks_(cluster.first_node + cluster.servers.size()) {}

void ExchangeWatch::sample_disks() {
  if (cluster_.inspector == nullptr) return;
  for (const ServerNode& server : cluster_.servers)
    disks_[server.node].sample(cluster_.now(), cluster_.inspector->machine_work(server.node).disks);
}

Duration ExchangeWatch::disk_wait(const Exchange& exchange) {
  DiskBacklog& backlog = disks_.at(exchange.server);
  backlog.sample(cluster_.now(), cluster_.inspector->machine_work(exchange.server).disks);
  return backlog.since(exchange.first_in_line);
}

SenderKind ExchangeWatch::sender_of(const Exchange& exchange) const {
  if (cluster_.server_at(exchange.client) != nullptr) return SenderKind::server;
  return exchange.client == cluster_.control ? SenderKind::harness : SenderKind::workload;
}

std::string ExchangeWatch::text_of(const Exchange& exchange) const {
  return fmt::format("{} from {} to {}", protocol::to_string(exchange.api), cluster_.node_names[exchange.client],
                     cluster_.node_names[exchange.server]);
}

Subject ExchangeWatch::subject_of(const Exchange& exchange) const {
  const ServerNode* const server = cluster_.server_at(exchange.server);
  return {.server = server == nullptr ? no_node : server->plan->id, .node = cluster_.node_names[exchange.client]};
}

Subject ExchangeWatch::subject_of(const Exchange& exchange, const ResponsePart& part) const {
  Subject subject = subject_of(exchange);
  subject.topic = part.topic.empty() ? damage_.topic_name(part.topic_id) : part.topic;
  // A server keeps the image, and so the name, for the length of the comparison.
  const auto image = subject.topic.empty() && part.partition >= 0 ? cluster_.newest_image() : nullptr;
  if (const auto topic = image == nullptr ? nullptr : image->find(part.topic_id)) subject.topic = topic->name;
  // In ZooKeeper mode, the responding broker may know a topic before a new controller's own image has it.
  const ServerNode* const server = subject.topic.empty() && part.partition >= 0 ? cluster_.server_at(exchange.server) : nullptr;
  const ServerInspector* const process = server == nullptr ? nullptr : cluster_.inspect(*server);
  const auto own_image = process == nullptr ? nullptr : process->image();
  if (const auto topic = own_image == nullptr ? nullptr : own_image->find(part.topic_id)) subject.topic = topic->name;
  if (!subject.topic.empty()) subject.partition = part.partition;
  if (!is_served_locally(exchange.api)) subject.item = DamageWaivers::control_requests;
  return subject;
}

void ExchangeWatch::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  if (cluster_.server_at(event.node) == nullptr) return;
  switch (event.name) {
    case remote_read: return note_remote_read(event);
    case remote_read_failed: return remote_read_failures_.note(model_.quiet, event);
    case log_truncated:
    case log_recovered:
    case log_removed:
      for (auto* servers : {&committed_, &appended_}) (*servers)[event.node].clear();
      [[fallthrough]];
    case leader_elected:
    case topic_created:
    case topic_deleted:
    case partitions_added:
    case isr_shrunk:
    case isr_expanded: metadata_changed_ = event.at; return;
    default: return;
  }
}

// Both events name the partition first and an offset last.
void ExchangeWatch::note_progress(const runtime::ProductEvent& event) {
  if (model_.quiet.disturbed_until() >= event.at || !model_.quiet.allowances().has_room) return;
  const bool is_append = event.name == runtime::EventName::records_appended;
  if (event.node >= appended_.size()) return;
  const auto* partition = std::get_if<std::string_view>(&event.fields.front().value);
  const auto* offset = std::get_if<std::int64_t>(&event.fields.back().value);
  if (partition == nullptr || offset == nullptr) return;
  Progress& progress = (is_append ? appended_ : committed_)[event.node][*partition];
  if (progress.newer.at != end_of_time && event.at < progress.newer.at + model_.quiet.allowances().response) return;
  progress.older = std::exchange(progress.newer, {.at = event.at, .end = *offset + (is_append ? 1 : 0)});
}

void ExchangeWatch::note_remote_read(const runtime::ProductEvent& event) {
  const auto* partition = std::get_if<std::string_view>(&event.fields.front().value);
  if (partition != nullptr) remote_read_at_[event.node][*partition] = event.at;
}

// Only the simulator provides a store, and it has a `World` for each running server too.
void ExchangeWatch::note_cache_waits() {
  for (const ServerNode& server : cluster_.servers) {
    if (cluster_.inspector->server(server.node) == nullptr) continue;
    const auto& counters = cluster_.target.world(server.node).metrics().counters();
    const auto found = counters.find("squall_broker_remote_cache_waits_total");
    const std::uint64_t count = found == counters.end() ? 0 : found->second.value;
    CacheWaits& waits = cache_waits_[server.node];
    if (count > std::exchange(waits.count, count)) waits.rose_at = cluster_.now();
  }
}

// Readers take turns in a full cache, so the other readers determine how long such a Fetch waits.
bool ExchangeWatch::may_have_queued_for_cache(const Exchange& exchange, const std::string& partition) const {
  const Instant* const read_at = remote_read_at_[exchange.server].find(partition);
  return read_at != nullptr && *read_at >= exchange.first_in_line &&
         cache_waits_[exchange.server].rose_at >= exchange.first_in_line;
}

void ExchangeWatch::answered(const Exchange& exchange) {
  if (cluster_.plan.store) note_cache_waits();
  if (is_from_other_cluster(cluster_, exchange)) return;
  if (is_group_api(exchange.api) || !exchange.awaited || exchange.injected) return;
  Route& route = routes_[route_key(exchange, exchange.api)];
  const ResponseSummary* summary = reader_.read(exchange);
  if (summary != nullptr) {
    if (!summary->defect.empty() || summary->producer_ids > 0) damage_.update();
    if (!responses_.try_pass(summary->defect.empty())) {
      responses_.expect(summary->defect.empty(), "malformed_response", subject_of(exchange, summary->defective),
                        [&] { return fmt::format("{} got a response with {}", text_of(exchange), summary->defect); });
    }
    if (!summary->errors.empty() && !may_be_invalid(exchange)) judge_errors(exchange, *summary, route);
    if (!summary->errors.empty()) admin_requests_.answered(exchange, *summary);
    if (summary->producer_ids > 0) judge_producer_ids(exchange, *summary);
    if (!summary->records.empty() && wants_large_response(exchange)) judge_fetch_wait(exchange, *summary);
  }
  if (exchange.api != ApiKey::fetch) judge_duration(exchange, summary);
  if (!may_be_invalid(exchange)) judge_repetition(exchange, summary, route);
}

// In ZooKeeper mode, a broker forwards elections and reassignments as its own requests.
bool ExchangeWatch::may_be_invalid(const Exchange& exchange) const {
  if (!has_api_tests_) return false;
  if (const ClientNode* client = cluster_.client_at(exchange.client))
    return cluster_.plan.workloads[client->workload].tests_api();
  return sender_of(exchange) == SenderKind::server &&
         (exchange.api == ApiKey::elect_leaders || exchange.api == ApiKey::alter_partition_reassignments);
}

void ExchangeWatch::abandoned(const Exchange& exchange) {
  if (exchange.api != ApiKey::fetch && !is_group_api(exchange.api) && !is_from_other_cluster(cluster_, exchange))
    judge_duration(exchange, nullptr);
}

bool ExchangeWatch::wants_large_response(const Exchange& exchange) const {
  return exchange.api == ApiKey::fetch && cluster_.now() - exchange.first_in_line > model_.quiet.allowances().response &&
         model_.quiet.covers(exchange.sent);
}

bool ExchangeWatch::is_explained(const Exchange& exchange, ErrorCause cause, const ResponsePart& error) const {
  if (cause == ErrorCause::request || cause == ErrorCause::change || is_store_failure(cluster_, model_, exchange, error.code))
    return true;
  if (is_transaction_outcome(exchange.api, error.code) && has_transactional_id(exchange)) {
    if (exchange.client == cluster_.control) reached<"regression: the link drill's producer gets a coordinator error">();
    return true;
  }
  if (exchange.api == ApiKey::produce && error.code == KafkaError::policy_violation)
    return has_read_only_mirror(cluster_, exchange.server);
  // A compacted topic rejects records without a key.
  if (error.code == KafkaError::invalid_record) return may_compact_ || has_reconfigured(cluster_);
  if (cause != ErrorCause::disk) return false;
  const bool reads = exchange.api == ApiKey::fetch || exchange.api == ApiKey::list_offsets;
  if (reads && !model_.quiet.covers(exchange.sent) && remote_read_failures_.explain(cluster_, exchange, error)) return true;
  return std::ranges::any_of(cluster_.servers, [&](const ServerNode& server) {
    if (is_served_locally(exchange.api) && server.node != exchange.server) return false;
    return server.dir_failed ? model_.quiet.had_disk_errors(server.node) : model_.quiet.had_io_errors(server.node);
  });
}

void ExchangeWatch::judge_errors(const Exchange& exchange, const ResponseSummary& summary, Route& route) {
  const Instant now = cluster_.now();
  std::optional<KafkaError> stale;
  for (const ResponsePart& error : summary.errors) {
    const KafkaError code = error.code;
    const ErrorCause cause = cause_of(exchange.api, code, sender_of(exchange));
    if (cause == ErrorCause::change) stale = code;
    const bool explained = is_explained(exchange, cause, error);
    if (!explained) damage_.update();
    const char* const kind = cause == ErrorCause::disk        ? "storage_error"
                             : cause == ErrorCause::lost_data ? "data_error"
                                                              : "forbidden_error";
    responses_.during(exchange.sent).expect(explained, kind, subject_of(exchange, error), [&] {
      return fmt::format("{} failed with {}", text_of(exchange), protocol::to_string(code));
    });
  }
  const Instant stable_from = metadata_changed_ + model_.quiet.allowances().replication;
  if (!stale || now < stable_from || !model_.quiet.covers(exchange.sent)) return;
  if (exchange.api == ApiKey::metadata && reports_only_absent_topics(cluster_, summary)) return;
  if (route.stale_since < stable_from || !model_.quiet.covers(route.stale_since)) {
    route.stale_errors = 0;
    route.stale_since = now;
  }
  // A client may have many requests in flight when it first learns that its metadata is stale.
  const bool persists = ++route.stale_errors > stale_errors_max && now > route.stale_since + model_.quiet.allowances().response;
  bounded_.expect(!persists, "persistent_error", subject_of(exchange), [&] {
    return fmt::format("{} has failed {} times in {}, last with {}, with no fault and no metadata change", text_of(exchange),
                       route.stale_errors, show_rounded(now - route.stale_since), protocol::to_string(*stale));
  });
}

void ExchangeWatch::judge_producer_ids(const Exchange& exchange, const ResponseSummary& summary) {
  auto& given = exchange.api == ApiKey::init_producer_id ? producer_ids_ : producer_id_blocks_;
  const std::int64_t first = summary.first_producer_id;
  const std::int64_t end = first + summary.producer_ids;
  const auto after = given.lower_bound(end);
  const bool is_new = after == given.begin() || std::prev(after)->second <= first;
  // A transactional id keeps its producer id across epochs.
  const std::string_view owner = read_request_head(exchange).transactional_id;
  if (is_new && !owner.empty()) transactional_ids_.emplace(first, owner);
  const bool is_own = !owner.empty() && transactional_ids_[first] == owner;
  responses_.expect(is_new || is_own, "producer_id_reused", subject_of(exchange), [&] {
    return fmt::format("{} got producer id {}, which was given out before", text_of(exchange),
                       std::max(first, std::prev(after)->first));
  });
  given.emplace(first, end);
}

// A leader returns OUT_OF_ORDER_SEQUENCE_NUMBER only after the metadata log has confirmed its leadership. That takes the rest
// of the current long poll and one more. If its timeout expires first, it returns NOT_LEADER_OR_FOLLOWER instead.
Duration ExchangeWatch::confirmation_wait(const Exchange& exchange, const ResponseSummary* summary) const {
  if (exchange.api != ApiKey::produce) return {};
  const auto has = [&](KafkaError code) {
    return summary != nullptr && std::ranges::count(summary->errors, code, &ResponsePart::code) > 0;
  };
  // These outcomes do not show a sequence gap, and only API test clients send one without a fault.
  const bool may_hide_gap = (summary == nullptr || has(KafkaError::not_leader_or_follower)) && may_be_invalid(exchange);
  if (!has(KafkaError::out_of_order_sequence_number) && !may_hide_gap) return {};
  // Without a quorum, the leader reads the partition's znode, which needs no long poll.
  if (std::ranges::none_of(cluster_.servers, [](const ServerNode& one) { return one.plan->is_controller; })) return {};
  const Duration long_poll =
      std::min(raft::QuorumConfig{}.fetch_wait_max, longest_setting(cluster_, "controller.quorum.fetch.timeout.ms") / 4);
  return std::min(2 * long_poll, longest_setting(cluster_, "controller.quorum.request.timeout.ms"));
}

// Not for a Fetch, which waits as long as its sender wants. The wait of a forwarded request is judged on its way to the broker.
void ExchangeWatch::judge_duration(const Exchange& exchange, const ResponseSummary* summary) {
  if (timely_.skips("slow_response", whole_cluster) || !model_.quiet.covers(exchange.sent) ||
      may_be_over_quota(cluster_, exchange))
    return;
  const Allowances& allowances = model_.quiet.allowances();
  const bool needs_followers = exchange.api == ApiKey::produce || exchange.api == ApiKey::delete_records;
  // Other requests may wait for a long poll of the metadata log.
  Duration wait = needs_followers ? allowances.replication : std::chrono::seconds{1};
  if (waits_for_coordinator_log(exchange.api)) wait = std::max(wait, allowances.replication);
  if (exchange.api == ApiKey::list_offsets) wait += store_read_time(cluster_.plan);
  // It may wait for the previous transaction's markers and its last state record, and then for its own writes.
  if (has_transactional_id(exchange) || is_transaction_api(exchange.api))
    wait = std::chrono::seconds{1} + 4 * allowances.replication;
  Duration limit = allowances.response + wait + confirmation_wait(exchange, summary);
  const Duration waited = cluster_.now() - exchange.first_in_line;
  if (timely_.try_pass(waited <= limit)) return;
  // The first request of a connection waits in the listen backlog, if the server has reached a connection quota.
  if (exchange.api == ApiKey::api_versions && cluster_.inspector != nullptr &&
      cluster_.inspector->process_work(exchange.server).delayed_accepts > 0)
    return;
  if (waited > limit) limit += disk_wait(exchange);
  timely_.expect(waited <= limit, "slow_response", subject_of(exchange), [&] {
    return fmt::format("{} had no response for {} with no fault active; this run's settings and hardware explain at most {}",
                       text_of(exchange), show_rounded(waited), show_rounded(limit));
  });
}

void ExchangeWatch::judge_fetch_wait(const Exchange& exchange, const ResponseSummary& summary) {
  const RequestHead head = read_request_head(exchange);
  // Brokers also read __remote_log_metadata as consumers, with a fixed client id.
  const bool from_follower = sender_of(exchange) == SenderKind::server && !head.client_id.contains("remote-metadata-consumer");
  if (from_follower && (may_throttle_ || has_reconfigured(cluster_))) return;
  if (head.waits_for_more || may_be_over_quota(cluster_, exchange)) return;
  const ServerInspector* server = cluster_.inspector->server(exchange.server);
  const auto image = server == nullptr ? nullptr : server->image();
  if (image == nullptr) return;
  const ProgressByPartition& partitions = (from_follower ? appended_ : committed_)[exchange.server];
  const Instant now = cluster_.now();
  const Duration allowed = model_.quiet.allowances().response +
                           (sender_of(exchange) == SenderKind::server ? Duration{} : store_read_time(cluster_.plan));
  if (cluster_.plan.store && now - exchange.first_in_line <= allowed) return;
  for (const FetchedRecords& records : summary.records) {
    const auto topic = image->find(records.topic);
    if (topic == nullptr) continue;
    const std::string partition = fmt::format("{}-{}", topic->name, records.partition);
    const Progress* const found = partitions.find(partition);
    if (found == nullptr || may_have_queued_for_cache(exchange, partition)) continue;
    Subject subject = subject_of(exchange);
    subject.topic = topic->name;
    subject.partition = records.partition;
    for (const Mark& mark : {found->older, found->newer}) {
      bool was_late = mark.end > records.last_offset && mark.at < now - allowed;
      if (was_late && now - std::max(mark.at, exchange.first_in_line) <= allowed + disk_wait(exchange)) {
        reached<"regression: a Fetch waits for a busy disk">();
        was_late = false;
      }
      timely_.expect(!was_late, "fetch_waited", subject, [&] {
        return fmt::format("{} waited for {} although offset {} of {}/{} was available", text_of(exchange),
                           show_rounded(now - std::max(mark.at, exchange.first_in_line)), records.last_offset, topic->name,
                           records.partition);
      });
      if (was_late) return;
    }
  }
}

// Half of the shortest timer that paces such requests, which leaves room for jitter and for a fast clock.
Duration ExchangeWatch::least_period(const Exchange& exchange) const {
  Duration period = std::chrono::milliseconds{10};
  if (sender_of(exchange) == SenderKind::server) {
    for (const std::string_view key :
         {"controller.quorum.retry.backoff.ms", "replica.fetch.backoff.ms", "replica.fetch.wait.max.ms",
          "broker.heartbeat.interval.ms", "controlled.shutdown.retry.backoff.ms"}) {
      period = std::min(period, shortest_setting(cluster_, key));
    }
    period = std::min(period, shortest_setting(cluster_, "controller.quorum.fetch.timeout.ms") / 4);
  } else if (const ClientNode* client = cluster_.client_at(exchange.client)) {
    const WorkloadPlan& workload = cluster_.plan.workloads[client->workload];
    if (workload.kind == WorkloadKind::consume || workload.kind == WorkloadKind::transactions)
      period = std::min(period, Duration{std::chrono::milliseconds{to_ms(workload.max_wait)}});
    if (workload.kind == WorkloadKind::admin) period = std::min(period, Duration{workload.interval_ns} / 2);
  }
  return period / 2;
}

// A client may repeat a successful request as often as it likes, and a server forwards what clients send.
void ExchangeWatch::judge_repetition(const Exchange& exchange, const ResponseSummary* summary, Route& route) {
  bool fruitless = !exchange.response.empty() && exchange.api != ApiKey::envelope;
  // Under the old protocol, the markers and verifications of consecutive transactions are equal.
  if (is_transaction_api(exchange.api)) {
    fruitless = fruitless && std::ranges::none_of(cluster_.plan.workloads, [&](const WorkloadPlan& one) {
                  return one.is_transactional() &&
                         (one.transactions.is_pipeline() || Duration{one.interval_ns} < 4 * least_period(exchange));
                });
  }
  if (const SenderKind sender = sender_of(exchange); sender != SenderKind::server) {
    const bool empty_fetch = summary != nullptr && exchange.api == ApiKey::fetch && summary->records.empty();
    fruitless = sender == SenderKind::workload && summary != nullptr && (empty_fetch || !summary->errors.empty());
  }
  // After each seek, the leader sends a consumer to its preferred replica again, with the same empty response.
  if (exchange.api == ApiKey::list_offsets && summary != nullptr && summary->errors.empty()) {
    Route& fetches = routes_[route_key(exchange, ApiKey::fetch)];
    if (fetches.repeats > 0 && !fetches.repeats_error) {
      reached<"regression: a seek comes between equal empty fetches">();
      fetches.repeats = 0;
    }
  }
  route.repeats_error = summary != nullptr && !summary->errors.empty();
  // Most responses show by their first offset that they are new, which saves their digest.
  const std::int64_t offset = summary == nullptr || summary->records.empty() ? -1 : summary->records.front().last_offset;
  if (!fruitless || (std::exchange(route.offset, offset) != offset && offset >= 0)) {
    route.repeats = 0;
    if (!fleet_routes_.empty()) fleet_routes_.erase({exchange.connection, exchange.api});
    return;
  }
  // The clients of a fleet share a node, and each has its own backoff. The node's count finds loops that reconnect.
  const ClientNode* const client = sender_of(exchange) == SenderKind::workload ? cluster_.client_at(exchange.client) : nullptr;
  const auto fleet = client == nullptr ? 0 : static_cast<std::int64_t>(cluster_.plan.workloads[client->workload].fleet);
  if (fleet > 1) count_repetition(exchange, summary, fleet_routes_[{exchange.connection, exchange.api}], 1);
  count_repetition(exchange, summary, route, std::max<std::int64_t>(fleet, 1));
}

void ExchangeWatch::count_repetition(const Exchange& exchange, const ResponseSummary* summary, Route& route,
                                     std::int64_t senders) {
  // The session epoch makes each Fetch request differ.
  const std::uint32_t digest = crc32c(exchange.response, exchange.api == ApiKey::fetch ? 0 : crc32c(exchange.request));
  if (std::exchange(route.digest, digest) != digest) route.repeats = 0;
  const Instant now = cluster_.now();
  if (route.repeats++ == 0) route.repeating_since = now;
  if (route.repeats < repeats_max) return;
  route.repeats = 0;
  const Duration took = now - route.repeating_since;
  if (senders > 1 && took < repeats_max * least_period(exchange)) reached<"regression: a fleet repeats a request quickly">();
  bounded_.expect(took * senders >= repeats_max * least_period(exchange), "no_backoff", subject_of(exchange), [&] {
    const bool failed = summary != nullptr && !summary->errors.empty();
    return fmt::format("{} got the same response {} times within {}{}", text_of(exchange), repeats_max, show_rounded(took),
                       failed ? fmt::format(": {}", protocol::to_string(summary->errors.front().code)) : "");
  });
}

}  // namespace squall::scenarios

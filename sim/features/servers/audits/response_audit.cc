#include "sim/features/servers/audits/response_audit.h"

#include <algorithm>
#include <variant>

#include "broker/config/config.h"
#include "core/protocol/api.h"
#include "core/protocol/framing.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/transaction_records.h"
#include "core/protocol/messages/vote.h"
#include "core/protocol/reader.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/features/api/service/error_rules.h"
#include "sim/features/api/service/sent_requests.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"
#include "sim/features/servers/segment_files.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {
namespace {

bool is_vote_in_finished_election(const Exchange& exchange) {
  protocol::VoteRequest request;
  protocol::Reader reader{read_request_head(exchange).body};
  if (exchange.api != protocol::ApiKey::vote || !decode(reader, exchange.version, request) || request.topics.empty() ||
      request.topics.front().partitions.empty())
    return false;
  const auto& candidate = request.topics.front().partitions.front();
  return !candidate.pre_vote && candidate.last_offset_epoch == candidate.replica_epoch;
}

}  // namespace

ResponseAudit::ResponseAudit(const AuditScope& scope, const EpochAudit& epochs, std::set<std::uint64_t>& observations)
    : scope_{scope}, epochs_{epochs}, observations_{observations}, responses_{scope.checks, responses_valid_check} {}

void ResponseAudit::appended(const SegmentAppend& append) {
  if (!append.by_leader) return;
  if (append.batch.is_transactional() && append.batch.is_control())
    markers_[{append.server, transactional_ids_[append.batch.producer_id().value()]}] = scope_.cluster.now();
  if (log_subject(append.log).topic != protocol::transaction_state_topic_name) return;
  for_each_record(append.batch, [this](const protocol::RecordView& record) {
    const auto key = protocol::decode_transaction_key(record.key.value_or(ByteView{}));
    const auto value = protocol::decode_transaction_value(0, record.value.value_or(ByteView{}));
    if (!key || !value) return;
    transactional_ids_[std::get<protocol::TransactionLogValue>(*value).producer_id] =
        std::get<protocol::TransactionLogKey>(*key).transactional_id;
  });
}

void ResponseAudit::answered(const Exchange& exchange) {
  Cluster& cluster = scope_.cluster;
  if (!exchange.awaited || exchange.injected || cluster.server_at(exchange.server) == nullptr) return;
  if (exchange.api == protocol::ApiKey::vote) check_vote(exchange);
  // These may send any request.
  const ClientNode* const client = cluster.client_at(exchange.client);
  if (cluster.plan.outside_clients || (client != nullptr && cluster.plan.workloads[client->workload].tests_api())) return;
  if (exchange.api == protocol::ApiKey::fetch && exchange.response.empty())
    early_fetches_.erase({exchange.client, exchange.server});
  const ResponseSummary* summary = reader_.read(exchange);
  if (summary == nullptr) summary = reader_.read_of_coordinator(exchange);
  epochs_.answered(exchange, summary);
  const protocol::ApiInfo* const api = protocol::api_info(std::to_underlying(exchange.api));
  if (summary == nullptr || exchange.version > api->request_max) return;
  const Subject subject{.server = cluster.server_at(exchange.server)->plan->id, .node = cluster.node_names[exchange.client]};
  const auto request = [&] {
    return fmt::format("{} from {} to {}", api->name, cluster.node_names[exchange.client], cluster.node_names[exchange.server]);
  };
  responses_.expect(summary->defect.empty() || scope_.model.quiet.had_data_destroyed(), "malformed_response", subject,
                    [&] { return fmt::format("{} got a response with {}", request(), summary->defect); });
  if (exchange.api == protocol::ApiKey::fetch && cluster.server_at(exchange.client) == nullptr)
    check_fetch_wait(exchange, *summary, subject);
  for (const ResponsePart& error : summary->errors) {
    observations_.insert(std::uint64_t{1} << 32U | static_cast<std::uint64_t>(exchange.api) << 16U |
                         static_cast<std::uint16_t>(error.code));
    responses_.expect(is_permitted(exchange, error), "forbidden_error", subject,
                      [&] { return fmt::format("{} failed with {}", request(), protocol::to_string(error.code)); });
  }
}

bool ResponseAudit::is_permitted(const Exchange& exchange, const ResponsePart& error) const {
  using enum protocol::ErrorCode;
  Cluster& cluster = scope_.cluster;
  const QuietPeriods& faults = scope_.model.quiet;
  if (faults.had_injected_error(exchange.client, error.code)) return true;
  if (error.code == invalid_txn_state && was_aborted_meanwhile(exchange)) return false;
  if (error.code == invalid_request && is_vote_in_finished_election(exchange) && cluster.has_apache_kafka &&
      cluster.target.incarnation(exchange.client) > 1) {
    const std::string& candidate = cluster.node_names[exchange.client];
    scope_.checks.waivers().open(candidacy_resumed_waiver, {.node = candidate}, {cluster.now(), candidate + " has restarted"});
    return responses_.skips("resumed_candidacy", {.node = candidate});
  }
  if (const auto lost = sessions_lost_.find(exchange.server);
      error.code == unknown_server_error && lost != sessions_lost_.end() && lost->second >= exchange.sent &&
      !faults.injected_kinds().empty() &&
      lost->second - cluster.server_at(exchange.server)->config->milliseconds("zookeeper.session.timeout.ms") <=
          faults.disturbed_until()) {
    const Subject server{.server = cluster.server_at(exchange.server)->plan->id};
    scope_.checks.waivers().open(zookeeper_session_lost_waiver, server,
                                 {lost->second, "its ZooKeeper session expired after a fault"});
    return responses_.skips("without_zookeeper", server);
  }
  if (cluster.plan.security && is_denial(error.code)) return true;
  if (is_coordinator_outcome(exchange.api, error.code, !read_request_head(exchange).transactional_id.empty())) return true;
  // A compacted topic rejects records without a key.
  if (error.code == invalid_record)
    return error.topic.empty() || cluster.plan.may_be_compacted(error.topic) || !scope_.is_permanent(error.topic);
  const SenderKind sender = cluster.server_at(exchange.client) != nullptr ? SenderKind::server
                            : exchange.client == cluster.control          ? SenderKind::harness
                                                                          : SenderKind::workload;
  switch (cause_of(exchange.api, error.code, sender)) {
    case ErrorCause::request:
    case ErrorCause::change: return true;
    case ErrorCause::disk: return faults.had_disk_errors();
    case ErrorCause::lost_data: return faults.had_data_destroyed();
    case ErrorCause::server_defect: break;
  }
  // Kafka has no code for the failures of its own parts.
  return faults.had_data_destroyed() ||
         (error.code == unknown_server_error &&
          (faults.had_disk_errors(exchange.server) || cluster.target.fault_injector()->is_stopping(exchange.server)));
}

// Under the new protocol the marker has a higher epoch, so the write must get INVALID_PRODUCER_EPOCH, which is not fatal.
bool ResponseAudit::was_aborted_meanwhile(const Exchange& exchange) const {
  constexpr std::int16_t first_of_new_protocol = 12;
  if (exchange.api != protocol::ApiKey::produce || exchange.version < first_of_new_protocol) return false;
  const auto marker = markers_.find({exchange.server, std::string{read_request_head(exchange).transactional_id}});
  return marker != markers_.end() && marker->second >= exchange.sent;
}

// A new leader's high watermark stays where it was until each in-sync follower has fetched or has left the ISR, and while the
// ISR is below its minimum.
void ResponseAudit::sample() {
  const Cluster& cluster = scope_.cluster;
  const QuietPeriods& faults = scope_.model.quiet;
  std::set<NodeId> elected;
  std::set<NodeId> under_replicated;
  for (const TopicPlan& topic : cluster.plan.topics) {
    for (std::int32_t index = 0; const auto view = cluster.view().partition(topic.name, index); ++index) {
      LeaderEpoch& epoch = leader_epochs_.try_emplace({topic.name, index}, view->leader_epoch).first->second;
      if (std::exchange(epoch, view->leader_epoch) != view->leader_epoch && view->replicas.size() > 1)
        elected.insert(view->leader);
      if (view->in_sync.size() < view->replicas.size()) under_replicated.insert(view->leader);
    }
  }
  if (faults.injected_kinds().empty()) return;
  // A leader may not know that it has lost the partition since.
  for (const ServerNode& server : cluster.servers) {
    const NodeId id = server.plan->id;
    const bool is_held = faults.disturbed_until() >= cluster.now() || under_replicated.contains(id);
    if (elected.contains(id) || (is_held && lagging_until_.contains(id)))
      lagging_until_[id] = cluster.now() + 2 * std::chrono::milliseconds{server.config->integer("replica.lag.time.max.ms")};
    if (const auto found = lagging_until_.find(id); found != lagging_until_.end() && found->second < cluster.now()) {
      lagging_until_.erase(found);
      scope_.checks.waivers().close(fetch_above_high_watermark_waiver, {.server = id}, cluster.now());
    }
  }
}

// A consumer sends its next Fetch at once, so it spins if the broker does not wait. A redirection to another replica has no
// wait either, so a replica selector rules this out.
void ResponseAudit::check_fetch_wait(const Exchange& exchange, const ResponseSummary& summary, const Subject& subject) {
  constexpr int early_fetches_max = 200;
  const Cluster& cluster = scope_.cluster;
  if (cluster.plan.broker_value("replica.selector.class")) return;
  const std::chrono::milliseconds wait{read_request_head(exchange).max_wait_ms};
  const bool is_early = summary.records.empty() && summary.errors.empty() && cluster.now() - exchange.first_in_line < wait / 4;
  auto& [count, since] = early_fetches_[{exchange.client, exchange.server}];
  if (count == 0) since = cluster.now();
  count = is_early ? count + 1 : 0;
  // The polled view shows an election after a fault up to this much later.
  const Duration view_delay = std::chrono::seconds{scope_.model.quiet.injected_kinds().empty() ? 0 : 1};
  if (count < early_fetches_max || cluster.now() < since + view_delay)
    return Check{scope_.checks, work_bounded_check}.pass("no_backoff", subject);
  // Reports list only the waivers that were needed.
  if (lagging_until_.contains(subject.server)) {
    scope_.checks.waivers().open(fetch_above_high_watermark_waiver, {.server = subject.server},
                                 {cluster.now(), cluster.node_names[exchange.server] + " was elected after a fault"});
  }
  Check{scope_.checks, work_bounded_check}.expect(
      scope_.model.quiet.had_data_destroyed(), "no_backoff", subject,
      "{} got {} empty Fetch responses in a row from {}, without the wait of {} ms that it asked for",
      cluster.node_names[exchange.client], count, cluster.node_names[exchange.server], wait.count());
}

void ResponseAudit::check_vote(const Exchange& exchange) {
  protocol::VoteRequest request;
  protocol::VoteResponse response;
  protocol::Reader request_reader{read_request_head(exchange).body};
  protocol::Reader response_reader{exchange.response};
  response_reader.skip_tagged_fields();
  if (!decode(request_reader, exchange.version, request) || !decode(response_reader, exchange.version, response) ||
      request.topics.empty() || request.topics.front().partitions.empty() || response.topics.empty() ||
      response.topics.front().partitions.empty() || scope_.has_lost_track())
    return;
  const auto& candidate = request.topics.front().partitions.front();
  if (candidate.pre_vote || !response.topics.front().partitions.front().vote_granted) return;
  const std::int32_t first = votes_.try_emplace({exchange.server, candidate.replica_epoch}, candidate.replica_id).first->second;
  const std::string& voter = scope_.cluster.node_names[exchange.server];
  Check{scope_.checks, votes_valid_check}.expect(first == candidate.replica_id, "second_vote", {.node = voter},
                                                 "{} votes for node {} in epoch {}, after its vote for node {}", voter,
                                                 candidate.replica_id, candidate.replica_epoch, first);
}

}  // namespace squall::scenarios

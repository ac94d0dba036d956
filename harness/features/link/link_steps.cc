#include "harness/features/link/link_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "base/plural.h"
#include "harness/features/groups/history/group_checks.h"
#include "harness/features/link/destination_audit.h"
#include "harness/features/link/moved_clients.h"
#include "harness/features/transactions/history/transaction_checks.h"
#include "protocol/messages/delete_topics.h"
#include "raft/metadata/links.h"

namespace squall::scenarios {
namespace {

constexpr Duration link_request_timeout = std::chrono::seconds{5};
constexpr Duration transaction_expiry_margin = std::chrono::seconds{20};

// Steps on the destination.
class LinkOperator {
 public:
  LinkOperator(LinkRunState& link, RunningStep& step)
      : link_{link}, step_{step}, run_{link.run}, admin_{run_.control_world(), link.destination.client_options("operator")} {}

  [[nodiscard]] StepResult run() {
    StepResult result = carry_out();
    admin_.close();
    return result;
  }

 private:
  using Heads = std::map<std::string, CommittedLog::Index>;  // of the source, by directory name

  [[nodiscard]] StepResult carry_out() {
    switch (step_.spec.kind) {
      case FaultKind::create_link: return create();
      case FaultKind::pause_link:
        step_.begin("pause the link", "destination");
        return switch_link([&](Instant deadline) { return links_.pause(name_, {}, deadline); });
      case FaultKind::resume_link:
        step_.begin("resume the link", "destination");
        return switch_link([&](Instant deadline) { return links_.resume(name_, {}, deadline); });
      case FaultKind::promote: return promote();
      default: step_.begin("fail over to the destination", "destination"); return fail_over();
    }
  }

  // Sends until the request succeeds, fails for good, or `is_obsolete` (may be empty).
  template <class Send>
  [[nodiscard]] StepResult repeat(std::string_view what, const Send& send, const std::function<bool()>& is_obsolete = {}) {
    while (true) {
      const auto result = send(run_.control_world().now() + link_request_timeout);
      if (result || (is_obsolete && is_obsolete())) return {};
      if (!is_transient(result.error())) return std::unexpected(result.error().message);
      step_.wait(fmt::format("{} ({})", what, result.error().message));
    }
  }

  // One at a time, and none during a cutover, which a resumption would cancel.
  template <class Send>
  [[nodiscard]] StepResult switch_link(const Send& send) {
    await_link();
    if (link_.is_writable) return {};
    link_.is_switching = true;
    StepResult result = repeat("the link's new state", send);
    link_.is_switching = false;
    return result;
  }

  void await_link() {
    step_.wait_until("the link", [this] { return link_.created_at && !link_.is_switching; });
  }

  [[nodiscard]] StepResult create() {
    step_.begin("create the link", "destination");
    const client::LinkSettings settings = scenario_link_settings(run_);
    StepResult result = repeat("the link", [&](Instant deadline) { return links_.create(name_, settings, deadline); });
    if (result) link_.created_at = run_.now();
    return result;
  }

  [[nodiscard]] bool any_mirror(const std::function<bool(const std::optional<raft::MirrorImage>&)>& matches) const {
    const auto image = link_.destination.image();
    return image != nullptr && std::ranges::any_of(run_.plan.link->topics, [&](const std::string& topic) {
             return matches(raft::find_mirror(*image, topic));
           });
  }

  [[nodiscard]] Heads source_heads() const {
    Heads heads;
    for (const auto& [directory, partition] : link_.mirrors.partitions()) heads[directory] = partition.source.head();
    return heads;
  }

  [[nodiscard]] OffsetsByGroup await_group_offsets(client::Cluster& cluster, const std::function<bool()>& is_obsolete = {}) {
    while (!is_obsolete || !is_obsolete()) {
      if (auto offsets = fetch_group_offsets(link_, cluster)) return *std::move(offsets);
      step_.wait("the offsets of the groups");
    }
    return {};
  }

  void leave_source() {
    if (!link_.outage_began) link_.outage_began = run_.destination.source_lost_at.value_or(run_.now());
    stop_source_clients(link_);
  }

  void make_writable() {
    await_link();
    link_.is_writable = true;
    link_.mirrors.allow_local_batches();
  }

  // A table client goes on reading until the end of the run.
  [[nodiscard]] bool have_source_clients_stopped() const {
    return std::ranges::all_of(link_.clients, [this](const MovedClient& one) {
      return one.original->finished || run_.plan.workloads[one.original->workload].table;
    });
  }

  // A source that has lost its coordinator's state may never end a transaction, and a drain rightly waits for it. Without a
  // permitted loss, the promotion must finish.
  [[nodiscard]] bool has_hanging_transaction(Instant clients_stopped) {
    Duration timeout{};
    for (const WorkloadPlan& workload : run_.plan.workloads) timeout = std::max(timeout, workload.transactions.timeout);
    const auto lags = [](const auto& entry) {
      const MirroredPartition& one = entry.second;
      return !one.source_lost_records && one.source.end_of(one.source.head()) > std::max(one.mirror_end, one.source_start);
    };
    if (!run_.plan.has_transactions() || !link_.transactions.may_hang() ||
        run_.now() < clients_stopped + timeout + transaction_expiry_margin ||
        std::ranges::any_of(link_.mirrors.partitions(), lags)) {
      return false;
    }
    if (link_.mirrors.source_has_open_transaction()) return true;
    client::Cluster& source = step_.admin().cluster();
    return fetch_group_offsets(link_, source) && !fetch_group_offsets(link_, source, /*require_stable=*/true);
  }

  [[nodiscard]] StepResult promote() {
    step_.begin("promote the mirrors", "destination");
    const auto is_overtaken = [this] { return link_.fails_over; };
    const auto has_failed = [&] {
      return link_.fails_over || any_mirror([](const auto& one) { return one && one->state == raft::MirrorState::failed; });
    };
    step_.wait_until("a mirror of each topic", [&] {
      return is_overtaken() || (link_.destination.image() != nullptr && !any_mirror(std::logical_not{}));
    });
    leave_source();
    step_.wait_until("the source's clients to stop", [&] { return is_overtaken() || have_source_clients_stopped(); });
    const Instant asked = run_.now();
    OffsetsByGroup committed = await_group_offsets(step_.admin().cluster(), is_overtaken);
    const Heads heads = source_heads();
    make_writable();
    bool hangs = false;
    if (!has_failed()) {
      // A drain takes many round trips over the WAN.
      const auto send = [&](Instant deadline) { return links_.promote(name_, {}, deadline + 5 * link_request_timeout); };
      const auto cannot_drain = [&] {
        hangs = has_hanging_transaction(asked);
        return hangs || has_failed();
      };
      if (StepResult promoted = repeat("the promotion", send, cannot_drain); !promoted) return promoted;
    }
    if (is_overtaken()) return {};
    if (hangs || has_failed()) {
      step_.note(hangs ? "a transaction hangs at the source, so the operator fails over"
                       : "a mirror has failed, so the operator fails over");
      return fail_over();
    }
    const OffsetsByGroup mirrored = await_cutover();
    if (is_overtaken()) return {};
    const bool may_have_lost_commits = std::ranges::any_of(
        committed, [&](const auto& one) { return link_.model.history.group_intact_since(one.first.first) > asked; });
    move_clients("promotion", heads, mirrored);
    if (may_have_lost_commits) committed = surviving_offsets(committed, await_group_offsets(step_.admin().cluster()));
    judge_promotion(heads, committed, mirrored);
    return {};
  }

  [[nodiscard]] StepResult fail_over() {
    if (link_.has_moved || link_.fails_over) return {};
    link_.fails_over = true;
    leave_source();
    make_writable();
    StepResult result = repeat("the failover", [&](Instant deadline) { return links_.fail_over(name_, {}, deadline); });
    if (!result) return result;
    const Heads heads = source_heads();
    move_clients("failover", heads, await_cutover());
    return {};
  }

  // Returns the destination's group offsets. The destination has metadata when this returns.
  [[nodiscard]] OffsetsByGroup await_cutover() {
    OffsetsByGroup mirrored = await_group_offsets(admin_.cluster());
    step_.wait_until("a leader of each partition", [this] { return link_.mirrors.find_cutover_offsets(); });
    if (!link_.has_moved) judge_mirrored_offsets(link_, mirrored);
    return mirrored;
  }

  void judge_promotion(const Heads& heads, const OffsetsByGroup& committed, const OffsetsByGroup& mirrored) {
    const Check& check = link_.checks.promotion;
    for (const auto& [directory, head] : heads) {
      const MirroredPartition& partition = link_.mirrors.partitions().at(directory);
      if (partition.source_lost_records) continue;
      const Offset end = partition.own_from.value_or(Offset{0});
      check.expect(end >= partition.source.end_of(head), "records", partition.subject(),
                   "{} was promoted at offset {}, but the source had committed up to {}", partition.name.to_string(), end,
                   partition.source.end_of(head));
    }
    // A commit without a response may still have been applied later.
    OffsetsByGroup older = committed;
    std::erase_if(older, [&](const auto& one) { return mirrored.contains(one.first) && mirrored.at(one.first) > one.second; });
    const auto lost = find_unmirrored_offset(link_, older, mirrored);
    check.expect(!lost, "group_offset", {}, "after the promotion, {}", lost.value_or(""));
  }

  void count_redeliveries(const OffsetsByGroup& mirrored) {
    std::set<OffsetsByGroup::key_type> seen;
    for (const WorkloadPlan& workload : run_.plan.workloads) {
      for (const auto& [directory, partition] : link_.mirrors.partitions()) {
        if (!workload.group || !workload.uses(partition.name.topic) || !partition.own_from) continue;
        const OffsetsByGroup::key_type key{workload.group->name, partition.name};
        if (!seen.insert(key).second) continue;
        const PartitionId id = link_.model.history.partition_id(partition.name.topic, partition.name.partition.value());
        const std::int64_t processed = std::min(link_.groups.delivered.frontier(key.first, id), partition.own_from->value());
        const Offset resumed = mirrored.contains(key) ? mirrored.at(key) : partition.source_start;
        link_.impact.records_redelivered += std::max<std::int64_t>(0, processed - resumed.value());
      }
    }
  }

  void move_clients(std::string cutover, const Heads& heads, const OffsetsByGroup& mirrored) {
    LinkImpact& impact = link_.impact;
    impact.cutover = std::move(cutover);
    std::set<ProducerId> aborted;
    for (const auto& [directory, head] : heads) {
      const MirroredPartition& partition = link_.mirrors.partitions().at(directory);
      const std::int64_t lost = partition.source.records_missing(head, partition.mirrored);
      link_.lost_by_topic[partition.name.topic] += lost;
      impact.records_lost += lost;
      for (const CommittedLog::Step& step : partition.source.path_to(partition.mirrored)) {
        if (step.outcome == CommittedLog::Outcome::open) aborted.insert(partition.source[step.index].batch.producer);
      }
    }
    impact.transactions_aborted = std::ssize(aborted);
    count_redeliveries(mirrored);
    link_.has_moved = true;
    step_.note(fmt::format("the clients move to the destination, which lacks {}",
                           counted(impact.records_lost * run_.plan.scale, "committed record")));
    start_moved_clients(link_);
  }

  LinkRunState& link_;
  RunningStep& step_;
  Cluster& run_;
  const std::string name_{scenario_link_name};
  client::Admin admin_;
  client::LinkAdmin links_{admin_};
};

// ---- steps on the source ----

void write_to_source_topic(RunningStep& step, std::int32_t partitions, std::int64_t records) {
  runtime::World& world = step.cluster.control_world();
  client::ProducerOptions options;
  options.idempotence = false;
  options.linger = Duration{};
  options.request_timeout = options.delivery_timeout = options.block_max = link_request_timeout;
  std::optional<client::Producer> producer;
  ByteBuffer payload(payload_bytes_min);
  for (std::int64_t written = 0; written < partitions * records;) {
    // A new producer forgets a topic that was deleted or had fewer partitions.
    if (!producer) producer.emplace(world, step.cluster.cluster_options("operator", link_request_timeout), options);
    write_payload(
        payload,
        {.workload = link_workload, .sequence = static_cast<std::uint64_t>(written), .timestamp_ms = to_ms(world.wall_now())});
    const auto offset = producer->send_and_wait({.topic = step.spec.step.topic,
                                                 .partition = PartitionIndex{static_cast<std::int32_t>(written % partitions)},
                                                 .timestamp_ms = std::nullopt,
                                                 .key = ByteView{payload},
                                                 .value = ByteView{payload},
                                                 .headers = {}});
    if (offset) {
      ++written;
      continue;
    }
    producer.reset();
    step.wait(fmt::format("a write ({})", offset.error().to_string()));
  }
}

struct SourceTopicShape {
  Uuid id;
  std::int32_t partitions = 0;
};

SourceTopicShape await_source_topic(RunningStep& step) {
  while (true) {
    if (const auto topic = step.image()->find(step.spec.step.topic)) {
      return {.id = topic->id, .partitions = static_cast<std::int32_t>(topic->partitions.size())};
    }
    step.wait("the topic");
  }
}

// `repeated` is the error that a retry gets if an earlier attempt has succeeded.
StepResult change_source_topic(RunningStep& step, const std::string& what, protocol::ErrorCode repeated,
                               const std::function<client::Result<client::Outcome>(Instant)>& send) {
  while (true) {
    bool is_repeat = false;
    const client::Outcome outcome = step.request(what, [&](Instant deadline) {
      auto result = send(deadline);
      is_repeat = result && result->code == repeated;
      return is_repeat ? client::Outcome{} : result;
    });
    if (outcome.done()) return {};
    if (outcome.code != protocol::ErrorCode::invalid_replication_factor) return std::unexpected(error_text(outcome));
    step.wait("enough brokers");
  }
}

StepResult add_source_partitions(RunningStep& step, Random& random) {
  const std::string& topic = step.spec.step.topic;
  const std::int64_t count = step.spec.value("count").draw(random);
  step.begin(fmt::format("add {} to {}", counted(count, "partition"), topic), "brokers");
  const auto total = static_cast<std::int32_t>(await_source_topic(step).partitions + count);
  StepResult result =
      change_source_topic(step, "the new partitions", protocol::ErrorCode::invalid_partitions,
                          [&](Instant deadline) { return step.admin().create_partitions(topic, total, deadline); });
  if (result) write_to_source_topic(step, total, step.spec.value("records").draw(random));
  return result;
}

// A broker may still forward an attempt that has timed out. A deletion by name would then delete the topic's successor.
StepResult delete_source_topic(RunningStep& step, Uuid id) {
  const auto is_deleted = [&] { return step.image()->find(id) == nullptr; };
  const client::Outcome outcome = step.request("the deletion", [&](Instant deadline) -> client::Result<client::Outcome> {
    if (is_deleted()) return client::Outcome{};
    protocol::DeleteTopicsRequest request;
    request.timeout_ms = static_cast<std::int32_t>(to_ms(link_request_timeout));
    auto& topic = request.topics.emplace_back();
    topic.name.reset();
    topic.topic_id = id;
    const auto connection = step.admin().cluster().controller_connection(deadline);
    if (!connection) return std::unexpected(connection.error());
    const auto response = (*connection)->call(request, deadline);
    if (!response) {
      (*connection)->close();
      return std::unexpected(response.error());
    }
    const auto& result = response->responses.at(0);
    return client::Outcome{.name = step.spec.step.topic,
                           .code = protocol::error_from_wire(result.error_code),
                           .message = result.error_message.value_or("")};
  });
  if (!outcome.done()) return std::unexpected(error_text(outcome));
  step.wait_until("the deletion", is_deleted);
  return {};
}

StepResult recreate_source_topic(RunningStep& step, Random& random) {
  const TopicPlan& plan = *std::ranges::find(step.cluster.plan.topics, step.spec.step.topic, &TopicPlan::name);
  const std::int64_t records = step.spec.value("records").draw(random);
  step.begin("delete and re-create " + plan.name, "brokers");
  const auto [id, partitions] = await_source_topic(step);
  write_to_source_topic(step, partitions, records);
  step.sleep(step.spec.value("pause").draw_duration(random));
  const auto only = [](const client::Result<std::vector<client::Outcome>>& outcomes) -> client::Result<client::Outcome> {
    if (!outcomes) return std::unexpected(outcomes.error());
    return outcomes->front();
  };
  StepResult result = delete_source_topic(step, id);
  if (!result) return result;
  const std::array again{client::NewTopic{
      .name = plan.name, .partitions = partitions, .replication_factor = plan.replication, .configs = plan.config}};
  result = change_source_topic(step, "the new topic", protocol::ErrorCode::topic_already_exists,
                               [&](Instant deadline) { return only(step.admin().create_topics(again, deadline)); });
  // The new log is longer, so that its offsets alone do not reveal the change.
  if (result) write_to_source_topic(step, partitions, 2 * records);
  return result;
}

}  // namespace

client::LinkSettings scenario_link_settings(const Cluster& run) {
  std::vector<std::string> servers;
  for (const runtime::Endpoint& endpoint : run.cluster_options("link", link_request_timeout).bootstrap) {
    servers.push_back(fmt::format("{}:{}", endpoint.host, endpoint.port));
  }
  client::LinkSettings settings{{"bootstrap.servers", fmt::format("{}", fmt::join(servers, ","))},
                                {"topics", fmt::format("{}", fmt::join(run.plan.link->topics, ","))}};
  for (const auto& [key, value] : run.plan.link->config) settings[key] = value.to_string();
  return settings;
}

bool is_transient(const client::LinkError& error) {
  // Without a code, a delayed copy of an earlier request has cancelled the operation.
  return error.kind != client::LinkError::Kind::rejected || error.code == protocol::ErrorCode::none ||
         protocol::is_retriable(error.code);
}

StepResult run_link_step(LinkRunState& link, RunningStep& step, Random& random) {
  if (step.spec.kind == FaultKind::add_partitions) return step.exclusively([&] { return add_source_partitions(step, random); });
  if (step.spec.kind == FaultKind::recreate_topic) return step.exclusively([&] { return recreate_source_topic(step, random); });
  return LinkOperator{link, step}.run();
}

}  // namespace squall::scenarios

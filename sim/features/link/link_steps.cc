#include "sim/features/link/link_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "core/base/plural.h"
#include "core/base/reached.h"
#include "core/protocol/messages/delete_topics.h"
#include "raft/metadata/links.h"
#include "sim/engine/operator/procedures.h"
#include "sim/features/groups/history/group_checks.h"
#include "sim/features/link/destination_audit.h"
#include "sim/features/records/record_clients.h"
#include "sim/features/transactions/history/transaction_checks.h"
#include "sim/scenario/plan/security.h"
#include "sim/verdict/impact/meter.h"
#include "sim/world/tls_store.h"

namespace squall::scenarios {
namespace {

constexpr Duration transaction_expiry_margin = std::chrono::seconds{20};

// Steps on the destination.
class LinkOperator {
 public:
  LinkOperator(LinkRunState& link, RunningStep& step)
      : link_{link},
        step_{step},
        source_{link.source},
        admin_{source_.control_world(), link.destination.cluster_options("operator", link_request_timeout)} {}

  [[nodiscard]] StepResult run() {
    StepResult result = carry_out();
    admin_.close();
    return result;
  }

 private:
  using Heads = std::map<std::string, BatchTree::Index>;  // of the source, by directory name

  [[nodiscard]] StepResult carry_out() {
    switch (step_.spec.kind) {
      case FaultKind::create_link: return create();
      case FaultKind::pause_link:
        step_.begin("pause the link", {"destination"});
        return switch_link([&](Instant deadline) { return links_.pause(name_, {}, deadline); });
      case FaultKind::resume_link:
        step_.begin("resume the link", {"destination"});
        return switch_link([&](Instant deadline) { return links_.resume(name_, {}, deadline); });
      case FaultKind::promote: return promote();
      default: step_.begin("fail over to the destination", {"destination"}); return fail_over();
    }
  }

  // It may never serve a mirror again, so a step is rejected once it has waited for half of its time after the heal.
  [[nodiscard]] bool is_destination_lost() const {
    const Instant patience = source_.begun + source_.scenario.run.duration + link_.from.run.faults.steps().time_limit() / 2;
    return is_beyond_repair(link_.to.run.model.atlas) && source_.now() >= patience;
  }
  [[nodiscard]] static bool is_beyond_repair(const Atlas& atlas) {
    return atlas.metadata_destroyed() || atlas.are_znodes_lost() || !atlas.beyond_repair().empty();
  }
  [[nodiscard]] static StepResult destination_lost() {
    return std::unexpected("the destination cannot be repaired after a storage fault");
  }
  void await(const std::string& what, const std::function<bool()>& done) {
    step_.wait_until(what, [&] { return done() || is_destination_lost(); });
  }
  [[nodiscard]] bool moves(const WorkloadPlan& workload) const {
    return std::ranges::count(link_.destination.plan.workloads, workload.first_client, &WorkloadPlan::first_client) > 0;
  }

  // Sends until the request succeeds, fails for good, or `is_obsolete` (may be empty).
  template <class Send>
  [[nodiscard]] StepResult repeat(std::string_view what, const Send& send, const std::function<bool()>& is_obsolete = {}) {
    while (true) {
      const auto result = send(source_.control_world().now() + link_request_timeout);
      if (result || (is_obsolete && is_obsolete())) return {};
      if (is_destination_lost()) return destination_lost();
      if (!is_transient(result.error())) return std::unexpected(result.error().message);
      step_.wait(fmt::format("{} ({})", what, result.error().message));
    }
  }

  // One at a time, and none during a cutover, which a resumption would cancel.
  template <class Send>
  [[nodiscard]] StepResult switch_link(const Send& send) {
    await_link();
    if (link_.mirrors.is_writable()) return {};
    link_.is_switching = true;
    StepResult result = repeat("the link's new state", send);
    link_.is_switching = false;
    return result;
  }

  void await_link() {
    await("the link", [this] { return link_.created_at && !link_.is_switching; });
  }

  [[nodiscard]] StepResult create() {
    step_.begin("create the link", {"destination"});
    const client::LinkSettings settings = scenario_link_settings(source_);
    StepResult result = repeat("the link", [&](Instant deadline) { return links_.create(name_, settings, deadline); });
    if (result) link_.created_at = source_.now();
    return result;
  }

  [[nodiscard]] bool any_mirror(const std::function<bool(const std::optional<raft::MirrorImage>&)>& matches) const {
    const auto image = link_.mirrors.image();
    return image != nullptr && std::ranges::any_of(source_.plan.link->topics, [&](const std::string& topic) {
             return matches(raft::find_mirror(*image, topic));
           });
  }

  [[nodiscard]] Heads source_heads() const {
    Heads heads;
    for (const auto& [directory, partition] : link_.mirrors.partitions()) heads[directory] = partition.source.head();
    return heads;
  }

  [[nodiscard]] OffsetsByGroup await_group_offsets(client::Cluster& cluster, const std::function<bool()>& is_obsolete = {}) {
    while (!is_destination_lost() && !(is_obsolete && is_obsolete())) {
      if (auto offsets = fetch_group_offsets(link_, cluster)) return *std::move(offsets);
      step_.wait("the offsets of the groups");
    }
    return {};
  }

  void leave_source() {
    if (!link_.outage_began) link_.outage_began = source_.region_lost_at.value_or(source_.now());
    const Duration elapsed = source_.now() - source_.begun;
    for (WorkloadPlan& workload : source_.plan.workloads) {
      if (!moves(workload)) continue;
      workload.stop = std::min(workload.stop.value_or(elapsed), elapsed);
      if (!workload.group) continue;
      for (const std::string& topic : workload.all_topics())
        link_.from.impact.consumer(workload).unsubscribe(topic, source_.now());
    }
  }

  void make_writable() {
    await_link();
    link_.mirrors.make_writable();
  }

  // A table client goes on reading until the end of the run.
  [[nodiscard]] bool have_source_clients_stopped() const {
    return std::ranges::all_of(source_.clients, [this](const auto& client) {
      const WorkloadPlan& workload = source_.plan.workloads[client->workload];
      return client->finished || workload.table || !moves(workload);
    });
  }

  // A source that has lost its coordinator's state may never end a transaction, and a drain rightly waits for it. Without a
  // permitted loss, the promotion must finish.
  [[nodiscard]] bool has_hanging_transaction(Instant clients_stopped) {
    Duration timeout{};
    for (const WorkloadPlan& workload : source_.plan.workloads) timeout = std::max(timeout, workload.transactions.timeout);
    const auto lags = [](const auto& entry) {
      const MirroredPartition& one = entry.second;
      return !one.lost_from && one.source.end_of(one.source.head()) > std::max(one.mirror_end, one.source_start);
    };
    if (!source_.plan.has_transactions() || !link_.from.transactions.may_hang() ||
        source_.now() < clients_stopped + timeout + transaction_expiry_margin ||
        std::ranges::any_of(link_.mirrors.partitions(), lags)) {
      return false;
    }
    if (link_.mirrors.source_has_open_transaction()) return true;
    client::Cluster& source = step_.admin().cluster();
    return fetch_group_offsets(link_, source) && !fetch_group_offsets(link_, source, /*require_stable=*/true);
  }

  [[nodiscard]] StepResult promote() {
    step_.begin("promote the mirrors", {"destination"});
    const auto is_overtaken = [this, patience = source_.now() + settle_limit] {
      return link_.fails_over || (is_beyond_repair(link_.from.run.model.atlas) && source_.now() >= patience);
    };
    const auto has_failed = [&] {
      return is_overtaken() || any_mirror([](const auto& one) { return one && one->state == raft::MirrorState::failed; });
    };
    await("a mirror of each topic",
          [&] { return is_overtaken() || (link_.mirrors.image() != nullptr && !any_mirror(std::logical_not{})); });
    leave_source();
    await("the source's clients to stop", [&] { return is_overtaken() || have_source_clients_stopped(); });
    const Instant asked = source_.now();
    const OffsetsByGroup committed = await_group_offsets(step_.admin().cluster(), is_overtaken);
    // No run lasts as long as the default retention.
    const OffsetsByGroup earlier = source_.plan.broker_value("offsets.retention.minutes")
                                       ? fetch_group_offsets(link_, admin_.cluster()).value_or(OffsetsByGroup{})
                                       : committed;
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
    if (link_.fails_over) return {};
    if (hangs || has_failed()) {
      step_.note(hangs ? "a transaction hangs at the source, so the operator fails over"
                       : "a mirror has failed or cannot drain, so the operator fails over");
      return fail_over();
    }
    const OffsetsByGroup mirrored = await_cutover();
    if (link_.fails_over) return {};
    if (is_destination_lost()) return destination_lost();
    move_clients("promotion", heads, mirrored);
    judge_promoted_records(heads);
    const OffsetsByGroup later = committed == mirrored ? committed : await_group_offsets(step_.admin().cluster(), is_overtaken);
    for (const auto& [key, offset] : committed) {
      const Offset copy = offset_in(mirrored, key);
      // An offset may also expire at the source during the drain. The source's own checks judge that.
      const Offset after = is_overtaken() && later.empty() ? offset : offset_in(later, key);
      const bool is_valid = after == no_offset ? is_copy_of_expired_offset(copy, offset_in(earlier, key), offset)
                                               : is_drained_offset(copy, offset, after);
      link_.checks.promotion.during(asked).expect(is_valid, "group_offset", link_.mirrors.find(key.second)->subject(key.first),
                                                  "after the promotion, {}", unmirrored_offset_text(key, offset, copy));
    }
    return {};
  }

  [[nodiscard]] StepResult fail_over() {
    if (link_.has_moved() || link_.fails_over) return {};
    link_.fails_over = true;
    leave_source();
    make_writable();
    StepResult result = repeat("the failover", [&](Instant deadline) { return links_.fail_over(name_, {}, deadline); });
    if (!result) return result;
    const Heads heads = source_heads();
    const OffsetsByGroup mirrored = await_cutover();
    if (is_destination_lost()) return destination_lost();
    move_clients("failover", heads, mirrored);
    return {};
  }

  // Returns the destination's group offsets. The destination has metadata when this returns.
  [[nodiscard]] OffsetsByGroup await_cutover() {
    OffsetsByGroup mirrored = await_group_offsets(admin_.cluster());
    const auto has_leaders = [this] { return link_.mirrors.find_cutover_offsets(); };
    await("a leader of each partition", has_leaders);
    // The clients also need the topics that have no mirror.
    std::string why;
    await("the topics of the moved clients", [&] {
      runtime::World& world = source_.control_world();
      const auto image = link_.mirrors.image();
      const auto exists = [&](const TopicPlan& topic) { return image != nullptr && image->find(topic.name) != nullptr; };
      if (std::ranges::all_of(link_.destination.plan.topics, exists)) return has_leaders();
      (void)create_declared_topics(link_.destination, link_.to.metadata, world, world.now() + link_request_timeout, why);
      return false;
    });
    if (!link_.has_moved()) judge_mirrored_offsets(link_, mirrored);
    return mirrored;
  }

  void judge_promoted_records(const Heads& heads) {
    for (const auto& [directory, head] : heads) {
      const MirroredPartition& partition = link_.mirrors.partitions().at(directory);
      const Offset end = partition.own_from.value_or(Offset{0});
      const auto require = [&](std::string_view code, Offset committed) {
        link_.mirrors.since_cutover(link_.checks.promotion)
            .expect(end >= committed, code, partition.subject(),
                    "{} was promoted at offset {}, but the source had committed up to {}", partition.name.to_string(), end,
                    committed);
      };
      require("records", partition.source.end_of(head));
      if (partition.lost_from) require("surviving_records", std::min(*partition.lost_from, partition.source.end_of(head)));
    }
  }

  // The destination's checks start from the records and group offsets that it has now.
  void hand_over(const OffsetsByGroup& mirrored) {
    ClusterModel& model = link_.to.run.model;
    GroupChecks& groups = link_.to.groups;
    model.next_client = link_.from.run.model.next_client;  // so that no new record has the tag of a mirrored one
    for (TopicPlan& topic : link_.destination.plan.topics) {
      topic.age_max = std::ranges::find(source_.plan.topics, topic.name, &TopicPlan::name)->age_max;
    }
    for (const auto& [directory, partition] : link_.mirrors.partitions()) {
      const PartitionId id = model.track(partition.name.topic, partition.name.partition.value());
      model.history.partition(id).inherit(partition.inherited_end.value(),
                                          partition.source.preloaded_end(partition.mirrored).value());
      groups.commits.position_reached(id, partition.inherited_end.value());
      for (const auto& [key, offset] : mirrored) {
        if (key.second == partition.name && offset > partition.inherited_end)
          reached<"regression: a log ends below a copied group offset">();
      }
      for (const WorkloadPlan& workload : link_.destination.plan.workloads) {
        if (!workload.group || !workload.from_earliest) continue;
        // After a loss, a group resumes beyond the log's end. mirrored_offsets_valid checks that the loss is permitted.
        const auto commit = mirrored.find({workload.group->name, partition.name});
        const Offset first =
            commit == mirrored.end() ? partition.inherited_end : std::max(partition.inherited_end, commit->second);
        groups.delivered.begins(workload.group->name, id, first.value());
      }
    }
    for (const auto& [key, offset] : mirrored) {
      const PartitionId id = model.track(key.second.topic, key.second.partition.value());
      const GroupCommit commit{
          .group = key.first, .partition = id, .generation = 0, .offset = offset.value(), .at = source_.now()};
      // A source client reached it, as mirrored_offsets_valid has checked. A power cut may have shortened the log since.
      groups.commits.position_reached(id, offset.value());
      groups.commits.sent(commit);
      groups.commits.done(model.history, commit);
      link_.to.transactions.offset_inherited({.group = key.first, .partition = id, .offset = offset.value()});
    }
    link_.to.run.start_clients();
    for (const auto& client : link_.destination.clients) {
      const WorkloadPlan& workload = link_.destination.plan.workloads[client->workload];
      if (source_.now() >= source_.begun + workload.start) link_.awaited.push_back(client.get());
    }
  }

  void count_redeliveries(const OffsetsByGroup& mirrored) {
    std::set<OffsetsByGroup::key_type> seen;
    for (const WorkloadPlan& workload : source_.plan.workloads) {
      for (const auto& [directory, partition] : link_.mirrors.partitions()) {
        if (!workload.group || !workload.uses(partition.name.topic) || !partition.own_from) continue;
        const OffsetsByGroup::key_type key{workload.group->name, partition.name};
        if (!seen.insert(key).second) continue;
        const PartitionId id =
            link_.from.run.model.history.partition_id(partition.name.topic, partition.name.partition.value());
        const std::int64_t processed =
            std::min(link_.from.groups.delivered.frontier(key.first, id), partition.own_from->value());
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
      for (const BatchTree::Step& step : partition.source.path_to(partition.mirrored)) {
        if (step.outcome == BatchOutcome::open) aborted.insert(partition.source.batch(step.index).producer);
      }
    }
    impact.transactions_aborted = std::ssize(aborted);
    count_redeliveries(mirrored);
    step_.note(fmt::format("the clients move to the destination, which lacks {}",
                           counted(impact.records_lost * source_.plan.scale, "committed record")));
    hand_over(mirrored);
  }

  LinkRunState& link_;
  RunningStep& step_;
  Cluster& source_;
  const std::string name_{scenario_link_name};
  client::Admin admin_;
  client::LinkAdmin links_{admin_};
};

// The link is the source's super user.
void add_link_credentials(const SecuritySpec& security, client::LinkSettings& settings) {
  settings["security.protocol"] = security.protocol;
  if (security.uses_tls()) {
    settings["ssl.truststore.type"] = "PEM";
    settings["ssl.truststore.certificates"] = sim::trust_store_text({std::string{cluster_authority}});
  }
  if (security.uses_sasl()) {
    settings["sasl.mechanism"] = "PLAIN";
    settings["sasl.jaas.config"] =
        fmt::format(R"(org.apache.kafka.common.security.plain.PlainLoginModule required username="{}" password={};)",
                    super_user, jaas_quoted(first_password_of(security, super_user)));
  } else if (security.uses_tls()) {
    settings["ssl.keystore.type"] = "PEM";
    settings["ssl.keystore.key"] = settings["ssl.keystore.certificate.chain"] =
        server_key_store({.id = no_node, .name = "link"});
  }
}

// ---- steps on the source ----

void write_to_source_topic(RunningStep& step, std::int32_t partitions, std::int64_t records) {
  runtime::World& world = step.cluster.control_world();
  client::ProducerOptions options;
  options.idempotence = false;
  options.linger = Duration{};
  options.request_timeout = options.delivery_timeout = options.block_max = link_request_timeout;
  std::optional<client::Producer> producer;
  for (std::int64_t written = 0; written < partitions * records;) {
    // A new producer forgets a topic that was deleted or had fewer partitions.
    if (!producer) producer.emplace(world, step.cluster.cluster_options("operator", link_request_timeout), options);
    const RecordTag tag{
        .workload = probe_workload, .sequence = static_cast<std::uint64_t>(written), .timestamp_ms = to_ms(world.wall_now())};
    const auto offset = write_probe_record(
        *producer, {step.spec.step.topic, PartitionIndex{static_cast<std::int32_t>(written % partitions)}}, tag);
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

StepResult add_source_partitions(RunningStep& step, Random& random) {
  const std::string& topic = step.spec.step.topic;
  const std::int64_t count = step.spec.value("count").draw(random);
  step.begin(fmt::format("add {} to {}", counted(count, "partition"), topic), {"brokers"});
  const auto total = static_cast<std::int32_t>(await_source_topic(step).partitions + count);
  StepResult result = change_topic(step, "the new partitions", protocol::ErrorCode::invalid_partitions,
                                   [&](Instant deadline) { return step.admin().create_partitions(topic, total, deadline); });
  if (result) write_to_source_topic(step, total, step.spec.value("records").draw(random));
  return result;
}

StepResult recreate_source_topic(RunningStep& step, Random& random) {
  const TopicPlan& plan = *std::ranges::find(step.cluster.plan.topics, step.spec.step.topic, &TopicPlan::name);
  const std::int64_t records = step.spec.value("records").draw(random);
  step.begin("delete and re-create " + plan.name, {"brokers"});
  const auto [id, partitions] = await_source_topic(step);
  write_to_source_topic(step, partitions, records);
  step.sleep(step.spec.value("pause").draw_duration(random));
  StepResult result = replace_topic(step, id, partitions);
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
  if (run.plan.security) add_link_credentials(*run.plan.security, settings);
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

#include "sim/features/applications/feed/feeds.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "core/base/plural.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/feed/bad_input.h"
#include "sim/features/applications/feed/feeder.h"
#include "sim/features/applications/topics/topic_copies.h"
#include "sim/scenario/plan/freeze.h"
#include "sim/verdict/impact/loss_cause.h"
#include "sim/verdict/impact/meter.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {

struct Feeds::State {
  ClusterRun& run;
  ImpactMeter& meter;
  std::deque<Feeder> feeders{};
  std::map<std::size_t, runtime::FiberId> running{};  // by feeder
  std::vector<Loss> losses{};
  bool is_audited = false;

  void start(void (Feeder::*task)(runtime::World&)) {
    runtime::World& world = run.cluster.control_world();
    for (std::size_t at = 0; at < feeders.size(); ++at) {
      running[at] = world.spawn("feed", [this, &world, task, at] {
        (feeders[at].*task)(world);
        running.erase(at);
      });
    }
  }

  // Waits for as long as records are acknowledged. Returns what keeps a feed from ending, or nothing.
  std::string await_end(std::string_view phase) {
    for (std::int64_t before = -1; !running.empty() && !run.stopped();) {
      std::int64_t deliveries = 0;
      for (const Feeder& feeder : feeders) deliveries += feeder.deliveries();
      if (std::exchange(before, deliveries) == deliveries) {
        const Feeder& stuck = feeders[running.begin()->first];
        for (const auto& [at, fiber] : running) run.cluster.control_world().cancel(fiber);
        return fmt::format("{} cannot write its records: {}", stuck.name(),
                           stuck.last_error().empty() ? "a partition has no leader" : stuck.last_error());
      }
      run.driver.run_until(phase, run.cluster.now() + stop_limit, [this] { return running.empty(); });
    }
    return {};
  }

  void finish() {
    if (std::string problem = await_end(workloads_end_phase); !problem.empty())
      return run.hooks.add_unmet_requirement(std::move(problem));
    for (const Feeder& feeder : feeders) {
      if (feeder.failed() == 0) continue;
      const std::string text =
          fmt::format("{} failed to write {}: {}", feeder.name(), counted(feeder.failed(), "record"), feeder.last_error());
      feeder.acknowledged().empty() ? run.hooks.add_unmet_requirement(text) : meter.add_note(text);
    }
  }

  void add_loss(const std::string& topic, const Feeder::Acknowledged& record) {
    const std::string name = fmt::format("{}/{}", topic, record.partition);
    auto loss = std::ranges::find(losses, name, &Loss::partition);
    if (loss == losses.end()) {
      loss = losses.insert(loss, {.partition = name,
                                  .first_offset = record.offset,
                                  .cause = latest_storage_harm(run.cluster.target.fault_statistics().entries()),
                                  .first_acked = record.at,
                                  .at = run.cluster.now()});
      const EventSubject log = EventSubject::of_partition(topic, record.partition);
      for (const RecordedEvent& event : meter.journal().entries()) {
        if (event.is_unclean_election() && event.subject == log && event.at >= record.at)
          loss->cause = LossCause::unclean_election;
      }
    }
    ++loss->records;
    loss->last_offset = std::max(loss->last_offset, record.offset);
    loss->last_acked = record.at;
  }

  // A record is lost if the log ends before it or has another in its place. Retention and compaction leave only gaps.
  void audit() {
    const auto is_fed = [this](const std::string& topic) {
      return std::ranges::count(run.cluster.scenario.feeds, topic, &FeedSpec::topic) > 0;
    };
    LeaderLogs leaders{run};
    leaders.follow(is_fed);
    leaders.catch_up();
    TopicCopies logs{run.cluster, leaders, is_fed};
    logs.poll();
    is_audited = logs.gap().empty();
    for (const Feeder& feeder : feeders) {
      const auto topic = logs.topics().find(feeder.spec().topic);
      for (const Feeder::Acknowledged& record : feeder.acknowledged()) {
        if (feeder.is_deleted(record) || topic == logs.topics().end() || record.partition >= std::ssize(topic->second))
          continue;
        const TopicCopies::Partition& log = topic->second[static_cast<std::size_t>(record.partition)];
        const UserRecord* const stored = log.copy.find(record.offset);
        const bool is_replaced = stored != nullptr && fed_record_digest(*stored) != record.digest;
        if (log.is_current && (is_replaced || record.offset >= log.status.log_end.value())) add_loss(topic->first, record);
      }
    }
  }

  void add_to(Impact& impact) {
    const auto row_of = [&](const std::string& name) -> PartitionImpact& {
      const auto row = std::ranges::find(impact.partitions, name, &PartitionImpact::partition);
      return row != impact.partitions.end() ? *row : impact.partitions.emplace_back(PartitionImpact{.partition = name});
    };
    impact.complete &= is_audited;
    for (Feeder& feeder : feeders) {
      impact.records_acked += std::ssize(feeder.acknowledged());
      impact.records_failed += feeder.failed();
      if (!feeder.file_note().empty())
        impact.notes.push_back(fmt::format("in the file of {}, {}", feeder.name(), feeder.file_note()));
      std::map<std::int32_t, Load> loads;
      for (const Feeder::Acknowledged& record : feeder.acknowledged()) {
        ++loads[record.partition].records;
        loads[record.partition].bytes += record.bytes;
      }
      for (auto& [partition, outages] : feeder.outages()) {
        PartitionImpact& row = row_of(fmt::format("{}/{}", feeder.spec().topic, partition));
        row.load = {row.load.records + loads[partition].records, row.load.bytes + loads[partition].bytes};
        outages.close(run.cluster.now());
        row.write_outage = std::max(row.write_outage, outages.log().longest);
        impact.write_outage = std::max(impact.write_outage, row.write_outage);
        for (const auto& [begin, end] : outages.log().listed)
          impact.outages.push_back({row.partition, OutageKind::write, begin, end});
      }
    }
    for (const Loss& loss : losses) {
      row_of(loss.partition).lost += loss.records;
      impact.records_lost += loss.records;
      impact.losses.push_back(loss);
    }
  }
};

Feeds::Feeds(ClusterRun& run, ImpactMeter& impact) {
  if (run.cluster.scenario.feeds.empty() || !run.cluster.plan.is_first_cluster()) return;
  state_ = std::make_unique<State>(run, impact);
  State& state = *state_;
  for (FeedSpec& spec : freeze(run.cluster.scenario, run.cluster.seed).feeds)
    state.feeders.emplace_back(run.cluster, impact, std::move(spec), state.feeders.size() + 1);
  const auto preload = [&state, &run] {
    if (run.hooks.error()) return;
    state.start(&Feeder::preload);
    if (std::string problem = state.await_end(set_up_phase); !problem.empty())
      run.hooks.reject({run.cluster.scenario.file, {}, "workload.preload", std::move(problem)});
  };
  run.hooks.on(RunStage::track, preload, Turn::late);
  run.hooks.on(RunStage::started, [&state] { state.start(&Feeder::run); });
  run.hooks.on(
      RunStage::writers_stop,
      [&state] {
        state.finish();
        state.audit();
      },
      Turn::early);
  run.faults.steps().add_procedure(FaultKind::bad_input, [&state](RunningStep& step, auto /*targets*/, Random& random) {
    const auto has_topic = [&](const Feeder& one) { return one.spec().topic == step.spec.step.topic; };
    return run_bad_input(step, *std::ranges::find_if(state.feeders, has_topic), random);
  });
  impact.on_finish([&state](Impact& total) { state.add_to(total); });
}

Feeds::~Feeds() = default;

void Feeds::slow_down(std::int64_t rate, Duration time) {
  if (!state_) return;
  for (Feeder& feeder : state_->feeders) feeder.slow_down(rate, time);
}

void Feeds::topic_deleted(const std::string& topic) {
  if (!state_) return;
  for (Feeder& feeder : state_->feeders) {
    if (feeder.spec().topic == topic) feeder.topic_deleted();
  }
}

}  // namespace squall::scenarios

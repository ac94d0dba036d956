// What follows a rare state: a few steps, aimed at its node and partition, that make a latent error visible.
// Only stored corpus runs have such steps: the search adds none.
// No step adds a client, because that would change the run before the state.
#include <algorithm>
#include <utility>

#include "sim/runner/generator/shared_parts.h"

namespace squall::generator {
namespace {

class ContinuationWriter {
 public:
  // A stored moment may come from an older generator, so the draft need not have its node or partition.
  ContinuationWriter(Draft& draft, const Moment& from) : draft_{draft}, at_{std::min(from.at, draft.duration)} {
    if (draft.tables.contains("link") && from.node.starts_with("destination")) node_ = "destination(any.broker)";
    for (const auto& [role, count] :
         {std::pair{"broker", draft.brokers}, {"controller", draft.controllers}, {"zookeeper", draft.ensemble}}) {
      for (std::int64_t number = 1; number <= count; ++number) {
        if (from.node == role + ("-" + std::to_string(number))) node_ = role + ("." + std::to_string(number));
      }
    }
    for (const Topic& topic : draft.topics) {
      if (topic_ == nullptr || from.partition.substr(0, from.partition.rfind('-')) == topic.name) topic_ = &topic;
    }
  }

  // Each step starts after the one before it.
  void add_step(std::string name, const Choices& choices) {
    using std::chrono::microseconds;
    at_ += choices.percent("at once", 30) ? microseconds{1} : choices.scaled("delay", microseconds{50}, draft_.unit);
    if (at_ + draft_.share(10) >= draft_.duration) return;
    name_ = std::move(name);
    const std::int64_t rough = draft_.only_stops ? 0 : 1;
    const std::int64_t with_data = node_.starts_with("broker") ? rough : 0;
    using Writer = ContinuationWriter;
    const auto step =
        choices.weighted<void (Writer::*)(const Choices&)>("step", {{&Writer::restart, 6},
                                                                    {&Writer::lead, 5 * rough},
                                                                    {&Writer::lag, 4 * rough},
                                                                    {&Writer::grow, 2 * with_data},
                                                                    {&Writer::clean, allows_steps(draft_) ? 2 * with_data : 0},
                                                                    {&Writer::read, 2 * with_data}});
    (this->*step)(choices);
  }

 private:
  [[nodiscard]] std::string now() const { return std::to_string(at_ / std::chrono::microseconds{1}) + "us"; }

  void add_fault(std::string_view action, const Table& parameters, const std::string& suffix = {}) {
    draft_.faults.push_back(Table{}.word("name", name_ + suffix).word("at", now()).table(action, parameters));
  }

  void restart(const Choices& choices) {
    const Duration downtime = draft_.timer(choices, "downtime", 1, 150);
    Table stop = Table{}.word("node", node_).time("for", downtime);
    if (draft_.only_stops || choices.percent("keeps its cache", 50)) {
      add_fault(choices.one_of("stop", {"crash", "crash", "restart"}), stop);
    } else {
      add_fault("power_cut", choices.percent("drops all", 50) ? stop.number("kept", 0).number("torn", 0) : stop);
    }
    at_ += downtime;
  }

  // A controlled shutdown of the other brokers hands their partitions and coordinators to this one.
  void lead(const Choices& choices) {
    const Duration downtime = draft_.timer(choices, "downtime", 30, 250);
    if (node_.starts_with("broker") && draft_.brokers > 1) {
      for (std::int64_t number = 1; number <= draft_.brokers; ++number) {
        const std::string other = "broker." + std::to_string(number);
        if (other != node_)
          add_fault("restart", Table{}.word("node", other).time("for", downtime), "-" + std::to_string(number));
      }
    } else {
      const bool in_ensemble = node_.starts_with("zookeeper") || !draft_.has_brokers();
      const Table stop = Table{}.word("node", in_ensemble ? "zookeeper.leader" : "controller.active").time("for", downtime);
      add_fault(choices.one_of("stop", {"crash", "restart", "pause"}), stop);
    }
    at_ += downtime / 2;
  }

  void lag(const Choices& choices) {
    const Duration timeout = choices.one_of("timeout", draft_.timeouts);
    const Duration lasts = std::clamp(timeout * choices.between("share", 50, 200) / 100, draft_.share(10), draft_.duration / 3);
    if (choices.percent("network", 55)) {
      const Table links =
          Table{}.word("from", node_).word("to", choices.one_of("peers", {"all.servers", "all.nodes"})).time("for", lasts);
      add_fault(choices.one_of("cut", {"partition", "clog"}), links);
    } else {
      add_fault(choices.one_of("freeze", {"pause", "disk_stall"}), Table{}.word("node", node_).time("for", lasts));
    }
    if (choices.percent("waits for its end", 50)) at_ += lasts;
  }

  // Producers send a burst. Other writers continue while this step takes its time.
  void grow(const Choices& choices) {
    for (Table& workload : draft_.workloads) {
      const bool is_steady =
          workload.has("rate") && !workload.has("rate_changes") && !workload.has("start") && !workload.has("stop");
      if (!workload.has("produce") || !is_steady || at_ + draft_.unit >= draft_.duration) continue;
      const Table usual = Table{}.time("at", at_ + draft_.unit).raw("to", workload.find("rate")->scalar);
      workload.append("rate_changes", Table{}.word("at", now()).word("to", draft_.rate(choices.scaled("records", 40, 120))));
      workload.append("rate_changes", usual);
    }
    at_ += draft_.unit;
  }

  void clean(const Choices& choices) {
    Table config;
    config.millis("segment.ms", draft_.timer(choices, "roll", 20, 100));
    if (topic_->config.has("cleanup.policy")) {
      config.word("min.cleanable.dirty.ratio", "0");
    } else if (topic_ == &draft_.topics.front() && !topic_->config.has("remote.storage.enable")) {
      config.number("retention.bytes", draft_.size(choices, "retained", 0, 4096));
    }
    add_fault("alter_config", Table{}.word("topic", topic_->name).table("config", config));
    at_ += draft_.unit;
  }

  // Consumers start again from the beginning, and the broker must read from its disk.
  void read(const Choices& /*choices*/) {
    add_fault("drop_cache", Table{}.word("node", node_));
    for (Table& workload : draft_.workloads) {
      const bool can_seek = !workload.has("protocol") || !workload.find("protocol")->scalar.contains("share");
      if (workload.has("group") && workload.has("consume") && can_seek) {
        if (!workload.has("rewind_at")) workload.word("rewind_at", now());
      } else if (workload.has("consume") && workload.has("name")) {
        const std::string& quoted = workload.find("name")->scalar;
        const std::string name = quoted.substr(1, quoted.size() - 2);
        add_fault("kill_client", Table{}.word("node", "client(" + name + ")").time("for", draft_.share(1)), " " + name);
      }
    }
  }

  Draft& draft_;
  Duration at_;
  std::string node_ = "any.server";
  const Topic* topic_ = nullptr;
  std::string name_;  // of the current step
};

}  // namespace

void add_continuations(Draft& draft, const Choices& choices, std::span<const Recipe::Continuation> continuations) {
  std::uint64_t number = 0;
  for (const Recipe::Continuation& one : continuations) {
    const Choices own = choices.in("continuation", one.seed);
    ContinuationWriter writer{draft, one.from};
    for (std::int64_t steps = own.between("steps", 1, draft.only_stops ? 1 : 4); steps > 0; --steps) {
      ++number;
      writer.add_step("continuation-" + std::to_string(number), own.in("step", number));
    }
  }
}

}  // namespace squall::generator

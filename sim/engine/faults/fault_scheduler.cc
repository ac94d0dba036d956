#include "sim/engine/faults/fault_scheduler.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/events.h"
#include "sim/engine/supervisor.h"
#include "sim/scenario/language/fault_episodes.h"

namespace squall::scenarios {

FaultScheduler::FaultScheduler(Cluster& cluster, ClusterModel& model, CheckList& checks)
    : cluster_{cluster}, model_{model}, steps_{cluster, model, checks} {
  if (cluster.scenario.clients == Clients::outside) cluster.plan.faults.reserve(cluster.plan.faults.size() + added_faults_max);
  for (const FaultSpec& spec : cluster.plan.faults) {
    cluster.plan.is_first_cluster() ? arm(spec, "fault " + spec.name) : steps_.make_optional(spec.name);
  }
}

void FaultScheduler::add_cluster(FaultScheduler& other) {
  other.first_ = this;
  clusters_.push_back(&other);
}

FaultScheduler& FaultScheduler::owner_of(NodeIndex node) {
  const auto found = std::ranges::find_if(first_->clusters_, [node](const auto* one) { return one->cluster_.has_node(node); });
  return found == first_->clusters_.end() ? *first_ : **found;
}

std::vector<NodeIndex> FaultScheduler::select(const Selector& selector, Random& random,
                                              std::vector<std::string> Firing::* names) {
  const FaultScheduler& named = selector.in_destination ? *first_->clusters_.back() : *first_;
  std::vector<NodeIndex> nodes = named.roles_.select(selector, random, first_->firing_.*names);
  for (const NodeIndex node : nodes) {
    owner_of(node).is_selected_ = true;
    (names == &Firing::to ? first_->selected_.peers : first_->selected_.nodes).push_back(node);
  }
  return nodes;
}

void FaultScheduler::arm(const FaultSpec& spec, const std::string& stream) {
  Armed armed{.spec = &spec, .random = cluster_.target.fork_random(stream)};
  const bool again = spec.every.has_value() || spec.trigger != TriggerKind::at_time;
  armed.left = spec.times ? spec.times->draw(armed.random) : spec.every && again ? INT64_MAX : 1;
  armed_.push_back(armed);
}

void FaultScheduler::branch(std::uint64_t step) {
  std::vector<std::size_t> swarm;
  for (std::size_t index = 0; index < armed_.size(); ++index) {
    Armed& armed = armed_[index];
    armed.random = cluster_.target.fork_random("fault " + armed.spec->name);
    if (armed.spec->of_swarm) swarm.push_back(index);
  }
  if (!started_ || swarm.empty()) return;
  Random random = cluster_.target.fork_random(fmt::format("fault of a branch at {}", step));
  const std::size_t index = swarm[random.below(swarm.size())];
  // From within a request, 16 us, to within an election, half a second: each doubling as often.
  const Duration delay = std::chrono::microseconds{16 << random.below(16)};
  cluster_.target.after(delay, [this, index] { fire(index); });
}

void FaultScheduler::launch(ProgramFaults& programs) {
  programs_ = &programs;
  for (std::size_t index = 0; index < armed_.size(); ++index) {
    if (armed_[index].spec->at_launch) schedule(index, Duration{});
  }
}

void FaultScheduler::start() {
  started_ = true;
  for (std::size_t index = 0; index < armed_.size(); ++index) {
    const FaultSpec& spec = *armed_[index].spec;
    if (episode_of(spec) > 0) {
      steps_.make_optional(spec.name);  // `add` arms it, if the run reaches its episode
    } else if (!spec.at_launch) {
      await_trigger(index);
    }
  }
}

void FaultScheduler::await_trigger(std::size_t index) {
  Armed& armed = armed_[index];
  if (armed.spec->trigger == TriggerKind::on_event) {
    armed.events_needed = armed.spec->event_count.draw(armed.random);
    if (armed.spec->source == TriggerSource::event) {
      awaits_events_ = true;
    } else if (armed.spec->source == TriggerSource::disk || armed.spec->source == TriggerSource::probe) {
      // One observer serves all faults of a source.
      const bool is_observed = std::ranges::any_of(armed_, [&](const Armed& one) {
        return &one != &armed && one.events_needed > 0 && one.spec->source == armed.spec->source;
      });
      if (!is_observed) injector_->observe(armed.spec->source, [this](const NodeActivity& activity) { count(activity); });
    }
  }
  if (armed.spec->trigger != TriggerKind::at_time) return;
  Duration first = armed.spec->at.draw_duration(armed.random);
  if (armed.spec->every && first.count() == 0) first = armed.spec->every->draw_duration(armed.random);
  schedule(index, first);
}

void FaultScheduler::schedule(std::size_t index, Duration delay, EventNode event_node) {
  Armed& armed = armed_[index];
  if (over_ || armed.left <= 0 || armed.withdrawn) return;
  if (armed.left != INT64_MAX) --armed.left;
  delay += armed.spec->delay.draw_duration(armed.random);
  ++armed.scheduled;
  const auto action = [this, index, event_node] {
    --armed_[index].scheduled;
    fire(index, event_node);
  };
  if (event_node && delay == Duration{} && injector_ != nullptr) {
    ++immediate_firings_;
    return injector_->interrupt(action);
  }
  start_after(delay, action);
}

void FaultScheduler::on_fire(std::function<void(const Firing&)> observer) {
  if (!observer) return;
  on_fire_ = [earlier = std::move(on_fire_), added = std::move(observer)](const Firing& firing) {
    if (earlier) earlier(firing);
    added(firing);
  };
}

bool FaultScheduler::fire(std::size_t index, EventNode event_node) {
  if (over_ || armed_[index].withdrawn) return false;
  roles_.set_event_node(event_node);
  Armed& armed = armed_[index];
  const FaultSpec& spec = *armed.spec;
  firing_ = {};
  selected_ = {};
  for (FaultScheduler* one : clusters_) one->is_selected_ = !spec.node && !spec.from;
  firing_.fault = index;
  firing_.at = started_ ? cluster_.now() - cluster_.begun : Duration{};
  if (is_operator_step(spec.kind)) {
    start_step(index);
    return true;
  }
  const std::size_t injected = cluster_.target.fault_statistics().injected();
  const Injected strikes = inject(spec, armed.random);
  cluster_.target.fault_statistics().name_after(injected, fault_info(spec.kind).name);
  // The controller confirms a new topic before any node has applied it.
  const auto is_unknown = [this](const TopicPlan& topic) {
    return !cluster_.view().partition(topic.name, topic.partitions - 1);
  };
  if (strikes.empty() && started_ && firing_.at < std::chrono::seconds{1} && cluster_.plan.has_brokers() &&
      std::ranges::any_of(cluster_.plan.topics, is_unknown)) {
    ++armed.scheduled;
    cluster_.target.after(std::chrono::milliseconds{1}, [this, index, event_node] {
      --armed_[index].scheduled;
      fire(index, event_node);
    });
    return false;
  }
  if (strikes.empty()) cluster_.timeline.add_fault(cluster_.now(), spec.name, "no matching target").code = EntryCode::no_target;
  Duration longest{};
  for (const AppliedFault& one : strikes) {
    longest = std::max(longest, one.lasts);
    for (FaultScheduler* owner : clusters_) {
      if (owner->is_selected_) owner->model_.quiet.fault(spec.kind, cluster_.now(), one.lasts);
    }
    TimelineEntry& entry = cluster_.timeline.add_fault(cluster_.now(), spec.name, one.description, one.lasts, one.id);
    for (const auto* names : {&firing_.node, &firing_.from, &firing_.to}) {
      if (&one == &strikes.front()) entry.targets.insert(entry.targets.end(), names->begin(), names->end());
    }
    note_active(index, one);
  }
  firing_.lasts = longest;
  if (!strikes.empty()) record_fault(spec, strikes, longest);
  if (on_fire_ && !strikes.empty()) on_fire_(firing_);
  if (spec.kind != FaultKind::message_hold) {  // its followers wait for the message
    follow(spec.name, false);
    start_after(longest, [this, &armed] {
      if (!armed.withdrawn) follow(armed.spec->name, true);
    });
  }
  if (spec.every) schedule(index, spec.every->draw_duration(armed.random), event_node);
  return !strikes.empty();
}

void FaultScheduler::record_fault(const FaultSpec& spec, const std::vector<AppliedFault>& applied, Duration lasts) {
  RecordedFault& fault = cluster_.record.faults.emplace_back(std::move(selected_));
  fault.kind = spec.kind;
  fault.name = spec.name;
  fault.begin = cluster_.now();
  if (lasts > Duration{} || has_trait(spec.kind, FaultTrait::instantaneous)) fault.end = fault.begin + lasts;
  fault.first_id = applied.front().id;
  fault.last_id = fault.first_id == 0 ? 0 : static_cast<FaultId>(cluster_.target.fault_statistics().injected());
}

// `every` counts from the end of a step, so that a step never overlaps itself.
void FaultScheduler::start_step(std::size_t index) {
  Armed& armed = armed_[index];
  const FaultSpec& spec = *armed.spec;
  auto targets = spec.node ? select(*spec.node, armed.random, &Firing::node) : std::vector<NodeIndex>{};
  FaultScheduler& owner = spec.targets_destination() ? *clusters_.back() : owner_of(targets.empty() ? 0 : targets.front());
  steps_.make_optional(spec.name);  // it has started
  owner.steps_.start(spec, std::move(targets), armed.random, [this, index, &spec] {
    follow(spec.name, true);
    if (spec.every) schedule(index, spec.every->draw_duration(armed_[index].random));
  });
  if (on_fire_) on_fire_(firing_);
  follow(spec.name, false);
}

void FaultScheduler::follow(const std::string& name, bool end) {
  if (over_) return;
  for (std::size_t index = 0; index < armed_.size(); ++index) {
    const FaultSpec& spec = *armed_[index].spec;
    if (spec.trigger == TriggerKind::after_fault && spec.after == name && spec.after_end == end) schedule(index, Duration{});
  }
}

void FaultScheduler::event(const runtime::ProductEvent& event) {
  if (event.name == runtime::EventName::node_started) filter_.node_started(event.node);
  if (first_->awaits_events_) first_->count(event);
  // A disk call that failed before the heal may return after it. The server then gets the restart that the heal gave others.
  const bool fails_late = over_ && event.name == runtime::EventName::log_dir_failed && model_.quiet.had_disk_errors(event.node);
  if (fails_late && restarted_after_heal_.insert(event.node).second)
    cluster_.target.after(Duration{}, [this, node = event.node] { cluster_.target.request_stop(node); });
}

template <class Occurrence>
void FaultScheduler::count(const Occurrence& occurrence) {
  if (over_) return;
  for (std::size_t next = 0; Armed & armed : armed_) {
    const std::size_t index = next++;
    if (armed.left <= 0 || armed.events_needed == 0 || !owner_of(occurrence.node).filter_.matches(*armed.spec, occurrence))
      continue;
    if (cluster_.now() - cluster_.begun < armed.spec->since) continue;
    if (++armed.events_seen < armed.events_needed) continue;
    armed.events_seen = 0;
    armed.events_needed = armed.spec->event_count.draw(armed.random);
    schedule(index, Duration{}, occurrence.node);
  }
}

bool FaultScheduler::program_activity(const NodeActivity& activity) {
  const std::uint64_t before = immediate_firings_;
  count(activity);
  return immediate_firings_ > before;
}

void FaultScheduler::later(Duration lasts, std::function<void()> undo) {
  cluster_.target.after(lasts, [this, undo = std::move(undo)] {
    if (first_->pending_starts_.contains(cluster_.now())) return first_->waiting_ends_.push_back(undo);
    if (!over_) undo();
  });
}

void FaultScheduler::start_after(Duration delay, std::function<void()> start) {
  cluster_.target.after(delay, [this, pending = pending_starts_.insert(cluster_.now() + delay), start = std::move(start)] {
    pending_starts_.erase(pending);
    start();
    if (over_ || pending_starts_.contains(cluster_.now())) return;
    for (const auto& undo : std::exchange(waiting_ends_, {})) undo();
  });
}

void FaultScheduler::heal() {
  over_ = true;
  cluster_.faults_ended = true;
  restore_cluster();
}

bool FaultScheduler::disk_filled(NodeIndex node) {
  if (!filled_disks_.insert(node).second) return false;
  model_.quiet.fault(FaultKind::disk_capacity, cluster_.now(), over_ ? Duration{1} : Duration{});
  model_.quiet.fault_target(FaultKind::disk_capacity, node);
  cluster_.timeline.add(cluster_.now(), EntryKind::event, "its disk is full", cluster_.node_names[node]);
  if (over_) enlarge_filled_disks();
  return true;
}

// The other disks are likely to be nearly full too.
void FaultScheduler::enlarge_filled_disks() {
  if (std::exchange(filled_disks_, {}).empty()) return;
  for (const ServerNode& server : cluster_.servers) injector_->double_disk_sizes(server.node);
  for (const EnsembleNode& server : cluster_.ensemble) injector_->double_disk_sizes(server.node);
  cluster_.timeline.add(cluster_.now(), EntryKind::phase, "all disks are doubled in size");
}

void FaultScheduler::restore_cluster() {
  model_.quiet.healed(cluster_.now());
  cluster_.record.end_faults(cluster_.now());
  cluster_.start_holds.clear();
  cluster_.stays_off = false;
  if (injector_ != nullptr) injector_->heal_network();
  const auto revive = [this](NodeIndex node) {
    if (injector_ != nullptr) injector_->heal_node(node);
  };
  for (ServerNode& server : cluster_.servers) {
    revive(server.node);
    if (server.absent) continue;
    server.wanted = true;
    if (!cluster_.target.has_process(server.node)) {
      cluster_.target.restart(server.node);
    } else if (server.dir_failed || server.has_stopped_part) {
      cluster_.target.request_stop(server.node);  // as an operator would, once the disk is well; the supervisor starts it again
    }
  }
  for (EnsembleNode& server : cluster_.ensemble) {
    revive(server.node);
    server.wanted = true;  // it may still be stopping
    start_again(cluster_, server.node);
  }
  enlarge_filled_disks();
  for (const auto& client : cluster_.clients) {
    revive(client->node);
    if (!client->finished) start_again(cluster_, client->node);
  }
  for (const auto& client : cluster_.outside_clients) {
    revive(client->node);
    start_again(cluster_, client->node);
  }
}

}  // namespace squall::scenarios

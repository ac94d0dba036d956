#include "sim/features/applications/applications_feature.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/protocol/internal_topics.h"
#include "sim/engine/operator/procedures.h"
#include "sim/features/applications/application_phases.h"
#include "sim/features/applications/episode_sequence.h"
#include "sim/features/applications/http/http_traffic.h"
#include "sim/features/applications/programs/application_faults.h"
#include "sim/features/applications/programs/application_images.h"
#include "sim/features/applications/programs/host_aliases.h"
#include "sim/features/applications/programs/probe_review.h"
#include "sim/features/applications/programs/share_group_setup.h"
#include "sim/features/applications/programs/start_date.h"
#include "sim/features/applications/programs/temporary_files.h"
#include "sim/features/applications/programs/time_choice.h"
#include "sim/features/applications/registry_service.h"
#include "sim/features/applications/topics/leader_logs.h"
#include "sim/features/applications/traffic/application_report.h"
#include "sim/features/applications/traffic/idle_faults.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t program_problems_kept = 100;
constexpr std::size_t written_files_kept = 1'000;

class TargetTimer final : public supervisor::Timer {
 public:
  explicit TargetTimer(Target& target) : target_{target} {}
  [[nodiscard]] Instant now() const override { return target_.now(); }
  void after(Duration delay, std::move_only_function<void()> callback) override { target_.after(delay, std::move(callback)); }

 private:
  Target& target_;
};

// The errors that a fault causes can arrive this long after its end. In an episode, all errors until the next one count.
constexpr Duration fault_aftermath = std::chrono::seconds{10};

std::map<std::string, std::set<std::string>> errors_met_by_fault(const std::string& application, const Cluster& cluster,
                                                                 const TrafficWatch& traffic) {
  const auto episode = [&](const RecordedFault& fault) {
    const auto spec = std::ranges::find(cluster.plan.faults, fault.name, &FaultSpec::name);
    return spec == cluster.plan.faults.end() ? 0 : episode_of(*spec);
  };
  std::map<std::int64_t, Instant> episode_starts;
  for (const RecordedFault& fault : cluster.record.faults) episode_starts.try_emplace(episode(fault), fault.begin);
  std::map<std::string, std::set<std::string>> errors;
  for (const RecordedFault& fault : cluster.record.faults) {
    const std::int64_t number = episode(fault);
    const auto next = episode_starts.upper_bound(number);
    Instant until = std::min(fault.end, cluster.now()) + fault_aftermath;
    if (number > 0) until = next == episode_starts.end() ? end_of_time : next->second;
    errors[fault.name].merge(traffic.errors_met(application, fault.begin, until));
  }
  return errors;
}

ProcessEnd process_end_of(const ProgramRun& run) {
  if (run.end == ProgramRun::End::stopped) return ProcessEnd::stopped;
  if (run.end != ProgramRun::End::exited) return ProcessEnd::killed;
  return is_clean_exit(run.exit) ? ProcessEnd::completed : ProcessEnd::failed;
}

}  // namespace

class ApplicationsFeature::State final : private ApplicationReplicaObserver {
 public:
  State(ClusterRun& run, ImpactMeter& impact, Feeds& feeds)
      : run_{run}, traffic_{run, impact}, episodes_{run, deployments_, traffic_, outcomes_, feeds} {
    result_.mode = cluster_.scenario.run.time == "real" ? supervisor::TimeMode::real_time : supervisor::TimeMode::virtual_time;
    run.hooks.on(RunStage::launch, [this] { launch(); });
    run.hooks.on(RunStage::load_ended, [this] { end_load(); });
    run.hooks.on(RunStage::heal, [this] {
      network_->heal();
      faults_->heal();
    });
    run.hooks.on(RunStage::healed, [this] { checks_.healed(); });
    run.hooks.on(RunStage::clients_recover, [this] { phases_.await_steady_work(is_virtual()); }, Turn::late);
    run.hooks.on(RunStage::drain, [this] { finish(); }, Turn::late);
    run.faults.steps().add_procedure(
        FaultKind::recreate_topic, [this, &feeds](RunningStep& step, auto /*targets*/, Random& random) {
          return run_recreate_topic(step, step.spec.value("pause").draw_duration(random), [&](const std::string& topic) {
            traffic_.topic_deleted(topic);
            feeds.topic_deleted(topic);
          });
        });
    const bool has_input =
        !cluster_.plan.workloads.empty() || !cluster_.scenario.feeds.empty() || !cluster_.scenario.http_feeds.empty();
    run.is_load_over = [this, has_input] { return episodes_.is_over() || (!has_input && all_finished()); };
  }

  void observe_output(OutputLog::LineObserver observer) { output_ = OutputLog{std::move(observer)}; }
  void repeat_preemptions(const std::string& recorded) { *preemptions_ = supervisor::PreemptionPoints{recorded}; }

  ApplicationsResult take_result(bool records_inputs) {
    output_.move_into(result_, cluster_.now());
    for (const Deployment& deployment : deployments_) {
      for (const ApplicationReplica& replica : deployment.replicas()) add_to_result(replica, deployment.is_service());
    }
    for (const auto& [file, writes] : writes_) result_.written_files.push_back({file.first, file.second, writes});
    if (!is_virtual() && std::ranges::count(cluster_.plan.faults, TriggerSource::write, &FaultSpec::source) > 0) {
      result_.notes.emplace_back("a `write` trigger fires only in virtual time");
    }
    const std::vector<IdleFault> idle = faults_without_effect(cluster_, traffic_.report().clients);
    if (cluster_.faults_ended) result_.idle_faults = idle;
    for (const FaultSpec& fault : cluster_.plan.faults) {
      if (std::ranges::count(idle, fault.name, &IdleFault::name) == 0) result_.faults_run.push_back(fault.name);
    }
    if (is_virtual()) result_.date = start_date(cluster_.scenario);
    for (const ApplicationSpec& spec : cluster_.plan.applications)
      result_.errors_met[spec.name] = errors_met_by_fault(spec.name, cluster_, traffic_);
    if (!is_virtual() && cluster_.scenario.kubernetes)
      result_.notes.emplace_back("applications see changed addresses only in virtual time");
    if (!is_virtual() && std::ranges::any_of(cluster_.plan.applications, [](const auto& one) { return !one.hosts.empty(); }))
      result_.notes.emplace_back("the names in `hosts` resolve only in virtual time");
    if (!is_virtual() && cluster_.scenario.run.date) result_.notes.emplace_back("the date can be set only in virtual time");
    if (host_ && records_inputs) result_.inputs = host_->inputs();
    if (host_ && records_inputs) result_.inputs.merge(image_inputs(cluster_.scenario));
    result_.preemptions = preemptions_->text();
    result_.registry = registry_.use();
    result_.notes.insert(result_.notes.end(), result_.registry.notes.begin(), result_.registry.notes.end());
    http_.add_to(result_);
    if (network_) result_.listened_ports = network_->listened_ports();
    result_.check_exit_code = checks_.check_exit_code();
    result_.traffic = std::make_shared<const ApplicationReport>(traffic_.report());
    result_.activities = std::make_shared<const ActivityLog>(std::move(traffic_.activities()));
    return std::move(result_);
  }

  [[nodiscard]] std::vector<ApplicationReplica*> inspectable_replicas() {
    std::vector<ApplicationReplica*> running;
    for (Deployment& deployment : deployments_) {
      for (ApplicationReplica& replica : deployment.replicas()) {
        if (is_virtual() && replica.is_running()) running.push_back(&replica);
      }
    }
    return running;
  }

  void shut_down() {
    deployments_.clear();
    network_.reset();
    host_.reset();
  }

 private:
  [[nodiscard]] bool is_virtual() const { return result_.mode == supervisor::TimeMode::virtual_time; }

  void reject(LanguageError error) {
    if (!run_.stopped()) run_.hooks.reject(std::move(error));
    run_.driver.stop();
  }

  void launch() {
    traffic_.logs().follow([](const std::string& topic) { return !protocol::is_internal_topic(topic); });
    traffic_.logs().catch_up();
    const Scenario& scenario = cluster_.scenario;
    for (const StubSpec& stub : scenario.stubs) {
      if (is_virtual() || stub.host.empty()) continue;
      return reject(
          {scenario.file, stub.place, "stub.host",
           fmt::format("a stub replaces {} only in virtual time; in real time, pass its URL in a variable", stub.host)});
    }
    if (auto error = prepare_images(scenario, is_virtual())) return reject(*std::move(error));
    std::vector<NetworkApplication> members;
    members.reserve(scenario.applications.size());
    for (const ApplicationSpec& one : scenario.applications)
      members.push_back({one.name, static_cast<std::uint16_t>(one.port)});
    auto host = (is_virtual() ? supervisor::make_virtual_host : supervisor::make_real_host)(
        timer_, {.wall_start = cluster_.control_world().wall_now() -
                               std::chrono::floor<std::chrono::milliseconds>(cluster_.now().time_since_epoch()),
                 .private_directories = working_directories(scenario),
                 .host_names = with_host_aliases(scenario, ApplicationNetwork::host_names(cluster_.plan, members)),
                 .common_temporary_files = common_temporary_files(scenario),
                 .preemptions = preemptions_});
    if (!host) return reject({scenario.file, scenario.run.time_place, "run.time", host.error()});
    host_ = *std::move(host);
    network_ = std::make_unique<ApplicationNetwork>(run_, *host_, std::move(members), traffic_);
    registry_.listen(*network_);
    ProgramSite& site =
        site_.emplace(ProgramSite{cluster_, *host_, *network_, output_, std::bind_front(&State::report_problem, this),
                                  std::bind_front(&State::reject, this)});
    ApplicationReplicaObserver& observer = *this;
    for (std::size_t at = 0; at < scenario.applications.size(); ++at) deployments_.emplace_back(site, at, observer);
    http_.launch(*network_, deployments_, [this](const ApplicationReplica& replica, std::string_view moment) {
      if (moment == "recorded") traffic_.activities().add(traffic_source_of(replica), "stub-requests", "", -1, cluster_.now());
      acted(replica, TriggerSource::http, moment);
    });
    configure_share_groups(run_);
    result_.launched_at = cluster_.now();
    cluster_.timeline.add(cluster_.now(), EntryKind::phase,
                          fmt::format("the applications start, in {} time", is_virtual() ? "virtual" : "real"));
    faults_ = std::make_unique<ApplicationFaults>(cluster_, run_.faults, deployments_, result_.mode);
    faults_->inject_on_stubs = std::bind_front(&HttpTraffic::inject, &http_);
    run_.driver.run_until(set_up_phase, cluster_.now() + Duration{1}, nullptr);  // injects the faults at the launch
    phases_.launch();
    result_.ready_at = cluster_.now();
  }

  // An application without replicas may still be scaled up.
  [[nodiscard]] bool all_finished() const {
    const auto goes_on = [](const Deployment& one) { return one.is_active() || one.wanted_replicas() == 0; };
    const auto is_awaited = [&](const Deployment& one) { return goes_on(one) && one.is_default_target(); };
    return std::ranges::none_of(deployments_, is_awaited) && !std::ranges::all_of(deployments_, goes_on);
  }

  void end_load() {
    result_.load_ended_at = cluster_.now();
    if (cluster_.now() >= cluster_.begun + cluster_.scenario.run.duration) return;
    if (all_finished()) cluster_.timeline.add(cluster_.now(), EntryKind::phase, "all applications have exited");
    for (const FaultSpec& fault : cluster_.plan.faults) run_.faults.steps().make_optional(fault.name);
  }

  void finish() {
    phases_.drain();
    if (run_.stopped()) return;
    if (!phases_.is_behind()) {
      result_.outcomes = std::make_shared<const OutcomeReport>(outcomes_.judge());
      if (std::ranges::any_of(deployments_, [](const Deployment& one) { return !one.spec().check.empty(); }))
        http_.write_stub_files(host_->outer_path(host_->run_directory() + "/shared"));
      phases_.run_check_commands();
    }
    if (!run_.stopped() || !run_.checks.findings().empty()) traffic_.judge();
    phases_.stop_services();
  }

  void report_problem(const ProgramProblem& one) {
    if (result_.problems.size() < program_problems_kept || one.problem.is_fatal) result_.problems.push_back(one);
    if (!one.problem.is_fatal) return;
    run_.hooks.add_unmet_requirement(
        printable(fmt::format("{} cannot run: {}; {}", one.node, one.problem.what, one.problem.remedy)));
    run_.driver.stop();
  }

  void changed(const ApplicationReplica& replica, ProcessChange change) override {
    const std::string& application = replica.spec().name;
    const ProgramRun& process = replica.runs().back();
    // A crash would count as a way to recover.
    const bool ends_hung = replica.is_hung() && process.end != ProgramRun::End::running;
    traffic_.process_changed(traffic_source_of(replica), ends_hung ? ProcessChange::completed : change);
    if (change == ProcessChange::started) {
      outcomes_.started(application, replica.name(), replica.last_launch().directory, replica.last_launch().variables);
    }
    if (change == ProcessChange::paused) outcomes_.paused(replica.name());
    if (process.end != ProgramRun::End::running) outcomes_.ended(replica.name(), process_end_of(process));
    if (process.end == ProgramRun::End::exited && !run_.stopped()) checks_.exited(replica);
    if (process.is_stopped_by_probe && process.end != ProgramRun::End::running && !run_.stopped())
      checks_.check_crash_loop(replica, "was stopped by its liveness probe");
    if (change == ProcessChange::failed && !run_.stopped()) note_failed_process(replica);
  }

  // A program may rely on restarts until it is first ready, and its exit code after a stop signal means nothing.
  void note_failed_process(const ApplicationReplica& replica) {
    const TrafficSource source = traffic_source_of(replica);
    const bool was_stopping = replica.runs().back().end == ProgramRun::End::stopped;
    if (const int signal = replica.crash_signal(); signal != 0) {
      const char* const name = ::sigabbrev_np(signal);
      traffic_.process_failed(
          source, was_stopping ? FindingKind::crashed_at_stop : FindingKind::crashed,
          fmt::format("{} ended it{}; {}", name != nullptr ? fmt::format("SIG{}", name) : fmt::format("signal {}", signal),
                      was_stopping ? " during a graceful stop" : "", replica.evidence()));
    } else if (!was_stopping && run_.is_set_up) {
      traffic_.process_failed(source, FindingKind::exited_with_error,
                              fmt::format("it {}; {}", replica.exit_text(), replica.evidence()));
    }
  }

  void probed(const ApplicationReplica& replica) override { probes_.probed(replica); }

  void printed(const ApplicationReplica& replica, supervisor::OutputStream stream, std::string_view text) override {
    outcomes_.output(replica.name(), stream == supervisor::OutputStream::error, text);
    if (stream == supervisor::OutputStream::out)
      traffic_.activities().add(traffic_source_of(replica), "output", "", -1, cluster_.now());
    if (auto problem = share_group_problem_in(text); problem && !run_.stopped())
      report_problem({cluster_.now(), replica.name(), *std::move(problem)});
  }

  bool acted(const ApplicationReplica& replica, TriggerSource source, std::string_view what) override {
    const bool is_default_target = deployments_[replica.slot().application].is_default_target();
    if (source == TriggerSource::write) {
      outcomes_.wrote_file(replica.name(), what);
      traffic_.activities().wrote_file(traffic_source_of(replica), what, cluster_.now());
      const std::pair file{replica.spec().name, std::string{what}};
      if (run_.is_set_up && is_default_target && (writes_.size() < written_files_kept || writes_.contains(file)))
        ++writes_[file];
    }
    return run_.faults.program_activity({.node = replica.slot().node,
                                         .source = source,
                                         .name = what,
                                         .application = replica.spec().name,
                                         .must_be_named = !is_default_target});
  }

  OutcomeAccess outcome_access() {
    const auto run = [this](const std::string& application,
                            const CommandWords& words) -> std::expected<std::string, std::string> {
      const auto found =
          std::ranges::find_if(deployments_, [&](const Deployment& one) { return one.spec().name == application; });
      SQUALL_ASSERT(found != deployments_.end(), "an outcome's command belongs to an application");
      FinishedCommand command = found->run_command(run_.driver, "outcome", words, /*keeps_output=*/true);
      if (!command.failure.empty()) return std::unexpected("it " + command.failure);
      return std::move(command.output);
    };
    return {.outer_paths = [this](const std::string& path) { return host_->outer_paths(path); },
            .run = run,
            .decode = [this](RecordStreams& topics) { registry_.decode(topics); },
            .offset_events = [this] { return traffic_.offset_events(); },
            .topic_writers = [this] { return traffic_.topic_writers(); },
            .is_virtual_time = [this] { return is_virtual(); },
            .logs = traffic_.logs(),
            .http_records = [this](const OutcomeSource& source) { return http_.records(source); },
            .stub_requests = [this] { return http_.stub_requests(); },
            .calls = [this] { return http_.calls(); },
            .transaction_owners = [this] { return traffic_.transaction_owners(); }};
  }

  void add_to_result(const ApplicationReplica& replica, bool is_service) {
    if (replica.runs().empty()) return;
    const ApplicationSpec& spec = replica.spec();
    result_.replicas.push_back({spec.name, replica.name(), is_service, replica.requests(), replica.runs(),
                                output_.line_count(replica.name()), replica.stacks(), replica.awaits_port(), replica.delays()});
    if (std::ranges::count(replica.runs(), ProgramRun::End::stop_timeout, &ProgramRun::end) == 0) return;
    result_.notes.push_back(fmt::format("{} was killed, because it still ran {} after {}", replica.name(),
                                        show(spec.stop_timeout), spec.stop_signal));
  }

  ClusterRun& run_;
  Cluster& cluster_ = run_.cluster;
  ApplicationsResult result_;
  TargetTimer timer_{cluster_.target};
  RegistryService registry_{cluster_};
  TrafficWatch traffic_;
  HttpTraffic http_{run_};
  Outcomes outcomes_{run_, outcome_access()};
  ProgramChecks checks_{cluster_, run_.checks};
  ProbeReview probes_{cluster_, traffic_};
  OutputLog output_{nullptr};
  std::map<std::pair<std::string, std::string>, std::uint64_t> writes_;  // by application and path
  std::shared_ptr<supervisor::PreemptionPoints> preemptions_ = std::make_shared<supervisor::PreemptionPoints>();
  // These exist from the launch on.
  std::unique_ptr<supervisor::Host> host_;
  std::unique_ptr<ApplicationNetwork> network_;
  std::optional<ProgramSite> site_;
  Deployments deployments_;
  std::unique_ptr<ApplicationFaults> faults_;
  ApplicationPhases phases_{run_, deployments_, checks_, traffic_, outcomes_};
  EpisodeSequence episodes_;
};

ApplicationsFeature::ApplicationsFeature(ClusterRun& run, ImpactMeter& impact, Feeds& feeds)
    : state_{run.cluster.plan.applications.empty() ? nullptr : std::make_unique<State>(run, impact, feeds)} {}

ApplicationsFeature::~ApplicationsFeature() = default;

void ApplicationsFeature::observe_output(std::function<void(const OutputLine&)> observer) {
  if (state_) state_->observe_output(std::move(observer));
}

void ApplicationsFeature::repeat_preemptions(const std::string& recorded) {
  if (state_) state_->repeat_preemptions(recorded);
}

std::vector<std::string> ApplicationsFeature::inspectable_replicas() {
  if (!state_) return {};
  std::vector<std::string> names;
  for (const ApplicationReplica* replica : state_->inspectable_replicas()) names.push_back(replica->name());
  return names;
}

void ApplicationsFeature::read_stacks() {
  if (!state_) return;
  for (ApplicationReplica* replica : state_->inspectable_replicas()) replica->read_stacks();
}

void ApplicationsFeature::lend_to_debugger(const std::string& replica,
                                           const std::function<void(const std::vector<int>&)>& debug) {
  if (!state_) return;
  for (ApplicationReplica* one : state_->inspectable_replicas()) {
    if (one->name() == replica) one->lend_to_debugger(debug);
  }
}

std::shared_ptr<const ApplicationsResult> ApplicationsFeature::result(bool records_inputs) {
  return state_ ? std::make_shared<const ApplicationsResult>(state_->take_result(records_inputs)) : nullptr;
}

void ApplicationsFeature::shut_down() {
  if (state_) state_->shut_down();
}

}  // namespace squall::scenarios

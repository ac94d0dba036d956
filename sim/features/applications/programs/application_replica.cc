#include "sim/features/applications/programs/application_replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "core/base/assert.h"
#include "core/protocol/api.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/share_fetch.h"
#include "core/protocol/request.h"
#include "sim/programs/process_memory.h"

namespace squall::scenarios {
namespace {

constexpr Duration program_back_off_max = std::chrono::seconds{16};
constexpr Duration program_back_off_reset = std::chrono::seconds{30};

int stop_signal_number(std::string_view name) {
  if (name == "SIGINT") return SIGINT;
  if (name == "SIGQUIT") return SIGQUIT;
  return name == "SIGHUP" ? SIGHUP : SIGTERM;
}

bool is_shell(std::string_view program) {
  const std::string_view name = program.substr(program.rfind('/') + 1);
  return name == "sh" || name == "bash" || name == "dash" || name.ends_with(".sh");
}

// A shell exits with 128 plus the signal that has ended its last command.
int crash_signal_in_shell_code(int code) {
  const int signal = code - 128;
  return signal == SIGILL || signal == SIGABRT || signal == SIGBUS || signal == SIGFPE || signal == SIGSEGV ? signal : 0;
}

template <class Response>
bool fetch_returned_records(const RequestMoment& moment) {
  protocol::Reader request{moment.request};
  protocol::RequestHeader sent;
  if (!protocol::decode_request_header(request, sent)) return false;
  protocol::Reader reader{moment.response};
  protocol::ResponseHeader header;
  Response response;
  const std::int16_t version = sent.request_api_version;
  if (!decode(reader, protocol::response_header_version(moment.api_key, version), header)) return false;
  if (!decode(reader, version, response)) return false;
  return std::ranges::any_of(response.responses, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& data) { return !data.records.bytes.empty(); });
  });
}

}  // namespace

ApplicationReplica::ApplicationReplica(ProgramSite& site, ProgramSlot slot, ApplicationReplicaObserver& observer)
    : cluster_{site.cluster},
      slot_{slot},
      spec_{cluster_.plan.applications[slot.application]},
      observer_{observer},
      program_{site, slot, cluster_.node_names[slot.node], callbacks()},
      readiness_{site, slot, program_, env_, [this] { runs_.back().ready = cluster_.now(); }},
      liveness_{site, slot, program_, env_, std::bind_front(&ApplicationReplica::probed, this)} {}

ProgramCallbacks ApplicationReplica::callbacks() {
  const auto on_line = [this](const OutputLine& line) {
    readiness_.saw_line(line.text);
    observer_.acted(*this, TriggerSource::output, line.text);
  };
  return {
      .on_exit = [this](supervisor::Exit exit) { exited(exit); },
      .on_output = [this](supervisor::OutputStream stream, std::string_view text) { observer_.printed(*this, stream, text); },
      .on_line = on_line,
      .on_write = [this](std::string_view path) { observer_.acted(*this, TriggerSource::write, path); },
      .on_moment = [this](const RequestMoment& moment) { return reach_moment(moment); }};
}

bool ApplicationReplica::reach_moment(const RequestMoment& moment) {
  using protocol::ApiKey;
  const protocol::ApiInfo* api = protocol::api_info(moment.api_key);
  if (api == nullptr || moment.kind == RequestMoment::Kind::before_response) return false;
  const auto key = static_cast<ApiKey>(moment.api_key);
  if (moment.kind == RequestMoment::Kind::after_response) {
    if (!is_running() || (key == ApiKey::fetch && !fetch_returned_records<protocol::FetchResponse>(moment))) return false;
    if (key == ApiKey::share_fetch && !fetch_returned_records<protocol::ShareFetchResponse>(moment)) return false;
    return observer_.acted(*this, TriggerSource::response, api->name);
  }
  ++requests_;
  has_consumed_ = has_consumed_ || key == ApiKey::fetch || key == ApiKey::join_group ||
                  key == ApiKey::consumer_group_heartbeat || key == ApiKey::share_group_heartbeat;
  readiness_.saw_request(api->name);
  return is_running() && observer_.acted(*this, TriggerSource::request, api->name);
}

void ApplicationReplica::note(std::string text) const {
  cluster_.timeline.add(cluster_.now(), EntryKind::event, std::move(text), name());
}

void ApplicationReplica::note_delay(const supervisor::DelayedThread& thread) {
  record_delay(delays_, {cluster_.now(), name(), thread});
}

void ApplicationReplica::set_wanted(bool is_wanted) {
  is_wanted_ = is_wanted;
  cluster_.client_at(slot_.node)->incarnations = is_wanted ? 1 : 0;  // for any.client
  is_wanted ? start_at(cluster_.now()) : stop();
}

// Always from a timer, because the caller may be a fiber with a small stack.
void ApplicationReplica::start_at(Instant time) {
  next_start_ = std::max(next_start_, time);
  cluster_.target.after(next_start_ - cluster_.now(), [this] { start_if_due(); });
}

void ApplicationReplica::start_if_due() {
  if (is_running() || !is_active() || fault_holds_ + step_holds_ + pauses_ > 0 || cluster_.now() < next_start_) return;
  auto launch = program_.start("command", command_, env_);
  if (!launch) return;
  launch_ = *std::move(launch);
  program_.process().set_clock_skew(clock_skew_);
  runs_.push_back({.started = cluster_.now()});
  note(runs_.size() == 1 ? "started" : "restarted");
  observer_.changed(*this, ProcessChange::started);
  readiness_.start();
  liveness_.start();
  if (spec_.memory > 0) watch_memory();
}

void ApplicationReplica::probed(bool must_stop) {
  runs_.back().is_stopped_by_probe = must_stop;
  observer_.probed(*this);
  if (!must_stop) return;
  note(fmt::format("gets {}, because its liveness probe has failed: {}", spec_.stop_signal, liveness_.last_failure()));
  stop();
}

// The kill counts as the program's own failure, so its restart policy applies.
void ApplicationReplica::watch_memory() {
  constexpr Duration interval = std::chrono::milliseconds{100};
  cluster_.target.after(interval, [this, number = runs_.size()] {
    if (!is_running() || runs_.size() != number) return;
    ProgramRun& run = runs_.back();
    run.peak_memory = std::max(run.peak_memory, supervisor::resident_bytes(program_.process().process_ids()));
    if (run.peak_memory <= spec_.memory) return watch_memory();
    run.has_exceeded_memory = true;
    program_.kill();
    exited({.signal = SIGKILL});
  });
}

int ApplicationReplica::crash_signal() const {
  const ProgramRun& run = runs_.back();
  const bool was_stopped = run.end == ProgramRun::End::stopped;
  if ((!was_stopped && run.end != ProgramRun::End::exited) || run.has_exceeded_memory || is_hung_) return 0;
  if (was_stopped && run.exit.signal == stop_signal_number(spec_.stop_signal)) return 0;
  return run.exit.signal != 0 || !is_shell(launch_.command.front()) ? run.exit.signal
                                                                    : crash_signal_in_shell_code(run.exit.code);
}

// It omits the memory in use, which differs by a few pages between replays.
std::string ApplicationReplica::exit_text() const {
  if (!runs_.back().has_exceeded_memory) return program_exit_text(runs_.back().exit);
  return fmt::format("was killed {} after its start, for exceeding its memory limit of {}",
                     show(cluster_.now() - runs_.back().started), Value::fixed(spec_.memory, Unit::bytes).to_string());
}

void ApplicationReplica::hold(Holder holder) { ++(holder == Holder::fault ? fault_holds_ : step_holds_); }

void ApplicationReplica::release(Holder holder) {
  int& holds = holder == Holder::fault ? fault_holds_ : step_holds_;
  SQUALL_ASSERT(holds > 0, "each release has a hold");
  --holds;
  start_at(cluster_.now());
}

void ApplicationReplica::stop() {
  if (!is_running() || is_stopping_) return;
  is_stopping_ = true;
  readiness_.cancel();
  liveness_.cancel();
  observer_.changed(*this, ProcessChange::stopping);
  program_.process().signal(stop_signal_number(spec_.stop_signal));
  cluster_.target.after(spec_.stop_timeout, [this, number = runs_.size()] {
    if (!is_running() || runs_.size() != number) return;
    note(fmt::format("killed, because it still ran {} after {}", show(spec_.stop_timeout), spec_.stop_signal));
    program_.kill();
    end_run(ProgramRun::End::stop_timeout, ProcessChange::killed);
  });
}

void ApplicationReplica::stop_with_stacks(RunDriver& driver) {
  if (!is_running() || is_stopping_) return;
  note("its stacks are read, which may end it");
  is_wanted_ = false;
  is_hung_ = is_stopping_ = true;
  liveness_.cancel();
  stacks_ = program_.take_stacks(driver);
  is_stopping_ = false;
  set_wanted(false);
}

void ApplicationReplica::kill() {
  if (!is_running()) return;
  program_.kill();
  is_finished_ = spec_.restart == "never" && !is_stopping_;
  if (cluster_.scenario.kubernetes && !is_stopping_) delay_restart();
  end_run(ProgramRun::End::killed, ProcessChange::killed);
}

void ApplicationReplica::restart() {
  if (is_running()) return stop();
  if (!runs_.empty()) replace_pod();
}

void ApplicationReplica::wipe() {
  program_.empty_scratch_folder();
  replace_pod();
}

// A new pod does not wait for the backoff of the old one.
void ApplicationReplica::replace_pod() {
  if (!cluster_.scenario.kubernetes) return;
  program_.replace_pod();
  forget_restarts();
  next_start_ = {};
}

void ApplicationReplica::delay_restart() {
  const Duration uptime = cluster_.now() - runs_.back().started;
  if (uptime >= program_back_off_reset) back_off_ = {};
  back_off_ = std::max(spec_.restart_delay, cluster_.scenario.kubernetes ? pod_backoff_.next(uptime)
                                                                         : std::min(2 * back_off_, program_back_off_max));
  next_start_ = cluster_.now() + back_off_;
  if (cluster_.scenario.kubernetes && back_off_ > spec_.restart_delay && !is_finished_)
    note(fmt::format("CrashLoopBackOff: its next start waits for {}", show(back_off_)));
}

void ApplicationReplica::exited(supervisor::Exit exit) {
  const ProcessChange change = is_clean_exit(exit) ? ProcessChange::completed : ProcessChange::failed;
  runs_.back().exit = exit;
  note((is_stopping_ ? "stopped: it " : "") + exit_text());
  if (is_stopping_) return end_run(ProgramRun::End::stopped, change);
  is_finished_ = spec_.restart == "never" || (spec_.restart == "on-failure" && is_clean_exit(exit));
  delay_restart();
  end_run(ProgramRun::End::exited, change);
}

void ApplicationReplica::end_run(ProgramRun::End end, ProcessChange change) {
  SQUALL_ASSERT(!is_running() && runs_.back().end == ProgramRun::End::running, "a process ends once");
  runs_.back().ended = cluster_.now();
  runs_.back().end = end;
  if (runs_.back().is_stopped_by_probe) {
    delay_restart();
  } else if (is_stopping_) {
    replace_pod();
  }
  is_stopping_ = false;
  readiness_.cancel();
  liveness_.cancel();
  observer_.changed(*this, change);
  start_at(cluster_.now());
}

void ApplicationReplica::pause() {
  if (++pauses_ > 1 || !is_running()) return;
  program_.process().set_paused(true);
  observer_.changed(*this, ProcessChange::paused);
}

void ApplicationReplica::resume() {
  SQUALL_ASSERT(pauses_ > 0, "each resume has a pause");
  if (--pauses_ > 0) return;
  program_.process().set_paused(false);
  is_running() ? observer_.changed(*this, ProcessChange::resumed) : start_at(cluster_.now());
}

void ApplicationReplica::jump_clock(Duration by) {
  clock_skew_ += by;
  program_.process().set_clock_skew(clock_skew_);
}

void ApplicationReplica::heal() {
  forget_restarts();
  if (next_start_ > cluster_.now() + program_back_off_max && cluster_.scenario.kubernetes) {
    next_start_ = {};
    start_at(cluster_.now());
  }
  while (pauses_ > 0) resume();
  while (fault_holds_ > 0) release(Holder::fault);
  jump_clock(-clock_skew_);
}

void ApplicationReplica::reconfigure(const CommandWords& command, const Variables& env) {
  if (!command.empty()) command_ = command;
  for (const auto& [variable, text] : env) env_[variable] = text;
}

}  // namespace squall::scenarios

#include "sim/features/servers/server_failures.h"

#include <algorithm>
#include <utility>

#include "broker/config/config.h"
#include "core/base/crc32c.h"
#include "sim/engine/run_driver.h"
#include "sim/features/servers/known_exceptions.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/targets/fault_injector.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

const CheckInfo servers_keep_running_check{
    "servers_keep_running", CheckKind::liveness, Listed::if_used,
    "A server program exits by itself, or loses a thread or a log directory, only after a fault that explains it."};
const CheckInfo no_unexpected_exception_check{
    "no_unexpected_exception", CheckKind::liveness, Listed::if_used,
    "A server program logs an uncaught or unexpected exception only after a fault that explains it."};

// Null if there is none. One that is not a known bug comes first, and then one from the episode that began at `since`.
const ServerFailure* first_unexplained(const std::vector<ServerFailure>& failures, Instant since = {}) {
  const ServerFailure* known = nullptr;
  for (const ServerFailure& one : failures) {
    if (!one.explanation.empty()) continue;
    if (one.known_bug.empty()) return &one;
    if (known == nullptr || (known->at < since && one.at >= since)) known = &one;
  }
  return known;
}

bool may_preallocate(const Plan& plan, std::string_view topic) {
  const auto changes_it = [](const FaultSpec& fault) {
    return std::ranges::any_of(fault.step.config, [](const auto& one) { return one.first.ends_with("preallocate"); });
  };
  return plan.topic_value(topic, "preallocate", "log.preallocate") == "true" || std::ranges::any_of(plan.faults, changes_it);
}

// Half of the timeout, because the server's clock may run fast.
Duration registration_time_min(const ServerNode& server) {
  const auto& given = server.config->given();
  const auto found = given.find("initial.broker.registration.timeout.ms");
  return std::chrono::milliseconds{parse_quantity(found == given.end() ? "" : found->second, Unit::count).value_or(60'000)} / 2;
}

}  // namespace

ServerFailures::ServerFailures(Cluster& cluster, const ClusterModel& model, CheckList& checks, ServerEvidence& evidence)
    : cluster_{cluster},
      model_{model},
      evidence_{evidence},
      running_{checks, servers_keep_running_check},
      exceptions_{checks, no_unexpected_exception_check} {}

ServerFailures::Process& ServerFailures::process_of(NodeIndex node) {
  Process& process = processes_[node];
  const std::uint32_t incarnation = cluster_.target.incarnation(node);
  if (process.incarnation != incarnation) process = {incarnation, cluster_.now(), cluster_.faults_ended};
  return process;
}

void ServerFailures::got_disk_error(NodeIndex node) {
  if (faults_.had_disk_errors(node)) disk_errors_[node] = process_of(node).incarnation;
}

bool ServerFailures::is_explained_by_disk(NodeIndex node, const Process& process) const {
  const auto last = disk_errors_.find(node);
  if (last == disk_errors_.end()) return false;
  // A start may find the incomplete files that an earlier process left.
  if (last->second != process.incarnation) return !process.follows_heal && cluster_.target.server_programs()->is_starting(node);
  // A disk can also fill up after the heal.
  const bool may_be_full = faults_.had_fault(FaultKind::disk_capacity, node) && faults_.disturbed_until() > process.started;
  return !process.follows_heal || may_be_full;
}

std::string_view ServerFailures::explanation_by_damage(NodeIndex node) {
  const Atlas& atlas = model_.atlas;
  sample();
  // One wiped voter can elect a leader that lacks committed metadata, which any server may notice.
  const bool may_have_new_leader = had_election_after_wipe_ || cluster_.view().active_controller() == no_node;
  const bool concerns_quorum = cluster_.ensemble.empty() || atlas.controller_wiped() || atlas.controller_corrupted();
  const bool may_lack_metadata =
      (concerns_quorum && may_have_new_leader) || atlas.metadata_destroyed() || ensemble_.explains_failure_of(node);
  if (faults_.had_data_destroyed() && may_lack_metadata) return "a fault destroyed stored data or metadata";
  const ServerNode* const server = cluster_.server_at(node);
  return server != nullptr && atlas.damaged_servers().contains(server->plan->id) ? "a fault corrupted its files" : "";
}

std::string_view ServerFailures::explanation(NodeIndex node, bool is_failed_start) {
  const Process& process = process_of(node);
  if (is_explained_by_disk(node, process)) return "its disk had a fault";
  if (const std::string_view damage = explanation_by_damage(node); !damage.empty()) return damage;
  const auto server = std::ranges::find(cluster_.servers, node, &ServerNode::node);
  // An operator step that waits for the server also counts as a disturbance, so the heal bounds it.
  const bool is_disturbed =
      !faults_.injected_kinds().empty() && std::min(faults_.disturbed_until(), healed_at_) > cluster_.now() - stop_limit;
  if (!is_failed_start || !is_disturbed || server == cluster_.servers.end()) return "";
  // Kafka ends a start that finds the ZooKeeper session of its last process, or that cannot register in time.
  const bool may_give_up = !cluster_.ensemble.empty() || cluster_.now() - process.started >= registration_time_min(*server);
  return may_give_up ? "it started during or soon after a fault" : "";
}

ServerFailure ServerFailures::failure(NodeIndex node, std::string_view code, std::string what, std::string_view explained_by,
                                      LoggedException exception) const {
  const KnownException* const known = find_known_exception(exception);
  return {.at = cluster_.now(),
          .node = cluster_.node_names[node],
          .what = std::move(what),
          .explanation = std::string{explained_by},
          .code = code,
          .exception = std::move(exception),
          .known_bug = known == nullptr ? "" : known->bug};
}

void ServerFailures::zookeeper_damaged(NodeIndex node, bool is_corrupt) {
  ensemble_.damaged({.node = node, .incarnation = cluster_.target.incarnation(node)}, is_corrupt);
}

void ServerFailures::sample() {
  ensemble_.sample(cluster_);
  if (cluster_.faults_ended) healed_at_ = std::min(healed_at_, cluster_.now());
  const NodeId leader = cluster_.view().active_controller();
  if (!faults_.had_data_destroyed()) {
    leader_before_wipe_ = leader;
  } else if (leader != no_node && (leader != leader_before_wipe_ || model_.atlas.wipes(leader) > 0)) {
    had_election_after_wipe_ = true;
  }
}

void ServerFailures::logged(NodeIndex node, const ServerLogLine& line) {
  using enum ServerLogLine::Level;
  Entry& entry = entries_[node];
  if (line.level != none) {
    close_entry(node, entry);
    entry.first_line = line.text;
    entry.level = line.level;
    entry.ends_thread = line.reports_dead_thread();
  }
  process_of(node);
  // More logging must not change the verdict.
  if (entry.level < info) return;
  entry.exception.add(line);
  if (!entry.is_open && (entry.ends_thread || !entry.exception.empty())) open_entry(node, entry);
  if (entry.is_open && line.level == none) entry.text.add_continuation(line);
}

void ServerFailures::open_entry(NodeIndex node, Entry& entry) {
  constexpr std::string_view stopping = "it was shutting down";
  entry.is_open = true;
  entry.at = cluster_.now();
  entry.text = FoldedLogLine{ServerLogLine::parse(entry.first_line)};
  const bool is_stopping = cluster_.target.fault_injector()->is_stopping(node);
  Explanations& found = entry.explanations;
  found.of_any = is_stopping ? stopping : explanation_by_damage(node);
  found.of_thread = is_stopping ? stopping : explanation(node, false);
  found.of_storage = found.of_thread;
  // A follower also logs the storage errors of its leader.
  if (found.of_storage.empty() && !model_.atlas.damaged_servers().empty())
    found.of_storage = "a fault corrupted a server's files";
  found.has_disk_error_anywhere = !disk_errors_.empty();
  const bool is_recovering = lost_power_.contains(node) && cluster_.target.server_programs()->is_starting(node);
  if (found.of_storage.empty() && is_recovering) found.of_storage = "it was recovering from a power cut";
  // Only a controlled shutdown removes the zeros at the end of such a segment.
  const auto preallocates = [this](const TopicPlan& topic) { return may_preallocate(cluster_.plan, topic.name); };
  if (found.of_storage.empty() && process_of(node).incarnation > 1 && cluster_.target.server_programs()->is_starting(node) &&
      entry.first_line.contains("Found invalid messages in log segment") &&
      std::ranges::any_of(cluster_.plan.topics, preallocates))
    found.of_storage = "it was recovering a preallocated segment";
}

void ServerFailures::close_entry(NodeIndex node, Entry& entry) {
  if (!std::exchange(entry.is_open, false)) return;
  Process& process = processes_[node];
  const LoggedException& exception = entry.exception;
  if (!exception.empty()) evidence_.observations.insert(crc32c(as_bytes(exception.signature())));
  // The kind depends on the last lines of a trace.
  const bool was_killed = !cluster_.target.has_process(node) || cluster_.target.incarnation(node) != process.incarnation;
  const bool was_cut_short = was_killed && !exception.is_complete;
  const bool is_fatal = ServerLogLine::parse(entry.first_line).is_fatal();
  if (is_fatal && !process.has_fatal_error) process.exit_cause = exception;
  process.has_fatal_error = process.has_fatal_error || is_fatal;
  if (entry.ends_thread) {
    evidence_.failures.push_back(
        failure(node, "thread_died", "lost a thread: " + entry.text.text(), entry.explanations.of_thread, exception));
    evidence_.failures.back().at = entry.at;
  } else if (!was_cut_short && (is_fatal || !process.has_fatal_error)) {
    add_exception(node, entry);
  }
  entry.exception = {};
  entry.level = ServerLogLine::Level::none;
}

void ServerFailures::add_exception(NodeIndex node, const Entry& entry) {
  const ExceptionKind kind = entry.exception.kind();
  const bool is_uncaught = entry.first_line.contains("Uncaught exception");
  // The server has skipped a part of the metadata.
  const bool is_metadata_fault = entry.first_line.contains("Encountered metadata publishing fault") ||
                                 entry.first_line.contains("Encountered metadata loading fault");
  if (kind == ExceptionKind::routine && !is_uncaught && !is_metadata_fault) return;
  std::string_view explained_by = kind == ExceptionKind::storage ? entry.explanations.of_storage : entry.explanations.of_any;
  // An error code in a response becomes such an exception, without a cause. The server that sent it logs the cause.
  const bool is_handled_error_code =
      entry.exception.type.ends_with(".UnknownServerException") && !is_uncaught && !is_metadata_fault;
  if (explained_by.empty() && entry.explanations.has_disk_error_anywhere &&
      (entry.exception.type.ends_with(".KafkaStorageException") || is_handled_error_code))
    explained_by = "another server's disk had a fault";
  ServerFailure added =
      failure(node, is_uncaught ? "uncaught" : "unexpected", "logged " + entry.text.text(), explained_by, entry.exception);
  added.at = entry.at;
  // An operator restarts the server, so that the next episode can find other bugs.
  const KnownException* const known = find_known_exception(entry.exception);
  ServerNode* const server = cluster_.server_at(node);
  if (known != nullptr && known->needs_restart && server != nullptr && has_episodes(cluster_.plan.faults))
    server->has_stopped_part = true;
  const auto same =
      std::ranges::find_if(evidence_.exceptions, [&, signature = entry.exception.signature()](const ServerFailure& one) {
        return one.node == added.node && one.explanation == explained_by && one.known_bug == added.known_bug &&
               one.at >= episode_ended_at_ && one.exception.signature() == signature;
      });
  if (same != evidence_.exceptions.end()) {
    ++same->count;
  } else {
    evidence_.exceptions.push_back(std::move(added));
  }
}

void ServerFailures::log_directory_failed(NodeIndex node, const ServerLogLine& line) {
  evidence_.failures.push_back(failure(node, "log_directory_failed",
                                       "took a log directory offline: " + FoldedLogLine{line}.text(), explanation(node, false),
                                       {}));
}

void ServerFailures::exited(NodeIndex node, const std::string& reason, bool was_ready) {
  constexpr int exits_of_crash_loop = 3;
  close_entry(node, entries_[node]);
  const std::string_view explained_by = explanation(node, !was_ready);
  const LoggedException& cause = process_of(node).exit_cause;
  const ServerFailure& exit =
      evidence_.failures.emplace_back(failure(node, was_ready ? "exited" : "start_failed", reason, explained_by, cause));
  // The exit stands for its exception, but its explanation may not cover that.
  std::erase_if(evidence_.exceptions, [&, signature = cause.signature()](const ServerFailure& one) {
    return one.node == exit.node && one.at >= processes_[node].started && one.exception.signature() == signature &&
           (explained_by.empty() || !one.explanation.empty());
  });
  if (explained_by.empty() && ++unexplained_exits_[node] == exits_of_crash_loop) check();
}

std::optional<std::string> ServerFailures::end_episode() {
  for (auto& [node, entry] : entries_) {
    if (entry.exception.is_complete) close_entry(node, entry);
  }
  if (const ServerFailure* const one = first_unexplained(evidence_.failures)) return one->node + " " + one->what;
  if (const ServerFailure* const one = first_unexplained(evidence_.exceptions); one != nullptr && one->known_bug.empty())
    return one->node + " " + one->what;
  disk_errors_.clear();
  episode_ended_at_ = cluster_.now();
  return std::nullopt;
}

bool ServerFailures::check_failed_set_up() {
  // An invalid setting also causes exceptions, but it ends the start sooner.
  constexpr Duration time_after_exception = std::chrono::seconds{30};
  for (auto& [node, entry] : entries_) close_entry(node, entry);
  const ServerFailure* const exception = first_unexplained(evidence_.exceptions);
  if (exception == nullptr || exception->at > cluster_.now() - time_after_exception) return false;
  const auto is_cause_of_exit = [&](const auto& one) {
    return one.second.exit_cause.signature() == exception->exception.signature();
  };
  if (std::ranges::any_of(processes_, is_cause_of_exit)) return false;
  check();
  return true;
}

void ServerFailures::check() {
  if (std::exchange(has_checked_, true)) return;
  for (auto& [node, entry] : entries_) close_entry(node, entry);
  CheckList& list = running_.list();
  // A violation of safety is worse than its cause.
  const std::string_view earlier = list.findings().empty() ? "" : list.findings().front().check;
  const bool may_lead = earlier.empty() || earlier == "responses_valid" || find_check(earlier)->kind == CheckKind::liveness;
  for (const auto& [check, all] : {std::pair{&running_, &evidence_.failures}, {&exceptions_, &evidence_.exceptions}}) {
    const ServerFailure* const first = first_unexplained(*all, episode_ended_at_);
    if (first == nullptr) {
      check->pass("", {}, cluster_.servers.size() + cluster_.ensemble.size());
      continue;
    }
    check->at(first->at).fail(first->code, {.node = first->node, .item = first->exception.signature()},
                              fmt::format("no fault explains why {} {}", first->node, first->what));
    // A known bug hides neither a new one, nor a violation in a later episode.
    const bool is_new = first->known_bug.empty();
    const bool leads = evidence_.leading ? is_new && !evidence_.leading->known_bug.empty()
                                         : may_lead && (is_new || earlier.empty() || first->at >= episode_ended_at_);
    if (!leads) continue;
    list.lead_with(check->info());
    evidence_.leading = *first;
  }
}

}  // namespace squall::scenarios

#include "broker/zookeeper/controller/controller.h"

#include <algorithm>
#include <utility>

#include "broker/zookeeper/controller/znodes.h"
#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

bool was_refused(const MultiResult& result) {
  const auto* const failed = std::get_if<ErrorResult>(&result);
  return failed != nullptr && failed->error != ErrorCode::ok;
}

}  // namespace

// ---- events ----

template <class Signal>
void Controller::add_signal(Signal signal) {
  const auto same = [&signal](const Job& job) {
    const auto* const waiting = std::get_if<Signal>(&job);
    return waiting != nullptr && *waiting == signal;
  };
  if (std::ranges::none_of(jobs_, same)) jobs_.emplace_back(std::move(signal));
}

Effects Controller::step(Instant now, ZnodeAnswered event) {
  now_ = now;
  if (!work_.answered(event)) return {};
  return run();
}

Effects Controller::step(Instant now, const WatchFired& event) {
  now_ = now;
  if (event.path == controller_path) {
    add_signal(FindController{});
  } else if (term_) {
    const std::string_view topic = child_of(topics_path, event.path);
    const bool changed = event.type == EventType::node_data_changed;
    if (event.path == broker_ids_path || (changed && !child_of(broker_ids_path, event.path).empty())) add_signal(FindBrokers{});
    if (event.path == topics_path) add_signal(FindTopics{});
    if (changed && !topic.empty()) add_signal(FindPartitions{std::string{topic}});
    if (event.path == delete_topics_path) add_signal(FindDeletions{});
    if (event.path == isr_changes_path) add_signal(FindIsrChanges{});
    if (event.path == log_dir_events_path) add_signal(FindLogDirEvents{});
  }
  return run();
}

Effects Controller::step(Instant now, BrokerAnswered event) {
  now_ = now;
  const auto awaited = awaited_.find(event.tag);
  if (awaited == awaited_.end()) return {};
  const auto [broker, broker_epoch] = awaited->second;
  awaited_.erase(awaited);
  if (auto* const roles = std::get_if<protocol::LeaderAndIsrResponse>(&event.response)) {
    jobs_.emplace_back(RolesTaken{broker, broker_epoch, std::move(*roles)});
  } else if (auto* const stopped = std::get_if<protocol::StopReplicaResponse>(&event.response)) {
    jobs_.emplace_back(ReplicasStopped{broker, std::move(*stopped)});
  }
  note_propagated();
  return run();
}

template <class Asked, class Response>
Effects Controller::take(Instant now, Asked event, Response refusal) {
  now_ = now;
  refusal.error_code = protocol::to_wire(protocol::ErrorCode::not_controller);
  const AskTag tag = event.tag;
  if (term_) {
    open_asks_.emplace(tag, Answer{tag, std::move(refusal)});
    jobs_.emplace_back(std::move(event));
  } else {
    effects_.answers.push_back({tag, std::move(refusal)});
  }
  return run();
}

Effects Controller::step(Instant now, AlterPartitionAsked event) {
  return take(now, std::move(event), protocol::AlterPartitionResponse{});
}
Effects Controller::step(Instant now, ControlledShutdownAsked event) {
  return take(now, std::move(event), protocol::ControlledShutdownResponse{});
}
Effects Controller::step(Instant now, ElectLeadersAsked event) {
  return take(now, std::move(event), protocol::ElectLeadersResponse{});
}

Effects Controller::step(Instant now, AlterReassignmentsAsked event) {
  return take(now, std::move(event), protocol::AlterPartitionReassignmentsResponse{});
}
Effects Controller::step(Instant now, ListReassignmentsAsked event) {
  return take(now, std::move(event), protocol::ListPartitionReassignmentsResponse{});
}

Effects Controller::step(Instant now, const Tick&) {
  now_ = now;
  if (now < balance_at_) return {};
  balance_at_ = now + settings_.rebalance_interval;
  add_signal(Balance{});
  return run();
}

Effects Controller::run() {
  while (true) {
    work_.run(effects_.znodes);
    if (!work_.idle()) break;
    if (finish_moves()) continue;
    if (jobs_.empty()) break;
    const Job job = std::move(jobs_.front());
    jobs_.pop_front();
    std::visit([this](const auto& each) { begin(each); }, job);
  }
  check_invariants();
  return std::exchange(effects_, {});
}

void Controller::check_invariants() const {
  SQUALL_ASSERT(!term_ || session_ != no_session, "a controller has a session");
  SQUALL_ASSERT(term_ || (cluster_.topics().empty() && cluster_.brokers.empty() && awaited_.empty()),
                "nothing of a term outlives it");
  SQUALL_ASSERT(term_ || open_asks_.empty(), "whoever asks a broker that is not the controller is told so");
}

// ---- asking the ensemble ----

void Controller::ask(ZnodeRequest request, OnAnswer answer) {
  work_.ask({.count = 1,
             .request = [request = std::move(request)](std::size_t) { return request; },
             .answer = [answer = std::move(answer)](std::size_t, ErrorCode error,
                                                    ZnodeResponse& response) { answer(error, response); }});
}

void Controller::list(std::string_view path, OnChildren found) {
  ask(GetChildrenRequest{.path = std::string{path}, .watch = true},
      [found = std::move(found)](ErrorCode, ZnodeResponse& response) {
        std::vector<std::string> names;
        if (auto* const children = std::get_if<GetChildrenResponse>(&response)) names = std::move(children->children);
        std::ranges::sort(names);
        found(std::move(names));
      });
}

CheckRequest Controller::guard() const { return {.path = std::string{controller_epoch_path}, .version = term_->guard}; }

void Controller::write(std::size_t count, std::function<MultiOperation(std::size_t)> operation, OnWritten written) {
  SQUALL_ASSERT(term_, "only the elected controller writes");
  const auto answered = [this, written = std::move(written)](std::size_t i, ErrorCode error, ZnodeResponse& response) {
    const auto* const multi = std::get_if<MultiResponse>(&response);
    if (multi == nullptr || multi->results.size() != 2) return written(i, error, MultiResult{});
    if (was_refused(multi->results[0])) return resign();
    written(i, multi->error(), multi->results[1]);
  };
  work_.ask({.count = count,
             .request = [guard = guard(), operation = std::move(operation)](std::size_t i) -> ZnodeRequest {
               return MultiRequest{.operations = {guard, operation(i)}};
             },
             .answer = answered});
}

void Controller::write_together(std::vector<MultiOperation> operations, std::function<void(ErrorCode error)> written) {
  MultiRequest all{.operations = {guard()}};
  all.operations.insert(all.operations.end(), operations.begin(), operations.end());
  ask(std::move(all), [this, written = std::move(written)](ErrorCode error, ZnodeResponse& response) {
    const auto* const multi = std::get_if<MultiResponse>(&response);
    if (multi == nullptr || multi->results.empty()) return written(error);
    if (was_refused(multi->results[0])) return resign();
    written(multi->error());
  });
}

// ---- telling brokers ----

void Controller::flush() {
  SQUALL_ASSERT(term_, "only the elected controller sends control requests");
  const ControlSender sender{.controller = settings_.node_id, .epoch = term_->epoch, .listener = settings_.listener};
  send(batch_.take(cluster_, sender));
}

void Controller::send(std::vector<ControlRequest> requests) {
  for (ControlRequest& request : requests) {
    request.tag = next_control_;
    ++next_control_;
    awaited_.emplace(request.tag, Awaited{request.broker, request.broker_epoch});
    effects_.controls.push_back(std::move(request));
  }
}

}  // namespace squall::zookeeper

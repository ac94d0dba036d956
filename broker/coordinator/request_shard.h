// A coordinator shard that serves requests. Each request steps the state machine from its own fiber, and then waits until the
// state machine has replied and the records that the reply depends on are committed.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "broker/coordinator/coordinator_shard.h"
#include "core/runtime/wait_queue.h"

namespace squall::broker {

template <class Response>
class RequestShard : public CoordinatorShard {
  struct Pending;

 public:
  using Outcome = std::expected<Response, protocol::ErrorCode>;
  // A submitted request. It must not outlive the shard.
  using Ticket = std::unique_ptr<Pending>;

  // A reply that is not committed within `commit_timeout` becomes COORDINATOR_NOT_AVAILABLE.
  RequestShard(runtime::World& its_world, PartitionRef its_partition, protocol::Compressor& compressor, Duration commit_timeout)
      : CoordinatorShard{its_world, std::move(its_partition), compressor}, commit_timeout_{commit_timeout} {}

 protected:
  // May wait. Calls `step` with the request's id if the request is admitted. That step or a later one must `reply`.
  template <class Step>
  Outcome serve(bool writes, const Step& step) {
    if (const protocol::ErrorCode error = admit(writes); error != protocol::ErrorCode::none) return std::unexpected(error);
    Pending pending{*this};
    step(pending.id);
    return wait_for(pending, end_of_time);
  }

  // `serve` in two parts, for a fiber that steps several requests before it waits. Never waits.
  template <class Step>
  std::expected<Ticket, protocol::ErrorCode> submit(bool writes, const Step& step) {
    if (const protocol::ErrorCode error = admit(writes); error != protocol::ErrorCode::none) return std::unexpected(error);
    Ticket ticket = std::make_unique<Pending>(*this);
    step(ticket->id);
    return ticket;
  }

  // May wait. Without a `deadline`, the commit timeout starts when the state machine replies.
  Outcome wait_for(Pending& pending, Instant deadline) {
    while (!pending.outcome) {
      if (pending.decided && deadline == end_of_time) deadline = world().now() + commit_timeout_;
      if (pending.changed.wait(deadline) == runtime::Wake::deadline && !pending.outcome) {
        return std::unexpected(protocol::ErrorCode::coordinator_not_available);
      }
    }
    return std::move(*pending.outcome);
  }

  // Delivers `response` when position `after` is committed.
  void reply(CoordinatorRequestId request, CoordinatorPosition after, Response response) {
    if (is_committed(after)) return complete(request, std::move(response));
    if (const auto pending = pending_.find(request); pending != pending_.end()) {
      pending->second->decided = true;
      pending->second->changed.wake_all();
    }
    hold_until_committed(after, [this, request, held = std::move(response)]() mutable { complete(request, std::move(held)); });
  }

 private:
  // A request without a response yet. It belongs to its fiber, and leaves the map however that fiber ends.
  struct Pending {
    explicit Pending(RequestShard& its_shard) : shard{its_shard}, id{++shard.last_request_}, changed{shard.world()} {
      shard.pending_.emplace(id, this);
    }
    ~Pending() { shard.pending_.erase(id); }
    Pending(const Pending&) = delete;
    Pending& operator=(const Pending&) = delete;

    RequestShard& shard;
    CoordinatorRequestId id;
    runtime::WaitQueue changed;
    std::optional<Outcome> outcome;
    bool decided = false;  // the reply waits for its commit
  };

  virtual void destroy_state_machine() = 0;

  void discard(protocol::ErrorCode error) final {
    destroy_state_machine();
    for (const auto& [id, pending] : pending_) {
      pending->outcome = std::unexpected(error);
      pending->changed.wake_all();
    }
    pending_.clear();
  }

  void complete(CoordinatorRequestId request, Response response) {
    const auto pending = pending_.find(request);
    if (pending == pending_.end()) return;  // it timed out
    pending->second->outcome = std::move(response);
    pending->second->changed.wake_all();
  }

  Duration commit_timeout_;
  std::map<CoordinatorRequestId, Pending*> pending_;
  CoordinatorRequestId last_request_ = 0;
};

}  // namespace squall::broker

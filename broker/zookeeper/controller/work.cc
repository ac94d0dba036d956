#include "broker/zookeeper/controller/work.h"

#include <iterator>
#include <utility>

#include "core/base/assert.h"

namespace squall::zookeeper {

void Work::plan_added() {
  plan_.insert(plan_.end(), std::make_move_iterator(added_.rbegin()), std::make_move_iterator(added_.rend()));
  added_.clear();
}

void Work::send(OpenRound& open, std::size_t index, std::vector<ZnodeAsk>& asks) {
  const ZnodeTag tag = next_tag_;
  ++next_tag_;
  in_flight_.emplace(tag, index);
  asks.push_back({tag, open.round.request(index)});
}

void Work::run(std::vector<ZnodeAsk>& asks) {
  while (true) {
    if (round_) {
      OpenRound& open = *round_;
      // What was lost goes first: requests may depend on those before them.
      for (const std::size_t index : std::exchange(again_, {})) send(open, index, asks);
      while (open.next < open.round.count && in_flight_.size() < in_flight_max_) send(open, open.next++, asks);
      if (open.answered < open.round.count) return;
      SQUALL_ASSERT(in_flight_.empty() && open.next == open.round.count, "a round ends only after all its responses");
      round_.reset();
    }
    plan_added();
    if (plan_.empty()) return;
    Step step = std::move(plan_.back());
    plan_.pop_back();
    if (auto* const round = std::get_if<Round>(&step)) {
      round_ = std::make_shared<OpenRound>(OpenRound{std::move(*round)});
    } else {
      std::get<std::function<void()>>(step)();
    }
  }
}

bool Work::answered(ZnodeAnswered& event) {
  const auto found = in_flight_.find(event.tag);
  if (found == in_flight_.end()) return false;
  const std::size_t index = found->second;
  in_flight_.erase(found);
  if (event.error == ErrorCode::session_expired) return true;  // the event that says so drops everything
  if (event.error == ErrorCode::connection_loss) {
    again_.push_back(index);
    return true;
  }
  SQUALL_ASSERT(round_ && round_->answered + in_flight_.size() + again_.size() < round_->next,
                "each request of a round is counted once");
  ++round_->answered;
  const std::shared_ptr<OpenRound> round = round_;  // outlives a drop
  round->round.answer(index, event.error, event.response);
  return true;
}

void Work::drop() {
  plan_.clear();
  added_.clear();
  round_.reset();
  in_flight_.clear();
  again_.clear();
}

}  // namespace squall::zookeeper

// The coordinator of one classic group as Kafka documents it, in a few lines, without a log: what the tests of members run
// against. Answers that wait are told by `take_answers`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/client/assignor.h"
#include "core/client/group_member.h"

namespace squall::client {

class ModelCoordinator {
 public:
  using Answer = std::pair<int, GroupAnswer>;  // to whom

  // What a member sends; `metadata` is its subscription. Its answer comes with `take_answers`, perhaps later.
  void ask(Instant now, int from, const GroupRequest& request, const ByteBuffer& metadata, const std::string& assignor);
  // The leader's assignment, with its SyncGroup.
  void assign(const Membership& leader, Assignments assignments) {
    if (leader.generation == generation_ && state_ == State::completing) assignments_ = std::move(assignments);
  }
  // Sessions end, and a rebalance does not wait for ever.
  void pass(Instant now);
  [[nodiscard]] std::vector<Answer> take_answers() { return std::exchange(answers_, {}); }
  // Another broker takes over: it knows the last stable generation, and who waits hears that it must ask anew.
  void fail_over(Instant now);

  Duration session_timeout = std::chrono::seconds{10};
  Duration rebalance_timeout = std::chrono::seconds{20};

 private:
  enum class State : std::uint8_t { empty, preparing, completing, stable };
  struct Member {
    Instant heard;
    ByteBuffer metadata;
    std::optional<std::pair<int, std::uint64_t>> joins;  // who waits, and the tag to answer with
    std::optional<std::pair<int, std::uint64_t>> syncs;
  };

  void answer(int to, std::uint64_t tag, protocol::ErrorCode error, GroupAnswer answer = {});
  void join(Instant now, int from, const GroupRequest& request, const ByteBuffer& metadata, const std::string& assignor);
  void sync(int from, const GroupRequest& request, Member& member);
  void prepare(Instant now);
  void complete_if_all_joined(Instant now);
  void complete(Instant now);
  void give(const std::string& id, Member& member);

  State state_ = State::empty;
  int generation_ = 0;
  int names_ = 0;
  std::string assignor_;
  std::map<std::string, Member> members_;
  std::map<std::string, Instant> named_;  // given a name, and not joined yet
  Assignments assignments_;
  Instant prepared_until_{};
  std::vector<Answer> answers_;
};

}  // namespace squall::client

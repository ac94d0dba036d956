// What a group has committed for a partition is what the next member finds: each partition is a register, commits write it, and
// a member that was given the partition reads it. A commit without an answer may be done at any time after it was sent, or
// never. Once a later generation has written, what one before it sends must be refused.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/model/history.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

[[nodiscard]] inline Subject group_subject(const PartitionHistory& partition, std::string_view group,
                                           SubjectRange offsets = {}) {
  return {.topic = partition.topic(), .partition = partition.partition(), .offsets = offsets, .group = group};
}

struct GroupCommit {
  std::string_view group;
  PartitionId partition = 0;
  std::int32_t generation = -1;  // under which it was sent
  std::int64_t offset = 0;
  Instant at{};
  // The member's id, if the coordinator lets it commit in an earlier epoch after its own later commit, as Kafka does
  // (KIP-1251).
  std::string_view lenient_member{};
};

struct CommitFound {
  std::string_view group;
  PartitionId partition = 0;
  // That gave the partition to who asks. What later ones have committed it need not find: it may ask a coordinator that does
  // not know yet that there is another, as in Kafka.
  std::int32_t generation = -1;
  std::int64_t offset = -1;  // -1: none
  Instant asked{};           // not after it was
  Instant at{};
  Instant joined{};  // since when `generation` is known to be valid
};

inline const CheckInfo commits_kept_check{
    "commits_kept", CheckKind::safety, Listed::always,
    "A committed offset never moves backwards unless a member commits it, and never exceeds the offsets that clients "
    "have seen. "
    "An old generation cannot commit after a newer one."};

class CommitsKept final : public Check {
 public:
  explicit CommitsKept(CheckList& checks) : Check{checks, commits_kept_check} {}

  // It leaves. If nothing more is told of it, it may be done at any time from now on: who sent it may be gone.
  void sent(const GroupCommit& commit);
  // It was acknowledged, or it was refused and has changed nothing.
  void done(const History& history, const GroupCommit& commit);
  void refused(const GroupCommit& commit);
  // The coordinator deletes the offset on request, or because its retention has ended (KIP-211).
  void expired(std::string_view group, PartitionId partition, Instant at) { expired_[{std::string{group}, partition}] = at; }
  // A member has reached this position. The history may lack the records before it, after acks=1 or a permitted loss.
  void position_reached(PartitionId partition, std::int64_t offset);
  // The coordinator has accepted this commit from an evicted classic member that does not own the partition. As in Kafka, such
  // a member rejoins a consumer group under its old id and gets the latest epoch, so its epoch does not order the commit.
  void accepted_from_former_owner(const GroupCommit& commit);
  void found(const History& history, const CommitFound& found);
  // The highest offset of any commit that was sent; -1 if there was none.
  [[nodiscard]] std::int64_t highest_sent(std::string_view group, PartitionId partition) const;

 private:
  struct Write {
    std::int32_t generation = -1;
    std::int64_t offset = -1;
    Instant sent{};
    Instant done{};
    bool is_ordered = true;  // by its generation
    std::string lenient_member{};

    [[nodiscard]] bool fences(const Write& other) const {
      return generation > other.generation && (lenient_member.empty() || lenient_member != other.lenient_member);
    }
  };
  using Register = std::vector<Write>;  // those that may still be read

  [[nodiscard]] Register& writes_of(const GroupCommit& commit);
  [[nodiscard]] static Register::iterator under_way(Register& writes, const GroupCommit& commit);
  [[nodiscard]] static Instant overwritten_until(const Register& writes, std::int32_t generation, Instant time,
                                                 Instant intact_since);

  std::map<std::string, std::map<PartitionId, Register>, std::less<>> groups_;
  std::map<std::pair<std::string, PartitionId>, Instant> expired_;
  std::map<PartitionId, std::int64_t> highest_position_;
  std::map<std::pair<std::string, PartitionId>, std::int64_t> highest_sent_;
};

}  // namespace squall::scenarios

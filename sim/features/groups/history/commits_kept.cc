#include "sim/features/groups/history/commits_kept.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

CommitsKept::Register& CommitsKept::writes_of(const GroupCommit& commit) {
  return groups_[std::string{commit.group}][commit.partition];
}

CommitsKept::Register::iterator CommitsKept::under_way(Register& writes, const GroupCommit& commit) {
  return std::ranges::find_if(writes, [&](const Write& one) {
    return one.done == end_of_time && one.offset == commit.offset && one.generation == commit.generation;
  });
}

std::int64_t CommitsKept::highest_sent(std::string_view group, PartitionId partition) const {
  const auto found = highest_sent_.find({std::string{group}, partition});
  return found == highest_sent_.end() ? -1 : found->second;
}

void CommitsKept::sent(const GroupCommit& commit) {
  std::int64_t& highest = highest_sent_[{std::string{commit.group}, commit.partition}];
  highest = std::max(highest, commit.offset);
  writes_of(commit).push_back({.generation = commit.generation,
                               .offset = commit.offset,
                               .sent = commit.at,
                               .done = end_of_time,
                               .lenient_member = std::string{commit.lenient_member}});
}

void CommitsKept::refused(const GroupCommit& commit) {
  Register& writes = writes_of(commit);
  if (const auto found = under_way(writes, commit); found != writes.end()) writes.erase(found);
}

void CommitsKept::accepted_from_former_owner(const GroupCommit& commit) {
  for (Write& one : writes_of(commit)) {
    if (one.done == end_of_time && one.offset == commit.offset && one.generation == commit.generation) one.is_ordered = false;
  }
}

void CommitsKept::done(const History& history, const GroupCommit& commit) {
  Register& writes = writes_of(commit);
  const Instant intact_since = history.group_intact_since(commit.group);
  if (const auto found = under_way(writes, commit); found != writes.end()) {
    found->done = commit.at;
    const auto newer = std::ranges::find_if(writes, [&](const Write& one) {
      return one.is_ordered && one.sent >= intact_since && one.fences(*found) && one.done < found->sent;
    });
    if (newer != writes.end() && found->is_ordered) {
      at(commit.at).fail("old_generation", group_subject(history.partition(commit.partition), commit.group),
                         fmt::format("a member of generation {} of group \"{}\" commits offset {} for {}, where generation {} "
                                     "had committed before",
                                     commit.generation, commit.group, commit.offset, history.partition(commit.partition).name(),
                                     newer->generation));
    }
  }
  // No read that is still under way was asked for before that.
  constexpr Duration read_max = std::chrono::minutes{2};
  if (commit.at < Instant{read_max}) return;
  const Instant over = overwritten_until(writes, commit.generation, commit.at - read_max, Instant{});
  std::erase_if(writes, [over](const Write& one) { return one.done < over; });
}

// What was done before this is not there any more at `time`: a later write, of this generation or before, was done by then.
Instant CommitsKept::overwritten_until(const Register& writes, std::int32_t generation, Instant time, Instant intact_since) {
  Instant latest{};
  for (const Write& one : writes) {
    if (one.sent >= intact_since && one.done < time && one.generation <= generation) latest = std::max(latest, one.sent);
  }
  return latest;
}

void CommitsKept::position_reached(PartitionId partition, std::int64_t offset) {
  highest_position_[partition] = std::max(highest_position_[partition], offset);
}

void CommitsKept::found(const History& history, const CommitFound& found) {
  const PartitionHistory& partition = history.partition(found.partition);
  if (found.offset > std::max(partition.end(), highest_position_[found.partition])) {
    return at(found.at).fail(
        "beyond_log", group_subject(partition, found.group),
        fmt::format("group \"{}\" resumes at offset {} of {}, which is beyond every offset that a client has seen", found.group,
                    found.offset, partition.name()));
  }
  const Register& writes = groups_[std::string{found.group}][found.partition];
  // Until a commit follows a deletion or a permitted loss, the comparison is with the commits before it, and so spans the
  // waiver.
  Instant intact_since = history.group_intact_since(found.group);
  Instant since = std::min(found.joined, found.asked);
  if (overwritten_until(writes, found.generation, found.asked, intact_since) == Instant{}) intact_since = since = {};
  const Check check = during(since, found.at);
  // No loss can create a commit.
  const char* const code = writes.empty() ? "commit_invented" : "commit_lost";
  const Instant over = overwritten_until(writes, found.generation, found.asked, intact_since);
  // The latest generation that had committed: what one before it sent was done until then, or refused.
  const auto counts = [&](const Write& one) {
    return one.is_ordered && one.sent >= intact_since && one.done < found.asked && one.generation <= found.generation;
  };
  std::int32_t latest = -1;
  for (const Write& one : writes) {
    if (counts(one)) latest = std::max(latest, one.generation);
  }
  const auto is_fenced = [&](const Write& old) {
    return old.generation < latest &&
           (old.lenient_member.empty() ||
            std::ranges::any_of(writes, [&](const Write& one) { return counts(one) && one.fences(old); }));
  };
  const auto expiry = expired_.find({std::string{found.group}, found.partition});
  const bool none_done = latest < 0 || (expiry != expired_.end() && expiry->second >= over);
  const auto may_stand = [&](const Write& one) {
    return one.done >= over && (!is_fenced(one) || !one.is_ordered || one.sent < intact_since);
  };
  if (found.offset < 0
          ? none_done
          : std::ranges::any_of(writes, [&](const Write& one) { return one.offset == found.offset && may_stand(one); })) {
    return check.pass(code, group_subject(partition, found.group));
  }
  const auto last = std::ranges::find_if(writes.rbegin(), writes.rend(), may_stand);
  const std::int64_t committed = last == writes.rend() ? -1 : last->offset;
  check.fail(code,
             group_subject(partition, found.group, {std::min(found.offset, committed), std::max(found.offset, committed) + 1}),
             fmt::format("group \"{}\" finds offset {} committed for {}, but had committed {}", found.group, found.offset,
                         partition.name(), committed));
}

}  // namespace squall::scenarios

#include "sim/features/applications/traffic/group_offsets.h"

#include <algorithm>

namespace squall::scenarios {
namespace {

// Fetches and commits use different connections, so a seek may show a little before the commit that preceded it.
constexpr Duration seek_reordering_max = std::chrono::seconds{1};
constexpr std::int64_t short_commits_min = 3;

}  // namespace

GroupOffsets::Progress& GroupOffsets::progress_of(const std::string& group, const NamedPartition& partition) {
  Progress& progress = groups_[group][partition];
  if (progress.name.empty()) progress.name = fmt::format("group \"{}\", {}", group, partition.to_string());
  return progress;
}

GroupOffsets::Progress* GroupOffsets::owner_of(const Position& position, const ClientActivity& client) {
  return position.groups.size() == 1 && position.groups.front()->tenure.client == &client ? position.groups.front() : nullptr;
}

void GroupOffsets::assigned(const std::string& group, const std::string& member, const ClientActivity& client,
                            const NamedPartition& partition, Instant now) {
  Progress& progress = progress_of(group, partition);
  report_tenure(progress, findings_);
  progress.earlier_end = std::max(progress.earlier_end, progress.tenure.end);
  progress.earlier_processed = std::max(progress.earlier_processed, progress.tenure.processed);
  progress.tenure = {.member = member, .client = &client, .since = now, .resumes_at = progress.committed};
  progress.group = group;
  progress.first_assigned_at = progress.first_assigned_at.value_or(now);
  Position& position = positions_[client.number][partition];
  position.member = &client;
  std::vector<Progress*>& groups = position.groups;
  if (std::ranges::count(groups, &progress) == 0) groups.push_back(&progress);
}

void GroupOffsets::fetching(const ClientActivity& client, const NamedPartition& partition, std::int64_t offset, Instant now) {
  Position& position = positions_[client.number][partition];
  check_reset(client, partition, position, offset, now);
  if (position.groups.size() == 1) check_start(client, partition, position, offset, now);
  for (Progress* const group : position.groups) group->reached = std::max(group->reached, offset);
  if (offset != position.offset) position.earliest = position.latest = std::nullopt;
  if (offset < position.offset) position.moved_back_at = now;
  if (Progress* const progress = owner_of(position, client)) {
    if (offset < progress->committed) position.moved_back_at = now;
    if (std::optional<Doubt>& ahead = progress->tenure.ahead) {
      if (offset > position.end || (offset == ahead->offset && offset != position.end)) {
        ahead.reset();
      } else if (offset != ahead->offset) {
        ahead->is_confirmed = true;
      }
    }
    if (std::optional<Doubt>& behind = progress->tenure.behind) {
      behind->is_confirmed = true;
      if (offset < behind->expected) behind.reset();
    }
  }
  position.offset = offset;
  position.end = std::max(position.end, offset);
}

void GroupOffsets::fetched(const ClientActivity& client, const NamedPartition& partition, std::int64_t from,
                           std::int64_t data_end, std::int64_t end) {
  Position& position = positions_[client.number][partition];
  position.end = std::max(position.end, end);
  for (Progress* const group : position.groups) group->reached = std::max(group->reached, end);
  position.is_out_of_range = false;
  Progress* const progress = owner_of(position, client);
  if (progress == nullptr || data_end <= from) return;
  Tenure& tenure = progress->tenure;
  // The first response may be for a fetch from before the rebalance. After a commit, a lower offset is a seek.
  if (tenure.start < 0 || (tenure.processed < 0 && from < tenure.start)) tenure.start = from;
  tenure.end = std::max(tenure.end, data_end);
}

bool GroupOffsets::committing(const Commit& commit) {
  Progress& progress = progress_of(commit.group, commit.partition);
  Tenure& tenure = progress.tenure;
  const bool moves = commit.offset != progress.committed;
  // An older transactional producer does not name the member.
  if (tenure.client == nullptr || (commit.member.empty() && !commit.is_transactional)) return moves;
  const bool is_owner = commit.member.empty() ? commit.client->source == tenure.client->source : commit.member == tenure.member;
  progress.member_commit = commit.offset;
  if (moves && commit.offset == tenure.end - 1) ++progress.short_commits;
  if (tenure.end >= 0 && commit.offset >= tenure.end) progress.has_full_commit = true;
  if (!commit.is_transactional) {  // the records of an aborted transaction are processed again by design
    std::int64_t& processed = is_owner ? tenure.processed : progress.earlier_processed;
    processed = std::max(processed, commit.offset);
  }
  if (!is_owner || (tenure.ahead && tenure.ahead->offset == commit.offset)) return moves;
  report_ahead(progress, findings_);
  tenure.ahead.reset();
  const std::int64_t end = positions_[tenure.client->number][commit.partition].end;
  if (commit.offset > std::max({end, progress.reached, progress.committed})) tenure.ahead = {commit.offset, end, commit.sent};
  return moves;
}

void GroupOffsets::committed(const Commit& commit) {
  Progress& progress = progress_of(commit.group, commit.partition);
  if (commit.offset == progress.committed) return;
  Tenure& tenure = progress.tenure;
  report_behind(progress, findings_);
  tenure.behind.reset();
  if (commit.offset < progress.committed) {
    if (tenure.client != nullptr && commit.member == tenure.member && !commit.is_transactional) {
      const Position& position = positions_[tenure.client->number][commit.partition];
      if (position.moved_back_at + seek_reordering_max < progress.committed_at) {
        tenure.behind = {commit.offset, progress.committed, commit.sent};
      }
    }
    // What follows the new offset is now meant to be read again.
    for (std::int64_t* const offset : {&tenure.processed, &progress.earlier_processed})
      *offset = std::min(*offset, commit.offset);
  }
  progress.committed = commit.offset;
  progress.committed_at = commit.sent;
}

void GroupOffsets::topic_deleted(const std::string& topic) {
  const auto is_deleted = [&](const auto& entry) { return entry.first.topic == topic; };
  for (auto& [client, positions] : positions_) std::erase_if(positions, is_deleted);
  for (auto& [group, partitions] : groups_) {
    for (const auto& entry : partitions) {
      if (is_deleted(entry)) report_tenure(entry.second, findings_);
    }
    std::erase_if(partitions, is_deleted);
  }
}

bool GroupOffsets::has_backlog(const std::string& group, const std::string& member) const {
  const auto found = groups_.find(group);
  return found != groups_.end() && std::ranges::any_of(found->second, [&](const auto& entry) {
           const Progress& progress = entry.second;
           return progress.tenure.member == member && std::max(progress.tenure.end, progress.earlier_end) > progress.committed;
         });
}

void GroupOffsets::report_ahead(const Progress& progress, FindingLog& findings) {
  const std::optional<Doubt>& doubt = progress.tenure.ahead;
  if (!doubt || !doubt->is_confirmed) return;
  findings.add(FindingKind::commit_past_fetched, *progress.tenure.client, 1, doubt->at,
               fmt::format("{}: committed offset {}, but the next record to fetch was {}", progress.name, doubt->offset,
                           std::max<std::int64_t>(doubt->expected, 0)),
               "the offset passed to commit: it is that of the last processed record plus 1");
}

void GroupOffsets::report_behind(const Progress& progress, FindingLog& findings) {
  const std::optional<Doubt>& doubt = progress.tenure.behind;
  if (!doubt || !doubt->is_confirmed) return;
  findings.add(FindingKind::offset_rewind, *progress.tenure.client, doubt->expected - doubt->offset, doubt->at,
               fmt::format("{}: committed offset {} after {}", progress.name, doubt->offset, doubt->expected),
               "commits that are retried or made by several threads; enable.auto.commit together with manual commits");
}

void GroupOffsets::report_tenure(const Progress& progress, FindingLog& findings) {
  report_ahead(progress, findings);
  report_behind(progress, findings);
  const Tenure& tenure = progress.tenure;
  if (tenure.start < 0) return;
  const std::int64_t start = std::max(tenure.start, tenure.resumes_at);  // only a seek starts below the committed offset
  const std::int64_t end = std::min(tenure.end, progress.earlier_end);
  if (end <= start) return;
  const std::int64_t processed = std::clamp(progress.earlier_processed, start, end);
  if (processed > start) {
    findings.add(FindingKind::redelivered_after_rebalance, *tenure.client, processed - start, tenure.since,
                 fmt::format("{}: the commit of offset {} failed, and the next owner started at {}", progress.name,
                             progress.earlier_processed, start),
                 "retry a failed commit, and commit when partitions are revoked; max.poll.interval.ms, session.timeout.ms");
  }
  if (end > processed) {
    findings.add(FindingKind::refetched_after_rebalance, *tenure.client, end - processed, tenure.since,
                 fmt::format("{}: offsets {}-{} were fetched before, and not committed", progress.name, processed, end - 1),
                 "commit when partitions are revoked; auto.commit.interval.ms");
  }
}

void GroupOffsets::report(FindingLog& findings, Impact& impact) const {
  for (const auto& [group, partitions] : groups_) {
    for (const auto& [partition, progress] : partitions) {
      report_tenure(progress, findings);
      if (progress.has_full_commit || progress.short_commits < short_commits_min) continue;
      findings.add(FindingKind::commit_off_by_one, *progress.tenure.client, 1, progress.committed_at,
                   fmt::format("{}: {} commits named the last received record, and none the offset after it", progress.name,
                               progress.short_commits),
                   "the offset passed to commit");
    }
  }
  report_resets(findings, impact);
  std::set<std::string> noted;
  for (const auto& [client, positions] : positions_) {
    const auto shared = std::ranges::find_if(positions, [](const auto& entry) { return entry.second.groups.size() > 1; });
    if (shared == positions.end() || !noted.insert(shared->second.member->id()).second) continue;
    impact.notes.push_back(
        fmt::format("client \"{}\" reads {} for several groups, so its offsets are not checked; give each group "
                    "its own client.id",
                    shared->second.member->id(), shared->first.to_string()));
  }
}

}  // namespace squall::scenarios

#include "sim/verdict/impact/journal.h"

#include <fmt/format.h>

#include "core/runtime/events.h"

namespace squall::scenarios {

std::string group_subject(std::string_view group) { return fmt::format("group \"{}\"", group); }
std::string transaction_subject(std::string_view transactional_id) {
  return fmt::format("transactional id \"{}\"", transactional_id);
}

// Retention and transactions go on for as long as records arrive, and must not push out the elections of an incident.
void Journal::make_room() {
  constexpr std::size_t room = entries_max / 10;
  const Instant recent = entries_[entries_max - room].step.at;
  std::erase_if(entries_, [recent](const Entry& one) {
    return (one.step.kind == "retention" || one.step.kind == "transaction") && one.step.at < recent;
  });
  std::size_t excess = entries_.size() - std::min(entries_.size(), entries_max - room);
  std::erase_if(entries_, [&excess](const Entry& one) {
    if (one.subject == full_disks || excess == 0) return false;
    --excess;
    return true;
  });
}

void Journal::add(std::string subject, ExplanationStep step) {
  if (entries_.size() == entries_max) make_room();
  entries_.push_back({std::move(subject), std::move(step)});
}

void Journal::event(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  const auto number = [&](std::string_view key) { return event.number(key).value_or(0); };
  const auto keep = [&](std::string_view kind, std::string text) {
    const auto group = event.text("group");
    const auto id = event.text("transactional_id");
    add(group ? group_subject(*group)
        : id  ? transaction_subject(*id)
              : std::string{event.text("partition").value_or("cluster")},
        {event.at, kind, std::string{event.node_name}, std::move(text)});
  };
  switch (event.name) {
    case leader_elected:
      if (number("epoch") == 0) return;
      keep("election", fmt::format("elected leader in epoch {}{}; its log ends at offset {}", number("epoch"),
                                   number("unclean") == 1 ? " by an unclean election" : "", number("log_end")));
      entries_.back().is_unclean_election = number("unclean") == 1;
      return;
    case isr_shrunk: return keep("isr", fmt::format("ISR shrinks to size {}", number("in_sync")));
    case isr_expanded: return keep("isr", fmt::format("ISR expands to size {}", number("in_sync")));
    case log_truncated: return keep("truncation", fmt::format("truncates its log to offset {}", number("offset")));
    case log_recovered: return keep("node", fmt::format("recovers its log up to offset {}", number("end")));
    case log_removed: return keep("node", "removes its replica");
    case log_quarantined: return keep("node", fmt::format("finds corrupt data at offset {}", number("at")));
    case log_start_moved: return keep("retention", fmt::format("deletes the records below offset {}", number("offset")));
    case log_dir_failed: return keep("node", fmt::format("log directory {} fails", event.text("dir").value_or("")));
    case controller_elected: return keep("election", fmt::format("elected controller in epoch {}", number("epoch")));
    case transaction_timed_out: return keep("transaction", "the transaction times out");
    case transaction_state_changed:
      if (number("durable") == 0) return;
      return keep("transaction",
                  fmt::format("state {} in producer epoch {}", event.text("state").value_or(""), number("epoch")));
    case group_rebalancing: return rebalance(event);
    case group_stable:
      return keep("rebalance", fmt::format("generation {} is stable, group size {}", number("generation"), number("members")));
    default: return;
  }
}

void Journal::poll_timeout(const std::string& group, ExplanationStep step, Instant noticed_by) {
  poll_timeouts_.emplace(group, noticed_by);
  add(group_subject(group), std::move(step));
}

void Journal::rebalance(const runtime::ProductEvent& event) {
  const std::string group{event.text("group").value_or("")};
  std::string reason{event.text("reason").value_or("")};
  std::erase_if(poll_timeouts_, [&](const auto& one) { return one.second < event.at; });
  if ((reason == "member-left" || reason == "session-expired") && poll_timeouts_.contains(group)) {
    poll_timeouts_.erase(poll_timeouts_.lower_bound(group));
    reason = "poll-interval-exceeded";
  }
  add(group_subject(group), {event.at, "rebalance", std::string{event.node_name}, "starts a rebalance: " + reason});
  auto known = std::ranges::find_if(rebalances_, [&](const auto& one) { return one.group == group && one.reason == reason; });
  if (known == rebalances_.end()) known = rebalances_.insert(known, {group, reason, 0, event.at});
  ++known->count;
}

}  // namespace squall::scenarios

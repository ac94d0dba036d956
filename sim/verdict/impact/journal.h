// The server events that explanations are made of, by partition, transactional id or group. The timeline cannot serve: in a
// busy run it drops most events.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "core/runtime/product_event.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {

class Journal {
 public:
  struct Entry {
    std::string subject;  // `orders-0`, `group "billing"`, `transactional id "a"` or `cluster`
    ExplanationStep step;
    bool is_unclean_election = false;
  };
  static constexpr std::string_view full_disks = "(full disks)";  // a subject that may explain any other
  static constexpr std::size_t entries_max = 50'000;              // then old deletions are dropped, or else the oldest entries

  void add(std::string subject, ExplanationStep step);
  void forget_entries() { entries_.clear(); }
  void event(const runtime::ProductEvent& event);
  // A member left because it did not poll in time. The coordinator only sees it leave or expire, by `noticed_by`.
  void poll_timeout(const std::string& group, ExplanationStep step, Instant noticed_by);

  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }
  [[nodiscard]] const std::vector<RebalanceCount>& rebalances() const { return rebalances_; }

 private:
  void make_room();
  void rebalance(const runtime::ProductEvent& event);

  std::deque<Entry> entries_;
  std::vector<RebalanceCount> rebalances_;
  std::multimap<std::string, Instant> poll_timeouts_;  // by group; not yet matched with a rebalance
};

[[nodiscard]] std::string group_subject(std::string_view group);
[[nodiscard]] std::string transaction_subject(std::string_view transactional_id);

}  // namespace squall::scenarios

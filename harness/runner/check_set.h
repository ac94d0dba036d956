// All checks of a run, and the violations that they found: the checks on client history (history/)
// and the checks that inspect nodes (nodes/).
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "harness/features/records/history/history_checks.h"

namespace squall::scenarios {

struct NodeChecks;

class CheckSet : public HistoryChecks {
 public:
  explicit CheckSet(AvailabilityBounds bounds);
  ~CheckSet();
  CheckSet(const CheckSet&) = delete;
  CheckSet& operator=(const CheckSet&) = delete;

  [[nodiscard]] const NodeChecks& nodes() const { return *nodes_; }
  [[nodiscard]] bool inspects_nodes(const Check& check) const;

  // ---- waivers that concern both sets ----
  // A fault destroyed the metadata: the cluster may start from scratch.
  void forget_metadata();
  // A fault destroyed the data of a ZooKeeper server: a majority may lack acknowledged writes.
  void forget_znodes();
  // A fault corrupted that data, so the server may also fail to start.
  void znodes_damaged();

  // A finding of the runner itself, such as a livelock. Its check must be in `all_checks`.
  void report(Finding finding);

  // In the order in which they were found; each check keeps its first few.
  [[nodiscard]] const std::vector<Finding>& findings() const { return findings_; }
  [[nodiscard]] std::span<const Check* const> checks() const { return checks_; }
  [[nodiscard]] const Check& named(std::string_view name) const;
  // Called at the first finding.
  void on_first_finding(std::function<void()> callback) { on_first_ = std::move(callback); }

  static constexpr std::size_t findings_kept = 20;

 private:
  [[nodiscard]] bool is_listed(std::string_view name) const;

  std::unique_ptr<NodeChecks> nodes_;
  std::vector<const Check*> checks_;
  std::vector<Finding> findings_;
  std::function<void()> on_first_;
};

// Every check's name and property, for `squall list checks`.
struct CheckInfo {
  std::string_view name;
  std::string_view property;
};
[[nodiscard]] std::vector<CheckInfo> all_checks();

// The gates: what a run must have done, or it proves nothing. A sentence for each that it did not do.
struct Gates {
  std::int64_t acked_min = 1;
  std::int64_t read_min = 1;
  std::int64_t faults_min = 0;
  std::int64_t operations_min = 0;
};
[[nodiscard]] std::vector<std::string> closed_gates(const Gates& gates, const Tally& tally, std::uint64_t faults_that_hit);

}  // namespace squall::scenarios

// The state that a group of cases shares, and the steps and verdict of one case. docs/internals/damage-matrix.md has the rules.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/durability/damage.h"
#include "tests/durability/read_back.h"

namespace squall::durability {

enum class VictimState : std::uint8_t {
  stopped,
  killed,
  running,   // it loses power while it changes its log
  diverged,  // likewise, while it truncates
  in_use,    // its files are damaged while it runs
};
enum class Peers : std::uint8_t { up, stopped_first, out_of_sync, none };

inline constexpr const char* cluster_metadata = "__cluster_metadata";
inline constexpr const char* remote_metadata = "__remote_log_metadata";
inline constexpr const char* consumer_offsets = "__consumer_offsets";
inline constexpr const char* transaction_state = "__transaction_state";
inline constexpr const char* orders_log = "orders-0";

inline constexpr Duration recovery_limit = std::chrono::seconds{30};
inline constexpr Duration background_time =
    std::chrono::milliseconds{2500};  // two rounds of the cleaner, retention and uploads
inline constexpr Offset last_committed_offset{8};

struct Group {
  std::string name;
  TopicKind kind;
  std::string topic;  // whose partition 0 is damaged
  VictimState state;
  Peers peers;
  PeerDamage peer_damage = PeerDamage::none;
  bool repairs = true;           // squall.log.repair.enable
  bool restores_backup = false;  // its only case puts back segments from before their last cleaning
  bool opens_on_demand = false;  // squall.log.start.open.max is 0
  bool has_recovery_checkpoints = false;

  [[nodiscard]] bool is_live() const { return state != VictimState::stopped && state != VictimState::killed; }
  [[nodiscard]] bool has_coordinator() const { return topic == consumer_offsets || topic == transaction_state; }
  [[nodiscard]] std::string log() const { return topic + "-0"; }
};

[[nodiscard]] std::vector<Group> all_groups();

// How a case passed.
enum class Outcome : std::uint8_t { complete, complete_after_operator, loss_named };

class Experiment {
 public:
  // Writes the records, and brings the nodes into the group's state.
  Experiment(Group group, bool prints_events);

  [[nodiscard]] Cluster& cluster() { return cluster_; }
  // The first one changes nothing.
  [[nodiscard]] std::vector<Damage> damages(bool mixes_pairs);
  // Call it once, in a forked process. It does not return if the case fails. `cut` is that of `Cluster::count_disk_calls`.
  [[nodiscard]] Outcome run(const Damage& damage, std::uint64_t cut, sim::PowerCut fates);

 private:
  void write_history();
  void take_victim_down();
  void restart_nodes();
  void change_live_log(bool checks_activity);
  [[nodiscard]] bool make_victim_lead();
  bool read_until_complete(Duration limit);
  [[nodiscard]] bool recovers();
  void follow_manual();
  [[nodiscard]] bool is_damage_named() const;
  void compare_with_peer();
  void require_reason_for_outage(const Damage& damage, Loss loss);

  // ---- experiment_steps.cc ----
  // Lets the log's own reader meet the damage: a coordinator, the cleaner, an upload, a peer or the scrubber.
  void use_damaged_log(const Damage& damage);
  void load_coordinator(bool is_shortened);
  void stop_after_resignation();
  void accept_loss();

  Group group_;
  Cluster cluster_;
  History history_;
  Files older_;
  Reading reading_;  // the last one, or the first that skipped a record
};

}  // namespace squall::durability

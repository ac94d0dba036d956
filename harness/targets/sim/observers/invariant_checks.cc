#include "harness/targets/sim/observers/invariant_checks.h"

namespace squall::scenarios {

InvariantChecks::InvariantChecks(CheckList& list)
    : quorum_commit{list.add<Invariant>("quorum_commit_durable",
                                        "Committed metadata is durable on a majority of the current voters.")},
      votes{list.add<Invariant>("votes_valid",
                                "A voter grants one vote per epoch, durably, and only to a candidate with an up-to-date log.")},
      quorum_leader{list.add<Invariant>(
          "quorum_leader_valid", "A quorum leader is elected once by a majority of the voters, and resigns without one.")},
      metadata_state{
          list.add<Invariant>("metadata_state_committed",
                              "Controller responses, metadata images and snapshots hold exactly the committed metadata.")},
      controller_decisions{list.add<Invariant>(
          "controller_decisions_valid",
          "The controller rejects requests with stale epochs, and fences a broker when its session expires.")},
      partition_changes{list.add<Invariant>("partition_changes_valid",
                                            "Every committed change of a leader, ISR or ELR follows the election rules.")},
      ids{list.add<Invariant>("ids_unique", "Producer ids and broker epochs are never reused.")},
      isr{list.add<Invariant>("isr_has_committed", "The leader and every ISR and ELR member have all committed records.")},
      divergence{list.add<Invariant>(
          "logs_never_diverge", "A follower appends only to a prefix of its leader's log, and truncates only what diverges.")},
      durability{list.add<Invariant>("durability_claims_true",
                                     "Recovery points, checkpoints and clean-shutdown markers claim only what is durable.")},
      stale_controller{list.add<Invariant>("stale_controller_rejected",
                                           "In ZooKeeper mode, nothing from a stale controller or broker epoch takes effect.")},
      zab_commit{list.add<Invariant>("zab_commit_durable",
                                     "A committed ZooKeeper transaction is durable on a majority of the ensemble.")},
      producer_state{
          list.add<Invariant>("producer_state_matches_log",
                              "After recovery or truncation, the producer state of a log equals a replay of its batches.")},
      server_messages{list.add<Invariant>(
          "server_messages_valid", "Messages between servers carry the sender's epochs, and succeed only in those epochs.")},
      compaction{list.add<Invariant>(
          "compaction_valid", "The log cleaner changes no record, and removes only what the rules of compaction allow.")},
      transactions{
          list.add<Invariant>("transaction_decisions_valid",
                              "Markers follow a committed decision, and a transaction completes only after all of them.")},
      tiered_copies{list.add<Invariant>("tiered_copies_identical",
                                        "A recorded copy is complete in the store, and has exactly the committed batches.")},
      tiered_deletes{list.add<Invariant>(
          "tiered_deletes_safe", "A retained record leaves one tier only while the other has it, and only by its retention.")},
      tiered_progress{list.add<Invariant>("tiered_uploads_progress",
                                          "After the heal, every closed segment below the last stable offset is uploaded.")},
      tiered_leaks{list.add<Invariant>("tiered_no_leaks",
                                       "After the heal, the store ends up with only the objects of retained segments.")} {}

void InvariantChecks::set_clock(const std::function<Instant()>& clock) const {
  for (Invariant* check :
       {quorum_commit, votes,        quorum_leader, metadata_state,   controller_decisions, partition_changes, ids,
        isr,           divergence,   durability,    stale_controller, zab_commit,           producer_state,    server_messages,
        compaction,    transactions, tiered_copies, tiered_deletes,   tiered_progress,      tiered_leaks}) {
    check->set_clock(clock);
  }
}

}  // namespace squall::scenarios

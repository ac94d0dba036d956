// Failures in the upkeep of stored records: corruption, compaction, log moves, object storage and transaction markers.
#include <array>

#include "tools/doctor/diagnosis/failure_rules.h"
#include "tools/doctor/diagnosis/failure_signs.h"

namespace squall::doctor {
namespace {

constexpr std::string_view damage_remedy =
    "The event log-damaged names the partition and offsets. Keep the other replicas running, so that the broker can repair "
    "from them. Without a good copy, restore a backup or run `squall-broker accept-loss`.";

constexpr std::array corruption_signs{
    FailureSign{{"squall_broker_damaged_leaders"},
                SignTest::is_set,
                SignImpact::critical,
                "Damaged leaders",
                "Partitions are offline because their logs on {} are corrupt or missing.",
                damage_remedy},
    FailureSign{{"squall_broker_scrub_unrepaired"},
                SignTest::is_set,
                SignImpact::critical,
                "Replicas whose repair failed",
                "Corrupt or missing records on {} could not be repaired.",
                damage_remedy},
    FailureSign{{"squall_broker_accepted_losses_total"},
                SignTest::has_grown,
                SignImpact::critical,
                "Accepted losses",
                "Corrupt or missing records on {} had no good copy, and are lost.",
                "The event records-lost names the partition and offsets. Produce those records again, and check the disk."},
    FailureSign{{"squall_broker_damaged_replicas"},
                SignTest::is_set,
                SignImpact::warning,
                "Damaged replicas",
                "Replicas on {} have corrupt or missing records.",
                damage_remedy},
    FailureSign{
        {"squall_broker_scrub_findings_total"},
        SignTest::has_grown,
        SignImpact::risk,
        "Corrupt ranges found",
        "Corrupt or missing records were found on {}. No replica is damaged now.",
        "Check the disk (`smartctl -a`, `dmesg`) and the memory, and look for other programs that change the log directory."},
};

constexpr std::string_view cleaner_remedy =
    "The broker's log names the partition and the reason. Check for a corrupt segment, a lack of disk space, and the size of "
    "log.cleaner.dedupe.buffer.size.";

constexpr std::array cleaner_signs{
    FailureSign{
        {"squall_broker_cleaner_dead_threads"},
        SignTest::stays_set,
        SignImpact::warning,
        "Dead cleaner threads",
        "A cleaner thread has died on {}, so compacted partitions may grow without limit.",
        "Find the exception in log-cleaner.log. Change log.cleaner.threads with kafka-configs.sh to start new threads."},
    FailureSign{{"squall_broker_cleaner_uncleanable_partitions"},
                SignTest::stays_set,
                SignImpact::warning,
                "Uncleanable partitions",
                "Compaction fails on {}, so compacted partitions grow without limit.",
                cleaner_remedy},
    FailureSign{{"squall_broker_cleaner_failures_total"},
                SignTest::keeps_growing,
                SignImpact::warning,
                "Failed compaction passes",
                "Compaction keeps failing on {}.",
                cleaner_remedy},
};

constexpr std::array log_move_signs{
    FailureSign{{"squall_broker_log_moves_failed_total"},
                SignTest::has_grown,
                SignImpact::risk,
                "Failed moves",
                "A replica could not be moved between the log directories of {}.",
                "The event log-move-failed has the reason. Check the target directory and its free space, then repeat the "
                "reassignment."},
};

constexpr std::string_view store_remedy =
    "The broker's log has the store's error. Check the endpoint, the bucket, the credentials and their permissions.";

constexpr std::array store_signs{
    FailureSign{{"squall_broker_remote_awaiting_partitions"},
                SignTest::stays_set,
                SignImpact::critical,
                "Partitions that wait for the store",
                "Partitions on {} are offline until the object store responds.",
                store_remedy},
    FailureSign{{"squall_broker_remote_damaged_segments"},
                SignTest::is_set,
                SignImpact::critical,
                "Damaged remote segments",
                "Objects of partitions led by {} are missing or corrupt in the object store.",
                "The event remote-data-damaged names the offsets. Restore the objects from a backup or an older version, and "
                "check the bucket's lifecycle rules."},
    FailureSign{{"squall_broker_remote_credential_errors_total"},
                SignTest::failed_last,
                SignImpact::warning,
                "Failed refreshes of credentials",
                "The credentials for the object store cannot be refreshed on {}.",
                "Check the IAM role, its trust policy and the token file. Uploads and remote reads fail once the last "
                "credentials expire.",
                {"squall_broker_remote_credential_refreshes_total"}},
    FailureSign{.failures = {"squall_broker_remote_copy_errors_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Failed uploads",
                .summary = "Uploads to the object store keep failing on {}.",
                .remedy = store_remedy,
                .successes = {"squall_broker_remote_copy_segments_total"},
                .per_success_min = 1},
    FailureSign{{"squall_broker_remote_restore_errors_total"},
                SignTest::keeps_growing,
                SignImpact::warning,
                "Failed restores",
                "Followers on {} cannot restore their state from the object store, so they stay out of sync.",
                store_remedy},
    FailureSign{.failures = {"squall_broker_remote_delete_errors_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::risk,
                .counts = "Failed deletions and listings",
                .summary = "Deletions in the object store keep failing on {}, so records outlive their retention.",
                .remedy = store_remedy,
                .successes = {"squall_broker_remote_delete_segments_total"},
                .per_success_min = 1},
    FailureSign{{"squall_broker_remote_segments_adopted_total"},
                SignTest::has_grown,
                SignImpact::risk,
                "Segments recorded again",
                "The metadata of remote segments was lost, and {} rebuilt it from the objects.",
                "Check the replication, retention and leader elections of __remote_log_metadata."},
};

constexpr std::string_view marker_remedy =
    "Check that the transaction's partitions, including __consumer_offsets, have a leader and min.insync.replicas, and that "
    "the coordinator can reach them.";

// Each leader change fails a few markers and verifications, so failures must outnumber successes.
constexpr std::array transaction_signs{
    FailureSign{.failures = {"squall_broker_transaction_marker_write_failures_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Failed marker writes",
                .summary = "Transaction markers cannot be written on {}, so transactions stay open.",
                .remedy = marker_remedy,
                .successes = {"squall_broker_transaction_markers_written_total"},
                .rate_min = 0.5,
                .per_success_min = 1},
    FailureSign{.failures = {"squall_broker_transaction_marker_retries_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Markers sent again",
                .summary = "Transaction markers from {} do not reach their partitions, so transactions stay open.",
                .remedy = marker_remedy,
                .successes = {"squall_broker_transactions_committed_total"},
                .rate_min = 0.5,
                .per_success_min = 1},
    // The second counter includes the failures.
    FailureSign{.failures = {"squall_broker_transaction_verification_failures_total"},
                .test = SignTest::keeps_growing,
                .impact = SignImpact::warning,
                .counts = "Failed verifications",
                .summary = "Transactional writes to {} fail their verification with the coordinator.",
                .remedy = "Check that __transaction_state has leaders and min.insync.replicas, and look for a producer that "
                          "writes outside its transaction.",
                .successes = {"squall_broker_transaction_verifications_total"},
                .rate_min = 0.5,
                .per_success_min = 0.9},
};

}  // namespace

Candidates find_data_corruption(const ClusterView& view) { return find_signs(view, corruption_signs); }

Candidates find_cleaner_failures(const ClusterView& view) { return find_signs(view, cleaner_signs); }

Candidates find_failed_log_moves(const ClusterView& view) { return find_signs(view, log_move_signs); }

Candidates find_store_failures(const ClusterView& view) { return find_signs(view, store_signs); }

Candidates find_transaction_failures(const ClusterView& view) { return find_signs(view, transaction_signs); }

}  // namespace squall::doctor

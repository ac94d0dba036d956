// The waivers of the service checks, and of the checks on admin requests.
#pragma once

#include "sim/verdict/catalogue.h"

namespace squall::scenarios {

inline const WaiverRule no_headroom_waiver{
    "no_headroom", WaiverBasis::workload,
    "timely_when_quiet stable_when_quiet leaders_handed_over work_bounded/idle_writes group_members_progress",
    "near its capacity, or with a timeout near its response time, a cluster has no quiet period"};
inline const WaiverRule damaged_log_errors_waiver{
    "damaged_log_errors", WaiverBasis::fault,
    "responses_valid/storage_error responses_valid/data_error responses_valid/forbidden_error "
    "responses_valid/malformed_response responses_valid/storage_failure",
    "requests that use a damaged log may fail until it is repaired"};
inline const WaiverRule damaged_test_log_waiver{"damaged_test_log", WaiverBasis::fault, "api_conforms",
                                                "requests for it may get errors and wrong results"};
inline const WaiverRule metadata_copy_lost_waiver{
    "metadata_copy_lost", WaiverBasis::fault,
    "responses_valid/data_error responses_valid/malformed_response responses_valid/producer_id_reused timely_when_quiet "
    "stable_when_quiet leaders_handed_over recovers_during_fault",
    "lost metadata may restart the producer ids, change the cluster id or keep a server from starting"};
inline const WaiverRule service_without_metadata_waiver{"service_without_metadata", WaiverBasis::fault,
                                                        "responses_valid api_conforms nothing_without_grant quotas_enforced",
                                                        "at least half of the controllers were wiped or corrupted"};
inline const WaiverRule late_topic_creation_waiver{
    "late_topic_creation", WaiverBasis::fault, "metadata_durable/topic_returned",
    "a CreateTopics without a definite response may take effect after a later deletion"};
inline const WaiverRule late_topic_deletion_waiver{
    "late_topic_deletion", WaiverBasis::fault,
    "metadata_durable/topic_lost metadata_durable/partitions metadata_durable/config",
    "a DeleteTopics without a definite response may take effect after a later creation"};
inline const WaiverRule late_config_change_waiver{
    "late_config_change", WaiverBasis::fault, "metadata_durable/config",
    "a config change without a definite response may take effect after a later one"};
inline const WaiverRule stale_listing_waiver{"stale_listing", WaiverBasis::workload, "metadata_durable/listing",
                                             "a broker lists topics from its own metadata, which may lack a recent change"};
inline const WaiverRule deletion_not_awaited_waiver{
    "deletion_not_awaited", WaiverBasis::fault, "watermarks_monotonic/deleted_record_read",
    "DeleteRecords does not wait for a fenced or reassigned replica, which may serve the records"};

}  // namespace squall::scenarios

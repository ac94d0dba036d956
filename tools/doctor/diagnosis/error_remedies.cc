#include "tools/doctor/diagnosis/error_remedies.h"

#include <fmt/core.h>

#include <array>

namespace squall::doctor {
namespace {

struct ErrorRemedy {
  std::string_view pattern;  // a part of the error's name
  std::string_view remedy;
};

constexpr std::string_view stale_leader_remedy =
    "Check with `kafka-topics.sh --describe` that the partitions have stable leaders, and that clients reach every broker's "
    "advertised.listeners to refresh their metadata.";
constexpr std::string_view oversize_remedy =
    "Lower the producer's batch.size and max.request.size, or raise the topic's max.message.bytes.";
constexpr std::string_view fenced_producer_remedy =
    "Restart the producer, and check that no two producers share a transactional.id and that transactions end within "
    "transaction.timeout.ms.";

// The first match counts.
constexpr std::array error_remedies{
    ErrorRemedy{"NOT_ENOUGH_REPLICAS",
                "Compare the ISR with min.insync.replicas (`kafka-topics.sh --describe --under-min-isr-partitions`), and bring "
                "the missing replicas back. Lowering min.insync.replicas restores writes at the cost of durability."},
    ErrorRemedy{"STORAGE_ERROR",
                "Look for a full or failed disk with `kafka-log-dirs.sh --describe` and in the brokers' logs."},
    ErrorRemedy{
        "REQUEST_TIMED_OUT",
        "Look for slow followers or disks, which delay acks=all. If there are none, raise the client's request.timeout.ms."},
    ErrorRemedy{"LEADER", stale_leader_remedy},
    ErrorRemedy{"UNKNOWN_TOPIC", "Create the topic or partition, or correct its name in the client."},
    ErrorRemedy{"TOO_LARGE", oversize_remedy},
    ErrorRemedy{"AUTHORIZATION_FAILED", "Grant the client's principal the missing ACL with `kafka-acls.sh`."},
    ErrorRemedy{
        "COORDINATOR",
        "Check that all partitions of __consumer_offsets and __transaction_state have a leader and enough in-sync replicas."},
    ErrorRemedy{"PRODUCER", fenced_producer_remedy},
    ErrorRemedy{"INVALID_TXN_STATE", fenced_producer_remedy},
    ErrorRemedy{"OUT_OF_ORDER_SEQUENCE", "Restart the producer, and look for lost records after an unclean leader election."},
    ErrorRemedy{"OFFSET_OUT_OF_RANGE",
                "Reset the consumer's offsets with `kafka-consumer-groups.sh --reset-offsets`, or set auto.offset.reset."},
    ErrorRemedy{"INVALID_RECORD", "Fix the records in the producer; its log has the reason. A compacted topic needs keys."},
    ErrorRemedy{
        "INVALID_TIMESTAMP",
        "Check the producer's clock against the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms."},
};

}  // namespace

std::string remedy_for_error(std::string_view error) {
  for (const ErrorRemedy& one : error_remedies) {
    if (error.contains(one.pattern)) return std::string{one.remedy};
  }
  return fmt::format("Look for the reason of {} in the logs of the client and of the brokers.", error);
}

}  // namespace squall::doctor

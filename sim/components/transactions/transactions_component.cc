#include "sim/components/transactions/transactions_component.h"

#include "sim/components/transactions/transactions_driver.h"

namespace squall::components {
namespace transactions_search {
namespace {

std::vector<OperationKind> operation_table() {
  const Parameter id = number("id", 0, 3);
  const Parameter producer =
      word("producer", {"current", "previous_epoch", "older_epoch", "next_epoch", "previous_id", "unknown_id"}, 20);
  const Parameter protocol = word("protocol", {"by_version", "old", "new"}, 10);
  const Parameter partition = number("partition", 0, 5);
  const Parameter partitions = number("partitions", 1, 4, 40);
  const Parameter timeout = word("timeout", {"medium", "short", "long", "max", "above_max", "zero"}, 40);
  const Parameter abort = flag("abort");
  return {
      {"init", 10, "send InitProducerId from a new producer", {id, timeout}},
      {"bump", 8, "send InitProducerId with a producer id and epoch (KIP-360)", {id, producer, timeout}},
      {"add", 20, "send AddPartitionsToTxn", {id, producer, protocol, partition, partitions}},
      {"verify", 6, "verify that partitions are in the transaction", {id, producer, partition, partitions}},
      {"end", 14, "send EndTxn", {id, producer, protocol, abort}},
      {"describe", 2, "send DescribeTransactions", {id}},
      {"resend", 10, "send an earlier request again", {id, number("back", 1, 8, 40), flag("opposite_outcome", 10)}},
      {"write_markers", 20, "commit a prepared transaction's record and its markers", {number("transaction", 0, 3)}},
      {"transaction", 6, "add partitions, send EndTxn and write the markers", {id, protocol, partition, partitions, abort}},
      {"replicate", 3, "commit the coordinator's records", {number("except_last", 0, 3, 30)}},
      {"failover",
       5,
       "load a new coordinator from the log, less some uncommitted records",
       {number("lose", 0, 4, 40), flag("compacted")}},
      {"wait", 10, "let time pass; in a pause, timers fire only at the end", {number("ms", 1, 4000), flag("pause", 20)}},
      {"step_clock", 2, "step the wall clock", {number("ms", 1, 8000), flag("back")}},
      {"set_version", 1, "change the finalized transaction.version", {number("version", 0, 2)}},
  };
}

}  // namespace
}  // namespace transactions_search

const Component& transactions_component() {
  static const Component component{
      "transactions",
      "the transaction coordinator: epochs, fencing, retries, markers, timeouts, expiry and failover",
      {"settings",
       1,
       "",
       {word("version", {"2", "1", "0"}, 45), number("ids", 1, 4), flag("near_last_epoch", 65), number("epochs_left", 0, 4),
        number("id_expiration_ms", 300, 20000), number("partition_limit", 0, 7, 10)}},
      transactions_search::operation_table(),
      transactions_search::run_sequence};
  return component;
}

}  // namespace squall::components

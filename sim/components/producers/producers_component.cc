#include "sim/components/producers/producers_component.h"

#include "sim/components/producers/producers_driver.h"

namespace squall::components {
namespace producers_search {
namespace {

std::vector<OperationKind> operation_table() {
  const Parameter producer = number("producer", 0, 3);
  const Parameter epoch = word("epoch", {"current", "next", "previous"}, 12);
  const Parameter delayed = flag("delayed", 15);
  const Parameter stop = word("by", {"crash", "power_cut", "power_cut_dropping_all"});
  const std::vector<Parameter> batch{producer,
                                     number("records", 1, 4, 50),
                                     number("batches", 1, 6, 15),
                                     epoch,
                                     word("sequence", {"next", "gap", "overlap", "zero", "before_wrap"}, 15),
                                     word("timestamp", {"now", "old", "future"}, 15),
                                     flag("flip_transactional", 4)};
  std::vector<Parameter> request = batch;
  request.push_back(delayed);
  return {
      {"produce", 40, "verify and append a client's batches; delayed ones wait for `deliver`", request},
      {"retry",
       20,
       "send an earlier batch again",
       {producer, number("back", 1, 7, 70), word("change", {"none", "longer", "later_start", "next_epoch"}, 12), delayed}},
      {"deliver",
       10,
       "append the delayed batches as one pipelined group",
       {word("order", {"as_sent", "reversed", "without_first"}, 25)}},
      {"replicate", 6, "append a leader's batches as a follower", batch},
      {"commit_offsets", 2, "append a group coordinator's batch, which always has sequence 0", {producer, epoch}},
      {"marker",
       20,
       "append a transaction marker",
       {producer, flag("abort"), word("epoch", {"by_version", "current", "next", "previous"}, 25),
        word("coordinator_epoch", {"current", "next", "previous"}, 30), flag("replicated", 15)}},
      {"reset_producers", 1, "append the producer reset of a promoted mirror"},
      {"high_watermark", 12, "raise the high watermark", {number("back", 0, 8, 50)}},
      {"read_committed", 8, "list the aborted transactions in a range", {number("back", 1, 60), number("offsets", 1, 40)}},
      {"expire", 4, "let time pass, and remove expired producers", {number("minutes", 0, 25)}},
      {"roll", 3, "start a segment, which takes a snapshot"},
      {"flush", 2, "flush the log", {flag("checkpoint")}},
      {"slow_disk", 2, "delay some disk calls for a second, so that background writes fall behind", {number("percent", 2, 30)}},
      {"idle", 3, "let background writes finish"},
      {"truncate", 4, "truncate the log, at most to its start", {number("back", 1, 40)}},
      {"empty_log", 1, "remove all records and continue at another offset", {number("ahead", 0, 5), number("back", 0, 20, 40)}},
      {"delete_records", 2, "raise the log start, at most to the high watermark", {number("back", 0, 40, 60)}},
      {"retention", 3, "delete segments by size", {number("bytes", 0, 2000, 60)}},
      {"restart",
       2,
       "shut down cleanly and start again",
       {flag("corrupt_snapshot", 15), number("crash_after_disk_calls", 0, 25, 20)}},
      {"stop", 2, "stop the node at once and start again", {stop}},
      {"stop_later", 2, "stop the node in a later operation", {stop, number("disk_calls", 0, 40)}},
  };
}

}  // namespace
}  // namespace producers_search

const Component& producers_component() {
  static const Component component{
      "producers",
      "a partition's producer state: sequences, duplicates, epochs, markers, the last stable offset, expiry and recovery",
      {"settings",
       1,
       "",
       {number("producers", 1, 4), number("transactional", 0, 4), word("protocol", {"new", "old", "unverified"}),
        word("segments", {"large", "medium", "small"}), number("expiration_minutes", 5, 30), flag("near_last_epoch", 15),
        flag("near_wrap", 30)}},
      producers_search::operation_table(),
      producers_search::run_sequence};
  return component;
}

}  // namespace squall::components

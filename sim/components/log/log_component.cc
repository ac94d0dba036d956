#include "sim/components/log/log_component.h"

#include "sim/components/log/log_driver.h"

namespace squall::components::log_search {
namespace {

// `stop` ends the process after `stop_after` more disk calls, which may be in a later operation.
std::vector<Parameter> stoppable(int percent, std::vector<Parameter> parameters = {}) {
  parameters.push_back(word("stop", {"none", "crash", "power_cut", "power_cut_dropping_all"}, percent));
  parameters.push_back(number("stop_after", 0, 90));
  return parameters;
}

// `with` runs in a second fiber. The one of the two that is `delayed` starts `delay_us` later.
std::vector<Parameter> concurrent(int percent, std::vector<Parameter> parameters = {}) {
  parameters.push_back(word("with", {"none", "consumer", "cleaner", "flush", "checkpoint", "move"}, 2 * percent));
  parameters.push_back(word("delayed", {"this", "other"}, 30));
  parameters.push_back(number("delay_us", 0, 8'000));
  return stoppable(percent, std::move(parameters));
}

Parameter transactional_producer() { return number("producer", 1, 3); }
Parameter isolation_level() { return word("below", {"log_end", "high_watermark", "last_stable"}); }

std::vector<Parameter> record_parameters(std::vector<Parameter> parameters) {
  parameters.insert(parameters.end(),
                    {number("batches", 1, 4, 20), number("records", 1, 4, 50), number("key", 0, 15),
                     number("key_step", 1, 4, 30), word("first_record", {"value", "tombstone", "empty_value"}, 35),
                     number("padding", 0, 1'500, 15), word("codec", {"none", "gzip", "snappy", "lz4", "zstd"}, 8),
                     word("timestamps", {"rising", "falling", "equal", "none"}, 25), number("age_ms", 0, 5'000, 25),
                     word("flaw", {"none", "no_key", "bad_crc", "future_timestamp", "old_offset"}, 4)});
  return concurrent(2, std::move(parameters));
}

std::vector<Parameter> topic_parameters(std::vector<Parameter> parameters = {}) {
  parameters.insert(parameters.end(), {word("policy", {"compact", "delete", "both"}, 55), number("segment_bytes_x100", 2, 20),
                                       number("retention_ms", -1, 20'000, 50), number("retention_bytes", -1, 8'000, 40),
                                       number("flush_messages", 0, 5, 15), flag("log_append_time", 15)});
  return parameters;
}

// `batch` counts from the log end, and also selects the segment.
std::vector<Parameter> damage_parameters() {
  return stoppable(
      25,
      {word("file",
            {"log", "partition", "index", "timeindex", "txnindex", "leader-epoch-checkpoint", "partition.metadata",
             "log-manifest", "directory-manifest", "recovery-point-offset-checkpoint", "log-start-offset-checkpoint"},
            45),
       word("how", {"flip", "shorten", "remove", "foreign"}), number("batch", 0, 60), number("byte", 0, 200),
       number("bit", 0, 7), flag("after_crash"), flag("verify", 30), word("then", {"scrub", "read", "clean", "shut_down"}),
       word("first_peers", {"complete", "lagging", "one_down", "diverged", "damaged", "none"}), flag("removes_leftovers", 30)});
}

std::vector<OperationKind> log_operations() {
  const Parameter back = number("back", 0, 200);
  return {
      {"append", 24, "appends batches as the leader", record_parameters({flag("idempotent", 20)})},
      {"append_in_transaction", 9, "appends transactional batches as the leader",
       record_parameters({transactional_producer()})},
      {"end_transaction", 12, "appends a marker, for an open transaction if there is one",
       concurrent(2, {transactional_producer(), flag("abort"), flag("bump_epoch", 20), flag("as_follower", 20)})},
      {"replicate", 8, "appends batches as a follower, with gaps if the topic is compacted",
       record_parameters({number("producer", 0, 4, 30), number("epoch_step", 0, 2, 20), number("gap", 0, 3, 25),
                          flag("gap_of_31_bits", 2), flag("gap_of_32_bits", 2)})},
      {"become_leader", 3, "starts a leader epoch at the log end", concurrent(5, {number("epoch_step", 1, 2)})},
      {"commit", 10, "raises the high watermark", {number("back", 0, 12, 40)}},
      {"roll", 3, "starts a segment", concurrent(8)},
      {"flush", 2, "makes the records durable", concurrent(8)},
      {"checkpoint", 2, "writes the directory's checkpoints", concurrent(8)},
      {"truncate", 4, "removes the end of the log, committed records only if `unclean`",
       concurrent(15, {number("back", 0, 40), flag("unclean", 35), flag("during_move", 50)})},
      {"start_over", 1, "empties the log and continues at another offset",
       concurrent(15, {number("back", 0, 200, 50), number("ahead", 0, 9, 50),
                       word("new_topic", {"no", "after_deletion", "without_deletion"}, 35)})},
      {"delete_records", 2, "raises the log start offset", concurrent(15, {number("count", 0, 60), flag("as_follower", 30)})},
      {"apply_retention", 3, "deletes old segments", concurrent(15)},
      {"clean", 6, "commits, and runs one pass of the cleaner", concurrent(20, {flag("without_commit", 35)})},
      {"clean_all", 3, "commits, rolls, flushes, and cleans until nothing is dirty", stoppable(10)},
      {"report_peer", 1, "sets how far another replica has cleaned", {back}},
      {"configure", 1, "changes the topic's settings", topic_parameters()},
      {"advance_clock", 6, "moves the wall clock forward", {number("ms", 1, 20'000)}},
      {"wait", 3, "lets background work run", {number("ms", 1, 6'000)}},
      {"fetch", 10, "reads once", {back, isolation_level(), number("max_bytes", 0, 4'000), flag("strict_limit", 30)}},
      {"find_timestamp", 5, "looks up the timestamps around a record's, and the largest one", {back, isolation_level()}},
      {"read_all", 2, "fetches from every batch, and looks up its timestamp", {number("max_bytes", 0, 1'000)}},
      {"scrub", 1, "lets the scrubber check the files"},
      {"fail_disk",
       1,
       "fails one later disk call",
       {word("call", {"sync", "write", "rename", "truncate"}), number("one_in", 1, 8)}},
      {"move", 5, "starts or continues a move to the other log directory",
       concurrent(15, {number("bytes_left", 0, 500, 45), flag("cancel", 8)})},
      {"fill_disk",
       1,
       "moves or cleans the log on a nearly full disk",
       {word("during", {"move", "clean"}), number("free_bytes", 0, 4'000)}},
      {"fail_directory",
       1,
       "creates a second copy while the log's directory is offline, and starts with both",
       {word("copy", {"shorter", "diverged", "new_topic"}), number("batch", 0, 20)}},
      {"damage", 3, "stops the node, corrupts a file, and repairs the log from peers or accepts the loss", damage_parameters()},
      {"restart", 3, "stops the node and recovers the log",
       stoppable(20, {word("how", {"crash", "power_cut", "power_cut_dropping_all"}), flag("shut_down_first", 35)})},
      {"interrupt_recovery",
       1,
       "stops the node again during its next start",
       {word("how", {"crash", "power_cut", "power_cut_dropping_all"}), number("stop_after", 0, 90)}},
      {"start_cleaner", 2, "commits, and lets two workers make a pass during the next operations, which are `delay_us` apart",
       stoppable(10, {number("delay_us", 0, 8'000)})},
      {"copy_to_follower", 1, "commits, replicates the log to a new follower, and reads it there"},
  };
}

}  // namespace
}  // namespace squall::components::log_search

namespace squall::components {

const Component& log_component() {
  static const Component component{
      .name = "log",
      .help = "a partition log with retention, compaction, recovery, moves and repair",
      .settings = {"settings", 1, "the topic and the cleaner; 0 disables a limit",
                   log_search::topic_parameters({number("keys", 2, 16), number("index_interval_bytes", 0, 1'000),
                                                 number("index_entries", 0, 6, 15), number("segment_ms", 0, 9'000, 25),
                                                 number("delete_retention_ms", 0, 9'000), number("min_lag_ms", 0, 9'000, 30),
                                                 number("map_slots", 0, 8, 30), number("io_buffer_bytes", 0, 2'000, 30),
                                                 number("file_delete_delay_ms", 0, 3'000, 50), flag("preallocate", 15),
                                                 flag("files_with_first_record", 30), number("dirty_tenths", 0, 10, 35),
                                                 number("max_lag_seconds", 0, 5, 60), flag("second_directory", 35),
                                                 flag("without_timestamps", 15), flag("recovery_checkpoints", 40)})},
      .operations = log_search::log_operations(),
      .run = log_search::run_log_search};
  return component;
}

}  // namespace squall::components

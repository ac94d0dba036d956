#include "sim/components/tier/tier_component.h"

#include "sim/components/tier/tier_driver.h"
#include "sim/components/tier/tier_model.h"

namespace squall::components {

const Component& tier_component() {
  const Parameter replica = number("after_leader", 0, 2);
  const Parameter position = number("after_start", 0, 200);
  const Parameter duration = number("tenths_of_second", 1, 30);
  const std::vector markers{flag("abort"), flag("only_one", 40), number("transaction", 0, 2)};
  const std::vector batches{number("batches", 1, 4), number("records", 1, 3),
                            word("producer", {"none", "idempotent", "transactional"}), number("client", 0, 2),
                            number("hours_late", 0, 30, 25)};
  std::vector lag{flag("then_lead"), flag("misses_uploads", 50)};
  for (const auto* part : {&batches, &markers}) lag.insert(lag.end(), part->begin(), part->end());
  std::vector overwrite(lag.begin() + 2, lag.end());
  overwrite[0].most = 1;  // the batches must share a segment
  static const Component component{
      .name = "tier",
      .help = "the replicas of a tiered partition, with an object store and a scripted controller",
      .settings = {"settings",
                   0,
                   "",
                   {number("replicas", 2, 3), number("segment_records", 3, tier_search::segment_records_max),
                    number("block_records", 1, 5), number("cache_kib", 1, 256), number("store_latency_ms", 1, 34),
                    flag("follower_skips_uploaded"), flag("scrub", 20)}},
      .operations =
          {{"append", 30, "append batches to the leader", batches},
           {"offload", 10, "end transactions, wait for uploads, and run retention on all replicas", markers},
           {"end_transaction", 10, "write the markers of open transactions", markers},
           {"retry", 4, "send a producer's last batch again", {flag("transactional"), number("client", 0, 2)}},
           {"roll", 5, "start a new segment on one replica", {replica}},
           {"wait", 6, "let replication, uploads and deletions run", {number("ms", 5, 500)}},
           {"local_retention", 6, "run a retention pass on one replica", {replica}},
           {"fetch",
            20,
            "read as a consumer",
            {replica, position, flag("read_committed"), number("max_bytes", 1, 8000), number("requests", 1, 6, 30),
             flag("below_start", 4)}},
           {"list_offsets",
            12,
            "look an offset up",
            {replica,
             word("query", {"time", "max_timestamp", "earliest", "earliest_local", "latest_tiered", "pending_upload"}, 40),
             position, flag("one_ms_later"), flag("read_committed")}},
           {"delete_records", 2, "move the log start offset", {position, number("timeout_ms", 1, 2000)}},
           {"set_retention",
            3,
            "limit the local log, or both tiers",
            {flag("total", 40), word("unit", {"records", "hours", "unlimited"}), number("keep", 0, 100)}},
           {"approach_retention",
            2,
            "set retention.bytes to just keep each of the oldest remote segments in turn",
            {number("segments", 1, 3)}},
           {"set_tiering",
            2,
            "change the topic's remote storage (KIP-950)",
            {word("mode", {"enabled", "read_only", "disabled"}, 40), flag("then_enable")}},
           {"elect", 5, "start a leader epoch", {replica, flag("allow_unclean", 50), flag("old_leader_unaware", 25)}},
           {"fall_behind", 3, "append and offload while one follower is stalled", lag},
           {"overwrite_upload", 2, "lose the tail of an uploaded segment, upload other records, and read them", overwrite},
           {"restart",
            3,
            "stop a replica and start it again",
            {replica, word("stop", {"clean", "crash", "power_cut", "wipe"}), number("at_disk_call", 0, 20, 40),
             flag("then_lead", 30)}},
           {"stall",
            5,
            "delay one kind of traffic of a replica",
            {replica, word("traffic", {"replication", "metadata_reads", "metadata_writes", "images"}, 50), duration,
             flag("stays_in_isr", 25)}},
           {"metadata_fault",
            1,
            "fail a replica's next write to __remote_log_metadata",
            {replica, word("write", {"lost", "applied"}), number("skip_writes", 0, 3)}},
           {"store_fault",
            3,
            "fail some requests to the object store",
            {word("effect", {"error", "applied", "lost", "late", "slow"}), number("one_in", 1, 6), duration}},
           {"damage_object", 1, "hide or corrupt an object for some time", {flag("corrupt"), duration}},
           {"settle",
            2,
            "end all faults, require the background work to finish, and read the whole log",
            {replica, flag("local_retention"), flag("then_recreate_topic", 15)}}},
      .run = tier_search::run_sequence};
  return component;
}

}  // namespace squall::components

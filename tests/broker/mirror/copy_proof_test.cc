#include "broker/link/mirror/core/copy_proof.h"

#include <gtest/gtest.h>

#include "core/protocol/record_batch_builder.h"

namespace squall::broker {
namespace {

using protocol::CopyState;

// A copy of a source whose delete.retention.ms is 1000.
struct Copy {
  // Receives one record, and appends it unless the copy is stale.
  CopyState receive(std::int64_t offset, std::int64_t high_watermark, std::int64_t now_ms) {
    evidence.sent_ms = evidence.received_ms = now_ms;
    proof.log_ends_at(end);
    proof.fetched({.from = end, .end = Offset{offset + 1}, .records = 1}, end == Offset{0}, Offset{high_watermark}, epoch,
                  evidence);
    if (proof.state() != CopyState::stale) end = Offset{offset + 1};
    proof.log_ends_at(end);
    return proof.state();
  }
  CopyState recount(std::int64_t offset) {
    protocol::RecordBatchBuilder builder;
    builder.start({.base_offset = Offset{offset}});
    builder.append(0, std::nullopt, as_bytes("value"));
    proof.recounted(builder.finish(), false);
    return proof.state();
  }
  void change_leader() { proof = CopyProof{protocol::MirrorNotes{.copy = proof.state(), .sync = proof.sync()}}; }

  CopyProof proof;
  Offset end{0};
  LeaderEpoch epoch{1};
  FetchEvidence evidence{.own_retention_ms = 1000, .source_retention_ms = 1000};
};

// At offset 10 and time 5000.
Copy copy_in_sync() {
  Copy copy;
  copy.receive(9, 10, 5000);
  return copy;
}

TEST(CopyProof, ConsecutiveOffsetsAreProofAtAnyAge) { EXPECT_EQ(copy_in_sync().receive(10, 50, 999'999), CopyState::proven); }

TEST(CopyProof, AHoleIsAcceptedForHalfOfTheRetention) {
  EXPECT_EQ(copy_in_sync().receive(11, 50, 5499), CopyState::proven);
  EXPECT_EQ(copy_in_sync().receive(11, 50, 5500), CopyState::stale);
  EXPECT_EQ(copy_in_sync().receive(11, 50, 4500), CopyState::stale) << "the clock went back";
}

TEST(CopyProof, FetchingWithoutCatchingUpDoesNotRenewTheProof) {
  Copy copy = copy_in_sync();
  EXPECT_EQ(copy.receive(10, 50, 5400), CopyState::proven);
  EXPECT_EQ(copy.receive(12, 50, 5600), CopyState::stale);
}

TEST(CopyProof, TheLowerOfTheOldAndTheNewRetentionCounts) {
  Copy lowered = copy_in_sync();
  lowered.evidence.source_retention_ms = 100;
  EXPECT_EQ(lowered.receive(11, 50, 5100), CopyState::stale);
  Copy raised = copy_in_sync();
  raised.evidence = {.own_retention_ms = 99'000, .source_retention_ms = 99'000};
  EXPECT_EQ(raised.receive(11, 50, 6000), CopyState::stale);
}

TEST(CopyProof, ANewLeaderUsesTheStoredSyncPointOnlyIfItsLogReachesIt) {
  Copy copy = copy_in_sync();
  copy.change_leader();
  Copy shorter = copy;
  shorter.end = Offset{9};
  EXPECT_EQ(copy.receive(11, 50, 5100), CopyState::proven);
  EXPECT_EQ(shorter.receive(11, 50, 5100), CopyState::stale);
}

TEST(CopyProof, AHoleAtTheEndOfTheSourceNeedsProofOnce) {
  const auto find_no_batch = [](Copy& copy, std::int64_t high_watermark, std::int64_t now_ms) {
    copy.evidence.sent_ms = copy.evidence.received_ms = now_ms;
    copy.evidence.ends_in_hole = true;
    copy.proof.fetched({.from = copy.end, .end = copy.end}, false, Offset{high_watermark}, copy.epoch, copy.evidence);
    return copy.proof.state();
  };
  Copy copy = copy_in_sync();
  EXPECT_EQ(find_no_batch(copy, 20, 5100), CopyState::proven);
  EXPECT_EQ(find_no_batch(copy, 20, 7000), CopyState::proven);
  EXPECT_EQ(find_no_batch(copy, 21, 9000), CopyState::stale);
}

TEST(CopyProof, ASlowFirstCopyIsVerifiedOnlyIfTheSourceStillHasAllItsRecords) {
  Copy copy;
  EXPECT_EQ(copy.receive(2, 10, 0), CopyState::proven);
  EXPECT_EQ(copy.receive(4, 10, 100), CopyState::proven);
  EXPECT_EQ(copy.receive(9, 10, 900), CopyState::unverified);
  EXPECT_EQ(copy.proof.recount_at(), Offset{0});
  EXPECT_EQ(Copy{copy}.recount(4), CopyState::stale);
  Copy successor = copy;
  successor.change_leader();
  EXPECT_EQ(successor.proof.state(), CopyState::stale);
  EXPECT_EQ(copy.recount(2), CopyState::unverified);
  EXPECT_EQ(copy.recount(4), CopyState::proven);
}

TEST(CopyProof, AFirstCopyDoesNotTrustTheCleanerOfAnotherSourceLeader) {
  Copy copy;
  copy.receive(2, 10, 0);
  copy.epoch = LeaderEpoch{2};
  EXPECT_EQ(copy.receive(4, 10, 1), CopyState::unverified);
}

TEST(CopyProof, AMirrorOfAnOlderReleaseContinuesUnprovenUntilItsFirstSyncPoint) {
  Copy copy;
  copy.proof = CopyProof{protocol::MirrorNotes{}, true};
  copy.end = Offset{10};
  EXPECT_EQ(copy.receive(11, 20, 5000), CopyState::proven);
  EXPECT_EQ(copy.receive(19, 20, 6000), CopyState::proven);
  EXPECT_EQ(copy.proof.unproven_before(), Offset{20});
  EXPECT_EQ(copy.receive(21, 30, 7000), CopyState::stale);
}

TEST(CopyProof, AHoleThatOnlyTheRetentionCoversIsReported) {
  Copy copy = copy_in_sync();
  copy.receive(10, 50, 5100);
  EXPECT_EQ(copy.proof.unproven_before(), Offset{0});
  copy.receive(12, 50, 5200);
  EXPECT_EQ(copy.proof.unproven_before(), Offset{13});
}

TEST(MirrorNotes, HaveTheTextOfTheirPage) {  // docs/internals/mirroring.md
  const std::string text =
      "version=7 gap=100,300,200 deleted=350 missing=360,370 unproven=380 copy=1 sync=400,400,1700000000000,86400000,-1 "
      "end=450,1 "
      "producers=1001,7,0 txn=7,398 txn=1001,-1";
  EXPECT_EQ(protocol::mirror_notes_text(protocol::parse_mirror_notes(text + " later=x").value_or(protocol::MirrorNotes{})),
            text);
  for (const char* malformed : {"version=x", "gap=1,2", "copy=4", "copy=-1", "deleted=-2"}) {
    EXPECT_FALSE(protocol::parse_mirror_notes(malformed).has_value()) << malformed;
  }
}

}  // namespace
}  // namespace squall::broker

#include "broker/link/mirror_warnings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "broker/config/topic_config.h"
#include "broker/link/mirror/core/copy_proof.h"
#include "broker/node/metadata_source.h"
#include "core/base/config_text.h"
#include "core/base/plural.h"
#include "raft/metadata/links.h"
#include "raft/metadata/staged_copy.h"

namespace squall::broker {
namespace link_warnings {
namespace {

using protocol::CopyState;
using protocol::MirrorNotes;
using protocol::MirrorState;
using Warnings = std::vector<protocol::MirrorWarning>;
// The partitions in which a producer's last transaction has its marker.
using EndedIn = std::map<ProducerId, std::vector<std::string>>;

constexpr std::size_t partitions_named_max = 5;

struct Mirror {
  MirrorState state = MirrorState::active;
  const raft::ConfigValues* settings = nullptr;
  TopicConfig config;
  std::int64_t replicas = 0;
  std::vector<MirrorNotes> notes;  // by partition

  [[nodiscard]] bool is_failed_over() const { return state == MirrorState::failed_over || state == MirrorState::failing_over; }
  [[nodiscard]] std::int64_t number(std::string_view key) const {
    const auto found = settings->find(key);
    return found == settings->end() ? 0 : config_text::parse_integer(found->second).value_or(0);
  }
  [[nodiscard]] std::int64_t observed(std::string_view name) const {
    return number(fmt::format("{}{}", protocol::mirror_observed_key_prefix, name));
  }
};

void add_topic_warnings(const Mirror& mirror, Warnings& warnings) {
  const auto add = [&](const char* kind, std::string message) {
    warnings.push_back({.kind = kind, .message = std::move(message)});
  };
  if (const std::int64_t source = mirror.observed("min.insync.replicas"); mirror.config.min_insync_replicas < source) {
    add("weaker_setting", fmt::format("min.insync.replicas is {0}, but {1} on the source; change it on the topic, and give new "
                                      "mirrors --set topic.config.min.insync.replicas={1}",
                                      mirror.config.min_insync_replicas, source));
  }
  if (mirror.observed("tiered") > 0 && !mirror.config.log.remote_storage) {
    add("weaker_setting",
        "the source uses tiered storage, but the mirror keeps its whole history on disk; set remote.storage.enable on the "
        "topic, and give new mirrors --set topic.config.remote.storage.enable=true");
  }
  if (const std::int64_t source = mirror.observed("replication.factor"); mirror.replicas < source) {
    add("weaker_setting", fmt::format("the replication factor is {}, but {} on the source", mirror.replicas, source));
  }
  if (mirror.observed("groups.hidden") > 0) {
    add("hidden_groups",
        "the source hides the groups that the link may not describe, so their offsets are not copied; grant Describe on the "
        "source cluster, or name the groups with --set groups=");
  }
  if (const std::int64_t count = mirror.number(protocol::mirror_recopies_key); count > 0) {
    add("copied_again", fmt::format("the mirror was stale, and was replaced by a new copy ({}); applications that read it "
                                    "before may have missed tombstones, and must read it from the start",
                                    counted(count, "time")));
  }
  if (std::ranges::any_of(mirror.notes, &MirrorNotes::shares_producer_ids)) {
    add("shared_producer_ids",
        "this cluster may have handed out producer ids that the mirrored batches also have; restart the topic's producers if "
        "Apache Kafka or a Squall without links takes it over, or their batches may be dropped as duplicates");
  }
}

// Empty if the copy is in order.
std::string staleness(const Mirror& mirror, const MirrorNotes& notes, std::int64_t now_ms) {
  const std::string_view next = mirror.is_failed_over() ? "it was failed over in this state" : "a promotion waits";
  switch (notes.copy) {
    case CopyState::stale:
      return fmt::format(
          "the mirror is stale: the source has compacted offsets that it lacks, so it may hold deleted keys and "
          "aborted records, and must be copied again; {}",
          next);
    case CopyState::unverified:
      return fmt::format(
          "the mirror may be stale: it may have missed tombstones and markers during its first copy, and is "
          "not verified yet; {}",
          next);
    case CopyState::copying: return fmt::format("the copy that replaces a stale mirror is incomplete; {}", next);
    case CopyState::proven: break;
  }
  const protocol::SyncPoint& sync = notes.sync;
  const bool has_ended = protocol::is_stopping(mirror.state) || protocol::is_writable(mirror.state);
  if (has_ended || !mirror.config.log.cleanup_compact || sync.offset == no_offset) return {};
  const std::int64_t age_ms = now_ms - sync.since_ms;
  const std::int64_t unreported_ms = protocol::is_fetching(mirror.state) ? 2 * sync_point_interval_ms(sync.retention_ms) : 0;
  if (age_ms < std::max(sync.retention_ms / 2, unreported_ms)) return {};
  return fmt::format(
      "the mirror may be stale: it was last recorded in sync {} s ago, and delete.retention.ms is {}; it will be "
      "copied again if the source has compacted offsets that it lacks",
      age_ms / 1000, sync.retention_ms);
}

void add_deletion_warnings(const MirrorNotes& notes, std::int32_t index, Warnings& warnings) {
  if (notes.gap_offsets > 0) {
    warnings.push_back(
        {.kind = "gap",
         .partition = index,
         .from = notes.gap_from.value(),
         .to = notes.gap_to.value(),
         .message = fmt::format("gap: the mirror skipped {} from {} up to {}, which the source deleted before "
                                "they were copied",
                                counted(notes.gap_offsets, "offset"), notes.gap_from.value(), notes.gap_to.value())});
  }
  if (notes.missing_to > Offset{0}) {
    warnings.push_back(
        {.kind = "source_gap",
         .partition = index,
         .from = notes.missing_from.value(),
         .to = notes.missing_to.value(),
         .message = fmt::format(
             "gap: the source had no records at some or all offsets from {} up to {}; it lost them, or was compacted earlier",
             notes.missing_from.value(), notes.missing_to.value())});
  }
  if (notes.unproven_before > Offset{0}) {
    warnings.push_back(
        {.kind = "unproven",
         .partition = index,
         .to = notes.unproven_before.value(),
         .message = "the source compacted offsets before they were copied; if the mirror lagged by more than the lowest "
                    "delete.retention.ms of that time, it may hold deleted keys and aborted records; compare it with the "
                    "source before you promote it"});
  }
  if (notes.deleted_before > Offset{0}) {
    warnings.push_back({.kind = "source_deleted",
                        .partition = index,
                        .to = notes.deleted_before.value(),
                        .message = fmt::format("the source deleted the records below offset {} before their retention ended, "
                                               "and so did the mirror; --set follow.log.start=false keeps such records",
                                               notes.deleted_before.value())});
  }
}

void add_tail_warning(const MirrorNotes& notes, std::int32_t index, Offset end, Warnings& warnings) {
  const bool is_known = notes.source_end > end;
  std::string message =
      is_known ? fmt::format("the offsets from {} up to at least {} were not mirrored", end.value(), notes.source_end.value())
               : fmt::format("any records that the source has from offset {} on were not mirrored", end.value());
  if (!notes.transactions.empty()) message += "; a transaction with records there and in another partition is torn";
  warnings.push_back({.kind = "lost_tail",
                      .partition = index,
                      .from = end.value(),
                      .to = is_known ? notes.source_end.value() : -1,
                      .message = std::move(message)});
}

void add_transaction_warnings(const MirrorNotes& notes, std::int32_t index, const EndedIn& ended, Warnings& warnings) {
  std::int64_t unnamed = notes.open_transactions;
  for (const auto& [producer, first_offset] : notes.transactions) {
    if (first_offset == no_offset) continue;
    --unnamed;
    std::string message =
        fmt::format("the open transaction of producer {} from offset {} was aborted; if the source committed it, it is ",
                    producer.value(), first_offset.value());
    if (const auto others = ended.find(producer); others != ended.end()) {
      const auto named = std::span{others->second}.first(std::min(others->second.size(), partitions_named_max));
      message += fmt::format("torn or lost: its other records may be visible in {}{}", fmt::join(named, ", "),
                             named.size() < others->second.size() ? " and more partitions" : "");
    } else {
      message += "torn or lost";
    }
    warnings.push_back({.kind = "aborted_transaction",
                        .partition = index,
                        .from = first_offset.value(),
                        .producer = producer.value(),
                        .message = std::move(message)});
  }
  if (unnamed <= 0) return;
  warnings.push_back({.kind = "aborted_transaction",
                      .partition = index,
                      .message = fmt::format(
                          "more open transactions were aborted ({}); the leader's link-incomplete events name them", unnamed)});
}

}  // namespace
}  // namespace link_warnings

std::map<std::string, std::vector<protocol::MirrorWarning>> mirror_warnings(const raft::MetadataImage& image,
                                                                            const std::string& link, const BrokerConfig& config,
                                                                            std::int64_t now_ms) {
  std::map<std::string, link_warnings::Mirror> mirrors;
  link_warnings::EndedIn ended;
  for (const std::string& name : raft::mirror_topics(image, link)) {
    const auto topic = image.find(name);
    link_warnings::Mirror& mirror = mirrors[name];
    mirror.settings = &image.config_of(raft::ConfigResource::topic, name);
    mirror.state = raft::mirror_of(*mirror.settings).value_or(raft::MirrorImage{}).state;
    mirror.config = resolve_topic_config(*mirror.settings, config, image.config_of(raft::ConfigResource::broker, ""),
                                         node_settings(image, config));
    for (std::int32_t index = 0; std::cmp_less(index, topic->partitions.size()); ++index) {
      mirror.replicas = static_cast<std::int64_t>(topic->partition(index)->replicas.size());
      mirror.notes.push_back(protocol::mirror_notes_of(*mirror.settings, index));
      for (const protocol::NotedTransaction& one : mirror.notes.back().transactions) {
        if (one.first_offset == no_offset) ended[one.producer].push_back(fmt::format("{}-{}", name, index));
      }
    }
  }
  std::map<std::string, link_warnings::Warnings> all;
  for (const auto& [name, mirror] : mirrors) {
    link_warnings::Warnings& warnings = all[name];
    link_warnings::add_topic_warnings(mirror, warnings);
    if (const auto copy = protocol::is_writable(mirror.state) ? raft::staged_copy_of(image, name) : std::nullopt) {
      warnings.push_back(
          {.kind = "stale",
           .message = fmt::format(
               "the mirror was failed over without all records of its new copy; a super user can read them from topic '{}'",
               copy->topic->name)});
    }
    for (std::int32_t index = 0; index < std::ssize(mirror.notes); ++index) {
      const protocol::MirrorNotes& notes = mirror.notes[static_cast<std::size_t>(index)];
      if (std::string why = link_warnings::staleness(mirror, notes, now_ms); !why.empty()) {
        warnings.push_back({.kind = "stale", .partition = index, .message = std::move(why)});
      }
      link_warnings::add_deletion_warnings(notes, index, warnings);
      const Offset end = mirror.config.mirror.end_of(index).offset;
      if (mirror.is_failed_over() && end != no_offset) link_warnings::add_tail_warning(notes, index, end, warnings);
      link_warnings::add_transaction_warnings(notes, index, ended, warnings);
    }
  }
  return all;
}

}  // namespace squall::broker

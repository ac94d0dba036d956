#include "raft/controller/mirror_partitions.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "core/base/config_text.h"
#include "core/base/reached.h"
#include "raft/controller/mirror_states.h"
#include "raft/metadata/image_records.h"
#include "raft/metadata/mirror_end.h"
#include "raft/metadata/staged_copy.h"

namespace squall::raft {
namespace {

using protocol::ErrorCode;
using protocol::MirrorReport;
using MirrorReports = std::map<std::int32_t, MirrorReport>;
using ReportResource = protocol::IncrementalAlterConfigsRequest::AlterConfigsResource;

// The other keys are partition indexes, with the value "LEADER_EPOCH raise|stop|fail ARGUMENT", and "notes.INDEX", with
// "LEADER_EPOCH NOTES".
constexpr std::string_view report_fence_key = "mirror";
constexpr std::string_view report_notes_prefix = "notes.";
constexpr std::size_t report_reason_bytes_max = 1000;

std::string report_fence(Uuid topic_id, std::int64_t mirror_epoch) {
  return fmt::format("{} {}", topic_id.to_string(), mirror_epoch);
}

std::string report_text(const MirrorReport& report) {
  const std::int32_t epoch = report.leader_epoch.value();
  switch (report.kind) {
    case MirrorReport::Kind::raise_epoch: return fmt::format("{} raise {}", epoch, report.source_epoch.value());
    case MirrorReport::Kind::stop: return fmt::format("{} stop {}", epoch, report.end.value());
    case MirrorReport::Kind::fail: break;
  }
  return fmt::format("{} fail {}", epoch, report.reason);
}

std::string_view take_report_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

std::optional<std::int32_t> parse_report_number(std::string_view text, std::int32_t max) {
  const auto number = config_text::parse_integer(text);
  if (!number || *number < 0 || *number > max) return std::nullopt;
  return static_cast<std::int32_t>(*number);
}

std::optional<MirrorReport> parse_report(std::string_view text) {
  const auto leader_epoch = parse_report_number(take_report_word(text), INT32_MAX);
  const std::string_view kind = take_report_word(text);
  if (!leader_epoch) return std::nullopt;
  MirrorReport report{.leader_epoch = LeaderEpoch{*leader_epoch}};
  if (kind == "raise") {
    const auto source_epoch = parse_report_number(text, protocol::source_epoch_max.value());
    if (!source_epoch) return std::nullopt;
    report.source_epoch = LeaderEpoch{*source_epoch};
  } else if (kind == "stop") {
    report.kind = MirrorReport::Kind::stop;
    report.end = Offset{config_text::parse_integer(text).value_or(-1)};
    if (report.end < Offset{0}) return std::nullopt;
  } else if (kind == "fail") {
    report.kind = MirrorReport::Kind::fail;
    report.reason = text.substr(0, report_reason_bytes_max);
  } else {
    return std::nullopt;
  }
  return report;
}

// Keeps the reports of current leaders.
Verdict read_reports(const ReportResource& resource, const TopicImage& topic, const MirrorImage& mirror,
                     MirrorReports& reports) {
  const auto fence = std::ranges::find_if(resource.configs, [](const auto& entry) { return entry.name == report_fence_key; });
  if (fence == resource.configs.end() || fence->value != report_fence(topic.id, mirror.epoch)) {
    return Refusal{ErrorCode::invalid_update_version, "The mirror has changed since this report."};
  }
  for (const auto& entry : resource.configs) {
    if (entry.name == report_fence_key || entry.name.starts_with(report_notes_prefix)) continue;
    const auto index = parse_report_number(entry.name, INT32_MAX);
    auto report = parse_report(entry.value.value_or(""));
    if (!index || !report) return Refusal{ErrorCode::invalid_request, "The report of a mirror partition is malformed."};
    const PartitionImage* const partition = topic.partition(*index);
    if (partition != nullptr && partition->leader_epoch == report->leader_epoch) {
      reports.emplace(*index, std::move(*report));
    } else {
      reached<"mirror: a report has an old leader epoch">();
    }
  }
  return std::nullopt;
}

// Apache Kafka ignores the producer reset, so the ids that this cluster hands out from now on must differ from the source's.
void avoid_source_producer_ids(const MetadataImage& image, NodeId leader, protocol::MirrorNotes& notes, Records& records) {
  using protocol::producer_id_range;
  if (notes.highest_producer == no_producer) return;
  const std::int64_t handed_out = image.next_producer_id % producer_id_range;
  // A client may invent a producer id. That must not use up this cluster's.
  const bool has_room = notes.highest_producer.value() < INT64_MAX / 2;
  notes.shares_producer_ids = !has_room || notes.lowest_producer_remainder < handed_out;
  if (!has_room) return;
  protocol::ProducerIdsRecord record;
  record.broker_id = leader.value();
  record.next_producer_id = (((notes.highest_producer.value() / producer_id_range) + 1) * producer_id_range) + handed_out;
  if (record.next_producer_id > image.next_producer_id) records.emplace_back(record);
}

// The version rejects a late copy of earlier notes. Those of a stop need no such check, because the stop ends the leader epoch.
Verdict store_notes(const MetadataImage& image, const ReportResource& resource, const TopicImage& topic,
                    const MirrorReports& reports, Records& records) {
  const ConfigValues& settings = image.config_of(ConfigResource::topic, topic.name);
  for (const auto& entry : resource.configs) {
    if (!entry.name.starts_with(report_notes_prefix)) continue;
    const std::string value = entry.value.value_or("");
    std::string_view text = value;
    const auto index = parse_report_number(std::string_view{entry.name}.substr(report_notes_prefix.size()), INT32_MAX);
    const auto leader_epoch = parse_report_number(take_report_word(text), INT32_MAX);
    auto notes = protocol::parse_mirror_notes(text);
    if (!index || !leader_epoch || !notes)
      return Refusal{ErrorCode::invalid_request, "The notes of a mirror partition are malformed."};
    const PartitionImage* const partition = topic.partition(*index);
    if (partition == nullptr || partition->leader_epoch != LeaderEpoch{*leader_epoch}) continue;
    const bool stops = reports.contains(*index) && reports.at(*index).kind == MirrorReport::Kind::stop;
    if (!stops && notes->version != protocol::mirror_notes_of(settings, *index).version + 1) continue;
    if (stops) avoid_source_producer_ids(image, partition->leader, *notes, records);
    records.emplace_back(config_record(ConfigResource::topic, topic.name, protocol::mirror_notes_key(*index),
                                       protocol::mirror_notes_text(*notes)));
  }
  return std::nullopt;
}

// A PartitionChangeRecord can only add one to the epoch.
protocol::PartitionRecord with_leader_epoch(const TopicImage& topic, std::int32_t index, LeaderEpoch epoch) {
  protocol::PartitionRecord record = partition_record(topic.id, index, *topic.partition(index));
  record.leader_epoch = epoch.value();
  ++record.partition_epoch;
  return record;
}

void decide_while_mirroring(const MetadataImage& image, const TopicImage& topic, const MirrorReports& reports,
                            Records& records) {
  for (const auto& [index, report] : reports) {
    if (report.kind == MirrorReport::Kind::fail) {
      return change_mirror_state(image, topic.name, MirrorState::failed, records,
                                 fmt::format("partition {}: {}", index, report.reason));
    }
    if (report.kind == MirrorReport::Kind::raise_epoch && report.source_epoch >= report.leader_epoch) {
      records.emplace_back(with_leader_epoch(topic, index, report.source_epoch + mirror_epoch_margin));
    }
  }
}

// The new epoch fences every leader that could still append a mirrored batch.
void decide_while_stopping(const MetadataImage& image, const TopicImage& topic, MirrorState state, const MirrorReports& reports,
                           Records& records) {
  auto ends = mirror_ends(image.config_of(ConfigResource::topic, topic.name));
  for (const auto& [index, report] : reports) {
    const MirrorEnd end{.first_local_epoch = report.leader_epoch + 1, .offset = report.end};
    if (report.kind != MirrorReport::Kind::stop || !ends.emplace(index, end).second) continue;
    records.emplace_back(config_record(ConfigResource::topic, topic.name, mirror_end_key(index), mirror_end_value(end)));
    records.emplace_back(with_leader_epoch(topic, index, end.first_local_epoch));
  }
  if (ends.size() < topic.partitions.size()) return;
  change_mirror_state(image, topic.name, state == MirrorState::promoting ? MirrorState::promoted : MirrorState::failed_over,
                      records);
  const auto copy = staged_copy_of(image, topic.name);
  if (!copy) return;
  for (std::int32_t index = 0; const protocol::MirrorNotes& notes : copy->notes) {
    if (ends[index++].offset < notes.sync.offset) return;  // only the staged copy has those records
  }
  records.emplace_back(protocol::RemoveTopicRecord{copy->topic->id});
}

}  // namespace

ReportResource encode_mirror_reports(const std::string& topic, Uuid topic_id, std::int64_t mirror_epoch,
                                     const MirrorReports& reports, const std::map<std::int32_t, ReportedNotes>& notes) {
  ReportResource resource;
  resource.resource_type = protocol::link_report_resource_type;
  resource.resource_name = topic;
  const auto add = [&](std::string name, std::string value) {
    auto& entry = resource.configs.emplace_back();
    entry.name = std::move(name);
    entry.value = std::move(value);
  };
  add(std::string{report_fence_key}, report_fence(topic_id, mirror_epoch));
  for (const auto& [index, report] : reports) add(std::to_string(index), report_text(report));
  for (const auto& [index, one] : notes) {
    add(fmt::format("{}{}", report_notes_prefix, index),
        fmt::format("{} {}", one.leader_epoch.value(), protocol::mirror_notes_text(one.notes)));
  }
  return resource;
}

Verdict decide_mirror_report(const DecisionContext& context, const ReportResource& resource, Records& records) {
  const MetadataImage::Topic topic = context.image.find(resource.resource_name);
  const auto mirror = find_mirror(context.image, resource.resource_name);
  if (topic == nullptr || !mirror) return Refusal{ErrorCode::unknown_topic_or_partition, "The topic is not a mirror."};
  MirrorReports reports;
  if (auto wrong = read_reports(resource, *topic, *mirror, reports)) return wrong;
  // The notes of a copy that is being installed are final, and another report of this request may delete the topic.
  const bool is_staged = context.image.config_of(ConfigResource::topic, topic->name).contains(copy_of_key);
  if (is_staged && mirror->state == MirrorState::paused) return std::nullopt;
  if (auto wrong = store_notes(context.image, resource, *topic, reports, records)) return wrong;
  if (protocol::is_fetching(mirror->state)) decide_while_mirroring(context.image, *topic, reports, records);
  if (protocol::is_stopping(mirror->state)) decide_while_stopping(context.image, *topic, mirror->state, reports, records);
  return std::nullopt;
}

void drop_superseded_producer_ids(Records& records) {
  std::int64_t highest = -1;
  Records kept;
  for (auto& record : records) {
    if (const auto* const ids = std::get_if<protocol::ProducerIdsRecord>(&record)) {
      if (ids->next_producer_id <= highest) continue;
      highest = ids->next_producer_id;
    }
    kept.push_back(std::move(record));
  }
  records = std::move(kept);
}

}  // namespace squall::raft

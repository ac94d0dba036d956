#include "broker/partition/compaction_wire.h"

#include "core/protocol/reader.h"

namespace squall::broker {
namespace {

constexpr std::uint32_t compaction_tag = 0x5351;  // "SQ"; Kafka numbers its tags from 0
constexpr std::uint32_t no_topics_length = 1;     // of an empty compact array

// `first` is the replica id of a request, or the throttle time of a response.
auto begin_compaction_field(protocol::Writer& writer, std::int32_t first) {
  writer.integer(first);
  writer.unsigned_varint(no_topics_length);
  writer.unsigned_varint(1);
  return writer.begin_tagged(compaction_tag);
}

bool enter_compaction_field(protocol::Reader& reader) {
  (void)reader.integer<std::int32_t>();
  const bool has_field = reader.unsigned_varint() == no_topics_length && reader.unsigned_varint() == 1 &&
                         reader.unsigned_varint() == compaction_tag;
  const std::uint32_t size = reader.unsigned_varint();
  return has_field && !reader.failed() && size == reader.remaining();
}

}  // namespace

void write_compaction_queries(protocol::Writer& writer, NodeId self, std::span<const CompactionQuery> queries) {
  const auto field = begin_compaction_field(writer, self.value());
  for (const CompactionQuery& query : queries) {
    writer.value(query.key.topic_id);
    writer.integer(query.key.partition.value());
    writer.integer(query.requested_end.value());
  }
  writer.end_tagged(field);
  writer.finish();
}

void write_compaction_reports(protocol::Writer& writer, const CompactionReports& reports) {
  const auto field = begin_compaction_field(writer, 0);
  for (const auto& report : reports) {
    const log::CompactionStatus status = report.value_or(log::CompactionStatus{.passed_end = no_offset});
    for (const Offset offset : {status.passed_end, status.compacted_end, status.removed_end}) writer.integer(offset.value());
    writer.integer(status.removals);
  }
  writer.end_tagged(field);
  writer.finish();
}

std::optional<std::vector<CompactionQuery>> read_compaction_queries(ByteView body) {
  protocol::Reader reader{body};
  if (!enter_compaction_field(reader)) return std::nullopt;
  std::vector<CompactionQuery> queries;
  while (reader.remaining() > 0) {
    CompactionQuery& query = queries.emplace_back();
    reader.value(query.key.topic_id);
    query.key.partition = PartitionIndex{reader.integer<std::int32_t>()};
    query.requested_end = Offset{reader.integer<std::int64_t>()};
    if (reader.failed()) return std::nullopt;
  }
  return queries;
}

std::optional<CompactionReports> read_compaction_reports(ByteView body) {
  protocol::Reader reader{body};
  if (!enter_compaction_field(reader)) return std::nullopt;
  CompactionReports reports;
  while (reader.remaining() > 0) {
    const log::CompactionStatus status{.passed_end = Offset{reader.integer<std::int64_t>()},
                                       .compacted_end = Offset{reader.integer<std::int64_t>()},
                                       .removed_end = Offset{reader.integer<std::int64_t>()},
                                       .removals = reader.integer<std::int64_t>()};
    if (reader.failed()) return std::nullopt;
    reports.push_back(status.passed_end < Offset{0} ? std::nullopt : std::optional{status});
  }
  return reports;
}

}  // namespace squall::broker

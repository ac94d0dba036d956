#include "core/log/manifest/manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/crc32c.h"
#include "core/log/directory/checkpoint_text.h"

namespace squall::log {
namespace {

constexpr int manifest_version = 2;

std::string checksum_line(std::string_view text) { return fmt::format("crc32c {:08x}\n", crc32c(as_bytes(text))); }

// Reads the words between the header and the checksum. The first error sticks.
class ManifestWords {
 public:
  ManifestWords(std::string_view text, std::string_view name) : rest_{text.substr(0, text.rfind("crc32c "))} {
    is_valid_ = text.substr(rest_.size()) == checksum_line(rest_);
    require(take(name));
    version_ = number<int>();
    require(version_ >= 1 && version_ <= manifest_version);
  }

  [[nodiscard]] bool is_complete() const { return is_valid_ && rest_.empty(); }
  void require(bool condition) { is_valid_ = is_valid_ && condition; }

  std::string_view word() {
    const auto* const end = std::ranges::find_if(rest_, [](char c) { return c == ' ' || c == '\n'; });
    const std::string_view found{rest_.begin(), end};
    rest_.remove_prefix(std::min(found.size() + 1, rest_.size()));
    return found;
  }
  // Consumes the next word only if it is `expected`.
  bool take(std::string_view expected) {
    const std::string_view before = rest_;
    if (is_valid_ && word() == expected) return true;
    rest_ = before;
    return false;
  }
  template <class T>
  T number() {
    const auto value = parse_number<T>(word());
    require(value.has_value());
    return value.value_or(0);
  }
  template <class T>
  std::optional<T> optional_number() {
    return take("-") ? std::nullopt : std::optional{number<T>()};
  }
  Offset offset() {
    const Offset value{number<std::int64_t>()};
    require(value >= Offset{0});
    return value;
  }
  Uuid id() {
    const auto value = Uuid::parse(word());
    require(value.has_value());
    return value.value_or(Uuid{});
  }
  TopicPartition partition() { return {std::string{word()}, PartitionIndex{number<std::int32_t>()}}; }
  SegmentRecord segment() {
    const SegmentRecord record{.base = offset(),
                               .end = offset(),
                               .size = number<std::uint64_t>(),
                               .checksums = {.hash = optional_number<std::uint64_t>(),
                                             .offsets = optional_number<std::uint32_t>(),
                                             .times = optional_number<std::uint32_t>(),
                                             .transactions = optional_number<std::uint32_t>(),
                                             .first_batch = version_ > 1 ? optional_number<std::uint32_t>() : std::nullopt}};
    require(record.base <= record.end);
    return record;
  }

 private:
  std::string_view rest_;
  bool is_valid_ = false;
  int version_ = 0;
};

void append_manifest_number(std::string& text, std::optional<std::uint64_t> value) {
  text += ' ';
  text += value ? fmt::format_int{*value}.c_str() : "-";
}

void append_signed_number(std::string& text, std::int64_t value) {
  const fmt::format_int digits{value};
  text += ' ';
  text.append(digits.data(), digits.size());
}

void append_segment_line(std::string& text, std::string_view key, const SegmentRecord& record) {
  text += key;
  append_manifest_number(text, static_cast<std::uint64_t>(record.base.value()));
  append_manifest_number(text, static_cast<std::uint64_t>(record.end.value()));
  append_manifest_number(text, record.size);
  const SegmentChecksums& sums = record.checksums;
  append_manifest_number(text, sums.hash);
  for (const auto& crc : {sums.offsets, sums.times, sums.transactions, sums.first_batch}) append_manifest_number(text, crc);
  text += '\n';
}

}  // namespace

void LogManifest::apply_swap() {
  if (!swap) return;
  const SegmentRecord output = *swap;
  swap.reset();
  std::erase_if(segments, [&](const SegmentRecord& one) { return one.base >= output.base && one.base < output.end; });
  if (output.base > tail || output.end <= local_start) return;
  segments.insert(std::ranges::lower_bound(segments, output.base, {}, &SegmentRecord::base), output);
  if (output.end > tail) tail_first_batch.reset();
  tail = std::max(tail, output.end);
}

bool LogManifest::is_continued_by(LeaderEpochs checkpoint) const {
  (void)checkpoint.truncate_from_start(start);
  const std::size_t known = epochs.entries().size();
  const auto entries = checkpoint.entries();
  return entries.size() >= known && std::ranges::equal(entries.first(known), epochs.entries()) &&
         (entries.size() == known || entries[known].start >= flushed);
}

std::string to_text(const LogManifest& manifest) {
  std::string text = fmt::format("{} {}\ngeneration {}\ntopic {}\n", log_manifest_name, manifest_version, manifest.generation,
                                 manifest.topic_id.to_string());
  const auto out = std::back_inserter(text);
  if (manifest.partition) fmt::format_to(out, "partition {} {}\n", manifest.partition->topic, manifest.partition->partition);
  fmt::format_to(out, "offsets {} {} {} {}\n", manifest.start, manifest.local_start, manifest.tail, manifest.flushed);
  if (manifest.cleaned) fmt::format_to(out, "cleaned {}\n", *manifest.cleaned);
  if (manifest.is_emptied) text += "emptied\n";
  for (const EpochStart& entry : manifest.epochs.entries()) fmt::format_to(out, "epoch {} {}\n", entry.epoch, entry.start);
  for (const SegmentRecord& record : manifest.segments) append_segment_line(text, "segment", record);
  if (manifest.tail_first_batch) fmt::format_to(out, "first-batch {}\n", *manifest.tail_first_batch);
  for (const SegmentRecord& record : manifest.earlier) append_segment_line(text, "earlier", record);
  if (manifest.swap) append_segment_line(text, "swap", *manifest.swap);
  if (manifest.active) append_segment_line(text, "active", *manifest.active);
  text += checksum_line(text);
  return text;
}

std::optional<LogManifest> parse_log_manifest(std::string_view text) {
  ManifestWords words{text, log_manifest_name};
  LogManifest manifest;
  words.require(words.take("generation"));
  manifest.generation = words.number<std::int64_t>();
  words.require(words.take("topic"));
  manifest.topic_id = words.id();
  if (words.take("partition")) manifest.partition = words.partition();
  words.require(words.take("offsets"));
  for (Offset* field : {&manifest.start, &manifest.local_start, &manifest.tail, &manifest.flushed}) *field = words.offset();
  words.require(manifest.start <= manifest.local_start);
  if (words.take("cleaned")) manifest.cleaned = words.offset();
  manifest.is_emptied = words.take("emptied");
  while (words.take("epoch")) {
    const EpochStart entry{.epoch = LeaderEpoch{words.number<std::int32_t>()}, .start = words.offset()};
    if (entry.epoch <= manifest.epochs.latest() || entry.start < Offset{0}) return std::nullopt;
    (void)manifest.epochs.assign(entry.epoch, entry.start);
  }
  while (words.take("segment")) {
    const SegmentRecord record = words.segment();
    words.require(record.base < record.end && (manifest.segments.empty() || manifest.segments.back().end == record.base));
    manifest.segments.push_back(record);
  }
  words.require(manifest.segments.empty() || manifest.segments.back().end == manifest.tail);
  if (words.take("first-batch")) manifest.tail_first_batch = words.number<std::uint32_t>();
  while (words.take("earlier")) manifest.earlier.push_back(words.segment());
  if (words.take("swap")) manifest.swap = words.segment();
  if (words.take("active")) manifest.active = words.segment();
  if (!words.is_complete()) return std::nullopt;
  return manifest;
}

std::string to_text(const DirectoryManifest& manifest) {
  std::string text = fmt::format("{} {}\n", directory_manifest_name, manifest_version);
  const auto out = std::back_inserter(text);
  if (manifest.shutdown_epoch) fmt::format_to(out, "shutdown {}\n", *manifest.shutdown_epoch);
  if (manifest.highest_producer_id) fmt::format_to(out, "producers {}\n", *manifest.highest_producer_id);
  std::optional<Uuid> topic_id;
  std::string topic_id_text;
  for (const auto& [name, log] : manifest.logs) {
    if (std::exchange(topic_id, log.topic_id) != log.topic_id) topic_id_text = " " + log.topic_id.to_string();
    text.append("log ").append(name.topic);
    append_signed_number(text, name.partition.value());
    text += topic_id_text;
    for (const std::int64_t number : {log.generation, log.start.value(), log.flushed.value()})
      append_signed_number(text, number);
    append_signed_number(text, log.last_epoch.value());
    text += '\n';
  }
  for (const auto& [name, damage] : manifest.damage) {
    fmt::format_to(out, "damage {} {} {} {} {} {}{}\n", name.topic, name.partition, to_string(damage.kind), damage.from,
                   damage.to, damage.last_epoch, damage.may_end_later ? " or-more" : "");
  }
  text += checksum_line(text);
  return text;
}

std::optional<DirectoryManifest> parse_directory_manifest(std::string_view text) {
  ManifestWords words{text, directory_manifest_name};
  DirectoryManifest manifest;
  if (words.take("shutdown")) manifest.shutdown_epoch = words.number<std::int64_t>();
  if (words.take("producers")) manifest.highest_producer_id = words.number<std::int64_t>();
  while (words.take("log")) {
    DirectoryManifest::Entry& log = manifest.logs.try_emplace(manifest.logs.end(), words.partition())->second;
    log = {.topic_id = words.id(),
           .generation = words.number<std::int64_t>(),
           .start = words.offset(),
           .flushed = words.offset(),
           .last_epoch = LeaderEpoch{words.number<std::int32_t>()}};
  }
  while (words.take("damage")) {
    Damage& damage = manifest.damage[words.partition()];
    const auto kind = parse_damage_kind(words.word());
    if (!kind) return std::nullopt;
    damage = {.kind = *kind,
              .from = words.offset(),
              .to = words.offset(),
              .last_epoch = LeaderEpoch{words.number<std::int32_t>()},
              .may_end_later = words.take("or-more")};
  }
  if (!words.is_complete()) return std::nullopt;
  return manifest;
}

}  // namespace squall::log

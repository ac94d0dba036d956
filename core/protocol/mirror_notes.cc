#include "core/protocol/mirror_notes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/config_text.h"

namespace squall::protocol {
namespace {

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view word = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

// False if the field is malformed.
bool parse_notes_field(std::string_view field, MirrorNotes& notes) {
  const std::string_view name = take_until(field, '=');
  bool is_valid = true;
  const auto next = [&](std::int64_t max = INT64_MAX) {
    const std::int64_t number = config_text::parse_integer(take_until(field, ',')).value_or(-2);
    is_valid = is_valid && number >= -1 && number <= max;
    return is_valid ? number : -1;
  };
  if (name == "version") {
    notes.version = next(INT64_MAX - 1);
  } else if (name == "gap") {
    notes.gap_from = Offset{next()};
    notes.gap_to = Offset{next()};
    notes.gap_offsets = next();
  } else if (name == "deleted") {
    notes.deleted_before = Offset{next()};
  } else if (name == "missing") {
    notes.missing_from = Offset{next()};
    notes.missing_to = Offset{next()};
  } else if (name == "unproven") {
    notes.unproven_before = Offset{next()};
  } else if (name == "copy") {
    const std::int64_t state = next(std::to_underlying(CopyState::stale));
    if (state < 0) return false;
    notes.copy = static_cast<CopyState>(state);
  } else if (name == "sync") {
    notes.sync = {.offset = Offset{next()},
                  .source_end = Offset{next()},
                  .since_ms = next(),
                  .retention_ms = next(),
                  .source_epoch = LeaderEpoch{static_cast<std::int32_t>(next(INT32_MAX))}};
  } else if (name == "end") {
    notes.source_end = Offset{next()};
    notes.open_transactions = next();
  } else if (name == "producers") {
    notes.highest_producer = ProducerId{next()};
    notes.lowest_producer_remainder = next();
    notes.shares_producer_ids = next() == 1;
  } else if (name == "txn") {
    notes.transactions.push_back({.producer = ProducerId{next()}, .first_offset = Offset{next()}});
  }
  return is_valid && notes.transactions.size() <= noted_transactions_max;
}

}  // namespace

std::string mirror_notes_key(std::int32_t partition) { return fmt::format("{}{}", mirror_notes_key_prefix, partition); }

std::string mirror_notes_text(const MirrorNotes& notes) {
  std::string text = fmt::format("version={}", notes.version);
  if (notes.gap_to > Offset{0}) {
    text += fmt::format(" gap={},{},{}", notes.gap_from.value(), notes.gap_to.value(), notes.gap_offsets);
  }
  if (notes.deleted_before > Offset{0}) text += fmt::format(" deleted={}", notes.deleted_before.value());
  if (notes.missing_to > Offset{0}) text += fmt::format(" missing={},{}", notes.missing_from.value(), notes.missing_to.value());
  if (notes.unproven_before > Offset{0}) text += fmt::format(" unproven={}", notes.unproven_before.value());
  if (notes.copy != CopyState::proven) text += fmt::format(" copy={}", std::to_underlying(notes.copy));
  if (const SyncPoint& sync = notes.sync; sync != SyncPoint{}) {
    text += fmt::format(" sync={},{},{},{},{}", sync.offset.value(), sync.source_end.value(), sync.since_ms, sync.retention_ms,
                        sync.source_epoch.value());
  }
  if (notes.source_end != no_offset || notes.open_transactions > 0) {
    text += fmt::format(" end={},{}", notes.source_end.value(), notes.open_transactions);
  }
  if (notes.highest_producer != no_producer) {
    text += fmt::format(" producers={},{},{:d}", notes.highest_producer.value(), notes.lowest_producer_remainder,
                        notes.shares_producer_ids);
  }
  for (const NotedTransaction& one : notes.transactions) {
    text += fmt::format(" txn={},{}", one.producer.value(), one.first_offset.value());
  }
  return text;
}

std::optional<MirrorNotes> parse_mirror_notes(std::string_view text) {
  MirrorNotes notes;
  while (!text.empty()) {
    if (!parse_notes_field(take_until(text, ' '), notes)) return std::nullopt;
  }
  return notes;
}

MirrorNotes mirror_notes_of(const std::map<std::string, std::string, std::less<>>& topic_settings, std::int32_t partition) {
  const auto stored = topic_settings.find(mirror_notes_key(partition));
  return stored == topic_settings.end() ? MirrorNotes{} : parse_mirror_notes(stored->second).value_or(MirrorNotes{});
}

CopyState worst_copy_state(const std::map<std::string, std::string, std::less<>>& topic_settings) {
  CopyState worst = CopyState::proven;
  for (const auto& [key, value] : topic_settings) {
    if (key.starts_with(mirror_notes_key_prefix))
      worst = std::max(worst, parse_mirror_notes(value).value_or(MirrorNotes{}).copy);
  }
  return worst;
}

std::string mirror_warning_text(const MirrorWarning& warning) {
  return fmt::format("{} {} {} {} {} {}", warning.kind, warning.partition, warning.from, warning.to, warning.producer,
                     warning.message);
}

MirrorWarning parse_mirror_warning(std::string_view text) {
  const auto next = [&] { return config_text::parse_integer(take_until(text, ' ')).value_or(-1); };
  return {.kind = std::string{take_until(text, ' ')},
          .partition = next(),
          .from = next(),
          .to = next(),
          .producer = next(),
          .message = std::string{text}};
}

}  // namespace squall::protocol

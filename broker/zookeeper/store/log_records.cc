#include "broker/zookeeper/store/log_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "core/base/crc32c.h"

namespace squall::zookeeper {
namespace {

constexpr std::string_view magic = "squallzk";
constexpr std::uint32_t format_version = 1;

constexpr std::size_t checksum_at = 0;
constexpr std::size_t size_at = 4;
constexpr std::size_t zxid_at = 8;
constexpr std::size_t durable_at = 16;
constexpr std::size_t record_head_bytes = 24;
constexpr std::size_t log_alignment = 8;

std::size_t padded(std::size_t size) { return (size + log_alignment - 1) / log_alignment * log_alignment; }

struct Found {
  Zxid zxid{};
  std::uint64_t durable = 0;
  ByteView payload;
  std::size_t size = 0;  // padding included
};

// The record that begins here; nothing if none does, or not a whole one.
std::optional<Found> record_at(ByteView bytes, std::uint32_t salt) {
  if (bytes.size() < record_head_bytes) return std::nullopt;
  const std::size_t payload = load_be<std::uint32_t>(bytes.data() + size_at);
  if (payload > bytes.size() - record_head_bytes || padded(record_head_bytes + payload) > bytes.size()) return std::nullopt;
  const Zxid zxid{load_be<std::int64_t>(bytes.data() + zxid_at)};
  if (zxid <= Zxid{0}) return std::nullopt;
  if (crc32c(bytes.subspan(size_at, record_head_bytes + payload - size_at), salt) !=
      load_be<std::uint32_t>(bytes.data() + checksum_at)) {
    return std::nullopt;
  }
  return Found{.zxid = zxid,
               .durable = load_be<std::uint64_t>(bytes.data() + durable_at),
               .payload = bytes.subspan(record_head_bytes, payload),
               .size = padded(record_head_bytes + payload)};
}

}  // namespace

void append_log_head(ByteBuffer& out, std::uint32_t salt) {
  const std::size_t begin = out.size();
  out.insert(out.end(), magic.begin(), magic.end());
  out.resize(begin + log_head_bytes);
  store_be(out.data() + begin + magic.size(), format_version);
  store_be(out.data() + begin + magic.size() + sizeof format_version, salt);
}

void append_log_record(ByteBuffer& out, const Entry& entry, std::uint32_t salt, std::uint64_t durable) {
  const std::size_t begin = out.size();
  const std::size_t size = record_head_bytes + entry.payload->size();
  out.resize(begin + record_head_bytes);
  out.insert(out.end(), entry.payload->begin(), entry.payload->end());
  out.resize(begin + padded(size));
  std::uint8_t* const head = out.data() + begin;
  store_be(head + size_at, static_cast<std::uint32_t>(entry.payload->size()));
  store_be(head + zxid_at, entry.zxid.value());
  store_be(head + durable_at, durable);
  store_be(head + checksum_at, crc32c(ByteView{out}.subspan(begin + size_at, size - size_at), salt));
}

std::expected<LogScan, std::string> scan_log(ByteView bytes) {
  LogScan scan;
  // A crash can leave any prefix of the header. Such a log has no records.
  if (bytes.size() < log_head_bytes) return scan;
  if (bytes.size() == log_head_bytes && !as_text(bytes).starts_with(magic)) return scan;
  if (!as_text(bytes).starts_with(magic) || load_be<std::uint32_t>(bytes.data() + magic.size()) != format_version) {
    return std::unexpected("it does not start with a supported log header");
  }
  scan.salt = load_be<std::uint32_t>(bytes.data() + magic.size() + sizeof format_version);
  scan.end = log_head_bytes;
  while (scan.end < bytes.size()) {
    const auto found = record_at(bytes.subspan(scan.end), scan.salt);
    if (!found || (!scan.records.empty() && found->zxid <= scan.records.back().entry.zxid)) break;
    scan.durable = std::min(found->durable, scan.end);
    scan.end += found->size;
    scan.records.push_back(
        {.entry = {.zxid = found->zxid,
                   .payload = std::make_shared<const ByteBuffer>(found->payload.begin(), found->payload.end())},
         .end = scan.end});
  }
  for (std::uint64_t at = scan.end + log_alignment; at < bytes.size(); at += log_alignment) {
    const auto found = record_at(bytes.subspan(at), scan.salt);
    if (found && found->durable > scan.end) {
      return std::unexpected(fmt::format("the record at byte {} is corrupt, although it had been synced", scan.end));
    }
  }
  return scan;
}

}  // namespace squall::zookeeper

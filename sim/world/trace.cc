#include "sim/world/trace.h"

// The hash is compiled in, not called: most of what is hashed is shorter than a call is long.
#define XXH_INLINE_ALL
#if defined(__x86_64__)
#include <immintrin.h>
#define XXH_X86DISPATCH
#define XXH_DISPATCH_AVX2 1
#define XXH_TARGET_AVX2 __attribute__((target("avx2")))
#endif
#include <fmt/core.h>
#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/events.h"

namespace squall::sim {
namespace {

std::string seconds(std::int64_t at) { return fmt::format("{:>5}.{:09} s", at / 1'000'000'000, at % 1'000'000'000); }

// The library's own dispatch would choose AVX-512, which slows all other code on some Xeons. These functions are internal
// to xxHash, so other versions use its portable code. The hash is the same.
#if defined(__x86_64__) && XXH_VERSION_NUMBER >= 801 && XXH_VERSION_NUMBER <= 803
XXH_TARGET_AVX2 std::uint64_t long_digest_with_avx2(ByteView bytes) {
#if XXH_VERSION_NUMBER == 801
  constexpr auto accumulate = XXH3_accumulate_512_avx2;
#else
  constexpr auto accumulate = XXH3_accumulate_avx2;
#endif
  return XXH3_hashLong_64b_internal(bytes.data(), bytes.size(), XXH3_kSecret, sizeof XXH3_kSecret, accumulate,
                                    XXH3_scrambleAcc_avx2);
}
#define SQUALL_DIGEST_WITH_AVX2
#endif

}  // namespace

std::string_view to_string(Crossing crossing) {
  switch (crossing) {
    case Crossing::resume: return "resume";
    case Crossing::spawn: return "spawn";
    case Crossing::open: return "open";
    case Crossing::create_dir: return "create-dir";
    case Crossing::rename: return "rename";
    case Crossing::remove: return "remove";
    case Crossing::list: return "list";
    case Crossing::sync_dir: return "sync-dir";
    case Crossing::lock: return "lock";
    case Crossing::file_read: return "file-read";
    case Crossing::file_write: return "file-write";
    case Crossing::file_sync: return "file-sync";
    case Crossing::file_truncate: return "file-truncate";
    case Crossing::listen: return "listen";
    case Crossing::accept: return "accept";
    case Crossing::connect: return "connect";
    case Crossing::http_request: return "http-request";
    case Crossing::http_response: return "http-response";
    case Crossing::net_read: return "net-read";
    case Crossing::net_write: return "net-write";
    case Crossing::send_file: return "send-file";
    case Crossing::end_writing: return "end-writing";
    case Crossing::close: return "close";
    case Crossing::event: return "event";
    case Crossing::node: return "node";
    case Crossing::fault: return "fault";
    case Crossing::failed: return "failed";
  }
  return "unknown";
}

std::string to_string(const TraceHash& hash) { return fmt::format("{:016x}{:016x}", hash.high, hash.low); }

std::uint64_t digest_of(ByteView bytes) {
#ifdef SQUALL_DIGEST_WITH_AVX2
  if (bytes.size() > XXH3_MIDSIZE_MAX && __builtin_cpu_supports("avx2")) return long_digest_with_avx2(bytes);
#endif
  return XXH3_64bits(bytes.data(), bytes.size());
}
std::uint64_t digest_of(std::string_view text) { return XXH3_64bits(text.data(), text.size()); }

void Trace::product_event(const ProductEvent& event) {
  const std::uint64_t digest = keep(event);
  record({.at = event.at.time_since_epoch().count(),
          .a = static_cast<std::uint64_t>(event.name),
          .b = event.fields.size(),
          .digest = digest,
          .node = event.node,
          .crossing = Crossing::event});
  for (std::size_t i = 0; i < observers_.size(); ++i) observers_[i](event);
}

// The values are hashed as they are kept, in one go. Their keys go with the event's name. Compiled into `product_event`.
inline std::uint64_t Trace::keep(const ProductEvent& event) {
  SQUALL_ASSERT(event.fields.size() <= KeptEvent::fields_max, "an event has a few fields");
  KeptEvent& kept = events_[event_count_++ % events_.size()];
  kept.serial = count_;
  kept.at = event.at.time_since_epoch().count();
  kept.node = event.node;
  kept.name = event.name;
  kept.field_count = static_cast<std::uint8_t>(event.fields.size());
  std::uint64_t digest = 0;
  char* end = kept.values.data();
  for (std::size_t i = 0; i < event.fields.size(); ++i) {
    const runtime::EventField& field = event.fields[i];
    kept.keys[i] = field.key;
    if (const auto* number = std::get_if<std::int64_t>(&field.value)) {
      *end++ = is_number;
      std::memcpy(end, number, sizeof *number);
      end += sizeof *number;
      continue;
    }
    const auto text = std::get<std::string_view>(field.value);
    const std::size_t shown = text.copy(end + 1, KeptEvent::text_max);
    *end = static_cast<char>(shown);
    end += 1 + shown;
    if (shown < text.size()) digest = combine(digest, digest_of(text));
  }
  return combine(digest, digest_of(std::string_view{kept.values.data(), static_cast<std::size_t>(end - kept.values.data())}));
}

std::string Trace::describe(const KeptEvent& event) {
  std::string result{to_string(event.name)};
  const char* next = event.values.data();
  for (std::size_t i = 0; i < event.field_count; ++i) {
    const char length = *next++;
    if (length == is_number) {
      std::int64_t number = 0;
      std::memcpy(&number, next, sizeof number);
      result += runtime::field_text({event.keys[i], number});
      next += sizeof number;
    } else {
      const std::string_view text{next, static_cast<std::size_t>(length)};
      result += runtime::field_text({event.keys[i], text});
      next += text.size();
    }
  }
  return result;
}

std::vector<std::string> Trace::recent(std::size_t limit, const std::function<std::string(std::uint32_t)>& node_name) const {
  const std::uint64_t kept = std::min<std::uint64_t>({limit, count_, ring_.size()});
  std::vector<std::string> lines;
  for (std::uint64_t serial = count_ - kept; serial < count_; ++serial) {
    const TraceRecord& record = ring_[serial % ring_.size()];
    std::string line = to_text(record, node_name(record.node));
    if (record.crossing == Crossing::event) {
      const auto found = std::ranges::find(events_, serial, &KeptEvent::serial);
      if (found != events_.end())
        line = fmt::format("{}  {:<12} {}", seconds(record.at), node_name(record.node), describe(*found));
    }
    lines.push_back(std::move(line));
  }
  return lines;
}

std::vector<std::string> Trace::recent_events(std::size_t limit,
                                              const std::function<std::string(std::uint32_t)>& node_name) const {
  const std::uint64_t kept = std::min<std::uint64_t>({limit, event_count_, events_.size()});
  std::vector<std::string> lines;
  for (std::uint64_t serial = event_count_ - kept; serial < event_count_; ++serial) {
    const KeptEvent& event = events_[serial % events_.size()];
    lines.push_back(fmt::format("{}  {:<12} {}", seconds(event.at), node_name(event.node), describe(event)));
  }
  return lines;
}

std::string to_text(const TraceRecord& record, std::string_view node_name) {
  if (record.crossing == Crossing::event) {
    const auto name = static_cast<runtime::EventName>(record.a);
    return fmt::format("{}  {:<12} event {} {:016x}", seconds(record.at), node_name, runtime::to_string(name), record.digest);
  }
  return fmt::format("{}  {:<12} {} {} {} {:016x}", seconds(record.at), node_name, to_string(record.crossing), record.a,
                     record.b, record.digest);
}

}  // namespace squall::sim

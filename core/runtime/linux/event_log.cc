#include "core/runtime/linux/event_log.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <climits>
#include <iterator>
#include <utility>

#include "core/base/format_to.h"
#include "core/runtime/events.h"
#include "core/runtime/linux/errors.h"

namespace squall::runtime {
namespace {

constexpr std::size_t unflushed_bytes_max = std::size_t{64} * 1024;
constexpr std::size_t unread_bytes_max = std::size_t{1024} * 1024;

// A terminal that has room for a part of a write waits with the rest, unless it was opened not to. The flag of `fd` itself is
// everybody's who holds it: the shell's, too.
UniqueFd opened_anew(int fd) {
  if (isatty(fd) == 0) return {};
  const std::string path = fmt::format("/proc/self/fd/{}", fd);
  return UniqueFd{::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)};
}

void append_time(std::string& line, WallTime time) {
  const std::chrono::sys_time<std::chrono::milliseconds> point{time.time_since_epoch()};
  const auto day = std::chrono::floor<std::chrono::days>(point);
  const std::chrono::year_month_day date{day};
  const std::chrono::hh_mm_ss clock{point - day};
  fmt::format_to(std::back_inserter(line), "time={:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                 static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), clock.hours().count(),
                 clock.minutes().count(), clock.seconds().count(), clock.subseconds().count());
}

bool needs_quotes(std::string_view text) {
  if (text.empty()) return true;
  for (const char c : text) {
    if (c <= ' ' || c == '"' || c == '=' || c == '\\' || c == 0x7f) return true;  // char is signed: UTF-8 is quoted too
  }
  return false;
}

void append_text(std::string& line, std::string_view text) {
  if (!needs_quotes(text)) {
    line += text;
    return;
  }
  line += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      line += '\\';
      line += c;
    } else if (static_cast<unsigned char>(c) < ' ' || c == 0x7f) {
      fmt::format_to(std::back_inserter(line), "\\x{:02x}", static_cast<unsigned char>(c));
    } else {
      line += c;
    }
  }
  line += '"';
}

LoggerLevel as_logger_level(EventLevel level) {
  switch (level) {
    case EventLevel::debug: return LoggerLevel::debug;
    case EventLevel::info: return LoggerLevel::info;
    case EventLevel::warn: return LoggerLevel::warn;
    case EventLevel::off: break;
  }
  return LoggerLevel::off;
}

// The warnings that a logger at ERROR still writes: data is lost or unavailable.
bool is_error_event(EventName name) {
  switch (name) {
    case EventName::log_dir_failed:
    case EventName::log_quarantined:
    case EventName::log_damaged:
    case EventName::records_lost:
    case EventName::loss_possible:
    case EventName::disk_full:
    case EventName::remote_data_damaged:
    case EventName::remote_storage_failed:
    case EventName::remote_read_failed:
    case EventName::mirror_failed:
    case EventName::link_failed:
    case EventName::controller_missing: return true;
    default: return false;
  }
}

}  // namespace

std::string_view to_string(EventLevel level) {
  switch (level) {
    case EventLevel::debug: return "debug";
    case EventLevel::info: return "info";
    case EventLevel::warn: return "warn";
    case EventLevel::off: return "off";
  }
  return "unknown";
}

EventLevel level_of(EventName name) {
  switch (name) {
    case EventName::high_watermark_moved:
    case EventName::records_appended:
    case EventName::records_acknowledged:
    case EventName::records_consumed:
    case EventName::log_flushed:
    case EventName::segment_swap:
    case EventName::remote_read:
    case EventName::connection_opened:
    case EventName::connection_closed:
    case EventName::client_retried:
    case EventName::metadata_replayed:
    case EventName::transaction_applied:
    case EventName::transaction_state_changed:
    case EventName::duplicate_batch: return EventLevel::debug;
    case EventName::log_truncated:
    case EventName::log_dir_failed:
    case EventName::checkpoint_ignored:
    case EventName::log_quarantined:
    case EventName::log_uncleanable:
    case EventName::remote_read_failed:
    case EventName::log_damaged:
    case EventName::records_lost:
    case EventName::loss_possible:
    case EventName::token_refresh_failed:
    case EventName::remote_data_damaged:
    case EventName::link_incomplete:
    case EventName::log_move_failed:
    case EventName::remote_storage_failed:
    case EventName::tls_reload_failed:
    case EventName::tls_handshake_failed:
    case EventName::request_rejected:
    case EventName::authentication_failed:
    case EventName::jwks_refresh_failed:
    case EventName::authorization_denied:
    case EventName::producer_fenced:
    case EventName::setting_ignored:
    case EventName::sequence_gap:
    case EventName::controller_missing:
    case EventName::disk_full:
    case EventName::transaction_timed_out:
    case EventName::registration_refused:
    case EventName::mirror_failed:
    case EventName::mirror_fetch_failed:
    case EventName::mirror_skipped:
    case EventName::corrupt_batch_fetched:
    case EventName::coordinator_unavailable:
    case EventName::link_failed:
    case EventName::replication_reduced:
    case EventName::feature_not_implemented:
    case EventName::voter_unreachable:
    case EventName::share_records_dropped:
    case EventName::isr_shrunk: return EventLevel::warn;
    default: return EventLevel::info;
  }
}

EventLog::EventLog(int fd, EventLevel least)
    : terminal_{opened_anew(fd)}, fd_{terminal_ ? terminal_.get() : fd}, loggers_{as_logger_level(least)} {}

bool EventLog::wants(EventName name) const {
  return (is_error_event(name) ? LoggerLevel::error : as_logger_level(level_of(name))) >= loggers_.threshold_of(name);
}

void EventLog::add(WallTime time, EventName name, EventFields fields) {
  if (!wants(name)) return;
  if (lines_.size() > unread_bytes_max) {
    ++lost_;
    return;
  }
  append_time(lines_, time);
  fmt::format_to(std::back_inserter(lines_), " level={} event={}", to_string(level_of(name)), to_string(name));
  for (const EventField& field : fields) {
    lines_ += ' ';
    lines_ += field.key;
    lines_ += '=';
    if (const auto* number = std::get_if<std::int64_t>(&field.value)) {
      fmt::format_to(std::back_inserter(lines_), "{}", *number);
    } else {
      append_text(lines_, std::get<std::string_view>(field.value));
    }
  }
  if (lost_ > 0) fmt::format_to(std::back_inserter(lines_), " lines_lost_before={}", std::exchange(lost_, 0));
  lines_ += '\n';
  if (lines_.size() > unflushed_bytes_max) flush();
}

void EventLog::flush(std::chrono::milliseconds patience) {
  std::string_view left{lines_};
  while (!left.empty()) {
    pollfd asked{.fd = fd_, .events = POLLOUT, .revents = 0};
    if (::poll(&asked, 1, static_cast<int>(patience.count())) <= 0) break;
    // As much as a pipe that is ready takes without waiting.
    const std::size_t size = std::min<std::size_t>(left.size(), PIPE_BUF);
    const ssize_t count = uninterrupted([&] { return ::write(fd_, left.data(), size); });
    if (count < 0 && errno == EAGAIN) break;
    // A log that cannot be written must not stop the node.
    left.remove_prefix(count <= 0 ? left.size() : static_cast<std::size_t>(count));
  }
  lines_.erase(0, lines_.size() - left.size());
}

}  // namespace squall::runtime

#include "sim/targets/server_log_line.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/crc32c.h"
#include "core/base/text.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view java_cause_prefix = "Caused by: ";
constexpr std::string_view java_frame_prefix = "\tat ";
constexpr std::string_view java_uncaught_prefix = "Exception in thread \"";

std::string_view without_log_timestamp(std::string_view line) {
  const std::string_view first = line.substr(0, line.find(' '));
  const bool is_java_time = first.contains(':') && first.find_first_not_of("0123456789:.") == std::string_view::npos;
  return (is_java_time || first.starts_with("time=")) && first.size() < line.size() ? line.substr(first.size() + 1) : line;
}

std::string shortened_log_text(std::string_view text) {
  constexpr std::size_t bytes_max = 400;
  return valid_utf8(without_middle(text, bytes_max));
}

}  // namespace

ServerLogLine ServerLogLine::parse(std::string_view line) {
  using enum Level;
  // The first match counts.
  static constexpr auto prefixes = std::to_array<std::pair<std::string_view, Level>>({
      {"INFO ", info},
      {"DEBUG ", debug},
      {"TRACE ", debug},
      {"WARN ", warning},
      {"ERROR ", error},
      {"FATAL ", error},
      {java_uncaught_prefix, error},
      {"Terminating due to java.", error},
      {"level=info ", info},
      {"level=debug ", debug},
      {"level=warn ", warning},
      {"squall-broker: open files", info},
      {"squall-broker: warning: ", warning},
      {"squall-broker: ", error},
  });
  const std::string_view rest = without_log_timestamp(line);
  for (const auto& [prefix, its_level] : prefixes) {
    if (rest.starts_with(prefix)) return {line, rest, its_level};
  }
  return {line, line, none};
}

bool ServerLogLine::names_exception() const {
  const std::string_view name = text.substr(0, text.find(':'));
  const bool is_class = name.contains('.') && name.find_first_of(" \t") == std::string_view::npos;
  return level == Level::none &&
         (text.starts_with(java_cause_prefix) || (is_class && (name.contains("Exception") || name.contains("Error"))));
}

bool ServerLogLine::reports_dead_thread() const {
  // From the JVM, from KafkaThread, and from ZooKeeper's two kinds of thread.
  constexpr std::array<std::string_view, 4> phrases{java_uncaught_prefix, "Uncaught exception in thread",
                                                    "Exception occurred from thread", "unrecoverable error, from thread"};
  if (level < Level::warning) return false;
  // Kafka's fetchers and log cleaners end with these words.
  return text.ends_with(": Error due to") || text.ends_with("] Error due to") ||
         std::ranges::any_of(phrases, [this](std::string_view phrase) { return text.contains(phrase); });
}

bool ServerLogLine::is_fatal() const {
  return level == Level::error &&
         (text.starts_with("FATAL ") || text.starts_with("Terminating due to ") || text.contains("Fatal error during") ||
          text.contains("Encountered fatal fault") || text.contains("due to fatal exception"));
}

// Words with other characters than letters hold values.
std::uint32_t ServerLogLine::statement() const {
  constexpr int words_max = 6;
  std::uint32_t hash = 0;
  std::string_view rest = text;
  for (int words = 0; words < words_max && !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(rest.size(), word.size() + 1));
    if (!std::ranges::all_of(word, [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); })) continue;
    hash = crc32c(as_bytes(word), hash);
    ++words;
  }
  return hash;
}

FoldedLogLine::FoldedLogLine(const ServerLogLine& first) : message_{shortened_log_text(first.text)} {}

void FoldedLogLine::add_continuation(const ServerLogLine& line) {
  if (line.text.starts_with(java_cause_prefix)) {
    cause_ = shortened_log_text(line.text.substr(java_cause_prefix.size()));
    frame_.clear();
  } else if (exception_.empty() && line.names_exception()) {
    exception_ = shortened_log_text(line.text);
  } else if (frame_.empty() && line.text.starts_with(java_frame_prefix)) {
    frame_ = shortened_log_text(line.text.substr(java_frame_prefix.size()));
  }
}

std::string FoldedLogLine::text() const {
  std::string all = message_;
  if (!exception_.empty()) all += " | " + exception_;
  if (!cause_.empty()) all += " | caused by " + cause_;
  if (!frame_.empty()) all += " | at " + frame_;
  return all;
}

}  // namespace squall::scenarios

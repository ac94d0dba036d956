#include "sim/features/servers/logged_exception.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "core/base/text.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t exception_frames_max = 40;
constexpr std::size_t exception_text_bytes_max = 300;

// The lists have parts of type names.
constexpr auto storage_exception_types = std::to_array<std::string_view>(
    {"KafkaStorageException", "CorruptRecordException", "InvalidRecordException", "CorruptIndexException",
     "CorruptSnapshotException", "InvalidOffsetException", "java.io.", "java.nio.file.", "java.nio.channels."});
constexpr auto routine_exception_types = std::to_array<std::string_view>(
    {"org.apache.kafka.common.errors.", "java.net.", "javax.net.ssl.", "javax.security.sasl.", "UnresolvedAddressException",
     "java.util.concurrent.TimeoutException", "java.util.concurrent.CancellationException", "java.lang.InterruptedException",
     "org.apache.kafka.raft.errors.NotLeaderException", "org.apache.zookeeper.", "kafka.zookeeper.",
     "kafka.common.StateChangeFailedException"});
// Sockets throw the same types as files.
constexpr auto socket_frames = std::to_array<std::string_view>(
    {"org.apache.kafka.common.network.", "org.apache.kafka.clients.", "kafka.network.", "BlockingSend", "java.net.", "Socket",
     "org.apache.zookeeper.server.quorum.", "org.apache.zookeeper.server.NIOServerCnxn"});

bool has_any_part(std::string_view text, std::span<const std::string_view> parts) {
  return std::ranges::any_of(parts, [text](std::string_view part) { return text.contains(part); });
}

// These methods log the exception and go on: the file was removed meanwhile, or an index was never opened.
bool expects_missing_file(std::string_view frame) {
  constexpr auto methods =
      std::to_array<std::string_view>({"writeIfDirExists", "flushFileIfExists", "LazyIndex$IndexFile.renameTo"});
  return has_any_part(frame, methods);
}

// A frame of the JDK starts with its module.
bool is_runtime_frame(std::string_view frame) {
  return frame.starts_with("java.") || frame.starts_with("jdk.") || frame.starts_with("sun.") || frame.starts_with("scala.");
}

}  // namespace

void LoggedException::begin_cause(std::string_view text) {
  const std::size_t colon = std::min(text.find(':'), text.size());
  if (!type.empty() && wrappers.size() < exception_frames_max) wrappers.push_back(type);
  type = valid_utf8(text.substr(0, std::min(colon, exception_text_bytes_max)));
  message = valid_utf8(without_middle(text.substr(std::min(colon + 2, text.size())), exception_text_bytes_max));
  own_frames_ = 0;
}

void LoggedException::add(const ServerLogLine& line) {
  constexpr std::string_view cause = "Caused by: ";
  constexpr std::string_view frame = "\tat ";
  constexpr std::string_view exit_on_error = "Terminating due to ";
  const std::string_view text = line.text;
  is_complete = text.starts_with("\t... ") || text.contains("Thread.run(") || text.contains(".main(");
  if (text.starts_with(frame) && !empty()) {
    if (own_frames_ == exception_frames_max) return;
    frames.insert(frames.begin() + static_cast<std::ptrdiff_t>(own_frames_++),
                  valid_utf8(text.substr(frame.size(), exception_text_bytes_max)));
    if (frames.size() > exception_frames_max) frames.pop_back();
  } else if (text.starts_with(cause)) {
    begin_cause(text.substr(cause.size()));
  } else if (text.starts_with(exit_on_error)) {
    begin_cause(text.substr(exit_on_error.size()));
  } else if (const std::size_t name_end = text.find("\" ");
             text.starts_with("Exception in thread \"") && name_end != std::string_view::npos) {
    begin_cause(text.substr(name_end + 2));
  } else if (empty() && line.names_exception()) {
    begin_cause(text);
  }
}

ExceptionKind LoggedException::kind() const {
  const auto is_storage_wrapper = [](const std::string& one) { return one.contains("KafkaStorageException"); };
  if (type.contains("UnknownServerException")) return ExceptionKind::defect;
  if (!has_any_part(type, storage_exception_types)) {
    if (has_any_part(type, routine_exception_types)) return ExceptionKind::routine;
    return std::ranges::any_of(wrappers, is_storage_wrapper) ? ExceptionKind::storage : ExceptionKind::defect;
  }
  const bool is_missing_file = type.ends_with(".NoSuchFileException") || type.ends_with(".FileNotFoundException");
  if (is_missing_file && std::ranges::any_of(frames, expects_missing_file)) return ExceptionKind::routine;
  const auto caller = std::ranges::find_if_not(frames, is_runtime_frame);
  const auto uses_socket = [](const std::string& one) { return has_any_part(one, socket_frames); };
  const bool is_of_socket = std::any_of(frames.begin(), caller == frames.end() ? caller : caller + 1, uses_socket);
  return type.starts_with("java.") && is_of_socket ? ExceptionKind::routine : ExceptionKind::storage;
}

std::string LoggedException::signature() const {
  constexpr int methods_max = 3;
  std::string text = type;
  int methods = 0;
  for (const std::string& frame : frames) {
    if (!is_runtime_frame(frame) && methods++ < methods_max) text += " at " + frame.substr(0, frame.find('('));
  }
  return text;
}

bool LoggedException::passes_through(std::string_view method, std::size_t frames_max) const {
  return std::ranges::any_of(std::span{frames}.first(std::min(frames.size(), frames_max)),
                             [method](const std::string& frame) { return frame.contains(method); });
}

}  // namespace squall::scenarios

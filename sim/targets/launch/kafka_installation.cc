#include "sim/targets/launch/kafka_installation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "sim/programs/real/child_process.h"
#include "sim/targets/launch/kafka_download.h"

namespace squall::scenarios {
namespace {

constexpr std::chrono::seconds java_probe_limit{120};
constexpr int java_not_executable = 127;

std::string variable_or(const char* name, std::string_view otherwise) {
  const char* value = std::getenv(name);
  return std::string{value == nullptr || *value == '\0' ? otherwise : value};
}

// Removes the digits and the character after them. 0 if there are none.
int take_version_part(std::string_view& text) {
  int number = 0;
  const char* end = std::from_chars(text.begin(), text.end(), number).ptr;
  text.remove_prefix(std::min(text.size(), static_cast<std::size_t>(end - text.begin()) + 1));
  return number;
}

struct JavaOutput {
  int code = -1;  // -1: it was killed
  std::string text;
};

// Captures both standard output and standard error.
JavaOutput run_java(CommandLine command) {
  const runtime::UniqueFd file{memfd_create("java", MFD_CLOEXEC)};
  if (!file) return {.text = std::strerror(errno)};
  auto child = supervisor::ChildProcess::start({.command = std::move(command), .output_descriptor = file.get()});
  if (!child) return {java_not_executable, child.error()};
  const auto deadline = std::chrono::steady_clock::now() + java_probe_limit;
  while (!child->exit_status() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds{5});  // allowed: it waits for a real process, before any run
  const std::optional<supervisor::ExitStatus> status = child->exit_status();
  if (!status) return {.text = fmt::format("it did not exit within {} s", java_probe_limit.count())};
  std::string text(static_cast<std::size_t>(std::max<off_t>(lseek(file.get(), 0, SEEK_END), 0)), '\0');
  if (pread(file.get(), text.data(), text.size(), 0) < 0) return {.text = std::strerror(errno)};
  return {status->signal == 0 ? status->code : -1, std::move(text)};
}

// The first lines, without stack frames and the messages of logging libraries.
std::string java_error_text(const JavaOutput& output) {
  constexpr std::size_t lines_max = 3;
  std::vector<std::string> lines;
  std::istringstream stream{output.text};
  for (std::string line; lines.size() < lines_max && std::getline(stream, line);) {
    const bool is_noise = line.starts_with('\t') || line.starts_with("SLF4J") || line.starts_with("log4j");
    if (!line.empty() && !is_noise) lines.push_back(line);
  }
  return lines.empty() ? fmt::format("exit code {}", output.code) : fmt::format("{}", fmt::join(lines, "; "));
}

// Absolute paths. Of several logging backends the first one wins, and slf4j-simple starts fastest.
std::expected<std::vector<std::filesystem::path>, std::string> list_kafka_jars(const std::string& path) {
  std::error_code error;
  std::filesystem::path directory = std::filesystem::canonical(path, error);
  if (std::error_code ignored; !error && std::filesystem::is_directory(directory / "libs", ignored)) directory /= "libs";
  std::vector<std::filesystem::path> jars;
  if (!error) {
    for (std::filesystem::directory_iterator at{directory, error}; !error && at != decltype(at){}; at.increment(error)) {
      if (at->path().extension() == ".jar") jars.push_back(at->path());
    }
  }
  if (const std::string name = std::filesystem::path{path}.filename(); error && is_kafka_version(name + ".0"))
    return std::unexpected(fmt::format("\"{0}\" is neither a directory nor a version with three numbers, such as {0}.0", name));
  if (error) {
    return std::unexpected(fmt::format("cannot read \"{}\": {}; give an unpacked Kafka distribution or a directory of its jars",
                                       path, error.message()));
  }
  if (directory.native().contains(':')) {
    return std::unexpected(
        fmt::format("Java cannot load jars from \"{}\", because it has a colon; move them", directory.native()));
  }
  std::ranges::sort(jars, {}, [](const std::filesystem::path& jar) {
    return std::pair{!jar.filename().native().starts_with("slf4j-simple"), jar.native()};
  });
  return jars;
}

// From the name of the broker's jar, such as kafka_2.13-4.4.0.jar.
std::expected<std::string, std::string> kafka_version_of(const std::vector<std::filesystem::path>& jars,
                                                         const std::string& path) {
  std::set<std::string> versions;
  for (const std::filesystem::path& jar : jars) {
    const std::string name = jar.stem();
    const std::size_t dash = name.find('-');
    const auto has_suffix = [&](std::string_view suffix) { return name.ends_with(suffix); };
    if (!name.starts_with("kafka_") || dash == std::string::npos) continue;
    if (std::ranges::none_of(std::array{"-sources", "-javadoc", "-scaladoc", "-test"}, has_suffix)) {
      versions.insert(name.substr(dash + 1));
    }
  }
  if (versions.size() == 1) return *versions.begin();
  if (versions.empty()) {
    return std::unexpected(
        fmt::format("neither \"{}\" nor its libs directory has a kafka_*.jar; give an unpacked binary distribution or a "
                    "directory of its jars",
                    path));
  }
  return std::unexpected(
      fmt::format("\"{}\" has the jars of several Kafka releases ({}); keep only one", path, fmt::join(versions, ", ")));
}

std::expected<std::string, std::string> find_java(const KafkaInstallation& kafka) {
  const int needed = kafka.major >= 4 ? 17 : 8;
  const std::string home = variable_or("JAVA_HOME", "");
  // Servers run in directories of their own.
  std::error_code ignored;
  std::string program = home.empty() ? "java" : (std::filesystem::absolute(home, ignored) / "bin/java").native();
  const JavaOutput output = run_java({program, "-version"});
  const std::string remedy = fmt::format("install Java {} or later, and put it in PATH or set JAVA_HOME", needed);
  if (output.code == java_not_executable) {
    return std::unexpected(home.empty() ? "there is no java in PATH; " + remedy
                                        : fmt::format("cannot run {} (from JAVA_HOME); {}", program, remedy));
  }
  constexpr std::string_view label = "version \"";
  const std::size_t at = output.text.find(label);
  if (output.code != 0 || at == std::string::npos) {
    return std::unexpected(fmt::format("`{} -version` failed: {}; {}", program, java_error_text(output), remedy));
  }
  std::string_view rest = std::string_view{output.text}.substr(at + label.size());
  int release = take_version_part(rest);
  if (release == 1) release = take_version_part(rest);  // Java 8 is "1.8.0"
  if (release >= needed) return supervisor::find_executable(program).value_or(program);
  return std::unexpected(fmt::format("Kafka {} cannot run on Java {} ({}); {}", kafka.version, release, program, remedy));
}

// The defaults suit short runs of several servers on one machine.
CommandLine java_command_line(std::string program, const std::vector<std::filesystem::path>& jars) {
  CommandLine command{std::move(program), "-XX:-UsePerfData", "-XX:+ExitOnOutOfMemoryError", "-Djava.net.preferIPv4Stack=true"};
  std::istringstream options{fmt::format("{} {} {}", variable_or("KAFKA_HEAP_OPTS", "-Xms64m -Xmx512m"),
                                         variable_or("KAFKA_JVM_PERFORMANCE_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"),
                                         variable_or("KAFKA_OPTS", ""))};
  for (std::string option; options >> option;) command.push_back(option);
  std::string class_path;
  for (const std::filesystem::path& jar : jars) class_path += (class_path.empty() ? "" : ":") + jar.native();
  command.insert(command.end(), {"-cp", class_path});
  return command;
}

// KafkaConfig's main method prints the HTML of the configuration reference.
std::expected<void, std::string> read_kafka_settings(KafkaInstallation& kafka) {
  CommandLine command = kafka.java;
  command.emplace_back("kafka.server.KafkaConfig");
  const JavaOutput output = run_java(std::move(command));
  constexpr std::string_view anchor = "id=\"brokerconfigs_";
  for (std::size_t at = output.text.find(anchor); at != std::string::npos; at = output.text.find(anchor, at)) {
    at += anchor.size();
    kafka.settings.insert(output.text.substr(at, output.text.find('"', at) - at));
  }
  if (output.code == 0 && !kafka.settings.empty()) return {};
  return std::unexpected(
      fmt::format("Java cannot run Kafka {}: {}; check that no jar is missing, and check KAFKA_OPTS, KAFKA_HEAP_OPTS and "
                  "KAFKA_JVM_PERFORMANCE_OPTS",
                  kafka.version, java_error_text(output)));
}

struct InternalKafkaSetting {
  std::string_view key;
  int major;  // of the first release that has it
  int minor;
};

// Kafka leaves these out of its configuration reference.
constexpr auto internal_kafka_settings = std::to_array<InternalKafkaSetting>({
    {"producer.id.expiration.check.interval.ms", 3, 4},
    {"remote.log.manager.task.interval.ms", 3, 6},
    {"remote.log.manager.task.retry.backoff.ms", 3, 6},
    {"remote.log.manager.task.retry.backoff.max.ms", 3, 6},
    {"log.initial.task.delay.ms", 3, 8},
    {"unstable.feature.versions.enable", 3, 8},
    {"unclean.leader.election.interval.ms", 3, 9},
    {"share.coordinator.state.topic.prune.interval.ms", 4, 1},
    {"group.share.initialize.retry.interval.ms", 4, 2},
});

}  // namespace

bool KafkaInstallation::has_setting(std::string_view key) const {
  const auto* const internal = std::ranges::find(internal_kafka_settings, key, &InternalKafkaSetting::key);
  return settings.contains(key) || (internal != internal_kafka_settings.end() && is_at_least(internal->major, internal->minor));
}

std::expected<KafkaInstallation, std::string> find_kafka_installation(const std::string& path) {
  const auto jars = list_kafka_jars(path);
  if (!jars) return std::unexpected(jars.error());
  const auto version = kafka_version_of(*jars, path);
  if (!version) return std::unexpected(version.error());
  KafkaInstallation kafka;
  kafka.version = *version;
  std::string_view rest = kafka.version;
  kafka.major = take_version_part(rest);
  kafka.minor = take_version_part(rest);
  if (kafka.major != 4 && (kafka.major != 3 || kafka.minor < 4)) {
    return std::unexpected(fmt::format("\"{}\" has Kafka {}; use Kafka 3.4 to 4.x", path, kafka.version));
  }
  auto program = find_java(kafka);
  if (!program) return std::unexpected(program.error());
  const auto is_plugin = [&](const std::filesystem::path& jar) { return jar.filename() == storage_plugin_jar(kafka.version); };
  kafka.has_storage_plugin = std::ranges::any_of(*jars, is_plugin);
  kafka.java = java_command_line(std::move(*program), *jars);
  if (const auto read = read_kafka_settings(kafka); !read) return std::unexpected(read.error());
  return kafka;
}

}  // namespace squall::scenarios

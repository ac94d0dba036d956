#include "sim/targets/launch/kafka_download.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <system_error>
#include <thread>
#include <utility>

#include "core/base/text.h"
#include "core/runtime/linux/unique_fd.h"
#include "sim/programs/real/child_process.h"
#include "sim/targets/launch/run_directory.h"

namespace squall::scenarios {
namespace {

struct MavenDownload {
  std::string name;          // of its directory in the cache
  std::string subject;       // for messages
  std::string dependencies;  // as in a POM
  std::string alternative;   // to a download
};

std::string maven_dependency(std::string_view group, std::string_view artifact, std::string_view version,
                             std::string_view more = {}) {
  return fmt::format("<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>{}</dependency>", group,
                     artifact, version, more);
}

std::string storage_plugin_classifier(const std::string& version) {
  const bool is_before_fixtures =
      version.starts_with("3.") || (version.starts_with("4.") && version.find('.', 2) == 3 && version < "4.4");
  return is_before_fixtures ? "test" : "test-fixtures";
}

std::string first_maven_error(const std::filesystem::path& log) {
  constexpr std::string_view label = "[ERROR] ";
  constexpr std::size_t bytes_max = 400;
  std::ifstream file{log};
  std::string first;
  for (std::string line; std::getline(file, line);) {
    // Even in batch mode, Maven may first reset the terminal's colours.
    if (const std::size_t at = line.find(label); at != std::string::npos)
      return printable(without_middle(line.substr(at + label.size()), bytes_max));
    if (first.empty()) first = line;
  }
  return first.empty() ? "it printed nothing" : printable(without_middle(first, bytes_max));
}

std::expected<void, std::string> run_maven(const MavenDownload& download, const std::filesystem::path& directory) {
  constexpr std::chrono::minutes time_limit{30};
  if (!supervisor::find_executable("mvn")) {
    return std::unexpected(
        fmt::format("{} is not cached, and there is no mvn in PATH; install Maven (on Debian: apt install "
                    "maven), or {}",
                    download.subject, download.alternative));
  }
  const std::string pom = fmt::format(
      "<project><modelVersion>4.0.0</modelVersion><groupId>squall</groupId><artifactId>apache-kafka</artifactId>"
      "<version>1</version><packaging>pom</packaging><dependencies>{}</dependencies></project>\n",
      download.dependencies);
  if (auto written = write_node_file(directory / "pom.xml", pom); !written) return written;
  fmt::print(stderr, "squall: downloading {} with Maven\n", download.subject);
  const std::filesystem::path log = directory / "maven.log";
  // With -U, Maven tries again what has failed before.
  auto maven = supervisor::ChildProcess::start(
      {.command = {"mvn", "-B", "-q", "-U", "-f", directory / "pom.xml", "dependency:copy-dependencies", "-DoutputDirectory=."},
       .directory = directory,
       .output = log});
  if (!maven)
    return std::unexpected(fmt::format("cannot run mvn: {}; repair Maven, or {}", maven.error(), download.alternative));
  const auto deadline = std::chrono::steady_clock::now() + time_limit;
  while (!maven->exit_status() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds{20});  // allowed: it waits for a real process, before any run
  const auto status = maven->exit_status();
  if (status && status->succeeded()) return {};
  return std::unexpected(fmt::format(
      "Maven could not download {}: {}; check the version, the network and ~/.m2/settings.xml, or {}", download.subject,
      status ? first_maven_error(log) : fmt::format("it did not finish in {} minutes", time_limit.count()),
      download.alternative));
}

// A directory gets its name only when it is complete.
std::expected<std::filesystem::path, std::string> cached_download(const MavenDownload& download) {
  if (user_cache_directory().empty())
    return std::unexpected(fmt::format("{} needs a cache directory; set HOME or XDG_CACHE_HOME", download.subject));
  const std::filesystem::path cache = user_cache_directory() / "kafka";
  std::filesystem::path directory = cache / download.name;
  const std::filesystem::path unfinished = cache / "unfinished";
  std::error_code error;
  if (std::filesystem::exists(directory, error)) return directory;
  const auto unwritable = [&] {
    return std::unexpected(fmt::format("{}: {}; set XDG_CACHE_HOME to a writable directory", cache.native(), error.message()));
  };
  std::filesystem::create_directories(cache, error);
  if (error) return unwritable();
  const runtime::UniqueFd lock{open(cache.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  while (flock(lock.get(), LOCK_EX) != 0 && errno == EINTR) {
  }
  if (std::filesystem::exists(directory, error)) return directory;  // another process has downloaded it
  std::filesystem::remove_all(unfinished, error);
  if (!std::filesystem::create_directory(unfinished, error)) return unwritable();
  if (auto downloaded = run_maven(download, unfinished); !downloaded) return std::unexpected(std::move(downloaded.error()));
  std::filesystem::rename(unfinished, directory, error);
  if (error) return unwritable();
  return directory;
}

}  // namespace

bool is_kafka_version(std::string_view text) {
  return std::ranges::count(text, '.') == 2 && text.find_first_not_of("0123456789.") == std::string_view::npos &&
         !text.starts_with('.') && !text.ends_with('.') && !text.contains("..");
}

std::expected<std::string, std::string> download_kafka(const std::string& version) {
  if (!version.starts_with("4.") && (!version.starts_with("3.") || version < "3.4"))
    return std::unexpected(fmt::format("Kafka {} is not supported; use Kafka 3.4 to 4.x", version));
  const auto directory =
      cached_download({.name = version,
                       .subject = "Kafka " + version,
                       .dependencies = maven_dependency("org.apache.kafka", "kafka_2.13", version) +
                                       maven_dependency("org.slf4j", "slf4j-simple", "1.7.36"),
                       .alternative = "unpack a Kafka distribution and give its path instead of the version"});
  if (!directory) return std::unexpected(directory.error());
  return directory->native();
}

std::string storage_plugin_jar(const std::string& version) {
  return fmt::format("kafka-storage-{}-{}.jar", version, storage_plugin_classifier(version));
}

std::expected<std::string, std::string> download_storage_plugin(const std::string& version) {
  const std::string jar = storage_plugin_jar(version);
  const std::string alternative = fmt::format("put {} among Kafka's jars", jar);
  if (!is_kafka_version(version)) return std::unexpected(fmt::format("Kafka {} is not a release; {}", version, alternative));
  const auto directory =
      cached_download({.name = version + "-storage-plugin",
                       .subject = "the tiered storage plug-in of Kafka " + version,
                       .dependencies = maven_dependency("org.apache.kafka", "kafka-storage", version,
                                                        "<classifier>" + storage_plugin_classifier(version) +
                                                            "</classifier><exclusions><exclusion><groupId>*</groupId>"
                                                            "<artifactId>*</artifactId></exclusion></exclusions>"),
                       .alternative = alternative});
  if (!directory) return std::unexpected(directory.error());
  std::ifstream file{*directory / jar, std::ios::binary};
  if (!file) return std::unexpected(fmt::format("{} lacks {}; remove that directory", directory->native(), jar));
  return std::string{std::istreambuf_iterator<char>{file}, {}};
}

std::filesystem::path user_cache_directory() {
  for (const auto& [variable, below] : {std::pair{"XDG_CACHE_HOME", "squall"}, {"HOME", ".cache/squall"}}) {
    const char* const value = secure_getenv(variable);
    if (value != nullptr && *value == '/') return std::filesystem::path{value} / below;
  }
  return {};
}

}  // namespace squall::scenarios

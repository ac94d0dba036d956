#include "sim/targets/hosted/class_archive.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <utility>

#include "core/base/assert.h"
#include "core/base/build_stamp.h"
#include "core/runtime/linux/unique_fd.h"
#include "sim/scenario/language/scenario.h"
#include "sim/targets/hosted/hosted_target.h"
#include "sim/targets/launch/kafka_download.h"
#include "sim/targets/launch/run_directory.h"

namespace squall::scenarios {
namespace {

using ArchivePath = std::filesystem::path;

constexpr std::size_t class_archives_kept = 12;

// The classes that it loads depend on the clients, and so on the commit.
constexpr std::string_view archive_training = R"(
title = "Loads the classes that most runs need"
topic = [{ name = "t" }]
workload = [{ produce = "t", rate = "10/s" }, { consume = "t", group = "g" }]
run = { duration = "2s" }
[cluster]
brokers = 1
config = { offsets.topic.num.partitions = 1, group.initial.rebalance.delay.ms = 0 }
)";

std::string archive_key(const JavaProgram& java) {
  const CommandLine command = adapt_java_command({java}, *java.launcher, java.launcher->java_command());
  std::string text = fmt::format("{} {}", tools::build_stamp.commit, fmt::join(command, " "));
  std::vector<std::string> files = java.jars;
  files.push_back(command.front());
  for (const std::string& file : files) {  // the JVM checks the same
    std::error_code ignored;
    text += fmt::format(" {} {}", std::filesystem::file_size(file, ignored),
                        std::filesystem::last_write_time(file, ignored).time_since_epoch().count());
  }
  return fmt::format("{}-{:016x}", java.launcher->label(), sim::digest_of(text));
}

std::expected<void, std::string> add_loaded_classes(JavaProgram java, std::string_view cluster,
                                                    std::set<std::string>& classes) {
  auto scenario = parse_scenario(fmt::format("{}{}", archive_training, cluster), "class archive", "class archive");
  SQUALL_ASSERT(scenario, "the training scenario is valid");
  scenario->cluster.programs = {{.nodes = {}, .program = java.program}};
  const auto programs = ProgramSet::find(*scenario);
  if (!programs) return std::unexpected(programs.error().message);
  if (java.launcher->find_unsupported(*scenario, make_plan(*scenario, 1))) return {};

  java.options = {"-XX:DumpLoadedClassList=%p.classes"};
  RunOptions options;
  options.apache_kafka = true;
  HostedTarget target{options, *programs, [&options] { options.until = Duration{}; }};
  if (auto opened = target.open({java}); !opened) return opened;
  const auto result = run_on_target(*scenario, target, options);
  if (!target.failure().empty()) return std::unexpected(target.failure());
  if (!result) return std::unexpected(result.error().message);

  std::error_code ignored;
  for (const auto& file :
       std::filesystem::recursive_directory_iterator{target.host().outer_path(target.host().run_directory()), ignored}) {
    if (file.path().extension() != ".classes") continue;
    std::ifstream list{file.path()};
    for (std::string line; std::getline(list, line) && !list.eof();) {
      // The ids are those of one JVM, and only classes of custom loaders need them.
      if (!line.contains(" source: ") && !line.starts_with("@cp")) classes.insert(line.substr(0, line.find(" id: ")));
    }
  }
  return {};
}

class DumpTimer final : public supervisor::Timer {
 public:
  [[nodiscard]] Instant now() const override { return simulation.now(); }
  void after(Duration delay, std::move_only_function<void()> callback) override {
    simulation.after(delay, std::move(callback));
  }

  sim::Simulation simulation{sim::SimulationOptions{}};
};

// Creates no archive if the JVM or its options do not allow one.
std::expected<void, std::string> dump_archive(JavaProgram java, const std::set<std::string>& classes,
                                              const ArchivePath& directory) {
  DumpTimer timer;
  const auto host = supervisor::make_virtual_host(timer, {.wall_start = timer.simulation.options().wall_start,
                                                          .spin_limit = std::chrono::minutes{5},
                                                          .inherits_variables = false,
                                                          .mounts = java_mounts({java})});
  if (!host) return std::unexpected(host.error());
  const ArchivePath files = (*host)->outer_path((*host)->run_directory());
  // A lambda's line, which starts with @, must follow its class.
  if (auto written = write_node_file(files / "classes", fmt::format("{}\n", fmt::join(classes.rbegin(), classes.rend(), "\n")));
      !written)
    return written;

  java.options = {"-Xshare:dump", "-XX:SharedClassListFile=classes",
                  fmt::format("-XX:SharedArchiveFile={}", class_archive_name)};
  std::expected<supervisor::Exit, std::string> exit = std::unexpected("Java did not exit");
  std::ofstream log{directory / "dump.log"};
  sim::Node& machine = timer.simulation.add_node({.name = "archive"});
  machine.start("java", [&](runtime::World& /*world*/) {
    NodeProgram program{machine, **host, [&log](std::string_view text) { log << text; }};
    CommandLine command = adapt_java_command({java}, *java.launcher, java.launcher->java_command());
    // The JVM creates no archive with an agent, but uses one.
    std::erase_if(command, [](const std::string& word) { return word.starts_with("-javaagent"); });
    exit = program.run({.command = std::move(command), .directory = (*host)->run_directory(), .variables = {}});
  });
  timer.simulation.run_for(std::chrono::minutes{10});
  machine.crash();
  if (!exit) return std::unexpected(exit.error());
  if (exit->signal != 0) return std::unexpected(fmt::format("signal {} ended Java", exit->signal));
  std::error_code error;
  if (exit->code == 0) std::filesystem::copy_file(files / class_archive_name, directory / class_archive_name, error);
  if (error) return std::unexpected(fmt::format("{}: {}", directory.native(), error.message()));
  return {};
}

void remove_oldest_archives(const ArchivePath& cache) {
  std::error_code ignored;
  std::set<std::pair<std::filesystem::file_time_type, ArchivePath>> archives;
  for (const auto& one : std::filesystem::directory_iterator{cache, ignored})
    archives.emplace(one.last_write_time(ignored), one.path());
  while (archives.size() > class_archives_kept)
    std::filesystem::remove_all(archives.extract(archives.begin()).value().second, ignored);
}

std::expected<void, std::string> create_archive(const JavaProgram& java, const ArchivePath& directory) {
  const ArchivePath cache = directory.parent_path();
  const ArchivePath unfinished = cache / "unfinished";
  std::error_code error;
  const auto unwritable = [&] {
    return std::unexpected(fmt::format("{}: {}; set XDG_CACHE_HOME to a writable directory", cache.native(), error.message()));
  };
  std::filesystem::create_directories(cache, error);
  if (error) return unwritable();
  const runtime::UniqueFd lock{open(cache.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  while (flock(lock.get(), LOCK_EX) != 0 && errno == EINTR) {
  }
  if (std::filesystem::exists(directory, error)) return {};  // another process has created it
  std::filesystem::remove_all(unfinished, error);
  if (!std::filesystem::create_directory(unfinished, error)) return unwritable();

  std::set<std::string> classes;
  for (const std::string_view cluster : {"controllers = 1\ncombined = true", "ensemble = 1"}) {
    if (auto added = add_loaded_classes(java, cluster, classes); !added) return added;
  }
  if (auto dumped = dump_archive(java, classes, unfinished); !dumped) return dumped;
  std::filesystem::rename(unfinished, directory, error);
  if (error) return unwritable();
  remove_oldest_archives(cache);
  return {};
}

}  // namespace

std::expected<std::vector<JavaProgram>, std::string> java_programs_with_archives(const ProgramSet& programs) {
  std::vector<JavaProgram> all = java_programs_of(programs);
  for (JavaProgram& java : all) {
    if (user_cache_directory().empty())
      return std::unexpected("Kafka's class archive needs a directory; set HOME or XDG_CACHE_HOME");
    const ArchivePath directory = user_cache_directory() / "classes" / archive_key(java);
    std::error_code ignored;
    if (!std::filesystem::exists(directory, ignored)) {
      if (const auto created = create_archive(java, directory); !created) {
        return std::unexpected(
            fmt::format("cannot create the class archive of {}: {}", java.launcher->label(), created.error()));
      }
    }
    utimensat(AT_FDCWD, directory.c_str(), nullptr, 0);
    if (std::filesystem::exists(directory / class_archive_name, ignored)) {
      java.archive_directory = directory;
    } else {
      fmt::print(stderr,
                 "squall: warning: Java could not create a class archive, so runs are slower and differ from those with one; "
                 "read {}/dump.log, and remove that directory to try again\n",
                 directory.native());
    }
  }
  return all;
}

}  // namespace squall::scenarios

#include "tools/squall/test/class_archives.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

#include "sim/features/applications/programs/start_date.h"
#include "sim/features/applications/programs/time_choice.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/programs/host.h"
#include "sim/runner/runner.h"
#include "sim/scenario/language/print.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/test/test_request.h"

namespace squall::tools {
namespace {

// Runs one command in virtual time, without a network.
class OfflineCommand final : public supervisor::Timer, private supervisor::ProgramListener {
 public:
  [[nodiscard]] bool succeeds(supervisor::Host& host, const supervisor::Launch& launch, const SearchLimits& limits) {
    const auto program = host.add_program("archive", supervisor::loopback_ip, *this);
    if (!program->start(launch)) return false;
    while (!due_.empty() && now_.time_since_epoch() < std::chrono::minutes{1} && *limits.stop == 0) {
      auto next = due_.extract(due_.begin());
      now_ = next.key();
      next.mapped()();
    }
    return has_succeeded_;
  }

  [[nodiscard]] Instant now() const override { return now_; }
  void after(Duration delay, std::move_only_function<void()> callback) override {
    due_.emplace(now_ + delay, std::move(callback));
  }

 private:
  void exited(supervisor::Exit exit) override { has_succeeded_ = exit.code == 0 && exit.signal == 0; }
  void output(supervisor::OutputStream /*stream*/, std::string_view /*text*/) override {}
  void problem(const supervisor::Problem& /*problem*/) override {}
  void connecting(supervisor::ConnectionId /*connection*/, supervisor::Address /*to*/) override {}
  void received(supervisor::ConnectionId /*connection*/, ByteView /*bytes*/) override {}
  void input_ended(supervisor::ConnectionId /*connection*/) override {}
  void closed(supervisor::ConnectionId /*connection*/) override {}

  Instant now_{};
  std::multimap<Instant, std::move_only_function<void()>> due_;
  bool has_succeeded_ = false;
};

std::string archive_option(const std::string& path) { return "-XX:SharedArchiveFile=" + path; }

// The JVM would print its warnings about the archive among the program's results.
void add_archive_options(std::vector<std::string>& command, const std::string& path) {
  command.insert(command.begin() + 1, {archive_option(path), "-Xlog:cds*=off"});
}

// The JVM archives only the jars at the start of the class path. Returns the command with only those, or nothing.
std::vector<std::string> archivable_command(const scenarios::ApplicationSpec& application) {
  if (!application.image.empty()) return {};
  std::vector<std::string> command = application.command;
  const auto prevents_archive = [](const std::string& word) {
    return word.starts_with("-Xshare") || word.starts_with("-XX:SharedArchiveFile");
  };
  const auto option = std::ranges::find_if(command, [](const std::string& word) {
    return word == "-cp" || word == "-classpath" || word == "--class-path" || word == "-jar";
  });
  // A setup command may build the jars.
  if (command.end() - option < 2 || std::filesystem::path{command.front()}.filename() != "java" || !application.setup.empty() ||
      std::ranges::any_of(command, prevents_archive))
    return {};
  std::string& jars = option[1];
  std::istringstream entries{std::exchange(jars, "")};
  for (std::string one; std::getline(entries, one, ':') && (one.ends_with(".jar") || one.ends_with('*')) && !one.contains('$');)
    jars += (jars.empty() ? "" : ":") + one;
  return jars.empty() ? std::vector<std::string>{} : command;
}

// The lists for -XX:SharedClassListFile, by the name of the check command that printed them.
std::map<std::string, std::string> list_loaded_classes(scenarios::Scenario training, const SearchLimits& limits) {
  const std::string list_file = "${SQUALL_SCRATCH}/.loaded-classes";
  std::map<std::string, std::string> lists;
  training.outcomes.clear();
  for (scenarios::ApplicationSpec& one : training.applications) {
    one.steady.clear();
    one.check.clear();
    if (archivable_command(one).empty()) continue;
    one.command.insert(one.command.begin() + 1, "-XX:DumpLoadedClassList=" + list_file);
    one.check = {"sed", "$d", list_file};  // the last line may be incomplete
    lists.emplace(one.name + "-check", "");
  }
  scenarios::RunOptions options;
  options.progress = [&](const scenarios::Progress& /*progress*/) {
    if (*limits.stop != 0 || limits.time_left() <= Duration{}) options.until = Duration{};
  };
  options.on_output = [&](const scenarios::OutputLine& line) {
    // Classes of custom loaders have a source.
    if (lists.contains(line.node) && line.stream == supervisor::OutputStream::out && !line.text.contains(" source: "))
      lists[line.node] += line.text + "\n";
  };
  const auto parsed = parse_like(document_of(training), training);
  if (lists.empty() || !parsed || !scenarios::run_scenario_on({}, *parsed, options)) return {};
  return lists;
}

bool dump_classes(const scenarios::Scenario& scenario, const scenarios::ApplicationSpec& application, const std::string& list,
                  const std::string& path, const SearchLimits& limits) {
  OfflineCommand dump;
  const auto host = supervisor::make_virtual_host(dump, {.wall_start = start_date(scenario).value_or(WallTime{}),
                                                         .private_directories = working_directories(scenario),
                                                         .spin_limit = std::chrono::minutes{1}});
  if (!host) return false;
  const std::string list_file = (*host)->run_directory() + "/classes";
  const std::string archive = list_file + ".jsa";
  supervisor::Launch launch{archivable_command(application), path_in_scenario(scenario, application.directory),
                            application.env};
  // The JVM creates no archive with an agent, but uses one.
  std::erase_if(launch.command, [](const std::string& word) { return word.starts_with("-javaagent"); });
  add_archive_options(launch.command, archive);
  launch.command.insert(launch.command.begin() + 1, {"-Xshare:dump", "-XX:SharedClassListFile=" + list_file});
  std::error_code ignored;
  return write_whole((*host)->outer_path(list_file), list) && dump.succeeds(**host, launch, limits) &&
         std::filesystem::copy_file((*host)->outer_path(archive), path, ignored);
}

// The bundle of an earlier test may need an existing archive.
std::string unused_archive_path(const std::string& directory) {
  std::error_code ignored;
  for (int number = 1;; ++number) {
    const auto path = std::filesystem::absolute(directory, ignored) / fmt::format("classes-{}.jsa", number);
    if (!std::filesystem::exists(path, ignored)) return path;
  }
}

}  // namespace

ClassArchives::~ClassArchives() {
  for (const auto& [application, path] : paths_) {
    if (std::ranges::count(kept_, path) == 0) ::unlink(path.c_str());
  }
}

void ClassArchives::create(const scenarios::Scenario& training, const std::string& directory, const SearchLimits& limits) {
  std::map<std::string, std::string> lists = list_loaded_classes(training, limits);
  for (const scenarios::ApplicationSpec& one : training.applications) {
    const std::string& list = lists[one.name + "-check"];
    const std::string path = unused_archive_path(directory);
    // A colon would separate two archives.
    if (!list.empty() && !path.contains(':') && dump_classes(training, one, list, path, limits)) paths_[one.name] = path;
  }
}

void ClassArchives::add_to(scenarios::Scenario& scenario) const {
  for (scenarios::ApplicationSpec& one : scenario.applications) {
    if (paths_.contains(one.name)) add_archive_options(one.command, paths_.at(one.name));
  }
}

std::vector<std::string> ClassArchives::used_by(const scenarios::Scenario& scenario) const {
  std::vector<std::string> used;
  for (const scenarios::ApplicationSpec& one : scenario.applications) {
    const auto found = paths_.find(one.name);
    if (found != paths_.end() && std::ranges::count(one.command, archive_option(found->second)) > 0)
      used.push_back(found->second);
  }
  return used;
}

}  // namespace squall::tools

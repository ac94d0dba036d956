#include "sim/features/applications/programs/time_choice.h"

#include <chrono>
#include <filesystem>
#include <set>
#include <system_error>

#include "sim/programs/host.h"

namespace squall::scenarios {
namespace {

// For a host that runs no program.
class StoppedTimer final : public supervisor::Timer {
 public:
  [[nodiscard]] Instant now() const override { return {}; }
  void after(Duration /*delay*/, std::move_only_function<void()> /*callback*/) override {}
};

}  // namespace

TimeChoice choose_time(const Scenario& scenario) {
  TimeChoice choice{.time = scenario.run.time};
  if (choice.time == "auto") {
    StoppedTimer timer;
    const auto host =
        supervisor::make_virtual_host(timer, {.wall_start = {}, .private_directories = working_directories(scenario)});
    choice.time = host ? "virtual" : "real";
    if (!host) choice.fallback_reason = host.error();
  }
  if (choice.time == "real") {
    const auto now = std::chrono::system_clock::now();  // allowed: real-time programs read the same clock
    choice.wall_start = wall_time_ms(now.time_since_epoch() / std::chrono::milliseconds{1});
  }
  return choice;
}

std::string path_in_scenario(const Scenario& scenario, const std::string& path) {
  using Path = std::filesystem::path;
  const Path base = scenario.directory.empty() ? Path{scenario.file}.parent_path() : Path{scenario.directory};
  std::error_code ignored;
  std::string whole = std::filesystem::absolute(base / path / ".", ignored).lexically_normal().string();
  if (whole.size() > 1 && whole.ends_with('/')) whole.pop_back();
  return whole;
}

std::vector<std::string> working_directories(const Scenario& scenario) {
  std::set<std::string> directories;
  for (const ApplicationSpec& application : scenario.applications) {
    if (!application.image.empty()) continue;
    std::error_code error;
    const auto path = std::filesystem::canonical(path_in_scenario(scenario, application.directory), error);
    if (!error && std::filesystem::is_directory(path, error)) directories.insert(path.string());
  }
  return {directories.begin(), directories.end()};
}

}  // namespace squall::scenarios

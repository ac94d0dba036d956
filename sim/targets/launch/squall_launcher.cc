// Starts `squall-broker` as a broker, a controller or a ZooKeeper server.
#include <fmt/format.h>
#include <xxhash.h>

#include <filesystem>
#include <fstream>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/linux/installation.h"
#include "sim/programs/real/child_process.h"
#include "sim/targets/launch/launcher.h"

namespace squall::scenarios {
namespace {

class SquallLauncher final : public Launcher {
 public:
  SquallLauncher(std::string program, std::string label) : program_{std::move(program)}, label_{std::move(label)} {}

  [[nodiscard]] std::string label() const override { return label_; }
  [[nodiscard]] std::string newest_release() const override { return "4.4"; }
  [[nodiscard]] std::optional<LanguageError> find_unsupported(const Scenario& /*scenario*/,
                                                              const Plan& /*plan*/) const override {
    return std::nullopt;
  }

  [[nodiscard]] LaunchSteps launch_server(const NodeStart& start) const override {
    const std::string config = start.node.directory + "/server.properties";
    LaunchSteps steps{.files = {{.path = "server.properties", .text = properties_file_text(start.properties)}},
                      .setup = {},
                      .server = {program_, "--config", config}};
    // A single node formats itself.
    if (start.needs_format && (start.plan.is_cluster() || start.plan.transaction_version ||
                               !start.cluster.release_version.empty() || !start.cluster.features.empty())) {
      CommandLine& format = steps.setup.emplace_back(CommandLine{program_, "format", "--config", config});
      for (std::string& option : storage_format_options(start, true)) format.push_back(std::move(option));
    }
    if (start.repairs_metadata || is_wiped_static_voter(start)) {
      steps.setup.push_back({program_, "repair-metadata", "--config", config});
    }
    return steps;
  }

  [[nodiscard]] LaunchSteps launch_zookeeper(const NodeStart& start) const override {
    return {.files = {{.path = "zoo.cfg", .text = properties_file_text(start.properties)}},
            .setup = {},
            .server = {program_, "zookeeper", "--config", start.node.directory + "/zoo.cfg"}};
  }

  [[nodiscard]] bool is_assertion_exit(int code) const override { return code == static_cast<int>(ExitCode::internal_error); }
  [[nodiscard]] bool is_corrupt_metadata_exit(int code) const override {
    return code == static_cast<int>(ExitCode::corrupt_metadata);
  }

 private:
  // With an empty log, such a voter could elect a leader that lacks committed records. After the repair it abstains until it
  // has caught up.
  static bool is_wiped_static_voter(const NodeStart& start) {
    return start.needs_format && start.was_wiped && start.node.server->is_controller && !start.plan.dynamic_voters &&
           !start.plan.migration && start.plan.controller_count() >= 3;
  }

  std::string program_;
  std::string label_;
};

// Two builds can report the same version, so the label has a hash of the file.
std::string label_of_broker_build(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::equivalent(path, runtime::installed_command("squall-broker"), ignored)) return "squall";
  std::ifstream file{path, std::ios::binary};
  std::string block(std::size_t{1} << 20U, '\0');
  std::uint64_t hash = 0;
  while (file.read(block.data(), std::ssize(block)).gcount() > 0)
    hash = XXH3_64bits_withSeed(block.data(), static_cast<std::size_t>(file.gcount()), hash);
  return fmt::format("squall-{:08x}", hash >> 32U);
}

}  // namespace

FoundLauncher find_squall_launcher(const std::string& path) {
  if (!path.empty()) {
    std::error_code error;
    const std::string whole = std::filesystem::canonical(path, error);
    if (!error && supervisor::find_executable(whole))
      return std::make_shared<const SquallLauncher>(whole, label_of_broker_build(whole));
    return std::unexpected(fmt::format("\"{}\" is missing or not executable; give the path of a squall-broker", path));
  }
  const std::string program = runtime::installed_command("squall-broker").string();
  if (supervisor::find_executable(program)) return std::make_shared<const SquallLauncher>(program, "squall");
  return std::unexpected(
      fmt::format("{} is missing or not executable; build or install squall-broker in the same directory as squall", program));
}

}  // namespace squall::scenarios

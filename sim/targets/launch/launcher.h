// A launcher knows one kind of server software: which files and command lines start a node. `PolledView` tells when it is
// ready. It starts nothing itself, and keeps no state between calls. The process target owns every process and directory.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/error.h"
#include "sim/targets/launch/layout.h"

namespace squall::scenarios {

// The program, as a path or a name in PATH, and its arguments. No shell is involved. The program must not leave the foreground:
// it is what receives SIGTERM, SIGKILL and SIGSTOP.
using CommandLine = std::vector<std::string>;

// One start of a node.
struct NodeStart {
  const Plan& plan;
  const ClusterLayout& cluster;
  const NodeLayout& node;
  NodeProperties properties;      // server.properties or zoo.cfg, with real addresses and directories
  std::string cluster_id;         // empty for a ZooKeeper server
  bool needs_format = false;      // the data directory is empty, and the node is a KRaft broker or controller
  bool was_wiped = false;         // it has had other data before
  bool repairs_metadata = false;  // see `ServerLaunch`
};

struct LaunchFile {
  std::string path;  // relative to the node's directory; missing directories are created
  std::string text;
};

struct LaunchSteps {
  std::vector<LaunchFile> files;   // written first
  std::vector<CommandLine> setup;  // then run one by one; each must exit with 0
  CommandLine server;
};

class Launcher {
 public:
  virtual ~Launcher() = default;

  // For results and reports, such as "squall" or "kafka-4.4.0".
  [[nodiscard]] virtual std::string label() const = 0;
  [[nodiscard]] virtual bool is_apache_kafka() const { return false; }
  // Whether it is a release of Apache Kafka that has this broker setting.
  [[nodiscard]] virtual bool is_kafka_with(std::string_view /*setting*/) const { return false; }
  // The newest Kafka release whose feature levels it can run, such as "4.4".
  [[nodiscard]] virtual std::string newest_release() const = 0;
  // `java` and its options, of which the class path is the last. Empty for a native program.
  [[nodiscard]] virtual CommandLine java_command() const { return {}; }
  // Rejects a cluster or setting that this software lacks. Called before anything is started.
  [[nodiscard]] virtual std::optional<LanguageError> find_unsupported(const Scenario& scenario, const Plan& plan) const = 0;
  [[nodiscard]] virtual LaunchSteps launch_server(const NodeStart& start) const = 0;
  // The target has already written `myid` into `dataDir`.
  [[nodiscard]] virtual LaunchSteps launch_zookeeper(const NodeStart& start) const = 0;
  // Whether the exit code is that of a failed assertion, which fails the run. A fatal signal always does.
  [[nodiscard]] virtual bool is_assertion_exit(int /*code*/) const { return false; }
  // Whether the exit code says that the metadata log is corrupt.
  [[nodiscard]] virtual bool is_corrupt_metadata_exit(int /*code*/) const { return false; }
};

// Each kind of launcher has a function that checks the installation. Its error says what is missing, and the remedy.
using FoundLauncher = std::expected<std::shared_ptr<const Launcher>, std::string>;

// `program` is "kafka:VERSION", "kafka:PATH", "squall" or "squall:PATH". A process checks each installation once.
[[nodiscard]] FoundLauncher find_launcher(const std::string& program);
// Makes the path in `program` absolute. An empty `directory` is the working directory. A version stays as it is, unless a
// file has that name.
[[nodiscard]] std::string absolute_program(const std::string& program, const std::string& directory = {});
// An empty path means `squall-broker` in the directory of the running program.
[[nodiscard]] FoundLauncher find_squall_launcher(const std::string& path);

// In the format of java.util.Properties.
[[nodiscard]] std::string properties_file_text(const NodeProperties& properties);
// The options of `kafka-storage.sh format` and `squall-broker format`, except `--config`.
[[nodiscard]] CommandLine storage_format_options(const NodeStart& start, bool has_transaction_version);

}  // namespace squall::scenarios

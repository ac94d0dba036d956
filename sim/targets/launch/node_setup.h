// Prepares the directory of one server for each of its starts.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "sim/targets/launch/launcher.h"
#include "sim/targets/polled/polled_view.h"
#include "sim/targets/target.h"

namespace squall::scenarios {

class NodeSetup {
 public:
  // This process reaches the server's files by their paths with `root` in front. All references must outlive it.
  NodeSetup(const TargetSetup& setup, const ClusterLayout& cluster, NodeIndex index, const NodeLayout& layout,
            std::string root = {})
      : setup_{setup}, cluster_{cluster}, index_{index}, layout_{layout}, root_{std::move(root)} {}

  // Writes the files of the steps. Until `commands_succeeded`, it first empties the data directory.
  [[nodiscard]] std::expected<LaunchSteps, std::string> prepare(const Launcher& launcher);
  void commands_succeeded() {
    needs_empty_data_ = false;
    ran_commands_ = true;
  }
  void became_ready() const;
  void found_corrupt_metadata() { ran_commands_ = false; }
  void set_property(const std::string& key, const std::string& value) { edited_[key] = value; }
  void wipe() { wiped_ = needs_empty_data_ = true; }

 private:
  [[nodiscard]] NodeProperties zookeeper_properties() const;

  const TargetSetup& setup_;
  const ClusterLayout& cluster_;
  NodeIndex index_;
  const NodeLayout& layout_;
  std::string root_;
  NodeProperties edited_;
  bool needs_empty_data_ = true;
  bool wiped_ = false;
  bool ran_commands_ = false;  // since the last start that found corrupt metadata
};

// Lets the view poll each listener of the server.
void watch_node(PolledView& view, NodeIndex index, const NodeLayout& layout, const Plan& plan);

// Whether a server that this signal ends has a bug.
[[nodiscard]] bool is_crash_signal(int signal);

}  // namespace squall::scenarios

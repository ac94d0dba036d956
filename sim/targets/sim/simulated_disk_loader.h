// Writes preloaded logs to simulated disks.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/log/directory/checkpoint_text.h"
#include "sim/model/content/batch_catalog.h"
#include "sim/model/content/preloaded_log.h"
#include "sim/targets/disk_loader.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

class SimulatedDiskLoader final : public DiskLoader {
 public:
  SimulatedDiskLoader(sim::Simulation& simulation, const Plan& plan, BatchCatalog& catalog)
      : simulation_{simulation}, plan_{plan}, catalog_{catalog} {}

  [[nodiscard]] PreloadLayout prepare(std::uint32_t topic, const log::LogConfig& config, std::int64_t fetch_bytes) override;
  void install(std::uint32_t topic, const Uuid& topic_id, NodeIndex node, const std::string& path) override;
  [[nodiscard]] std::uint64_t finish(NodeIndex node, const std::string& directory) override;
  [[nodiscard]] PreloadedRecords records_of(std::string_view topic) const override;
  [[nodiscard]] std::vector<PreloadedRange> intact_ranges(std::uint32_t topic, NodeIndex node, const std::string& path,
                                                          Offset from) override;

 private:
  sim::Simulation& simulation_;
  const Plan& plan_;
  BatchCatalog& catalog_;
  std::map<std::uint32_t, PreloadedLog> logs_;
  std::map<std::pair<NodeIndex, std::string>, log::OffsetCheckpoint> recovery_points_;  // by log directory
  std::map<std::pair<NodeIndex, std::string>, log::OffsetCheckpoint> cleaned_ends_;
};

}  // namespace squall::scenarios

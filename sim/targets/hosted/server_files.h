// Reads a server's data for the checks. See `ServerPrograms` for the results.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/programs/host.h"
#include "sim/targets/launch/layout.h"

namespace squall::scenarios {

[[nodiscard]] std::optional<std::vector<std::string>> list_server_files(const supervisor::Host& host, const NodeLayout& server,
                                                                        const std::string& directory);
[[nodiscard]] std::optional<std::string> read_server_file(const supervisor::Host& host, const NodeLayout& server,
                                                          const std::string& path);
// See `ServerPrograms::list_stored_segments`.
[[nodiscard]] std::vector<std::string> list_store_files(const supervisor::Host& host, const ClusterLayout& cluster);
[[nodiscard]] std::optional<std::string> read_store_file(const supervisor::Host& host, const ClusterLayout& cluster,
                                                         const std::string& path);

}  // namespace squall::scenarios

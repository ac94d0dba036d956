// The services of a compose file, and the scenario that runs them under `squall test`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/squall/import/compose_images.h"
#include "tools/squall/import/dockerfile.h"
#include "tools/squall/import/imported.h"

namespace squall::imports {

enum class ServiceRole : std::uint8_t {
  application,
  // Squall takes their place.
  broker,
  controller,  // or ZooKeeper
  schema_registry,
  topic_setup,
  // They are left out.
  tool,  // dashboards and exporters
  in_profile,
};

struct ComposeVolume {
  Yaml place;
  std::string source;  // a path, a volume's name, or empty
  std::string target;
  std::filesystem::path local{};  // if the source is a relative path
};

// Invariant: its text has no secret, apart from `saved_image`, which is never written.
struct ComposeService {
  std::string name;
  Yaml source;
  ServiceRole role = ServiceRole::application;
  std::string image{};  // without its registry and tag
  bool is_built = false;
  std::set<std::string> host_names{};         // besides `name`
  std::optional<ServiceImage> saved_image{};  // only for an application
  std::vector<std::string> command{};         // with a saved image, empty unless the compose file changes it
  std::string user{};
  std::vector<ComposeVolume> volumes{};
  Variables env{};
  ContainerFiles files{};
  std::filesystem::path context{};
  std::vector<std::int64_t> ports{};
  std::map<std::int64_t, std::int64_t> published{};  // from the host's port to its own
  std::vector<std::string> depends_on{};
  std::map<std::string, std::string> link_aliases{};  // the names of services, by alias
  bool must_complete = false;
  std::vector<std::string> health_command{};
  std::int64_t replicas = 1;
  bool always_restarts = false;
  std::string stop_signal{};
  std::int64_t stop_timeout_ms = 10'000;
  std::int64_t memory = 0;
};

// Later documents override earlier ones, as with several -f options.
[[nodiscard]] std::vector<ComposeService> read_compose(const std::vector<Yaml>& documents, SavedImages& saved,
                                                       Imported& result);
// Returns [cluster] and the topics. Throws InputError if no service is a broker.
[[nodiscard]] std::string compose_cluster_text(const std::vector<ComposeService>& services, Imported& result);
// The path as a scenario in `out` names it.
[[nodiscard]] std::string path_from(const std::filesystem::path& out, const std::filesystem::path& path);
// For a service with a saved image.
[[nodiscard]] Variables mounts_of(const ComposeService& service, const std::vector<ComposeService>& services,
                                  const std::filesystem::path& out, Imported& result);
// Paths in the scenario are relative to `out`.
void write_compose_scenario(std::vector<ComposeService> services, const std::filesystem::path& out, Imported& result);

}  // namespace squall::imports

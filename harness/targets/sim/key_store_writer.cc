#include "harness/targets/sim/key_store_writer.h"

#include <optional>
#include <string>

#include "harness/scenario/plan/security.h"
#include "runtime/deadline.h"
#include "sim/simulation.h"

namespace squall::scenarios {
namespace {

bool write_key_store(runtime::World& world, const std::string& text) {
  const std::string path{server_key_store_path};
  const auto file = world.open(path + ".new", runtime::OpenMode::create);
  return file && (*file)->truncate(0) && runtime::pwrite_all(**file, as_bytes(text), 0) && (*file)->sync() &&
         world.rename(path + ".new", path);
}

}  // namespace

runtime::Task<void> start_key_store_writer(const ProcessListener& harness, const ServerPlan& server, sim::Node& node,
                                           runtime::World& world) {
  while (!write_key_store(world, server_key_store(server))) runtime::sleep_for(world, key_store_check_interval);
  return runtime::start_task(world, "key-store", [&harness, &server, &node, &world] {
    for (std::optional<Instant> written;; runtime::sleep_for(world, key_store_check_interval / 2)) {
      const std::optional<Instant> wanted = harness.certificate_expiry(node.index());
      if (wanted == written) continue;
      const WallTime expires =
          wanted ? world.wall_now() + std::chrono::floor<std::chrono::milliseconds>(*wanted - node.simulation().now())
                 : WallTime::max();
      if (write_key_store(world, server_key_store(server, expires))) written = wanted;
    }
  });
}

}  // namespace squall::scenarios

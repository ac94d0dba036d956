#include "sim/features/memory/keys/memory_keys.h"

#include "sim/scenario/language/fault_rows.h"
#include "sim/scenario/language/machine_limits.h"

namespace squall::scenarios::schema {
namespace {

void add_limit_keys(Keys& keys, ClusterSpec& spec) {
  constexpr std::int64_t memory_max = std::int64_t{1} << 44;
  MachineLimits& limits = spec.limits;
  keys.add(
      "instance", &limits.instance, words(instance_type_names()), "none",
      "an EC2 instance type, such as m5.large. It sets the cores, the memory, the network and `all_disks`; other keys win");
  keys.add("heap", &limits.heap, bytes(32 << 20, memory_max), "",
           "the JVM heap of each broker and controller, which the load fills (default: memory is not simulated)");
  keys.add("memory", &limits.memory, bytes(384 << 20, memory_max), "",
           "the memory of each machine or container. The page cache gets what the server leaves, and a server that exceeds it "
           "is killed");
  keys.add("cores", &limits.cores, count(1, 1'024), "", "cores of each machine (default: the profile's)");
  keys.add("cpu_quota", &limits.cpu_quota, {Unit::factor, factor_one / 100, 1'024 * factor_one}, "",
           "a container's CPU limit in cores, such as 0.5");
  keys.add("open_files", &limits.open_files, count(16, 1 << 30), "", "each server's `ulimit -n` (default: 1048576)");
  keys.add("start_time", &limits.start_time, duration({}, 1h), "0s",
           "the time that a restarted broker or controller needs before it opens its logs, as a JVM does");
}

void add_memory_faults(fault_rows::Faults& faults) {
  using namespace fault_rows;
  using enum FaultTrait;
  faults.add(FaultKind::memory_hog, "memory_hog", Harm::none, {keeps_packets, limits_speed},
             "another process takes memory from the page cache, and then from the server",
             {server(), value("bytes", bytes(), "", "the memory that it takes"), lasts("10s")});
}

}  // namespace

constinit const FeatureKeys memory_feature_keys{
    .cluster_rows = add_limit_keys,
    .add_faults = add_memory_faults,
};

}  // namespace squall::scenarios::schema

#include "tools/squall/compare/grid.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace squall::scenarios {
namespace {

constexpr std::array grid_planes{
    ControlPlaneInfo{ControlPlane::kraft,
                     "kraft",
                     "controllers = 3",
                     {"controller.active", "controller.active", "any.broker", "all.servers"}},
    ControlPlaneInfo{ControlPlane::zookeeper,
                     "zookeeper",
                     "ensemble    = 3",
                     {"controller.active", "zookeeper.leader", "controller.standby", "all.servers"}}};

constexpr std::array grid_faults{
    ComparedFault{"controller-crash", "the active controller crashes", "crash", Victim::controller, "1h", Fate::gone},
    ComparedFault{"quorum-crash", "the quorum or ensemble leader crashes", "crash", Victim::quorum_leader, "1h", Fate::gone},
    ComparedFault{"short-pause", "the active controller is paused for 6 s", "pause", Victim::controller, "6s", Fate::goes_on},
    ComparedFault{"long-pause", "the active controller is paused for 30 s", "pause", Victim::controller, "30s", Fate::goes_on},
    ComparedFault{"partition", "the active controller is isolated from all other nodes", "partition", Victim::controller, "30s",
                  Fate::cut_off},
    ComparedFault{"broker-loss", "a broker crashes", "crash", Victim::broker, "1h", Fate::gone},
    ComparedFault{"broker-shutdown", "controlled shutdown of a broker", "restart", Victim::broker, "1h", Fate::gone},
    ComparedFault{"cold-restart", "all servers crash and restart together", "crash", Victim::everybody, "5s",
                  Fate::begins_anew},
};

// Kafka makes at most 10,000 partitions by one request.
constexpr std::int64_t topic_partitions_max = 10'000;
constexpr std::int64_t topic_partitions_usual = 5'000;

std::int64_t divide_up(std::int64_t count, std::int64_t by) { return (count + by - 1) / by; }

}  // namespace

std::span<const ControlPlaneInfo> control_planes() { return grid_planes; }
std::span<const ComparedFault> compared_faults() { return grid_faults; }

std::expected<void, std::string> GridPoint::check() const {
  if (partitions < brokers) {
    return std::unexpected(
        fmt::format("--partitions: {} are fewer than the {} brokers, so a fault could hit a broker that leads no partition",
                    partitions, brokers));
  }
  const std::int64_t fewest = divide_up(partitions, topic_partitions_max);
  const std::int64_t most = partitions - brokers + 1;
  if (!topics || (*topics >= fewest && *topics <= most)) return {};
  return std::unexpected(fmt::format(
      "--topics: {} partitions on {} brokers allow {} to {} topics, not {}: a topic has at most {} partitions, and the first "
      "needs one per broker",
      partitions, brokers, fewest, most, *topics, topic_partitions_max));
}

std::vector<std::int64_t> GridPoint::topic_sizes() const {
  std::vector<std::int64_t> sizes;
  for (std::int64_t left = partitions; left > 0; left -= sizes.back()) {
    const std::int64_t share = topics ? divide_up(left, *topics - std::ssize(sizes)) : topic_partitions_usual;
    sizes.push_back(std::min(left, sizes.empty() ? std::max(share, brokers) : share));
  }
  return sizes;
}

std::string GridPoint::name() const {
  return fmt::format("{}-{}-{}-{}{}", plane.name, fault.name, brokers, partitions,
                     topics ? fmt::format("-in-{}", *topics) : "");
}

std::string GridPoint::fault_text() const {
  const std::string_view victim = plane.selectors[static_cast<std::size_t>(fault.victim)];
  const bool of_links = fault.kind == "partition";
  return fmt::format(R"({} = {{ {} = "{}", {}for = "{}" }})", fault.kind, of_links ? "from" : "node", victim,
                     of_links ? R"(to = "all.nodes", )" : "", fault.lasts);
}

// As an operator would have it: else a large tree is written down again and again while it grows.
std::string GridPoint::upkeep_text() const {
  constexpr std::int64_t small_tree = 100'000;
  const bool is_large = plane.plane == ControlPlane::zookeeper && partitions > small_tree;
  return is_large ? fmt::format("ensemble_config = {{ snapCount = {} }}\n", 2 * partitions) : "";
}

// A ZooKeeper-mode controller reads every partition, which takes Kafka several minutes with two million.
Duration GridPoint::recovery_limit() const { return std::chrono::minutes{5 + (partitions / 100'000)}; }

std::string GridPoint::scenario() const {
  // By then every broker has made its logs.
  const Duration settled = warm_up.value_or(std::chrono::seconds{10 + partitions / 10'000});
  const auto time_text = [](Duration time) {
    const std::int64_t ms = to_ms(time);
    return ms % 1'000 == 0 ? fmt::format("{}s", ms / 1'000) : fmt::format("{}ms", ms);
  };
  std::string text = fmt::format(
      R"(title = "{}: {} brokers, {} partitions, {}"

[cluster]
brokers     = {}
{}
{}
{})",
      plane.name, brokers, partitions, fault.help, brokers, plane.cluster, hardware, upkeep_text());
  for (std::size_t number = 0; const std::int64_t size : topic_sizes()) {
    text += fmt::format(
        R"(
[[topic]]
name        = "topic-{}"
partitions  = {}
replication = {}
)",
        number++, size, std::min<std::int64_t>(3, brokers));
  }
  // Set-up waits for the last broker only if a topic could be created without it. A broker that is still fenced gets no
  // leaders.
  if (warm_up && brokers == 3) text += "\n[[topic]]\nname        = \"await-brokers\"\nreplication = 2\n";
  // An exponential back-off would add up to a second to the times, in steps that hide what the cluster does.
  const std::string_view backoff = is_timed_by_clients ? "retry_backoff_max = \"100ms\"\n" : "";
  return text + fmt::format(
                    R"toml(
[[workload]]
produce = "topic-0"
rate    = "200/s"
{}
[[fault]]
at = "uniform({}, {})"
{}

[run]
duration = "{}m"
)toml",
                    backoff, time_text(settled), time_text(settled + std::chrono::seconds{2}), fault_text(),
                    10 + (2 * (partitions / 100'000)));
}

std::expected<Scenario, std::string> GridPoint::parsed() const {
  auto plain = parse_scenario(scenario(), name() + ".toml", name());
  if (!plain) return std::unexpected(plain.error().to_string());
  if (overrides.empty()) return std::move(*plain);
  return with_overrides(*plain, overrides);
}

}  // namespace squall::scenarios

// The scenarios of `squall compare`: one fault, in clusters that differ in their control plane and in size.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "sim/scenario/overrides/override.h"

namespace squall::scenarios {

enum class ControlPlane : std::uint8_t { kraft, zookeeper };

enum class Victim : std::uint8_t { controller, quorum_leader, broker, everybody };

struct ControlPlaneInfo {
  ControlPlane plane{};
  std::string_view name;
  std::string_view cluster;                   // what its scenarios say of it
  std::array<std::string_view, 4> selectors;  // of the victims; a broker is one that is not the controller
};
[[nodiscard]] std::span<const ControlPlaneInfo> control_planes();

// What befalls the nodes that it strikes.
enum class Fate : std::uint8_t {
  gone,        // they do not come back while it matters
  goes_on,     // after a while they are as before: whoever replaced them has replaced somebody who lives
  cut_off,     // likewise; but nobody could have told them from the dead
  begins_anew  // the time counts from when they are started again
};

struct ComparedFault {
  std::string_view name;
  std::string_view help;
  std::string_view kind;
  Victim victim{};
  std::string_view lasts;
  Fate fate{};
};
[[nodiscard]] std::span<const ComparedFault> compared_faults();

struct GridPoint {
  ControlPlaneInfo plane;
  ComparedFault fault;
  std::int64_t brokers = 3;
  std::int64_t partitions = 1;
  std::string hardware = R"(hardware    = "nvme-10g")";  // lines of its [cluster]
  std::optional<std::int64_t> topics = std::nullopt;     // that share the partitions; nothing: one for each 5,000
  std::vector<Override> overrides{};                     // the timeouts that the user set
  std::optional<Duration> warm_up = std::nullopt;        // of writes before the fault; nothing: enough for the simulator
  bool is_timed_by_clients = false;

  // Fails, naming the option, if so many brokers and topics cannot share the partitions. The others need it to succeed.
  [[nodiscard]] std::expected<void, std::string> check() const;
  // The partitions of each topic. The first is the one that is written to, so each broker is to lead a part of it.
  [[nodiscard]] std::vector<std::int64_t> topic_sizes() const;
  [[nodiscard]] std::string name() const;         // such as `kraft-controller-crash-3-1000`, and `-in-10` with topics
  [[nodiscard]] std::string scenario() const;     // its text without the overrides
  [[nodiscard]] Duration recovery_limit() const;  // after the fault
  // The scenario to run, with the overrides applied.
  [[nodiscard]] std::expected<Scenario, std::string> parsed() const;

 private:
  [[nodiscard]] std::string fault_text() const;
  [[nodiscard]] std::string upkeep_text() const;
};

}  // namespace squall::scenarios

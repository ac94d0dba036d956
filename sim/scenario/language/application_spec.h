// `[[application]]`: a program of the user that runs as nodes of the scenario. application_rows.cc describes the members.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "sim/scenario/language/error.h"
#include "sim/scenario/language/kubernetes_spec.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {

inline constexpr std::int64_t application_replicas_max = 32;

// The program and its arguments, run without a shell. Empty: not given.
using CommandWords = std::vector<std::string>;
using Variables = std::map<std::string, std::string>;

// All conditions that are given must hold.
struct ReadinessSpec {
  ReadinessSpec();
  std::string output;   // a part of an output line
  bool port = false;    // it listens on the application's `port`
  std::string request;  // the name of an API, or "any"
  CommandWords command;
  Duration timeout{};

  [[nodiscard]] bool has_condition() const { return !output.empty() || port || !request.empty() || !command.empty(); }
};

// Work that an application does all the time without faults, and must do again after the heal.
struct SteadySpec {
  std::string activity{};  // such as "writes" or "commits"
  std::string name{};      // a topic, or a pattern for a file's name
  std::vector<std::int32_t> partitions{};
  bool each_replica = false;

  // Such as "writes to orders".
  [[nodiscard]] std::string text() const;
};

struct ApplicationSpec {
  ApplicationSpec();
  std::string name;
  CommandWords command;
  Value replicas;  // at the start
  Variables env;
  std::string directory;  // relative to `Scenario::directory`
  std::string user;
  CommandWords setup;
  CommandWords check;
  Duration command_timeout{};  // of `setup` and `check`
  std::string restart;         // "on-failure", "always" or "never"
  Duration restart_delay{};
  Duration stop_timeout{};
  std::string stop_signal;  // such as "SIGTERM"
  std::string runs;         // "either", "until-stopped" or "to-completion"
  Duration completion_timeout{};
  ReadinessSpec ready;
  std::vector<std::string> after;
  std::int64_t port = 0;  // 0: none
  std::optional<bool> service;
  std::vector<SteadySpec> steady;
  Duration silence_timeout{};
  std::vector<std::string> state_topics;
  Place place;
  std::vector<std::pair<std::string, Place>> places;  // of its keys
  std::vector<std::string> share_groups;
  std::int64_t memory = 0;  // the limit of each replica; 0: none
  std::optional<ProbeSpec> liveness;
  std::string image;  // a saved container image, relative to `Scenario::directory`; empty: the program is on this machine
  Variables mounts;   // with an image: a file or directory of this machine, by its path in the image
  Variables hosts;    // further host names, each with "kafka" or the application that it stands for

  [[nodiscard]] bool runs_to_completion() const { return runs == "to-completion"; }
  [[nodiscard]] bool runs_until_stopped() const { return runs == "until-stopped"; }
};

// The name of a replica's node, such as "billing-1". Replicas count from 1.
[[nodiscard]] std::string replica_name(std::string_view application, std::int64_t number);
// "ORDER_DB" for "order-db".
[[nodiscard]] std::string variable_prefix(std::string_view application);

}  // namespace squall::scenarios

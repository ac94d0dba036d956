#include "tools/squall/compare/compare.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <expected>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <span>
#include <sstream>
#include <tuple>
#include <utility>

#include "core/base/text.h"
#include "reports/compare/comparison.h"
#include "reports/playback/playback_json.h"
#include "sim/runner/scale/estimate.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/sim/run_scenario.h"
#include "tools/squall/compare/compare_estimate.h"
#include "tools/squall/compare/compare_grid.h"
#include "tools/squall/compare/compare_setup.h"
#include "tools/squall/compare/compare_targets.h"
#include "tools/squall/compare/grid.h"
#include "tools/squall/compare/phases.h"
#include "tools/squall/host/assert_report.h"
#include "tools/squall/host/child_runs.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/output_paths.h"
#include "tools/squall/host/status_line.h"

namespace squall::tools {
namespace {

using scenarios::Failover;
using scenarios::FailoverWatch;
using scenarios::Fate;

// Of virtual time, for the largest clusters.

constexpr std::string_view measured = "measured";

void tell_struck(FailoverWatch& watch, Fate fate, const scenarios::Firing& firing, Instant now) {
  std::vector<std::string> nodes = firing.node;
  nodes.insert(nodes.end(), firing.from.begin(), firing.from.end());
  const Instant end = now + firing.lasts;
  watch.struck(nodes, fate == Fate::begins_anew ? end : now, fate == Fate::gone ? std::nullopt : std::optional{end});
}

// One run of `squall compare`, in a process of its own: what it says on standard output, and what is made of that.
// To be called in the child. The run ends as soon as everything works again.
int run_compared(const scenarios::GridPoint& point, std::uint64_t seed, bool has_playback) {
  const auto scenario = point.parsed();
  if (!scenario) {
    fmt::print("{}\n", scenario.error());
    return exit_harness;
  }
  watch_asserts([](const std::string& what) { fmt::print("{}\n", what); });
  FailoverWatch watch{point.plane.plane};
  sim::Simulation* simulation = nullptr;
  Instant give_up = end_of_time;
  bool over = false;
  scenarios::RunOptions options;
  options.seed = seed;
  options.ends_process = true;
  options.ready = [&](sim::Simulation& one) { simulation = &one; };
  options.on_event = [&](const sim::ProductEvent& event) { watch.event(event); };
  options.on_fault = [&](const scenarios::Firing& firing) {
    tell_struck(watch, point.fault.fate, firing, simulation->now());
    give_up = simulation->now() + point.recovery_limit();
  };
  options.progress = [&](const scenarios::Progress& progress) {
    over = over || watch.is_over(progress.at);
    if (over || progress.at >= give_up) options.until = progress.at.time_since_epoch();
  };
  std::optional<scenarios::RunRecorder> recorder;
  if (has_playback) recorder.emplace(options, std::chrono::seconds{40});
  const auto result = scenarios::run_scenario(*scenario, options);
  if (!result) {
    fmt::print("{}\n", result.error().to_string());
    return exit_harness;
  }
  if (!result->findings.empty()) {
    fmt::print("{}: {}\n", result->findings.front().check, result->findings.front().what);
    return exit_failed;
  }
  if (!over) {
    fmt::print("the cluster did not recover within {}\n", scenarios::show(point.recovery_limit()));
    return exit_failed;
  }
  const Failover failover = watch.measured();
  fmt::print("{} {}", measured, failover.controller_replaced ? 1 : 0);
  for (const Duration phase : failover.phases) fmt::print(" {}", phase.count());
  constexpr std::size_t playback_bytes_max = 400'000;
  fmt::print("\n{}",
             recorder ? playback_json(*recorder, *result, answer_of(*scenario, *result).focus, playback_bytes_max).dump() : "");
  return exit_held;
}

// What a process said: a failover, or why there is none.
std::expected<Failover, std::string> read_compared(const std::string& said) {
  std::istringstream words{said};
  std::string kind;
  words >> kind;
  if (kind != measured) return std::unexpected(said.substr(0, said.find('\n')));
  Failover failover;
  words >> failover.controller_replaced;
  for (Duration& phase : failover.phases) {
    std::int64_t nanoseconds = 0;
    words >> nanoseconds;
    phase = Duration{nanoseconds};
  }
  return failover;
}

using reports::ComparedPoint;
using scenarios::GridPoint;

// Of processor time, for a run: a million partitions take minutes.
constexpr std::chrono::seconds compared_limit{1'800};

// Those that were asked for by name, in the order of `all`; everything if none were.
template <class One>
std::expected<std::vector<One>, std::string> named(std::span<const One> all, const std::vector<std::string>& asked) {
  std::vector<std::string_view> names;
  for (const One& one : all) names.push_back(one.name);
  for (const std::string& name : asked) {
    if (std::ranges::find(names, name) == names.end()) {
      return std::unexpected(fmt::format("there is no \"{}\"{}", name, scenarios::suggestion(name, names)));
    }
  }
  std::vector<One> list;
  for (const One& one : all) {
    if (asked.empty() || std::ranges::find(asked, one.name) != asked.end()) list.push_back(one);
  }
  return list;
}

std::expected<std::vector<std::int64_t>, std::string> counts_of(const std::vector<std::string>& texts) {
  std::vector<std::int64_t> counts;
  for (const std::string& text : texts) {
    const auto count = scenarios::parse_quantity(text, scenarios::Unit::count);
    if (!count) return std::unexpected(count.error());
    if (*count < 1) return std::unexpected(std::string{"must be at least 1"});
    counts.push_back(*count);
  }
  // Plots join them in this order.
  std::ranges::sort(counts);
  counts.erase(std::unique(counts.begin(), counts.end()), counts.end());
  return counts;
}

// What the scenarios say of their hardware.
std::expected<std::string, std::string> hardware_of(const std::string& profile) {
  const auto names = scenarios::hardware_profile_names();
  if (std::ranges::find(names, profile) != names.end()) return fmt::format("hardware    = \"{}\"", profile);
  std::ifstream file{profile, std::ios::binary};
  std::ostringstream text;
  if (file && file.peek() != EOF) text << file.rdbuf();
  if (!text.view().empty()) return text.str();
  return std::unexpected(
      fmt::format("there is no profile and no file \"{}\"{}", profile, scenarios::suggestion(profile, names)));
}

// A profile that somebody has written is read as a part of the first scenario.
std::expected<void, std::string> check_profile(const Grid& grid, const std::string& profile) {
  const auto scenario = scenarios::parse_scenario(grid.points.front().scenario(), profile, profile);
  if (scenario) return {};
  const std::string& key = scenario.error().key;  // none if it is no TOML
  return std::unexpected(fmt::format("--profile: {}: {}{}{}", profile, key, key.empty() ? "" : ": ", scenario.error().message));
}

// A run lasts ten minutes, of which recovery may take five.
constexpr Duration warm_up_max = std::chrono::minutes{4};

std::expected<void, std::string> apply_host_options(const CompareArguments& arguments, Grid& grid) {
  std::optional<Duration> warm_up;
  if (!arguments.warm_up.empty()) {
    const auto nanoseconds = scenarios::parse_quantity(arguments.warm_up, scenarios::Unit::duration);
    if (!nanoseconds) return std::unexpected("--warm-up: " + nanoseconds.error());
    warm_up = Duration{*nanoseconds};
    if (*warm_up < std::chrono::seconds{1} || *warm_up > warm_up_max)
      return std::unexpected("--warm-up: must be from 1s to 4m");
  }
  for (GridPoint& point : grid.points) {
    point.warm_up = warm_up;
    point.is_timed_by_clients = !arguments.targets.empty();
    // Kafka creates every replica's files at once, and the producer must reach each partition before the fault.
    if (!warm_up && !arguments.targets.empty()) {
      point.warm_up = std::min<Duration>(std::chrono::seconds{10 + point.partitions / 100}, warm_up_max);
    }
    if (arguments.shared_cores) point.overrides.push_back({"cluster.shared_cores", std::to_string(*arguments.shared_cores)});
  }
  return {};
}

}  // namespace

std::expected<Grid, std::string> grid_of(const CompareArguments& arguments) {
  const auto planes = named(scenarios::control_planes(), arguments.planes);
  if (!planes) return std::unexpected("--planes: " + planes.error());
  const auto faults = named(scenarios::compared_faults(), arguments.faults);
  if (!faults) return std::unexpected("--faults: " + faults.error());
  const auto partitions = counts_of(arguments.partitions);
  if (!partitions) return std::unexpected("--partitions: " + partitions.error());
  const auto asked_topics = counts_of(arguments.topics);
  if (!asked_topics) return std::unexpected("--topics: " + asked_topics.error());
  std::vector<std::optional<std::int64_t>> topics{asked_topics->begin(), asked_topics->end()};
  if (topics.empty()) topics.emplace_back();
  const auto seeds = scenarios::parse_seed_range(arguments.seeds);
  if (!seeds) return std::unexpected(fmt::format("--seeds: \"{}\" is not a range such as 1..200", arguments.seeds));
  const auto hardware = hardware_of(arguments.profile);
  if (!hardware) return std::unexpected("--profile: " + hardware.error());
  Grid grid{{}, *seeds};
  for (const auto& fault : *faults) {
    for (const std::int64_t brokers : arguments.brokers) {
      for (const std::int64_t count : *partitions) {
        for (const auto& among : topics) {
          for (const auto& plane : *planes) grid.points.push_back({plane, fault, brokers, count, *hardware, among});
        }
      }
    }
  }
  for (const GridPoint& point : grid.points) {
    if (auto checked = point.check(); !checked) return std::unexpected(checked.error());
  }
  if (auto checked = check_profile(grid, arguments.profile); !checked) return std::unexpected(checked.error());
  if (auto applied = apply_host_options(arguments, grid); !applied) return std::unexpected(applied.error());
  return grid;
}

namespace {

class Comparison {
 public:
  Comparison(Grid grid, std::size_t jobs, bool shows_progress, bool has_playbacks)
      : grid_{std::move(grid)},
        jobs_{jobs},
        shows_progress_{shows_progress},
        has_playbacks_{has_playbacks},
        measured_(grid_.points.size()) {
    for (std::size_t point = 0; point < grid_.points.size(); ++point) {
      for (std::uint64_t seed = grid_.seeds.first;; ++seed) {
        runs_.push_back({point, seed});
        if (seed == grid_.seeds.last) break;
      }
    }
    // The largest first: no core is left alone with one of them at the end.
    std::ranges::sort(runs_, {}, [this](const ChildJob& one) {
      return std::tuple{-grid_.points[one.subject].partitions, one.subject, one.seed};
    });
  }

  // False if cannot start a process.
  bool go() {
    // One run a process: the largest take all memory that there is.
    ChildRuns children{compared_limit, 1, [this](const ChildJob& run) {
                         return run_compared(grid_.points[run.subject], run.seed, is_played_back(run));
                       }};
    std::size_t next = 0;
    while (next < runs_.size() || children.running() > 0) {
      while (next < runs_.size() && children.running() < jobs_) {
        if (!children.start(runs_[next])) return false;
        ++next;
      }
      for (const EndedRun& ended : children.wait(std::chrono::milliseconds{200})) take(ended);
      if (shows_progress_) show_status(fmt::format("{} of {} runs", ended_, runs_.size()));
    }
    clear_status();
    return true;
  }

  // Points of which no run could be measured are left out.
  [[nodiscard]] std::vector<ComparedPoint> points() const {
    std::vector<ComparedPoint> points;
    for (std::size_t at = 0; at < measured_.size(); ++at) {
      if (!measured_[at].empty()) points.push_back(compared(grid_.points[at], measured_[at]));
    }
    return points;
  }
  [[nodiscard]] std::size_t runs() const { return runs_.size(); }
  [[nodiscard]] const std::map<std::string, std::string>& failures() const { return failures_; }

  // An array with the fault, the metadata mode and the playback of each run that has one.
  [[nodiscard]] Json playbacks() const {
    return Json::array(playbacks_, [this](const auto& one) {
      const GridPoint& point = grid_.points[one.first];
      return Json::object({{"fault", point.fault.name},
                           {"plane", point.plane.name},
                           {"brokers", point.brokers},
                           {"partitions", point.partitions},
                           {"seed", std::to_string(grid_.seeds.first)},
                           {"playback", Json::parse(one.second).value_or(Json{})}});
    });
  }

 private:
  // The first seed of the first cluster size, which has the fewest partitions.
  [[nodiscard]] bool is_played_back(const ChildJob& run) const {
    const auto size_of = [](const GridPoint& point) { return std::tuple{point.brokers, point.partitions, point.topics}; };
    return has_playbacks_ && run.seed == grid_.seeds.first &&
           size_of(grid_.points[run.subject]) == size_of(grid_.points.front());
  }

  void take(const EndedRun& ended) {
    ++ended_;
    const GridPoint& point = grid_.points[ended.job.subject];
    const auto failover = read_compared(ended.output);
    if (failover && ended.death.empty()) {
      measured_[ended.job.subject].push_back(*failover);
      if (is_played_back(ended.job)) playbacks_[ended.job.subject] = ended.output.substr(ended.output.find('\n'));
    } else {
      failures_.emplace(fmt::format("{}.toml --seed {}", point.name(), ended.job.seed),
                        ended.death.empty() ? failover.error() : "the process " + ended.death);
    }
  }

  [[nodiscard]] static ComparedPoint compared(const GridPoint& point, const std::vector<Failover>& failovers) {
    ComparedPoint compared{.plane = std::string{point.plane.name},
                           .fault = std::string{point.fault.name},
                           .brokers = point.brokers,
                           .partitions = point.partitions,
                           .topics = std::ssize(point.topic_sizes()),
                           .runs = failovers.size(),
                           .false_elections = 0,
                           .phases = {}};
    std::vector<double> all(failovers.size());
    for (std::size_t phase = 0; phase < scenarios::failover_phase_names.size(); ++phase) {
      std::vector<double> seconds;
      for (const Failover& one : failovers) {
        seconds.push_back(std::chrono::duration<double>{one.phases[phase]}.count());
        all[seconds.size() - 1] += seconds.back();
      }
      compared.phases.push_back(reports::compared_phase(scenarios::failover_phase_names[phase], std::move(seconds)));
    }
    compared.phases.push_back(reports::compared_phase("total", std::move(all)));
    if (point.fault.fate == scenarios::Fate::goes_on) {
      compared.false_elections = static_cast<std::uint64_t>(std::ranges::count_if(failovers, &Failover::controller_replaced));
    }
    return compared;
  }

  Grid grid_;
  std::size_t jobs_;
  bool shows_progress_;
  bool has_playbacks_;
  std::map<std::size_t, std::string> playbacks_;  // by point
  std::vector<ChildJob> runs_;
  std::size_t ended_ = 0;
  std::vector<std::vector<Failover>> measured_;  // by point
  std::map<std::string, std::string> failures_;  // by what runs them again
};

int write_scenarios(const Grid& grid, const CompareArguments& arguments) {
  std::error_code error;
  std::filesystem::create_directories(arguments.write, error);
  for (const GridPoint& point : grid.points) {
    const std::filesystem::path path = std::filesystem::path{arguments.write} / (point.name() + ".toml");
    const auto scenario = point.parsed();
    if (!scenario) return complain(scenario.error(), arguments.json, exit_usage);
    if (!write_whole(path.string(), scenario->text)) {
      return complain(path.string() + " cannot be written", arguments.json, exit_usage);
    }
    if (!arguments.json) fmt::print("wrote {}\n", printable(path.string()));
  }
  return exit_held;
}

}  // namespace

int compare_command(const CompareArguments& arguments) {
  auto grid = grid_of(arguments);
  if (!grid) return complain(grid.error(), arguments.json, exit_usage);
  const auto setup = set_up_comparison(arguments, grid->seeds, grid->points);
  if (!setup) return complain(setup.error(), arguments.json, exit_usage);
  const auto targets = real_targets_of(arguments, *grid);
  if (!targets) return complain(targets.error(), arguments.json, exit_usage);
  if (!arguments.write.empty()) return write_scenarios(*grid, arguments);
  const NamedPath profile{"the profile", setup->profile == setup->hardware ? "" : setup->profile};
  const auto writable = check_output_paths({profile}, {{"--csv", arguments.csv}, {"--page", arguments.page}});
  if (!writable) return complain(writable.error(), arguments.json, exit_usage);
  for (const GridPoint& point : grid->points) {
    if (const auto scenario = point.parsed(); !scenario) return complain(scenario.error(), arguments.json, exit_usage);
  }
  const auto estimate = estimate_comparison(*grid);
  if (!estimate) return complain(estimate.error(), arguments.json, exit_usage);
  if (const auto minutes = estimate->cpu_time / std::chrono::minutes{1}; minutes >= 3 && !arguments.json) {
    fmt::print(stderr, "estimate: about {} min of CPU time, and up to {} of memory for each run\n", minutes,
               scenarios::show_memory(estimate->memory_bytes));
  }
  const auto begun = std::chrono::steady_clock::now();
  const std::size_t jobs = arguments.jobs != 0 ? arguments.jobs : estimate->jobs;
  Comparison comparison{*grid, jobs, !arguments.json, !arguments.page.empty()};
  if (!comparison.go()) return complain("cannot start a process; lower --jobs", arguments.json, exit_usage);
  auto clients = compare_on_targets(arguments, *grid, *targets);
  if (!clients) return complain(clients.error(), arguments.json, exit_usage);
  clients->failures.insert(comparison.failures().begin(), comparison.failures().end());
  const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - begun;
  const std::vector<ComparedPoint> points = comparison.points();
  for (const auto& [path, text] :
       {std::pair{arguments.csv, reports::comparison_csv(points)},
        {arguments.page, reports::comparison_page(*setup, points, clients->times, comparison.playbacks())}}) {
    if (!path.empty() && !write_whole(path, text)) return complain(path + " cannot be written", arguments.json, exit_usage);
  }
  const reports::ComparisonOutcome outcome{
      *setup, points, comparison.runs() + clients->runs, wall.count(), clients->failures, clients->times};
  fmt::print("{}", arguments.json ? reports::comparison_json(outcome) : reports::comparison_text(outcome, arguments.page));
  return clients->failures.empty() ? exit_held : exit_failed;
}

}  // namespace squall::tools

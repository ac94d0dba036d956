#include "tools/squall/sweep/sweep_jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <numeric>
#include <string_view>

#include "sim/scenario/language/value.h"
#include "tools/squall/host/library.h"

namespace squall::tools {
namespace {

// Counted from 1. Slurm's is taken as it is, so that a part alone can be run again; Kubernetes counts from 0.
std::optional<std::uint64_t> index_from_environment() {
  if (const char* task = std::getenv("SLURM_ARRAY_TASK_ID")) return scenarios::whole_number(task);
  if (const char* completion = std::getenv("JOB_COMPLETION_INDEX")) {
    if (const auto index = scenarios::whole_number(completion)) return *index + 1;
  }
  return std::nullopt;
}

// The files of a folder of shipped scenarios, such as `dense` or `scenarios/dense`. A scenario of that name comes first.
std::vector<std::string> shipped_folder_or_scenario(const std::string& asked) {
  if (asked.empty() || find_scenario(asked)) return {asked};
  std::string prefix = asked.starts_with("scenarios/") ? asked.substr(asked.find('/') + 1) : asked;
  if (!prefix.ends_with('/')) prefix += '/';
  std::vector<std::string> files;
  for (const FoundScenario& one : shipped_scenarios()) {
    if (one.name.starts_with(prefix)) files.push_back(one.path.string());
  }
  if (files.empty()) files.push_back(asked);
  return files;
}

std::vector<std::string> files_of(const std::string& asked) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (!fs::is_directory(asked, error)) return shipped_folder_or_scenario(asked);
  std::vector<std::string> files;
  // Such as the `lost+found` of a volume.
  constexpr auto leave_out_closed = fs::directory_options::skip_permission_denied;
  for (const auto& entry : fs::recursive_directory_iterator{asked, leave_out_closed, error}) {
    if (entry.path().extension() == ".toml") files.push_back(entry.path().string());
  }
  return files;
}

}  // namespace

std::expected<Shard, std::string> parse_shard(const std::string& text) {
  const std::size_t slash = text.find('/');
  const auto wrong = [&](std::string_view why) { return std::unexpected(fmt::format("--shard: \"{}\" {}", text, why)); };
  if (slash == std::string::npos) return wrong("is not a shard such as 2/8 or auto/8");
  const bool automatic = text.substr(0, slash) == "auto";
  const auto index = automatic ? index_from_environment() : scenarios::whole_number(std::string_view{text}.substr(0, slash));
  const auto count = scenarios::whole_number(std::string_view{text}.substr(slash + 1));
  if (automatic && !index) return wrong("needs SLURM_ARRAY_TASK_ID or JOB_COMPLETION_INDEX in the environment");
  if (!index || !count) return wrong("is not a shard such as 2/8 or auto/8");
  if (*index < 1 || *index > *count)
    return wrong(fmt::format("names shard {}, but shards are numbered 1 to {}", *index, *count));
  return Shard{*index, *count};
}

std::expected<std::vector<SweepScenario>, std::string> sweep_scenarios(const std::vector<std::string>& asked,
                                                                       std::optional<scenarios::SeedRange> seeds,
                                                                       std::string_view target) {
  std::vector<std::string> files;
  for (const std::string& one : asked) {
    const std::vector<std::string> found = files_of(one);
    if (found.empty()) return std::unexpected(fmt::format("no scenario found in {}", one));
    files.insert(files.end(), found.begin(), found.end());
  }
  if (asked.empty()) {
    for (const FoundScenario& shipped : shipped_scenarios()) {
      if (!shipped.name.starts_with("benchmarks/")) files.push_back(shipped.path.string());
    }
    if (files.empty()) return std::unexpected("no shipped scenarios were found next to this program; name a directory");
  }
  std::vector<SweepScenario> list;
  for (const std::string& file : files) {
    auto scenario = load_scenario_for(target, file);
    if (!scenario) return std::unexpected(scenario.error());
    const scenarios::SeedRange own{scenario->run.first_seed, scenario->run.last_seed};
    list.push_back({std::move(*scenario), seeds.value_or(own)});
    if (list.back().seeds.last - list.back().seeds.first == UINT64_MAX)
      return std::unexpected("--seeds: too many seeds; use a smaller range");
  }
  // However it was asked for, a scenario runs once.
  std::ranges::sort(list, {}, [](const SweepScenario& one) { return one.scenario.name; });
  const auto differ = std::ranges::adjacent_find(list, [](const SweepScenario& one, const SweepScenario& other) {
    return one.scenario.name == other.scenario.name && one.scenario.digest != other.scenario.digest;
  });
  if (differ != list.end()) {
    return std::unexpected(fmt::format("{} and {} are both named {}; sweep them separately", differ->scenario.file,
                                       (differ + 1)->scenario.file, differ->scenario.name));
  }
  const auto same = [](const SweepScenario& one, const SweepScenario& other) {
    return one.scenario.name == other.scenario.name;
  };
  list.erase(std::unique(list.begin(), list.end(), same), list.end());
  return list;
}

SweepJobs::SweepJobs(const std::vector<SweepScenario>& scenarios, Shard shard) : scenarios_{scenarios}, shard_{shard} {
  std::uint64_t all = 0;
  for (const SweepScenario& one : scenarios) {
    const std::uint64_t count = one.seeds.last - one.seeds.first + 1;
    rounds_ = std::max(rounds_, count);
    all += count;
  }
  // Those of the last turn, which may not reach every part, begin where it has moved to.
  const std::uint64_t first = all / turns_move_after() % shard.count;
  const std::uint64_t place = (shard.index - 1 + shard.count - first) % shard.count;
  total_ = all / shard.count + (place < all % shard.count ? 1 : 0);
}

std::uint64_t SweepJobs::turns_move_after() const {
  return scenarios_.size() / std::gcd(scenarios_.size(), shard_.count) * shard_.count;
}

std::optional<SweepJob> SweepJobs::next_of_all() {
  while (round_ < rounds_) {
    if (scenario_ == scenarios_.size()) {
      scenario_ = 0;
      ++round_;
      continue;
    }
    const std::size_t scenario = scenario_++;
    const scenarios::SeedRange& seeds = scenarios_[scenario].seeds;
    if (round_ <= seeds.last - seeds.first) return SweepJob{scenario, seeds.first + round_};
  }
  return std::nullopt;
}

bool SweepJobs::is_in_shard(std::uint64_t number) const {
  return (number + number / turns_move_after()) % shard_.count == shard_.index - 1;
}

std::optional<SweepJob> SweepJobs::next() {
  while (const auto job = next_of_all()) {
    if (is_in_shard(number_++)) return job;
  }
  return std::nullopt;
}

std::optional<SweepJob> SweepJobs::next_of(std::size_t scenario, std::uint64_t& round) const {
  const scenarios::SeedRange& seeds = scenarios_[scenario].seeds;
  for (; round <= seeds.last - seeds.first; ++round) {
    std::uint64_t number = 0;  // the job's position in the order of `next_of_all`
    for (std::size_t other = 0; other < scenarios_.size(); ++other) {
      const std::uint64_t count = scenarios_[other].seeds.last - scenarios_[other].seeds.first + 1;
      number += std::min(count, other < scenario ? round + 1 : round);
    }
    if (is_in_shard(number)) return SweepJob{scenario, seeds.first + round++};
  }
  return std::nullopt;
}

}  // namespace squall::tools

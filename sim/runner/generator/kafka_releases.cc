#include "sim/runner/generator/kafka_releases.h"

#include <algorithm>
#include <array>
#include <ranges>

namespace squall::generator {
namespace {

using scenarios::is_release_before;

// A late patch of each release.
constexpr auto earlier_kafka_versions =
    std::to_array<std::string_view>({"3.5.2", "3.6.2", "3.7.1", "3.8.1", "3.9.1", "4.0.2", "4.1.2", "4.2.1", "4.3.1"});
constexpr auto old_metadata_levels =
    std::to_array<std::string_view>({"3.3-IV0", "3.3-IV2", "3.3-IV3", "3.4-IV0", "3.5-IV2", "3.6-IV2", "3.7-IV4", "3.8-IV0",
                                     "3.9-IV0", "4.0-IV3", "4.1-IV1", "4.2-IV1"});

std::string release_of(std::string_view version) { return std::string{version.substr(0, version.find_first_of(".-", 2))}; }

// `program` must be able to run it. Kafka 4 dropped the levels before 3.3-IV3.
std::string_view sample_old_level(const std::string& newest, const std::string& program, const Choices& choices) {
  std::vector<std::string_view> levels;
  for (const std::string_view level : old_metadata_levels) {
    if (is_release_before(release_of(level), newest) && (program.starts_with("3.") || !is_release_before(level, "3.3-IV3")))
      levels.push_back(level);
  }
  return choices.one_of("level", levels);
}

// Several log directories need the directory ids of 3.7.
void format_with(Draft& draft, std::string_view level) {
  draft.cluster.word("release_version", level);
  if (!is_release_before(level, "3.7")) return;
  draft.disks = 1;
  draft.cluster.erase("disks");
}

Table restart_step(const Draft& draft, std::string_view node, const Choices& choices) {
  return Table{}
      .word("node", node)
      .time("for", draft.timer(choices, "downtime", 1, 100))
      .word("wait", choices.one_of("wait", {"isr", "isr", "started"}));
}

}  // namespace

std::vector<std::string> earlier_programs(const KafkaRelease& release) {
  std::vector<std::string> programs;
  for (const std::string_view version : std::views::reverse(earlier_kafka_versions)) {
    if (is_release_before(release_of(version), release.name) && programs.size() < 2)
      programs.push_back("kafka:" + std::string{version});
  }
  return programs;
}

std::string add_upgrade(Draft& draft, const KafkaRelease& release, const Choices& choices) {
  const std::vector<std::string> earlier = earlier_programs(release);
  const std::string& old_program = choices.one_of("skipped", {1, 1, 2}) == 1 ? earlier.front() : earlier.back();
  const std::string version = old_program.substr(old_program.find(':') + 1);
  Table programs = Table{}.word("brokers", old_program);
  if (!draft.combined) programs.word("controllers", old_program);
  draft.cluster.table("programs", programs);
  std::string first = release_of(version);
  if (is_release_before(first, "3.7")) format_with(draft, first);

  Table step = Table{}.word("name", "upgrade");
  if (choices.percent("old level", 35)) {
    // The cluster was created long ago, and has been finalized since.
    const std::string_view level = sample_old_level(first, first, choices);
    format_with(draft, level);
    const Table raise = restart_step(draft, "broker.1", choices.in("raise")).word("finalize", first);
    draft.faults.push_back(Table{}.word("name", "raise").word("at", "0s").table("rolling_restart", raise));
    step.word("after", "end of raise");
    first = release_of(level);
  } else {
    step.time("at", draft.duration * choices.between("at", 5, 30) / 100);
  }
  const auto ending = choices.one_of<std::string_view>("ending", {"finalize", "finalize", "downgrade", "mixed"});
  Table upgrade = restart_step(
      draft, ending == "mixed" ? choices.one_of("part", {"all.brokers", "any.broker", "any.controller"}) : "all.servers",
      choices);
  if (ending == "finalize") upgrade.word("finalize", release.name);
  draft.faults.push_back(step.table("rolling_restart", upgrade.word("program", release.program)));
  if (ending == "downgrade") {
    const Table back = restart_step(draft, "all.servers", choices.in("downgrade")).word("program", old_program);
    draft.faults.push_back(Table{}.word("name", "downgrade").word("after", "end of upgrade").table("rolling_restart", back));
  }
  return first;
}

std::string add_old_levels(Draft& draft, const KafkaRelease& release, const Choices& choices) {
  const std::string_view level = sample_old_level(release.name, release.name, choices);
  format_with(draft, level);
  if (choices.percent("finalized", 60)) {
    const Table raise = restart_step(draft, "any.broker", choices).word("finalize", release.name);
    draft.faults.push_back(Table{}
                               .word("name", "finalize")
                               .time("at", draft.duration * choices.between("at", 10, 60) / 100)
                               .table("rolling_restart", raise));
  }
  return release_of(level);
}

void fit_to_release(Draft& draft, const std::string& first_release) {
  for (Table& workload : draft.workloads) {
    if (is_release_before(first_release, "4.4")) workload.erase("dead_letters");
    if (is_release_before(first_release, "4.2")) workload.erase("acquire").erase("renew");
  }
}

}  // namespace squall::generator

// Runs the damage matrix (docs/internals/damage-matrix.md). Each case is a fork of its group's simulation.
#include <fmt/format.h>
#include <fnmatch.h>
#include <getopt.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <new>
#include <optional>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/random.h"
#include "tests/durability/experiment.h"

namespace squall::durability {
namespace {

constexpr std::string_view usage = R"(usage: damage_matrix [OPTIONS] [GROUP [CASE]]
GROUP and CASE are shell patterns, such as 'tiered/*' 'remove:*.log'.
  --every N    run one in N cases, and each group's intact case
  --no-pairs   skip the pairs of files
  --no-cuts    skip the power cuts
  --mixed      also give the two files of a pair different kinds of damage
  --on-demand  open no log at a start that can wait, as a broker with many logs does
  --busy       write recovery checkpoints often, as a broker with busy logs does
  --verbose    print the outcome of every case
  --events     print the servers' events during each case; twice: also before the damage
)";
constexpr std::array outcome_names{"complete", "complete after an operator's steps", "loss named"};

struct Options {
  std::string groups = "*";
  std::string cases = "*";
  std::uint64_t every = 1;
  bool pairs = true;
  bool cuts = true;
  bool mixed = false;
  bool on_demand = false;
  bool busy = false;
  bool verbose = false;
  int events = 0;
};

// In memory that all processes share. Only one of them runs at a time.
struct Tally {
  std::array<std::uint64_t, outcome_names.size()> passed{};
  std::uint64_t failed = 0;
  std::uint64_t disk_calls = 0;  // of the last case; 0 if it failed
};

bool matches(const std::string& pattern, const std::string& name) { return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0; }

void run_forked(const std::string& name, Tally& tally, const std::function<void()>& function) {
  const pid_t child = ::fork();
  SQUALL_ASSERT(child >= 0, "the test can fork");
  if (child == 0) {
    function();
    std::_Exit(0);
  }
  int status = 0;
  const pid_t ended = ::waitpid(child, &status, 0);
  SQUALL_ASSERT(ended == child, "no signal is handled");
  if (status == 0) return;
  ++tally.failed;
  if (!WIFEXITED(status) || WEXITSTATUS(status) != 1) fmt::print("FAILED {}  # crashed with wait status {}\n", name, status);
}

void run_group(const Group& group, const Options& options, Tally& tally) {
  Experiment experiment{group, options.events > 1};
  const auto is_selected = [&](const std::string& name) {
    return matches(options.cases, name) && (name == "intact" || Random{1}.fork(group.name + name).below(options.every) == 0);
  };
  const auto run_case = [&](const std::string& name, const Damage& damage, std::uint64_t cut, sim::PowerCut fates) {
    tally.disk_calls = 0;
    run_forked(group.name + " " + name, tally, [&] {
      experiment.cluster().begin_case(name);
      if (options.events > 0 && is_selected(name)) experiment.cluster().print_events();
      const auto outcome = static_cast<std::size_t>(experiment.run(damage, cut, fates));
      ++tally.passed.at(outcome);
      tally.disk_calls = experiment.cluster().disk_calls();
      if (options.verbose) fmt::print("passed {} {}  # {}\n", group.name, name, outcome_names.at(outcome));
    });
  };
  const std::string damage_pattern = options.cases.substr(0, options.cases.find('@'));
  for (const Damage& damage : experiment.damages(options.mixed)) {
    if (!options.pairs && damage.name.contains('+')) continue;
    const bool has_cuts = options.cuts && damage.gets_power_cuts && matches(damage_pattern, damage.name);
    if (!has_cuts && !is_selected(damage.name)) continue;
    run_case(damage.name, damage, 0, {});
    const std::uint64_t calls = has_cuts ? tally.disk_calls : 0;
    for (std::uint64_t cut = 1; cut <= calls; ++cut) {
      for (const auto& [kind, fates] : {std::pair{"drop", sim::PowerCut{0, 1, 0}}, std::pair{"tear", sim::PowerCut{}}}) {
        const std::string name = fmt::format("{}@{}-{}", damage.name, kind, cut);
        if (is_selected(name)) run_case(name, damage, cut, fates);
      }
    }
  }
}

std::optional<Options> parse_options(int argc, char** argv) {
  constexpr auto known = std::to_array<option>({{"every", required_argument, nullptr, 'n'},
                                                {"no-pairs", no_argument, nullptr, 'p'},
                                                {"no-cuts", no_argument, nullptr, 'c'},
                                                {"mixed", no_argument, nullptr, 'm'},
                                                {"on-demand", no_argument, nullptr, 'o'},
                                                {"busy", no_argument, nullptr, 'b'},
                                                {"verbose", no_argument, nullptr, 'v'},
                                                {"events", no_argument, nullptr, 'e'},
                                                {}});
  Options options;
  for (int code = 0; code != -1;) {
    code = ::getopt_long(argc, argv, "", known.data(), nullptr);
    switch (code) {
      case 'n': options.every = std::strtoull(optarg, nullptr, 10); break;
      case 'p': options.pairs = false; break;
      case 'c': options.cuts = false; break;
      case 'm': options.mixed = true; break;
      case 'o': options.on_demand = true; break;
      case 'b': options.busy = true; break;
      case 'v': options.verbose = true; break;
      case 'e': ++options.events; break;
      case -1: break;
      default: return std::nullopt;
    }
  }
  if (optind < argc) options.groups = argv[optind++];
  if (optind < argc) options.cases = argv[optind++];
  if (optind < argc || options.every == 0) return std::nullopt;
  return options;
}

int run_matrix(const Options& options) {
  void* const shared = ::mmap(nullptr, sizeof(Tally), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  SQUALL_ASSERT(shared != MAP_FAILED, "the test can map a page");
  Tally& tally = *new (shared) Tally{};
  for (Group& group : all_groups()) {
    group.opens_on_demand = options.on_demand;
    group.has_recovery_checkpoints = options.busy;
    if (matches(options.groups, group.name)) run_forked(group.name, tally, [&] { run_group(group, options, tally); });
  }
  for (std::size_t at = 0; at < outcome_names.size(); ++at) fmt::print("{} {}, ", tally.passed.at(at), outcome_names.at(at));
  fmt::print("{} failed\n", tally.failed);
  if (tally.failed > 0) return 1;
  if (tally.passed != Tally{}.passed) return 0;
  fmt::print(stderr, "no case matches; --verbose prints the names of the cases that run\n");
  return 2;
}

}  // namespace
}  // namespace squall::durability

int main(int argc, char** argv) {
  (void)std::setvbuf(stdout, nullptr, _IOLBF, 0);  // a fork must not copy buffered output
  const auto options = squall::durability::parse_options(argc, argv);
  if (options) return squall::durability::run_matrix(*options);
  fmt::print(stderr, "{}", squall::durability::usage);
  return 2;
}

// Packs fault patterns into runs. The first round uses each pattern once, in order. Later rounds shuffle them by weight.
//
// With episodes, each pattern of a run starts when the programs have recovered from the one before. That needs steady work
// without an end. Otherwise a run has a few patterns at fixed times.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/search/aimed/patterns.h"

namespace squall::scenarios {

struct AimedUse {
  const AimedPattern* pattern = nullptr;
  std::size_t program = 0;
  std::uint64_t seed = 0;
  std::size_t turn = 0;
};

struct AimedRun {
  std::vector<Table> faults{};  // the first fault of a pattern has its name
  std::vector<std::string_view> patterns{};
  Duration duration{};
  bool wants_backlog = false;
  bool wants_short_logins = false;
  bool mostly_waits = false;     // for one long timeout
  bool has_episodes = false;     // one for each pattern
  std::vector<AimedUse> uses{};  // those of `patterns`, and then any that did not fit
  bool shares_start = false;     // the first episode has two patterns
  RunNeeds needs{};

  // The number of patterns in the first `episodes` episodes.
  [[nodiscard]] std::size_t patterns_in(std::int64_t episodes) const {
    return static_cast<std::size_t>(episodes) + (shares_start && episodes > 0 ? 1 : 0);
  }
};

// Both lists name patterns or families. An empty `only` means the default ones. The error names an unknown word.
[[nodiscard]] std::expected<std::vector<const AimedPattern*>, std::string> choose_patterns(
    const std::vector<std::string>& only, const std::vector<std::string>& skipped);

class AimedSearch {
 public:
  AimedSearch(std::vector<ProgramFacts> programs, const std::vector<const AimedPattern*>& patterns, std::uint64_t seed,
              bool has_episodes = false);

  // The patterns that apply to a program, in order. `next` needs at least one.
  [[nodiscard]] std::vector<std::string_view> applicable() const;
  [[nodiscard]] AimedRun next();
  // Later runs leave out this pattern.
  void drop(std::string_view pattern);
  [[nodiscard]] std::uint64_t finished_rounds() const { return rounds_ - (round_.empty() ? 0 : 1); }
  [[nodiscard]] bool has_episodes() const { return has_episodes_; }
  [[nodiscard]] const std::string& application_of(const AimedUse& use) const { return programs_[use.program].name; }
  // A run with some of the uses of an earlier one.
  [[nodiscard]] AimedRun run_of(std::vector<AimedUse> uses, bool as_episodes) const;

 private:
  using Use = AimedUse;

  void start_round();
  [[nodiscard]] bool is_first_program(const Use& use) const;
  void order_first_round();
  [[nodiscard]] bool may_share_start(const Use& one, const Use& other) const;
  [[nodiscard]] AimedRun next_with_episodes();
  // Adds the first extra pattern of the round that suits the run.
  void add_extra(std::vector<Use> taken, AimedRun& run);
  // Also returns whether every episode starts while its program has work.
  [[nodiscard]] std::pair<AimedRun, bool> lay_out(const std::vector<Use>& uses, bool as_episodes = false) const;

  std::vector<ProgramFacts> programs_;
  std::vector<Use> uses_;
  std::vector<Use> round_;
  std::uint64_t rounds_ = 0;
  Random random_;
  bool has_episodes_;
  std::uint64_t runs_ = 0;
};

}  // namespace squall::scenarios

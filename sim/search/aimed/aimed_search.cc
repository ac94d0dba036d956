#include "sim/search/aimed/aimed_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "core/base/assert.h"
#include "core/base/sort.h"
#include "sim/scenario/language/error.h"
#include "sim/search/aimed/everyday_patterns.h"
#include "sim/search/aimed/race_patterns.h"

namespace squall::scenarios {
namespace {

// Nothing checks the recovery between patterns at fixed times, so a run has few of them.
constexpr std::size_t timed_patterns_max = 4;

// Its faults are single retriable errors.
bool is_mild(const AimedPattern& pattern) { return pattern.is_extra && pattern.weight >= 3; }

bool must_not_exit(const std::vector<ProgramFacts>& programs) {
  return std::ranges::none_of(programs, &ProgramFacts::may_exit);
}

// Fresh starts are costly, and a program that may exit gets more errors in each.
int uses_in_first_round(const AimedPattern& pattern, const ProgramFacts& program) {
  return pattern.stage == PatternStage::first && program.may_exit ? (pattern.first_uses + 1) / 2 : pattern.first_uses;
}

// Whether the pattern waits for writes that are unlikely to come.
bool lacks_writes(const AimedPattern& pattern, ProgramFacts program) {
  program.requests.erase("Produce");
  return program.writes_only_at_start && pattern.stage != PatternStage::first && !pattern.applies(program);
}

}  // namespace

std::expected<std::vector<const AimedPattern*>, std::string> choose_patterns(const std::vector<std::string>& only,
                                                                             const std::vector<std::string>& skipped) {
  constexpr std::string_view default_patterns = "default";
  std::vector<std::string_view> known{default_patterns};
  std::vector<const AimedPattern*> chosen;
  for (const AimedPattern& pattern : aimed_patterns()) {
    if (std::ranges::count(known, pattern.family) == 0) known.push_back(pattern.family);
    if (pattern.name != pattern.family) known.push_back(pattern.name);
    const bool is_default = pattern.family != aimed::bad_input_family;
    const auto names_it = [&](const std::string& word) {
      return word == pattern.name || word == pattern.family || (is_default && word == default_patterns);
    };
    if ((only.empty() ? is_default : std::ranges::any_of(only, names_it)) && std::ranges::none_of(skipped, names_it)) {
      chosen.push_back(&pattern);
    }
  }
  for (const auto* words : {&only, &skipped}) {
    for (const std::string& word : *words) {
      if (std::ranges::count(known, word) > 0) continue;
      return std::unexpected(fmt::format("\"{}\" is not a fault pattern or family{}", word, suggestion(word, known)));
    }
  }
  return chosen;
}

AimedSearch::AimedSearch(std::vector<ProgramFacts> programs, const std::vector<const AimedPattern*>& patterns,
                         std::uint64_t seed, bool has_episodes)
    : programs_{std::move(programs)}, random_{seed}, has_episodes_{has_episodes} {
  const auto needs_its_id = [](const ProgramFacts& one) { return one.transaction_timeout > Duration{} && !one.may_restart; };
  for (const AimedPattern* pattern : patterns) {
    if (pattern->name == aimed::id_expiry_pattern && std::ranges::any_of(programs_, needs_its_id)) continue;
    for (std::size_t program = 0; program < programs_.size(); ++program) {
      if (pattern->applies(programs_[program])) uses_.push_back({pattern, program});
    }
  }
}

std::vector<std::string_view> AimedSearch::applicable() const {
  std::vector<std::string_view> names;
  for (const Use& use : uses_) {
    if (names.empty() || names.back() != use.pattern->name) names.push_back(use.pattern->name);
  }
  return names;
}

void AimedSearch::drop(std::string_view pattern) {
  for (std::vector<Use>* uses : {&uses_, &round_})
    std::erase_if(*uses, [&](const Use& use) { return use.pattern->name == pattern; });
}

// Two patterns can hide each other's bugs, so later rounds separate them. A kill would cure a client that errors left stuck.
bool AimedSearch::may_share_start(const Use& one, const Use& other) const {
  const ProgramFacts& program = programs_[one.program];
  return rounds_ == 1 && runs_ > 2 && program.has_costly_start && program.may_exit &&
         one.pattern->is_extra == other.pattern->is_extra;
}

// The programs take turns in getting a pattern first. All get the patterns for the most common bugs.
bool AimedSearch::is_first_program(const Use& use) const {
  constexpr std::size_t common_patterns = 5;
  const std::vector<std::string_view> names = applicable();
  const auto place = static_cast<std::size_t>(std::ranges::find(names, use.pattern->name) - names.begin());
  const auto programs = static_cast<std::size_t>(std::ranges::count(uses_, use.pattern, &Use::pattern));
  const auto first = std::ranges::find(uses_, use.pattern, &Use::pattern);
  return place < common_patterns || first[static_cast<std::ptrdiff_t>(place % programs)].program == use.program;
}

void AimedSearch::order_first_round() {
  const auto is_extra = [](const Use& use) { return use.pattern->is_extra; };
  stable_sort_by(round_, is_extra);
  // After the most common bugs of applications, every third episode is for the client library.
  auto extra = std::ranges::find_if(round_, is_extra);
  for (std::ptrdiff_t place = 5; has_episodes_ && extra != round_.end() && place < extra - round_.begin(); place += 3, ++extra)
    std::rotate(round_.begin() + place, extra, extra + 1);
  // The budget may end before the round does.
  stable_sort_by(round_, [this](const Use& use) {
    const ProgramFacts& program = programs_[use.program];
    const int repetition = use.turn > 0 ? 2 : is_first_program(use) ? 0 : 1;
    return std::pair{lacks_writes(*use.pattern, program), program.has_costly_start ? repetition : 0};
  });
  // A program that must not exit is most likely to fail at a single retriable error.
  if (must_not_exit(programs_)) stable_sort_by(round_, [](const Use& use) { return !is_mild(*use.pattern); });
}

void AimedSearch::start_round() {
  for (Use& use : uses_) {
    // The costly patterns have no weight, and come in every third round.
    const int copies = rounds_ == 0 ? uses_in_first_round(*use.pattern, programs_[use.program])
                                    : std::max(use.pattern->weight, rounds_ % 3 == 0 ? 1 : 0);
    for (int copy = 0; copy < copies; ++copy) round_.push_back({use.pattern, use.program, random_.next(), use.turn++});
  }
  if (rounds_++ > 0) {
    std::ranges::sort(round_, {}, &Use::seed);
  } else {
    order_first_round();
  }
}

std::pair<AimedRun, bool> AimedSearch::lay_out(const std::vector<Use>& uses, bool as_episodes) const {
  AimedRun run{.has_episodes = as_episodes, .uses = uses};
  run.shares_start = as_episodes && uses.at(1).pattern->stage == PatternStage::first;
  bool has_work = true;
  Duration end{};
  for (const Use& use : uses) {
    const ProgramFacts& program = programs_[use.program];
    Random random{use.seed};
    const Duration spread = std::min<Duration>(program.observed / 4, std::chrono::seconds{4});
    const Duration lead = random.between(spread / 4, spread);
    const std::int64_t number = std::max<std::int64_t>(1, std::ssize(run.patterns) + (run.shares_start ? 0 : 1));
    const Duration start = as_episodes && number > 1 ? lead / 2 : std::max(end, program.busy_from) + lead;
    has_work = has_work && (!program.work_ends || start <= program.busy_from + program.observed / 2);
    Episode episode{std::string{use.pattern->name}, program, start, random};
    episode.turn = use.turn;
    use.pattern->build(episode);
    run.patterns.push_back(use.pattern->name);
    for (const Table& fault : episode.faults()) {
      run.faults.push_back(fault);
      if (as_episodes) run.faults.back().number("episode", number);
    }
    if (use.pattern->stage == PatternStage::isolated) run.needs = episode.needs;
    run.wants_backlog = run.wants_backlog || episode.wants_backlog;
    run.wants_short_logins = run.wants_short_logins || episode.wants_short_logins;
    run.mostly_waits = run.mostly_waits || episode.end() - start > std::chrono::seconds{130};
    if (!as_episodes) end = episode.end();
  }
  run.duration = std::chrono::ceil<std::chrono::seconds>(end) + std::chrono::seconds{3};
  if (as_episodes) run.duration = std::chrono::hours{2};  // only a limit
  return {std::move(run), has_work};
}

void AimedSearch::add_extra(std::vector<Use> taken, AimedRun& run) {
  const auto extra = std::ranges::find_if(round_, [&](const Use& use) {
    if (!use.pattern->is_extra || taken.front().pattern->stage == PatternStage::isolated) return false;
    if (use.pattern->stage == PatternStage::isolated || std::ranges::count(taken, use.pattern, &Use::pattern) > 0) return false;
    return use.pattern->stage == PatternStage::other ? taken.back().pattern->stage != PatternStage::alone
                                                     : taken.front().pattern->stage >= PatternStage::other;
  });
  if (extra == round_.end()) return;
  taken.insert(extra->pattern->stage == PatternStage::other ? taken.end() : taken.begin(), *extra);
  auto [longer, has_work] = lay_out(taken);
  if (!has_work) return;
  run = std::move(longer);
  round_.erase(extra);
}

AimedRun AimedSearch::run_of(std::vector<Use> uses, bool as_episodes) const {
  if (as_episodes && uses.size() > 1) return lay_out(uses, true).first;
  stable_sort_by(uses, [](const Use& use) { return use.pattern->stage; });
  std::vector<Use> taken = uses;
  taken.resize(std::min(taken.size(), timed_patterns_max));
  AimedRun run = lay_out(taken).first;
  run.uses = std::move(uses);
  return run;
}

AimedRun AimedSearch::next_with_episodes() {
  using enum PatternStage;
  // Some failures show only at the end of a run, and the first runs are the likeliest to fail.
  const std::size_t episodes_max = runs_ == 1 ? 1 : runs_ == 2 ? 4 : 10;
  std::vector<Use> taken;
  const bool only_mild = rounds_ == 1 && must_not_exit(programs_) && is_mild(*round_.front().pattern);
  for (auto use = round_.begin(); use != round_.end() && (!only_mild || is_mild(*use->pattern));) {
    const PatternStage stage = use->pattern->stage;
    const bool is_start_full = std::ranges::count(taken, first, [](const Use& one) { return one.pattern->stage; }) == 2;
    const bool conflicts = std::ranges::any_of(taken, [&](const Use& one) {
      const PatternStage later = std::max(stage, one.pattern->stage);
      return one.pattern == use->pattern || later == isolated ||
             (later == first && (is_start_full || !may_share_start(one, *use)));
    });
    // A pattern that needs a fresh start takes the next one.
    const bool fits = !conflicts && (taken.size() < episodes_max || (stage == first && runs_ > 2));
    if (fits) taken.push_back(*use);
    use = fits ? round_.erase(use) : use + 1;
  }
  // A consumer without commits may read everything again after a restart, which would repair an earlier loss.
  const bool restarts_first = std::ranges::any_of(programs_, [](const ProgramFacts& one) {
    return !one.partitions_read.empty() && one.count_of("OffsetCommit") + one.count_of("TxnOffsetCommit") == 0;
  });
  stable_sort_by(taken,
                 [&](const Use& use) { return use.pattern->stage == restart && !restarts_first ? other : use.pattern->stage; });
  return run_of(std::move(taken), true);
}

AimedRun AimedSearch::next() {
  // Longer runs save start-ups, but make every trial of the shrinker cost more. The first run is the likeliest to fail.
  const std::size_t patterns_max = ++runs_ == 1 ? 1 : timed_patterns_max;
  constexpr Duration duration_max = std::chrono::seconds{130};
  SQUALL_ASSERT(!uses_.empty(), "the caller checks that a pattern applies");
  while (round_.empty()) start_round();
  if (has_episodes_) return next_with_episodes();
  std::vector<Use> taken;
  AimedRun run;
  for (; !round_.empty() && taken.size() < patterns_max; round_.erase(round_.begin())) {
    const Use& use = round_.front();
    const PatternStage stage = use.pattern->stage;
    const auto conflicts = [&](const Use& other) {
      if (std::max(stage, other.pattern->stage) == PatternStage::isolated) return true;
      if (rounds_ == 1 && std::max(stage, other.pattern->stage) == PatternStage::alone) return true;
      return other.pattern == use.pattern || (stage == PatternStage::first && other.pattern->stage == stage);
    };
    if (std::ranges::any_of(taken, conflicts)) break;
    std::vector<Use> more = taken;
    more.insert(std::ranges::find_if(more, [&](const Use& other) { return other.pattern->stage > stage; }), use);
    auto [longer, has_work] = lay_out(more);
    if (!taken.empty() && (!has_work || longer.duration > duration_max)) break;
    run = std::move(longer);
    taken = std::move(more);
  }
  if (rounds_ == 1 && patterns_max > 1) add_extra(std::move(taken), run);
  return run;
}

}  // namespace squall::scenarios

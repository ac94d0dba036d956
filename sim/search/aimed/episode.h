// Builds the faults of one pattern. Each has a time or a moment as its trigger, or follows the one before.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "sim/scenario/language/table.h"
#include "sim/search/aimed/program_facts.h"

namespace squall::scenarios {

// An action of the program that can trigger a fault.
struct ProgramMoment {
  std::string_view source;  // a key of `on`
  std::string subject;
  std::int64_t occurrences = 0;  // in the run without faults
};

inline constexpr std::string_view setup_fault_suffix = " setup";

// What a pattern changes in the scenario of its whole run, which it therefore does not share.
struct RunNeeds {
  std::optional<Table> kubernetes{};  // unless the scenario has that table
  Duration token_lifetime{};
  bool deletes_records = false;
};

class Episode {
 public:
  Episode(std::string name, const ProgramFacts& its_program, Duration start, Random stream)
      : program{its_program}, random{stream}, name_{std::move(name)}, start_{start}, end_{start} {}

  // ---- faults with their own trigger ----
  // At the present end of the episode.
  void begin(std::string_view action, const Table& parameters);
  void begin_at_launch(std::string_view action, const Table& parameters);
  // These two target the replica that reaches the moment.
  void begin_at(const ProgramMoment& moment, std::string_view action, Table parameters, std::int64_t times = 1);
  void begin_at_first(const ProgramMoment& moment, std::string_view action, Table parameters);
  void delay_last(Duration delay) { faults_.back().time("delay", delay); }

  void then(Duration delay, std::string_view action, const Table& parameters);
  // Targets the replica that first reaches the moment after the episode's present end.
  void then_at_first(const ProgramMoment& moment, std::string_view action, Table parameters);
  // The faults that `add_faults` adds only prepare the others, so their effect does not count for the pattern.
  void set_up(const auto& add_faults) {
    is_setting_up_ = true;
    add_faults();
    is_setting_up_ = false;
  }
  // Extends the episode while a fault lasts or the program recovers.
  void wait(Duration time) { end_ += time; }

  // Whole milliseconds.
  [[nodiscard]] Duration between(Duration low, Duration high);
  [[nodiscard]] std::string one_of(const std::vector<std::string>& choices);

  // `from` and `to` for all replicas and all brokers.
  [[nodiscard]] Table to_brokers() const;

  [[nodiscard]] const std::vector<Table>& faults() const { return faults_; }
  [[nodiscard]] Duration end() const { return end_; }

  const ProgramFacts& program;
  Random random;
  bool wants_backlog = false;
  bool wants_short_logins = false;
  RunNeeds needs;
  std::size_t turn = 0;  // earlier uses of the pattern

 private:
  [[nodiscard]] Table trigger(const ProgramMoment& moment, std::int64_t count) const;
  [[nodiscard]] bool is_too_short_for_times() const;
  Table& add(std::string_view action, const Table& parameters);

  std::string name_;
  std::string last_fault_name_;
  bool is_setting_up_ = false;
  Duration start_;
  Duration end_;
  std::vector<Table> faults_;
};

}  // namespace squall::scenarios

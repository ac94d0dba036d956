// The steps of `squall doctor` after it has observed the cluster: diagnosis, outlook, history and output.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "tools/doctor/model/report.h"
#include "tools/doctor/reports/history/history_database.h"
#include "tools/squall/doctor/doctor.h"

namespace squall::tools {

[[nodiscard]] doctor::TimeMs doctor_host_time_ms();

// Keeps what the rounds of a watch share. `arguments` must outlive it.
class DoctorRounds {
 public:
  explicit DoctorRounds(const DoctorArguments& arguments) : arguments_{arguments} {}

  // Diagnoses, records, writes the output files and prints.
  [[nodiscard]] std::expected<doctor::Status, std::string> run(doctor::Observations observations);
  // Records and prints a round in which no source could be read. It must not be the first.
  [[nodiscard]] std::expected<doctor::Status, std::string> run_blind(const std::string& why);

 private:
  using Result = std::expected<void, std::string>;

  // Adds a blind spot if a watch keeps reading the same samples.
  void check_for_new_samples(doctor::Report& report);
  [[nodiscard]] Result open_history(const doctor::Report& report);
  [[nodiscard]] Result add_history(doctor::Signals& signals, doctor::Report& report);
  [[nodiscard]] Result write_plan_and_scenario(const doctor::Report& report) const;
  [[nodiscard]] std::expected<doctor::Status, std::string> finish(const doctor::Observation& observation,
                                                                  const doctor::Report& report, const doctor::Signals& signals);

  const DoctorArguments& arguments_;
  std::optional<reports::HistoryDatabase> history_;
  doctor::Signals from_prometheus_;
  std::optional<doctor::TimeMs> prometheus_read_ms_;
  std::optional<doctor::TimeMs> last_round_ms_;
  std::optional<doctor::TimeMs> newest_sample_ms_;
  doctor::TimeMs newest_sample_read_ms_ = 0;  // by the host's clock
};

}  // namespace squall::tools

#include "harness/doctor/doctor.h"

#include <fmt/core.h>

#include "doctor/diagnosis/diagnose.h"
#include "harness/host/exit_codes.h"
#include "reports/doctor/doctor_report.h"

namespace squall::tools {

int doctor_command(const DoctorArguments& arguments) {
  std::expected<doctor::Observation, std::string> observation = doctor::observe(arguments.sources);
  if (!observation) return complain(observation.error(), arguments.json, exit_usage);
  doctor::complete_cluster(*observation);
  const doctor::Report report = doctor::diagnose(*observation);
  fmt::print("{}",
             arguments.json ? reports::doctor_json(report).dump() + "\n" : reports::doctor_text(report, arguments.verbose));
  return report.status() == doctor::Status::healthy ? exit_held : exit_failed;
}

}  // namespace squall::tools

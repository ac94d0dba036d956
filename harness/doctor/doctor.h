// `squall doctor`: diagnoses a live cluster or a file of metrics.
#pragma once

#include "doctor/sources/observe.h"

namespace squall::tools {

struct DoctorArguments {
  doctor::SourceOptions sources;
  bool json = false;
  bool verbose = false;
};

// Returns the exit code: 0 healthy, 1 findings or a partial result, 2 bad usage or unreadable input.
int doctor_command(const DoctorArguments& arguments);

}  // namespace squall::tools

// The results that only a run has whose servers are unmodified programs in virtual time.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/features/servers/server_evidence.h"
#include "sim/programs/recorded_delays.h"

namespace squall::scenarios {

struct UnfiredFault {
  std::string name;
  std::string reason;
};

struct HostedResult {
  ServerEvidence evidence;
  std::vector<std::string> programs;            // labels such as "kafka-4.4.0", in the order of the scenario
  std::map<std::string, std::string> inputs;    // see `supervisor::Host::inputs`; only if requested, or if the run failed
  std::string kept_directory;                   // empty if the logs and data were removed
  std::map<std::string, std::string> platform;  // see `ProgramIdentity`
  std::vector<std::string> ignored_settings;    // keys of the scenario and its properties file that no server applies
  std::string ignored_remedy;                   // empty unless the properties file has such keys
  std::vector<UnfiredFault> unfired_faults;
  std::vector<std::string> thread_dumps;  // the servers that wrote one to their log after a hang
  supervisor::RecordedDelays delays;
};

}  // namespace squall::scenarios

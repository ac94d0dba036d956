// Finds the symptoms, and then runs the rules of the causes on the times that those point to.
#pragma once

#include <vector>

#include "tools/doctor/diagnosis/causes.h"

namespace squall::doctor {

// A finding before its ranking. Its nodes and topics are in its scope, so it refers to no observation.
struct Suspect {
  const Cause* cause = nullptr;
  Finding finding;
  Origin origin = Origin::setting;
  bool is_risk = false;
  bool is_node_fault = false;  // see Candidate
  bool needs_symptom = false;  // it is dropped if it is over and explains nothing
};

struct Examination {
  std::vector<Suspect> suspects;
  std::vector<SkippedCause> not_judged;
};

// `view` is that of `observation`.
[[nodiscard]] Examination examine(const Observation& observation, const ClusterView& view);
// Adds those of `more` whose cause and subject are new.
void add_new_suspects(std::vector<Suspect>& suspects, std::vector<Suspect> more);

}  // namespace squall::doctor

// The checks on the service that clients and operators get: errors, waits, failovers and repeated work.
// harness/service/ and the workloads decide what is a violation, because that depends on the faults of the run.
#pragma once

#include <string>
#include <utility>

#include "harness/verdict/check_list.h"

namespace squall::scenarios {

class ServiceCheck final : public Check {
 public:
  using Check::Check;

  // Counts one comparison. Calls `describe` only for a violation.
  template <class Describe>
  void expect(bool holds, Instant at, const Describe& describe) {
    count();
    if (!holds) violated(at, describe());
  }
};

struct ServiceChecks {
  ServiceChecks() = default;
  explicit ServiceChecks(CheckList& list)
      : responses{list.add<ServiceCheck>("responses_valid",
                                         "A correct client gets no error that the faults so far cannot explain, and no "
                                         "producer id is given out twice.")},
        timely{list.add<ServiceCheck>("timely_when_quiet",
                                      "Without a fault, no request waits for a timeout, and no Fetch waits although records "
                                      "are available.")},
        stable{list.add<ServiceCheck>("stable_when_quiet",
                                      "Without a fault, no server exits or is fenced, no ISR shrinks, no election is held and "
                                      "no session expires.")},
        bounded{list.add<ServiceCheck>("work_bounded",
                                       "No node repeats a request without backoff or without end, and an idle cluster writes "
                                       "no more metadata than its no-op records.")},
        handed_over{list.add<ServiceCheck>("leaders_handed_over",
                                           "A dead broker is fenced after its session timeout, and a controlled shutdown "
                                           "moves the broker's partitions before its own timeout.")},
        conforms{list.add<ServiceCheck>("api_conforms",
                                        "Requests with boundary or invalid arguments get the responses that Kafka or "
                                        "ZooKeeper specifies, in every API version.")},
        granted{list.add<ServiceCheck>("nothing_without_grant",
                                       "No login succeeds without a valid credential, and no request without an ACL that "
                                       "allows it. What every server knows to be granted is not denied.")},
        quotas{list.add<ServiceCheck>("quotas_enforced",
                                      "A client over its quota is told to wait, and is not served before that time.")} {}

  ServiceCheck* responses = nullptr;
  ServiceCheck* timely = nullptr;
  ServiceCheck* stable = nullptr;
  ServiceCheck* bounded = nullptr;
  ServiceCheck* handed_over = nullptr;
  ServiceCheck* conforms = nullptr;
  ServiceCheck* granted = nullptr;
  ServiceCheck* quotas = nullptr;
};

}  // namespace squall::scenarios

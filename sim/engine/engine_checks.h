// The checks on the run itself: its processes, its operator steps and its progress.
#pragma once

#include "sim/verdict/catalogue.h"

namespace squall::scenarios {

inline const CheckInfo nothing_leaks_check{
    "nothing_leaks", CheckKind::safety, Listed::with_inspector,
    "A process exits on request, and has released its fibers, connections, files and locks."};
inline const CheckInfo metadata_loads_check{
    "metadata_loads", CheckKind::safety, Listed::never,
    "A starting server finds its metadata corrupt only if a fault has damaged that server or a controller."};
inline const CheckInfo expected_events_check{"expected_events", CheckKind::safety, Listed::never,
                                             "No server event happens more often than the scenario allows."};
inline const CheckInfo voters_agree_check{"voters_agree", CheckKind::liveness, Listed::never,
                                          "Every requested change of voters completes, and all nodes agree on the voters."};
inline const CheckInfo steps_finish_check{"steps_finish", CheckKind::liveness, Listed::never,
                                          "Every operator step that starts also finishes."};
inline const CheckInfo core_recovers_check{"core_recovers", CheckKind::liveness, Listed::never,
                                           "The cluster recovers while one redundant server is isolated."};
inline const CheckInfo time_moves_check{"time_moves", CheckKind::liveness, Listed::never,
                                        "The cluster never livelocks: virtual time always advances."};
inline const CheckInfo command_succeeds_check{
    "command_succeeds", CheckKind::liveness, Listed::never,
    "The command of `squall serve` exits with code 0, and the session stays within its limits."};
inline const CheckInfo nothing_asserts_check{"nothing_asserts", CheckKind::safety, Listed::never, "No assertion fails."};
inline const CheckInfo run_did_something_check{
    "run_did_something", CheckKind::liveness, Listed::never,
    "The run meets its minimum-activity requirements; otherwise it is inconclusive. Results call this check gate."};
inline const CheckInfo gate_check{"gate", CheckKind::liveness, Listed::never,
                                  "The name under which sweep results list an unmet minimum-activity requirement."};
inline const CheckInfo process_ends_check{"process_ends", CheckKind::liveness, Listed::never,
                                          "In a sweep, the run's process exits normally and within the time limit."};
inline const CheckInfo harness_check{"harness", CheckKind::liveness, Listed::never,
                                     "In a sweep, the run ends without an error in the scenario or in the simulator."};

}  // namespace squall::scenarios

// The checks on the service that clients and operators get: errors, waits, failovers and repeated work.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const CheckInfo responses_valid_check{"responses_valid", CheckKind::safety, Listed::always,
                                             "A correct client gets no error that the faults so far cannot explain, and no "
                                             "producer id is given out twice."};
inline const CheckInfo timely_when_quiet_check{
    "timely_when_quiet", CheckKind::liveness, Listed::always,
    "Without a fault, no request waits for a timeout, and no Fetch waits although records "
    "are available."};
inline const CheckInfo stable_when_quiet_check{
    "stable_when_quiet", CheckKind::liveness, Listed::always,
    "Without a fault, no server exits or is fenced, no ISR shrinks, no election is held and "
    "no session expires."};
inline const CheckInfo work_bounded_check{
    "work_bounded", CheckKind::liveness, Listed::always,
    "No node repeats a request without backoff or without end, and an idle cluster writes "
    "no more metadata than its no-op records."};
inline const CheckInfo leaders_handed_over_check{"leaders_handed_over", CheckKind::liveness, Listed::always,
                                                 "A dead broker is fenced after its session timeout, and a controlled shutdown "
                                                 "moves the broker's partitions before its own timeout."};
inline const CheckInfo recovers_during_fault_check{"recovers_during_fault", CheckKind::liveness, Listed::if_used,
                                                   "While a fault lasts, a lagging follower leaves the ISR, and a silent "
                                                   "leader or controller is replaced, within the configured timeouts."};
inline const CheckInfo api_conforms_check{"api_conforms", CheckKind::safety, Listed::always,
                                          "Requests with boundary or invalid arguments get the responses that Kafka or "
                                          "ZooKeeper specifies, in every API version."};
inline const CheckInfo nothing_without_grant_check{
    "nothing_without_grant", CheckKind::safety, Listed::always,
    "No login succeeds without a valid credential, and no request without an ACL that "
    "allows it. What every server knows to be granted is not denied."};
inline const CheckInfo quotas_enforced_check{"quotas_enforced", CheckKind::safety, Listed::always,
                                             "A client over its quota is told to wait, and is not served before that time."};

// The code of a finding about an API or message, such as "join_group" for "JoinGroup". It stays valid.
[[nodiscard]] inline std::string_view api_finding_code(std::string_view name) {
  static std::set<std::string> codes;
  std::string code;
  for (const char letter : name) {
    const bool starts_word = letter >= 'A' && letter <= 'Z';
    if (starts_word && !code.empty()) code += '_';
    code += starts_word ? static_cast<char>(letter - 'A' + 'a') : letter;
  }
  return *codes.insert(code).first;
}

}  // namespace squall::scenarios

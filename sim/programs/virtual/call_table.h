// How each system call is treated: left to the kernel, handled by the supervisor, absent as in an older kernel, or unsupported.
#pragma once

#include <linux/filter.h>

#include <string>
#include <vector>

#include "sim/programs/virtual/call.h"

namespace squall::supervisor {

using CallHandler = CallState (*)(Call&);

struct HandledCalls {
  CallHandler handler;
  std::vector<long> numbers;
};

// Each is defined in the file of its name.
[[nodiscard]] std::vector<HandledCalls> clock_calls();
[[nodiscard]] std::vector<HandledCalls> file_calls();
[[nodiscard]] std::vector<HandledCalls> poll_calls();
[[nodiscard]] std::vector<HandledCalls> process_calls();
[[nodiscard]] std::vector<HandledCalls> socket_calls();
[[nodiscard]] std::vector<HandledCalls> storage_calls();
[[nodiscard]] std::vector<HandledCalls> transfer_calls();

[[nodiscard]] CallState handle_call(Call& call);
// The seccomp filter that stops a thread at the calls for `handle_call`. `storage` may be null.
[[nodiscard]] std::vector<sock_filter> call_filter(const Storage* storage);
// "the system call mq_open"
[[nodiscard]] std::string call_name(long number);

}  // namespace squall::supervisor

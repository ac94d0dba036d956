// The limit for any broker on this machine: the system calls that move the bytes, without a protocol.
#pragma once

#include "tests/benchmarks/load/options.h"

namespace squall::kafka_load {

// Moves `options.megabytes` through a thread per connection, and prints the time and the threads' CPU time as a line of JSON.
// The client side sends and discards as it does with a broker.
void run_bare_loops(const Options& options);

}  // namespace squall::kafka_load

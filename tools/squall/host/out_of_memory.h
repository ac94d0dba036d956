// Turns a failed allocation into a clear error.
#pragma once

namespace squall::tools {

// From now on a failed allocation prints the likely cause and exits with code 3.
void exit_when_out_of_memory();

}  // namespace squall::tools

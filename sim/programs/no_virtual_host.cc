// Takes the place of virtual/ on other processors.
#include "sim/programs/host.h"

namespace squall::supervisor {

#ifndef __x86_64__
std::expected<std::unique_ptr<Host>, std::string> make_virtual_host(Timer& /*timer*/, HostOptions /*options*/) {
  return std::unexpected("virtual time needs an x86-64 processor; use real time");
}
#endif

}  // namespace squall::supervisor

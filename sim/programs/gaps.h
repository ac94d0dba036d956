// The table of emulation gaps: where a program in virtual time does not get what Linux would give it.
//
// A run's reports name each gap that it touched, among its known differences. To add one, add a row, call `touch_gap` where a
// program meets it, and run tools/docs/generate.py.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/base/reached.h"

namespace squall::supervisor {

// The failures that a gap can cause, although the program is correct on Linux.
enum class GapEffect : std::uint8_t {
  none,       // it can only hide a failure
  no_result,  // a call fails or has no effect, which stops a program that needs it
  any,
};

struct EmulationGap {
  std::string_view name;  // starts with `gap_prefix`
  GapEffect effect;
  std::string_view text;  // what differs, its effect, and what to do
};

inline constexpr std::string_view gap_prefix = "virtual-time-";
// A gap's coverage probe has this prefix, followed by its name.
inline constexpr std::string_view gap_probe_prefix = "regression: ";

inline constexpr auto emulation_gaps = std::to_array<EmulationGap>({
    {"virtual-time-busy-wait", GapEffect::any,
     "A thread kept running without a wait, so time was added to its system calls to end a busy-wait. If it was working, it "
     "was slower than on Linux. Check a missed deadline with --time real."},
    {"virtual-time-computation", GapEffect::any,
     "A thread computed for 10 s of CPU time without a system call, so it was preempted at a random instruction. Its process "
     "then took time to compute: as on Linux for a minute, and 20 times as much after that. The seed alone may not repeat "
     "the run. A bundle repeats the preemptions of applications, but not those of servers."},
    {"virtual-time-system-call", GapEffect::any,
     "A program used a system call or a feature that virtual time lacks. The run's problems name it. If the program cannot do "
     "without it, use --time real."},
    {"virtual-time-random-addresses", GapEffect::none,
     "Address randomisation could not be turned off for the server programs, so the run may not repeat exactly. Check it with "
     "--verify. In Docker, --security-opt seccomp=unconfined removes this limit."},
    {"virtual-time-old-kernel", GapEffect::no_result,
     "A program tried io_uring, openat2 or a system call newer than Linux 5.11, and got ENOSYS. Most programs then use an "
     "older "
     "call. If this one cannot, use --time real."},
    {"virtual-time-cpu-timer", GapEffect::any,
     "A program set a timer on its CPU time, as a profiler does. Computing takes no virtual time, so the timer never fires. If "
     "the program relies on it, use --time real."},
    {"virtual-time-copied-file", GapEffect::any,
     "Squall copied a file that was open or watched: one from before the run that changed, or one that moved between the run "
     "and the host. Its descriptors, mappings and watchers may still use the original. To avoid this, `touch` the file in "
     "`setup`, and keep it in the working directory."},
    {"virtual-time-closed-network", GapEffect::any,
     "A program tried to reach a host or a socket outside the run, which fails. The run's problems name it. Run that service "
     "as another [[application]], or use --time real."},
    {"virtual-time-socket-kind", GapEffect::no_result,
     "A program asked for a socket other than TCP, UDP, Unix or routing netlink, or sent a netlink request for more than "
     "links, addresses and routes. The call failed. If the program needs it, use --time real."},
    {"virtual-time-socket-option", GapEffect::no_result,
     "A program used a socket option or flag that has no effect in virtual time, such as a multicast group, packet "
     "information, urgent data or the limit of a listener's backlog. If the program relies on it, use --time real."},
    {"virtual-time-socket-reuse", GapEffect::any,
     "Bytes arrived after shutdown(SHUT_RD) and were dropped, or a non-blocking socket connected again after a failure and "
     "left "
     "its epoll sets. Linux keeps both. If the program waits for that socket, use --time real."},
    {"virtual-time-udp", GapEffect::none,
     "A program sent UDP datagrams to another machine. They arrive at once, and no network fault affects them, so a failure "
     "detector that uses UDP does not notice a partition."},
    {"virtual-time-peer-address", GapEffect::no_result,
     "A connection from another machine appeared to come from the loopback address, as through a proxy. A rule that depends on "
     "the client's address, or a listener on the wrong address, is not tested. To keep the address, connect to a replica's own "
     "name, such as db-1."},
    {"virtual-time-date", GapEffect::no_result,
     "A program opened a file that is newer than the run's date, so a certificate in it may not be valid yet. Remove run.date "
     "or --date, or set a later one."},
    {"virtual-time-statistics", GapEffect::no_result,
     "A program read TCP_INFO, or the kernel's memory or network statistics. Their figures are fixed, so a decision that "
     "depends on them is not tested. Check it with --time real."},
});

template <PointName Name>
void touch_gap() {
  static_assert(std::ranges::count(emulation_gaps, std::string_view{Name.text}, &EmulationGap::name) == 1);
  constexpr auto probe = [] {
    PointName<gap_probe_prefix.size() + sizeof Name.text> joined{{0}};
    std::ranges::copy(Name.text, std::ranges::copy(gap_probe_prefix, joined.text).out);
    return joined;
  }();
  reached<probe>();
}

}  // namespace squall::supervisor

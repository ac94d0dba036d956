#include "tools/squall/host/cpu_time.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace squall::tools {

// `getrusage` counts a program only after its run has exited.
std::chrono::duration<double> cpu_time_with_children() {
  std::map<pid_t, std::vector<pid_t>> children;
  std::map<pid_t, std::int64_t> ticks;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{"/proc", error}; entry != end(entry); entry.increment(error)) {
    const std::string name = entry->path().filename();
    std::string line;
    if (name.find_first_not_of("0123456789") != std::string::npos || !std::getline(std::ifstream{entry->path() / "stat"}, line))
      continue;
    const pid_t process = std::stoi(name);
    std::istringstream fields{line.substr(line.rfind(')') + 1)};
    char state = 0;
    pid_t parent = 0;
    fields >> state >> parent;
    children[parent].push_back(process);
    // Fields 14 to 17 are the user and system times of the process and of its reaped children.
    std::int64_t value = 0;
    for (int field = 5; field <= 17 && fields >> value; ++field) ticks[process] += field >= 14 ? value : 0;
  }
  std::int64_t total = 0;
  for (std::vector<pid_t> left{::getpid()}; !left.empty();) {
    const pid_t process = left.back();
    left.pop_back();
    total += ticks[process];
    if (const auto own = children.extract(process)) left.insert(left.end(), own.mapped().begin(), own.mapped().end());
  }
  return std::chrono::duration<double>{static_cast<double>(total) / static_cast<double>(::sysconf(_SC_CLK_TCK))};
}

}  // namespace squall::tools

// The key `hosts` of applications.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Each further name gets the address of the name that it stands for. A broker's own name keeps its address.
[[nodiscard]] inline std::map<std::string, std::uint32_t> with_host_aliases(const Scenario& scenario,
                                                                            std::map<std::string, std::uint32_t> addresses) {
  for (const ApplicationSpec& application : scenario.applications) {
    for (const auto& [alias, name] : application.hosts) {
      if (addresses.contains(name)) addresses.emplace(alias, addresses.at(name));  // Squall's registry adds its own
    }
  }
  return addresses;
}

}  // namespace squall::scenarios

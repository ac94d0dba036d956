// Class data sharing archives, which make each start of a Java application cheaper during a search.
//
// An archive changes the thread schedule. It is therefore created in virtual time, and a failure that used one needs it to
// replay.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/scenario/language/scenario.h"
#include "tools/squall/test/search_limits.h"

namespace squall::tools {

class ClassArchives {
 public:
  ClassArchives() = default;
  ~ClassArchives();  // deletes the files that were not kept
  ClassArchives(const ClassArchives&) = delete;
  ClassArchives& operator=(const ClassArchives&) = delete;

  // Archives the classes that a run of `training` loads. An application gets no archive if its command or its JVM allows none.
  void create(const scenarios::Scenario& training, const std::string& directory, const SearchLimits& limits);
  void add_to(scenarios::Scenario& scenario) const;
  [[nodiscard]] std::vector<std::string> used_by(const scenarios::Scenario& scenario) const;
  void keep(const std::string& path) { kept_.push_back(path); }

 private:
  std::map<std::string, std::string> paths_;  // by application
  std::vector<std::string> kept_;
};

}  // namespace squall::tools

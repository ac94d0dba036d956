// The identity of a build, for `--version` and for replay bundles.
#pragma once

#include <string>

#include "core/base/build_stamp.h"

namespace squall::tools {

struct BuildInfo {
  std::string version;
  std::string commit;  // the full hash; empty if unknown
  SourceState source = SourceState::unverified;

  bool operator==(const BuildInfo&) const = default;

  // For example "commit 3d2104a9c1f0", "commit 3d2104a9c1f0, dirty" or "commit unknown".
  [[nodiscard]] std::string revision() const {
    if (commit.empty()) return "commit unknown";
    const char* state = source == SourceState::clean ? "" : source == SourceState::dirty ? ", dirty" : ", unverified";
    return "commit " + commit.substr(0, 12) + state;
  }
  // For example "0.1.0 (commit 3d2104a9c1f0)".
  [[nodiscard]] std::string to_string() const { return version + " (" + revision() + ")"; }
};

[[nodiscard]] inline BuildInfo this_build() { return {build_stamp.version, build_stamp.commit, build_stamp.source}; }

}  // namespace squall::tools

// The constants that tools/version/stamp.py generates. This header includes nothing, because their file is compiled after every
// commit.
#pragma once

namespace squall::tools {

enum class SourceState : unsigned char {
  clean,       // all tracked files equal the commit
  dirty,       // a tracked file has uncommitted changes
  unverified,  // built from an archive, or without git
};

struct BuildStamp {
  const char* version;
  const char* commit;
  SourceState source;
  const char* kind = "";  // for example "quick (clang 19.1.7)"
};

extern const BuildStamp build_stamp;

}  // namespace squall::tools

// Adapts the Java programs of a run to virtual time: their jars get a fixed path, and their JVMs start from a class archive.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/targets/hosted/program_set.h"

namespace squall::scenarios {

struct JavaProgram {
  const Launcher* launcher = nullptr;
  std::string program;            // as in `ProgramChoice`
  std::vector<std::string> jars;  // as this process sees them
  // The path at which the JVM sees their directory. Its length affects the garbage collections, and so the run.
  std::string mount;
  std::string archive_directory{};  // empty: there is no class archive
  CommandLine options{};
};

inline constexpr std::string_view class_archive_name = "classes.jsa";

// They have no class archive yet.
[[nodiscard]] std::vector<JavaProgram> java_programs_of(const ProgramSet& programs);
// For `supervisor::HostOptions::mounts`.
[[nodiscard]] std::map<std::string, std::string> java_mounts(const std::vector<JavaProgram>& programs);
// Returns the command of a launcher without Java unchanged.
[[nodiscard]] CommandLine adapt_java_command(const std::vector<JavaProgram>& programs, const Launcher& launcher,
                                             CommandLine command);

}  // namespace squall::scenarios

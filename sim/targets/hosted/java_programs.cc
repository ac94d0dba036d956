#include "sim/targets/hosted/java_programs.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

namespace squall::scenarios {
namespace {

std::string archive_mount_of(const JavaProgram& java) { return java.mount + "-classes"; }

// A relative link could lead out of the mounted directory.
std::string mounted_jar(const JavaProgram& java, const std::filesystem::path& jar) {
  std::error_code ignored;
  return std::filesystem::is_symlink(jar, ignored) ? jar : java.mount / jar.filename();
}

}  // namespace

std::vector<JavaProgram> java_programs_of(const ProgramSet& programs) {
  std::vector<JavaProgram> all;
  for (const ProgramSet::Entry& entry : programs.entries()) {
    const CommandLine command = entry.launcher->java_command();
    if (command.empty()) continue;
    JavaProgram java{.launcher = entry.launcher.get(),
                     .program = entry.program,
                     .jars = {},
                     .mount = "/run/programs/" + entry.launcher->label()};
    while (std::ranges::count(all, java.mount, &JavaProgram::mount) > 0) java.mount += "+";
    std::istringstream class_path{command.back()};
    for (std::string jar; std::getline(class_path, jar, ':');) java.jars.push_back(jar);
    all.push_back(std::move(java));
  }
  return all;
}

std::map<std::string, std::string> java_mounts(const std::vector<JavaProgram>& programs) {
  std::map<std::string, std::string> mounts;
  for (const JavaProgram& java : programs) {
    mounts[java.mount] = std::filesystem::path{java.jars.front()}.parent_path();
    if (!java.archive_directory.empty()) mounts[archive_mount_of(java)] = java.archive_directory;
  }
  return mounts;
}

CommandLine adapt_java_command(const std::vector<JavaProgram>& programs, const Launcher& launcher, CommandLine command) {
  const auto java = std::ranges::find(programs, &launcher, &JavaProgram::launcher);
  if (java == programs.end()) return command;
  std::string class_path;
  for (const std::string& jar : java->jars) class_path += (class_path.empty() ? "" : ":") + mounted_jar(*java, jar);
  std::ranges::replace(command, launcher.java_command().back(), class_path);

  CommandLine options = java->options;
  options.insert(options.end(), {"-XX:-UseDynamicNumberOfCompilerThreads",  // saves a system call for each compiled method
                                 "-XX:+UseTransparentHugePages",  // the JVMs of a run take turns on one core, and share its TLB
                                 "-Duser.name=kafka", "-Duser.home=."});  // keep the host's user out of the run
  if (!java->archive_directory.empty()) {
    options.push_back(fmt::format("-XX:SharedArchiveFile={}/{}", archive_mount_of(*java), class_archive_name));
  }
  command.insert(command.begin() + 1, options.begin(), options.end());  // the user's options follow, and win
  return command;
}

}  // namespace squall::scenarios

// Starts a dynamically linked program of an image with the image's own loader.
//
// The kernel would look for the loader among the host's files. So it executes the loader alone, and the supervisor then adds
// the program to the new process, as the kernel would have. The arguments stay as they are.
#pragma once

#include <string>

#include "sim/programs/virtual/tracee.h"

namespace squall::supervisor {

// Empty if the kernel has loaded the process's program.
struct LoadedProgram {
  std::string name{};  // as given to execve
  std::string path{};  // as programs see it, without links
  std::string real{};
};

// The loader that a 64-bit ELF file names. Empty for any other file.
[[nodiscard]] std::string elf_interpreter_of(const std::string& real_path);
// Call when the loader is about to start, after `Tracee::map_scratch`. Returns whether it succeeded.
[[nodiscard]] bool load_program(Tracee& tracee, const LoadedProgram& program);

}  // namespace squall::supervisor

// `squall-broker zookeeper`: one server of a ZooKeeper-compatible ensemble.
#pragma once

#include <string>

#include "core/runtime/linux/linux_world.h"

namespace squall::tools {

// Prints the warnings and errors of a zoo.cfg, and writes nothing. Returns the program's exit code.
int check_zookeeper_config(const std::string& config_file);

// Serves until it is told to stop; the program's exit code. Problems are named on standard error, by file and line.
int serve_zookeeper(const std::string& config_file, runtime::LinuxOptions options);

}  // namespace squall::tools

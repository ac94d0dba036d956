// The command `serve`, and the part of `replay` that repeats a served run.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

#include "sim/serve/serve_address.h"
#include "sim/serve/session.h"
#include "tools/squall/commands/commands.h"
#include "tools/squall/host/bundle.h"

namespace squall::tools {

struct ServeArguments {
  RunArguments run;
  std::vector<std::string> command;
  std::string listen = "127.0.0.1";
  std::string advertise;
  std::uint16_t first_port = 0;
  std::uint16_t control_port = 0;
  std::string timeout;
  std::string memory_limit = "4GiB";
  std::string ready_file;
};

// Returns an exit code.
[[nodiscard]] int serve_command(const ServeArguments& arguments);

// What a served run adds to the output of a run.
struct ServedOutput {
  std::vector<scenarios::ExtensionReport> reports;
  const Recording* recording = nullptr;
};

// The parts of the harness that take part in every served run, live or replayed.
[[nodiscard]] scenarios::ServeExtensions serve_extensions(const scenarios::ServeAddress& address = {},
                                                          std::uint16_t control_port = 0);

// A served run that takes its input from a recording.
class ServedReplay {
 public:
  // The recording must outlive the replay.
  explicit ServedReplay(const Recording& recording) : recording_{recording}, outside_{recording.blocks} {}

  [[nodiscard]] std::expected<scenarios::RunResult, scenarios::LanguageError> run(const scenarios::Scenario& scenario,
                                                                                  scenarios::RunOptions options);
  [[nodiscard]] ServedOutput conclude(scenarios::RunResult& result) { return {session_.conclude(result), &recording_}; }

 private:
  const Recording& recording_;
  scenarios::RecordedOutside outside_;
  scenarios::ServeExtensions extensions_ = serve_extensions();
  scenarios::ServeSession session_{outside_, extensions_};
};

}  // namespace squall::tools

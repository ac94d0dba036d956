// Groups runs that failed in the same way.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "reports/database/database.h"

namespace squall::reports {

// Replaces each number (with its sign and unit), list of numbers and hash in `message` by '#'.
[[nodiscard]] std::string message_pattern(std::string_view message);

// Runs with the same scenario, verdict, check and message pattern. Never empty.
using FailureGroup = std::vector<const RunRow*>;

// Skips runs that passed. Groups and their members keep the order of `runs`.
[[nodiscard]] std::vector<FailureGroup> group_failures(std::span<const RunRow> runs);

// "3, 4, 9, 12, 15 and 20 more"
[[nodiscard]] std::string seed_list(const FailureGroup& group);

// A shell line such as "squall replay 'a@1#0f'". `target` is a run id or a bundle's path.
[[nodiscard]] std::string command_line(std::string_view program, std::string_view subcommand, std::string_view target);

// A file name for a run's bundle that needs no quoting.
[[nodiscard]] std::string bundle_file_name(const RunKey& key);

}  // namespace squall::reports

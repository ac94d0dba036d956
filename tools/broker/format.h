// The command line of `squall-broker format`, which is that of `kafka-storage format`, and the format at a container's start.
#pragma once

#include <CLI/CLI.hpp>

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/setting_list.h"
#include "broker/storage/format_options.h"

namespace squall::tools {

struct FormatArguments {
  broker::FormatOptions options;
  std::vector<std::string> features;
  std::string release;
  bool standalone = false;
  bool no_initial_controllers = false;
};

CLI::App* add_format(CLI::App& app, FormatArguments& into);
// Rewrites the forms of Kafka's parser after the word `format`: `-t=ID`, a unique prefix of an option, and `@FILE`.
// Throws CLI::FileError if such a file is unreadable.
[[nodiscard]] std::vector<std::string> with_standard_format_options(const CLI::App& format, std::vector<std::string> words);
[[nodiscard]] std::expected<broker::FormatOptions, std::string> format_options(const FormatArguments& given);

// Empty if the node needs no format.
[[nodiscard]] std::optional<broker::FormatOptions> automatic_format_options(const broker::BrokerConfig& config,
                                                                            const broker::AutomaticFormat& plan);

}  // namespace squall::tools

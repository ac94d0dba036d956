#include "tools/squall/doctor/command_config.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "broker/config/client_config.h"

namespace squall::tools {
namespace {

std::expected<std::string, std::string> read_command_config_file(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  std::ostringstream text;
  if (in) (void)in.peek();  // a directory opens like a file
  if (!in) return std::unexpected(std::generic_category().message(errno));
  text << in.rdbuf();
  return text.str();
}

}  // namespace

std::expected<doctor::SourceOptions, std::string> with_command_config(doctor::SourceOptions options, const std::string& path) {
  if (options.bootstrap_servers.empty()) return std::unexpected("--command-config needs --bootstrap-server");
  auto text = read_command_config_file(path);
  if (!text) return std::unexpected(fmt::format("--command-config: cannot read {}: {}", path, text.error()));
  broker::ConfigSource source{.file = path, .text = *std::move(text), .overrides = {}, .read_file = read_command_config_file};
  for (char* const* entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable{*entry};
    const std::size_t equals = variable.find('=');
    if (equals != std::string_view::npos) source.environment.emplace(variable.substr(0, equals), variable.substr(equals + 1));
  }
  auto config = broker::parse_client_config(source);
  if (!config) return std::unexpected(std::move(config.error()));
  options.client_properties = std::move(config->properties);
  options.jaas_file = std::move(config->jaas_file);
  return options;
}

}  // namespace squall::tools

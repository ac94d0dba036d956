#include "broker/config/environment.h"

#include <algorithm>
#include <array>

#include "broker/config/config_keys.h"

namespace squall::broker {

std::optional<std::string> key_of_variable(std::string_view variable) {
  constexpr auto jvm_variables = std::to_array<std::string_view>(
      {"KAFKA_GC_LOG_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JMX_HOSTNAME", "KAFKA_JMX_OPTS", "KAFKA_JMX_PORT",
       "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_LOG4J_LOGGERS", "KAFKA_LOG4J_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_OPTS",
       "KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_VERSION"});
  const std::string_view prefix = variable.starts_with("KAFKA_CFG_") ? "KAFKA_CFG_" : "KAFKA_";
  if (!variable.starts_with(prefix) || std::ranges::count(jvm_variables, variable) > 0) return std::nullopt;
  variable.remove_prefix(prefix.size());
  std::string key;
  while (!variable.empty()) {
    constexpr std::string_view separators = "._-";
    const auto underscores = std::min<std::size_t>({variable.find_first_not_of('_'), variable.size(), separators.size()});
    key += underscores == 0 ? variable.front() : separators[underscores - 1];
    variable.remove_prefix(std::max<std::size_t>(underscores, 1));
  }
  return lower_case(key);
}

}  // namespace squall::broker

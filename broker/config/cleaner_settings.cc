#include "broker/config/cleaner_settings.h"

#include <algorithm>

#include "broker/config/config_keys.h"
#include "broker/config/stored_settings.h"

namespace squall::broker {

log::CleanerSettings resolve_cleaner_settings(const BrokerConfig& config, const ConfigValues& node,
                                              const ConfigValues& cluster) {
  const auto text = [&](std::string_view key) { return dynamic_value(key, node, cluster, config).value_or(""); };
  const auto integer = [&](std::string_view key) { return parse_integer(text(key)).value_or(0); };
  return {.workers = config.boolean("log.cleaner.enable") ? integer("log.cleaner.threads") : 0,
          .backoff_ms = integer("log.cleaner.backoff.ms"),
          .dedupe_buffer_bytes = integer("log.cleaner.dedupe.buffer.size"),
          .load_factor_ppm = scaled_decimal(text("log.cleaner.io.buffer.load.factor"), ppm_digits),
          .io_buffer_bytes = integer("log.cleaner.io.buffer.size"),
          .io_bytes_per_second_max = std::max<std::int64_t>(scaled_decimal(text("log.cleaner.io.max.bytes.per.second"), 0), 1)};
}

}  // namespace squall::broker

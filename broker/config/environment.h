// `KAFKA_*` environment variables, as Apache Kafka's container image reads them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace squall::broker {

// KAFKA_NUM_PARTITIONS is `num.partitions`. Two underscores stand for '_', and three for '-'. The prefix KAFKA_CFG_ of other
// images works too. Empty for any other variable, and for those that configure the JVM or its logging.
[[nodiscard]] std::optional<std::string> key_of_variable(std::string_view variable);

}  // namespace squall::broker

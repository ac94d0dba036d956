// The security settings among Kafka's client properties, as a `--command-config` file has them.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/client/security.h"

namespace squall::client {

using ClientProperties = std::map<std::string, std::string, std::less<>>;

// May wait: it reads key stores. Null for PLAINTEXT. Keys other than `security.protocol`, `ssl.*` and `sasl.*` are ignored.
// `jaas_file` is the text of a JAAS file, whose KafkaClient section applies if `sasl.jaas.config` is unset. An error starts
// with the key, and contains no secret.
[[nodiscard]] std::expected<std::shared_ptr<Security>, std::string> security_from_properties(runtime::World& world,
                                                                                             const ClientProperties& properties,
                                                                                             std::string_view jaas_file = {});

}  // namespace squall::client

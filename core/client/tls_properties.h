// Turns Kafka's `ssl.*` properties into TLS settings, for clients and brokers.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/runtime/tls.h"
#include "core/runtime/world.h"

namespace squall::client {

// Returns the value of a key such as "ssl.keystore.location", or nothing if it is not set. Kafka's defaults then apply.
using TlsPropertyLookup = std::function<std::optional<std::string>(std::string_view key)>;

// May wait: it reads the stores through `world`. Leaves `client_auth` and `use_kernel` to the caller. An error starts with the
// key and contains no secret.
[[nodiscard]] std::expected<runtime::TlsSettings, std::string> read_tls_settings(runtime::World& world,
                                                                                 const TlsPropertyLookup& lookup);

// May wait. Reads and loads the settings of a client. Share the result between its connections.
[[nodiscard]] std::expected<std::shared_ptr<runtime::TlsContext>, std::string> create_tls_context(
    runtime::World& world, const TlsPropertyLookup& lookup);

}  // namespace squall::client

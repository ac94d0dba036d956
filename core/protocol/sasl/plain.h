// SASL/PLAIN (RFC 4616).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "core/protocol/sasl/exchange.h"

namespace squall::protocol::sasl {

using Passwords = std::map<std::string, std::string, std::less<>>;  // by user

[[nodiscard]] std::string plain_message(std::string_view user, std::string_view password);
// The exchange has this one step. Error messages are Kafka's.
[[nodiscard]] ServerStep check_plain_message(std::string_view message, const Passwords& passwords);

}  // namespace squall::protocol::sasl

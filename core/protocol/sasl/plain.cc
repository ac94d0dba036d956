#include "core/protocol/sasl/plain.h"

#include <fmt/format.h>

#include "core/protocol/sasl/crypto.h"

namespace squall::protocol::sasl {

std::string plain_message(std::string_view user, std::string_view password) {
  return fmt::format("{0}{1}{0}{2}", '\0', user, password);
}

ServerStep check_plain_message(std::string_view message, const Passwords& passwords) {
  const auto fields = split_fields(message, '\0', 4);
  if (fields.size() != 3) {
    return failed_step("malformed message",
                       fmt::format("Invalid SASL/PLAIN response: expected 3 tokens, got {}", fields.size()));
  }
  const std::string_view authorization_id = fields[0];
  const std::string_view user = fields[1];
  const std::string_view password = fields[2];
  if (user.empty()) return failed_step("no user name", "Authentication failed: username not specified");
  if (password.empty()) return failed_step("no password", "Authentication failed: password not specified");
  const auto found = passwords.find(user);
  const bool known = found != passwords.end();
  // An unknown user costs a comparison too.
  const bool matches = secrets_equal(as_bytes(password), known ? as_bytes(found->second) : ByteView{});
  if (!known || !matches) {
    return failed_step(known ? "wrong password" : "unknown user", "Authentication failed: Invalid username or password");
  }
  if (!authorization_id.empty() && authorization_id != user) {
    return failed_step("the authorization id is not the user",
                       "Authentication failed: Client requested an authorization id that is different from username");
  }
  return {.outcome = ServerStep::Outcome::success, .user = std::string{user}};
}

}  // namespace squall::protocol::sasl

// The OAuth token of one login. A fiber fetches the next token after 80% of the lifetime, so a login waits for the provider
// only if there is no valid token. A token without a known lifetime, such as one from a file, is fetched for each login.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "core/client/sasl_login.h"
#include "core/runtime/world.h"

namespace squall::client {

class TokenSource {
 public:
  TokenSource(runtime::World& world, TokenEndpoint endpoint);
  // Cancels the fiber without waiting. No call of `get` may be in progress.
  ~TokenSource();
  TokenSource(const TokenSource&) = delete;
  TokenSource& operator=(const TokenSource&) = delete;

  // May wait. Concurrent calls share one request.
  [[nodiscard]] std::expected<std::string, std::string> get();
  // A login has failed, perhaps because the token's key was withdrawn. The next `get` waits briefly for a new token.
  void note_rejection();

 private:
  struct State;
  void start_fiber();

  std::shared_ptr<State> state_;  // shared with the fiber
};

}  // namespace squall::client

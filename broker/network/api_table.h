// The APIs that a listener serves. The ApiVersions response is generated from this table.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <type_traits>
#include <vector>

#include "broker/network/access.h"
#include "broker/network/request_context.h"

namespace squall::broker {

class Authorizer;

struct ApiHandler {
  using Handle = std::function<Disposition(RequestContext&)>;

  std::int16_t key = 0;
  std::int16_t min = 0;
  std::int16_t max = 0;
  // What ApiVersions claims as the lowest version; differs from `min` for Produce alone (KAFKA-18659).
  std::int16_t advertised_min = 0;
  Access access;
  Handle handle{};
  // Responds with one error for everything in the request; empty if the API has no such response.
  std::function<Disposition(RequestContext&, protocol::ErrorCode)> refuse{};
};

// Binds a handler function to the subsystems that it uses. They must outlive the table.
template <class... Subsystems>
[[nodiscard]] ApiHandler::Handle bind_handler(Disposition (*handle)(RequestContext&, Subsystems&...),
                                              std::type_identity_t<Subsystems>&... subsystems) {
  return [handle, &subsystems...](RequestContext& context) { return handle(context, subsystems...); };
}

// Invariant: `handlers_` is sorted by key, and no key occurs twice.
class ApiTable {
 public:
  // Must not be called once requests are served: it invalidates the results of `find`.
  void add(ApiHandler handler);
  // Routes the requests of all handlers so far through `interceptor`. Must not be called once requests are served.
  void intercept(const std::function<Disposition(RequestContext&, const ApiHandler&)>& interceptor);
  // Until the node has started, a request for any other API closes the connection. By default all are served.
  void set_startup_apis(std::vector<std::int16_t> keys) { startup_keys_ = std::move(keys); }
  // For `enforce_access`, after the last `add`. The authorizer outlives the table.
  void set_authorizer(Authorizer& authorizer) { authorizer_ = &authorizer; }

  // Null if the node has none: then every request is permitted.
  [[nodiscard]] Authorizer* authorizer() const { return authorizer_; }
  [[nodiscard]] std::span<const ApiHandler> handlers() const { return handlers_; }
  // Null if the API is not served.
  [[nodiscard]] const ApiHandler* find(std::int16_t key) const {
    const auto index = static_cast<std::size_t>(key);
    return key >= 0 && index < by_key_.size() && by_key_[index] != absent ? &handlers_[by_key_[index]] : nullptr;
  }
  [[nodiscard]] bool serves_while_starting(std::int16_t key) const;

 private:
  static constexpr std::uint16_t absent = UINT16_MAX;

  std::vector<ApiHandler> handlers_;
  std::vector<std::uint16_t> by_key_;  // indexes into `handlers_`
  std::optional<std::vector<std::int16_t>> startup_keys_;
  Authorizer* authorizer_ = nullptr;
};

}  // namespace squall::broker

#include "broker/network/api_table.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace squall::broker {

void ApiTable::add(ApiHandler handler) {
  SQUALL_ASSERT(handler.key >= 0 && find(handler.key) == nullptr, "each API has one handler");
  SQUALL_ASSERT(authorizer_ == nullptr, "a handler that is added later would not be protected");
  SQUALL_ASSERT(handler.access.kind() != Access::Kind::on_cluster || handler.refuse != nullptr, "a denial needs a response");
  by_key_.resize(std::max(by_key_.size(), static_cast<std::size_t>(handler.key) + 1), absent);
  const auto place = std::ranges::upper_bound(handlers_, handler.key, {}, &ApiHandler::key);
  const auto first_moved = static_cast<std::size_t>(place - handlers_.begin());
  handlers_.insert(place, std::move(handler));
  for (std::size_t i = first_moved; i < handlers_.size(); ++i) {
    by_key_[static_cast<std::size_t>(handlers_[i].key)] = static_cast<std::uint16_t>(i);
  }
}

void ApiTable::intercept(const std::function<Disposition(RequestContext&, const ApiHandler&)>& interceptor) {
  for (ApiHandler& handler : handlers_) {
    handler.handle = [interceptor, original = handler](RequestContext& context) { return interceptor(context, original); };
  }
}

bool ApiTable::serves_while_starting(std::int16_t key) const {
  return !startup_keys_ || std::ranges::find(*startup_keys_, key) != startup_keys_->end();
}

}  // namespace squall::broker

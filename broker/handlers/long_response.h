// Responses that list all groups, transactions or producers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "broker/network/request_context.h"
#include "core/runtime/pacer.h"

namespace squall::broker {

// May wait. Like `context.answer`, but a job encodes and frees a response with many entries.
template <class Response>
[[nodiscard]] Disposition answer_long(RequestContext& context, std::size_t entries, Response& response) {
  response.throttle_time_ms = static_cast<std::int32_t>(context.throttle.count());
  const bool is_encoded = runtime::compute_if_large(context.world, entries, [&] {
    if (!encode(context.response, context.version, response)) return false;
    response = Response{};
    return true;
  });
  return is_encoded ? Disposition::respond : context.answer(response);  // which fails too, and reports why
}

}  // namespace squall::broker

// `World::http` with libcurl. The library is loaded at the first request, because it and its dependencies would slow down every
// start of both programs.
#pragma once

#include <expected>
#include <string>

#include "runtime/http.h"
#include "runtime/linux/offload.h"
#include "runtime/world.h"

namespace squall::runtime {

// May wait. libcurl works on `pool` in short steps, so a slow server occupies no thread and the fiber can be cancelled.
[[nodiscard]] std::expected<HttpResponse, std::string> perform_http(World& world, Offload& pool, const HttpRequest& request);

}  // namespace squall::runtime

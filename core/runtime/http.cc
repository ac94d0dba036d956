#include "core/runtime/http.h"

#include "core/runtime/world.h"

namespace squall::runtime {

std::expected<HttpResponse, std::string> World::http(const HttpRequest& /*request*/) {
  return std::unexpected("HTTP is not available");
}

}  // namespace squall::runtime

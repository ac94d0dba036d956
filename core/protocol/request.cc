#include "core/protocol/request.h"

#include "core/protocol/api.h"

namespace squall::protocol {

DecodeResult decode_request_header(Reader& reader, RequestHeader& out) {
  Reader peek{reader.rest()};
  const auto key = peek.integer<std::int16_t>();
  const auto version = peek.integer<std::int16_t>();
  const ApiInfo* api = api_info(key);
  // Both header versions begin as version 1 does, which tells enough of a request that is not known.
  const bool known = !peek.failed() && api != nullptr && api->request_min <= version && version <= api->request_max;
  return decode(reader, known && version >= api->first_flexible ? 2 : 1, out);
}

}  // namespace squall::protocol

// Separate from request.cc because it needs the codec of every API, and the programs link only those that they use.
#include "core/protocol/request.h"

namespace squall::protocol {

DecodeResult decode_any_request(ByteView frame) {
  Reader reader{frame};
  RequestHeader header;
  if (DecodeResult read = decode_request_header(reader, header); !read) return read;
  if (DecodeResult read = decode_request_body(reader, header.request_api_key, header.request_api_version); !read) return read;
  if (reader.remaining() > 0) reader.fail("bytes after the request");
  return reader.result();
}

}  // namespace squall::protocol

// For a handler that responds to a part of a request itself, and passes the rest on.
#pragma once

#include "broker/network/api_table.h"

namespace squall::broker {

// May wait. Runs `next` as if the client had sent `request`. `context.body` must be unread.
template <class Request, class Response>
[[nodiscard]] Disposition serve_instead(RequestContext& context, const ApiHandler::Handle& next, const Request& request,
                                        Response& response) {
  const ByteView header = context.frame.first(context.frame.size() - context.body.rest().size());
  ByteBuffer frame;
  protocol::Writer frame_writer{frame};
  frame_writer.raw(header);
  if (!encode(frame_writer, context.version, request)) return Disposition::close;
  frame_writer.finish();
  protocol::Reader body{ByteView{frame}.subspan(header.size())};
  ByteBuffer output;
  protocol::Writer writer{output};
  RequestContext inner{.world = context.world,
                       .metrics = context.metrics,
                       .apis = context.apis,
                       .connection = context.connection,
                       .api_key = context.api_key,
                       .version = context.version,
                       .correlation_id = context.correlation_id,
                       .client_id = context.client_id,
                       .frame = frame,
                       .body = body,
                       .response = writer,
                       .files = context.files,
                       .scratch = context.scratch,
                       .slot = context.slot,
                       .pipeline = context.pipeline,
                       .quotas = context.quotas,
                       .throttle = context.throttle};
  if (const Disposition outcome = next(inner); outcome != Disposition::respond) return outcome;
  context.throttle = inner.throttle;
  writer.finish();
  protocol::Reader reader{ByteView{output}};
  return decode(reader, context.version, response) ? Disposition::respond : Disposition::close;
}

}  // namespace squall::broker

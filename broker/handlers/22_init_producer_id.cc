// InitProducerId, for idempotent producers: a fresh id with epoch 0. Transactional ids need a coordinator, which is not served.
#include "broker/control/producer_ids.h"
#include "broker/handlers/handler.h"
#include "protocol/messages/init_producer_id.h"

namespace squall::broker {
namespace init_producer_id_api {
namespace {

using protocol::ErrorCode;

Disposition handle(RequestContext& context, ProducerIds& producer_ids) {
  protocol::InitProducerIdRequest request;
  if (!context.decode_body(request)) return Disposition::close;
  context.slot.release();  // the controller may be long in coming
  protocol::InitProducerIdResponse response;
  response.producer_id = -1;
  response.producer_epoch = -1;
  if (request.transactional_id) {
    response.error_code =
        wire(request.transactional_id->empty() ? ErrorCode::invalid_request : ErrorCode::coordinator_not_available);
  } else if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    response.error_code = wire(ErrorCode::invalid_request);
  } else if (const auto id = producer_ids.next()) {
    response.producer_id = id->value();
    response.producer_epoch = 0;
  } else {
    response.error_code = wire(id.error());
  }
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace
}  // namespace init_producer_id_api

ApiHandler init_producer_id_handler(ProducerIds& producer_ids) {
  return {
      .key = 22, .min = 0, .max = 5, .advertised_min = 0, .handle = bind_handler(&init_producer_id_api::handle, producer_ids)};
}

}  // namespace squall::broker

// The response that InitProducerId and EndTxn have in common: an error, and the producer's next id and epoch.
#pragma once

#include <cstdint>

#include "broker/network/request_context.h"
#include "broker/transactions/transaction_service.h"

namespace squall::broker {

// `first_with_producer_fenced` is the first version of the API that has that error code.
template <class Response>
[[nodiscard]] Disposition respond_with_producer(RequestContext& context, const TransactionResponse& outcome,
                                                std::int16_t first_with_producer_fenced) {
  Response response;
  response.error_code = wire(fencing_error_for(outcome.error, context.version >= first_with_producer_fenced));
  response.producer_id = outcome.producer.id.value();
  response.producer_epoch = outcome.producer.epoch.value();
  context.metrics.error(response.error_code);
  return context.answer(response);
}

}  // namespace squall::broker

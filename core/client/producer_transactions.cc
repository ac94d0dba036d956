// The parts of the producer that only a transactional producer uses.
#include <utility>

#include "core/base/assert.h"
#include "core/client/producer_core.h"

namespace squall::client {

void Producer::Core::start_transaction(const ProducerIdentity& identity, bool adds_partitions) {
  SQUALL_ASSERT(outstanding_ == 0, "a transaction starts after all records of the previous one are complete");
  transaction_error_.reset();
  adds_partitions_ = adds_partitions;
  if (std::exchange(identity_, identity) == identity) return;
  options_.first_sequence = 0;
  for (auto& [name, topic] : topics_) {
    for (auto& queue : topic->partitions) queue->identity = {};
  }
}

void Producer::Core::fail_transaction(const Error& error) {
  if (transaction_error_) return;
  transaction_error_ = error;
  keeper_work_.notify_all();  // it fails the unsent batches
}

void Producer::Core::fail_unsent(const Error& error) {
  for (auto& [name, topic] : topics_) {
    for (auto& queue : topic->partitions) {
      while (!queue->waiting.empty() && !queue->waiting.back()->sequenced) {
        std::unique_ptr<Batch> batch = std::move(queue->waiting.back());
        queue->waiting.erase(queue->waiting.end() - 1);
        Delivery delivery{.topic = topic->name, .partition = queue->index, .error = error, .certainly_not_appended = true};
        for (const Batch::Heard& record : batch->records) {
          delivery.timestamp_ms = record.timestamp_ms;
          if (record.listener != nullptr) record.listener->on_delivery(record.tag, delivery);
        }
        retire(std::move(batch));
      }
    }
  }
}

}  // namespace squall::client

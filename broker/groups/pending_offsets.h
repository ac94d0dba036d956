// Offset commits of open transactions, while a partition of `__consumer_offsets` is replayed.
//
// Squall writes none, but a log that Apache Kafka has written can hold them. They take effect at their commit marker, unless a
// later record of the same key already has.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"

namespace squall::broker {

class PendingOffsets {
 public:
  struct Record {
    ByteBuffer key;
    std::optional<ByteBuffer> value;
    Offset offset;
  };

  void add(ProducerId producer, Record record);
  // A record of `key` at `offset` has taken effect. Pending records of that key before it never will.
  void supersede(ByteView key, Offset offset);
  // Ends the producer's transaction and returns its records that are not superseded.
  [[nodiscard]] std::vector<Record> take(ProducerId producer);

 private:
  std::map<ProducerId, std::map<std::string, Record, std::less<>>> transactions_;
};

}  // namespace squall::broker

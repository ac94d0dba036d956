// The place at which a fault has corrupted or removed stored data.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "core/base/types.h"

namespace squall::scenarios {

struct StoredDamage {
  enum class Kind : std::uint8_t {
    detectable,       // a reader of the batch or snapshot gets an error
    offset_or_epoch,  // no CRC covers these fields, so a reader takes the wrong value for real
    removed,
    lost_write,      // a phantom or misdirected write; the affected batches are unknown
    auxiliary_file,  // a file without batches, such as an index or a checkpoint; `log` is not set
  };

  std::string log;  // the name of the log's directory, such as orders-0
  Kind kind = Kind::detectable;
  Offset batch_end = no_offset;        // if a batch is corrupt
  std::function<bool()> is_on_disk{};  // whether the corrupt bytes still are; not set for `removed`
  Offset batch_start = no_offset;
  bool is_in_epoch = false;         // a batch's leader epoch is corrupt
  bool is_outside_batches = false;  // a lost write has hit a file that may have no checksum
  bool fits_gap = false;            // a corrupt base offset still lies between those of the adjacent batches
};

}  // namespace squall::scenarios

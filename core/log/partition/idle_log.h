// What a log consists of until something needs its LogState. Most logs of a large cluster never get a record.
#pragma once

#include <memory>

#include "core/base/types.h"
#include "core/base/uuid.h"
#include "core/log/log_config.h"

namespace squall::log {

class LogDir;

// Invariant: it has no files, and all its offsets are 0.
struct IdleLog {
  // The idle logs of a topic share it.
  struct Topic {
    std::shared_ptr<LogDir> dir;
    Uuid id;
    LogConfigRef config;
  };

  std::shared_ptr<const Topic> topic;
  LeaderEpoch epoch = no_epoch;  // the only one, which starts at offset 0
  bool is_closed = false;
  bool expects_earlier_producers = false;
  bool flushes_exclusively = false;
};

// Returns the object of the last call for this directory, if it is equal.
[[nodiscard]] std::shared_ptr<const IdleLog::Topic> shared_idle_topic(const IdleLog::Topic& topic);

}  // namespace squall::log

// While one exists, the cleaner replaces no segment of its log, so a reader sees one version of the whole log (KAFKA-19862).
#pragma once

#include <memory>

#include "core/log/log.h"

namespace squall::log {

class CleaningPause {
 public:
  // May wait for a swap that has begun.
  explicit CleaningPause(Log& log);
  ~CleaningPause();
  CleaningPause(const CleaningPause&) = delete;
  CleaningPause& operator=(const CleaningPause&) = delete;
  CleaningPause(CleaningPause&&) = delete;
  CleaningPause& operator=(CleaningPause&&) = delete;

 private:
  std::shared_ptr<Log> log_;
};

}  // namespace squall::log

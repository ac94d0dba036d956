// An optional interface of a File: one job reads a range and examines it, while the bytes are in that core's cache.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "core/base/bytes.h"

namespace squall::runtime {

class RangeScanner {
 public:
  // May wait. `scan` follows the rules of a job. Returns false without calling it if a thread is not worthwhile, or if the page
  // cache lacks part of the range. The caller then reads the range itself.
  [[nodiscard]] virtual bool scan_in_job(std::uint64_t at, std::size_t bytes, const std::function<void(ByteView)>& scan) = 0;

 protected:
  ~RangeScanner() = default;
};

}  // namespace squall::runtime

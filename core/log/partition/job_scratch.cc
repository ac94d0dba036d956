#include "core/log/partition/job_scratch.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/job.h"

namespace squall::log {

JobScratch::Memory& JobScratch::of_this_thread() {
  thread_local Memory memory;  // allowed: no result depends on what an earlier job left in it
  return memory;
}

JobScratch::JobScratch() : memory_{of_this_thread()} {
  SQUALL_ASSERT(!memory_.borrowed, "a job does not wait while it holds the scratch memory");
  memory_.borrowed = true;
}

JobScratch::~JobScratch() {
  constexpr std::size_t kept_bytes_max = std::size_t{8} << 20U;
  if (memory_.buffer.capacity() > kept_bytes_max) memory_.buffer = ByteBuffer{};
  memory_.borrowed = false;
}

Duration estimated_read_time(const protocol::RecordBatchView& batch, std::size_t bytes) {
  using runtime::Cost;
  constexpr std::size_t typical_compression_ratio = 4;
  const auto records = static_cast<std::uint64_t>(std::max(batch.record_count(), 0));
  const std::size_t decompressed = batch.codec() == protocol::Codec::none ? 0 : bytes * typical_compression_ratio;
  return runtime::estimated_time(Cost::record, records) + runtime::estimated_time(Cost::decompressed_byte, decompressed);
}

}  // namespace squall::log

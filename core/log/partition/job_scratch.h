// Working memory for jobs (core/runtime/job.h). Each thread has one set, so memory does not grow with partitions or waiting
// jobs.
#pragma once

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/protocol/compression.h"
#include "core/protocol/record_batch.h"

namespace squall::log {

// Borrows the calling thread's set. Use it only inside a job, which never waits, and only one at a time.
class JobScratch {
 public:
  JobScratch();
  ~JobScratch();
  JobScratch(const JobScratch&) = delete;
  JobScratch& operator=(const JobScratch&) = delete;
  JobScratch(JobScratch&&) = delete;
  JobScratch& operator=(JobScratch&&) = delete;

  [[nodiscard]] protocol::Compressor& compressor() { return memory_.compressor; }
  // Its content is unspecified.
  [[nodiscard]] ByteBuffer& buffer() { return memory_.buffer; }

 private:
  struct Memory {
    protocol::Compressor compressor;
    ByteBuffer buffer;
    bool borrowed = false;
  };
  static Memory& of_this_thread();

  Memory& memory_;
};

// The rough time to decompress and parse the records of `batch`. Only its header must be present, and it may be corrupt.
[[nodiscard]] Duration estimated_read_time(const protocol::RecordBatchView& batch, std::size_t bytes);

}  // namespace squall::log

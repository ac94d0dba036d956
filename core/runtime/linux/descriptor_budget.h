// Divides the process's limit of open files (RLIMIT_NOFILE) between sockets and cached file descriptors.
//
// Files may use whatever sockets do not. Accepted connections push them back to a quarter of the limit, and no further.
// The limit is read on every query, so a change by prlimit(1) takes effect at once.
#pragma once

#include <cstddef>

#include "core/runtime/io.h"

namespace squall::runtime {

// Raises the soft limit to the hard limit, if it can.
void raise_descriptor_limit();

class DescriptorBudget {
 public:
  DescriptorBudget();

  // Counts one descriptor that cannot be closed on demand: a socket or a file lock.
  class Claim {
   public:
    explicit Claim(DescriptorBudget& budget) : budget_{&budget} { ++budget.claimed_; }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;
    ~Claim() { release(); }
    void release() {
      if (budget_ != nullptr) --budget_->claimed_;
      budget_ = nullptr;
    }

   private:
    DescriptorBudget* budget_;
  };

  // The number of files that may be open now. Never zero.
  [[nodiscard]] std::size_t files_max() const;
  // Whether a listener may accept another connection while files hold `file_descriptors`.
  [[nodiscard]] bool admits(AcceptPriority priority, std::size_t file_descriptors) const;

 private:
  std::size_t inherited_;  // open before this world existed
  std::size_t claimed_ = 0;
};

}  // namespace squall::runtime

// What the allocator does with memory that is free again.
#pragma once

namespace squall::tools {

// It stays with this process and those forked from it, for the next run that they make.
void keep_freed_memory();
// For one long run: transparent huge pages save a quarter of its time. They would slow a short run, or a fork.
void use_huge_pages();

}  // namespace squall::tools

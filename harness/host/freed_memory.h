// What the allocator does with memory that is free again.
#pragma once

namespace squall::tools {

// It stays with this process and those forked from it, for the next run that they make.
void keep_freed_memory();

}  // namespace squall::tools
